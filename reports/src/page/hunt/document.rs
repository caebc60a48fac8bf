//! A hunt's `findings.json`. Its field names are API.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_facts::Reason;

use super::{Doubt, Evidence, HarmResult, Notice, SecondOpinion, Tried, Verification, Worker};
use crate::RunOutcome;
use crate::story::Story;

/// What a hunt has done and found, over all its resumptions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HuntReport {
    /// [`squall_history::SCHEMA_VERSION`].
    pub schema_version: u32,
    /// The targets' names, each with its version if it has one.
    pub targets: BTreeSet<String>,
    /// The provider's name.
    pub provider: String,
    /// When the hunt began, in UTC.
    pub started: String,
    /// Whether the hunt was still running when this was written.
    pub running: bool,
    /// The hunt's shard, such as `2/4`.
    pub shard: Option<String>,
    /// The folder names of the hunts that were merged into this one.
    pub merged: Vec<String>,
    /// The workers of a shared hunt: all that were merged, or the one whose part this is.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub workers: Vec<Worker>,
    /// The processor time that merged workers spent on examples, explanations and harms that another one made too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeated_cpu_seconds: Option<f64>,
    /// Elapsed time; in a merged hunt, that of the longest part.
    pub seconds: f64,
    /// Processor time of squall and all programs that it started.
    pub cpu_seconds: f64,
    /// Runs that passed.
    pub passed: u64,
    /// Runs that showed a finding.
    pub failed: u64,
    /// Runs without a verdict.
    pub unknown: u64,
    /// Runs that ended with a harness error.
    pub broke: u64,
    /// The findings, in the order of their discovery.
    pub findings: Vec<Finding>,
    /// Why runs broke or had no verdict.
    pub problems: Vec<Problem>,
    /// What runs showed without being findings, the gravest first.
    pub notices: Vec<Notice>,
    /// What each way of choosing a run has yielded.
    pub strategies: BTreeMap<String, Yield>,
    /// What has met which faults, and what each scenario has cost.
    pub tried: Tried,
    /// Progress over time, thinned out as the hunt gets longer.
    pub progress: Vec<Sample>,
    /// The assertions that programs reported through the Antithesis SDKs, in order of names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub assertions: Vec<AssertionRuns>,
    /// What the hunt leaves out of what the user gave it, and what changed between its executions.
    pub warnings: Vec<String>,
    /// What the checks noticed of the harms that were done to try them; empty if none were due.
    pub harms: Vec<HarmResult>,
    /// The part of `seconds` that those runs took.
    pub harm_seconds: f64,
    /// What [`HuntReport::doubts`] judges.
    pub evidence: Evidence,
    /// Why it has not passed, apart from its findings. This follows from the other fields, and is set when the hunt is saved.
    pub doubts: Vec<Doubt>,
}

impl HuntReport {
    /// The number of runs.
    pub fn runs(&self) -> u64 {
        self.passed + self.failed + self.unknown + self.broke
    }

    /// The findings of this hunt that are not in the file of known findings.
    pub fn new_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.is_new())
    }

    /// The new finding of which this one is a further symptom.
    pub fn cause_of(&self, finding: &Finding) -> Option<&Finding> {
        // Shards can each see another symptom first, so only an earlier finding counts.
        let cause = finding.story.as_ref()?.same_cause_as.as_ref()?;
        let mut earlier = self.new_findings().take_while(|it| it.signature != finding.signature);
        earlier.find(|it| it.signature == *cause).filter(|_| finding.is_new())
    }

    /// The number of new findings, where the symptoms of one cause count once.
    pub fn new_causes(&self) -> u64 {
        self.new_findings().filter(|it| self.cause_of(it).is_none()).count() as u64
    }

    /// The assertions that some run should reach or make true, and none has.
    pub fn unreached(&self) -> impl Iterator<Item = &AssertionRuns> {
        self.assertions.iter().filter(|assertion| assertion.is_unreached())
    }

    /// Whether too little was tested for the lack of findings to mean anything.
    pub fn is_inconclusive(&self) -> bool {
        !self.doubts.is_empty()
    }
}

/// What the runs of a hunt showed about one assertion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AssertionRuns {
    /// The user's message.
    pub name: String,
    /// `always`, `always-or-unreachable`, `sometimes`, `reachable` or `unreachable`.
    pub kind: String,
    /// The place in the source; may be empty.
    pub location: String,
    /// The runs that evaluated it.
    pub reached: u64,
    /// The runs in which it held. For a `sometimes`, those in which it was true at least once.
    pub held: u64,
    /// The runs that violated it.
    pub violated: u64,
}

