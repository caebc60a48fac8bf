//! Transactions: which consistency models a history of them does not violate.
//!
//! [`any::Transactions`] is the way in. [`append`] judges transactions of appends and whole reads, where version
//! orders are known; [`decide`] plain reads and writes, where they are not, with [`causal`] for what follows from
//! sessions and reads, and [`serial`] for models that ask for an order. [`cycles`] finds and names cycles in a
//! dependency graph; [`strongest`] places a history on the map of consistency models ([`crate::consistency`]);
//! [`verify`] accepts certificates and shares nothing with the rest. `rows` judges deletes and predicate reads.

pub mod acyclic;
pub mod any;
pub mod append;
#[cfg(test)]
pub(crate) mod brute;
pub mod causal;
pub mod certify;
#[cfg(test)]
mod corpora_tests;
mod cursor;
pub mod cycles;
pub mod decide;
#[cfg(test)]
mod docs_tests;
pub mod explain;
pub mod findings;
pub mod r#gen;
pub mod gen_store;
pub mod gen_weak;
pub mod graph;
#[cfg(test)]
mod held_tests;
pub mod intern;
pub mod judge;
pub mod micro;
pub mod order;
pub mod parallel;
pub mod random;
pub(crate) mod rows;
pub mod serial;
pub mod strongest;
pub mod verify;
pub mod version_order;
pub mod watch;
mod weak;
mod witness;

/// The name that the map of consistency models had here.
pub use crate::consistency as models;
