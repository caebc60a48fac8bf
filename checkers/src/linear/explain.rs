//! Renders a counterexample as text, diagram data and a certificate.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json, json};
use squall_history::{History, NEVER, Op, Outcome, Value};

use super::counterexample::Counterexample;
use super::judge::NAME;
use super::problem::Call;
use super::split::Object;
use super::words::Scene;
use crate::{Anomaly, Certificate};

/// The context needed to explain a counterexample.
#[derive(Clone, Copy)]
pub(crate) struct About<'a> {
    pub history: &'a History,
    pub model: &'a str,
    pub object: &'a Object,
    pub keyed: bool,
    pub initial: &'a Value,
    pub nil_reads_unknown: bool,
}

/// Maximum number of operations that an explanation lists individually.
const MAX_LISTED_OPS: usize = 24;

impl About<'_> {
    fn op(&self, index: u32) -> Op<'_> {
        self.history.op(index as usize)
    }

    pub(crate) fn anomaly(&self, found: &Counterexample, fast: Option<(&str, &str)>) -> Anomaly {
        let shape = match fast {
            Some((shape, _)) => shape,
            None => self.op(found.first).f,
        };
        let mut operations: Vec<u32> = found.shown().map(|c| c.index).collect();
        operations.sort_unstable();
        Anomaly {
            kind: "nonlinearizable".to_owned(),
            signature: format!("{NAME}/nonlinearizable/{}/{shape}", self.model),
            explanation: self.sentences(found, fast.map(|(_, sentence)| sentence)),
            operations,
            details: self.details(found),
        }
    }

    /// The anomaly with an explanation that is complete.
    pub(crate) fn told(&self, found: &Counterexample, shape: &str, explanation: &str) -> Anomaly {
        let plain = self.plainly(&self.op(found.fatal)).map_or(String::new(), |sentence| sentence + " ");
        Anomaly {
            explanation: format!("{}{plain}{explanation}", self.on_key()),
            ..self.anomaly(found, Some((shape, "")))
        }
    }

    fn on_key(&self) -> String {
        if self.object.key.is_nil() { String::new() } else { format!("Key {}: ", self.object.key) }
    }

    /// What went wrong in the usual words, if one other operation shows it.
    fn plainly(&self, fatal: &Op<'_>) -> Option<String> {
        let scene = Scene { history: self.history, object: self.object };
        let by_value = matches!(self.model, "register" | "cas-register" | "versioned-register");
        let plain = scene.of_failure(fatal).or_else(|| scene.of_read(fatal).filter(|_| by_value));
        let plain =
            plain.or_else(|| scene.of_mismatch(fatal).filter(|_| by_value && fatal.output != self.initial));
        plain.or_else(|| scene.of_text(fatal))
    }

    fn sentences(&self, found: &Counterexample, fast: Option<&str>) -> String {
        let (mut text, fatal) = (self.on_key(), self.op(found.fatal));
        if let Some(sentence) = self.plainly(&fatal).as_deref().or(fast) {
            text.push_str(sentence);
            if found.calls.len() == 1 {
                // No further explanation is needed.
                return text;
            }
            text.push(' ');
        }
        let shown = found.shown().count();
        let told = shown <= MAX_LISTED_OPS;
        if told {
            for call in found.shown().filter(|c| c.index != found.fatal) {
                text.push_str(&self.tell(call));
            }
            if shown < found.calls.len() {
                let more = found.calls.len() - shown;
                text.push_str(&format!("{more} more operations like these may have taken effect or not. "));
            }
        } else {
            text.push_str(&format!("{} operations together have no legal order. ", found.calls.len()));
        }
        text.push_str(&format!("#{} {}{} ", fatal.index, happened(&fatal), self.own_key(&fatal)));
        let before =
            found.calls.iter().filter(|c| c.completed < fatal.invoked).map(|c| format!("#{}", c.index));
        let before: Vec<String> = before.collect();
        if told && !before.is_empty() {
            text.push_str(&format!("after {} completed, ", and(&before)));
        }
        let states: Vec<&str> = found.last.iter().map(|(state, _)| state.as_str()).take(6).collect();
        let more = if found.last.len() > 6 { ", …" } else { "" };
        match states.as_slice() {
            [] => text.push_str("which no order explains."),
            // The search applies an open call only where that helps, so it has not seen all states.
            _ if found.calls.iter().any(|c| c.index != found.fatal && c.is_open()) => {
                text.push_str("yet no legal order of the others allows that.")
            }
            [one] => text.push_str(&format!("yet every legal order of the others leads to {one}.")),
            several => text.push_str(&format!(
                "yet the legal orders of the others lead only to: {}{more}.",
                several.join("; ")
            )),
        }
        if found.any_start {
            text.push_str(" This holds for any starting state.");
        }
        text
    }

    fn tell(&self, call: &Call) -> String {
        let op = self.op(call.index);
        let weaker = match (call.is_open(), op.outcome) {
            (true, Outcome::Info) => " (no answer: it may have taken effect or not)",
            (true, _) => " (whenever it took effect)",
            (false, _) => "",
        };
        format!("#{} {}{}{weaker}. ", op.index, happened(&op), self.own_key(&op))
    }

    /// The key of an operation, if its object has several.
    fn own_key(&self, op: &Op<'_>) -> String {
        if op.key.is_nil() || *op.key == self.object.key {
            String::new()
        } else {
            format!(" (key {})", op.key)
        }
    }

    /// Diagram data: one row per process, times, the last legal states and why each is a dead end.
    fn details(&self, found: &Counterexample) -> Map<String, Json> {
        let mut rows: BTreeMap<u32, Vec<Json>> = BTreeMap::new();
        for call in found.shown() {
            let op = self.op(call.index);
            let end = if op.end == u64::MAX { Json::Null } else { json!(op.end as f64 / 1e9) };
            let completed = if call.completed == NEVER { Json::Null } else { json!(call.completed) };
            rows.entry(op.process).or_default().push(json!({
                "index": op.index,
                "text": happened(&op),
                "invoked": op.invoked,
                "completed": completed,
                "start_seconds": op.start as f64 / 1e9,
                "end_seconds": end,
                "outcome": if op.outcome == Outcome::Info { "info" } else { "ok" },
                "weakened": call.is_open() && op.outcome == Outcome::Ok,
                "fatal": op.index == found.fatal,
            }));
        }
        let rows: Vec<Json> = rows
            .into_iter()
            .map(|(process, operations)| json!({"process": process, "operations": operations}))
            .collect();
        let fatal = self.op(found.fatal);
        let shown: BTreeSet<u32> = found.shown().map(|call| call.index).collect();
        let ways: Vec<Json> = found
            .last
            .iter()
            .map(|(state, order)| {
                let why = format!("#{} {}, impossible with {state}", fatal.index, happened(&fatal));
                let order: Vec<&u32> = order.iter().filter(|index| shown.contains(index)).collect();
                json!({"order": order, "state": state, "fails": {"operation": fatal.index, "why": why}})
            })
            .collect();
        let mut details = Map::new();
        details.insert("key".into(), serde_json::to_value(&self.object.key).unwrap_or(Json::Null));
        details.insert("model".into(), json!(self.model));
        details.insert("any_start".into(), json!(found.any_start));
        details.insert("fatal".into(), json!(found.fatal));
        details.insert("rows".into(), json!(rows));
        details.insert("last_states".into(), json!(ways));
        details
    }

    pub(crate) fn certificate(&self, found: &Counterexample, elements: Option<&[Value]>) -> Certificate {
        let operations: Vec<Json> =
            found.calls.iter().map(|c| json!({"index": c.index, "open": c.is_open()})).collect();
        let body = json!({
            "model": self.model,
            "initial": self.initial,
            "nil_reads_unknown": self.nil_reads_unknown,
            "keyed": self.keyed,
            "key": self.object.key,
            "any_start": found.any_start,
            "elements": elements,
            "operations": operations,
        });
        Certificate { kind: "nonlinearizable".to_owned(), body }
    }
}

