//! The crash states of a tape that are worth trying.
//!
//! With *n* unflushed sectors there are 2ⁿ states, but a program's mistake is nearly always that it relies on one write being
//! whole, or on one change reaching the disk before another (Pillai et al., 2014). So each change is torn, lost alone, and kept
//! alone. It is lost at the last moment at which that is possible, when the program has built most on it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use squall_cluster::Random;
use squall_cluster::crash_states::Crash;

use super::cut::Cut;
use super::image::FileId;
use super::tape::{Change, Event, Tape, in_bytes, quoted};
use crate::disk::mapped::PAGE;

/// Writes are reordered by sectors of at least this size, also if they are torn at smaller ones.
const SECTOR_MIN: u64 = 512;
/// A write is also lost alone at so many points right after it.
const FOLLOWING: usize = 4;
/// The most files that are lost alone at one point.
const FILES_MAX: usize = 4;
/// The most places at which a write is torn within sectors.
const TEARS_MAX: u64 = 16;
/// The random selections of writes before each flush, and the most writes that one loses.
const SELECTIONS: usize = 2;
const SELECTED_MAX: usize = 8;
/// After a failed call, crashes come at so many acknowledgements and flushes.
const AFTER_FAILURE: usize = 2;
/// And after so many changes that throw data away, of which [`AFTER_FAILURE`] may be of one kind.
const DISCARDS_MAX: usize = 4;

/// What a crash has done to the changes that were not flushed. Numbers are indexes of events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Pattern {
    AllStay,
    NoneStays,
    /// Names and sizes stay, and data does not.
    NoData,
    /// The reverse.
    NoJournal,
    /// This change and all later ones are lost.
    Before(usize),
    /// This change of a name or size and all later ones are lost, but no data.
    JournalBefore(usize),
    /// Names and sizes stay up to and with this change, and no data.
    JournalWith(usize),
    /// Only the part of a write before, or from, this offset stays.
    Head(usize, u64),
    Tail(usize, u64),
    /// Only this part in the middle of a write is lost.
    Hole(usize, Range<u64>),
    /// These writes are lost, with what was written to their sectors later.
    Without(Vec<usize>),
    /// Of all data only the sectors of this write stay.
    Only(usize),
    /// The data of this write's file is lost.
    WithoutFile(usize),
}

impl Pattern {
    pub fn crash(&self) -> Crash {
        match self {
            Pattern::AllStay => Crash::Kill,
            Pattern::NoneStays => Crash::PowerLoss,
            _ => Crash::TornWrite,
        }
    }

    /// Its kind, with the site of the change that it is about.
    pub fn kind(&self, tape: &Tape) -> (u8, Option<String>) {
        let (kind, about) = match self {
            Pattern::AllStay => (0, None),
            Pattern::NoneStays => (1, None),
            Pattern::Before(at) => (2, Some(at)),
            Pattern::Head(at, _) => (3, Some(at)),
            Pattern::NoData => (4, None),
            Pattern::WithoutFile(at) => (5, Some(at)),
            Pattern::NoJournal => (6, None),
            Pattern::JournalBefore(at) => (7, Some(at)),
            Pattern::JournalWith(at) => (8, Some(at)),
            Pattern::Without(lost) if lost.len() == 1 => (9, lost.first()),
            Pattern::Only(_) => (10, None),
            Pattern::Tail(at, _) => (11, Some(at)),
            Pattern::Without(_) => (12, None),
            Pattern::Hole(_, hole) => (if hole.end - hole.start < PAGE as u64 { 14 } else { 13 }, None),
        };
        (kind, about.map(|at| tape.events[*at].site()))
    }

