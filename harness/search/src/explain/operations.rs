//! The steps of a story that tell what clients did and saw.

use std::collections::BTreeSet;

use squall_checkers::Anomaly;
use squall_checkers::run::node_of;
use squall_facts::story::{Event, Rank};
use squall_history::{History, Op, Outcome, Value};
use squall_reports::text::{counted, operation, shorten, value};

use super::tell::Teller;
use super::trails::{MARK_MIN, marks, words};
use crate::run::logs::template;

/// The number of an anomaly's operations that are told.
const TOLD: usize = 5;
/// The same if they are alike.
const ALIKE: usize = 2;
/// The number of them whose requests are quoted.
const QUOTED: usize = 4;
/// The characters of a long answer that are told before and after the place that matters.
const WINDOW: usize = 50;
/// A list that was read is told by its length if it has more values than this.
const LIST_TOLD: usize = 12;

/// The rows of errors that come from squall's own client, and not from the system.
const OWN_ERRORS: [&str; 3] = ["no-connection", "op-timeout", "connection-broke"];
/// An error is told up to this many nanoseconds after the anomaly.
const SOON_AFTER: u64 = 1_000_000_000;

/// The operations of an anomaly: those that its explanation names first, and then the last ones.
fn decisive<'a>(history: &'a History, anomaly: &Anomaly) -> Vec<Op<'a>> {
    let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse::<u32>().ok();
    let named =
        anomaly.explanation.split('#').skip(1).filter_map(number).filter(|_| !anomaly.operations.is_empty());
    // An explanation ends with the operation that is wrong.
    let (mut all, named): (Vec<u32>, Vec<u32>) = (Vec::new(), named.collect());
    for index in named.iter().rev().chain(anomaly.operations.iter().rev()).copied() {
        if (index as usize) < history.len() && !all.contains(&index) && all.len() < TOLD {
            all.push(index);
        }
    }
    let count = all.iter().filter(|it| named.contains(it)).count();
    all[..count].reverse();
    let mut all = Vec::from_iter(all.into_iter().map(|index| history.op(index as usize)));
    // A property lists the operations that have the same fate, and the first are nearest to its cause.
    if anomaly.signature.starts_with("properties/") && all.iter().all(|op| op.f == all[0].f) {
        all = Vec::from_iter(
            anomaly
                .operations
                .iter()
                .filter(|it| (**it as usize) < history.len())
                .take(ALIKE)
                .map(|it| history.op(*it as usize)),
        );
        let is_pair = |a: &Op<'_>, b: &Op<'_>| {
            let shared = [(a.key, b.key), (a.input, b.input), (a.output, b.output)].into_iter();
            anomaly.operations.len() == ALIKE && a.start < b.end && b.start < a.end
                || shared.filter(|(a, b)| a == b && !a.is_nil()).count() > 0
        };
        if matches!(&all[..], [a, b] if !is_pair(a, b) || anomaly.operations.len() > TOLD && (a.key, a.input) != (b.key, b.input))
        {
            all.pop();
        }
    } else if all.len() == TOLD {
        all.dedup_by_key(|op| (op.f, op.key, op.input, op.output, op.process));
    }
    all
}

/// What an operation has stored in a key or has seen there.
#[derive(Clone, Copy)]
struct Access<'a> {
    key: &'a Value,
    value: &'a Value,
    writes: bool,
}

impl Access<'_> {
    fn has(&self, value: &Value) -> bool {
        self.value == value || self.value.as_list().is_some_and(|all| all.contains(value))
    }
}

/// The reads of an answered operation, and the writes that it may have made. Functions that squall does not define have none.
fn accesses<'a>(op: &Op<'a>) -> Vec<Access<'a>> {
    let (is_ok, key) = (op.outcome == Outcome::Ok, op.key);
    let write = |key, value| (op.outcome != Outcome::Fail).then_some(Access { key, value, writes: true });
    let read = |key, value| is_ok.then_some(Access { key, value, writes: false });
    let step = |step: &'a Value| match step.as_list()? {
        [f, key, value] if f.as_str() == Some("r") => read(key, value),
        [_, key, value] => write(key, value),
        _ => None,
    };
    match op.f {
        "read" => Vec::from_iter(read(key, op.output)),
        "write" | "add" | "append" => Vec::from_iter(write(key, op.input)),
        "cas" if op.output.as_bool() != Some(false) && op.output.as_str() != Some("mismatch") => {
            Vec::from_iter(op.input.as_pair().and_then(|(_, new)| write(key, new)))
        }
        "txn" => (if is_ok { op.output } else { op.input })
            .as_list()
            .unwrap_or_default()
            .iter()
            .filter_map(step)
            .collect(),
        _ => Vec::new(),
    }
}

