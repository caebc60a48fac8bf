//! Transactions on rows that are inserted, deleted and selected by predicates.
//!
//! A read that finds nothing does not name the write that it saw: the row may be unborn, deleted, or have a value that
//! does not match. So every read becomes *demands* on single keys, each of which several versions may satisfy
//! ([`table`]), and [`search`] chooses these versions together with an order. It needs no unique values, so the
//! linearizability checker uses it too.

mod cells;
mod clauses;
mod counted;
mod cycle;
mod decide;
mod items;
mod misread;
mod part;
mod predicate;
mod prompt;
mod rules;
mod search;
mod sources;
mod steps;
mod table;
mod tied;

pub use counted::check_counts;
pub(crate) use cycle::explain;
pub(crate) use decide::{ATOMIC_VIEW, REPEATABLE_READ, Rows, part_certificate};
pub(crate) use part::smallest;
pub(crate) use predicate::Predicate;
pub(crate) use rules::{Rules, Shape};
pub(crate) use search::{Moment, Outcome, Patience, search};
pub(crate) use steps::{Entry, Step, has_rows, is_of_rows};
pub(crate) use table::{Initial, Table};
pub(crate) use tied::has_order_of_processes;
