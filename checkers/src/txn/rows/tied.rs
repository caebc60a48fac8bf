//! Linearizability of a history in which the operations of one process share points in time.
//!
//! Ranks make such operations concurrent, although each process has its order. The search for rows follows both orders at once.

use squall_history::{History, Value};

use super::decide::Rows;
use super::rules::{Rules, Shape};
use super::search::{Outcome, Patience, search};
use crate::Budget;
use crate::txn::strongest::Reading;

/// Whether reads, writes and transactions have a legal order that follows real time and each process. `None` if the history has other
/// operations, or if the answer takes long.
pub(crate) fn has_order_of_processes(history: &History, initial: &Value, budget: &Budget) -> Option<bool> {
    let rows =
        Rows::new(history, &Reading { initial: initial.clone(), realtime: true }, "linearizable").ok()?;
    match search(rows.sound_table()?, Rules::new(Shape::Serial, true, true), Patience::Brief, budget) {
        Outcome::Order(_) => Some(true),
        Outcome::Impossible(_) => Some(false),
        Outcome::Spent(_) => None,
    }
}
