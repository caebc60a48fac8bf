//! Linearizability: whether operations could have taken effect one at a time, each between its invocation
//! and its completion.
//!
//! A history is split by key, and each object is judged by the cheapest algorithm that is complete for it;
//! the verdict names which ran. [`check_model`] judges by a built-in model, [`check_with`] by a stranger's,
//! [`Linearizable`] is the same as a [`crate::Check`].
//!
//! Deliberately absent: clocks and I/O (a [`crate::Budget`] brings time from outside), and any idea of how
//! a history was made.

mod as_rows;
mod chains;
mod choose;
mod counterexample;
mod deep;
mod difficulty;
mod drains;
mod elements;
mod events;
mod expand;
mod explain;
mod frontier;
mod in_order;
mod incremental;
mod interleaved;
mod judge;
mod linearization;
mod lock;
mod lost;
mod mask;
mod models;
mod numbers;
mod options;
mod priority;
mod problem;
mod queue;
mod race;
mod reserve;
mod search;
mod set;
mod spec;
mod split;
mod stabbed;
mod stack;
mod strings;
mod sums;
mod sweep;
mod timeline;
mod vanished;
pub mod verify;
mod versions;
mod witness;
mod words;
mod zones;

#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use difficulty::hardest_advice;
pub use incremental::Incremental;
#[doc(hidden)]
pub use models::REENTRANT;
pub(crate) use models::check_reentrant;
pub use models::{Linearizable, check_model, check_with};
pub use options::Options;
