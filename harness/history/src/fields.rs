//! What the fields of an operation are called by the tools and people who write histories.
//!
//! Every format that names its fields asks here. A field is understood, or known to be for people, or reported:
//! an answer under a name that nobody looked at would make a broken history look sound.

/// What a field says of its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    /// `invoke`, `ok`, `fail` or `info`.
    Type,
    /// `invoke`, `ok`, `fail` or `info`, under a name that may also mean something else.
    Status,
    /// Which event it is, or else the function.
    Kind,
    /// What a call and its return have in common.
    Id,
    /// The two arguments of a compare-and-set.
    Old,
    New,
    Process,
    /// Who acts, where there is no `process`.
    Client,
    F,
    /// The function, where there is no `f`.
    Function,
    Time,
    /// When it happened, where there is no `time`, if it is a number.
    Stamp,
    Intended,
    Start,
    End,
    /// How long it took, where there is no end.
    Duration,
    /// When it was called, if it is a number.
    Call,
    /// When it returned, beside a call, or else what.
    Return,
    /// Entries of a frame, in a run's log.
    Entries,
    Key,
    Value,
    Input,
    Output,
    /// Whether there was a row.
    Found,
    Error,
    /// A code such as HTTP's, which may be an error.
    Code,
    Meta,
    Session,
    Initial,
    /// Which keys moved between Kafka's clients meanwhile.
    Rebalances,
    /// Its place in the order of commits, as the database tells it.
    Commit,
    /// A field that is otherwise skipped, read to see what it holds.
    Kept,
    /// For people, or for other tools.
    Beside,
    /// An unknown name with a unit of time. It is for people, unless the operation lacks its end.
    Measurement,
    Unknown,
}

/// The names that a history should use, for whoever wrote another one.
pub const FIELDS: [&str; 12] =
    ["type", "process", "f", "key", "value", "input", "output", "time", "start", "end", "duration", "error"];

/// What a name means, and how many nanoseconds one of its units has, where it is a time.
pub(crate) fn field(name: &str) -> (Field, u64) {
    match canonical(name) {
        Field::Unknown => spelled(name),
        known => (known, 1),
    }
}

impl Field {
    /// Whether it is a time and nothing else.
    pub fn is_time(self) -> bool {
        matches!(
            self,
            Field::Time | Field::Stamp | Field::Intended | Field::Start | Field::End | Field::Duration
        )
    }
}

/// The names of squall's own log.
pub(crate) fn canonical(name: &str) -> Field {
    match name {
        "type" => Field::Type,
        "process" => Field::Process,
        "f" => Field::F,
        "time" => Field::Time,
        "intended" => Field::Intended,
        "start" => Field::Start,
        "end" => Field::End,
        "entries" => Field::Entries,
        "key" => Field::Key,
        "value" => Field::Value,
        "input" => Field::Input,
        "output" => Field::Output,
        "error" => Field::Error,
        "meta" => Field::Meta,
        "index" | "node" => Field::Beside,
        crate::clues::KEPT => Field::Kept,
        "squall/session" => Field::Session,
        "squall/initial" => Field::Initial,
        _ => Field::Unknown,
    }
}

/// A name however it is spelled: `startTime`, `start-time`, `START_TIME`, `start_ms`.
#[cold]
fn spelled(name: &str) -> (Field, u64) {
    // Keywords of EDN, as some converters write them into JSON.
    let name = name.strip_prefix(':').unwrap_or(name);
    // Names with a namespace, or marked as private, belong to another tool.
    if name.contains('/') || name.starts_with('_') {
        return (Field::Beside, 1);
    }
    let plain = snake_case(name);
    let (stem, nanos) = unit(&plain);
    let known = match canonical(stem) {
        Field::Unknown => synonym(stem),
        known => known,
    };
    let is_time = known.is_time() || matches!(known, Field::Call | Field::Return);
    match (stem.len() == plain.len(), is_time) {
        (true, _) => (known, 1),
        (false, true) if known == Field::Return => (Field::End, nanos),
        (false, true) => (known, nanos),
        // Without a unit, these words may be flags.
        (false, false) if stem == "invoke" => (Field::Start, nanos),
        (false, false) if ["complete", "completion", "done"].contains(&stem) => (Field::End, nanos),
        // A unit that stands behind anything else is part of a measurement.
        (false, false) if known == Field::Unknown => (Field::Measurement, 1),
        (false, false) if matches!(known, Field::Beside | Field::Id | Field::Code) => (Field::Beside, 1),
        (false, false) => (Field::Unknown, 1),
    }
}

