//! Watch: checks each watcher's events against the writes and against other watchers' events.
//!
//! Functions: `change`, whose argument is a list of `[key, value]` made at one moment (`null` deletes the key) and
//! whose answer is the revision it made, or `null` where it changed nothing; `watch`, whose argument is `[from, …]`
//! and whose answer is a list of answers of the store, each a list of events in the order they came: `[revision,
//! key, value]`, with `value` `null` for a delete and a fourth item, the value before, if the store says; or
//! `[revision]` alone, a bookmark: everything up to there was told. A watch that came too late answers
//! `["compacted", revision]`. `compact` asks for that, its argument is the revision.
//!
//! A slice (one `watch` result) covers the revisions from the requested one to the last one received. It must
//! contain every event known in that range from acknowledged changes or other watchers, and nothing else.
//! Events must appear once and in order, with each revision in a single response. Latency is not checked, and
//! previous values may be missing because of compaction.

mod deletes;
mod facts;
mod log;

use std::collections::BTreeMap;

use squall_history::{History, Value};

use self::facts::{Change, Facts, Said, Slice, Watched};
use self::log::{Before, Log};
use super::findings::{Cover, Findings, judge};
use super::reading::{Reader, Stop, in_time};
use super::report::anomaly;
use crate::{Anomaly, Budget, Check, Verdict};

/// Judges what watchers were told.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch;

const NAME: &str = "watch";

/// The most characters of an explanation. Only very long keys or values reach it.
const EXPLANATION_MAX: usize = 600;

impl Check for Watch {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        judge(NAME, "no watcher received an event", |found| {
            let reader = Reader { history, budget, functions: &["change", "watch", "compact"] };
            let mut totals: BTreeMap<&str, usize> = BTreeMap::new();
            let mut anomalies = Vec::new();
            let judged = reader.by_key(facts::fact)?.into_iter().try_for_each(|store| {
                let facts = Facts::of(store.calls)?;
                for (name, count) in one_store(&facts, budget, &mut anomalies, found)? {
                    *totals.entry(name).or_default() += count;
                }
                found.key(store.key, Cover::of(facts.slices.iter().any(|s| s.told().next().is_some()), true));
                Ok(())
            });
            found.figure("error_count", anomalies.len());
            found.extend(anomalies);
            totals.into_iter().for_each(|(name, count)| found.figure(name, count));
            judged
        })
    }
}

