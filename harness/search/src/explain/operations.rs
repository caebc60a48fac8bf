//! The steps of a story that tell what clients did and saw.

use squall_checkers::Anomaly;
use squall_checkers::run::node_of;
use squall_history::{History, Op, Outcome, Value};
use squall_reports::internal::StepKind;
use squall_reports::text::{self, counted, operation, shorten, value};

use super::tell::Teller;

/// The number of an anomaly's operations that are told.
const TOLD: usize = 4;

/// The operations of an anomaly: those that its explanation names first, and then the last ones.
fn decisive<'a>(history: &'a History, anomaly: &Anomaly) -> Vec<Op<'a>> {
    let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse::<u32>().ok();
    let named = anomaly
        .explanation
        .split('#')
        .skip(1)
        .filter_map(number)
        .filter(|it| anomaly.operations.contains(it));
    let mut all: Vec<u32> = Vec::new();
    for index in
        named.chain(anomaly.operations.iter().rev().copied()).filter(|it| (*it as usize) < history.len())
    {
        if !all.contains(&index) && all.len() < TOLD {
            all.push(index);
        }
    }
    all.into_iter().map(|index| history.op(index as usize)).collect()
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
    let (writer, stored, reader, seen) = written.rev().find_map(|(writer, stored)| {
        let misses = |(reader, seen): &(&Op<'_>, Access<'_>)| {
            reader.start > writer.end && seen.key == stored.key && !seen.has(stored.value)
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
    for op in history.ops().filter(|op| op.start > reader.start) {
        if of_key(&op).contains(&(false, true)) {
            let on = node_of(history, &op).map(|node| format!(" on {node}")).unwrap_or_default();
            return Some((op.end, format!("{what} was late, not lost: #{}{on} reads it.", op.index)));
        }
        if of_key(&op).contains(&(false, false)) {
            (reads, last) = (reads + 1, last.max(op.end));
        }
    }
    let tail = overwritten.map_or_else(
        || "nothing overwrites it".to_owned(),
        |op| format!("#{} may overwrite it at {}", op.index, text::at(op.start)),
    );
    (reads > 0).then(|| {
        (last, format!("{what} is in none of the {} of its key; {tail}.", counted(reads, "later read")))
    })
}

impl Teller<'_> {
    pub(super) fn operations(&mut self, anomaly: &Anomaly) {
        let (history, mut ops) = (self.history, decisive(self.history, anomaly));
        for (number, op) in ops.iter().chain(&writers(history, &ops)).enumerate() {
            let node = node_of(history, op).map(str::to_owned);
            let on = node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
            let error = history.meta(op.index as usize).and_then(|meta| meta.error.as_deref());
            let error = error.map(|error| format!(": {}", shorten(error, 100))).unwrap_or_default();
            let end = match op.outcome {
                Outcome::Ok => format!("succeeds at {}", text::at(op.end)),
                Outcome::Fail => format!("fails at {}{error}", text::at(op.end)),
                Outcome::Info => format!("has no known outcome{error}"),
            };
            let writes = accesses(op).iter().any(|it| it.writes) || accesses(op).is_empty();
            let unawaited = node.as_ref().map(|node| self.not_awaited(op, node, writes)).unwrap_or_default();
            let text = format!(
                "#{} of client {}{on}: {}; it {end}.{unawaited}",
                op.index,
                op.process,
                shorten(&operation(op), 160)
            );
            self.add(if number < 3 { 1 } else { 4 }, op.start, node, StepKind::Operation, text);
        }
        ops.sort_by_key(|op| op.index);
        self.exchanges(&ops);
        if let Some((at, text)) = aftermath(history, &ops) {
            self.add(2, at, None, StepKind::Aftermath, text);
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
        assert!(after(&[("read", 4), ("read", 5)]).unwrap().ends_with("was late, not lost: #3 reads it."));
        assert!(
            after(&[("read", 4), ("read", 4)])
                .unwrap()
                .ends_with("none of the 2 later reads of its key; nothing overwrites it.")
        );
        assert!(after(&[("write", 6), ("read", 6)]).unwrap().contains("#2 may overwrite it"));
        assert_eq!(
            (after(&[]), after(&[("write", 5), ("read", 5)]), said(&[("write", 5), ("read", 5)])),
            (None, None, None)
        );
    }
}