fn snake_case(name: &str) -> String {
    let mut plain = String::with_capacity(name.len() + 4);
    let mut after_small = false;
    for c in name.trim().chars() {
        if c.is_uppercase() && after_small {
            plain.push('_');
        }
        after_small = c.is_lowercase() || c.is_ascii_digit();
        match c {
            '-' | ' ' | '.' => plain.push('_'),
            c => plain.extend(c.to_lowercase()),
        }
    }
    plain
}

/// A name without its unit of time, and the nanoseconds of one.
fn unit(name: &str) -> (&str, u64) {
    const UNITS: [(&str, u64); 12] = [
        ("_ns", 1),
        ("_nanos", 1),
        ("_nanoseconds", 1),
        ("_us", 1_000),
        ("_micros", 1_000),
        ("_microseconds", 1_000),
        ("_ms", 1_000_000),
        ("_millis", 1_000_000),
        ("_milliseconds", 1_000_000),
        ("_s", 1_000_000_000),
        ("_sec", 1_000_000_000),
        ("_seconds", 1_000_000_000),
    ];
    let found = UNITS.iter().find_map(|(unit, nanos)| Some((name.strip_suffix(unit)?, *nanos)));
    found.unwrap_or((name, 1))
}

pub(crate) fn has_unit(name: &str) -> bool {
    let plain = snake_case(name);
    unit(&plain).0 != plain
}

fn synonym(name: &str) -> Field {
    match name {
        "status" | "outcome" | "event" | "event_type" => Field::Status,
        "kind" | "op_kind" | "op_type" | "operation_type" | "event_kind" | "phase" => Field::Kind,
        "id" | "op_id" | "operation_id" | "call_id" | "request_id" => Field::Id,
        "old" | "old_value" | "expected" | "expected_value" | "expect" => Field::Old,
        "new" | "new_value" => Field::New,
        "proc" | "process_id" | "pid" | "client" | "client_id" | "thread" | "thread_id" | "worker"
        | "worker_id" | "session" | "session_id" => Field::Client,
        "func" | "fn" | "op_name" | "function" | "op" | "operation" | "action" | "method" | "command"
        | "cmd" => Field::Function,
        "timestamp" | "ts" => Field::Stamp,
        "begin" | "began" | "started" | "started_at" | "start_time" | "start_ts" | "invoked"
        | "invoked_at" | "invoke_time" | "call_time" | "start_at" | "invoke_ts" | "call_ts" | "called_at"
        | "t_start" => Field::Start,
        "stop" | "stopped" | "finish" | "finished" | "finished_at" | "ended" | "ended_at" | "end_time"
        | "end_ts" | "stop_time" | "finish_time" | "completed" | "completed_at" | "complete_time"
        | "return_time" | "end_at" | "complete_ts" | "return_ts" | "returned_at" | "t_end" => Field::End,
        "call" => Field::Call,
        "return" => Field::Return,
        "duration" | "took" | "elapsed" | "latency" => Field::Duration,
        "k" | "object" => Field::Key,
        "val" | "v" => Field::Value,
        "in" | "arg" | "args" | "argument" | "arguments" | "request" | "req" | "input_value" => Field::Input,
        "out" | "ret" | "result" | "response" | "resp" | "reply" | "answer" | "returned" | "return_value"
        | "output_value" => Field::Output,
        "found" | "exists" | "existed" => Field::Found,
        "err" | "error_message" | "exception" => Field::Error,
        "code" | "http_status" => Field::Code,
        "commit_ts" | "commit_order" | "transaction_order" => Field::Commit,
        "rebalance_log" => Field::Rebalances,
        // What Jepsen's clients, other harnesses and people put beside an operation.
        "op_index" | "trace_id" | "uuid" | "seq" | "line" | "nodes" | "host" | "hostname" | "server"
        | "endpoint" | "address" | "addr" | "port" | "leader" | "term" | "revision" | "version"
        | "attempt" | "attempts" | "retries" | "clock" | "clock_offsets" | "debug" | "log" | "msg"
        | "message" | "comment" | "note" | "notes" | "remark" | "remarks" | "description" | "reason"
        | "cause" | "details" | "info" | "stacktrace" | "stack_trace" | "trace" | "tags" | "label"
        | "labels" | "final" | "final?" | "warning" | "warnings" | "seek_to_beginning?" | "unseen"
        | "sql" | "ext" | "extra" | "more" | "other" | "metadata" => Field::Beside,
        _ => Field::Unknown,
    }
}

