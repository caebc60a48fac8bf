//! Decides whether a failure is gone, after a replay with changed programs has not shown it.
//!
//! One passing run proves nothing, because any change can move the schedule. So nearby runs are tried, and their number of
//! failures is compared with that of the faulty program.

use serde::Serialize;
use squall_campaign::campaign::RunPlan;
use squall_history::History;
use squall_reports::{Nearby, Rate};

use super::branches::{Brancher, Ending, Tried};

/// A failure counts as gone if the faulty program would pass as many nearby runs with at most this probability.
const CHANCE: f64 = 0.001;
/// With so many expected failures, a bug that has only become ten times rarer shows with a probability of 95 %.
const ENOUGH: f64 = 30.0;
/// If so many runs all lack a verdict, further ones will too.
const HOPELESS: u32 = 20;
/// The share of nearby runs that may be undecided, in addition to twice the share with the faulty program.
const UNDECIDED_SHARE: f64 = 0.02;

/// What a replay says about a simulated failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Conclusion {
    /// The replay or a nearby run has the same anomaly.
    StillFails,
    /// None of them has that anomaly, but one has another.
    FailsDifferently,
    /// No nearby run fails, although enough did before.
    Gone,
    /// No nearby run fails, but that may be chance.
    CannotTell,
}

/// The runs near a failure, with the programs as they are now.
#[derive(Debug)]
pub(super) struct Search {
    /// For each time of branching, the rate of the faulty program and the present one.
    rates: Vec<(Rate, Rate)>,
    /// The first branch with the stored anomaly.
    pub same: Option<RunPlan>,
    /// The first branch with another anomaly.
    pub other: Option<RunPlan>,
    /// The reason of a branch that hung, or else of the first undecided one.
    pub doubt: Option<String>,
    has_hung: bool,
}

impl Search {
    /// Plans a search for programs whose history had the same timing as the failed run's until `agree`.
    pub fn new(before: Option<&Nearby>, agree: u64) -> Search {
        // A rate from a later time holds only if the run still gets to the same state. If all branches from there failed,
        // the damage may have been done in a way that the history did not show yet.
        let holds = |rate: &&Rate| {
            rate.at_nanos == 0 || (rate.at_nanos <= agree && (1..rate.runs).contains(&rate.failed))
        };
        let mut rates: Vec<Rate> = before.iter().flat_map(|it| &it.rates).filter(holds).copied().collect();
        if !rates.iter().any(|rate| rate.at_nanos == 0) {
            rates.insert(0, Rate::at(0));
        }
        if rates.len() == 1 && rates[0].failed == 0 && agree > 0 {
            // Nothing is known about these branches, but they begin closest to the failure.
            rates.push(Rate::at(agree / 10 * 9));
        }
        Search {
            rates: rates.into_iter().map(|old| (old, Rate::at(old.at_nanos))).collect(),
            same: None,
            other: None,
            doubt: None,
            has_hung: false,
        }
    }

    /// Whether some branches begin after the start, and so at a snapshot.
    pub fn branches_late(&self) -> bool {
        self.rates.iter().any(|(old, _)| old.at_nanos > 0)
    }

    /// Runs up to `runs` branches, until one has the stored anomaly or hangs. If it `may_stop`, also until more would add little.
    pub async fn run(
        &mut self,
        brancher: &mut Brancher<'_>,
        runs: u32,
        may_stop: bool,
    ) -> anyhow::Result<()> {
        let times: Vec<u64> = self.rates.iter().map(|(old, _)| old.at_nanos).collect();
        let count = |tried: Tried| {
            let rate = self.rates.iter_mut().find(|(_, now)| now.at_nanos == tried.at);
            if let Some((_, now)) = rate {
                tried.count_in(now);
            }
            self.has_hung |= tried.has_hung;
            if self.doubt.is_none() || tried.has_hung {
                self.doubt = tried.doubt;
            }
            match tried.ending {
                Ending::Same => drop(self.same.get_or_insert(tried.plan)),
                Ending::Other => drop(self.other.get_or_insert(tried.plan)),
                Ending::Passed | Ending::Undecided => {}
            }
            self.same.is_some()
                || self.undecided() >= HOPELESS && self.undecided() == self.totals()[1].1
                || self.has_hung
                || may_stop && self.expected_failures() >= ENOUGH && self.shows_gone()
        };
        brancher.run(times.into_iter().cycle().take(runs as usize), count).await
    }

    /// How many of the runs so far the faulty program would have failed.
    fn expected_failures(&self) -> f64 {
        let each = |(old, now): &(Rate, Rate)| {
            f64::from(now.runs - now.undecided) * f64::from(old.failed) / f64::from(old.runs.max(1))
        };
        self.rates.iter().map(each).sum()
    }

    /// The sums of the failures and of the runs, with the faulty program and now.
    pub fn totals(&self) -> [(u32, u32); 2] {
        let sum = |part: fn(&(Rate, Rate)) -> Rate| {
            self.rates
                .iter()
                .map(part)
                .fold((0, 0), |(failed, runs), rate| (failed + rate.failed, runs + rate.runs))
        };
        [sum(|rates| rates.0), sum(|rates| rates.1)]
    }

    /// Whether `runs` passing runs would show that the failure is gone.
    pub fn could_show(&self, runs: u32) -> bool {
        let each = runs / self.rates.len() as u32;
        self.rates.iter().map(|(old, _)| chance(old, each)).product::<f64>() <= CHANCE
    }

