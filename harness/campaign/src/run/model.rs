//! Checks linearizability against a sequential model that a client program supplies.
//!
//! The search is squall's; the program only answers `step`. A run's verdict is stored in its log and beside it, because
//! checking a stored run must not execute a command that the run names.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::Stdio;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde_json::{Value as Json, json};
use squall_checkers::linear::check_with;
use squall_checkers::models::{BadOp, NondeterministicModel, PowerSet};
use squall_checkers::{Budget, Valid, Verdict};
use squall_engine::Error;
use squall_engine::protocol::Target;
use squall_history::{History, Op, Outcome, Value};

use crate::store;
use crate::timer::Timer;

pub(super) const FILE: &str = "model.json";
const CHECK: &str = "linearizable";
const MODEL: &str = "model";
/// How many answers are remembered.
const REMEMBERED_MAX: usize = 1 << 20;

/// Sends a request, a line of JSON, and returns the line of its answer.
pub type Exchange<'a> = &'a mut (dyn FnMut(&[u8]) -> Result<String, String> + Send);

/// An operation as the model sees it. `result` is `None` if its outcome is unknown.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Call {
    f: String,
    key: Value,
    value: Value,
    result: Option<Value>,
}

/// A state of the model. Explanations print it beside results, so it says what it is.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Deserialize)]
struct State(Value);

impl std::fmt::Debug for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the model's state {}", self.0)
    }
}

struct Asked<'a> {
    exchange: Exchange<'a>,
    answers: HashMap<(State, Call), Vec<State>>,
    /// After an error the program is not asked again, and the verdict is discarded.
    error: Option<String>,
    /// Why the program thinks that its answers may not be what its author meant.
    doubt: Option<String>,
}

impl Asked<'_> {
    fn states(&mut self, mut request: Json) -> Result<Vec<State>, String> {
        (request["process"], request["id"]) = (0.into(), 1.into());
        let line = (self.exchange)(format!("{request}\n").as_bytes())?;
        let answer: Json =
            serde_json::from_str(&line).map_err(|e| format!("invalid answer `{}`: {e}", line.trim_end()))?;
        squall_history::internal::refuse_rounded_integers(line.as_bytes())?;
        self.doubt = self.doubt.take().or_else(|| answer["doubt"].as_str().map(str::to_owned));
        match answer["type"].as_str() {
            Some("ok") => serde_json::from_value(answer["value"].clone())
                .map_err(|e| format!("expected a list of states: {e}")),
            _ => Err(answer["error"]
                .as_str()
                .map_or_else(|| format!("unexpected answer {answer}"), str::to_owned)),
        }
    }
}

struct ProgramModel<'a> {
    initial: Vec<State>,
    asked: Mutex<Asked<'a>>,
    budget: &'a Budget,
}

impl NondeterministicModel for ProgramModel<'_> {
    type State = State;
    type Op = Call;

    fn init(&self) -> Vec<State> {
        self.initial.clone()
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<Call>, BadOp> {
        let result = (op.outcome == Outcome::Ok).then(|| op.output.clone());
        Ok(Some(Call { f: op.f.to_owned(), key: op.key.clone(), value: op.input.clone(), result }))
    }

    fn step(&self, state: &State, call: &Call) -> Vec<State> {
        let mut asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        let question = (state.clone(), call.clone());
        if let Some(states) = asked.answers.get(&question) {
            return states.clone();
        } else if asked.error.is_some() {
            return Vec::new();
        }
        let outcome = if call.result.is_some() { "ok" } else { "info" };
        let operation = json!({"f": call.f, "key": call.key, "value": call.value, "outcome": outcome, "result": call.result});
        let states = asked.states(json!({"type": "step", "state": state.0, "operation": operation}));
        let states = states.unwrap_or_else(|error| {
            asked.error = Some(error);
            self.budget.stop();
            Vec::new()
        });
        if asked.answers.len() >= REMEMBERED_MAX {
            asked.answers.clear();
        }
        asked.answers.insert(question, states.clone());
        states
    }
}

/// Checks each key of a history against the model at the other end of `exchange`. The error is the model's own.
pub fn check_model(
    history: &History,
    exchange: Exchange<'_>,
    limit: Option<Duration>,
) -> Result<Verdict, String> {
    let budget = Budget::default();
    let _timer = Timer::start(&budget, limit);
    let mut asked = Asked { exchange, answers: HashMap::new(), error: None, doubt: None };
    let initial = asked.states(json!({"type": "init"}))?;
    if initial.is_empty() {
        return Err("it has no initial state".into());
    }
    let model = PowerSet(ProgramModel { initial, asked: Mutex::new(asked), budget: &budget });
    let mut verdict = check_with(&model, MODEL, history, true, &budget);
    let Asked { error, mut doubt, .. } = model.0.asked.into_inner().unwrap_or_else(PoisonError::into_inner);
    let error = error.or(doubt.take_if(|_| verdict.valid == Valid::No));
    verdict.warnings.extend(doubt);
    error.map_or(Ok(verdict), Err)
}

/// Runs the model of the target's client on this machine, and stores its verdict in the run's folder.
pub(super) fn check_run(
    history: &History,
    target: &dyn Target,
    dir: &Path,
    limit: Duration,
) -> Result<Option<Verdict>, String> {
    let failed = |why: String| {
        format!("the model of the client failed, so the run says nothing about the system:\n{why}")
    };
    let Some(described) = target.described() else { return Ok(None) };
    let folder = std::path::absolute(dir.join("nodes/clients")).map_err(|e| failed(e.to_string()))?;
    let start = || {
        let (mut command, hello) = described.own_workload().on_this_machine(&folder.join("data"))?;
        let log =
            std::fs::File::create(folder.join("model.log")).map_err(|e| Error::io("creating its log", e))?;
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log).spawn();
        Ok((child.map_err(|e| Error::io("starting it", e))?, hello))
    };
    let (mut child, hello) = start().map_err(|e: Error| failed(e.to_string()))?;
    let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
        return Err(failed("it has no pipes".into()));
    };
    // A thread reads the answers, so that a model that hangs cannot hold up the run.
    let (sender, lines) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    let mut exchange = move |request: &[u8]| {
        input.write_all(request).map_err(|e| format!("it does not read its input: {e}"))?;
        lines
            .recv_timeout(limit)
            .map_err(|_| "it has exited or does not answer; see nodes/clients/model.log".to_owned())
    };
    let checked = exchange(&hello).and_then(|_| check_model(history, &mut exchange, Some(limit)));
    // It may have exited already.
    child.kill().and_then(|()| child.wait()).ok();
    let verdict = checked.map_err(failed)?;
    store::json(&verdict)
        .and_then(|bytes| store::write(&dir.join(FILE), &bytes))
        .map_err(|e| e.to_string())?;
    Ok(Some(verdict))
}

/// The verdict that [`check_run`] has stored in the run's folder.
pub(super) fn stored(dir: &Path) -> Option<Verdict> {
    serde_json::from_slice(&std::fs::read(dir.join(FILE)).ok()?).ok()
}

/// The verdict on a run whose client has a model that gave none.
pub(super) fn missing() -> Verdict {
    Verdict::unknown(CHECK, format!("the client's model gave no verdict: there is no {FILE}"))
}