    pub fn cut(&self, tape: &Tape, point: usize, sector: u64) -> Cut {
        let unit = sector.max(SECTOR_MIN);
        let sectors = |at: &usize| {
            let (file, range) = tape.events[*at].written().unwrap_or_default();
            (file, range.start - range.start % unit..range.end.next_multiple_of(unit))
        };
        let part =
            |at: &usize, cut: &dyn Fn(Range<u64>) -> Range<u64>| (sectors(at).0, cut(sectors(at).1), *at);
        let all = Cut::prefix(point, point);
        match self {
            Pattern::AllStay => all,
            Pattern::NoneStays => Cut::prefix(point, 0),
            Pattern::NoData => Cut { data: 0, ..all },
            Pattern::NoJournal => Cut { journal: 0, ..all },
            Pattern::Before(at) => Cut::prefix(point, *at),
            Pattern::JournalBefore(at) => Cut { journal: *at, ..all },
            Pattern::JournalWith(at) => Cut { journal: at + 1, data: 0, ..all },
            Pattern::Head(at, offset) => Cut { except: vec![part(at, &|range| *offset..range.end)], ..all },
            Pattern::Tail(at, offset) => Cut { except: vec![part(at, &|range| range.start..*offset)], ..all },
            Pattern::Without(lost) => {
                Cut { except: lost.iter().map(|at| part(at, &|range| range)).collect(), ..all }
            }
            Pattern::Hole(at, hole) => Cut { except: vec![part(at, &|_| hole.clone())], ..all },
            Pattern::Only(at) => Cut { data: 0, except: vec![(sectors(at).0, sectors(at).1, point)], ..all },
            Pattern::WithoutFile(at) => Cut { except: vec![(sectors(at).0, 0..u64::MAX, 0)], ..all },
        }
    }

    /// What it has done, as a sentence without its full stop.
    pub fn words(&self, tape: &Tape, point: usize) -> String {
        let event = |at: &usize| format!("{} (step {})", tape.events[*at].words(), at + 1);
        let start = |at: &usize| tape.events[*at].written().unwrap_or_default().1.start;
        let unflushed = || (0..point).filter(|at| tape.events[*at].durable_from > point).collect::<Vec<_>>();
        let listed = |all: &[usize]| match all {
            [] => "nothing".to_owned(),
            [one] => event(one),
            [one, other] => format!("{} and {}", event(one), event(other)),
            [first, between @ .., last] => {
                let name = |at: &usize| &tape.events[*at].name;
                let others = between.iter().map(name).filter(|it| ![name(first), name(last)].contains(it));
                let others = Vec::from_iter(
                    BTreeSet::from_iter(others).into_iter().take(2 * FILES_MAX).map(|it| quoted(it)),
                );
                let also = if others.is_empty() {
                    String::new()
                } else {
                    format!(", also of {}", others.join(", "))
                };
                format!("{} changes, from {} to {}{also}", all.len(), event(first), event(last))
            }
        };
        let lost = |is: &dyn Fn(usize) -> bool| {
            listed(&Vec::from_iter(unflushed().into_iter().filter(|at| is(*at))))
        };
        let is_journaled = |at: usize| tape.events[at].is_journaled();
        match self {
            Pattern::AllStay => "All that was written is there".to_owned(),
            Pattern::NoneStays if unflushed().is_empty() => {
                "All that was written had been flushed".to_owned()
            }
            Pattern::NoneStays => format!("What was not flushed is lost: {}", lost(&|_| true)),
            Pattern::NoData => {
                format!("Names and sizes stay, but unflushed data is lost: {}", lost(&|at| !is_journaled(at)))
            }
            Pattern::NoJournal if !unflushed().into_iter().any(is_journaled) => {
                "Overwritten data stays, but appended data is lost".to_owned()
            }
            Pattern::NoJournal => {
                format!("Overwritten data stays, but appended data is lost, and {}", lost(&is_journaled))
            }
            Pattern::Before(at) => format!("All that was not flushed is lost from {} on", event(at)),
            Pattern::JournalBefore(at) => {
                format!("Overwritten data stays, but names and sizes are as before {}", event(at))
            }
            Pattern::JournalWith(at) => {
                format!("Names and sizes are as after {}, but unflushed data is lost", event(at))
            }
            Pattern::Head(at, offset) if at + 1 == point => {
                format!("Only its {}", first(offset - start(at), ["stays", "stay"]))
            }
            Pattern::Head(at, offset) => {
                format!("Only the {} of {}", first(offset - start(at), ["stays", "stay"]), event(at))
            }
            Pattern::Tail(at, offset) => {
                format!(
                    "The {} lost of {}, but not the rest",
                    first(offset - start(at), ["is", "are"]),
                    event(at)
                )
            }
            Pattern::Without(lost) => {
                format!("All stays except {}, which no flush had covered", listed(lost))
            }
            Pattern::Only(at) => format!(
                "Of the unflushed data only {} stays, not {}",
                event(at),
                lost(&|it| it != *at && !is_journaled(it))
            ),
            Pattern::Hole(_, hole) => {
                format!("All stays except its {} at {}", in_bytes(hole.end - hole.start), hole.start)
            }
            Pattern::WithoutFile(at) => {
                format!("All stays except the unflushed data of {}", quoted(&tape.events[*at].name))
            }
        }
    }
}