/// Whether an operation may have changed something, as far as squall knows its function.
pub(super) fn writes(op: &Op<'_>) -> bool {
    accesses(op).iter().any(|it| it.writes)
}

/// An operation in words. Of a long list that it has read, only what concerns the values that `others` have written.
fn in_words(op: &Op<'_>, others: &[Op<'_>], numbers: &[i64]) -> String {
    let Some(list) = op.output.as_list().filter(|all| op.f == "read" && all.len() > LIST_TOLD) else {
        return around(op, numbers).unwrap_or_else(|| shorten(&operation(op), 200));
    };
    let written = others.iter().flat_map(accesses).filter(|it| it.writes && it.key == op.key);
    let found = written.map(|it| match list.iter().filter(|other| *other == it.value).count() {
        0 => format!(", without {}", value(it.value)),
        1 => format!(", with {}", value(it.value)),
        times => format!(", with {} {times} times", value(it.value)),
    });
    let key = if op.key.is_nil() { String::new() } else { value(op.key) };
    format!("read({key}) → {} values{}", list.len(), String::from_iter(found))
}

/// An operation with the part of its long answer that has the greatest of these numbers.
fn around(op: &Op<'_>, numbers: &[i64]) -> Option<String> {
    let (answer, number) = (op.output.to_string(), numbers.iter().max()?);
    let at = answer
        .find(&format!("[{number},"))
        .filter(|at| *at > WINDOW && answer.is_ascii() && op.f != "txn")?;
    let from = answer[..at - WINDOW].rfind('[')?;
    let to = answer
        .get(at + WINDOW..)
        .and_then(|rest| rest.find(']'))
        .map_or(answer.len(), |end| at + WINDOW + end + 1);
    Some(format!("{}({}) → … {} …", op.f, value(op.input), shorten(&answer[from..to], 4 * WINDOW)))
}

/// The numbers that an explanation has, other than those of operations.
fn numbers(explanation: &str) -> Vec<i64> {
    explanation.split(' ').filter_map(|word| word.trim_end_matches(['.', ',', ':']).parse().ok()).collect()
}

/// Operations that the anomaly does not name, but that have shaped what its last one saw: those whose answer is a number
/// of the explanation, and the last that changed something of its key.
fn context<'a>(history: &'a History, ops: &[Op<'a>], numbers: &[i64]) -> Vec<Op<'a>> {
    let Some(last) = ops.iter().max_by_key(|op| op.index).filter(|op| op.outcome == Outcome::Ok) else {
        return Vec::new();
    };
    let is_change =
        |op: &Op<'_>| op.f != last.f && !["read", "watch"].contains(&op.f) && op.outcome == Outcome::Ok;
    let earlier = history.ops().filter(|op| is_change(op) && op.end <= last.end && op.key == last.key);
    let earlier = Vec::from_iter(earlier);
    let is_named = |op: &&Op<'_>| {
        op.output != op.input
            && op.output.as_int().is_some_and(|it| {
                numbers.iter().max() == Some(&it) || numbers.contains(&it) && op.f == "change"
            })
    };
    let mut all = Vec::from_iter(earlier.iter().rev().filter(is_named).take(2));
    // The last addition to a list says nothing about an earlier one.
    // Nor does that to a system without keys, whose values may be unrelated.
    let is_related = !last.key.is_nil() || !accesses(last).is_empty() || last.input.is_nil();
    if all.is_empty() && is_related && (ops.len() == 1 || last.output.as_list().is_none()) {
        all.extend(earlier.iter().rev().take(if ops.len() == 1 { ALIKE } else { 1 }));
    }
    all.into_iter().filter(|op| ops.iter().all(|it| it.index != op.index)).copied().collect()
}

