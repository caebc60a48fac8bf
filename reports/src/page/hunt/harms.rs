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

/// Keeps the best result of each harm.
fn add_harms(sum: &mut Vec<HarmResult>, more: &[HarmResult]) {
    for result in more.iter().cloned() {
        match sum.iter_mut().find(|own| own.harm == result.harm) {
            Some(own) => own.add(result),
            None => sum.push(result),
        }
    }
    sum.sort_by_key(|result| result.harm);
}

impl TriedTest {
    /// Whether it notices nothing. A sound test may miss a repetition or leave an outage to squall, so one of the other two
    /// harms must have been missed, and none be left for lack of time.
    fn is_blind(&self) -> bool {
        let is_missed =
            |it: &HarmResult| matches!(it.harm, Harm::LostData | Harm::WrongAnswer) && it.why.is_none();
        self.is_own
            && !self.has_failed
            && self.harms.iter().any(|it| it.result != Reaction::NotTried && is_missed(it))
            && HarmResult::telling(&self.harms).all(|it| it.result != Reaction::Noticed && !it.out_of_time)
    }

    /// Whether the time was up before it had noticed anything.
    fn is_untried(&self) -> bool {
        self.is_own
            && !self.has_failed
            && HarmResult::telling(&self.harms).all(|it| it.result != Reaction::Noticed)
            && HarmResult::telling(&self.harms).any(|it| it.out_of_time)
    }
}

impl HuntReport {
    /// Replaces what is known of a target's test. `harms` then has the results of a blind test, or else the best of all.
    pub fn set_test(&mut self, target: &str, test: TriedTest) {
        self.evidence.tests.insert(target.to_owned(), test);
        let tests = self.evidence.tests.values();
        self.harms.clear();
        match tests.clone().find(|test| test.is_blind() || test.is_untried()) {
            Some(blind) => self.harms.clone_from(&blind.harms),
            None => tests.for_each(|test| add_harms(&mut self.harms, &test.harms)),
        }
    }

    /// Adds what another hunt knows of a target's test.
    pub fn add_test(&mut self, target: &str, other: &TriedTest) {
        let mut own = self.evidence.tests.remove(target).unwrap_or_default();
        add_harms(&mut own.harms, &other.harms);
        (own.is_own, own.has_failed) = (own.is_own || other.is_own, own.has_failed || other.has_failed);
        self.set_test(target, own);
    }

    /// The doubt about a test that notices nothing.
    pub fn doubt_about_checks(&self) -> Option<Doubt> {
        let (target, test) = self.evidence.tests.iter().find(|(_, it)| it.is_blind() || it.is_untried())?;
        let tried = HarmResult::telling(&test.harms).filter(|it| it.result != Reaction::NotTried);
        let tried: Vec<&str> = tried.map(|it| it.harm.words()).collect();
        let checks = if self.evidence.tests.len() > 1 {
            format!("the checks of `{target}`")
        } else {
            "the test's checks".into()
        };
        if test.is_untried() {
            return Some(Doubt::untested(format!(
                "the time for the harms was up before {checks} had noticed one, so they may be unable to fail; give a \
                 longer `--time-limit`, or pass `--no-harms`"
            )));
        }
        Some(Doubt::untested(format!(
            "{checks} noticed none of the harms that were done on purpose ({}), so they may be unable to fail; compare \
             what the system answers with what it must, or pass `--no-harms` if they check something else",
            tried.join(", ")
        )))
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

    fn test(results: [Reaction; 4]) -> TriedTest {
        let result = |(harm, result)| HarmResult { result, why: None, ..HarmResult::not_tried(harm, "") };
        TriedTest {
            harms: Harm::ALL.into_iter().zip(results).map(result).collect(),
            is_own: true,
            has_failed: false,
        }
    }

    #[test]
    fn only_a_test_that_missed_what_it_must_notice_is_blind() {
        assert!(test([NoticedBySquall, NotNoticed, NotNoticed, NoticedBySquall]).is_blind());
        assert!(!test([NotTried, Noticed, NotTried, NoticedBySquall]).is_blind());
        assert!(!test([NotTried, NotTried, NotNoticed, NoticedBySquall]).is_blind());
        assert!(test([NotNoticed, NotNoticed, NotTried, Noticed]).is_blind());
        assert!(!test([NotNoticed, NotTried, NotTried, Noticed]).is_blind());
        let mut only_logs = test([NotNoticed, NotTried, NotTried, NoticedBySquall]);
        only_logs.harms[0].why = Some("nothing was flushed".into());
        assert!(!only_logs.is_blind());
        let mut hurried = test([NotNoticed, NotTried, NotTried, NotTried]);
        assert!(hurried.is_blind());
        hurried.harms[1].out_of_time = true;
        assert!(!hurried.is_blind());
    }

    #[test]
    fn a_test_that_ran_out_of_time_passes_only_if_it_noticed_a_harm() {
        for (first, is_doubted) in [(NotNoticed, true), (NotTried, true), (Noticed, false)] {
            let mut hurried = test([first, NotTried, NotTried, Noticed]);
            hurried.harms[1].out_of_time = true;
            let mut report = HuntReport { passed: 1, ..HuntReport::default() };
            report.set_test("slow", hurried);
            assert_eq!(report.is_inconclusive(), is_doubted, "{first:?}");
        }
    }

    #[test]
    fn only_a_hunt_of_the_same_target_clears_a_blind_test() {
        let mut report = HuntReport { passed: 1, ..HuntReport::default() };
        let sharp = test([Noticed, NotTried, NotTried, NotTried]);
        report.add_test("blind", &test([NoticedBySquall, NotNoticed, NotNoticed, NoticedBySquall]));
        report.add_test("another", &sharp);
        assert!(report.doubts()[0].reason.contains("`blind`") && report.harms[0].result == NoticedBySquall);
        report.add_test("blind", &sharp);
        assert!(!report.is_inconclusive() && report.harms[1].result == NotNoticed);
    }
}
