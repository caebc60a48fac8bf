//! What completions say beside the answer of an `ok`, and histories that have nothing but completions.

use super::ImportError;
use super::keyed::is_transaction;
use super::sink::error_meta;
use crate::{EventKind, History, Meta, NEVER, Outcome, RawEvent, RawOperation, Value};

/// Where a checker of logs finds what an operation had got before it failed, and which keys moved while it ran.
const PARTIAL: &str = "partial";
const REBALANCED: &str = "rebalanced";

/// Keeps what a log operation polled or sent before it ended as `fail` or `info`. Jepsen's clients put that in the
/// value, and those polls did happen.
pub(super) fn keep_partial(event: &mut RawEvent) {
    if !matches!(event.kind, EventKind::Fail | EventKind::Info) {
        return;
    }
    let answered = |micro: &Value| match micro.as_list() {
        Some([f, polled]) if f.as_str() == Some("poll") => polled.as_map().is_some(),
        Some([f, _, sent]) if f.as_str() == Some("send") => sent.as_pair().is_some(),
        _ => false,
    };
    if event.value.as_list().is_some_and(|micros| micros.iter().any(answered)) {
        note(&mut event.meta, PARTIAL, &event.value);
    }
}

/// Keeps an operation's error beside what its `meta` has.
pub(super) fn keep_error(meta: &mut Option<Box<Meta>>, error: Option<&Value>) {
    if let Some(text) = error.and_then(error_meta).and_then(|it| it.error) {
        meta.get_or_insert_default().error.get_or_insert(text);
    }
}

/// Keeps a transaction's place in the order of commits as its revision.
pub(super) fn keep_commit(meta: &mut Option<Box<Meta>>, commit: Option<i64>) {
    if let Some(commit) = commit {
        meta.get_or_insert_default().revision.get_or_insert(commit);
    }
}

/// Keeps the mark that Jepsen and Maelstrom put on the reads at the end of a test.
pub(super) fn keep_final(meta: &mut Option<Box<Meta>>, is_final: bool) {
    if is_final {
        note(meta, "final", &Value::Bool(true));
    }
}

/// Keeps the keys of a `rebalance-log`: a list of maps with `keys`.
pub(super) fn keep_rebalanced(meta: &mut Option<Box<Meta>>, log: &Value) {
    let keys = |event: &Value| {
        let pairs = event.as_map().unwrap_or_default();
        let keys = pairs.iter().find(|(name, _)| name.as_str() == Some("keys"));
        keys.and_then(|(_, keys)| keys.as_list()).map(<[Value]>::to_vec).unwrap_or_default()
    };
    let moved: Vec<Value> = log.as_list().unwrap_or_default().iter().flat_map(keys).collect();
    if !moved.is_empty() {
        note(meta, REBALANCED, &Value::from(moved));
    }
}

/// Gives operations that change something the value that only their completion names: as in Knossos, it stands for both.
/// Where a completion of the same function says something else than was asked, all of them are answers, and nil was
/// written. `late` has the values of the `info` events of operations without an argument.
pub(super) fn fill_in(
    history: &mut History,
    late: Vec<(u32, Value)>,
    is_of_jepsen: bool,
) -> Result<(), ImportError> {
    let is_reply = |value: &Value| match value {
        Value::Nil | Value::Bool(_) => true,
        Value::Str(text) => text.eq_ignore_ascii_case("ok"),
        Value::Int(_) | Value::List(_) | Value::Map(_) => false,
    };
    let changes = changes(history, &["write", "add", "enqueue", "push", "insert"]);
    let mut filled = Vec::new();
    for &f in &changes {
        let told = || history.ops_of(|it| it == f).filter(|op| !is_reply(op.output));
        if history.ops_of(|it| it == f).all(|op| !op.input.is_nil()) {
            continue;
        }
        // In other formats, a write of null beside writes with arguments is a delete.
        let has_arguments = || history.ops().any(|op| op.f_id == f && !op.input.is_nil());
        if told().any(|op| !op.input.is_nil() && op.input != op.output) || !is_of_jepsen && has_arguments() {
            continue;
        }
        let late: Vec<(u32, Value)> =
            told().filter(|op| op.input.is_nil()).map(|op| (op.index, op.output.clone())).collect();
        // An increment may answer the sum, which never repeats.
        let most = || history.ops().filter(|op| op.f == "read").filter_map(|op| op.output.as_int()).max();
        let unanswered = history.ops_of(|it| it == f).filter(|op| op.outcome == Outcome::Info).count() as i64;
        let is_counted = || {
            most().is_some_and(|most| {
                late.iter().any(|(_, sum)| Some(most.saturating_sub(unanswered)) <= sum.as_int())
            })
        };
        if history.function("add") == Some(f)
            && late.len() > 1
            && late.iter().all(|(_, sum)| matches!(sum, Value::Int(0..)))
            && 2 * late.windows(2).filter(|two| two[0].1 < two[1].1).count() >= late.len()
            && is_counted()
        {
            continue;
        }
        filled.extend((!late.is_empty()).then_some(f));
        late.into_iter().for_each(|(i, value)| history.set_values(i, value));
    }
    // The value of an `info` may also be its error, such as `:timed-out`.
    let arguments = history.ops_of(|f| changes.contains(&f)).filter(|op| !op.input.is_nil());
    let example = arguments.map(|op| op.input.clone()).next();
    let is_argument = |value: &Value| {
        example.as_ref().is_some_and(|it| std::mem::discriminant(it) == std::mem::discriminant(value))
            && value.as_str().is_none()
    };
    for (index, value) in late.into_iter().filter(|(_, value)| is_argument(value)) {
        if changes.contains(&history.op(index as usize).f_id) {
            history.set_values(index, value);
        }
    }
    require_arguments(history, &filled)
}

