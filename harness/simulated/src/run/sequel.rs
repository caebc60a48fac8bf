//! What an engine learns only when its cluster is ready. Runs that differ in nothing else are the same until then.

use std::io;

use crate::disk::{Answer, Ask, Question};
use crate::within::ask_disk;

/// The bytes of one answer, which must fit into the engine's buffer.
const PART: usize = 4000;

/// The rest of a run's plan, and the seed of all decisions from the moment at which the engine asks for it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DeferredPlan {
    pub plan: Vec<u8>,
    pub seed: u64,
}

/// The part of a plan with this number. It is empty after the last one.
pub(super) fn part_of(plan: &[u8], number: usize) -> Vec<u8> {
    plan.chunks(PART).nth(number).unwrap_or_default().to_vec()
}

/// Inside a simulation: the plan that was given to [`crate::internal::continue_with`].
pub fn read_sequel() -> io::Result<Vec<u8>> {
    read_parts(Ask::Sequel)
}

/// Asks for one part after the other.
pub(super) fn read_parts(ask: impl Fn(usize) -> Ask) -> io::Result<Vec<u8>> {
    let mut parts = Vec::new();
    loop {
        match ask_disk(&Question { node: 0, ask: ask(parts.len()) })? {
            Answer::Part(part) if part.is_empty() => return Ok(parts.concat()),
            Answer::Part(part) => parts.push(part),
            other => return Err(io::Error::other(format!("the simulator answered {other:?}"))),
        }
    }
}
