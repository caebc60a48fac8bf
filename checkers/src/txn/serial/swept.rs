//! Asks the search of [`crate::txn::rows`], which repairs an order where it fails, about a long history.
//!
//! [`super::solve`] sorts the whole history in every round, and [`super::retimed`] cannot move a write out of its real time.

use super::problem::{Follow, Shape};
use crate::Budget;
use crate::txn::causal::columns::ReadWriteHistory;
use crate::txn::decide::LONG;
use crate::txn::rows::{self, Moment, Outcome, Patience, Rules, Table};

/// Longer histories are left to [`super::retimed`], which needs a fifth of the memory.
const TRANSACTIONS_MAX: usize = 200_000;

pub(crate) enum Swept {
    /// Snapshots (`2 * t`) and commits (`2 * t + 1`).
    Order(Vec<u32>),
    /// These transactions have no order.
    Impossible(Vec<u32>),
    Unknown,
}

/// `realtime` says whether the history has real time.
pub(crate) fn swept(
    p: &ReadWriteHistory,
    (shape, follow): (Shape, Follow),
    realtime: bool,
    budget: &Budget,
) -> Swept {
    if p.len() <= LONG || p.len() > TRANSACTIONS_MAX || !p.ordered.is_empty() {
        return Swept::Unknown;
    }
    let shape = match shape {
        Shape::Serial => rows::Shape::Serial,
        Shape::Snapshot => rows::Shape::Snapshot,
        Shape::Prefix => rows::Shape::Prefix,
    };
    let mut table = Table::of_resolved(p);
    table.has_time = realtime;
    let rules = Rules::new(shape, follow != Follow::Nothing, follow == Follow::Realtime);
    match rows::search(&table, rules, Patience::Brief, budget) {
        Outcome::Order(order) if order.iter().filter(|moment| moment.commits).count() == p.len() => {
            let nodes = |&Moment { txn, part, commits }: &Moment| {
                (part == 0).then_some(2 * txn).into_iter().chain(commits.then_some(2 * txn + 1))
            };
            Swept::Order(order.iter().flat_map(nodes).collect())
        }
        Outcome::Impossible(members) => Swept::Impossible(members),
        Outcome::Order(_) | Outcome::Spent(_) => Swept::Unknown,
    }
}