/// The numbers of these functions, and of `remove` if it is that of a set.
fn changes(history: &History, names: &[&str]) -> Vec<u16> {
    let of_set = history.function("add").and_then(|_| history.function("remove"));
    names.iter().filter_map(|f| history.function(f)).chain(of_set).collect()
}

/// Refuses an unanswered change whose argument was not recorded, because it may have had any. A write of nil is a delete,
/// unless its function is among `late`, whose arguments only completions have.
pub(super) fn require_arguments(history: &History, late: &[u16]) -> Result<(), ImportError> {
    let changes = [&changes(history, &["add", "enqueue", "push", "append", "broadcast"]), late].concat();
    let all = || history.ops_of(|f| changes.contains(&f));
    let lacking = all().find(|op| op.outcome == Outcome::Info && op.input.is_nil());
    lacking.filter(|_| all().any(|op| !op.input.is_nil())).map_or(Ok(()), |op| {
        Err(ImportError::Unclear(format!(
            "operation {}, `{}`, has neither an answer nor an argument, so its effect is unknown; record the argument with the \
             invocation",
            op.index, op.f
        )))
    })
}

fn note(meta: &mut Option<Box<Meta>>, name: &str, value: &Value) {
    if let Ok(value) = serde_json::to_value(value) {
        meta.get_or_insert_default().more.insert(name.to_owned(), value);
    }
}

/// Transactions of which only the completions are there, as in examples for Elle: nothing says when one began, so all
/// overlap, and only processes order theirs.
#[derive(Debug, Default)]
pub(super) struct Alone {
    /// The error to report if an invocation follows, which means that the start of the history is missing.
    first: Option<Box<ImportError>>,
}

impl Alone {
    /// Whether an event is a transaction's completion without an invocation.
    pub fn takes(&self, kind: EventKind, value: &Value, history: &History) -> bool {
        kind != EventKind::Invoke && (self.first.is_some() || (history.is_empty() && is_transaction(value)))
    }

    /// Adds a completion. `error` is reported if the history turns out to have invocations.
    pub fn push(&mut self, event: RawEvent, history: &mut History, error: impl FnOnce() -> ImportError) {
        if self.first.is_none() {
            self.first = Some(Box::new(error()));
        }
        let outcome = match event.kind {
            EventKind::Ok => Outcome::Ok,
            EventKind::Fail => Outcome::Fail,
            EventKind::Invoke | EventKind::Info => Outcome::Info,
        };
        let output = if outcome == Outcome::Ok { event.value.clone() } else { Value::Nil };
        let RawEvent { process, f, key, value: input, time, meta, .. } = event;
        history.append(RawOperation {
            process,
            f,
            key,
            input,
            output,
            outcome,
            start: time,
            end: time,
            meta,
        });
    }

    /// An error if an invocation turns up among them.
    pub fn invocation(&mut self) -> Result<(), ImportError> {
        self.first.take().map_or(Ok(()), |first| Err(*first))
    }

    /// Makes all transactions concurrent. Returns a warning.
    pub fn finish(&self, history: &mut History) -> Option<&'static str> {
        self.first.as_ref()?;
        let outcomes: Vec<Outcome> = history.ops().map(|op| op.outcome).collect();
        let all = outcomes.len() as u32;
        let completed = |i: u32| if outcomes[i as usize] == Outcome::Info { NEVER } else { all + i };
        history.set_ranks(|i| (i, completed(i)), None);
        Some("transactions have no invocations: their real-time order is unknown, so all count as concurrent")
    }
}
