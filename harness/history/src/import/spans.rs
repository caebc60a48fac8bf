//! JSON lines of whole operations, each with its `start` and `end`.
//!
//! `value` alone stands for argument and answer; `input` and `output` say them apart. Without a `type` an
//! operation with an `end` is `ok`, one without is `info`. Order follows time: operations that touch overlap.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rustc_hash::FxHashMap;

use super::answers::may_be_answer;
use super::completions::{keep_commit, keep_error, require_arguments};
use super::csv::plain::Row;
use super::functions::Functions;
use super::keyed::is_transaction;
use super::omissions::Omissions;
use super::sink::{Finished, Words};
use super::window::Window;
use super::{ImportError, Reader, jsonl};
use crate::fields::Unknowns;
use crate::json::Json;
use crate::names::meant;
use crate::notation::MISMATCH;
use crate::object::errors::is_error;
use crate::object::{Actor, Object};
use crate::pool::Pool;
use crate::reply::{Replies, is_unset, mismatch_with};
use crate::scan::Stop;
use crate::{BadEvent, History, Outcome, RawOperation, Value};

#[derive(Default)]
pub(super) struct Spans {
    pub inexact: u64,
    unknown: Unknowns,
    functions: Functions,
    replies: Replies,
    clock_error: u64,
    history: History,
    names: FxHashMap<String, u32>,
    // Whether the first operation names its process, numbers it, or says nothing.
    actor: Option<Says>,
    words: Words,
    // Number of operations with an error but no outcome.
    failed_somehow: u64,
    omissions: Omissions,
    may_have_text: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Says {
    Number,
    Name,
    Nothing,
}

pub(super) fn read(window: &mut Window<'_>, reader: &Reader<'_>) -> Result<Finished, ImportError> {
    let (mut spans, mut pool, mut list) = (Spans::new(reader), Pool::default(), false);
    let unit = jsonl::unit(window, reader.notation);
    loop {
        let mut json = Json::new(&window.bytes, window.at, &mut pool);
        json.unit = unit;
        let object = match jsonl::next(&mut json, &mut list, reader.notation, |_| None) {
            Ok(object) => object,
            Err(Stop::More) if !window.ended => {
                window.fill()?;
                continue;
            }
            Err(Stop::More) if window.rest_is_blank() && !list => break,
            Err(stop) => return Err(window.error(stop)),
        };
        let at = json.cursor.at;
        spans.inexact += json.pool.inexact;
        if let Some(object) = object {
            let from = object.from;
            spans.push(object, window)?;
            spans.note_line(window.next_line(from));
        }
        window.at = at;
    }
    spans.finish(unit)
}

/// Whether a value has a text at any depth. The names of a map count.
fn has_text(value: &Value) -> bool {
    matches!(value, Value::Str(_) | Value::Map(_))
        || value.as_list().is_some_and(|items| items.iter().any(has_text))
}

impl Spans {
    pub fn new(reader: &Reader<'_>) -> Self {
        let (functions, clock_error) = (Functions::new(reader.renames), reader.options.clock_error);
        Spans { functions, clock_error, replies: Replies::new(reader.notation), ..Spans::default() }
    }

    /// Adds the operation that begins at `object.from` in the window. [`Spans::note_line`] must follow.
    pub fn push(&mut self, mut object: Object<'_>, window: &Window<'_>) -> Result<(), ImportError> {
        object.settle_kind();
        self.unknown.note(&object.unknown, true, || window.line(object.from));
        let says_end = object.end.or(object.duration).or(object.other.returned).is_some() || object.endless;
        if !says_end && object.kind.as_deref().and_then(crate::fields::kind).is_none() {
            self.unknown.note(object.measurement.as_slice(), true, || window.line(object.from));
        }
        self.add(object).map_err(|stop| window.error(stop))?;
        let op = self.history.op(self.history.len() - 1);
        self.may_have_text = self.may_have_text || [op.key, op.input, op.output].into_iter().any(has_text);
        Ok(())
    }

    /// Adds the row at `at` in `bytes`. [`Spans::note_line`] must follow.
    #[inline]
    pub fn push_plain(&mut self, row: Row, bytes: &[u8], at: usize) -> Result<(), Stop> {
        let process = self.process(row.has_process.then_some(Actor::Number(row.operation.process)), at)?;
        let f = self.functions.id_of_bytes(&mut self.history, &bytes[at..][row.f], at)?;
        self.may_have_text |= row.may_have_text;
        self.history.append(RawOperation { process, f, ..row.operation });
        Ok(())
    }