/// Such as "first byte stays" or "first 8 bytes stay".
fn first(bytes: u64, [singular, plural]: [&str; 2]) -> String {
    if bytes == 1 { format!("first byte {singular}") } else { format!("first {bytes} bytes {plural}") }
}

/// The offsets at which a write can be torn: the first and the last boundary of a sector, and with small sectors more.
fn tears(range: &Range<u64>, sector: u64) -> Vec<u64> {
    let (first, last) = (range.start / sector + 1, (range.end - 1) / sector);
    let places = if sector < SECTOR_MIN { TEARS_MAX } else { 2 };
    let mut all: Vec<u64> = (0..places)
        .filter(|_| first <= last)
        .map(|n| (first + (last - first) * n / (places - 1)) * sector)
        .collect();
    all.dedup();
    all
}

/// The states to try, each with its point. Some of them are equal.
pub(super) fn of(tape: &Tape, sector: u64, random: &mut Random) -> Vec<(usize, Pattern)> {
    let (events, mut all) = (&tape.events, Vec::new());
    let mut unflushed: Vec<usize> = Vec::new();
    for point in 0..=events.len() {
        match point.checked_sub(1).map(|last| (last, &events[last].change)) {
            Some((_, Change::Flush(_))) => unflushed.retain(|at| events[*at].durable_from > point),
            Some((last, _)) => unflushed.extend(events[last].can_be_lost().then_some(last)),
            None => {}
        }
        all.extend(
            at_point(tape, point, &unflushed, sector, random).into_iter().map(|pattern| (point, pattern)),
        );
    }
    for (at, event) in events.iter().enumerate().filter(|(_, event)| event.can_be_lost()) {
        let latest = (event.durable_from - 1).min(events.len());
        all.push((latest, Pattern::Before(at)));
        let Some((_, range)) = event.written() else {
            all.extend(
                [Pattern::JournalBefore(at), Pattern::JournalWith(at)].map(|pattern| (latest, pattern)),
            );
            continue;
        };
        let following = (at + 2..latest).take(FOLLOWING);
        all.extend(following.chain([latest]).map(|point| (point, Pattern::Without(vec![at]))));
        let tear = tears(&range, sector.max(SECTOR_MIN)).first().copied().filter(|_| latest > at + 1);
        all.extend(tear.map(|offset| (latest, Pattern::Head(at, offset))));
    }
    all.retain(|(point, pattern)| *pattern != Pattern::AllStay || !tape.unreal.contains(point));
    all
}