/// The operations that have written single values which `ops` have read, where there is only one such, and it is not among
/// `ops`.
fn writers<'a>(history: &'a History, ops: &[Op<'a>]) -> Vec<Op<'a>> {
    let mut all: Vec<Op<'a>> = Vec::new();
    for seen in ops.iter().flat_map(accesses).filter(|it| !it.writes && it.value.as_list().is_none()) {
        let stores = |it: &Access<'_>| it.writes && (it.key, it.value) == (seen.key, seen.value);
        let mut found = history.ops().filter(|op| op.f != "add" && accesses(op).iter().any(stores));
        if let (Some(writer), None) = (found.next(), found.next())
            && ops.iter().chain(&all).all(|op| op.index != writer.index)
            && ops.len() + all.len() <= TOLD
        {
            all.push(writer);
        }
    }
    all
}

/// Whether a confirmed value that a later one of `ops` lacks was late or stays away, with the time of that knowledge.
fn aftermath(history: &History, ops: &[Op<'_>]) -> Option<(u64, String)> {
    let with =
        |op, writes| accesses(op).into_iter().filter(move |it| it.writes == writes).map(move |it| (op, it));
    let written = ops.iter().filter(|op| op.outcome == Outcome::Ok).flat_map(|op| with(op, true));
    // A value that was overwritten before the read is not missing.
    let is_replaced = |writer: &Op<'_>, reader: &Op<'_>, seen: &Access<'_>| {
        let between = history
            .ops()
            .filter(|op| op.outcome == Outcome::Ok && writer.end < op.start && op.end < reader.start);
        writer.f != "add"
            && seen.value.as_list().is_none()
            && between.flat_map(|op| accesses(&op)).any(|it| it.writes && it.key == seen.key)
    };
    let (writer, stored, reader, seen) = written.rev().find_map(|(writer, stored)| {
        let misses = |(reader, seen): &(&Op<'_>, Access<'_>)| {
            reader.start > writer.end
                && seen.key == stored.key
                && !seen.has(stored.value)
                && !is_replaced(writer, reader, seen)
        };
        let (reader, seen) = ops.iter().flat_map(|op| with(op, false)).find(misses)?;
        Some((writer, stored, reader, seen))
    })?;
    let of_key = |op: &Op<'_>| {
        accesses(op)
            .into_iter()
            .filter(|it| it.key == stored.key)
            .map(|it| (it.writes, it.has(stored.value)))
            .collect::<Vec<_>>()
    };
    // A value that was written twice, or that a counter adds up, cannot be traced.
    let is_counter = writer.f == "add" && seen.value.as_list().is_none();
    if is_counter || history.ops().any(|op| op.index != writer.index && of_key(&op).contains(&(true, true))) {
        return None;
    }
    let (what, mut reads, mut last) =
        (format!("The value {} of #{}", value(stored.value), writer.index), 0, reader.end);
    let overwrites = |op: &Op<'_>| seen.value.as_list().is_none() && of_key(op).contains(&(true, false));
    let overwritten =
        history.ops().find(|op| op.index != writer.index && op.end > writer.start && overwrites(op));
    let later = || history.ops().filter(|op| op.start > reader.start);
    let (has, lacks) = (
        |op: &Op<'_>| of_key(op).contains(&(false, true)),
        |op: &Op<'_>| of_key(op).contains(&(false, false)),
    );
    if let Some(op) = later().find(has) {
        let on = |op: &Op<'_>| node_of(history, op).map(|node| format!(" on {node}")).unwrap_or_default();
        // A replica that has diverged lacks the value for good, although others have it.
        let here = || later().filter(|it| it.start > op.end && on(it) == on(reader));
        let here = || here().take_while(|it| overwritten.is_none_or(|other| it.end < other.start));
        let misses = here().filter(lacks).count() as u64;
        let text = match misses > 0 && !here().any(|it| has(&it)) && on(&op) != on(reader) {
            true => format!(
                "{what} is read{} (#{}), but is in none of the {}{} after that.",
                on(&op),
                op.index,
                counted(misses, "read"),
                on(reader)
            ),
            false => format!("{what} is not lost: #{}{} reads it later.", op.index, on(&op)),
        };
        return Some((op.end, text));
    }
    for op in later().filter(lacks) {
        (reads, last) = (reads + 1, last.max(op.end));
    }
    let tail = overwritten
        .map_or_else(|| "nothing overwrites it".to_owned(), |op| format!("#{} may overwrite it", op.index));
    (reads > 0).then(|| {
        (
            last,
            format!(
                "{what} is not in #{}, nor in the {} of its key; {tail}.",
                reader.index,
                counted(reads, "later read")
            ),
        )
    })
}

