//! Serializability, snapshot isolation, prefix consistency and sequential consistency of plain reads and
//! writes, where version orders are not known: a search for an order, by conflicts.

pub mod graph;
pub mod greedy;
pub mod problem;
pub(super) mod readers;
pub(super) mod retimed;
pub mod rolling;
pub mod saturate;
pub mod solve;
pub(super) mod swept;
pub mod times;

#[cfg(test)]
mod tests;