/// The states to try soon after a call has failed. A program that ignores the failure builds on what was not saved, but its
/// later writes may save that before its end.
pub(super) fn after_failure(tape: &Tape) -> Vec<(usize, Pattern)> {
    let (events, Some(failed)) = (&tape.events, tape.failed_at) else { return Vec::new() };
    let printed = |point: usize| tape.printed_at(point).len();
    let acknowledges = |point: &usize| printed(*point) > point.checked_sub(1).map_or(0, printed);
    let acknowledged: Vec<usize> = (failed..events.len()).filter(acknowledges).take(AFTER_FAILURE).collect();
    let killed = acknowledged.first().filter(|point| !tape.unreal.contains(point));
    let flushes = (failed..events.len()).filter(|at| events[*at].is_flush()).take(AFTER_FAILURE);
    let unsaved = |point: usize| {
        let write =
            (0..failed).rfind(|at| events[*at].written().is_some() && events[*at].durable_from > point);
        write.map(|at| (point, Pattern::WithoutFile(at)))
    };
    let kills = killed.map(|point| (*point, Pattern::AllStay)).into_iter();
    kills
        .chain(acknowledged.iter().map(|point| (*point, Pattern::NoneStays)))
        .chain(flushes.filter_map(unsaved))
        .collect()
}

/// The later changes after a failed call that throw data away, as the removal of a log does once a checkpoint seems to be written.
pub(super) fn discards_after_failure(tape: &Tape) -> impl Iterator<Item = (usize, &Event)> {
    let mut sites = BTreeMap::new();
    let later = tape.events.iter().enumerate().skip(tape.failed_at.unwrap_or(usize::MAX));
    let is_early = move |(_, event): &(usize, &Event)| {
        let count = sites.entry(event.site()).or_insert(0);
        *count += 1;
        *count <= AFTER_FAILURE
    };
    later
        .filter(|(_, event)| event.is_journaled() && !matches!(event.change, Change::Create(_)))
        .filter(is_early)
        .take(DISCARDS_MAX)
}

fn at_point(
    tape: &Tape,
    point: usize,
    unflushed: &[usize],
    sector: u64,
    random: &mut Random,
) -> Vec<Pattern> {
    let (events, mut all) = (&tape.events, vec![Pattern::AllStay, Pattern::NoneStays]);
    let Some(&last) = unflushed.last() else { return all };
    all.extend([Pattern::NoData, Pattern::NoJournal]);
    if let Some((_, range)) = events[last].written().filter(|_| last + 1 == point) {
        all.extend(tears(&range, sector).into_iter().map(|offset| Pattern::Head(last, offset)));
        all.extend(
            tears(&range, sector.max(SECTOR_MIN)).into_iter().map(|offset| Pattern::Tail(last, offset)),
        );
        for unit in [sector.max(SECTOR_MIN), sector.max(PAGE as u64)] {
            let inner = range.start / unit + 1..(range.end - 1) / unit;
            let first =
                (!inner.is_empty()).then(|| (inner.start + random.below(inner.end - inner.start)) * unit);
            all.extend(first.map(|first| Pattern::Hole(last, first..first + unit)));
        }
        all.extend((unflushed.len() > 1).then_some(Pattern::Only(last)));
    }
    let precedes_flush = events.get(point).is_none_or(Event::is_flush);
    if !precedes_flush && !events[point - 1].is_journaled() {
        return all;
    }
    let writes: Vec<usize> = unflushed.iter().copied().filter(|at| !events[*at].is_journaled()).collect();
    let mut files: Vec<Option<FileId>> = Vec::new();
    for &at in writes.iter().rev() {
        if files.len() < FILES_MAX && !files.contains(&events[at].file()) {
            files.push(events[at].file());
            all.push(Pattern::WithoutFile(at));
        }
    }
    for _ in (0..SELECTIONS).filter(|_| precedes_flush && writes.len() > 2) {
        let share = (SELECTED_MAX as f64 / writes.len() as f64).min(0.5);
        let lost: Vec<usize> = writes.iter().copied().filter(|_| random.hits(share)).collect();
        all.extend((lost.len() > 1).then_some(Pattern::Without(lost)));
    }
    all
}
