//! Equal times, and those that `--clock-error` has widened. They make operations of different processes concurrent, but each process keeps its order, which ranks cannot express.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use squall_checkers::Valid;
use squall_checkers::internal::has_order_of_processes;
use squall_history::internal::{clues, with_ordered_ties};
use squall_history::{History, Outcome};

use crate::args::Renames;
use crate::check::checker::By;
use crate::check::choice::Case;
use crate::check::command::initial;
use crate::check::doubts::{HABIT_MIN, is_of_jepsen};
use crate::check::functions::{self, TRANSACTIONS};

/// For so many processes the history is judged again, each time with the order of one.
const PROCESSES_MAX: usize = 64;
const ADVICE: &str = "record times in nanoseconds, or events in their order";

pub(super) const MERGED: &str = "the history is invalid only if events with equal times happened in the order of their lines. If they were \
     written as they happened, pass --ignore-field time; if they were sorted, record finer times";

/// A history with equal times, and how it is judged.
pub(super) struct Ties<'a> {
    pub history: &'a History,
    pub case: Case<'a>,
    pub by: &'a By,
    pub judge: &'a dyn Fn(History) -> Option<Valid>,
}

impl Ties<'_> {
    /// The verdict if only these processes keep their order at equal times. It also orders them among each other.
    fn ordering(&self, is_ordered: impl Fn(u32) -> bool) -> Option<Valid> {
        let error = u64::try_from(self.case.args.clock_error.as_nanos()).ok()?;
        (!self.case.budget.is_stopped())
            .then(|| (self.judge)(with_ordered_ties(self.history, is_ordered, error)))?
    }

    /// Whether the history is valid if each process keeps its order. Only registers and rows have an exact answer.
    fn is_valid_in_order(&self) -> Option<bool> {
        let is_of_rows = match self.by {
            By::Linear(_) => self.by.model().ends_with("register") && self.by.model() != "versioned-register",
            By::Transactions(..) | By::Any(..) => {
                matches!(self.by.consistency(), "linearizable" | "strict-serializable")
            }
            By::Workload(..) => false,
        };
        let initial = initial(self.case.args).ok().filter(|_| is_of_rows && self.case.meanings.is_empty())?;
        let mut history = with_ordered_ties(self.history, |_| false, 0);
        functions::settle(&mut history, TRANSACTIONS);
        (!tells_values(&history) && (initial.is_nil() || !history.nil_reads_may_be_unknown))
            .then(|| has_order_of_processes(&history, &initial, self.case.budget))?
    }

    /// Says so if a valid history may need a process to reorder its own operations.
    pub fn hidden_violation(&self) -> Option<String> {
        let (history, mut crowded) = (self.history, 0);
        let (mut ends, mut ties) = (HashMap::new(), BTreeMap::<u32, usize>::new());
        for op in history.ops().filter(|op| op.outcome != Outcome::Info) {
            if ends.insert(op.process, op.end) >= Some(op.start) {
                *ties.entry(op.process).or_default() += 1;
                crowded += usize::from(op.start == op.end);
            }
        }
        ties.first_key_value()?;
        let reordered = |whose: &str| {
            if !self.case.args.clock_error.is_zero() {
                return format!(
                    "the history is valid only if operations of {whose} took effect in another order than it made them, which no error of a \
                     clock explains; check without --clock-error to see such a violation, or for registers with --model ordered-map"
                );
            }
            format!(
                "the history is valid only if operations of {whose} that share a point in time took effect in another order than \
                 that of their lines; {ADVICE}"
            )
        };
        let is_too_coarse = history.len() >= HABIT_MIN && 4 * crowded > 3 * history.len();
        match self.is_valid_in_order() {
            Some(true) if !is_too_coarse => return None,
            Some(false) => return Some(reordered("a process")),
            _ if self.ordering(|_| true) == Some(Valid::Yes) => return None,
            _ => {}
        }
        if is_too_coarse || ties.len() > PROCESSES_MAX {
            let all = history.len();
            let tied = ties.values().sum::<usize>();
            return Some(format!(
                "the times are too coarse: {tied} of {all} operations cannot be told from the last of their process by time, so their \
                 order is not known; {ADVICE}"
            ));
        }
        let process =
            ties.into_keys().find(|process| self.ordering(|it| it == *process) != Some(Valid::Yes))?;
        Some(match self.case.budget.is_stopped() {
            true => {
                format!("the time limit was reached while operations with equal times were ordered; {ADVICE}")
            }
            false => reordered(&format!("process {process}")),
        })
    }

    /// Whether a violation is gone if equal times only order the events of each process.
    pub fn need_order_of_lines(&self) -> bool {
        self.is_valid_in_order().unwrap_or_else(|| {
            let processes = BTreeSet::from_iter(self.history.ops().map(|op| op.process));
            let mut tried = processes.into_iter().take(PROCESSES_MAX);
            !tried.any(|process| self.ordering(|it| it == process) == Some(Valid::No))
        })
    }
}

/// Whether writes answer more than one status. The search for rows would not judge that.
fn tells_values(history: &History) -> bool {
    let writes = history.ops().filter(|op| op.f == "write" && op.outcome == Outcome::Ok);
    BTreeSet::from_iter(writes.filter(|op| op.output != op.input).map(|op| op.output)).len() > 1
}

pub(super) fn may_be_merged(history: &History, renames: &Renames) -> bool {
    clues(history).lines_break_ties
        && history.len() >= HABIT_MIN
        && !is_of_jepsen(history)
        && !renames.ignored_fields.iter().any(|it| it == "time")
}
