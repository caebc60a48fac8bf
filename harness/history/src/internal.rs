//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::clues::{Clues, KEPT, SKIPPED_MAX};
pub use crate::float::refuse_rounded_integers;
pub use crate::import::answers::{
    answer_values, is_empty_text_unclear, is_unexplained, may_be_answer, may_mean_absent, names_outage,
};
pub use crate::names::{is_swap, is_update};
pub use crate::notation::Notation;
pub use crate::reply::{CREATED, DECLINED, MISSED, UNMATCHED, was_found};
pub use crate::runlog::append::{LogEnd, read_log_to_end};

/// Whether the file of a history said of a read that there was no row, and not just that the value was nil.
pub fn tells_missing_rows(history: &crate::History) -> bool {
    history.told.read_finds_none
}

/// The value that the file of a history had for a missing row. The history has nil instead.
pub fn absent_value(history: &crate::History) -> Option<&crate::Value> {
    history.absent.as_ref()
}

/// A copy in which the outcome of these completed operations is unknown.
pub fn unanswered(history: &crate::History, indices: &[usize]) -> crate::History {
    let mut copy = history.clone();
    copy.set_unanswered(indices);
    copy
}

/// A copy in which these completed operations had no effect.
pub fn failed(history: &crate::History, indices: &[usize]) -> crate::History {
    let mut copy = answered(history, indices, &crate::Value::Nil);
    indices.iter().for_each(|&index| copy.set_failed(index));
    copy
}

/// A copy in which these operations have this answer. If one had no end, it takes no time.
pub fn answered(history: &crate::History, indices: &[usize], answer: &crate::Value) -> crate::History {
    let mut copy = history.clone();
    for &index in indices {
        copy.set_answered(index, answer.clone());
        if history.op(index).end == u64::MAX {
            copy.set_time(index, true, 0);
        }
    }
    // An operation with an unknown outcome has no rank for its end.
    if indices.iter().any(|&index| history.op(index).outcome == crate::Outcome::Info) {
        copy.order_by_time();
    }
    copy
}

/// A copy in which `new` has replaced the key, argument and answer of some operations.
pub fn with_values(
    history: &crate::History,
    new: impl Fn(&crate::Op<'_>) -> Option<[crate::Value; 3]>,
) -> crate::History {
    let mut copy = history.clone();
    for op in history.ops() {
        let (Some([key, input, output]), index) = (new(&op), op.index as usize) else { continue };
        copy.set_key(index, key);
        copy.set_input(index, input);
        copy.set_output(index, if op.outcome == crate::Outcome::Ok { output } else { crate::Value::Nil });
    }
    copy
}

/// Gives the operations these processes.
pub fn with_processes(mut history: crate::History, processes: &[crate::ProcessId]) -> crate::History {
    processes.iter().enumerate().for_each(|(index, &process)| history.set_process(index, process));
    history
}

/// Gives each operation a process of its own.
pub fn without_sessions(mut history: crate::History) -> crate::History {
    (0..history.len()).for_each(|index| history.set_process(index, index as u32));
    history
}

/// A copy in which the `ordered` processes keep their order, although times are equal or were widened by `clock_error` nanoseconds.
pub fn with_ordered_ties(
    history: &crate::History,
    ordered: impl Fn(crate::ProcessId) -> bool,
    clock_error: u64,
) -> crate::History {
    let mut copy = history.clone();
    if clock_error > 0 {
        copy.take_clock_of(&ordered, clock_error);
    }
    copy.order_ties(ordered);
    copy
}

/// The same history, for a check of linearizability that follows each process even where its operations overlap.
pub fn with_process_order(mut history: crate::History) -> crate::History {
    history.clues.keeps_process_order = true;
    history
}

/// The same history with times that alone give the order of its events. `None` if operations of one process overlap.
pub fn with_separate_times(mut history: crate::History) -> Option<crate::History> {
    if history.clues.lines_break_ties {
        history.separate_ties();
    }
    history.has_ties_in_a_process().is_ok().then_some(history)
}

/// What reading the file of a history has left out or assumed.
pub fn clues(history: &crate::History) -> &Clues {
    &history.clues
}

/// Whether a field of this name may be the answer of its operation.
pub fn may_name_output(name: &str) -> bool {
    use crate::fields::Field;
    matches!(crate::fields::field(name).0, Field::Output | Field::Unknown | Field::Old | Field::New)
}

/// A copy in which the `wanted` changes answer nothing of their own.
pub fn without_answers(history: &crate::History, wanted: impl Fn(&crate::Op<'_>) -> bool) -> crate::History {
    let mut copy = history.clone();
    for op in history.ops().filter(|op| op.outcome == crate::Outcome::Ok && wanted(op)) {
        copy.set_output(op.index as usize, op.input.clone());
    }
    copy
}

/// What an operation is taken for.
#[derive(Clone, Debug)]
pub struct Rewritten {
    pub f: &'static str,
    pub key: crate::Value,
    pub input: crate::Value,
    /// It is dropped unless the operation is `ok`.
    pub output: crate::Value,
}

/// A copy in which `new` has replaced some operations. They keep their places, processes and outcomes.
pub fn rewritten(
    history: &crate::History,
    new: impl Fn(&crate::Op<'_>) -> Option<Rewritten>,
) -> crate::History {
    let mut copy = history.clone();
    for op in history.ops() {
        let (Some(Rewritten { f, key, input, output }), index) = (new(&op), op.index as usize) else {
            continue;
        };
        copy.set_function(index, f);
        copy.set_key(index, key);
        copy.set_input(index, input);
        copy.set_output(index, if op.outcome == crate::Outcome::Ok { output } else { crate::Value::Nil });
    }
    copy
}

/// The function of each operation.
pub fn function_ids(history: &crate::History) -> &[u16] {
    history.function_ids()
}

/// Whether an operation has an error.
pub fn has_errors(history: &crate::History) -> bool {
    history.has_errors()
}

/// Whether one of these functions answers anything but its argument. This is several times quicker than a pass over the operations.
pub fn has_own_answers(history: &crate::History, names: &[&str]) -> bool {
    let wanted = Vec::from_iter(history.functions().iter().map(|f| names.contains(&&**f)));
    wanted.contains(&true) && history.has_own_answers(&wanted)
}

/// Whether the file of a history said of a read that it found a row with `""`.
pub fn tells_empty_rows(history: &crate::History) -> bool {
    history.told.read_finds_empty
}
