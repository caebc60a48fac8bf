//! Counts of outcomes, and the limits that follow from a hunt's recent runs.

use std::collections::VecDeque;
use std::time::Duration;

use serde::Serialize;
use squall_campaign::Exit;
use squall_reports::RunOutcome;
use squall_reports::hunt::HuntReport;

/// The number of seeds per outcome.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Tally {
    pub passed: u64,
    pub failed: u64,
    pub unknown: u64,
    pub broke: u64,
}

impl Tally {
    pub(super) fn add(&mut self, outcome: RunOutcome) {
        *match outcome {
            RunOutcome::Pass => &mut self.passed,
            RunOutcome::Fail => &mut self.failed,
            RunOutcome::Unknown => &mut self.unknown,
            RunOutcome::Error => &mut self.broke,
        } += 1;
    }

    pub fn seeds(&self) -> u64 {
        self.passed + self.failed + self.unknown + self.broke
    }

    /// Whether each run has broken, or has needed a call that is not simulated.
    pub(super) fn are_all_unusable(&self, report: &HuntReport) -> bool {
        self.passed + self.failed == 0 && self.unknown <= super::mishaps::unsimulated(report)
    }

    /// The exit code. Unknown verdicts matter only if no seed passed.
    pub fn exit(&self) -> Exit {
        match self {
            Tally { failed: 1.., .. } => Exit::Invalid,
            Tally { broke: 1.., .. } => Exit::Broken,
            Tally { passed: 1.., .. } => Exit::Valid,
            _ => Exit::Unknown,
        }
    }
}

/// The number of runs that [`Recent`] remembers.
const WINDOW: usize = 100;
/// A hunt whose first runs all break ends after this many.
const BROKEN_MAX: usize = 10;
/// A run hangs if it takes this many times as long as the slowest recent run with a verdict, within these bounds.
const HANG_FACTOR: u32 = 5;
const HANG_BOUNDS: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(600));
/// A run that the end of the search cuts short before this time never counts as hanging.
const HANG_AT_END_MIN: Duration = Duration::from_secs(5);

/// The outcomes and real durations of the latest runs.
#[derive(Debug, Default)]
pub(super) struct Recent(VecDeque<(RunOutcome, Duration)>);

impl Recent {
    pub fn add(&mut self, outcome: RunOutcome, took: Duration) {
        self.0.push_front((outcome, took));
        self.0.truncate(WINDOW);
    }

    fn decided(&self) -> impl Iterator<Item = Duration> {
        self.0
            .iter()
            .filter(|(outcome, _)| matches!(outcome, RunOutcome::Pass | RunOutcome::Fail))
            .map(|r| r.1)
    }

    /// Whether nearly all runs are without a verdict, so that going on is pointless.
    pub fn is_hopeless(&self) -> bool {
        let all_broke = self.0.len() >= BROKEN_MAX && self.0.iter().all(|run| run.0 == RunOutcome::Error);
        all_broke || self.0.len() == WINDOW && self.decided().count() < WINDOW / 20
    }

    /// The real time after which a run counts as hanging when the search ends after `elapsed`.
    pub fn patience_at_end(&self, elapsed: Duration) -> Duration {
        let usual = self.decided().max().map_or(Duration::MAX, |slowest| slowest * crate::experiment::FACTOR);
        usual.max(elapsed / 2).max(HANG_AT_END_MIN)
    }

    /// The real time after which a run counts as hanging.
    pub fn patience(&self) -> Duration {
        let slowest = self.decided().max().filter(|_| self.decided().count() >= 3);
        slowest.map_or(HANG_BOUNDS.1, |slowest| (slowest * HANG_FACTOR).max(HANG_BOUNDS.0))
    }
}

#[cfg(test)]
mod tests {
    use RunOutcome::{Error, Fail, Pass, Unknown};

    use super::*;

    #[test]
    fn a_find_outranks_what_broke_and_undecided_seeds_count_only_alone() {
        let exit = |outcomes: &[RunOutcome]| {
            let mut tally = Tally::default();
            outcomes.iter().for_each(|outcome| tally.add(*outcome));
            assert_eq!(tally.seeds(), outcomes.len() as u64);
            tally.exit().code()
        };
        assert_eq!(exit(&[Pass, Error, Fail]), 1);
        assert_eq!(exit(&[Pass, Error, Unknown]), 255);
        assert_eq!(exit(&[Unknown, Pass]), 0);
        assert_eq!(exit(&[Unknown]), 2);
        assert_eq!(exit(&[]), 2);
    }

    #[test]
    fn a_hunt_gives_up_only_if_nearly_all_runs_lack_a_verdict() {
        let gives_up_after = |pattern: &[RunOutcome]| {
            let mut recent = Recent::default();
            let mut runs = pattern.iter().cycle().take(1000);
            runs.position(|outcome| {
                recent.add(*outcome, Duration::ZERO);
                recent.is_hopeless()
            })
        };
        assert_eq!(gives_up_after(&[Error]), Some(BROKEN_MAX - 1));
        assert_eq!(gives_up_after(&[Unknown, Error]), Some(WINDOW - 1));
        assert_eq!(gives_up_after(&[Error, Error, Unknown, Error, Pass]), None);
    }
}
