//! Skipped versions that may be the conditions of their changes, as in ZooKeeper's `set(path, value, version)`.

use std::collections::HashSet;

use squall_history::internal::{KEPT, clues, failed, names_outage};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::{Other, Read, VIOLATION, at_most_one};
use crate::args::Renames;
use crate::check::doubts::{SYSTEMATIC, error, is_of_jepsen};

pub(super) fn fields(history: &History, renames: &Renames) -> Vec<String> {
    let is_version = |name: &&String| {
        matches!(&*plain_name(name), "version" | "revision") && !renames.ignored_fields.contains(name)
    };
    clues(history).skipped.iter().filter(is_version).filter(|_| !is_of_jepsen(history)).cloned().collect()
}

/// The readings in which a delete or a `cas` says no because of its version. One that reads have too is more likely that of the store.
pub(super) fn others<'a>(history: &History, renames: &'a Renames) -> Vec<Other<'a>> {
    let other = |name: String| {
        let keeping = renames.with_notation(renames.notation.with_field(&name, KEPT)?);
        let advice = format!(
            "if its field `{name}` is the condition of a delete, record that as a `cas` to null from the value that was read with it; if not, \
             pass --ignore-field {name}"
        );
        let histories = at_most_one(move |read| {
            let history = read(&keeping, 0)?;
            let versioned = || {
                history
                    .ops()
                    .filter(|op| history.meta(op.index as usize).is_some_and(|it| it.more.contains_key(KEPT)))
            };
            let says_no =
                |op: &Op<'_>| *op.output == Value::Bool(false) || op.output.as_str() == Some("mismatch");
            let is = |op: &Op<'_>, names: &[&str]| {
                usual_name(&plain_name(op.f)).is_some_and(|f| names.contains(&f))
            };
            let declined = Vec::from_iter(
                versioned()
                    .filter(|op| says_no(op) && is(op, &["delete", "cas"]))
                    .map(|op| op.index as usize),
            );
            let is_of_store = name != "version" && versioned().any(|op| is(&op, &["read"]));
            (!declined.is_empty() && !is_of_store).then(|| failed(&history, &declined))
        });
        Some(Other { doubts: VIOLATION, histories, advice })
    };
    fields(history, renames).into_iter().filter_map(other).collect()
}

/// Asks about a version that its changes cannot have made: refused ones have it too, or two writes of a row have the same.
pub(super) fn as_condition(name: &str, renames: &Renames, read: Read<'_>) -> Option<String> {
    let history = &read(&renames.with_notation(renames.notation.with_field(name, KEPT)?), 0)?;
    let version =
        |op: &Op<'_>| history.meta(op.index as usize)?.more.get(KEPT)?.as_i64().filter(|it| *it > 0);
    let calls = |f: &'static str| history.ops().filter(move |op| usual_name(&plain_name(op.f)) == Some(f));
    // A constant is the version of a program or a format.
    HashSet::<i64>::from_iter(calls("write").filter_map(|op| version(&op))).iter().nth(SYSTEMATIC - 1)?;
    let is_refused = |op: &Op<'_>| {
        op.outcome != Outcome::Ok
            && error(history, op).map_or(op.outcome == Outcome::Fail, |it| !names_outage(it))
    };
    let refused = calls("write").filter(|op| is_refused(op) && version(op).is_some()).nth(SYSTEMATIC - 1);
    // The versions of a deleted row may begin again.
    let (deleted, mut used) = (HashSet::<_>::from_iter(calls("delete").map(|op| op.key)), HashSet::new());
    let mut written = calls("write").filter(|op| op.outcome == Outcome::Ok && !deleted.contains(op.key));
    let example =
        refused.or_else(|| written.find(|op| version(op).is_some_and(|it| !used.insert((op.key, it)))))?;
    Some(format!(
        "the field `{name}` of operation #{} may be its condition, which squall would not judge. If so, record it as a `cas` from the value \
         that was read with that version; if it is the version that was made, pass --field {name}=commit_ts --model versioned-register; \
         to judge only the values, pass --ignore-field {name}",
        example.index
    ))
}
