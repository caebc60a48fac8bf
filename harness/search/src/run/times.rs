//! When things happened in a run.

use squall_checkers::Anomaly;
use squall_facts::details::Circumstances;
use squall_history::{History, Op, Outcome};

/// When an anomaly shows, by the history's clock.
pub(crate) fn time_of(history: &History, anomaly: &Anomaly) -> u64 {
    let ops = anomaly
        .operations
        .iter()
        .filter(|it| (**it as usize) < history.len())
        .map(|it| history.op(*it as usize));
    let Circumstances { time, at_seconds, .. } = Circumstances::read(&anomaly.details);
    let said = time.or(at_seconds.map(|at| (at * 1e9) as u64));
    // When a client gave up on an operation says nothing, if the answer to another shows the anomaly.
    let has_answer = ops.clone().any(|op| op.outcome == Outcome::Ok);
    let is_open = |op: &Op<'_>| op.end == u64::MAX || has_answer && op.outcome == Outcome::Info;
    let seen = ops.map(|op| if is_open(&op) { op.start } else { op.end }).max();
    said.max(seen).unwrap_or_else(|| end_of(history))
}

/// When the first operation of an anomaly begins, or else when the anomaly shows.
pub(crate) fn start_of(history: &History, anomaly: &Anomaly) -> u64 {
    let ops = anomaly.operations.iter().filter(|it| (**it as usize) < history.len());
    ops.map(|it| history.op(*it as usize).start).min().unwrap_or_else(|| time_of(history, anomaly))
}

fn end_of(history: &History) -> u64 {
    history.phase_start("end").unwrap_or_else(|| squall_checkers::run::span(history).1)
}

/// Nanoseconds from the start of the simulation to time 0 of its history.
pub(crate) fn origin(history: &History) -> u64 {
    history.run.as_deref().map_or(0, |header| squall_simulated::origin(header.started_unix_nanos))
}
