//! A change of plan that the engine learns in the middle of a run. Until then the run is the same as one without it.
//!
//! The engine asks at each tick of its main phase, also where nothing is amended, because the question is part of the run.

use std::io;

use super::sequel::read_parts;
use crate::disk::Ask;

/// What the engine is told, and when.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PlanChange {
    pub tick: u64,
    pub plan: Vec<u8>,
}

/// Inside a simulation: the plan that was given to [`crate::internal::amend`] for this tick, or nothing.
pub fn read_amendment(tick: u64) -> io::Result<Vec<u8>> {
    read_parts(|part| Ask::Amendment { tick, part })
}
