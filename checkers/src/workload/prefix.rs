//! Stores that may lose their latest writes in a crash, but open again as they were at one moment before it.
//!
//! Crashes divide a history into eras. Within an era each key must be linearizable, and the next era begins with the values
//! that all keys had at one moment of this one. Written values are unique, so a write and its reads form a zone in time, and
//! a key is linearizable unless two zones must each precede the other (Gibbons and Korach, 1997). The moment that survives is
//! one more read of every key, which each key allows only at certain times.
//!
//! What outlives a kill may only be in the kernel's cache. So a later power loss can go back to an earlier era: see `lineage`.

mod lineage;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use squall_facts::Reason;
use squall_facts::faults::{HARM, Trait};
use squall_facts::notes::{LossyCrash, ProgramExit};
use squall_history::{History, Note, Op, Outcome, Value};

use super::findings::{Cover, Findings, judge};
use super::reading::{Object, Reader, Stop, element, in_time, same_type};
use super::report::{brief, seconds};
use crate::run::windows;
use crate::{Budget, Check, Valid, Verdict};

const NAME: &str = "prefix";

/// The check `prefix`, of `read` and of `write` with unique values. An operation that overlaps a crash counts as unanswered.
///
/// If several nodes or programs have crashed, the store may be in all of them or in any one.
///
/// Figures: `crashes`, and `kept`, the number of times that a key was seen to keep a written value through one. If there were
/// crashes and nothing was kept, the verdict is unknown.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Prefix;

impl Prefix {
    /// The kind of the note of a crash, which is made while the node is down. A write must survive it if the store has
    /// worked undisturbed for `within_nanos` since; without that number any write may be lost. The time after
    /// `down_since_nanos` does not count, because a store that is down cannot flush.
    pub const CRASH: &'static str = LossyCrash::KIND;
}

/// Nanoseconds. Negative is before everything.
type Time = i128;

#[derive(Clone, Debug)]
struct Crash {
    /// A moment at which the node was down, and since when.
    at: Time,
    down_since: Time,
    /// The earliest moment that may survive.
    earliest: Time,
    within: u64,
    /// Whether only programs have ended, so that their files are as they wrote them.
    keeps_files: bool,
    /// Whether a write that must survive was made after the last restart, at which a store may flush.
    has_aged_write: bool,
    /// The era of that moment. Era `n` ends with crash `n`.
    era: usize,
}

/// When the node of a crash went down, for older logs, whose notes do not say it.
fn exit_before(history: &History, crash: &Note) -> u64 {
    let exits = history.notes.iter().filter(|it| it.kind == ProgramExit::KIND && it.node == crash.node);
    let last = exits.map(|it| it.time).filter(|time| *time <= crash.time).max();
    // The exit of this crash may be logged after its note. An answer in between shows that the last one is older.
    let has_served = |exit: u64| {
        history.ops().any(|op| op.outcome == Outcome::Ok && exit < op.start && op.end < crash.time)
    };
    last.filter(|exit| !has_served(*exit)).unwrap_or(crash.time)
}

/// The node of a crash, and the program unless it is the whole node.
type Victim<'a> = (Option<&'a str>, Option<&'a str>);

fn victim(crash: &Note) -> Victim<'_> {
    (crash.node.as_deref(), LossyCrash::read(&crash.data).program)
}

