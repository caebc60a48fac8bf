//! What the runs of a hunt have shown without being findings: warnings, crashes that were tolerated, errors in the test.

use maud::{Markup, html};
use serde::{Deserialize, Serialize};

use super::{HuntReport, href};
use crate::page::prose;
use crate::text::{count, shorten};

/// How much a notice weighs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoticeKind {
    /// An error in the test has ended the run.
    BrokenTest,
    /// A check of the test gave no result, because it raised errors or hung.
    FailedCheck,
    /// A program has died of a signal such as SIGSEGV.
    Crash,
    /// After the faults the system refused its work, or could not be read. That is no proof of a violation.
    Stall,
    /// squall could not see what a run's programs did.
    Unjudged,
    /// Anything else. It does not keep a hunt from passing.
    Warning,
}

/// The runs that have shown one such thing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Notice {
    /// How much it weighs.
    pub kind: NoticeKind,
    /// What the first run said.
    pub text: String,
    /// The number of runs.
    pub runs: u64,
    /// The seed of the first.
    pub first_seed: u64,
    /// The folder of an example run, relative to the hunt's.
    pub run: Option<String>,
    /// Its name in the file of known findings.
    pub signature: Option<String>,
    /// Whether that file lists it.
    pub known: bool,
    /// What its runs have in common, if their texts differ too much to tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
}

impl Notice {
    /// The first line and the last two. A traceback ends with its exception, which advice may follow.
    pub fn in_short(&self) -> String {
        let lines = self.text.lines().map(str::trim).filter(|line| !line.is_empty());
        let mut lines: Vec<String> = lines.map(|line| shorten(line, 300)).collect();
        if lines.len() > 3 {
            lines.splice(1..lines.len() - 2, ["…".to_owned()]);
        }
        lines.join(" ")
    }
}

/// The table of all of them.
pub(super) fn section(report: &HuntReport) -> Markup {
    html! { section id="notices" {
        h2 { "Also seen" }
        p.soft { "What runs showed without being findings. Only warnings and known ones let the hunt pass." }
        div.scroll { table {
            thead { tr { th {} th.right { "runs" } th { "the first" } th.right { "seed" } } }
            tbody { @for notice in &report.notices { tr {
                td { @match notice.kind {
                    _ if notice.known => span.chip.expected { "known" },
                    NoticeKind::Warning => span.chip.maybe { "warning" },
                    NoticeKind::Crash => span.chip.no { "crash" },
                    NoticeKind::Stall => span.chip.no { "stall" },
                    NoticeKind::Unjudged => span.chip.no { "unjudged" },
                    NoticeKind::BrokenTest | NoticeKind::FailedCheck => span.chip.no { "test error" },
                } }
                td.right.num { (count(notice.runs)) }
                td { (prose(&notice.in_short(), false)) }
                td.right.num { @match &notice.run {
                    Some(run) => a href=(href(&format!("{run}/report.html"))) { (notice.first_seed) },
                    None => (notice.first_seed),
                } }
            } } }
        } }
    } }
}
