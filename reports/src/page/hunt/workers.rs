//! The workers of a hunt on many machines, and what became of its findings where it was merged.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use serde::{Deserialize, Serialize};

use super::HuntReport;
use crate::text::{count, counted, inert, percent, seconds};

/// One process of a shared hunt.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Worker {
    /// The name of its files in the place where the workers meet.
    pub id: String,
    /// Its shard, such as `2/4`.
    pub shard: Option<String>,
    /// When it began, in UTC.
    pub started: String,
    /// Whether it has reached its end.
    pub state: WorkerState,
    /// Its runs.
    pub runs: u64,
    /// Its processor time.
    pub cpu_seconds: f64,
    /// The signatures of the findings that it has shrunk and explained.
    pub explained: Vec<String>,
    /// The signatures of the new findings of other workers that it knows of.
    pub found_by_others: BTreeSet<String>,
    /// The seeds of earlier hunts' findings that it has not retried; null if it continues from none.
    pub unretried: Option<BTreeSet<u64>>,
    /// The workers whose runs it includes since `--resume`, each with their number.
    pub resumes: BTreeMap<String, u64>,
    /// A digest of what it hunts.
    pub hunt: String,
    /// Whether it has tried if the test can fail; null if it was told not to.
    pub tried_harms: Option<bool>,
    /// The targets of its passing runs.
    pub passed_targets: BTreeSet<String>,
    /// The targets whose test it has tried with harms.
    pub harmed_targets: BTreeSet<String>,
    /// The processor seconds for each piece of work that only one worker needs to do.
    pub single_work: BTreeMap<String, f64>,
}

/// How far a worker has got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorkerState {
    /// It has not ended, and is not known to be lost.
    #[default]
    Running,
    /// It has reached its limits, or has broken.
    Ended,
    /// It was interrupted, or has fallen silent.
    Lost,
}

/// How a finding's example has fared where the hunt was merged. It never changes a verdict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", content = "why", rename_all = "kebab-case")]
pub enum Verification {
    /// The same run, down to each system call.
    Identical,
    /// Another run with the same failure.
    FailsToo,
    /// A run without the failure, and what is known to differ.
    NotRepeated(Option<String>),
    /// No run with a verdict, and why.
    NotTried(String),
}

impl Verification {
    /// The result in words.
    pub fn sentence(&self) -> String {
        match self {
            Verification::Identical => "verified where it was merged: an identical run".into(),
            Verification::FailsToo => {
                "verified where it was merged: the same failure, in a run that differs".into()
            }
            Verification::NotRepeated(why) => {
                let why = why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
                format!("not repeated where it was merged{why}")
            }
            Verification::NotTried(why) => format!("not verified where it was merged: {why}"),
        }
    }
}

impl HuntReport {
    /// The worker whose own part this is, unless it is merged or was not shared.
    pub fn worker(&self) -> Option<&Worker> {
        self.workers.first().filter(|_| self.merged.is_empty())
    }

    /// The number of workers in this state.
    pub fn workers_that_are(&self, state: WorkerState) -> u64 {
        self.workers.iter().filter(|it| it.state == state).count() as u64
    }

    /// The workers of a merged hunt in one line.
    pub fn workers_sentence(&self) -> Option<String> {
        let [running, ended, lost] =
            [WorkerState::Running, WorkerState::Ended, WorkerState::Lost].map(|it| self.workers_that_are(it));
        let repeated = percent(self.repeated_cpu_seconds.unwrap_or_default() / self.cpu_seconds.max(0.01));
        (!self.workers.is_empty() && !self.merged.is_empty()).then(|| {
            format!(
                "{}: {ended} ended, {running} running, {lost} lost; {repeated} of their processor time repeated another's work",
                counted(self.workers.len() as u64, "worker")
            )
        })
    }
}

pub(super) fn section(report: &HuntReport) -> Markup {
    html! { @if let Some(sentence) = report.workers_sentence() { section id="workers" {
        h2 { "Workers" }
        p.soft { (sentence) "." }
        details open[report.workers.len() <= 20] { summary { "Each worker" } div.scroll { table {
            thead { tr {
                th { "worker" } th { "shard" } th {} th { "started" } th.right { "runs" } th.right { "processor time" }
                th { "has explained" }
            } }
            tbody { @for worker in &report.workers { tr {
                td { code { (inert(&worker.id)) } }
                td { (inert(worker.shard.as_deref().unwrap_or_default())) }
                td { @match worker.state {
                    WorkerState::Running => span.chip.maybe { "running" },
                    WorkerState::Ended => "ended",
                    WorkerState::Lost => span.chip.maybe { "lost" },
                } }
                td { (inert(&worker.started)) }
                td.right.num { (count(worker.runs)) }
                td.right.num { (seconds(worker.cpu_seconds)) }
                td { @for signature in &worker.explained { code { (inert(signature)) } br; } }
            } } }
        } } }
    } } }
}
