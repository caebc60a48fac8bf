//! Preemption of threads that spin without system calls.
//!
//! The harness interrupts a thread that has made no call for some real time, and the shim single-steps it. That moment
//! differs from run to run, so it must have no effect, unless the thread goes through a cycle of identical states. Such a
//! thread would stay in the cycle for ever. It is stalled at one fixed state of the cycle, which is the same in every run.
//!
//! Atomic counters that the loop increments and never reads are not part of the state. Their values depend on real time.
//!
//! A loop whose state keeps changing has no such cycle, unless `select` gives it one. As a last resort it is preempted
//! wherever it is, and the run may not repeat.

use super::select::{Generator, Sighting};
use super::stepping::Stepped;
use crate::arch::{Instruction, Registers};
use crate::points::is_readable;
use crate::{Kernel, Program};

/// Instructions that are looked at. A cycle must repeat `REPEATS` times within them. Each step is slow, so only a thread
/// that has been probed several times since its last call gets more than `STEPS_MIN`.
const STEPS_MIN: usize = 192;
const STEPS_MAX: usize = 32 * STEPS_MIN;
const REPEATS: usize = 3;
/// The first stall of a spinning thread, for each `STALL_STEPS` of its cycle: long cycles are slow to check. Each further
/// stall is twice as long, up to `DOUBLINGS` times and `STALL_MAX`.
const STALL: u64 = 100_000;
const STALL_STEPS: usize = 16;
const DOUBLINGS: u8 = 8;
const STALL_MAX: u64 = STALL << DOUBLINGS;
/// The stall of a thread that is preempted outside a cycle: about the real time between two interruptions.
const FORCED_STALL: u64 = 40_000_000;
/// The parity and adjust flags of x86-64, which change with each increment of a counter.
const COUNTER_FLAGS: u64 = 0x14;

/// Digests of the states that the probed thread went through.
#[repr(C)]
#[derive(Debug)]
pub(super) struct Probe {
    len: usize,
    states: [u64; STEPS_MAX],
    /// The most steps of this probe.
    limit: usize,
    /// The longest cycle so far. A program that has spun in it probably does so again.
    longest: usize,
    /// The step of this probe with the latest increment of a counter that is not part of the state, from 1.
    tallied: usize,
    /// Whether any cycle had such a counter.
    pub counted: bool,
    /// The probes since a system call was last made, and the number of that call.
    attempts: (usize, u64),
    sighting: Sighting,
}

impl Probe {
    pub const ZERO: Probe = Probe {
        len: 0,
        states: [0; STEPS_MAX],
        limit: 0,
        longest: 0,
        tallied: 0,
        counted: false,
        attempts: (0, 0),
        sighting: Sighting::NONE,
    };

    /// The length of the cycle that the latest states repeat, if the last is the one with the least digest.
    fn cycle_at_its_start(&self) -> Option<usize> {
        let states = &self.states[..self.len];
        let recurs = |period: &usize| states.get(states.len() - 1 - period) == states.last();
        (1..=states.len() / REPEATS).filter(recurs).find(|&period| {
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
        let probe = &mut self.scheduler.probe;
        let attempts = if probe.attempts.1 == self.calls { probe.attempts.0 + 1 } else { 1 };
        let factor = if attempts.is_power_of_two() { attempts.saturating_mul(attempts) } else { 1 };
        (probe.len, probe.tallied, probe.attempts) = (0, 0, (attempts, self.calls));
        probe.limit = STEPS_MIN.saturating_mul(factor).max((REPEATS + 2) * probe.longest).min(STEPS_MAX);
        self.marks(self.current as usize).probed = true;
        true
    }

    pub(super) fn probe_step<P: Program>(
        &mut self,
        at: &Registers<'_>,
        instruction: Instruction,
        program: &mut P,
    ) -> Stepped {
        let overdue = self.overdue != 0 && self.overdue == self.calls;
        let is_first_step = self.scheduler.probe.len == 0;
        let marks = *self.marks(self.current as usize);
        let generator = match marks.generator {
            Generator::NONE if is_first_step => {
                self.scheduler.probe.sighting.busy_generator(self.calls, marks.selects, at, program)
            }
            held => Some(held).filter(|&held| held != Generator::NONE),
        };
        if let Some(generator) = generator {
            generator.hold(program);
            self.marks(self.current as usize).generator = generator;
            // These steps have an effect, so their number must not depend on earlier probes.
            self.scheduler.probe.limit = STEPS_MAX;
        } else if is_first_step && (overdue || marks.forced) && self.may_be_released() {
            self.marks(self.current as usize).forced = true;
            self.scheduler.probe.counted = true;
            self.end_stepping();
            self.stall_stuck(FORCED_STALL, false);
            return Stepped::Preempt;
        }
        // A counter in memory is part of the state. That of a lock goes up and down, and one that only grows is progress.
        let counter = match instruction {
            Instruction::Count(Some(address)) | Instruction::CountOnStack(address)
                if is_readable(address, program) =>
            {
                program.u64(address)
            }
            Instruction::Count(_) | Instruction::CountOnStack(_) | Instruction::Repeated(_) => {
                return Stepped::Release;
            }
            _ => 0,
        };
        let probe = &mut self.scheduler.probe;
        if probe.len >= probe.limit {
            if generator.is_none() {
                probe.sighting.probe_ends(program);
            }
            return Stepped::Release;
        }
        let digest = |from: u64, registers: &[u64]| {
            registers.iter().fold(from, |digest, register| {
                let digest = (digest ^ register).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                digest ^ digest >> 29
            })
        };
        let (general, vectors) = (
            digest(digest(0, &[at.pc, at.flags & !COUNTER_FLAGS, counter]), at.general),
            digest(0, at.vectors),
        );
        // The general registers decide the order of states, because the saved vector state has undefined padding.
        probe.states[probe.len] = general << 32 | vectors >> 32;
        probe.len += 1;
        if matches!(instruction, Instruction::Tally(_)) {
            probe.tallied = probe.len;
        }
        let Some(period) = probe.cycle_at_its_start() else { return Stepped::Continue };
        probe.counted |= probe.tallied > probe.len - period;
        probe.longest = probe.longest.max(period);
        // The thread stays probed, so that it needs no new interruption if it still spins after the stall.
        (probe.len, probe.tallied) = (0, 0);
        let marks = self.marks(self.current as usize);
        let length = ((STALL * period.div_ceil(STALL_STEPS) as u64) << marks.spins).min(STALL_MAX);
        marks.spins = (marks.spins + 1).min(DOUBLINGS);
        marks.generator_cycled = generator.is_some();
        marks.selects |= generator.is_some();
        self.stall_stuck(length, false);
        Stepped::Preempt
    }

    /// The running thread continues after [`Stepped::Preempt`]. Other threads may have been probed meanwhile.
    pub fn preemption_ends(&mut self) {
        let probe = &mut self.scheduler.probe;
        (probe.len, probe.tallied) = (0, 0);
    }

    /// Whether a thread was preempted in a loop that counts its rounds.
    pub fn has_counted_spin(&self) -> bool {
        self.scheduler.probe.counted
    }
}
