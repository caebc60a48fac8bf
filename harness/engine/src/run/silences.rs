//! How often operations get no answer. One success does not show a recovery if some keys or some nodes hang for good.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::criteria::Attempt;
use crate::stop::Stop;

/// Each round has this many operations of each function more than the one before, so that luck is ever less likely to pass it.
const ROUND: u32 = 24;
/// A working system leaves at most one of so many operations unanswered, as after a deadlock.
const ONE_IN: u32 = 25;
/// The same for each node, because the clients of a node that hangs send few operations.
const ONE_IN_ON_A_NODE: u32 = 5;
/// Operations that fail now and then are cured only after so many times the usual answers between two failures, up to a limit.
const GAPS: u32 = 6;
const ANSWERS_MAX: u32 = 600;
/// For so long after a fault, one node may still be starting while others answer.
pub(super) const WARMING: Duration = Duration::from_secs(5);

/// For each node, its unanswered operations and all of them.
#[derive(Debug, Default)]
struct Counts(BTreeMap<usize, (u32, u32)>);

impl Counts {
    fn add(&mut self, node: usize, is_silent: bool) {
        let (silent, all) = self.0.entry(node).or_default();
        (*silent, *all) = (*silent + u32::from(is_silent), *all + 1);
    }

    fn total(&self) -> (u32, u32) {
        self.0.values().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1))
    }

    fn is_steady(&self) -> bool {
        let (silent, all) = self.total();
        silent <= all / ONE_IN && self.0.values().all(|(silent, all)| *silent <= all / ONE_IN_ON_A_NODE)
    }
}

#[derive(Debug, Default)]
struct Function {
    /// Its operations that began before the first fault, from its first answer on.
    calm: Counts,
    /// The start of the last time between faults in which it was answered.
    answered_in: Option<Instant>,
    /// Whether one has got no answer although the system was back from its last fault, and few were answered since.
    has_relapsed: bool,
    /// The node and the error of the last one without an answer, and the answers since.
    last: (usize, String),
    answers_since: u32,
    /// The relapses in the time without faults that began then, and the answers between the first and the last.
    relapses: (Option<Instant>, u32, u32),
    /// Its operations in the current round, if it is in doubt.
    round: Option<Counts>,
}

impl Function {
    fn count_relapse(&mut self, quiet_since: Option<Instant>) {
        let (since, count, answers) = self.relapses;
        self.has_relapsed = true;
        self.relapses = match since == quiet_since {
            true => (since, count + 1, answers.saturating_add(self.answers_since)),
            false => (quiet_since, 1, 0),
        };
    }

    /// How many answers in a row show that it no longer fails. If one key of twenty is broken, [`ROUND`] often pass by luck.
    fn convincing_answers(&self) -> u32 {
        let (_, count, answers) = self.relapses;
        let gap = if count > 2 { answers / (count - 1) } else { 0 };
        gap.saturating_mul(GAPS).clamp(ROUND, ANSWERS_MAX)
    }

    /// Whether the attempt's node should have got over the last fault.
    fn is_back(&self, attempt: Attempt, has_node_answered: bool) -> bool {
        self.answered_in.is_some_and(|since| {
            attempt.quiet_since == Some(since) && (has_node_answered || since.elapsed() > WARMING)
        })
    }
}

/// A function of which too many operations of a round got no answer, or of which it had none.
#[derive(Debug)]
pub(crate) struct Unsteady {
    pub f: Arc<str>,
    pub silent: u32,
    pub all: u32,
    /// The node and the error of the last one.
    pub last: (usize, String),
}

#[derive(Debug, Default)]
pub(crate) struct Silences {
    functions: BTreeMap<Arc<str>, Function>,
    /// For each node, the start of the last time between faults in which it has answered any function.
    answered_in: BTreeMap<usize, Instant>,
    round_length: u32,
    round_over: Stop,
}