impl Teller<'_> {
    pub(super) fn operations(&mut self, anomaly: &Anomaly) {
        let (history, mut ops) = (self.history, decisive(self.history, anomaly));
        if ops.len() < ALIKE && anomaly.signature.starts_with("properties/") {
            // The message of a property may have values instead of operations, or besides.
            let message = if ops.is_empty() {
                &*anomaly.explanation
            } else {
                anomaly.explanation.lines().next().unwrap_or_default()
            };
            let marks = marks(history);
            let mut named = Vec::from_iter(
                words(message).filter(|it| it.len() >= MARK_MIN).filter_map(|it| marks.get(it)),
            );
            named.dedup();
            named.retain(|it| ops.iter().all(|op| op.index != **it));
            ops.extend(named.into_iter().take(ALIKE - ops.len()).map(|it| history.op(*it as usize)));
        }
        ops.extend(writers(history, &ops));
        let numbers = numbers(&anomaly.explanation);
        for (number, op) in ops.iter().chain(&context(history, &ops, &numbers)).enumerate() {
            let node = node_of(history, op).map(str::to_owned);
            let error = history.meta(op.index as usize).and_then(|meta| meta.error.clone());
            let changes = writes(op) || accesses(op).is_empty();
            let unawaited = node
                .as_ref()
                .filter(|_| !self.trails.is_some_and(|it| it.has_stray_reply(op)))
                .map(|node| self.not_awaited(op, node, changes))
                .unwrap_or_default();
            let wire = node.as_ref().filter(|_| number < QUOTED).and_then(|node| self.on_the_wire(op, node));
            let wire = wire.unwrap_or_default();
            let event = Event::Operation {
                index: op.index,
                process: op.process,
                what: in_words(op, &ops, &numbers),
                outcome: op.outcome,
                end: op.end,
                error,
                remarks: unawaited + &wire,
            };
            self.add(
                if number < ops.len().min(4) { Rank::Evidence } else { Rank::Context },
                op.start,
                node,
                &event,
            );
        }
        self.episodes(&ops);
        ops.sort_by_key(|op| op.index);
        self.exchanges(&ops);
        if self.located().is_none() {
            self.refusals(&ops);
        }
        if let Some((at, text)) = aftermath(history, &ops) {
            self.add(Rank::Reaction, at, None, &Event::Aftermath(text));
        }
    }

    /// The errors that clients first get once the trouble has begun, the latest kinds first. Those of a node that is down
    /// or slow come early, and say nothing that the fault does not.
    fn refusals(&mut self, told: &[Op<'_>]) {
        let (history, from, mut seen) = (self.history, self.trouble_begins(), BTreeSet::new());
        let mut firsts = Vec::new();
        for op in history.ops().filter(|op| op.outcome != Outcome::Ok) {
            let Some(meta) = history.meta(op.index as usize) else { continue };
            let is_own = meta.row.as_deref().is_some_and(|row| OWN_ERRORS.contains(&row));
            if let Some(error) = meta.error.as_deref().filter(|error| !is_own && seen.insert(template(error)))
                && op.outcome == Outcome::Fail
                && (from..=self.until.saturating_add(SOON_AFTER)).contains(&op.end)
                && told.iter().all(|it| it.index != op.index)
                && (told.is_empty() || told.iter().any(|it| it.key == op.key && !op.key.is_nil()))
            {
                firsts.push((op, error));
            }
        }
        // A client may quote a whole reply for one operation, and only its message for another.
        let all = firsts.clone();
        firsts.retain(|(op, error)| {
            !all.iter()
                .any(|(it, other)| it.index < op.index && (error.contains(other) || other.contains(error)))
        });
        for (op, error) in firsts.into_iter().rev().take(2) {
            let node = node_of(history, &op).map(str::to_owned);
            let (what, error) =
                (shorten(&operation(&op), 60), shorten(error.trim_end_matches("\\n").trim_end(), 160));
            self.add(Rank::Context, op.end, node, &Event::Refusal { index: op.index, what, error });
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_history::import::{Options, read};

    use super::*;

    /// What is said about the write #0 and the read #1, in a history of these operations, one after the other.
    fn said(operations: &[(&str, i64)]) -> Option<String> {
        let events = operations.iter().zip(0..).flat_map(|((f, value), n)| {
            let input = if *f == "read" { json!(null) } else { json!(value) };
            [("invoke", input, 0), ("ok", json!(value), 1)].map(|(kind, value, late)| {
                format!(
                    "{}\n",
                    json!({"type": kind, "process": 0, "time": 2 * n + late, "f": f, "value": value})
                )
            })
        });
        let history = read(events.collect::<String>().as_bytes(), &Options::default()).unwrap().history;
        aftermath(&history, &[history.op(0), history.op(1)]).map(|(_, text)| text)
    }

    #[test]
    fn later_reads_tell_a_late_value_from_a_lost_one() {
        let after = |later: &[(&str, i64)]| said(&[&[("write", 5), ("read", 4)], later].concat());
        assert!(after(&[("read", 4), ("read", 5)]).unwrap().ends_with("is not lost: #3 reads it later."));
        assert!(
            after(&[("read", 4), ("read", 4)])
                .unwrap()
                .ends_with("not in #1, nor in the 2 later reads of its key; nothing overwrites it.")
        );
        assert!(after(&[("write", 6), ("read", 6)]).unwrap().contains("#2 may overwrite it"));
        assert_eq!(
            (after(&[]), after(&[("write", 5), ("read", 5)]), said(&[("write", 5), ("read", 5)])),
            (None, None, None)
        );
    }
}
