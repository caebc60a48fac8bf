//! Equal times, and those that `--clock-error` has widened. They make operations of different processes concurrent, but each process
//! keeps its order, which ranks cannot express.

use std::collections::{BTreeSet, HashMap};

use squall_checkers::Valid;
use squall_checkers::internal::REENTRANT;
use squall_history::import::Held;
use squall_history::internal::{clues, with_ordered_ties, with_process_order};
use squall_history::{History, Outcome};

use crate::args::Renames;
use crate::check::checker::By;
use crate::check::choice::Case;
use crate::check::doubts::{HABIT_MIN, is_of_jepsen};

/// For so many processes the check of a workload runs again, each time with the order of one.
const PROCESSES_MAX: usize = 64;

pub(super) const MERGED: &str = "the history is invalid only if events with equal times happened in the order of their lines. If they were \
     written as they happened, pass --ignore-field time; if they were sorted, record finer times";

/// A history with equal times, and how it is judged.
pub(super) struct Ties<'a> {
    pub history: &'a History,
    pub case: Case<'a>,
    pub by: &'a By,
}

impl Ties<'_> {
    fn judge(&self, history: History) -> Result<Valid, String> {
        let literal = Case { is_literal: true, ..self.case };
        literal.judge(Some(self.by), Held::General(history), &mut Vec::new()).map(|it| it.1.valid)
    }

    /// The verdict if only these processes keep their order at equal times. It also orders them among each other.
    fn ordering(&self, is_ordered: impl Fn(u32) -> bool) -> Option<Valid> {
        let error = u64::try_from(self.case.args.clock_error.as_nanos()).ok()?;
        (!self.case.budget.is_stopped())
            .then(|| self.judge(with_ordered_ties(self.history, is_ordered, error)).ok())?
    }

    /// Whether the history is valid if its times are exact, and its lines order equal ones.
    fn is_valid_as_listed(&self) -> bool {
        self.ordering(|_| true) == Some(Valid::Yes)
    }

    /// The checks of workloads compare pairs of operations, so they are run with the order of one process at a time.
    fn is_valid_for_each(&self, processes: &BTreeSet<u32>) -> Option<bool> {
        let mut is_complete = processes.len() <= PROCESSES_MAX;
        for process in processes.iter().take(PROCESSES_MAX) {
            match self.ordering(|it| it == *process) {
                Some(Valid::No) => return Some(false),
                valid => is_complete &= valid == Some(Valid::Yes),
            }
        }
        is_complete.then_some(true)
    }

    /// Whether the history is valid if each process keeps its order. `None` if that is too hard to tell. An error says what it depends on.
    fn is_valid_in_order(&self, processes: &BTreeSet<u32>) -> Result<Option<bool>, String> {
        // Registers have a search that is quicker than a refutation of the order of the lines.
        let is_of_registers = matches!(self.by.model(), "register" | "cas-register" | "multi-register");
        if !is_of_registers && self.is_valid_as_listed() {
            return Ok(Some(true));
        }
        if matches!(self.by, By::Workload(..)) && self.by.model() != REENTRANT {
            return Ok(self.is_valid_for_each(processes));
        }
        Ok(match self.judge(with_process_order(with_ordered_ties(self.history, |_| false, 0)))? {
            Valid::Unknown => (is_of_registers && self.is_valid_as_listed()).then_some(true),
            valid => Some(valid == Valid::Yes),
        })
    }

    /// Says so if a valid history may need a process to reorder its own operations.
    pub fn hidden_violation(&self) -> Option<String> {
        let (mut ends, mut tied, mut crowded) = (HashMap::new(), BTreeSet::new(), 0);
        for op in self.history.ops() {
            if ends.get(&op.process) >= Some(&op.start) {
                tied.insert(op.process);
                crowded += usize::from(op.start == op.end);
            }
            // An unanswered operation follows those before it, but may take effect after later ones.
            ends.extend((op.outcome != Outcome::Info).then_some((op.process, op.end)));
        }
        tied.first()?;
        let (what, advice) = match self.case.args.clock_error.is_zero() {
            true => ("that share a point in time", "record times in nanoseconds, or events in their order"),
            false => ("that --clock-error lets overlap", "pass a smaller error if the clocks allow it"),
        };
        let all = self.history.len();
        if all >= HABIT_MIN && 4 * crowded > 3 * all {
            return (!self.is_valid_as_listed()).then(|| {
                format!("the times are too coarse: {crowded} of {all} operations take none, so their order is not known; {advice}")
            });
        }
        Some(match self.is_valid_in_order(&tied) {
            Ok(Some(true)) => return None,
            Err(question) => question,
            Ok(Some(false)) => format!(
                "the history is valid only if operations of one process {what} took effect in another order than it made them; {advice}"
            ),
            Ok(None) if self.case.budget.is_stopped() => {
                format!("the time limit was reached while operations {what} were ordered; {advice}")
            }
            Ok(None) => format!(
                "the times are too coarse: no order of the operations {what} was found that follows each process; {advice}"
            ),
        })
    }

    /// Whether a violation may be gone if equal times only order the events of each process.
    pub fn need_order_of_lines(&self) -> bool {
        let processes = BTreeSet::from_iter(self.history.ops().map(|op| op.process));
        self.ordering(|_| false) != Some(Valid::No) && self.is_valid_in_order(&processes) != Ok(Some(false))
    }
}

pub(super) fn may_be_merged(history: &History, renames: &Renames) -> bool {
    clues(history).lines_break_ties
        && history.len() >= HABIT_MIN
        && !is_of_jepsen(history)
        && !renames.ignored_fields.iter().any(|it| it == "time")
}
