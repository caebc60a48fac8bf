//! What a user should know beside a verdict, because it may not be the answer to the question that was meant.

use std::collections::BTreeMap;

use squall_checkers::internal::has_rows;
use squall_checkers::{Valid, Verdict};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::checker::By;
use super::functions::LOCK;

/// So many attempts in a row are no longer bad luck.
const REFUSALS_MIN: usize = 5;

/// Suggests `--initial` if the first read returned a value that nobody can have written by then.
pub(super) fn initial_value(history: &History, by: &By) -> Option<String> {
    let is_counter = by.functions().contains(&"add-and-get");
    // The initial value of rows is a map, which one read does not tell.
    if matches!(by, By::Workload(..))
        || !matches!(by, By::Linear(_)) && has_rows(history)
        || !(is_counter || by.functions().contains(&"write"))
    {
        return None;
    }
    let found = |op: &Op<'_>| match op.f {
        "read" => Some(op.output.clone()),
        "cas" if op.output.as_str() != Some("mismatch") => op.input.as_pair().map(|(old, _)| old.clone()),
        _ => None,
    };
    let (read, value) =
        history.ops().filter(|op| op.outcome == Outcome::Ok).find_map(|op| Some((op, found(&op)?)))?;
    let value = &value;
    let is_change = |op: &Op<'_>| op.f != "read" && op.index != read.index && op.outcome != Outcome::Fail;
    let changes = history.ops().filter(|op| op.key == read.key && is_change(op));
    // A read that starts after a completed write says nothing about the initial value.
    let explains = changes.take_while(|op| op.invoked < read.completed).any(|op| {
        let written = if op.f == "cas" { op.input.as_pair().map(|(_, new)| new) } else { Some(op.input) };
        is_counter || op.completed < read.invoked || written == Some(value)
    });
    let usual = if is_counter { Value::Int(0) } else { Value::Nil };
    let failed = history
        .ops()
        .any(|op| op.outcome == Outcome::Fail && op.invoked < read.completed && op.input == value);
    (!explains && !failed && *value != usual).then(|| {
        format!(
            "the first {} found {value}, which nobody had written: if it was there from the beginning, pass \
             --initial '{value}'",
            read.f
        )
    })
}

/// Says so if the initial value may be what the store returns for a missing row: it is read after a delete, and null never is.
pub(super) fn initial_after_delete(history: &History, initial: &Value) -> Option<String> {
    if initial.is_nil() || initial.as_map().is_some() {
        return None;
    }
    let named = |wanted: &'static str| {
        let ids =
            Vec::from_iter(history.functions().iter().map(|f| usual_name(&plain_name(f)) == Some(wanted)));
        history.ops().filter(move |op| ids[usize::from(op.f_id)] && op.outcome != Outcome::Fail)
    };
    let first = named("delete").next()?;
    let reads = || named("read").filter(|op| op.outcome == Outcome::Ok);
    let read = reads().find(|op| op.output == initial && op.completed > first.invoked)?;
    reads().all(|op| !op.output.is_nil()).then(|| {
        format!(
            "operation #{} reads the initial value {initial} after a delete, and no read returns null. If that value stands for a \
             missing row, pass --absent '{initial}'; if not, --absent null",
            read.index
        )
    })
}

/// Every model allows a lock to refuse, so one that refuses for ever passes.
pub(super) fn free_lock(history: &History, by: &By) -> Option<String> {
    // For each lock, how often it may be held, and the attempts that have failed since it is certainly free.
    let mut locks: BTreeMap<&Value, (i64, u32, Vec<u32>)> = BTreeMap::new();
    for op in history.ops().filter(|_| by.functions().starts_with(LOCK)) {
        let (held, since, refused) = locks.entry(op.key).or_default();
        match (op.f, op.outcome) {
            ("acquire", Outcome::Fail) if *held <= 0 && op.invoked >= *since => refused.push(op.index),
            ("acquire", Outcome::Ok | Outcome::Info) => (*held, *refused) = (*held + 1, Vec::new()),
            ("release", Outcome::Ok) => (*held, *since) = (*held - 1, op.completed),
            _ => {}
        }
    }
    let refused =
        locks.into_values().map(|(.., refused)| refused).find(|refused| refused.len() >= REFUSALS_MIN)?;
    Some(format!(
        "the lock is free from operation #{} on, but all {} attempts to get it failed",
        refused[0],
        refused.len()
    ))
}

/// `read-your-writes` alone lets a process read a write that it has itself replaced.
pub(super) fn own_older_write(by: &By, judge: impl FnOnce(&By) -> Verdict) -> Option<String> {
    let (By::Any(Some(model), initial) | By::Transactions(_, model, initial)) = by else { return None };
    let stronger = By::find(None, Some("session-guarantees"), initial.clone()).ok()?;
    (model.name == "read-your-writes" && judge(&stronger).valid == Valid::No).then(|| {
        "`session-guarantees` is violated; `read-your-writes` alone allows, for example, a read of what the process has itself \
         overwritten or deleted"
            .to_owned()
    })
}
