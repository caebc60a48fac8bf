//! The result of a hunt.

use serde::Serialize;
use squall_campaign::Exit;
use squall_history::SCHEMA_VERSION;
use squall_reports::RunResult;
use squall_reports::hunt::{
    AssertionRuns, Doubt, Finding, HarmResult, HuntReport, Notice, Problem, Tried, Worker,
};

use super::record::{PAGE, Record};
use super::search::Found;
use super::tally::Tally;

/// The result of a hunt.
#[derive(Debug, Serialize)]
pub struct HuntSummary {
    schema_version: u32,
    /// The hunt's folder.
    pub store: String,
    /// The number of runs since the hunt was started or resumed.
    pub seeds: u64,
    /// Those runs by outcome.
    #[serde(flatten)]
    pub tally: Tally,
    /// The outcome of the whole hunt.
    #[serde(skip)]
    pub exit: Exit,
    /// Elapsed time, including shrinking.
    pub seconds: f64,
    /// The first of those runs that showed a new finding, in the format of `squall run`; null if none did.
    pub run: Option<RunResult>,
    /// Whether rerunning its seed gave an identical run.
    same: Option<bool>,
    /// The path of the smallest campaign that still fails.
    smallest: Option<String>,
    /// The names of the example runs from before the hunt was resumed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub found_earlier: Vec<String>,
    /// The provider that the runs used.
    pub provider: String,
    /// The processor time of the whole hunt.
    pub cpu_seconds: f64,
    /// The workers of a shared hunt, and the processor time in which they repeated each other's work.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    workers: Vec<Worker>,
    #[serde(skip_serializing_if = "Option::is_none")]
    repeated_cpu_seconds: Option<f64>,
    /// The path of the hunt's page.
    pub page: String,
    /// The findings of the whole hunt. Their paths begin with `store`.
    pub findings: Vec<Finding>,
    /// Why runs broke or had no verdict.
    pub problems: Vec<Problem>,
    /// What runs showed without being findings. Their paths begin with `store`.
    #[doc(hidden)]
    pub notices: Vec<Notice>,
    /// Why the hunt has not passed, apart from its findings.
    doubts: Vec<Doubt>,
    /// What the hunt leaves out of what the user gave it.
    warnings: Vec<String>,
    /// What the checks noticed of the harms that were done to try them.
    harms: Vec<HarmResult>,
    /// The time that those runs took.
    harm_seconds: f64,
    /// What has met which faults.
    tried: Tried,
    /// The assertions of the Antithesis SDKs that no run reached or made true.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unreached: Vec<AssertionRuns>,
    /// The path of the folder of `run`.
    #[serde(skip)]
    pub folder: Option<String>,
    /// Whether this lists findings, as opposed to ending at the first.
    #[serde(skip)]
    pub kept_going: bool,
    /// The report of the whole hunt.
    #[serde(skip)]
    pub report: HuntReport,
}

impl HuntSummary {
    pub(super) fn of(
        record: &Record,
        tally: Tally,
        found: Option<Found>,
        seconds: f64,
        kept_going: bool,
    ) -> Self {
        let report = HuntReport { doubts: super::verdict::doubts(&record.report), ..record.report.clone() };
        let path = |name: &String| record.dir.join(name).to_string_lossy().into_owned();
        let (mut findings, mut problems) = (report.findings.clone(), report.problems.clone());
        let of_findings = findings.iter_mut().flat_map(|finding| [&mut finding.run, &mut finding.smallest]);
        for name in of_findings.chain(problems.iter_mut().map(|problem| &mut problem.run)).flatten() {
            *name = path(name);
        }
        let mut notices = report.notices.clone();
        notices.iter_mut().filter_map(|notice| notice.run.as_mut()).for_each(|name| *name = path(name));
        let first =
            findings.iter().find(|f| found.as_ref().is_some_and(|found| found.signature == f.signature));
        let doubts = report.doubts.clone();
        // A finding whose run could not be kept is not `found`.
        let is_without_example = report.new_findings().any(|it| it.run.is_none()) && tally.failed > 0;
        let exit = if found.is_some()
            || is_without_example
            || kept_going && report.new_findings().next().is_some()
        {
            Exit::Invalid
        } else if doubts.iter().any(|doubt| doubt.broken) {
            Exit::Broken
        } else if doubts.is_empty() {
            Exit::Valid
        } else {
            Exit::Unknown
        };
        HuntSummary {
            schema_version: SCHEMA_VERSION,
            store: record.dir.to_string_lossy().into_owned(),
            seeds: tally.seeds(),
            tally,
            exit,
            seconds,
            same: found.as_ref().and_then(|found| found.same),
            smallest: first.and_then(|finding| finding.smallest.clone()),
            folder: found.as_ref().map(|found| path(&found.folder)),
            run: found.map(|found| found.run),
            found_earlier: Vec::new(),
            provider: report.provider.clone(),
            cpu_seconds: report.cpu_seconds,
            workers: report.workers.clone(),
            repeated_cpu_seconds: report.repeated_cpu_seconds,
            page: path(&PAGE.to_owned()),
            findings,
            problems,
            notices,
            doubts,
            warnings: report.all_warnings(),
            harms: report.harms.clone(),
            harm_seconds: report.harm_seconds,
            tried: report.tried.clone(),
            unreached: report.unreached().cloned().collect(),
            kept_going,
            report,
        }
    }
}
