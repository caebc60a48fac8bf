//! Tells a backlog that is draining from one that is stuck, by what a failing `eventually` reports at each try.
//!
//! squall chooses the rate, so it may give a correct system more work than that can finish within the limit.

use std::time::Duration;

/// A check that makes progress gets so many times its limit.
const EXTENSION: u32 = 3;

/// What to do about a check that is not true yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Prospect {
    TryAgain,
    /// It has not come closer lately: a violation.
    Stuck,
    /// It was still coming closer when the time was up: no verdict.
    Draining,
}

/// The reports of one check: when each was made, and the amounts in it.
#[derive(Debug, Default)]
pub(super) struct Backlog(Vec<(Duration, Vec<i128>)>);

impl Backlog {
    /// Judges a try that began after `waited`, said `report`, and named so many `operations`.
    pub fn after(&mut self, waited: Duration, limit: Duration, report: &str, operations: usize) -> Prospect {
        self.0.push((waited, [operations as i128].into_iter().chain(amounts(report)).collect()));
        if waited < limit {
            Prospect::TryAgain
        } else if !self.falls_since(waited - limit / 2) {
            Prospect::Stuck
        } else if waited < limit * EXTENSION {
            Prospect::TryAgain
        } else {
            Prospect::Draining
        }
    }

    /// Whether some amount is lower than at that time, and has not risen since.
    fn falls_since(&self, time: Duration) -> bool {
        let recent = &self.0[self.0.iter().rposition(|(at, _)| *at <= time).unwrap_or(0)..];
        let common = recent.iter().map(|(_, amounts)| amounts.len()).min().unwrap_or(0);
        (0..common).any(|place| {
            let series: Vec<i128> = recent.iter().map(|(_, amounts)| amounts[place]).collect();
            series.last() < series.first() && series.is_sorted_by(|earlier, later| earlier >= later)
        })
    }
}

/// Why a final check has no result. It would take work that is still waiting for lost.
pub(super) const TOO_EARLY: &str =
    "it was not run, because a probe or an `eventually` before it is undecided";

/// Why a check with this last report has no verdict.
pub(super) fn still_draining(report: &str, waited: Duration) -> String {
    format!(
        "it was still making progress after {} s ({report}); lower the load, or raise `recovery_limit`",
        waited.as_secs()
    )
}

/// What may stand for outstanding work in a text: its length in words, its last whole number, each one, and the distance
/// between two that are compared, as in `3 of 10`. Times and addresses are not whole numbers.
fn amounts(text: &str) -> Vec<i128> {
    const COMPARISONS: [&str; 7] = ["of", "/", "==", "!=", "<", "got", "expected"];
    let text = text.replace('/', " / ");
    let words: Vec<&str> = text.split_whitespace().filter(|word| *word != "out").collect();
    let number = |at: usize| {
        let word = words.get(at)?.rsplit(['=', '"']).find(|part| part.contains(char::is_numeric))?;
        word.trim_matches(|c: char| c.is_ascii_punctuation())
            .replace(',', "")
            .parse::<u64>()
            .ok()
            .map(i128::from)
    };
    // A list that was cut ends with its length, at a place that changes.
    let mut amounts = vec![words.len() as i128, (0..words.len()).rev().find_map(number).unwrap_or(0)];
    for (at, amount) in (0..words.len()).filter_map(|at| Some((at, number(at)?))) {
        amounts.push(amount);
        amounts.extend(
            number(at + 2).filter(|_| COMPARISONS.contains(&words[at + 1])).map(|goal| (goal - amount).abs()),
        );
    }
    amounts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The prospect, and the second at which it is decided, with a limit of 10 s and a report each second.
    fn end(report: impl Fn(u64) -> String) -> (Prospect, u64) {
        let mut backlog = Backlog::default();
        let tried = |s| (backlog.after(Duration::from_secs(s), Duration::from_secs(10), &report(s), 0), s);
        (0..).map(tried).find(|(prospect, _)| *prospect != Prospect::TryAgain).unwrap()
    }

    #[test]
    fn a_shrinking_backlog_has_no_verdict() {
        assert_eq!(end(|s| format!("{} jobs wait", 900 - s)), (Prospect::Draining, 30));
        assert_eq!(end(|s| format!("done: {s}/900")), (Prospect::Draining, 30));
        assert_eq!(end(|s| format!("assert {s} == 900")), (Prospect::Draining, 30));
        assert_eq!(end(|s| format!("{{\"waiting\":{}}}", 900 - s / 3)), (Prospect::Draining, 30));
        assert_eq!(end(|s| format!("missing: {:?}", Vec::from_iter(s..99))), (Prospect::Draining, 30));
        let cut = |s| format!("missing: {:?} … ({} characters)", Vec::from_iter(s..s + 9 + s % 2), 9000 - s);
        assert_eq!(end(cut), (Prospect::Draining, 30));
    }

    #[test]
    fn a_report_that_only_changes_is_stuck() {
        assert_eq!(end(|_| "3 jobs wait".into()), (Prospect::Stuck, 10));
        assert_eq!(end(|s| format!("12:00:{s:02} waited {s} s for job 900")), (Prospect::Stuck, 10));
        assert_eq!(end(|s| format!("{} jobs wait", 5 + s % 2)), (Prospect::Stuck, 10));
        assert_eq!(end(|s| format!("{} jobs wait", 15 - s.min(14))), (Prospect::Stuck, 19), "one is lost");
    }
}