impl Silences {
    /// Takes note of an operation. `silence` is its error if it got no answer.
    pub fn add(&mut self, f: &Arc<str>, attempt: Attempt, silence: Option<&str>) {
        let has_node_answered = self.has_node_answered(attempt);
        let function = self.functions.entry(f.clone()).or_default();
        if attempt.began_calmly {
            if silence.is_none() || function.calm.total().1 > 0 {
                function.calm.add(attempt.node, silence.is_some());
            }
            return;
        }
        // During a fault, a refused connection looks like an answer.
        function.answers_since += u32::from(attempt.quiet_since.is_some());
        if let Some(error) = silence {
            if !attempt.may_be_stale && function.is_back(attempt, has_node_answered) {
                function.count_relapse(attempt.quiet_since);
            }
            (function.last, function.answers_since) = ((attempt.node, error.to_owned()), 0);
        } else {
            function.answered_in = function.answered_in.max(attempt.quiet_since);
            self.answered_in.extend(attempt.quiet_since.map(|since| (attempt.node, since)));
            function.has_relapsed &= function.answers_since < function.convincing_answers();
        }
        if let Some(round) = &mut function.round {
            round.add(attempt.node, silence.is_some());
            if self.owed().next().is_none() {
                self.round_over.stop("the round is complete");
            }
        }
    }

    /// Takes note of an unanswered operation after the probes have passed. One lucky answer must not make up for many of these.
    /// A node that turns every request away at once may only be loading its data.
    pub fn add_after_probes(&mut self, f: &str, attempt: Attempt, has_timed_out: bool) {
        let is_late = !attempt.may_be_stale && attempt.quiet_since.is_some_and(|it| it.elapsed() > WARMING);
        let counts = is_late && (has_timed_out || self.has_node_answered(attempt));
        self.functions.get_mut(f).into_iter().for_each(|it| it.has_relapsed |= counts);
    }

    /// Whether the attempt's node has answered any function since the last fault.
    pub fn has_node_answered(&self, attempt: Attempt) -> bool {
        self.answered_in.get(&attempt.node) == attempt.quiet_since.as_ref()
    }

    /// The functions of which the current round needs more operations.
    pub fn owed(&self) -> impl Iterator<Item = &Arc<str>> {
        let is_short = |it: &Function| {
            it.round
                .as_ref()
                .is_some_and(|round| round.total().1 < self.round_length.max(it.convincing_answers()))
        };
        self.functions.iter().filter(move |(_, it)| is_short(it)).map(|(f, _)| f)
    }

    /// The functions that were steady before the faults, and may not be so now. Others get no rounds, because further writes
    /// can cover up a loss that the final reads would find.
    pub fn in_doubt(&self) -> Vec<Arc<str>> {
        let is_in_doubt = |it: &Function| it.has_relapsed && it.calm.total().1 > 0 && it.calm.is_steady();
        self.functions.iter().filter(|(_, it)| is_in_doubt(it)).map(|(f, _)| f.clone()).collect()
    }

    /// Begins the round with this number, from 1. The flag is raised when it has enough operations of these functions.
    pub fn begin_round(&mut self, number: u32, functions: &[Arc<str>]) -> Stop {
        self.functions.iter_mut().for_each(|(f, it)| it.round = functions.contains(f).then(Counts::default));
        (self.round_length, self.round_over) = (number * ROUND, Stop::default());
        self.round_over.clone()
    }

