//! The opening sentence of an anomaly's explanation.

use squall_history::{History, Op, Outcome, Value};

use super::split::Object;

/// One object of a history, whose operations are searched to explain a result.
#[derive(Clone, Copy)]
pub(super) struct Scene<'a> {
    pub history: &'a History,
    pub object: &'a Object,
}

/// The value that an operation leaves in a register, if it took effect.
fn written<'a>(op: &Op<'a>) -> Option<&'a Value> {
    match op.f {
        "write" => Some(op.input),
        "cas" if op.output.as_str() != Some("mismatch") => op.input.as_pair().map(|(_, new)| new),
        _ => None,
    }
}

impl<'a> Scene<'a> {
    fn ops(self) -> impl Iterator<Item = Op<'a>> {
        self.object.indexes(self.history).map(move |index| self.history.op(index as usize))
    }

    fn who(self, op: &Op<'_>) -> String {
        crate::run::node_of(self.history, op).map_or_else(|| format!("process {}", op.process), str::to_owned)
    }

    /// Explains an impossible register read, if one other operation is enough to show it.
    pub(super) fn of_read(self, read: &Op<'_>) -> Option<String> {
        if read.f != "read" || read.outcome != Outcome::Ok {
            return None;
        }
        let (value, who) = (read.output, self.who(read));
        let writes = || self.ops().filter(|op| written(op) == Some(value) && op.outcome != Outcome::Fail);
        if !value.is_nil() && writes().next().is_some_and(|first| first.invoked > read.completed) {
            return Some(format!("Read from the future: {who} returned {value} before it was written."));
        }
        // Look for a write that began after every write of this value completed, and completed before the read
        // began.
        let last = writes().map(|op| op.completed).max();
        let newer = |op: &Op<'_>| {
            written(op).is_some_and(|new| new != value)
                && op.outcome == Outcome::Ok
                && op.completed < read.invoked
                // A register holds nil before the first write.
                && last.map_or(value.is_nil(), |last| last < op.invoked)
        };
        let newest = self.ops().filter(newer).max_by_key(|op| op.completed)?;
        let new = written(&newest)?;
        Some(format!("Stale read: {who} returned {value} after {new} had been written (#{}).", newest.index))
    }

    /// Explains a read that lacks a suffix which an earlier read returned.
    pub(super) fn of_text(self, get: &Op<'_>) -> Option<String> {
        let seen = get.output.as_str().filter(|_| get.f == "get" && get.outcome == Outcome::Ok)?;
        let before = |op: &Op<'_>| op.f == "get" && op.outcome == Outcome::Ok && op.completed < get.invoked;
        let more = |op: &Op<'a>| op.output.as_str().and_then(|text| text.strip_prefix(seen));
        let longer = self
            .ops()
            .filter(before)
            .find_map(|op| Some((op.index, more(&op)?)).filter(|(_, m)| !m.is_empty()));
        let (index, more) = longer?;
        // A put may legitimately replace a string with its own prefix.
        let put = |op: &Op<'_>| op.f == "put" && op.outcome != Outcome::Fail && op.invoked < get.completed;
        if self.ops().filter(put).any(|op| op.completed > self.history.op(index as usize).invoked) {
            return None;
        }
        let more: String = more.chars().take(40).collect();
        Some(format!(
            "Stale read: {} did not return {more:?}, which #{index} had returned before.",
            self.who(get)
        ))
    }

    /// Explains a read of a value that only a compare-and-set without a match had offered.
    pub(super) fn of_mismatch(self, read: &Op<'_>) -> Option<String> {
        let value = (read.f == "read" && read.outcome == Outcome::Ok).then_some(read.output)?;
        if value.is_nil() || self.ops().any(|op| written(&op) == Some(value)) {
            return None;
        }
        let offers = |op: &Op<'_>| op.f == "cas" && op.input.as_pair().is_some_and(|(_, new)| new == value);
        let cas = self.ops().find(|op| offers(op) && op.invoked < read.completed)?;
        Some(format!(
            "{} returned {value}, although nothing wrote it: the cas to {value} (#{}) answered that it had not matched.",
            self.who(read),
            cas.index
        ))
    }

    /// Explains a result that only a failed operation had written.
    pub(super) fn of_failure(self, answer: &Op<'_>) -> Option<String> {
        if answer.outcome != Outcome::Ok || answer.output.is_nil() {
            return None;
        }
        let given =
            |op: &Op<'a>| written(op).or(matches!(op.f, "add" | "enqueue" | "push").then_some(op.input));
        let shown = |value: &Value| {
            value == answer.output || answer.output.as_list().is_some_and(|items| items.contains(value))
        };
        let failed = |op: &Op<'a>| {
            op.outcome == Outcome::Fail && op.invoked < answer.completed && given(op).is_some_and(shown)
        };
        let happened =
            |value: &Value| self.ops().any(|op| op.outcome != Outcome::Fail && given(&op) == Some(value));
        let failure = self.ops().find(|op| failed(op) && !given(op).is_some_and(happened))?;
        let value = given(&failure)?;
        Some(format!(
            "{} returned {value}, although the {} of {value} (#{}) had failed: it took effect after all. If \
             that failure was a timeout, the client must report it as `info`.",
            self.who(answer),
            failure.f,
            failure.index
        ))
    }
}