/// The crashes of one victim, or all.
fn crashes(history: &History, of: Option<Victim<'_>>) -> Vec<Crash> {
    // Neither a coming power loss nor a harm keeps a store from flushing.
    let mut disturbed: Vec<(Time, Time)> = (windows(history).iter())
        .filter(|window| !Trait::CutsPower.is_of(&window.begin.kind) && window.begin.kind != HARM)
        .map(|window| (window.from().into(), window.to().into()))
        .collect();
    disturbed.sort_unstable_by_key(|(_, to)| -to);
    let ends_programs = |kind: &str| Trait::SendsKill.is_of(kind) || Trait::SendsStop.is_of(kind);
    let restarts = Vec::from_iter(
        windows(history).iter().filter(|it| ends_programs(&it.begin.kind)).map(|it| (it.from(), it.to())),
    );
    // The end of each acknowledged write, with the latest start of any that had ended by then.
    let acknowledged = history.ops().filter(|op| op.f == "write" && op.outcome == Outcome::Ok);
    let mut writes: Vec<(u64, u64)> = acknowledged.map(|op| (op.end, op.start)).collect();
    writes.sort_unstable();
    (1..writes.len()).for_each(|at| writes[at].1 = writes[at].1.max(writes[at - 1].1));
    let mut all: Vec<Crash> = Vec::new();
    let mut power_losses = BTreeMap::new();
    let counts = |note: &Note| of.is_none_or(|of| victim(note) == of || victim(note) == (of.0, None));
    for (note, crash) in LossyCrash::all(history).filter(|(note, _)| counts(note)) {
        let within = crash.within_nanos.unwrap_or(u64::MAX);
        let stopped = crash.down_since_nanos.unwrap_or_else(|| exit_before(history, note));
        // While writes are acknowledged, whatever is down is not the store.
        let written = writes[..writes.partition_point(|(end, _)| *end < note.time)].last();
        let down_since = Time::from(written.map_or(stopped, |(_, start)| stopped.max(*start)));
        let mut calm_until = down_since;
        for (from, to) in disturbed.iter().filter(|_| within > 0) {
            if *to > calm_until - Time::from(within) {
                calm_until = calm_until.min(*from);
            }
        }
        let begin = all.last().map_or(0, |crash| crash.at);
        let earliest = begin.max(calm_until - Time::from(within));
        let restarted =
            restarts.iter().filter(|(_, to)| Time::from(*to) <= down_since).map(|(from, _)| *from).max();
        let aged = writes[..writes.partition_point(|(end, _)| Time::from(*end) <= earliest)].last();
        all.push(Crash {
            has_aged_write: aged
                .is_some_and(|(_, start)| Time::from(*start) >= begin.max(restarted.unwrap_or(0).into())),
            at: note.time.into(),
            down_since,
            earliest,
            within,
            keeps_files: crash
                .power_losses
                .is_some_and(|now| power_losses.insert(&note.node, now).unwrap_or(0) == now),
            era: all.len(),
        });
    }
    all
}

/// A time, and the operation that gives it.
#[derive(Clone, Copy, Debug)]
struct Bound {
    time: Time,
    op: Option<u32>,
}

const BEFORE: Bound = Bound { time: -1, op: None };

/// A value of a key within one era: its write, unless the era began with it, and its reads.
#[derive(Clone, Copy, Debug)]
struct Zone<'a> {
    value: &'a Value,
    written: Bound,
    first_end: Bound,
    last_start: Bound,
}

impl<'a> Zone<'a> {
    fn initial(value: &'a Value) -> Self {
        Zone { value, written: BEFORE, first_end: BEFORE, last_start: BEFORE }
    }

    fn of_write(write: &Op<'a>, is_answered: bool) -> Self {
        let written = Bound { time: write.start.into(), op: Some(write.index) };
        let first_end = Bound { time: if is_answered { write.end.into() } else { Time::MAX }, ..written };
        Zone { value: write.input, written, first_end, last_start: written }
    }

    fn add(&mut self, read: &Op<'_>) {
        if Time::from(read.end) < self.first_end.time {
            self.first_end = Bound { time: read.end.into(), op: Some(read.index) };
        }
        if Time::from(read.start) > self.last_start.time {
            self.last_start = Bound { time: read.start.into(), op: Some(read.index) };
        }
    }

    fn precedes(&self, other: &Zone<'_>) -> bool {
        self.first_end.time < other.last_start.time
    }
}

/// That a key had a value after a crash, as a read shows.
#[derive(Clone, Copy, Debug)]
struct Kept<'a> {
    key: &'a Value,
    value: &'a Value,
    read: u32,
}

impl Kept<'_> {
    fn words(&self) -> String {
        format!("key {} has {} (#{})", brief(self.key), brief(self.value), self.read)
    }
}

