//! Can this test fail? What a hunt's checks have noticed of the harms that it did on purpose.

use maud::{Markup, html};
use serde::{Deserialize, Serialize};

use super::{Doubt, HuntReport};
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

    fn words(self) -> &'static str {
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
    /// only where no wrong answer could be tried.
    pub fn telling(all: &[HarmResult]) -> impl Iterator<Item = &HarmResult> {
        let has_lied = all.iter().any(|it| it.harm == Harm::WrongAnswer && it.result != Reaction::NotTried);
        all.iter().filter(move |it| it.harm != Harm::Outage || !has_lied)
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

impl HuntReport {
    /// Adds the result of another run or hunt.
    pub fn add_harm(&mut self, result: HarmResult) {
        match self.harms.iter_mut().find(|own| own.harm == result.harm) {
            Some(own) => own.add(result),
            None => self.harms.push(result),
        }
        self.harms.sort_by_key(|result| result.harm);
    }

    /// The doubt about a test that notices nothing. A sound test may miss a repetition or leave an outage to squall, so
    /// one of the other two harms must have been missed, and none be left for lack of time.
    pub fn doubt_about_checks(&self) -> Option<Doubt> {
        let is_missed =
            |it: &HarmResult| matches!(it.harm, Harm::LostData | Harm::WrongAnswer) && it.why.is_none();
        let is_blind = self.evidence.has_own_checks
            && !self.evidence.own_checks_failed
            && self.harms.iter().any(|it| it.result != Reaction::NotTried && is_missed(it))
            && HarmResult::telling(&self.harms).all(|it| it.result != Reaction::Noticed && !it.out_of_time);
        let tried = HarmResult::telling(&self.harms).filter(|it| it.result != Reaction::NotTried);
        let tried: Vec<&str> = tried.map(|it| it.harm.words()).collect();
        is_blind.then(|| {
            Doubt::untested(format!(
                "the test's checks noticed none of the harms that were done on purpose ({}), so they may be unable to \
                 fail; compare what the system answers with what it must, or pass `--no-harms` if they check something else",
                tried.join(", ")
            ))
        })
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use Reaction::{NotNoticed, NotTried, Noticed, NoticedBySquall};

    fn report(results: [Reaction; 4]) -> HuntReport {
        let mut report = HuntReport { passed: 1, ..HuntReport::default() };
        report.evidence.has_own_checks = true;
        for (harm, result) in Harm::ALL.into_iter().zip(results) {
            report.add_harm(HarmResult { result, why: None, ..HarmResult::not_tried(harm, "") });
        }
        report
    }

    #[test]
    fn only_a_test_that_missed_what_it_must_notice_is_doubted() {
        let mut blind = report([NoticedBySquall, NotNoticed, NotNoticed, NoticedBySquall]);
        assert!(blind.is_inconclusive());
        assert!(!report([NotTried, Noticed, NotTried, NoticedBySquall]).is_inconclusive());
        assert!(!report([NotTried, NotTried, NotNoticed, NoticedBySquall]).is_inconclusive());
        assert!(report([NotNoticed, NotNoticed, NotTried, Noticed]).is_inconclusive());
        assert!(!report([NotNoticed, NotTried, NotTried, Noticed]).is_inconclusive());
        let mut only_logs = report([NotNoticed, NotTried, NotTried, NoticedBySquall]);
        only_logs.harms[0].why = Some("nothing was flushed".into());
        assert!(!only_logs.is_inconclusive());
        let mut hurried = report([NotNoticed, NotTried, NotTried, NotTried]);
        assert!(hurried.is_inconclusive());
        hurried.harms[1].out_of_time = true;
        assert!(!hurried.is_inconclusive());
        report([Noticed, NotTried, NotTried, NotTried]).harms.into_iter().for_each(|it| blind.add_harm(it));
        assert!(!blind.is_inconclusive() && blind.harms[1].result == NotNoticed);
    }
}
