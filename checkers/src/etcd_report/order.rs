//! Compares revisions, compactions and leases with real time.

use super::anomaly;
use super::files::{Answer, Operation, Request, StepType};
use crate::Anomaly;

/// For each number, the operation that ended first among those with at least this number.
pub(super) struct Deadlines<'a>(Vec<(i64, &'a Operation)>);

impl<'a> Deadlines<'a> {
    /// Numbers operations by the revision that the store had certainly reached when they ended.
    pub fn new(operations: &'a [Operation]) -> Self {
        Deadlines::by(operations, |op| op.revision().or_else(|| compacted(op)))
    }

    fn by(operations: &'a [Operation], number: impl Fn(&Operation) -> Option<i64>) -> Self {
        let mut firsts: Vec<(i64, &Operation)> =
            operations.iter().filter_map(|op| Some((number(op)?, op))).collect();
        firsts.sort_by_key(|(number, _)| *number);
        for i in (1..firsts.len()).rev() {
            if firsts[i].1.end < firsts[i - 1].1.end {
                firsts[i - 1].1 = firsts[i].1;
            }
        }
        Deadlines(firsts)
    }

    /// An operation with at least this number that ended before `op` began.
    pub fn before(&self, number: i64, op: &Operation) -> Option<&'a Operation> {
        let (_, first) = self.0.get(self.0.partition_point(|(n, _)| *n < number))?;
        (first.end < op.call).then_some(*first)
    }

    /// The highest number.
    pub fn highest(&self) -> Option<i64> {
        self.0.last().map(|(number, _)| *number)
    }
}

/// The revision of a successful compaction.
fn compacted(op: &Operation) -> Option<i64> {
    match (&op.request, &op.answer) {
        (Request::Compact(revision), Answer::Done) => Some(*revision),
        _ => None,
    }
}

/// The first answer that contradicts an operation which had ended before.
pub(super) fn violation(operations: &[Operation], revisions: &Deadlines<'_>) -> Option<Anomaly> {
    let compactions = Deadlines::by(operations, compacted);
    let revocations: Vec<&Operation> = operations
        .iter()
        .filter(|op| matches!((&op.request, &op.answer), (Request::Revoke(_), Answer::Lease(_))))
        .collect();
    let found = operations.iter().filter_map(|op| {
        let (shape, text) = stale_revision(op, revisions)
            .or_else(|| wrong_about_compaction(op, operations, revisions, &compactions))
            .or_else(|| uses_revoked_lease(op, &revocations))?;
        Some((op.end, shape, text))
    });
    found.min().map(|(_, shape, text)| anomaly("nonlinearizable", shape, text))
}

type Misorder = Option<(&'static str, String)>;

fn stale_revision(op: &Operation, revisions: &Deadlines<'_>) -> Misorder {
    let revision = op.revision()?;
    if matches!(&op.request, Request::Range(range) if range.revision > revision) {
        return Some((
            "future-read",
            format!("{op} succeeded, but the store was only at revision {revision}"),
        ));
    }
    // A write creates its revision, so nobody can have seen that before.
    let earlier = revisions.before(revision.saturating_add(i64::from(!op.wrote())), op)?;
    let seen = earlier.revision().or_else(|| compacted(earlier))?;
    let text =
        format!("{op} returned revision {revision}, but {earlier} had shown revision {seen} before it began");
    Some(("stale-revision", text))
}

fn wrong_about_compaction(
    op: &Operation,
    operations: &[Operation],
    revisions: &Deadlines<'_>,
    compactions: &Deadlines<'_>,
) -> Misorder {
    let text = match (&op.request, &op.answer) {
        (Request::Range(range), Answer::Range(..)) if range.revision > 0 => {
            format!("{op} succeeded after {}", compactions.before(range.revision.saturating_add(1), op)?)
        }
        (Request::Compact(revision), Answer::Done) => {
            format!("{op} succeeded after {}", compactions.before(*revision, op)?)
        }
        (Request::Compact(revision), Answer::FutureRevision) => {
            format!("{op} was refused as a future revision after {}", revisions.before(*revision, op)?)
        }
        (Request::Compact(revision), Answer::AlreadyCompacted) if *revision >= 0 => {
            let explains = |other: &Operation| {
                matches!((&other.request, &other.answer), (Request::Compact(r), Answer::Done | Answer::Unknown) if r >= revision)
                    && other.call <= op.end
            };
            if operations.iter().any(explains) {
                return None;
            }
            format!("{op} was refused as already compacted, but nobody had compacted that revision")
        }
        _ => return None,
    };
    Some(("compaction", text))
}

fn uses_revoked_lease(op: &Operation, revocations: &[&Operation]) -> Misorder {
    let leases = op.steps().filter(|(step, _)| step.r#type == StepType::Put).map(|(step, _)| step.put.lease);
    let revocation = leases.filter(|&lease| lease != 0).find_map(|lease| {
        revocations
            .iter()
            .find(|other| other.request == Request::Revoke(lease) && other.revision() < op.revision())
    })?;
    Some(("revoked-lease", format!("{op} attached a key to a lease after {revocation}")))
}
