//! Judges a history with one meaning for the answers of some functions.

use squall_checkers::linear::{Options, check_with};
use squall_checkers::models::{BadOp, Effect, KvAppend, KvOp, Model, ModelName};
use squall_checkers::{Valid, Verdict};
use squall_history::internal::{Rewritten, absent_value, rewritten};
use squall_history::{History, Op, Outcome, Value};

use super::telling::{Function, Origins, flag, number, unwrapped, written};
use super::{Meaning, Object};
use crate::check::checker::By;
use crate::check::choice::Case;
use crate::check::command::initial;

#[derive(Clone, Copy)]
pub(super) struct Reading<'a> {
    pub history: &'a History,
    pub origins: &'a Origins,
    pub functions: &'a [Function],
    pub object: Object,
    pub meaning: Meaning,
    /// Whether an answer that equals the argument counts as one.
    pub takes_echoes: bool,
}

impl Reading<'_> {
    /// An error names an answer that cannot have this meaning.
    pub fn judge(self, by: &By, case: Case<'_>, passed: &Verdict) -> Result<Verdict, String> {
        let (history, answers) = (self.history, self.answers(case)?);
        let answer = |op: &Op<'_>| answers[op.index as usize].as_ref();
        // The checks of workloads allow reads to be stale, so there only the changes are compared with each other.
        let (is_workload, exact) = (matches!(by, By::Workload(..)), |model| {
            By::find(Some(model), None, Value::Nil).map_err(|it| it.0)
        });
        let judge = |by: &By, new: &dyn Fn(&Op<'_>) -> Option<Rewritten>| {
            let history = rewritten(history, new);
            let verdict = case.run(by, &history)?;
            if verdict.valid == Valid::No {
                crate::check::doubts::settle_leftovers(case, by, &history)?;
            }
            Ok::<_, String>(verdict)
        };
        let mut verdict = match (self.object, by) {
            (Object::Text, _) => Ok(case.bounded(|budget| {
                check_with(
                    &Strings { answers: &answers, meaning: self.meaning },
                    "kv-append",
                    history,
                    true,
                    budget,
                )
            })),
            (Object::Set, _) => {
                judge(&exact("ordered-map")?, &|op| Some(as_row(op, answer(op), !is_workload)))
            }
            (Object::Sum, _) if is_workload => {
                judge(&exact("counter")?, &|op| self.as_sum(op, answer(op), false))
            }
            (Object::Sum, _) => judge(by, &|op| self.as_sum(op, answer(op), true)),
            (Object::Value, By::Linear(options)) if options.model == ModelName::Register => {
                judge(&By::Linear(Options { model: ModelName::CasRegister, ..options.clone() }), &|op| {
                    as_cas(op, answer(op))
                })
            }
            (Object::Value, _) => judge(by, &|op| as_cas(op, answer(op))),
        }?;
        if verdict.valid == Valid::No && !matches!(by, By::Any(None, _)) {
            (verdict.check, verdict.details) = (passed.check.clone(), serde_json::Map::new());
            as_wrong_answers(&mut verdict, by, (history, self.origins), self.meaning);
        }
        Ok(Verdict { certificate: None, ..verdict })
    }

    /// What each operation has answered: a value, a text, a number or a flag, as the meaning needs.
    fn answers(self, case: Case<'_>) -> Result<Vec<Option<Value>>, String> {
        let (empty, initial) = (Value::str(""), initial(case.args).unwrap_or_default());
        let written = written(self.history, &initial);
        let is_initial = |value: &Value| {
            initial == *value || initial.as_map().is_some_and(|rows| rows.iter().any(|row| row.1 == *value))
        };
        let is_read = self.history.ops().any(|op| op.f == "read" && *op.output == empty);
        let is_empty_a_value =
            is_read || is_initial(&empty) || written.keys().any(|(_, value)| **value == empty);
        let held = |op: &Op<'_>| {
            let value = if is_initial(op.output) { op.output } else { unwrapped(op, &written)? };
            let is_absent = Some(value) == absent_value(self.history) || *value == empty && !is_empty_a_value;
            Some(if is_absent { Value::Nil } else { value.clone() })
        };
        let read = |op: &Op<'_>| match (self.object, self.meaning) {
            (Object::Set, _) => flag(op).map(Value::Bool),
            (Object::Sum, _) | (_, Meaning::Length) => number(unwrapped(op, &written)?).map(Value::Int),
            (Object::Text, _) => held(op)
                .and_then(|it| if it.is_nil() { Some(empty.clone()) } else { it.as_str().map(Value::str) }),
            (Object::Value, _) => held(op),
        };
        let answer = |op: Op<'_>| {
            let function = self
                .functions
                .iter()
                .find(|it| it.origin == self.origins.of(&op))
                .filter(|_| op.outcome == Outcome::Ok);
            let is_echo = op.output == op.input && !op.output.is_nil();
            let Some(function) = function.filter(|_| self.takes_echoes || !is_echo) else { return Ok(None) };
            let unfit = || {
                format!(
                    "operation #{}, `{}`, answers {}, which cannot be read as `{}`",
                    op.index,
                    function.name,
                    op.output,
                    self.meaning.name()
                )
            };
            if is_echo { Ok(read(&op)) } else { read(&op).map(Some).ok_or_else(unfit) }
        };
        self.history.ops().map(answer).collect()
    }

    fn as_sum(self, op: &Op<'_>, answer: Option<&Value>, keeps_reads: bool) -> Option<Rewritten> {
        if op.f == "read" {
            return (!keeps_reads).then(|| Rewritten {
                f: "add",
                key: op.key.clone(),
                input: 0.into(),
                output: Value::Nil,
            });
        }
        let size = if op.input.is_nil() { 1 } else { op.input.as_int()? };
        let amount = if op.f == "decrement" { size.wrapping_neg() } else { size };
        let sum = answer?.as_int()?.wrapping_add(if self.meaning == Meaning::Previous { amount } else { 0 });
        Some(Rewritten { f: "add-and-get", key: op.key.clone(), input: amount.into(), output: sum.into() })
    }
}

