//! Records the properties that client programs assert, and keeps the history that their final checks read.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde_json::{Value as Json, json};
use squall_engine::described::OWN_EXCEPTION;
use squall_engine::recorder::Recorder;
use squall_facts::notes::{Property, Warned, plain, warning};
use squall_facts::{UNTESTED, Warning, Wordings, first_chars};
use squall_history::{Event, Note};

use crate::external::{Assertion, OwnWorkload, Report};

const WORKLOAD: &str = "own-workload";
/// More names than this mean that a name contains a value.
const NAMES_MAX: usize = 1000;
/// How many failures of one property are recorded.
pub(super) const FAILURES_MAX: u32 = 10;
/// How many exceptions are noted, and how many of one place.
const EXCEPTIONS_MAX: usize = 30;
const WORDINGS_MAX: usize = 10;
const DETAILS_CHARS_MAX: usize = 1000;
/// How many operations one result can name.
const OPERATIONS_MAX: usize = 20;

#[derive(Debug)]
pub(super) struct Properties {
    recorder: Recorder,
    /// How often each property was true and false.
    counts: Mutex<BTreeMap<(String, String), [u32; 2]>>,
    /// The invocation and the completion of each operation.
    history: Mutex<Vec<(Event, Event)>>,
    /// The texts of the noted exceptions, by place.
    exceptions: Mutex<BTreeMap<String, Wordings>>,
    has_omitted_exception: AtomicBool,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Properties {
    pub fn new(recorder: Recorder) -> Self {
        Properties {
            recorder,
            counts: Mutex::default(),
            history: Mutex::default(),
            exceptions: Mutex::default(),
            has_omitted_exception: AtomicBool::new(false),
        }
    }

    /// Records the program's workload, so that the check knows which results to expect.
    pub fn declare(&self, workload: &OwnWorkload) {
        self.note(
            WORKLOAD,
            format!("the client defines {}", workload.operations.join(", ")),
            json!(workload),
        );
    }

    /// Records an assertion, or an exception unlike the earlier ones.
    pub fn reported(&self, report: Report<'_>) -> Result<(), String> {
        let (place, text) = match report {
            Report::Assertion(assertion) => return self.asserted(assertion),
            Report::Exception { place, text } => (place, text),
        };
        let mut seen = locked(&self.exceptions);
        let room = EXCEPTIONS_MAX - seen.values().map(Wordings::count).sum::<usize>();
        let wordings = seen.entry(place.to_owned()).or_default();
        let before = wordings.count();
        match wordings.number(text, WORDINGS_MAX.min(before + room)) {
            Some(number) if number == before => {
                let text = Warning::OwnException(&format!("{place} counts as an outage: {text}")).to_string();
                self.note(OWN_EXCEPTION, first_chars(&text, DETAILS_CHARS_MAX), Json::Null);
            }
            None if !self.has_omitted_exception.swap(true, Ordering::Relaxed) => self.warn(format!(
                "{UNTESTED}whether further kinds of exceptions are outages; raise `Fail` or `Info` for the quoted ones to see them"
            )),
            _ => {}
        }
        Ok(())
    }

    /// Records the first success and the first failures of a property.
    pub fn asserted(
        &self,
        Assertion { kind, name, holds, details, operations }: Assertion,
    ) -> Result<(), String> {
        let kind = json!(kind).as_str().unwrap_or_default().to_owned();
        let mut counts = locked(&self.counts);
        if name.trim().is_empty() {
            return Err("asserted a property without a name".into());
        } else if counts.len() > NAMES_MAX {
            return Err(format!(
                "asserted over {NAMES_MAX} properties, such as `{name}`; put values into the details"
            ));
        }
        let count = &mut counts.entry((kind.clone(), name.clone())).or_default()[usize::from(holds)];
        *count = count.saturating_add(1);
        if *count <= if holds || kind == "sometimes" { 1 } else { FAILURES_MAX } {
            self.record(&kind, &name, Some(holds), &details, &operations);
        }
        Ok(())
    }

    /// Records a result. `holds` is `None` if the property could not be evaluated.
    pub fn record(&self, kind: &str, name: &str, holds: Option<bool>, details: &str, operations: &[usize]) {
        let history = locked(&self.history);
        let named = operations.iter().filter_map(|index| history.get(*index)).take(OPERATIONS_MAX);
        let operations = named.map(|(invoked, _)| (invoked.process, invoked.time)).collect();
        let details = first_chars(details, DETAILS_CHARS_MAX);
        let state =
            holds.map_or("could not be evaluated", |holds| if holds { "is true" } else { "is false" });
        let property =
            Property { kind, name, holds, details: &details, output: None, cases: None, operations };
        self.tell(property.note(None, format!("{kind} `{name}` {state}")));
    }

    /// Records that a test command has failed, with the end of its output and its operation.
    pub fn record_failed_command(
        &self,
        kind: &str,
        name: &str,
        details: &str,
        output: &str,
        invoked: Option<&Event>,
    ) {
        self.record_failure(
            Property { kind, name, details, output: Some(output), ..Property::default() },
            invoked,
        );
    }

    /// The same for a result that the caller has filled in.
    pub fn record_failure(&self, failure: Property<'_>, invoked: Option<&Event>) {
        let operations = invoked.iter().map(|invoked| (invoked.process, invoked.time)).collect();
        let property @ Property { kind, name, .. } = Property { holds: Some(false), operations, ..failure };
        self.tell(property.note(None, format!("{kind} `{name}` failed")));
    }

    /// Warns of each property in the client's source that has no result. `written` has the file of each name.
    pub fn warn_of_unevaluated(&self, mut written: BTreeMap<String, String>) {
        locked(&self.counts).keys().for_each(|(_, name)| drop(written.remove(name)));
        for (name, file) in written {
            self.warn(format!(
                "{UNTESTED}the property `{name}`, which was never evaluated; check the conditions around it in {file}"
            ));
        }
    }

    pub fn warn(&self, text: String) {
        self.tell(warning(None, text));
    }

    /// Says how long an `eventually` took, if that is a noticeable part of its limit. The time of the recovery ends before it.
    pub fn warn_if_slow(&self, name: &str, took: Duration, limit: Duration) {
        if took > limit / 4 {
            let (took, limit) = (took.as_secs(), limit.as_secs());
            let text = format!(
                "`{name}` became true only {took} s after recovery; `recovery_limit` allows {limit} s"
            );
            self.tell(Warned { limit_seconds: Some(limit), ..Warned::default() }.note(None, text));
        }
    }

    pub fn note(&self, kind: &str, text: String, data: Json) {
        let data = data.as_object().cloned().unwrap_or_default().into_iter().collect();
        self.tell(Note { data, ..plain(kind, None, text) });
    }

    pub fn tell(&self, note: Note) {
        self.recorder.tell(note);
    }

    pub fn remember(&self, invoked: &Event, completed: &Event) {
        locked(&self.history).push((invoked.clone(), completed.clone()));
    }

    /// The operations in the order of their invocations, as the message `history` has them.
    pub fn history(&self) -> Vec<Json> {
        let mut history = locked(&self.history);
        history.sort_by_key(|(invoked, _)| (invoked.time, invoked.process));
        let operation = |(index, (invoked, completed)): (usize, &(Event, Event))| {
            let is_ok = completed.kind == squall_history::EventKind::Ok;
            json!({
                "index": index, "process": invoked.process, "f": invoked.f, "key": invoked.key, "value": invoked.value,
                "outcome": completed.kind, "result": is_ok.then_some(&completed.value),
                "start": invoked.time, "end": completed.time, "meta": completed.meta,
            })
        };
        history.iter().enumerate().map(operation).collect()
    }
}