impl AssertionRuns {
    /// Whether some run should reach it or make it true, and none has.
    pub fn is_unreached(&self) -> bool {
        self.held + self.violated == 0 && self.kind != "always-or-unreachable"
    }

    /// Its state over all runs, in words.
    pub fn state(&self) -> &'static str {
        match self {
            AssertionRuns { violated: 1.., .. } => "violated",
            AssertionRuns { held: 1.., .. } => "held",
            AssertionRuns { reached: 1.., .. } => "never true",
            _ => "never reached",
        }
    }
}

/// The failing runs that share a signature.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Finding {
    /// Target, check and kind of anomaly, or the masked message of a crash. It does not depend on the seed.
    pub signature: String,
    /// Signatures that have only appeared together with this one.
    pub also: Vec<String>,
    /// The check that reported it.
    pub check: String,
    /// The anomaly's type.
    #[serde(rename = "type")]
    pub kind: String,
    /// The check's explanation for the example run.
    pub explanation: String,
    /// Whether the file of known findings lists it.
    pub known: bool,
    /// The runs that showed it; zero if only an earlier hunt saw it.
    pub runs: u64,
    /// When it was first seen, in this or an earlier hunt.
    pub first_seen: String,
    /// The seed of the first run that showed it.
    pub first_seed: u64,
    /// The number of runs up to and including that one.
    pub first_after_runs: u64,
    /// Elapsed time up to that run's end.
    pub first_after_seconds: f64,
    /// Processor time up to that run's end.
    pub first_after_cpu_seconds: f64,
    /// How that run was chosen.
    pub strategy: String,
    /// The settings that were drawn for that run.
    pub choices: BTreeMap<String, String>,
    /// The kinds of fault that occurred in every run that showed it.
    pub common_faults: BTreeSet<String>,
    /// The folder of the example run, relative to the hunt's.
    pub run: Option<String>,
    /// What the last failpoints of the example run did.
    pub failpoints: Vec<String>,
    /// How many of how many runs near the example fail too; null until that is measured.
    pub nearby: Option<(u32, u32)>,
    /// How often the example run was repeated.
    pub repeated: u32,
    /// How many of the repetitions showed it again.
    pub confirmed: u32,
    /// Whether the repetition was identical; null if the provider is not deterministic.
    pub same: Option<bool>,
    /// How far shrinking got.
    pub shrinking: Shrinking,
    /// The smallest campaign that shows it, relative to the hunt's folder.
    pub smallest: Option<String>,
    /// What it needs and how it happens; null until it is shrunk. Its paths are relative to `run`.
    pub story: Option<Story>,
    /// How its smallest campaign has fared on the real kernel; null until that is asked.
    pub real_kernel: Option<SecondOpinion>,
    /// How its example has fared where the hunt was merged; absent unless that was tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verification: Option<Verification>,
}

impl Finding {
    /// Whether this hunt saw it and the file of known findings does not list it.
    pub fn is_new(&self) -> bool {
        self.runs > 0 && !self.known
    }
}

/// The state of shrinking a finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Shrinking {
    /// Not begun, or interrupted.
    #[default]
    Pending,
    /// A smaller campaign was written.
    Done,
    /// The faults as a fixed schedule did not show the finding in the time allowed.
    NotReproduced,
}

/// Runs that broke or had no verdict for one reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Problem {
    /// `error` or `unknown`.
    pub outcome: RunOutcome,
    /// The reason of the first such run.
    pub reason: String,
    /// Its typed parts. Older hunts have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reasons: Option<Vec<Reason>>,
    /// The number of runs.
    pub runs: u64,
    /// The seed of the first.
    pub first_seed: u64,
    /// The folder of an example run, relative to the hunt's.
    pub run: Option<String>,
}

/// What one way of choosing runs has yielded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Yield {
    /// Its runs.
    pub runs: u64,
    /// Those that failed.
    pub failed: u64,
    /// The features that it reached first.
    pub features: u64,
    /// The findings that it reached first.
    pub findings: u64,
}

/// The state of a hunt at one time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sample {
    /// Elapsed time.
    pub seconds: f64,
    /// Runs so far.
    pub runs: u64,
    /// Distinct features so far, such as log templates and cluster states.
    pub features: u64,
}
