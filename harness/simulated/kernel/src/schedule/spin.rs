//! Preemption of threads that spin without system calls.
//!
//! The harness interrupts a thread that has made no call for some real time, and the shim single-steps it. That moment
//! differs from run to run, so it must have no effect, unless the thread goes through a cycle of identical states. Such a
//! thread would stay in the cycle for ever. It is stalled at one fixed state of the cycle, which is the same in every run.

use super::decode::Instruction;
use super::stepping::{Position, Stepped};
use crate::Kernel;

/// Instructions that are looked at. A cycle must repeat `REPEATS` times within them.
const STEPS: usize = 192;
const REPEATS: usize = 3;
/// The first stall of a spinning thread. Each further one is twice as long, up to `DOUBLINGS` times.
const STALL: u64 = 100_000;
const DOUBLINGS: u8 = 8;

/// Digests of the states that the probed thread went through.
#[repr(C)]
#[derive(Debug)]
pub(super) struct Probe {
    len: usize,
    states: [u64; STEPS],
}

impl Probe {
    pub const ZERO: Probe = Probe { len: 0, states: [0; STEPS] };

    /// Whether the latest states repeat a cycle, and the last is the one with the least digest.
    fn is_at_start_of_cycle(&self) -> bool {
        let states = &self.states[..self.len];
        (1..=states.len() / REPEATS).any(|period| {
            let recent = &states[states.len() - REPEATS * period..];
            recent[period..] == recent[..recent.len() - period] && recent.iter().min() == states.last()
        })
    }
}

impl Kernel {
    /// Begins to check whether the running thread spins. False if it is being single-stepped already.
    pub fn begins_probe(&mut self) -> bool {
        if self.is_stepped() {
            return false;
        }
        self.scheduler.probe.len = 0;
        self.marks(self.current as usize).probed = true;
        true
    }

    pub(super) fn probe_step(&mut self, at: &Position<'_>, instruction: Instruction) -> Stepped {
        let probe = &mut self.scheduler.probe;
        if probe.len == STEPS || matches!(instruction, Instruction::Count(_) | Instruction::Repeated) {
            return Stepped::Release;
        }
        let digest = |from: u64, registers: &[u64]| {
            registers.iter().fold(from, |digest, register| {
                let digest = (digest ^ register).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                digest ^ digest >> 29
            })
        };
        let (general, vectors) = (digest(digest(0, &[at.rip, at.flags]), &at.general), digest(0, at.vectors));
        // The general registers decide the order of states, because the saved vector state has undefined padding.
        probe.states[probe.len] = general << 32 | vectors >> 32;
        probe.len += 1;
        if !probe.is_at_start_of_cycle() {
            return Stepped::Continue;
        }
        // The thread stays probed, so that it needs no new interruption if it still spins after the stall.
        probe.len = 0;
        let marks = self.marks(self.current as usize);
        let length = STALL << marks.spins;
        marks.spins = (marks.spins + 1).min(DOUBLINGS);
        self.stall(self.current as usize, self.now + length, 0);
        Stepped::Preempt
    }

    /// The running thread continues after [`Stepped::Preempt`]. Other threads may have been probed meanwhile.
    pub fn preemption_ends(&mut self) {
        self.scheduler.probe.len = 0;
    }
}
