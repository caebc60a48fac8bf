//! A few transactions of a table as a table of their own, which has an order if the whole has one.
//!
//! A demand is dropped if a transaction outside the part could satisfy it. So a part without an order proves a violation.

use super::rules::{Fresh, Rules};
use super::search::{Outcome, Patience, search};
use super::sources::{Sources, Time, only_source};
use super::table::{ABSENT, Demand, Read, Seen, Table, Wanted};
use crate::Budget;
use crate::txn::causal::columns::INITIAL;

/// The most parts that are tried to make one smaller.
const ATTEMPTS: usize = 300;
/// The consecutive transactions of a stretch, and the most that it has beside them.
const STRETCH: u32 = 24;
const STRETCH_SOURCES_MAX: usize = 100;
/// A table of this size has no stretches, so that a stretch has none itself.
const STRETCH_TABLE_MIN: u32 = STRETCH + STRETCH_SOURCES_MAX as u32;

/// The table of `members`, which are ascending positions.
pub(super) fn restricted(table: &Table, members: &[u32], rules: Rules) -> Table {
    with_demands(table, members, rules, |_, _| true)
}

/// The same without the demands whose writers are all outside. [`smallest`] has added the writer of one, and the others would seem invented.
pub(super) fn with_sources(table: &Table, members: &[u32], rules: Rules) -> Table {
    with_demands(table, members, rules, |reader, demand| {
        let mut writers = table.writers(reader, demand).peekable();
        table.is_initial(demand)
            || writers.peek().is_none()
            || writers.any(|it| members.binary_search(&it).is_ok())
    })
}

fn with_demands(
    table: &Table,
    members: &[u32],
    rules: Rules,
    is_wanted: impl Fn(u32, Demand) -> bool,
) -> Table {
    let is_member = |t: u32| members.binary_search(&t).is_ok();
    let mut written: Vec<u32> =
        members.iter().flat_map(|&t| &table.writes[t as usize]).map(|it| it.0).collect();
    written.sort_unstable();
    let is_kept = |reader: u32, demand: Demand| {
        let is_touched = written.binary_search(&demand.key).is_ok() || !table.is_initial(demand);
        let is_fresh = rules.fresh == Fresh::All;
        is_touched && is_wanted(reader, demand) && {
            let sources =
                Sources::among(table, reader, demand, Time::of(rules.realtime && is_fresh), is_member);
            table.writers(reader, demand).all(|writer| is_member(writer) || !sources.is_in_time(writer))
        }
    };
    let reads = |&reader: &u32| {
        let kept = table.reads[reader as usize].iter().flat_map(|read| {
            let demands = table.demands(read).filter(move |&demand| is_kept(reader, demand));
            demands.map(|demand| Read { step: read.step, predicate: read.predicate, seen: Seen::One(demand) })
        });
        kept.collect()
    };
    let txns = members.iter().map(|&t| table.txns[t as usize]).collect();
    let writes = members.iter().map(|&t| table.writes[t as usize].clone()).collect();
    Table::of(table.names.clone(), txns, members.iter().map(reads).collect(), writes)
}

/// Those of `members` that have no order, if the search finds that they have none.
pub(super) fn impossible(table: &Table, members: &[u32], rules: Rules, budget: &Budget) -> Option<Vec<u32>> {
    match search(&restricted(table, members, rules), rules, Patience::Brief, budget) {
        Outcome::Impossible(within) => Some(within.into_iter().map(|at| members[at as usize]).collect()),
        Outcome::Order(_) | Outcome::Spent(_) => None,
    }
}

/// Overlapping stretches of the table, each with the only writers of what it read. An anomaly usually lies within one.
pub(super) fn stretches(table: &Table) -> impl Iterator<Item = Vec<u32>> {
    let all = table.txns.len() as u32;
    let start = table.reads.iter().position(|reads| !reads.is_empty()).unwrap_or(0) as u32;
    let firsts = (start..all).step_by(STRETCH as usize / 2).take_while(move |_| all > STRETCH_TABLE_MIN);
    firsts.map(move |first| {
        let readers = first..all.min(first + STRETCH);
        let sources = readers.clone().flat_map(|reader| {
            table.reads[reader as usize].iter().filter_map(move |read| match read.seen {
                Seen::One(demand) => only_source(table, reader, demand).filter(|&it| it != INITIAL),
                Seen::Misses { .. } => None,
            })
        });
        let mut members = Vec::from_iter(readers.chain(sources.take(STRETCH_SOURCES_MAX)));
        members.sort_unstable();
        members.dedup();
        members
    })
}

/// As few of `members`, which have no order, as still have none; and a writer of each value that they read.
pub(crate) fn smallest(table: &Table, mut members: Vec<u32>, rules: Rules, budget: &Budget) -> Vec<u32> {
    let (mut size, mut attempts) = (members.len().div_ceil(2).max(1), 0);
    loop {
        let mut from = 0;
        while from < members.len() && attempts < ATTEMPTS {
            let rest = [&members[..from], &members[(from + size).min(members.len())..]].concat();
            attempts += 1;
            match impossible(table, &rest, rules, budget) {
                Some(_) => members = rest,
                None => from += size,
            }
        }
        if size == 1 {
            return with_late_sources(table, members, rules);
        }
        size = size.div_ceil(2);
    }
}

/// Adds the nearest writer for a demand that real time lets no version satisfy, so that a cycle can show why.
fn with_late_sources(table: &Table, mut members: Vec<u32>, rules: Rules) -> Vec<u32> {
    let part = restricted(table, &members, rules);
    let mut demands = (0..).zip(&part.reads).flat_map(|(at, reads)| reads.iter().map(move |read| (at, read)));
    let late = demands.find_map(|(at, read)| {
        let Seen::One(demand) = read.seen else { return None };
        let is_unexplained = !part.is_initial(demand) && part.writers(at, demand).next().is_none();
        let reader = members[at as usize];
        let is_named = matches!(demand.wanted, Wanted::Is(_) | Wanted::Missed(_) | Wanted::IsNot(ABSENT));
        let writers = table.writers(reader, demand).filter(|_| is_unexplained && is_named);
        writers.min_by_key(|&writer| (writer > reader, writer.abs_diff(reader)))
    });
    members.extend(late);
    members.sort_unstable();
    members
}