    pub fn end_round(&mut self) -> Vec<Unsteady> {
        let unsteady = |(f, it): (&Arc<str>, &mut Function)| {
            let (silent, all) =
                it.round.take().filter(|round| round.0.is_empty() || !round.is_steady())?.total();
            Some(Unsteady { f: f.clone(), silent, all, last: it.last.clone() })
        };
        self.functions.iter_mut().filter_map(unsteady).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row has a node, its answered operations, and then its unanswered ones.
    fn play(silences: &mut Silences, f: &str, rows: &[[usize; 3]], attempt: Attempt) {
        for &[node, answered, silent] in rows {
            for index in 0..answered + silent {
                silences.add(
                    &f.into(),
                    Attempt { node, ..attempt },
                    (index >= answered).then_some("timed out"),
                );
            }
        }
    }

    #[test]
    fn a_round_tolerates_few_unanswered_operations_of_a_function() {
        let is_steady = |rows: &[[usize; 3]]| {
            let mut silences = Silences::default();
            play(&mut silences, "write", &[[0, 0, 1]], Attempt::default());
            silences.begin_round(1, &["write".into()]);
            play(&mut silences, "read", &[[0, 999, 0]], Attempt::default());
            play(&mut silences, "write", rows, Attempt::default());
            silences.end_round().is_empty()
        };
        assert!(is_steady(&[[0, 48, 1], [1, 48, 2]]), "a few deadlocks");
        assert!(!is_steady(&[[0, 45, 5], [1, 45, 5]]), "one key of ten hangs");
        assert!(!is_steady(&[[0, 96, 0], [1, 2, 2]]), "one node hangs");
        assert!(!is_steady(&[]), "no write was tried");
    }

    #[test]
    fn a_node_that_answers_only_reads_is_in_doubt() {
        let (mut silences, quiet) =
            (Silences::default(), Attempt { quiet_since: Some(Instant::now()), ..Attempt::default() });
        play(
            &mut silences,
            "write",
            &[[0, 9, 0], [1, 9, 0]],
            Attempt { began_calmly: true, ..Attempt::default() },
        );
        play(&mut silences, "read", &[[1, 1, 0]], quiet);
        play(&mut silences, "write", &[[0, 5, 0], [1, 0, 1]], quiet);
        assert_eq!(silences.in_doubt(), ["write".into()]);
        play(&mut silences, "write", &[[1, 99, 0]], Attempt::default());
        assert_eq!(silences.in_doubt(), ["write".into()], "refusals during a kill prove nothing");
    }

    #[test]
    fn a_function_that_fails_now_and_then_needs_more_answers_to_be_cured() {
        let (mut silences, quiet) =
            (Silences::default(), Attempt { quiet_since: Some(Instant::now()), ..Attempt::default() });
        play(&mut silences, "get", &[[0, 9, 0]], Attempt { began_calmly: true, ..Attempt::default() });
        play(&mut silences, "get", &[[0, 12, 1], [0, 12, 1], [0, 12, 1], [0, 40, 0]], quiet);
        assert_eq!(silences.in_doubt(), ["get".into()]);
        play(&mut silences, "get", &[[0, 40, 0]], quiet);
        assert_eq!(silences.in_doubt(), []);
    }

    #[test]
    fn a_timeout_long_after_healing_is_in_doubt() {
        let mut silences = Silences::default();
        play(&mut silences, "write", &[[0, 9, 0]], Attempt { began_calmly: true, ..Attempt::default() });
        for (since, in_doubt) in [(Instant::now() + 99 * WARMING, 0), (Instant::now() - 2 * WARMING, 1)] {
            silences.add_after_probes(
                "write",
                Attempt { quiet_since: Some(since), ..Attempt::default() },
                true,
            );
            assert_eq!(silences.in_doubt().len(), in_doubt);
        }
    }

    #[test]
    fn a_late_outage_is_in_doubt_once_the_node_answers_other_functions() {
        let mut silences = Silences::default();
        play(&mut silences, "write", &[[0, 9, 0]], Attempt { began_calmly: true, ..Attempt::default() });
        let late = Attempt { quiet_since: Some(Instant::now() - 2 * WARMING), ..Attempt::default() };
        for reads in [0, 1] {
            play(&mut silences, "read", &[[0, reads, 0]], late);
            silences.add_after_probes("write", late, false);
            assert_eq!(silences.in_doubt().len(), reads);
        }
    }

    #[test]
    fn only_a_relapse_is_in_doubt() {
        let is_in_doubt = |calm: &[[usize; 3]], later: &[[usize; 3]], quiet_since: Option<Instant>| {
            let mut silences = Silences::default();
            play(&mut silences, "write", calm, Attempt { began_calmly: true, ..Attempt::default() });
            play(&mut silences, "write", later, Attempt { quiet_since, ..Attempt::default() });
            !silences.in_doubt().is_empty()
        };
        let (calm, quiet) = ([[0, 0, 20], [0, 50, 0]], Some(Instant::now()));
        assert!(is_in_doubt(&calm, &[[0, 5, 1]], quiet));
        assert!(!is_in_doubt(&calm, &[[0, 5, 1]], None), "a fault is active");
        assert!(!is_in_doubt(&calm, &[[0, 0, 30], [0, 1, 0]], quiet), "it was still starting");
        assert!(!is_in_doubt(&calm, &[[0, 5, 1], [0, 30, 0]], quiet), "that is over");
        assert!(!is_in_doubt(&[[0, 96, 0], [1, 0, 1]], &[[0, 5, 1]], quiet), "a standby never answers");
    }
}
