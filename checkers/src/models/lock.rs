//! Locks that know their holder: owner-aware, fenced, and counted (semaphore).
//!
//! The owner is the process. A crashed process keeps its locks forever, because its replacement has a
//! different ID.

use squall_history::{Op, ProcessId};

use super::{BadOp, Effect, Model, bad_op};

/// A lock that only its holder may release. Not reentrant.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnerMutex;

/// An operation of an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OwnerOp {
    /// Free before, held by this process after.
    Acquire(ProcessId),
    /// Held by this process before, free after.
    Release(ProcessId),
}

impl Model for OwnerMutex {
    type State = Option<ProcessId>;
    type Op = OwnerOp;

    fn init(&self) -> Option<ProcessId> {
        None
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<OwnerOp>, BadOp> {
        match op.f {
            "acquire" => Ok(Some(OwnerOp::Acquire(op.process))),
            "release" => Ok(Some(OwnerOp::Release(op.process))),
            _ => Err(bad_op(op, "acquire or release")),
        }
    }

    fn step(&self, holder: &Option<ProcessId>, op: &OwnerOp) -> Option<Option<ProcessId>> {
        match op {
            OwnerOp::Acquire(by) => holder.is_none().then_some(Some(*by)),
            OwnerOp::Release(by) => (*holder == Some(*by)).then_some(None),
        }
    }

    fn anywhere(&self, ops: &[&OwnerOp]) -> Option<Vec<Option<ProcessId>>> {
        let mut holders: Vec<Option<ProcessId>> = ops
            .iter()
            .map(|op| match op {
                OwnerOp::Acquire(by) | OwnerOp::Release(by) => Some(*by),
            })
            .collect();
        // Also try no holder, and a holder that is none of these processes.
        holders.extend([None, Some(ProcessId::MAX)]);
        holders.sort_unstable();
        holders.dedup();
        Some(holders)
    }

    fn pointless(&self, op: &OwnerOp, others: &[&OwnerOp]) -> bool {
        // A lock that is never released only keeps the others out, and one that is only released may as well begin free.
        let counterpart = match *op {
            OwnerOp::Acquire(by) => OwnerOp::Release(by),
            OwnerOp::Release(by) => OwnerOp::Acquire(by),
        };
        !others.contains(&&counterpart)
    }

    fn describe_state(&self, holder: &Option<ProcessId>) -> String {
        holder.map_or("free".to_owned(), |p| format!("held by process {p}"))
    }
}

/// A lock whose acquisitions return strictly increasing fencing tokens.
#[derive(Clone, Copy, Debug, Default)]
pub struct FencedMutex;

/// An operation on a fenced lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FencedOp {
    /// Free before, held by this process after; the token, if one was seen.
    Acquire(ProcessId, Option<i64>),
    /// Held by this process before, free after.
    Release(ProcessId),
}

/// The holder of a fenced lock, and a lower bound on the last token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fenced {
    /// The holder.
    pub holder: Option<ProcessId>,
    /// The last token; the least possible where it was not seen.
    pub token: i64,
}

impl Model for FencedMutex {
    type State = Fenced;
    type Op = FencedOp;

    fn init(&self) -> Fenced {
        Fenced { holder: None, token: i64::MIN }
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<FencedOp>, BadOp> {
        match (op.f, op.output.as_int()) {
            ("acquire", token) if token.is_some() || op.output.is_nil() => {
                Ok(Some(FencedOp::Acquire(op.process, token)))
            }
            ("release", _) => Ok(Some(FencedOp::Release(op.process))),
            _ => Err(bad_op(op, "acquire that returns a number, or release")),
        }
    }

    fn step(&self, state: &Fenced, op: &FencedOp) -> Option<Fenced> {
        match *op {
            FencedOp::Acquire(by, token) => {
                let token = token.unwrap_or(state.token.saturating_add(1));
                let free = state.holder.is_none() && token > state.token;
                free.then_some(Fenced { holder: Some(by), token })
            }
            FencedOp::Release(by) => {
                (state.holder == Some(by)).then_some(Fenced { holder: None, token: state.token })
            }
        }
    }

    fn anywhere(&self, ops: &[&FencedOp]) -> Option<Vec<Fenced>> {
        let owners: Vec<OwnerOp> = ops
            .iter()
            .map(|op| match op {
                FencedOp::Acquire(by, _) | FencedOp::Release(by) => OwnerOp::Acquire(*by),
            })
            .collect();
        let holders = OwnerMutex.anywhere(&owners.iter().collect::<Vec<_>>())?;
        // The smallest token is the most permissive state, so no others need to be tried.
        Some(holders.into_iter().map(|holder| Fenced { holder, token: i64::MIN }).collect())
    }

    fn pointless(&self, op: &FencedOp, others: &[&FencedOp]) -> bool {
        !others.iter().any(|other| match (*op, **other) {
            (FencedOp::Acquire(a, _), FencedOp::Release(b))
            | (FencedOp::Release(a), FencedOp::Acquire(b, _)) => a == b,
            _ => false,
        })
    }

    fn describe_state(&self, state: &Fenced) -> String {
        let held = state.holder.map_or("free".to_owned(), |p| format!("held by process {p}"));
        if state.token == i64::MIN { held } else { format!("{held}, last token {}", state.token) }
    }
}

/// A counting semaphore. `acquire` and `release` take a number of permits, 1 by default.
#[derive(Clone, Copy, Debug)]
pub struct Semaphore {
    /// The total number of permits.
    pub permits: i64,
}

/// An operation on a semaphore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SemaphoreOp {
    /// Takes this many permits, which must be available.
    Acquire(i64),
    /// Returns this many permits, which must have been taken.
    Release(i64),
}

impl Model for Semaphore {
    type State = i64;
    type Op = SemaphoreOp;

    fn init(&self) -> i64 {
        self.permits
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<SemaphoreOp>, BadOp> {
        let count = if op.input.is_nil() { Some(1) } else { op.input.as_int() };
        match (op.f, count.filter(|&n| n >= 0)) {
            ("acquire", Some(n)) => Ok(Some(SemaphoreOp::Acquire(n))),
            ("release", Some(n)) => Ok(Some(SemaphoreOp::Release(n))),
            _ => Err(bad_op(op, "acquire or release, with no value or a non-negative number")),
        }
    }

    fn step(&self, left: &i64, op: &SemaphoreOp) -> Option<i64> {
        match *op {
            SemaphoreOp::Acquire(n) => (*left >= n).then(|| left - n),
            SemaphoreOp::Release(n) => left.checked_add(n).filter(|&left| left <= self.permits),
        }
    }

    fn effect(&self, op: &SemaphoreOp) -> Effect {
        match op {
            SemaphoreOp::Acquire(0) | SemaphoreOp::Release(0) => Effect::Observes,
            _ => Effect::Any,
        }
    }

    fn anywhere(&self, _ops: &[&SemaphoreOp]) -> Option<Vec<i64>> {
        (self.permits <= 1000).then(|| (0..=self.permits).collect())
    }

    fn describe_state(&self, left: &i64) -> String {
        format!("{left} of {} permits left", self.permits)
    }
}
