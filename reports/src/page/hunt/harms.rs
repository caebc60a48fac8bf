//! Can this test fail? What a hunt's checks have noticed of the harms that it did on purpose.

use maud::{Markup, html};
use serde::{Deserialize, Serialize};

use super::HuntReport;
use crate::page::prose;

/// The number of checks that a sentence names.
const NAMED: usize = 3;

/// Something that a test should notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// All nodes restart without what they have written.
    LostData,
    /// Replies are changed on their way to the test.
    WrongAnswer,
    /// Writes are sent a second time.
    RepeatedRequest,
    /// The programs end and stay down.
    Outage,
}

impl Harm {
    /// All of them, the most telling first.
    pub const ALL: [Harm; 4] = [Harm::LostData, Harm::WrongAnswer, Harm::RepeatedRequest, Harm::Outage];

    /// Its name in a sentence.
    pub fn words(self) -> &'static str {
        match self {
            Harm::LostData => "lost data",
            Harm::WrongAnswer => "a wrong answer",
            Harm::RepeatedRequest => "a request applied twice",
            Harm::Outage => "an outage",
        }
    }
}

/// What became of a harm. Of several runs, the latest of these counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reaction {
    /// It was impossible, or had no effect.
    NotTried,
    /// It took effect, and no check noticed.
    NotNoticed,
    /// Only checks that every run has noticed it, such as `recovery`.
    NoticedBySquall,
    /// A check of the test noticed it.
    Noticed,
}

/// The result of one harm.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct HarmResult {
    /// The harm.
    pub harm: Harm,
    /// What became of it.
    pub result: Reaction,
    /// The checks, properties or commands that noticed it.
    pub checks: Vec<String>,
    /// Why it was not tried, or why a sound test may have missed it.
    pub why: Option<String>,
    /// Whether the time was up before its first run had ended.
    pub out_of_time: bool,
}

impl HarmResult {
    /// A harm that was impossible, or had no effect.
    pub fn not_tried(harm: Harm, why: impl Into<String>) -> HarmResult {
        let why = Some(why.into());
        HarmResult { harm, result: Reaction::NotTried, checks: Vec::new(), why, out_of_time: false }
    }

    /// The results that can show that a test compares anything. Every command fails without a server, so an outage counts
    /// only where a wrong answer is impossible.
    pub fn telling(all: &[HarmResult]) -> impl Iterator<Item = &HarmResult> {
        let mut lies = all.iter().filter(|it| it.harm == Harm::WrongAnswer);
        let can_lie = lies.any(|it| it.result != Reaction::NotTried || it.out_of_time);
        all.iter().filter(move |it| it.harm != Harm::Outage || !can_lie)
    }

    /// Takes the result of another run, if that says more.
    pub fn add(&mut self, other: HarmResult) {
        let rank = |it: &HarmResult| (it.result, !it.out_of_time, it.why.is_none());
        if rank(&other) > rank(self) {
            *self = other;
        }
    }

    /// The result in words.
    pub fn sentence(&self) -> String {
        let more = if self.checks.len() > NAMED { " and more" } else { "" };
        let (harm, checks) = (self.harm.words(), self.checks[..self.checks.len().min(NAMED)].join("`, `"));
        match self.result {
            Reaction::Noticed => format!("would notice {harm}: `{checks}`{more}"),
            Reaction::NoticedBySquall => format!("would notice {harm} only by squall's own `{checks}`{more}"),
            Reaction::NotNoticed => format!("would not notice {harm}"),
            Reaction::NotTried => {
                format!("not tried: {harm}, because {}", self.why.as_deref().unwrap_or_default())
            }
        }
    }
}

/// What the harms have shown of one target's test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TriedTest {
    /// The result of each harm.
    pub harms: Vec<HarmResult>,
    /// Whether the user has written the client or the checks, which must then notice a harm.
    pub is_own: bool,
    /// Whether such a check has reported a finding, which proves as well that it can fail.
    pub has_failed: bool,
}

/// The part of the first screen.
pub(super) fn summary(report: &HuntReport) -> Markup {
    html! { @if !report.harms.is_empty() { div.harms id="harms" {
        h2 { "Can this test fail?" }
        ul { @for result in &report.harms {
            @let (class, mark) = match result.result {
                Reaction::Noticed => ("yes", "✓"),
                Reaction::NoticedBySquall => ("expected", "≈"),
                Reaction::NotNoticed => ("maybe", "✗"),
                Reaction::NotTried => ("soft", "–"),
            };
            li { span.chip.(class) aria-hidden="true" { (mark) } span { (prose(&result.sentence(), false)) } }
        } }
    } } }
}