    /// Makes room for so many operations.
    pub fn reserve(&mut self, operations: usize) {
        self.history.reserve(operations);
    }

    /// Records the line of the operation that was just added.
    pub fn note_line(&mut self, line: u64) {
        self.history.set_line(self.history.len() - 1, false, line);
    }

    /// The history. `unit` is the one in which its times were read.
    pub fn finish(mut self, unit: u64) -> Result<Finished, ImportError> {
        self.settle_processes()?;
        self.omissions.settle(&mut self.history);
        self.words.check(&self.history)?;
        require_arguments(&self.history, &[])?;
        let is_of_lock = |f: &std::sync::Arc<str>| {
            crate::usual_name(&crate::plain_name(f)) == Some("acquire") || &**f == "acquire"
        };
        let lacks_owners =
            self.actor == Some(Says::Nothing) && self.history.functions().iter().any(is_of_lock);
        self.history.told = self.replies.finish(&self.history)?;
        let Spans {
            mut history,
            words,
            failed_somehow,
            inexact,
            unknown,
            functions,
            clock_error,
            may_have_text,
            ..
        } = self;
        history.widen(clock_error);
        history.clues.has_inexact = inexact > 0;
        let mut warnings: Vec<String> = words.warning().into_iter().collect();
        warnings.extend(jsonl::unit_warning(unit));
        if lacks_owners {
            warnings.push("operations have no `process`, so only `mutex` and `semaphore` apply: other locks need their owners".to_owned());
        }
        if failed_somehow > 0 {
            warnings.push(format!(
                "{failed_somehow} operations have an error and no `type`: whether they took effect counts as unknown. \
                 --status ERROR=fail or ERROR=not-found says more"
            ));
        }
        if inexact > 0 {
            warnings.push(format!(
                "{inexact} numbers that are neither 64-bit integers nor floats are kept as text"
            ));
        }
        Ok(Finished { history, warnings, unknown: unknown.into_vec(), functions, may_have_text })
    }

