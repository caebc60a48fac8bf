//! How a function of a client program has fared. That tells its ordinary failures, such as "sold out", from a stall.

use std::collections::{BTreeMap, BTreeSet};

use crate::operation::Operation;

/// A series of failures is no chance if a working function would give it with at most this probability.
const CHANCE_MAX: f64 = 1e-4;
/// Nor is it if it is this long, unless the function has worked, and has had the same error without faults.
const ATTEMPTS_ENOUGH: u32 = 60;
/// A series of usual refusals that is this improbable shows that nothing is left to accept.
const CHANCE_OF_EXHAUSTION: f64 = 1e-3;
/// Failures are usual if there is one for so many successes, not counting the first.
const SUCCESSES_PER_FAILURE: u32 = 10;
/// A word of an error that has had so many values is a key or an amount, and says nothing of its kind.
const VALUES_OF_A_KEY: usize = 12;
/// The number of an error's first words that are compared.
const WORDS_MAX: usize = 40;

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
    /// The successes that followed a familiar failure. Errors of a start come in one series, and usual ones in many.
    familiar_series: u32,
    /// The errors before the first fault: by their number of words, the values of each word.
    calm_words: BTreeMap<usize, Vec<BTreeSet<String>>>,
}

fn words(error: &str) -> Vec<&str> {
    error.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty()).take(WORDS_MAX).collect()
}

/// Whether an error that a client library has raised is an answer: an HTTP status that rejects a request, or a violated constraint.
pub(super) fn names_a_refusal(error: &str) -> bool {
    let error = error.to_lowercase();
    let has_any = |parts: &[&str]| parts.iter().any(|it| error.contains(it));
    let is_status = |pair: &[&str]| {
        ["http", "error", "status", "code"].iter().any(|it| pair[0].ends_with(it))
            && matches!(pair[1].parse(), Ok(400_u16..=407 | 409..=451))
    };
    words(&error).windows(2).any(is_status)
        || has_any(&["integrityerror", "constraint", "duplicate key", "duplicate entry"])
}

/// Whether an error has an HTTP status that blames the server. The same number in the operation is only its argument.
pub(super) fn names_a_failing_server(error: &str, op: &Operation) -> bool {
    let is_argument =
        |status: &str| [&op.key, &op.value].iter().any(|it| words(&it.to_string()).contains(&status));
    words(error).iter().any(|it| ["500", "502", "503", "504"].contains(it) && !is_argument(it))
}

impl Odds {
    pub fn add_success(&mut self) {
        let Failures { all, familiar } = std::mem::take(&mut self.since);
        self.before = Failures { all: self.before.all + all, familiar: self.before.familiar + familiar };
        self.familiar_series += u32::from(familiar > 0);
        (self.ok, self.has_failed_since_calm) = (self.ok + 1, false);
    }

    /// `is_calm` says that no fault has begun yet.
    pub fn add_failure(&mut self, error: &str, is_calm: bool) {
        if is_calm {
            let words = words(error);
            let places =
                self.calm_words.entry(words.len()).or_insert_with(|| vec![BTreeSet::new(); words.len()]);
            for (values, word) in places.iter_mut().zip(words).filter(|(it, _)| it.len() < VALUES_OF_A_KEY) {
                values.insert(word.to_owned());
            }
        }
        self.has_failed_since_calm |= is_calm;
        self.since.all += 1;
        self.since.familiar += u32::from(self.is_familiar(error));
    }

    /// Whether such an error came before the first fault too.
    pub fn is_familiar(&self, error: &str) -> bool {
        let words = words(error);
        let Some(places) = self.calm_words.get(&words.len()) else { return false };
        let pairs = || places.iter().zip(&words);
        pairs().all(|(values, word)| values.len() == VALUES_OF_A_KEY || values.contains(*word))
            && (words.is_empty() || pairs().any(|(values, word)| values.contains(*word)))
    }

    /// Whether a failure with this error is what the function does when it works.
    pub fn is_usual(&self, error: &str) -> bool {
        self.is_frequent(error) || self.ok > 0 && self.has_failed_since_calm && self.is_familiar(error)
    }

    /// Whether it is frequent, and has come in more than one series.
    pub fn recurs(&self, error: &str) -> bool {
        self.familiar_series > 1 && self.is_frequent(error)
    }

    /// Whether such an error has often come between successes.
    fn is_frequent(&self, error: &str) -> bool {
        let failures = self.before.familiar.saturating_sub(1).min(self.familiar_series);
        self.ok > 0 && failures.saturating_mul(SUCCESSES_PER_FAILURE) >= self.ok && self.is_familiar(error)
    }

    /// Whether so many failures after the faults, the last with this error, may be chance. Of a function that has never worked, all count.
    pub fn allow(&self, series: u32, error: &str) -> bool {
        let length = if self.ok == 0 { self.since.all } else { series };
        (length < ATTEMPTS_ENOUGH || self.is_usual(error)) && self.of_series(length) > CHANCE_MAX
    }

    /// Whether the function has nothing left to accept, as when a stock is sold out, given so many usual refusals in a row.
    pub fn is_exhausted(&self, series: u32) -> bool {
        self.of_series(series) <= CHANCE_OF_EXHAUSTION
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
            ("E400 for #", "E423 for a", false),
            ("bad amount for #", "the table is locked", false),
            ("#", "locked", false),
            ("HTTP 409: seat #", "HTTP 409: seat 423", true),
            ("", "", true),
        ] {
            let mut odds = Odds::default();
            ('a'..='z').for_each(|key| odds.add_failure(&calm.replace('#', &key.to_string()), true));
            assert_eq!(odds.is_familiar(later), is_same, "{later}");
        }
    }

    #[test]
    fn libraries_raise_refusals_and_outages() {
        let refusals = [
            "HTTPError: HTTP Error 409: Conflict",
            "HTTPError: 404 Client Error: Not Found",
            "Request failed with status code 422",
            "UNIQUE constraint failed: seats.id",
        ];
        let outages =
            ["HTTP 503 for /seats/409", "HTTP Error 408", "HTTPSConnectionPool(port=443): timed out"];
        assert_eq!((refusals.map(names_a_refusal), outages.map(names_a_refusal)), ([true; 4], [false; 3]));
    }

    #[test]
    fn a_status_that_blames_the_request_is_a_refusal() {
        for (status, is_refusal) in [(403, true), (409, true), (429, true), (408, false), (503, false)] {
            assert_eq!(names_a_refusal(&format!("HTTP Error {status}")), is_refusal, "{status}");
        }
    }

    #[test]
    fn a_key_is_no_status() {
        let op = Operation::read(&"get".into(), 503.into(), 15_020.into());
        let names = |error| names_a_failing_server(error, &op);
        assert_eq!(["seat 503 is taken", "502 for seat 503", "5030"].map(names), [false, true, false]);
    }

    #[test]
    fn errors_of_the_start_are_not_usual() {
        let mut odds = Odds::default();
        (0..50).for_each(|_| odds.add_failure("loading", true));
        (0..50).for_each(|_| odds.add_success());
        assert!(!odds.is_usual("loading"));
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