/// What a completion, or an invocation, is called.
pub(crate) fn kind(word: &str) -> Option<&'static str> {
    ["invoke", "ok", "fail", "info"].into_iter().find(|kind| {
        let word = word.trim().trim_start_matches(':');
        word.eq_ignore_ascii_case(kind)
    })
}

/// Whether an event is a return, if it is named as in Porcupine: a return does not say how the operation ended.
pub(crate) fn is_return(word: &str) -> Option<bool> {
    match snake_case(word.trim_start_matches(':')).as_str() {
        "call" | "call_event" | "invocation" => Some(false),
        "return" | "return_event" | "response" | "completion" | "complete" => Some(true),
        _ => None,
    }
}

/// What a completion is called by other tools. An `error` is none: nobody knows whether it took effect.
pub(crate) fn status(word: &str) -> Option<&'static str> {
    kind(word).or_else(|| match snake_case(word).as_str() {
        "success" | "succeeded" => Some("ok"),
        "failed" => Some("fail"),
        "timeout" | "timed_out" | "unknown" | "indeterminate" => Some("info"),
        _ => None,
    })
}

/// A field that nobody here knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownField {
    /// Its name, as it was written.
    pub name: String,
    /// The first line that has it, from 1.
    pub line: u64,
    /// Whether it may hold what was looked for elsewhere: then nobody should believe a verdict without it.
    pub matters: bool,
}

/// The unknown fields of a history, each once.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unknowns(Vec<UnknownField>);

/// A history with more unknown names than this is not worth a longer list.
const MOST: usize = 16;

impl Unknowns {
    /// Notes the unknown fields of one operation. `line` is asked only for a name that is new.
    pub fn note<T: AsRef<str>>(&mut self, names: &[T], matters: bool, line: impl Fn() -> u64) {
        for name in names {
            let name = name.as_ref();
            if let Some(known) = self.0.iter_mut().find(|u| u.name == name) {
                known.matters |= matters;
            } else if self.0.len() < MOST {
                self.0.push(UnknownField { name: name.to_owned(), line: line(), matters });
            }
        }
    }

    pub fn into_vec(self) -> Vec<UnknownField> {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_mean_the_same_however_they_are_spelled() {
        for (name, expected) in [
            ("value", (Field::Value, 1)),
            ("val", (Field::Value, 1)),
            ("Value", (Field::Value, 1)),
            ("clientId", (Field::Client, 1)),
            ("client-id", (Field::Client, 1)),
            ("start_ms", (Field::Start, 1_000_000)),
            ("endTime", (Field::End, 1)),
            ("duration_us", (Field::Duration, 1_000)),
            ("poll-ms", (Field::Measurement, 1)),
            ("complete_ns", (Field::End, 1)),
            ("my.client/thing", (Field::Beside, 1)),
            ("_private", (Field::Beside, 1)),
            (":value", (Field::Value, 1)),
            ("call", (Field::Call, 1)),
            ("shard", (Field::Unknown, 1)),
        ] {
            assert_eq!(field(name), expected, "{name}");
        }
    }

    #[test]
    fn types_are_words() {
        assert_eq!((kind("INVOKE"), kind(":ok"), kind("okay")), (Some("invoke"), Some("ok"), None));
    }
}
