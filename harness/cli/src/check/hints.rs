//! What a user should know beside a verdict, because it may not be the answer to the question that was meant.

use std::collections::{BTreeMap, HashSet};

use squall_checkers::internal::has_rows;
use squall_checkers::{Valid, Verdict};
use squall_history::import::Held;
use squall_history::internal::{absent_value, clues, tells_missing_rows};
use squall_history::{History, Meta, Op, Outcome, Value, plain_name, usual_name};

use super::checker::By;
use super::functions::{LOCK, REGISTER, tells_of_rows};

/// So many attempts in a row are no longer bad luck.
const REFUSALS_MIN: usize = 5;

/// For a violation that is a bug in one store, and the meaning of a range in another.
pub(super) const UPPER_BOUNDS: &str = "the history would be valid if ranges included their upper bounds; \
     if the store promises that, record them as `through`";

/// Suggests `--initial` if the first read returned a value that nobody can have written by then.
pub(super) fn initial_value(history: &History, by: &By) -> Option<String> {
    if by.model() == "semaphore" {
        return Some("a semaphore has one permit, unless --initial gives their number".to_owned());
    }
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
    // The value may have leaked from a write that failed, or from another key.
    let has_leaked = history.ops().any(|op| {
        let is_elsewhere = !is_counter && op.key != read.key && op.f == "write" && *value != Value::Int(0);
        (op.outcome == Outcome::Fail || is_elsewhere) && op.invoked < read.completed && op.input == value
    });
    let is_default = !is_counter && (matches!(value, Value::Int(-1..=0)) || value.as_str() == Some(""));
    let of_missing = if is_default {
        format!("; if it stands for a missing row, --absent='{value}'")
    } else {
        String::new()
    };
    (!explains && !has_leaked && *value != usual).then(|| {
        format!(
            "the first {} found {value}, which nobody had written: if it was there from the beginning, pass \
             --initial '{value}'{of_missing}",
            read.f
        )
    })
}

/// Whether the initial value stands for a missing row: the file has it for one, or it is a default of a typed language, reads say
/// that they found no row, and no operation finds that value.
pub(super) fn is_absent(history: &History, initial: &Value) -> bool {
    let is_default = *initial == Value::Int(0) || initial.as_str() == Some("");
    let has_it = |op: Op<'_>| {
        op.output == initial
            || op.input == initial
            || op.input.as_pair().is_some_and(|(old, _)| old == initial)
    };
    let is_of_register = || history.functions().iter().all(|f| usual_name(&plain_name(f)) != Some("add"));
    match absent_value(history) {
        Some(absent) => absent == initial,
        None => {
            is_default
                && tells_missing_rows(history)
                && is_of_register()
                && !named(history, &["read", "write", "cas"]).any(has_it)
        }
    }
}

/// The operations of these functions, in any spelling, that may have taken effect.
fn named<'a>(history: &'a History, wanted: &[&str]) -> impl Iterator<Item = Op<'a>> + use<'a> {
    let is_wanted = |f: &str| usual_name(&plain_name(f)).is_some_and(|name| wanted.contains(&name));
    let ids = Vec::from_iter(history.functions().iter().map(|f| is_wanted(f)));
    let all = history.ops().take(if ids.contains(&true) { usize::MAX } else { 0 });
    all.filter(move |op| ids[usize::from(op.f_id)] && op.outcome != Outcome::Fail)
}

/// Says so if the initial value may be what the store has for a missing row: it is read after a delete of its key, and null never
/// is; or a key is not found before anybody has changed it.
pub(super) fn initial_may_be_absent(history: &History, initial: &Value) -> Option<String> {
    if initial.is_nil() || initial.as_map().is_some() || absent_value(history).is_some() {
        return None;
    }
    let first = |wanted: &[&str], rank: fn(&Op<'_>) -> u32| {
        let mut ranks: BTreeMap<&Value, u32> = BTreeMap::new();
        for op in named(history, wanted) {
            ranks.entry(op.key).and_modify(|least| *least = rank(&op).min(*least)).or_insert(rank(&op));
        }
        ranks
    };
    let reads = || named(history, &["read"]).filter(|op| op.outcome == Outcome::Ok);
    let what = if tells_missing_rows(history) {
        let changed = first(&["write", "cas", "delete"], |op| op.completed);
        let read = reads()
            .find(|op| op.output.is_nil() && changed.get(op.key).is_none_or(|&end| op.invoked < end))?;
        format!(
            "operation #{} finds no row, although its key should have the initial value {initial}. If it came before the \
             set-up, pass --status 'ITS ERROR=fail'",
            read.index
        )
    } else {
        let deleted = Some(first(&["delete"], |op| op.invoked)).filter(|keys| !keys.is_empty())?;
        let read = reads().find(|op| {
            op.output == initial && deleted.get(op.key).is_some_and(|&start| op.completed > start)
        });
        let read = read.filter(|_| reads().all(|op| !op.output.is_nil()))?;
        format!(
            "operation #{} reads the initial value {initial} after a delete, and no read returns null",
            read.index
        )
    };
    Some(format!(
        "{what}. If that value stands for a missing row, pass --absent '{initial}'; if not, --absent null"
    ))
}

