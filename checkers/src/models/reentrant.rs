//! A lock that its holder may acquire again, and that is free after as many releases.

use squall_history::{Op, ProcessId};

use super::{BadOp, Model, OwnerMutex, OwnerOp};

/// A reentrant lock that only its holder may release.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReentrantMutex;

impl Model for ReentrantMutex {
    /// The holder, and how often it has acquired the lock.
    type State = Option<(ProcessId, u32)>;
    type Op = OwnerOp;

    fn init(&self) -> Self::State {
        None
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<OwnerOp>, BadOp> {
        OwnerMutex.project(op)
    }

    fn step(&self, held: &Self::State, op: &OwnerOp) -> Option<Self::State> {
        match (*op, *held) {
            (OwnerOp::Acquire(by), None) => Some(Some((by, 1))),
            (OwnerOp::Acquire(by), Some((holder, times))) if by == holder => Some(Some((by, times + 1))),
            (OwnerOp::Release(by), Some((holder, times))) if by == holder => {
                Some((times > 1).then(|| (by, times - 1)))
            }
            _ => None,
        }
    }

    fn anywhere(&self, ops: &[&OwnerOp]) -> Option<Vec<Self::State>> {
        // Whoever holds it more often than it releases it here holds it throughout.
        let releases = |by| ops.iter().filter(|op| ***op == OwnerOp::Release(by)).count() as u32;
        let holders = OwnerMutex.anywhere(ops)?.into_iter().flatten();
        Some(
            holders
                .flat_map(|by| (1..=releases(by) + 1).map(move |times| Some((by, times))))
                .chain([None])
                .collect(),
        )
    }

    fn pointless(&self, op: &OwnerOp, others: &[&OwnerOp]) -> bool {
        OwnerMutex.pointless(op, others)
    }

    fn describe_state(&self, held: &Self::State) -> String {
        match held {
            Some((holder, times @ 2..)) => format!("held {times} times by process {holder}"),
            _ => OwnerMutex.describe_state(&held.map(|(holder, _)| holder)),
        }
    }
}