/// When the keys of an era had the values that survived it.
#[derive(Debug, Default)]
struct Moment<'a> {
    from: Option<(Bound, Kept<'a>)>,
    until: Option<(Bound, Kept<'a>)>,
    /// Spans in which a key certainly had another value.
    gaps: Vec<(Time, Bound, Kept<'a>)>,
}

impl<'a> Moment<'a> {
    fn not_before(&mut self, bound: Bound, kept: Kept<'a>) {
        if self.from.is_none_or(|(from, _)| from.time < bound.time) {
            self.from = Some((bound, kept));
        }
    }

    fn add(&mut self, kept: Kept<'a>, own: &Zone<'a>, others: &[Zone<'a>]) {
        self.not_before(own.written, kept);
        for other in others.iter().filter(|other| other.value != own.value) {
            if own.precedes(other) {
                if self.until.is_none_or(|(until, _)| other.first_end.time < until.time) {
                    self.until = Some((other.first_end, kept));
                }
            } else if other.precedes(own) {
                self.not_before(other.last_start, kept);
            } else {
                self.gaps.push((other.first_end.time, other.last_start, kept));
            }
        }
    }

    fn judge(mut self, crash: &Crash, found: &mut Findings) {
        let Some((until, lost)) = self.until else { return };
        self.gaps.sort_by_key(|gap| gap.0);
        for (begin, end, kept) in std::mem::take(&mut self.gaps) {
            if begin < self.from.map_or(0, |(from, _)| from.time).max(crash.earliest) {
                self.not_before(end, kept);
            }
        }
        let at = |time: Time| format!("{:.3} s", seconds(time as u64));
        let by = until.op.unwrap_or(lost.read);
        let (when, replaced) = (
            at(crash.down_since),
            format!("{}, although #{by} had replaced that before {}", lost.words(), at(until.time)),
        );
        if let Some((from, kept)) = self.from.filter(|(from, _)| from.time > until.time) {
            let since = from.op.unwrap_or(kept.read);
            let text = format!(
                "After the crash at {when}, {replaced}. But {}, which it had only from {} (#{since}). The store kept a later \
                 write and lost an earlier one.",
                kept.words(),
                at(from.time)
            );
            found.add("not-a-prefix", || (text, vec![lost.read, by, kept.read, since]));
        } else if crash.earliest > until.time {
            let may = match crash.within {
                0 => "no acknowledged write".to_owned(),
                nanos => format!("only the writes of the last {} s", seconds(nanos)),
            };
            let text = format!("After the crash at {when}, {replaced}. The store may lose {may}.");
            found.add("lost", || (text, vec![lost.read, by]));
        }
    }
}

/// The zones of one key by era, and the values with which eras are known to have begun.
#[derive(Default)]
struct Eras<'a> {
    zones: BTreeMap<usize, Vec<Zone<'a>>>,
    began: BTreeMap<usize, Kept<'a>>,
}

/// The era of an operation that was answered within one.
fn era_of(op: &Op<'_>, crashes: &[Crash]) -> Option<usize> {
    let era = crashes.partition_point(|crash| crash.at < op.start.into());
    (op.outcome == Outcome::Ok && crashes.get(era).is_none_or(|crash| Time::from(op.end) < crash.at))
        .then_some(era)
}

impl<'a> Eras<'a> {
    /// Reads after the era `last` are left out.
    fn of(
        register: &Object<'a, Op<'a>>,
        crashes: &[Crash],
        last: usize,
        found: &mut Findings,
    ) -> Result<Self, Stop> {
        let ops = || register.calls.iter().map(|call| &call.what);
        let reads = || {
            let answered =
                ops().filter(|op| op.f == "read").filter_map(|op| Some((op, era_of(op, crashes)?)));
            answered.filter(|(_, era)| *era <= last)
        };
        let (mut eras, mut writes) = (Eras::default(), FxHashMap::default());
        for write in ops().filter(|op| op.f == "write" && op.outcome != Outcome::Fail) {
            let place = era_of(write, crashes).map(|era| eras.push(era, Zone::of_write(write, true)));
            if writes.insert(write.input, (write, place)).is_some() {
                let reason =
                    format!("#{} writes {} again; values must be unique", write.index, brief(write.input));
                return Err(Stop::because(write.index, reason));
            }
        }
        // An unanswered write is most harmless if it takes effect in the last era from which all its reads descend.
        let mut latest = FxHashMap::default();
        for (read, era) in reads() {
            let Some((write, None)) = writes.get(read.output).filter(|(write, _)| write.start <= read.end)
            else {
                continue;
            };
            let so_far = latest.entry(read.output).or_insert(era);
            let common = lineage::common(*so_far, era, crashes);
            if crashes.get(common).is_none_or(|end| Time::from(write.start) <= end.at) {
                *so_far = common;
            }
        }
        let mut initial = BTreeMap::new();
        for (read, era) in reads() {
            let (key, value) = (register.key, read.output);
            let origin = match writes.get_mut(value).filter(|(write, _)| write.start <= read.end) {
                Some((write, place)) => {
                    Some(*place.get_or_insert_with(|| eras.push(latest[value], Zone::of_write(write, false))))
                }
                None if value.is_nil() => None,
                None => {
                    same_type(read.index, value, |other| writes.contains_key(other))?;
                    let (index, value, key) = (read.index, brief(value), brief(key));
                    let text = format!(
                        "#{index} read {value} of key {key}, which no write can have stored by then."
                    );
                    found.add("unexpected", || (text, vec![index]));
                    continue;
                }
            };
            let kept = Kept { key, value, read: read.index };
            let (_, place) = match origin.filter(|(written, _)| *written == era) {
                Some(own) => own,
                None if eras.carry(kept, origin.map(|it| it.0), era, crashes, found) => {
                    *initial.entry(era).or_insert_with(|| eras.push(era, Zone::initial(value)))
                }
                None => continue,
            };
            eras.zones.entry(era).or_default()[place].add(read);
        }
        Ok(eras)
    }

    fn push(&mut self, era: usize, zone: Zone<'a>) -> (usize, usize) {
        let zones = self.zones.entry(era).or_default();
        zones.push(zone);
        (era, zones.len() - 1)
    }

    /// The era `last` began with a value, and so did its ancestors after the era of the value's write. False if that is impossible.
    fn carry(
        &mut self,
        kept: Kept<'a>,
        written: Option<usize>,
        last: usize,
        crashes: &[Crash],
        found: &mut Findings,
    ) -> bool {
        if self.began.get(&last).is_some_and(|other| other.value == kept.value) {
            return true;
        }
        let between = || lineage::ancestors(last, crashes).take_while(|era| Some(*era) > written);
        let others =
            between().filter_map(|era| self.began.get(&era)).filter(|other| other.value != kept.value);
        if let Some(other) = others.last() {
            let text = format!(
                "After a crash, {}. Later {}, although nothing wrote that in between.",
                other.words(),
                kept.words()
            );
            found.add("changed-after-crash", || (text, vec![other.read, kept.read]));
            return false;
        }
        if written.is_some_and(|written| written < last && lineage::common(written, last, crashes) != written)
        {
            let text = format!(
                "After a power loss, {}, although the store went back to a time before its write.",
                kept.words()
            );
            found.add("not-a-prefix", || (text, vec![kept.read]));
            return false;
        }
        between().for_each(|era| _ = self.began.entry(era).or_insert(kept));
        true
    }
}

/// Reports two values of a key that must each have come before the other.
fn linearize(key: &Value, zones: &mut [Zone<'_>], found: &mut Findings) {
    zones.sort_by_key(|zone| zone.first_end.time);
    // For each zone, the one up to it that starts last.
    let mut latest: Vec<&Zone<'_>> = Vec::new();
    for (place, zone) in zones.iter().enumerate() {
        let before = zones[..place].partition_point(|other| other.precedes(zone));
        if let Some(old) = latest[..before].last().filter(|old| zone.precedes(old)) {
            let ops = [old.first_end, zone.last_start, zone.first_end, old.last_start];
            let (shown, by) = (old.last_start.op.unwrap_or(0), zone.first_end.op.unwrap_or(0));
            let (key, old, new) = (brief(key), brief(old.value), brief(zone.value));
            let text = format!(
                "Key {key} had {old} in #{shown}, although {new} had replaced that in #{by}, and no crash that may lose \
                 writes lay between."
            );
            found.add("stale-read", || (text, ops.iter().filter_map(|bound| bound.op).collect()));
            return;
        }
        latest.push(
            latest.last().filter(|it| it.last_start.time >= zone.last_start.time).map_or(zone, |it| it),
        );
    }
}

impl Check for Prefix {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let of_all = Prefix::best(crashes(history, None), history, budget);
        let victims: BTreeSet<_> =
            history.notes.iter().filter(|it| it.kind == Prefix::CRASH).map(victim).collect();
        if of_all.valid != Valid::No || victims.len() < 2 {
            return of_all;
        }
        // Nobody says which program holds the data. What outlives the crash of another one is not durable yet.
        let of_one = victims.into_iter().map(|it| Prefix::best(crashes(history, Some(it)), history, budget));
        let rank = |it: &Verdict| (it.valid != Valid::Yes, it.anomalies.len());
        of_one.fold(of_all, |best, next| if rank(&next) < rank(&best) { next } else { best })
    }
}

impl Prefix {
    /// The verdict if these were the crashes of the store.
    fn best(crashes: Vec<Crash>, history: &History, budget: &Budget) -> Verdict {
        lineage::search(&crashes, &|crashes, last| Prefix::with(crashes, last, history, budget))
    }

    /// The same for a given lineage, and for the reads up to the era `last`.
    fn with(crashes: &[Crash], last: usize, history: &History, budget: &Budget) -> Verdict {
        judge(NAME, "no read was completed", |found| {
            let mut moments: Vec<Moment<'_>> = crashes.iter().map(|_| Moment::default()).collect();
            let reader = Reader { history, budget, functions: &["read", "write"] };
            let mut survivors = 0u64;
            for register in reader
                .by_key(|op| if op.f == "write" { element(op).map(|_| Some(*op)) } else { Ok(Some(*op)) })?
            {
                in_time(budget)?;
                let Eras { mut zones, began } = Eras::of(&register, crashes, last, found)?;
                zones.values_mut().for_each(|zones| linearize(register.key, zones, found));
                for (era, kept) in began.range(1..) {
                    let zones = zones.get(&crashes[era - 1].era).map_or(&[][..], Vec::as_slice);
                    let own = zones.iter().find(|zone| zone.value == kept.value);
                    moments[era - 1].add(*kept, own.unwrap_or(&Zone::initial(kept.value)), zones);
                    survivors += u64::from(!kept.value.is_nil());
                }
                let is_read = register.calls.iter().any(|call| call.what.f == "read" && call.is_ok());
                found.key(register.key, Cover::of(is_read, false));
            }
            moments.into_iter().zip(crashes).for_each(|(moment, crash)| moment.judge(crash, found));
            if !crashes.is_empty() && survivors == 0 {
                found.undecided(|| {
                    "no write survived a crash, so this run cannot show that the store keeps any; leave it more \
                     time between crashes"
                        .to_owned()
                });
            }
            let begins = [0].into_iter().chain(crashes.iter().map(|crash| crash.at));
            // A kill demands no flush, so it cannot stand in for the power losses of a run.
            let only_kills = crashes.iter().all(|crash| crash.keeps_files);
            let had_to_keep = (crashes.iter().zip(begins)).any(|(crash, begin)| {
                crash.earliest > begin && crash.has_aged_write && crash.keeps_files == only_kills
            });
            if !had_to_keep && crashes.iter().any(|crash| crash.within < u64::MAX) {
                found.warn(Reason::AgeUntested.to_string());
                found.figure(Reason::KEY, serde_json::json!([Reason::AgeUntested]));
            }
            found.figure("crashes", crashes.len());
            found.figure("kept", survivors);
            Ok(())
        })
    }
}