/// Judges the operations on one store, and returns its figures.
fn one_store(
    facts: &Facts<'_>,
    budget: &Budget,
    anomalies: &mut Vec<Anomaly>,
    found: &mut Findings,
) -> Result<[(&'static str, usize); 9], Stop> {
    let events: usize = facts.slices.iter().map(|s| s.told().count()).sum();
    facts.slices.iter().for_each(|slice| well_formed(slice, anomalies));
    in_time(budget)?;
    let log = Log::of(facts, anomalies);
    let known = Known::of(facts);
    revisions_in_order(facts, &log, &known, anomalies);
    let there = |rank| known.before(rank).map_or(0, |(revision, _)| revision);
    deletes::have_their_makers(facts, &log, there, budget, anomalies)?;
    let mut before = (0, 0);
    for slice in &facts.slices {
        in_time(budget)?;
        complete(slice, &log, anomalies);
        values_before(slice, &log, &mut before, anomalies);
    }
    facts.compacted.iter().for_each(|c| check_compaction(c, facts, anomalies));
    let made = || facts.changes.iter().filter_map(|c| c.at().map(|at| (at, c.index)));
    if let Some((at, index)) = made().max().filter(|(at, _)| events > 0 && !log.covers(*at, *at)) {
        found.undecided(|| {
            format!("no watcher reached revision {at}, the last that was acknowledged (#{index})")
        });
    }
    Ok([
        ("change_count", made().count()),
        ("watch_count", facts.slices.len()),
        ("empty_count", facts.slices.iter().filter(|s| s.answers.is_empty()).count()),
        ("event_count", events),
        ("revision_count", log.revisions()),
        ("unwatched_count", made().filter(|(at, _)| !log.covers(*at, *at)).count()),
        ("compacted_count", facts.compacted.len()),
        ("value_before_count", before.0),
        ("no_value_before_count", before.1),
    ])
}

fn bad(kind: &str, text: String, operations: Vec<u32>) -> Anomaly {
    anomaly(NAME, kind, squall_facts::first_chars(&text, EXPLANATION_MAX), operations)
}

/// The highest known revision over time: (rank, revision, operation that showed it).
struct Known(Vec<(u32, i64, u32)>);

impl Known {
    fn of(facts: &Facts<'_>) -> Self {
        let made = facts.changes.iter().filter_map(|c| Some((c.completed, c.at()?, c.index)));
        let told = facts
            .slices
            .iter()
            .filter_map(|s| Some((s.completed, s.told().map(|told| told.revision).max()?, s.index)));
        let mut ends: Vec<(u32, i64, u32)> = made.chain(told).collect();
        ends.sort_unstable();
        let mut greatest = (i64::MIN, 0);
        for (_, revision, by) in &mut ends {
            greatest = greatest.max((*revision, *by));
            (*revision, *by) = greatest;
        }
        Known(ends)
    }

    /// The highest revision known before `rank`, and the operation that showed it.
    fn before(&self, rank: u32) -> Option<(i64, u32)> {
        let next = self.0.partition_point(|end| end.0 < rank);
        self.0[..next].last().map(|(_, revision, by)| (*revision, *by))
    }
}

/// Revisions grow with time: a change makes a later one than any that was there before it began.
fn revisions_in_order(facts: &Facts<'_>, log: &Log<'_, '_>, known: &Known, found: &mut Vec<Anomaly>) {
    let acknowledged = facts.changes.iter().filter_map(|c| Some((c.at()?, c)));
    for (at, change) in acknowledged.chain(log.placed()) {
        if let Some((newer, by)) = known.before(change.invoked).filter(|(newer, _)| *newer >= at) {
            let text = format!(
                "#{} created revision {at}, although revision {newer} existed before it began, as #{by} \
                 shows.",
                change.index
            );
            found.push(bad("revision-went-back", text, vec![by, change.index]));
        }
    }
}

/// Checks that a slice is ordered, has no duplicates, and does not split a revision across responses.
fn well_formed(slice: &Slice<'_>, found: &mut Vec<Anomaly>) {
    let me = slice.index;
    let (mut last, mut marked) = (None::<(i64, usize)>, slice.from - 1);
    let mut seen: std::collections::BTreeSet<(i64, &Value)> = Default::default();
    for (answer, item) in slice.items() {
        let Watched::Event(told) = item else {
            marked = marked.max(item.revision());
            continue;
        };
        let at = told.revision;
        if at < slice.from {
            let text = format!("#{me} watched from revision {} but received revision {at}.", slice.from);
            found.push(bad("before-its-start", text, vec![me]));
        } else if at <= marked {
            let text =
                format!("#{me} received revision {at} after a progress notification for revision {marked}.");
            found.push(bad("late", text, vec![me]));
        }
        if !seen.insert((at, told.key)) {
            let text = format!("#{me} received two events for key {} at revision {at}.", told.key);
            found.push(bad("repeated", text, vec![me]));
        } else if let Some((before, _)) = last.filter(|(before, _)| *before > at) {
            let text = format!("#{me} received revision {at} after {before}.");
            found.push(bad("out-of-order", text, vec![me]));
        } else if last.is_some_and(|(before, its)| before == at && its != answer) {
            let text = format!("#{me} received revision {at} split across two responses.");
            found.push(bad("torn", text, vec![me]));
        }
        last = Some((at, answer));
    }
}

/// Checks that a watch received every known event between its first and last revision.
fn complete(slice: &Slice<'_>, log: &Log<'_, '_>, found: &mut Vec<Anomaly>) {
    let told: std::collections::BTreeSet<(i64, &Value)> =
        slice.told().map(|told| (told.revision, told.key)).collect();
    for (at, entries) in log.between(slice.from, slice.reach()) {
        let missing: Vec<_> = entries.iter().filter(|(key, _)| !told.contains(&(at, *key))).collect();
        let Some((key, entry)) = missing.first() else { continue };
        let (kind, of) = if missing.len() == entries.len() {
            ("missed", format!("nothing of revision {at}"))
        } else {
            ("torn", format!("only part of revision {at}, without key {key}"))
        };
        let text = format!(
            "#{} watched the revisions {} to {}, but received {of}: {}.",
            slice.index,
            slice.from,
            slice.reach(),
            entry.told_by(key, at)
        );
        found.push(bad(kind, text, vec![slice.index, entry.by()]));
    }
}

/// Checks the previous values that the store reports with events.
fn values_before(slice: &Slice<'_>, log: &Log<'_, '_>, count: &mut (usize, usize), found: &mut Vec<Anomaly>) {
    for told in slice.told() {
        let Some(said) = told.before else { continue };
        let known = log.before(told.key, told.revision);
        let right = match known {
            Before::Unknown => true,
            Before::Absent => said.is_nil(),
            // A missing previous value is allowed, since it may have been compacted.
            Before::Present(value) => said.is_nil() || said == value,
        };
        if said.is_nil() && matches!(known, Before::Present(_)) {
            count.1 += 1;
        } else {
            count.0 += 1;
        }
        if !right {
            let was = match known {
                Before::Present(value) => value.to_string(),
                _ => "nothing".to_owned(),
            };
            let text = format!(
                "#{} was told that key {} held {said} before revision {}; it held {was}.",
                slice.index, told.key, told.revision
            );
            found.push(bad("wrong-value-before", text, vec![slice.index]));
        }
    }
}

/// Checks that a `compacted` error covers the requested revision and, if the history records compactions,
/// does not exceed them.
fn check_compaction(refused: &facts::Compacted, facts: &Facts<'_>, found: &mut Vec<Anomaly>) {
    let begun = facts.compactions.partition_point(|c| c.invoked < refused.completed);
    let asked = facts.compactions[..begun].last().map(|c| c.at);
    let most = if facts.compactions.is_empty() { i64::MAX } else { asked.unwrap_or(0) };
    if refused.from >= refused.at || refused.at > most {
        let text = format!(
            "#{} watched from revision {} and was told that everything before {} is compacted; {}.",
            refused.index,
            refused.from,
            refused.at,
            if refused.at > most {
                "no client had requested that compaction"
            } else {
                "the requested revision is not in that range"
            }
        );
        found.push(bad("compacted-too-much", text, vec![refused.index]));
    }
}

#[cfg(test)]
mod brute;
#[cfg(test)]
mod tests;
