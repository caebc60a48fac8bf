//! How a function of a client program has fared. That tells its ordinary failures, such as "sold out", from a stall.

use std::collections::BTreeSet;

/// A series of failures is no chance if a working function would give it with at most this probability.
const CHANCE_MAX: f64 = 1e-4;
/// Nor is it if it is this long, unless the function has worked, and has had the same error without faults.
const ATTEMPTS_ENOUGH: u32 = 60;
/// Failures are usual if there is one for so many successes, not counting the first.
const SUCCESSES_PER_FAILURE: u32 = 10;
/// The most kinds of error that are told apart.
const KINDS_MAX: usize = 64;
/// The words that precede the code of an error.
const LABELS: [&str; 5] = ["code", "errno", "error", "sqlstate", "status"];

#[derive(Clone, Copy, Debug, Default)]
struct Failures {
    all: u32,
    /// Those of a kind that came before the first fault too.
    familiar: u32,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Odds {
    ok: u32,
    /// The failures up to the last success, and those after it.
    before: Failures,
    since: Failures,
    /// Whether the latter began before the first fault.
    has_failed_since_calm: bool,
    calm_kinds: BTreeSet<String>,
}

/// An error without the words that have digits, such as keys and amounts. Codes stay, and with `keeps_status` so do
/// numbers that may be a status of HTTP.
fn kind(error: &str, keeps_status: bool) -> String {
    let words = || {
        error
            .split([' ', '\n', '=', ':'])
            .map(|it| it.trim_matches(|c: char| !c.is_alphanumeric()))
            .filter(|it| !it.is_empty())
    };
    let stays = |(word, before): &(&str, &str)| {
        !word.contains(|c: char| c.is_ascii_digit())
            || LABELS.iter().any(|label| before.eq_ignore_ascii_case(label))
            || keeps_status && matches!(word.parse(), Ok(400..600))
    };
    words().zip([""].into_iter().chain(words())).filter(stays).map(|(word, _)| word).collect()
}

impl Odds {
    pub fn add_success(&mut self) {
        let Failures { all, familiar } = std::mem::take(&mut self.since);
        self.before = Failures { all: self.before.all + all, familiar: self.before.familiar + familiar };
        (self.ok, self.has_failed_since_calm) = (self.ok + 1, false);
    }

    /// `is_calm` says that no fault has begun yet.
    pub fn add_failure(&mut self, error: &str, is_calm: bool) {
        if is_calm && self.calm_kinds.len() < KINDS_MAX {
            self.calm_kinds.insert(kind(error, true));
        }
        self.has_failed_since_calm |= is_calm;
        self.since.all += 1;
        self.since.familiar += u32::from(self.is_familiar(error));
    }

    fn is_familiar(&self, error: &str) -> bool {
        self.calm_kinds.len() == KINDS_MAX
            || [true, false].iter().any(|keeps_status| self.calm_kinds.contains(&kind(error, *keeps_status)))
    }

    /// Whether a failure with this error is what the function does when it works.
    pub fn is_usual(&self, error: &str) -> bool {
        let is_frequent =
            self.before.familiar.saturating_sub(1).saturating_mul(SUCCESSES_PER_FAILURE) >= self.ok;
        self.ok > 0 && (is_frequent || self.has_failed_since_calm) && self.is_familiar(error)
    }

    /// Whether so many failures after the faults, the last with this error, may be chance. Of a function that has never worked, all count.
    pub fn allow(&self, series: u32, error: &str) -> bool {
        let length = if self.ok == 0 { self.since.all } else { series };
        (length < ATTEMPTS_ENOUGH || self.is_usual(error)) && self.of_series(length) > CHANCE_MAX
    }

    /// The probability that so many attempts in a row fail, by Laplace's rule of succession.
    fn of_series(&self, length: u32) -> f64 {
        let failed = (0..length).map(|earlier| f64::from(self.before.all) + f64::from(earlier));
        failed.map(|it| (it + 1.0) / (it + f64::from(self.ok) + 2.0)).product()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_differ_by_their_codes_and_not_by_their_keys() {
        for (calm, later, is_same) in [
            ("HTTP 400", "HTTP 423", false),
            ("ERROR 1062 (a)", "ERROR 1290 (a)", false),
            (r#"{"code":7}"#, r#"{"code":8}"#, false),
            ("HTTP 409: seat 3", "HTTP 409: seat 4", true),
            ("seat 17 is taken", "seat 423 is taken", true),
        ] {
            let mut odds = Odds::default();
            odds.add_failure(calm, true);
            assert_eq!(odds.is_familiar(later), is_same, "{later}");
        }
    }

    #[test]
    fn a_lookup_that_seldom_hits_may_miss_for_long() {
        let mut odds = Odds::default();
        for round in 0..3 {
            (0..100).for_each(|key| odds.add_failure(&format!("no key {key}"), round == 0));
            odds.add_success();
        }
        assert!(odds.allow(72, "no key 512"));
        assert!(!odds.allow(72, "timed out") && !odds.allow(10_000, "no key 512"));
    }
}