    fn add(&mut self, mut o: Object<'_>) -> Result<(), Stop> {
        let at = o.from;
        self.history.clues.note(&o);
        o.settle(&self.replies.notation)?;
        let is_answer_an_outcome = o.ended_as.is_some();
        self.words.note_outcome(o.ended_as.take());
        let start = o.start.map_or_else(|| Stop::bad(at, "an operation with a `start`"), Ok)?;
        let kind = o.kind.as_deref().map(|word| self.words.kind(word).unwrap_or_default());
        let name = o.f.take();
        let name = name.as_deref().map(|f| f.strip_prefix(':').unwrap_or(f));
        let error = o.error.as_ref().filter(|_| o.end.is_some() && kind != Some("ok"));
        let absence = name
            .zip(error)
            .and_then(|(f, error)| self.replies.of_error(self.functions.meant(f), &error.as_map_key()));
        let is_answer = |(f, error): &(&str, &Value)| {
            self.replies.of_error(self.functions.meant(f), &error.as_map_key()).is_some()
        };
        if let Some((_, error)) = name.zip(o.error.as_ref()).filter(|it| o.end.is_none() && is_answer(it)) {
            return Stop::bad(at, format!("an `end`, because the error {error} is an answer of the store"));
        }
        let has_found = |it: &Value| {
            !is_unset(it)
                && matches!(it, Value::Int(_) | Value::Str(_))
                && Some(it.as_map_key()) != o.error.as_ref().map(Value::as_map_key)
        };
        let is_unnamed = |it: &&Value| {
            absence.is_none()
                && is_error(it)
                && may_be_answer(&it.as_map_key())
                && !self.replies.notation.names(it)
        };
        if let Some(error) = error.filter(is_unnamed)
            && name.and_then(|f| meant(self.functions.meant(f))) == Some("cas")
            && o.output.as_ref().is_some_and(has_found)
        {
            let word = error.as_map_key().replace('\'', r"'\''");
            return Stop::bad(
                at,
                format!(
                    "an outcome for a `cas` with an error and an answer (pass --status '{word}=mismatch', =fail or =info)"
                ),
            );
        }
        let mut outcome = match (kind, o.end) {
            _ if absence.is_some() => Outcome::Ok,
            (None, Some(_)) if o.error.as_ref().is_some_and(is_error) => {
                self.failed_somehow += 1;
                Outcome::Info
            }
            (Some("ok"), Some(_)) | (None, Some(_)) => Outcome::Ok,
            (Some("fail"), Some(_)) => Outcome::Fail,
            (None, None)
                if !o.endless && o.error.is_none() && o.output.as_ref().is_some_and(|it| !it.is_nil()) =>
            {
                return Stop::bad(
                    at,
                    "an `end` for an operation with an answer (`return` is a time only beside `call`)",
                );
            }
            (Some("info"), _) | (None, None) => Outcome::Info,
            (Some("ok" | "fail"), None) => {
                return Stop::bad(at, "an `end`, which ok and fail operations must have");
            }
            (Some(_), _) => return Stop::bad(at, "a `type` of ok, fail or info"),
        };
        let end = o.end.unwrap_or(u64::MAX);
        if end < start {
            return Stop::bad(at, format!("an `end` not before the `start` ({end} is before {start})"));
        }
        let process = self.process(o.process.take(), at)?;
        o.settle_argument(self.functions.meant(name.unwrap_or_default()));
        let has_value = o.value.is_some();
        let value = o.value.take().or_else(|| o.input.clone()).unwrap_or(Value::Nil);
        let f = match name {
            Some(f) => f,
            None if is_transaction(&value) => "txn",
            None => return Stop::bad(at, "an operation with an `f`"),
        };
        self.replies.note_argument(self.functions.meant(f), o.input.as_ref().unwrap_or(&value));
        if outcome == Outcome::Ok
            && absence.is_none()
            && o.output.is_none()
            && !has_value
            && o.found.is_none()
        {
            self.replies.note_omission(self.functions.meant(f));
        }
        let has_output = o.output.is_some();
        let may_omit =
            outcome == Outcome::Ok && absence.is_none() && o.found.is_none() && !is_answer_an_outcome;
        let is_scan =
            o.output.is_none() && matches!(meant(self.functions.meant(f)), Some("scan" | "reverse-scan"));
        let answer = match (absence, o.output.take()) {
            (Some(no), Some(found)) if no.as_str() == Some(MISMATCH) && found.as_bool().is_none() => {
                mismatch_with(found)
            }
            (Some(absence), _) => absence,
            _ if outcome != Outcome::Ok => Value::Nil,
            // Go leaves out an empty list, and the range must not stand for it.
            (None, None) if is_scan && !has_value && o.input.is_some() => Value::Nil,
            // An argument that is a map is no structure of an answer.
            (None, None) if o.has_parts && o.found.is_none() => value.clone(),
            (None, output) => {
                let answer = output.unwrap_or_else(|| value.clone());
                match answer.as_map().is_some() || o.found.is_some() {
                    true => {
                        let call = (self.functions.meant(f), o.input.as_ref());
                        let (ended, mut answer) = o.reply(call, answer, false, &self.replies)?;
                        if ended != Outcome::Ok {
                            keep_error(&mut o.meta, Some(&std::mem::take(&mut answer)));
                        }
                        outcome = ended;
                        self.failed_somehow += u64::from(ended == Outcome::Info);
                        answer
                    }
                    false => answer,
                }
            }
        };
        let f = self.functions.id(&mut self.history, f, at)?;
        if may_omit {
            self.omissions.note(f, self.history.len(), has_output, has_value);
        }
        let mut meta = o.meta;
        keep_error(&mut meta, o.error.as_ref());
        keep_commit(&mut meta, o.commit);
        self.history.append(RawOperation {
            process,
            f,
            key: o.key.unwrap_or(Value::Nil),
            input: o.input.unwrap_or(value),
            output: answer,
            outcome,
            start,
            end,
            meta,
        });
        Ok(())
    }

    fn process(&mut self, actor: Option<Actor<'_>>, at: usize) -> Result<u32, Stop> {
        let (says, number) = match actor {
            None => (Says::Nothing, 0),
            Some(Actor::Number(n)) => (Says::Number, n),
            Some(Actor::Name(name)) => {
                let next = self.names.len() as u32;
                (Says::Name, *self.names.entry(name.into_owned()).or_insert(next))
            }
        };
        match *self.actor.get_or_insert(says) {
            before if before == says => Ok(number),
            Says::Number => Stop::bad(at, "a number as `process`, as in earlier operations"),
            Says::Name => Stop::bad(at, "a string as `process`, as in earlier operations"),
            Says::Nothing => Stop::bad(at, "no `process`, as in earlier operations"),
        }
    }