/// An operation as a clause: "read 3", "wrote 4", "`enqueue` of 7".
fn happened(op: &Op<'_>) -> String {
    match (op.f, op.outcome) {
        ("read" | "get", Outcome::Ok) => format!("read {}", short(op.output)),
        ("write" | "put", _) => format!("wrote {}", short(op.input)),
        ("cas", _) => match op.input.as_pair() {
            Some((old, new)) if op.output.as_str() == Some("mismatch") => {
                format!("saw a value other than {} (cas to {})", short(old), short(new))
            }
            Some((old, new)) => format!("changed {} to {}", short(old), short(new)),
            None => "cas".to_owned(),
        },
        ("enqueue" | "push" | "add" | "append", _) => format!("did {} {}", op.f, short(op.input)),
        ("acquire" | "release", _) => format!("did {} (process {})", op.f, op.process),
        (f, Outcome::Ok) if op.input.is_nil() => format!("did {f}, answered {}", short(op.output)),
        (f, Outcome::Ok) => format!("did {f} {}, answered {}", short(op.input), short(op.output)),
        (f, _) => format!("did {f} {}", short(op.input)),
    }
}

fn short(value: &Value) -> String {
    let text = value.to_string();
    if text.chars().count() <= 60 {
        return text;
    }
    let (start, end): (String, String) =
        (text.chars().take(28).collect(), text.chars().skip(text.chars().count() - 28).collect());
    format!("{start}…{end}")
}

fn and(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [one] => one.clone(),
        [rest @ .., last] => format!("{} and {last}", rest.join(", ")),
    }
}