/// Names the functions that an ordered map lacks.
pub(super) fn other_functions(history: &History, by: &By) -> Option<String> {
    let is_known = |f: &str| {
        by.functions().contains(&f) || matches!(f, "insert" | "init") || usual_name(&plain_name(f)).is_some()
    };
    let other = history.functions().iter().find(|f| by.model() == "ordered-map" && !is_known(f))?;
    Some(format!(
        "`{other}` is no function of a map; pass --function {other}=NAME, such as write, put-if-absent, put-if-present, scan, delete-range or txn"
    ))
}

/// Any function may name a transaction, so one that only answers `[]` would pass for one without steps.
pub(super) fn stepless_function(history: &History, by: &By) -> Option<String> {
    let is_foreign = |f: &str| {
        !by.functions().contains(&f)
            && !["txn", "insert", "init"].contains(&f)
            && usual_name(&plain_name(f)).is_none()
    };
    history.functions().iter().find(|f| {
        matches!(by, By::Any(..) | By::Transactions(..)) && history.run.is_none() && is_foreign(f)
    })?;
    let op = history.ops().find(|op| {
        op.output.as_list() == Some(&[])
            && op.input != op.output
            && is_foreign(op.f)
            && super::infer::micro_names(op).next().is_none()
    })?;
    Some(format!(
        "`{f}` is no function of a map, and operation #{} has no steps; pass --function {f}=NAME, such as write or scan",
        op.index,
        f = op.f
    ))
}

/// Says what a model that the user has not chosen allows.
pub(super) fn weak_default(by: &By) -> Option<String> {
    let text = match (by.model(), by.consistency()) {
        ("rw-register", "causal") => {
            "causal consistency allows stale reads and lost updates; pass --consistency if the store promises more"
        }
        ("queue" | "total-queue", _) => {
            "the order of the elements is not checked; pass --model fifo-queue if the queue promises it"
        }
        _ => return None,
    };
    Some(text.to_owned())
}

/// Says so if a model of registers is asked to judge what a delete or an update has found.
pub(super) fn needs_rows(history: &History, by: &By) -> Option<String> {
    let is_of_registers = matches!(by, By::Linear(_)) && by.functions().starts_with(REGISTER);
    // An update of an existing row has become a transaction that deletes it first.
    let deletes_first =
        |op: &Op<'_>| op.f == "txn" && super::doubts::steps(op).first().is_some_and(|it| it.0 == "delete");
    if is_of_registers
        && history.function("txn").is_some()
        && let Some(update) = history.ops().find(deletes_first)
    {
        return Some(format!(
            "operation #{} updates or deletes an existing row, which a register cannot judge; pass --model ordered-map",
            update.index
        ));
    }
    let has_deletes = history
        .functions()
        .iter()
        .any(|f| usual_name(&plain_name(f)).is_some_and(|f| f.starts_with("delete")));
    let delete = (is_of_registers && has_deletes).then(|| history.ops().find(tells_of_rows))??;
    Some(format!(
        "operation #{}, `{}`, answers what it found, which a register cannot judge; pass --model ordered-map",
        delete.index, delete.f
    ))
}

/// Says so if a read or a write acts on several keys, which would otherwise be taken for one more object.
pub(super) fn several_keys(history: &History) -> Option<String> {
    history
        .keys()
        .iter()
        .find(|key| matches!(key, Value::Nil | Value::List(_) | Value::Map(_)))
        .filter(|_| history.run.is_none())?;
    let keys: HashSet<&Value> = history.keys().iter().filter(|key| !key.is_nil()).collect();
    let changed: HashSet<&Value> = named(history, &["write", "cas"]).map(|op| op.key).collect();
    let names_key = |value: &Value| {
        let in_list = value
            .as_list()
            .unwrap_or_default()
            .iter()
            .flat_map(|item| item.as_list().unwrap_or(std::slice::from_ref(item)));
        in_list
            .chain(value.as_map().unwrap_or_default().iter().map(|(name, _)| name))
            .any(|part| keys.contains(part))
    };
    let op = named(history, &["read", "write", "delete"]).find(|op| match op.key {
        Value::Nil => names_key(op.input) && super::infer::micro_names(op).next().is_none(),
        key => key.as_list().is_some() && !changed.contains(key) && names_key(key),
    })?;
    Some(format!(
        "operation #{}, `{}`, seems to act on several keys: {}. Record it as a `txn` with steps such as [\"r\", KEY, VALUE] and [\"w\", KEY, \
         VALUE], or as one operation for each key if it is not atomic",
        op.index,
        op.f,
        if op.key.is_nil() { op.input } else { op.key }
    ))
}

