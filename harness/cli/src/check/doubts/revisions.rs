//! Revisions that may not be those of their keys.

use std::collections::{HashMap, HashSet};

use squall_history::internal::unanswered;
use squall_history::{History, Op, Outcome, plain_name, usual_name};

use super::Doubt;
use crate::check::answers::Origins;

/// A key that is missing has the revision 0 in etcd, also after a delete.
pub(super) fn unversioned_misses(history: &History) -> Option<Doubt> {
    let is_zero = |index: &usize| history.meta(*index).is_some_and(|meta| meta.revision == Some(0));
    let misses = history.ops().filter(|op| {
        op.outcome == Outcome::Ok
            && (op.f == "read" && op.output.is_nil()
                || op.f == "cas" && op.output.as_str() == Some("mismatch"))
    });
    let misses = Vec::from_iter(misses.map(|op| op.index as usize).filter(is_zero));
    let first = misses.first()?;
    Some(Doubt {
        other: unanswered(history, &misses),
        advice: format!(
            "operation #{first} finds no row or another value, and has the revision 0. If that stands for no revision, leave it out"
        ),
    })
}

/// A delete that finds no row may keep the revision, as in etcd.
pub(super) fn idle_deletes(history: &History, origins: &Origins) -> Option<Doubt> {
    let is_delete = origins.those(|f| usual_name(&plain_name(f)) == Some("delete"));
    let revision = |op: &Op<'_>| Some((op.key.clone(), history.meta(op.index as usize)?.revision?));
    let deletes = || history.ops().filter(|op| op.outcome == Outcome::Ok && is_delete(op));
    let mut seen = HashSet::new();
    let repeated: HashSet<_> =
        deletes().filter_map(|op| revision(&op)).filter(|it| !seen.insert(it.clone())).collect();
    let idle = Vec::from_iter(
        deletes()
            .filter(|op| revision(op).is_some_and(|it| repeated.contains(&it)))
            .map(|op| op.index as usize),
    );
    let first = idle.first()?;
    Some(Doubt {
        other: unanswered(history, &idle),
        advice: format!(
            "operation #{first} and another delete have the same revision. If a delete of a missing key makes none, record it as a read of \
             null; otherwise as a write of null"
        ),
    })
}

/// Every answer of etcd also has the revision of the whole store.
pub(super) fn of_the_store(history: &History) -> Option<Doubt> {
    let revision = |op: &Op<'_>| history.meta(op.index as usize)?.revision;
    let (reads, changes): (Vec<_>, Vec<_>) = history
        .ops()
        .filter(|op| op.outcome == Outcome::Ok)
        .partition(|op| op.f == "read" || op.output.as_str() == Some("mismatch"));
    let mut makers = HashMap::new();
    let is_global =
        changes.iter().all(|op| revision(op).is_none_or(|it| makers.insert(it, op.key).is_none()));
    let is_foreign =
        |op: &&Op<'_>| revision(op).and_then(|it| makers.get(&it)).is_some_and(|key| *key != op.key);
    let first = reads.iter().find(is_foreign).filter(|_| is_global)?;
    Some(Doubt {
        other: unanswered(history, &Vec::from_iter(reads.iter().map(|op| op.index as usize))),
        advice: format!(
            "operation #{} has the revision of a change of another key. Record the revision of its own key (etcd's \
             `mod_revision`), or pass --model cas-register",
            first.index
        ),
    })
}
