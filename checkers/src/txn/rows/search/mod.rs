//! Looks for an order of snapshots and commits that explains every read, or for transactions that have none.
//!
//! [`sweep`] plays the history in the order of completions, except that a node comes after all that the present choices
//! put before it. So an unanswered transaction takes effect only if somebody needs it. At the first read that sees a wrong
//! version, [`choices`] decides which version it saw, or on which side of the two the wrong one belongs. The sweep then goes
//! back as far as that matters, which is usually a few nodes. The search is complete.
//!
//! Real time excludes most orders, so the search follows it even if the rules do not. If that leaves some transactions without
//! an order, [`early`] lets some begin earlier, and the search goes on from where it is. In a history with many anomalies that
//! excuses one after the other at great cost, so before and between its turns the search looks for a short stretch that has no order at all.

mod choices;
mod early;
mod nodes;
mod sweep;

use super::clauses::Refuted;
use super::part::{impossible, stretches};
use super::rules::Rules;
use super::sources::{Sources, Time};
use super::table::{Demand, Seen, Table, Wanted};
use crate::{Budget, Exhausted, Share};
use choices::Choices;
use early::{Suspects, Way};
use nodes::Nodes;
use sweep::Sweep;

/// The most transactions that are tried by themselves, if they have no order for the second time.
const SUSPECTS_MAX: usize = 64;

/// The work of the first turn: a base, and so much for each transaction.
const FIRST_TURN: (u64, u64) = (100_000, 60);

/// The stretches that are tried by themselves before the first turn, and for how much work of a turn one more is.
const FIRST_STRETCHES: usize = 64;
const STRETCH_WORK: u64 = 4_000;

/// A snapshot or a commit of the transaction at this position.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub txn: u32,
    /// How many moments of the transaction come before it.
    pub part: u32,
    pub commits: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    /// It leaves out the unanswered transactions that never took effect.
    Order(Vec<Moment>),
    /// The positions of transactions that have no order, whatever the others do; ascending.
    Impossible(Vec<u32>),
    /// The budget was spent, or without a reason the patience.
    Spent(Option<Exhausted>),
}

/// How much work a search may take.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Patience {
    /// Another method follows.
    Brief,
    Full,
}

impl Patience {
    /// The limit on work: a base, and so much for each node.
    fn work(self, nodes: usize) -> u64 {
        let (base, each) = match self {
            Patience::Brief => (1_000_000, 400),
            Patience::Full => (100_000_000, 4_000),
        };
        base + each * nodes as u64
    }
}

pub(crate) fn search(table: &Table, rules: Rules, patience: Patience, budget: &Budget) -> Outcome {
    if let Some(txns) = without_source(table, rules) {
        return Outcome::Impossible(txns);
    }
    // No way to find the early transactions is quick on every history, so they take turns with more and more work.
    let (mut left, mut turn) =
        (patience.work(table.txns.len()), FIRST_TURN.0 + FIRST_TURN.1 * table.txns.len() as u64);
    let mut stretches = stretches(table).take_while(|_| !budget.is_stopped());
    let mut within =
        |count| stretches.by_ref().take(count).find_map(|it| impossible(table, &it, rules, budget));
    if let Some(txns) = within(if rules.realtime { 0 } else { FIRST_STRETCHES }) {
        return Outcome::Impossible(txns);
    }
    for way in Way::ALL.into_iter().cycle() {
        let nodes = Nodes::new(table, rules);
        match attempt(&nodes, way, (turn, patience.work(nodes.len())), budget) {
            Outcome::Spent(None) if nodes.has_relaxed() && turn < left => {
                if let Some(txns) = within((turn / STRETCH_WORK) as usize) {
                    return Outcome::Impossible(txns);
                }
                (left, turn) = (left - turn, turn + turn / 2)
            }
            outcome => return outcome,
        }
    }
    Outcome::Spent(None)
}

/// One search. It ends after the work of a `turn` if that depends on the way, and else at the `limit`.
fn attempt(nodes: &Nodes<'_>, way: Way, (turn, limit): (u64, u64), budget: &Budget) -> Outcome {
    let (table, rules, mut suspects) = (nodes.table, nodes.rules, Suspects::new(nodes, way));
    let (mut choices, mut sweep, mut share) = (Choices::new(nodes), Sweep::new(nodes), Share::new(budget));
    while let Some(trouble) = sweep.advance(&choices) {
        if let Err(Refuted(txns)) = choices.mend(trouble, &mut sweep) {
            let is_suspect = txns.len() <= SUSPECTS_MAX && txns.iter().all(|&txn| nodes.is_relaxed(txn));
            let alone = is_suspect.then(|| impossible(table, &txns, rules, budget)).flatten();
            if alone.is_some() || !(choices.reach_further(&txns) | suspects.release(nodes, &txns)) {
                return Outcome::Impossible(alone.unwrap_or(txns));
            }
            choices.forget();
        }
        while let Some((earlier, later)) = choices.next_edge() {
            sweep.respect(earlier, later);
        }
        if let Err(why) = share.spend(choices.held_bytes()) {
            return Outcome::Spent(Some(why));
        }
        if sweep.work > limit || sweep.work > turn && nodes.has_relaxed() {
            return Outcome::Spent(None);
        }
    }
    Outcome::Order(sweep.order().map(|node| nodes.moment(node)).collect())
}

/// The first reader of a value that no version can have given it, with the writer that overwrote them all. This is found
/// at once, however hard the history before it is.
fn without_source(table: &Table, rules: Rules) -> Option<Vec<u32>> {
    let answered = (0..).zip(&table.reads).filter(|(reader, _)| table.txns[*reader as usize].committed());
    let mut reads = answered.flat_map(|(reader, reads)| reads.iter().map(move |read| (reader, &read.seen)));
    reads.find_map(|(reader, seen)| {
        let Seen::One(demand @ Demand { wanted: Wanted::Is(_), .. }) = *seen else { return None };
        let sources = Sources::new(table, reader, demand, Time::of(rules.realtime));
        let has_none = sources.list(true).next().is_none() && sources.list(false).next().is_none();
        has_none.then(|| sources.overwriter.into_iter().chain([reader]).collect())
    })
}