/// Says so if rows are listed, but no write has a value, as in a sorted set. Each write would be a delete.
pub(super) fn rows_without_values(history: &History) -> Option<String> {
    let name = |f: &str| usual_name(&plain_name(f)).map_or_else(|| plain_name(f), str::to_owned);
    let names = Vec::from_iter(history.functions().iter().map(|f| name(f)));
    names
        .iter()
        .find(|f| matches!(f.as_str(), "scan" | "delete" | "delete-range"))
        .filter(|_| history.is_keyed())?;
    let writes = || {
        history.ops().filter(|op| matches!(&*names[usize::from(op.f_id)], "write" | "insert" | "cas" | "txn"))
    };
    let first = writes().next().filter(|_| {
        writes().all(|op| op.input.is_nil() || op.input.as_pair() == Some((&Value::Nil, &Value::Nil)))
    })?;
    Some(format!(
        "operation #{}, `{}`, has no value, and a row needs one; for a set of keys, record \"input\": true",
        first.index, first.f
    ))
}

/// Says so if the key and the value of operations are not where squall has looked for them, so that the verdict means nothing.
pub(super) fn misplaced_argument(history: &History, by: &By, valid: Valid) -> Option<String> {
    let is_of_set = matches!(by, By::Linear(_)) && by.functions().contains(&"remove");
    let changes = || history.ops().filter(|op| matches!(op.f, "write" | "put" | "add" | "remove"));
    if let Some(op) =
        is_of_set.then(|| changes().find(|op| op.input.is_nil() && op.outcome != Outcome::Fail)).flatten()
    {
        return Some(format!(
            "operation #{}, `{}`, has no element; put it in `value`, or pass --field key=value if `key` has it",
            op.index, op.f
        ));
    }
    let is_composite = |value: &Value| value.as_list().is_some() || value.as_map().is_some();
    // Jepsen's own checker of sets takes such elements as they stand.
    let is_literal =
        history.run.is_some() || matches!(by, By::Workload(..)) && history.nil_reads_may_be_unknown;
    let change = (valid == Valid::No && !is_literal).then(|| changes().next())??;
    let reads = || history.ops().filter(|op| matches!(op.f, "read" | "get") && op.outcome == Outcome::Ok);
    let seen = || {
        reads().flat_map(|op| {
            op.output.as_list().filter(|_| change.f == "add").unwrap_or(std::slice::from_ref(op.output))
        })
    };
    let shows_other_form =
        seen().any(|value| !value.is_nil()) || reads().any(|op| !op.input.is_nil() && op.input != op.output);
    (changes().all(|op| is_composite(op.input)) && !seen().any(is_composite) && shows_other_form).then(|| {
        format!(
            "operation #{}, `{}`, has the argument {}, but no read returns anything of that form. If these are the arguments of the call, \
             record them as the fields `key` and `value`",
            change.index, change.f, change.input
        )
    })
}

/// A map has no order, so a store that ignores `reverse` can pass.
pub(super) fn unjudged_order(history: &History) -> Option<String> {
    let is_reverse =
        |op: &Op<'_>| op.input.as_map().unwrap_or_default().contains(&("reverse".into(), true.into()));
    let scan = named(history, &["scan"])
        .find(|op| is_reverse(op) && op.output.as_map().is_some_and(|rows| rows.len() > 1))?;
    Some(format!(
        "the reverse scan #{} answers a map, which has no order; record its rows as a list of [key, value]",
        scan.index
    ))
}

/// Every model allows a lock to refuse, so one that refuses for ever passes.
pub(super) fn free_lock(history: &History, by: &By) -> Option<String> {
    // For each lock, how often it may be held, and the attempts that have failed since it is certainly free.
    let mut locks: BTreeMap<&Value, (i64, u32, Vec<u32>)> = BTreeMap::new();
    for op in (by.functions().starts_with(LOCK) && history.ops().any(|op| op.outcome == Outcome::Fail))
        .then(|| history.ops())?
    {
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

/// Without its revisions, `versioned-register` would only check the values.
pub(super) fn lacks_revisions(history: &History, by: &By) -> Option<String> {
    let metas = || {
        history.ops().filter(|op| op.outcome == Outcome::Ok).filter_map(|op| history.meta(op.index as usize))
    };
    let is_unread = |meta: &Meta| meta.more.get("revision").is_some_and(|it| !it.is_null());
    let are_read = || metas().any(|meta| meta.revision.is_some()) && !metas().any(is_unread);
    (by.model() == "versioned-register" && !are_read()).then(|| {
        "`versioned-register` needs revisions as integers, in a field `commit_ts` or as `revision` in `meta`. For another field, pass \
         --field NAME=commit_ts; to check only the values, pass --model cas-register"
            .to_owned()
    })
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

/// Names a cell that is read as a text although it looks like a structure. That explains many errors.
pub(super) fn unparsed_cell(history: &Held) -> Option<String> {
    let Held::General(history) = history else { return None };
    Some(format!(
        "a cell such as {} is read as a text; if it is a structure, write it as JSON",
        clues(history).unparsed.as_ref()?
    ))
}