    /// Gives processes to operations that have none: the lowest that is free. Of those that have one, no two
    /// may overlap.
    fn settle_processes(&mut self) -> Result<(), ImportError> {
        if self.actor != Some(Says::Nothing) {
            let ties = self.history.has_ties_in_a_process();
            self.history.clues.has_ties = ties == Ok(true) && self.clock_error == 0;
            let Err((index, other)) = ties else { return Ok(()) };
            if let Some((name, _)) = &self.history.clues.duration {
                return Err(ImportError::Unclear(format!(
                    "operations {other} and {index} of one process overlap. If `{name}` has another unit than the start, name both units, as with \
         --field {name}=duration_ms; if it is rounded, record the `end` instead; or give each thread its own `process`"
                )));
            }
            let (op, open) = (self.history.op(index), self.history.op(other).f.to_owned());
            if (op.start, op.end) == (self.history.op(other).start, op.start) {
                return Err(ImportError::Unclear(format!(
                    "operation {index} ends when operation {other} of its process begins, but stands after it. Keep the lines of each \
                     process in the order of its calls, or record finer times"
                )));
            }
            let source = BadEvent::StillOpen { process: op.process, f: op.f.to_owned(), open };
            return Err(ImportError::Event {
                line: self.history.line_of(index, false).map_or(0, u64::from),
                source,
            });
        }
        // The processes at work, by the end of their operation, and those that are free.
        let (mut working, mut free) = (BinaryHeap::new(), BinaryHeap::new());
        for i in self.history.by_start().into_iter().map(|i| i as usize) {
            let (start, end) = (self.history.op(i).start, self.history.op(i).end);
            while let Some(&Reverse((until, done))) = working.peek()
                && until < start
            {
                working.pop();
                free.push(Reverse(done));
            }
            let process = free.pop().map_or(working.len() as u32, |Reverse(lowest)| lowest);
            working.push(Reverse((end, process)));
            self.history.set_process(i, process);
            self.history.clues.has_assigned_processes = true;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::import;
    use crate::{Outcome, Value};

    fn only(text: &str) -> (Outcome, Value, Value, u64) {
        let history = import(text).unwrap().history;
        let op = history.op(0);
        (op.outcome, op.key.clone(), op.output.clone(), op.end)
    }

    #[test]
    fn an_operation_is_understood_under_the_names_that_others_use() {
        let usual = only(r#"{"f":"read","key":"x","output":7,"start":1000000,"end":3000000}"#);
        for other in [
            r#"{"f":"read","k":"x","input":null,"result":7,"start_ms":1,"duration_ms":2}"#,
            r#"{"op":"read","k":"x","response":7,"startTime":1000000,"stop":3000000,"status":"success"}"#,
            r#"{"type":"read","k":"x","val":7,"begin":1000000,"finished":3000000,"outcome":"ok"}"#,
        ] {
            assert_eq!(only(other), usual, "{other}");
        }
    }

    #[test]
    fn an_outcome_that_is_also_a_value_is_refused() {
        let text = r#"{"f":"write","value":"new","result":"ok","start":1,"end":2}
            {"f":"read","result":"ok","start":3,"end":4}"#;
        assert_eq!(import(text).unwrap().history.op(0).outcome, Outcome::Ok);
        let error = import(&text.replace("new", "ok")).unwrap_err().to_string();
        assert!(error.contains("operation 0, `write \"ok\"`") && error.contains("`output`"), "{error}");
        let output = text.replace("new", "ok").replace("result", "output");
        assert_eq!(*import(&output).unwrap().history.op(1).output, Value::str("ok"));
    }

    #[test]
    fn how_an_operation_ended_is_never_passed_over() {
        let outcome =
            |fields: &str| only(&format!(r#"{{"f":"write","value":1,"start":1,"end":2,{fields}}}"#)).0;
        assert_eq!(outcome(r#""status":"fail""#), Outcome::Fail);
        assert_eq!(outcome(r#""result":"info""#), Outcome::Info);
        assert_eq!(outcome(r#""status":"timeout""#), Outcome::Info);
        assert_eq!(outcome(r#""error":"connection reset""#), Outcome::Info);
        assert_eq!(outcome(r#""error":null"#), Outcome::Ok);
        assert_eq!(outcome(r#""type":"ok","error":"slow""#), Outcome::Ok);
        let error = import(r#"{"f":"write","value":1,"start":1,"end":2,"status":"error"}"#).unwrap_err();
        assert!(error.to_string().contains("not the status \"error\""), "{error}");
    }
}