    /// The number of branches that could not have shown the anomaly.
    pub fn undecided(&self) -> u32 {
        self.rates.iter().map(|(_, now)| now.undecided).sum()
    }

    /// Whether the undecided branches may be the failure in another form.
    pub fn may_be_hidden(&self) -> bool {
        let tolerated = |(old, now): &(Rate, Rate)| {
            f64::from(now.runs)
                * (UNDECIDED_SHARE + 2.0 * f64::from(old.undecided) / f64::from(old.runs.max(1)))
        };
        self.has_hung
            || f64::from(self.undecided()) > self.rates.iter().map(tolerated).sum()
            || self.undecided() > 0
                && chance_if_undecided_fail(&self.rates, self.undecided() as usize) > CHANCE
    }

    /// Whether the runs so far show that the failure is gone.
    pub fn shows_gone(&self) -> bool {
        let chance: f64 = self.rates.iter().map(|(old, now)| chance(old, now.runs - now.undecided)).product();
        self.same.is_none() && chance <= CHANCE && !self.may_be_hidden()
    }
}

/// Like [`chance`] for all `rates`, if undecided runs count as failures: the probability that at most `most` of the
/// failures fall among the new runs.
fn chance_if_undecided_fail(rates: &[(Rate, Rate)], most: usize) -> f64 {
    let Some(((old, now), others)) = rates.split_first() else { return 1.0 };
    // The probability of each number of failures among the new runs, while the failures are placed one by one.
    let mut exactly = vec![0.0; most + 1];
    exactly[0] = 1.0;
    for placed in 0..(old.failed + old.undecided).min(old.runs) + now.undecided {
        let (free, mut from_below) = (f64::from(old.runs + now.runs - placed), 0.0);
        for (probability, count) in exactly.iter_mut().zip(0..) {
            let moved = *probability * f64::from(now.runs.saturating_sub(count)) / free;
            *probability += from_below - moved;
            from_below = moved;
        }
    }
    exactly.iter().enumerate().map(|(count, p)| p * chance_if_undecided_fail(others, most - count)).sum()
}

/// The probability that a program with the same true rate as `old` passes `runs` runs: that all failures among all the
/// runs fall among the old ones (Fisher's exact test).
fn chance(old: &Rate, runs: u32) -> f64 {
    let before = f64::from(old.runs);
    (0..old.failed.min(old.runs))
        .map(f64::from)
        .map(|n| (before - n) / (before + f64::from(runs) - n))
        .product()
}

/// The time until which the operations of two histories began and ended at the same nanoseconds.
pub(super) fn agreement(one: &History, other: &History) -> u64 {
    let events = |history: &History| {
        let mut events: Vec<_> =
            history.ops().flat_map(|op| [(op.start, op.process), (op.end, op.process)]).collect();
        events.sort_unstable();
        events
    };
    let same = events(one).into_iter().zip(events(other)).take_while(|(a, b)| a == b && a.0 != u64::MAX);
    same.last().map_or(0, |((time, _), _)| time)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate(at: u64, failed: u32, runs: u32) -> Rate {
        let mut rate = Rate::at(at);
        (rate.failed, rate.runs) = (failed, runs);
        rate
    }

    fn search(rates: &[Rate], agree: u64) -> Search {
        let mut nearby = Nearby::default();
        nearby.rates = rates.to_vec();
        Search::new(Some(&nearby), agree)
    }

    #[test]
    fn the_chance_is_that_of_drawing_all_failures_among_the_old_runs() {
        // Two failures among five runs can lie in 10 ways, 3 of them among the first three.
        assert!((chance(&rate(0, 2, 3), 2) - 0.3).abs() < 1e-12);
        assert!((chance(&rate(0, 0, 50), 200) - 1.0).abs() < 1e-12);
    }

    #[test]
    fn only_a_rate_that_is_high_enough_and_still_holds_can_show_a_fix() {
        assert!(search(&[rate(0, 37, 200)], 0).could_show(200));
        assert!(!search(&[rate(0, 37, 200)], 0).could_show(20));
        assert!(!search(&[rate(0, 5, 200)], 0).could_show(200));
        assert!(!Search::new(None, 900).could_show(1_000_000));
        let late = [rate(0, 1, 200), rate(500, 20, 40)];
        assert!(search(&late, 500).could_show(200));
        assert!(!search(&late, 499).could_show(200));
        assert!(!search(&[rate(0, 1, 200), rate(500, 20, 20)], 900).could_show(200));
    }

    #[test]
    fn undecided_runs_count_against_a_fix() {
        let after = |failed, undecided_before, undecided| {
            let mut search = search(&[rate(0, failed, 200)], 0);
            let (old, now) = &mut search.rates[0];
            (old.undecided, now.runs, now.undecided) = (undecided_before, 200, undecided);
            search
        };
        assert!(!search(&[rate(0, 20, 20)], 0).shows_gone());
        assert!(after(200, 0, 3).shows_gone() && !after(200, 0, 5).shows_gone());
        assert!(after(12, 0, 0).shows_gone() && !after(12, 0, 3).shows_gone());
        assert!(after(40, 40, 42).shows_gone() && !after(40, 40, 80).shows_gone());
        assert!(!Search { has_hung: true, ..after(200, 0, 1) }.shows_gone());
        // Three failures among five runs can lie in 10 ways, 7 of them with at most one among the last two.
        let mut now = rate(0, 0, 2);
        now.undecided = 1;
        assert!((chance_if_undecided_fail(&[(rate(0, 2, 3), now)], 1) - 0.7).abs() < 1e-12);
    }
}