/// Tells the anomalies of a rewritten history by the operations that the file has.
pub(super) fn as_wrong_answers(
    verdict: &mut Verdict,
    by: &By,
    (history, origins): (&History, &Origins),
    meaning: Meaning,
) {
    for anomaly in &mut verdict.anomalies {
        let told = anomaly.operations.iter().map(|&index| tell(&history.op(index as usize), origins));
        let (told, meaning) = (Vec::from_iter(told).join("; "), meaning.name());
        anomaly.explanation =
            format!("With the answers as `{meaning}`, no order explains these operations: {told}.");
        (anomaly.kind, anomaly.signature) =
            ("wrong-answer".to_owned(), format!("{}/wrong-answer/{meaning}", by.model()));
        anomaly.details.retain(|name, _| name == "key");
    }
}

fn tell(op: &Op<'_>, origins: &Origins) -> String {
    let part =
        |before: &str, value: &Value| if value.is_nil() { String::new() } else { format!("{before}{value}") };
    let answer = if op.outcome == Outcome::Ok {
        format!("answered {}", op.output)
    } else {
        "had no answer".to_owned()
    };
    format!("#{} `{}{}`{} {answer}", op.index, origins.name(op), part(" ", op.input), part(" on ", op.key))
}

fn as_cas(op: &Op<'_>, old: Option<&Value>) -> Option<Rewritten> {
    let pair = Value::list([old?.clone(), op.input.clone()]);
    Some(Rewritten { f: "cas", key: op.key.clone(), input: pair.clone(), output: pair })
}

/// An operation on a set as one on an ordered map of all sets. Its keys begin with a number, so that no range looks like a transaction.
fn as_row(op: &Op<'_>, has_changed: Option<&Value>, keeps_reads: bool) -> Rewritten {
    let bound = |side: i64| vec![0.into(), op.key.clone(), side.into()];
    let row = |element: &Value| Value::list([bound(0), vec![element.clone()]].concat());
    let (is_there, key) = (Value::Bool(true), row(op.input));
    let (before, after) =
        if op.f == "add" { (Value::Nil, is_there.clone()) } else { (is_there.clone(), Value::Nil) };
    match has_changed.and_then(Value::as_bool) {
        _ if op.f == "read" && keeps_reads => {
            let rows = op
                .output
                .as_list()
                .unwrap_or_default()
                .iter()
                .map(|element| (row(element), is_there.clone()));
            Rewritten {
                f: "scan",
                key: Value::Nil,
                input: Value::list([bound(0).into(), bound(1).into()]),
                output: Value::map(rows.collect()),
            }
        }
        _ if !matches!(op.f, "add" | "remove") => {
            Rewritten { f: "delete", key: bound(1).into(), input: Value::Nil, output: Value::Nil }
        }
        Some(true) => {
            let pair = Value::list([before, after]);
            Rewritten { f: "cas", key, input: pair.clone(), output: pair }
        }
        Some(false) => Rewritten { f: "read", key, input: Value::Nil, output: after },
        None if after.is_nil() => Rewritten { f: "delete", key, input: Value::Nil, output: Value::Nil },
        None => Rewritten { f: "write", key, input: after.clone(), output: after },
    }
}

/// Strings whose changes answer the text before or after them, or its length.
struct Strings<'a> {
    answers: &'a [Option<Value>],
    meaning: Meaning,
}

impl Model for Strings<'_> {
    type State = String;
    type Op = (KvOp, Option<Value>);

    fn init(&self) -> String {
        KvAppend.init()
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<Self::Op>, BadOp> {
        Ok(KvAppend.project(op)?.map(|change| (change, self.answers[op.index as usize].clone())))
    }

    fn step(&self, before: &String, (op, answer): &Self::Op) -> Option<String> {
        let after = KvAppend.step(before, op)?;
        let fits = |answer: &Value| match self.meaning {
            Meaning::Previous => answer.as_str() == Some(before),
            // Languages count bytes, characters or units of UTF-16.
            Meaning::Length => {
                let is = |length: usize| answer.as_int() == i64::try_from(length).ok();
                is(after.len())
                    || !after.is_ascii() && (is(after.chars().count()) || is(after.encode_utf16().count()))
            }
            _ => answer.as_str() == Some(&after),
        };
        answer.as_ref().is_none_or(fits).then_some(after)
    }

    fn effect(&self, (op, answer): &Self::Op) -> Effect {
        if answer.is_some() { Effect::Any } else { KvAppend.effect(op) }
    }

    fn heap_bytes(&self, held: &String) -> usize {
        KvAppend.heap_bytes(held)
    }
}
