//! Preemption between system calls. The shim single-steps a thread with the trap flag, and asks after each instruction
//! what to do. Counting instructions needs no performance counters, and gives the same place in every run.

use super::decode::{Instruction, decode};
use super::modes::{Mode, spend};
use crate::points::is_readable;
use crate::{Call, Kernel, Program, numbers as nr};

const PAGE: u64 = 4096;
/// A step takes about 10 µs of real time, and this much from the budget of virtual time.
const STEP_PRICE: u64 = 40_000;
/// A stretch has between `STEPS_MIN` instructions and that times two to the power of `STEP_OCTAVES`.
const STEPS_MIN: u64 = 128;
const STEP_OCTAVES: u64 = 6;
/// A stretch begins after one in so many calls that deliver a request, and after one in so many others.
const INPUT_ODDS: u64 = 2;
const OTHER_ODDS: u64 = 16;
/// A thread is preempted before one in so many untried stores and loads.
const STORE_ODDS: u64 = 8;
const LOAD_ODDS: u64 = 128;
/// Longer string instructions end a stretch.
const REPEATS_MAX: u64 = 64;
/// `rbp` is taken for a frame pointer if it is at most so far above `rsp`.
const FRAME_MAX: u64 = 1 << 16;
const ADDRESSES: usize = if cfg!(test) { 256 } else { 1 << 16 };

/// How often threads were preempted at each instruction, by a hash of its address.
#[repr(C)]
#[derive(Debug)]
pub(super) struct Addresses {
    tried: [u8; ADDRESSES],
}

impl Addresses {
    pub const ZERO: Addresses = Addresses { tried: [0; ADDRESSES] };

    fn tried(&mut self, address: u64) -> &mut u8 {
        &mut self.tried[(address.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40) as usize % ADDRESSES]
    }
}

/// The registers of a thread between two instructions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position<'a> {
    /// The address of the next instruction.
    pub rip: u64,
    /// The stack pointer.
    pub rsp: u64,
    /// The frame pointer, in programs that have one.
    pub rbp: u64,
    /// The count of a string instruction.
    pub rcx: u64,
    /// All general registers with the flags, and the vector registers.
    pub registers: [&'a [u64]; 2],
}

/// What the shim does with a thread that is being single-stepped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stepped {
    /// Runs one more instruction.
    Continue,
    /// Lets it run freely.
    Release,
    /// Lets others run. Afterwards it runs one more instruction if [`Kernel::is_stepped`].
    Preempt,
}

impl Kernel {
    /// Whether the running thread is single-stepped from the return of this call on.
    pub fn begins_stepping(&mut self, call: &Call, result: i64) -> bool {
        let Some(node) = self.running_node() else { return false };
        let schedule = &self.scheduler.nodes[node];
        let affordable = schedule.steps_from.max(schedule.stalls_from) <= self.now;
        if !schedule.has(Mode::Preempt) || !affordable || self.is_alone(node) {
            return false;
        }
        let input = result > 0 && matches!(call.number, nr::READ | nr::READV | nr::RECVFROM | nr::RECVMSG);
        let random = self.streams.threads(node as u8);
        if random.below(if input { INPUT_ODDS } else { OTHER_ODDS }) != 0 {
            return false;
        }
        let least = STEPS_MIN << random.below(STEP_OCTAVES);
        self.marks(self.current as usize).steps = (least + random.below(least)) as u32;
        true
    }

    /// Whether the running thread is being single-stepped.
    pub fn is_stepped(&mut self) -> bool {
        let marks = self.marks(self.current as usize);
        marks.steps > 0 || marks.probed
    }

    /// Ends the single-stepping of the running thread.
    pub fn end_stepping(&mut self) {
        let marks = self.marks(self.current as usize);
        (marks.steps, marks.probed) = (0, false);
    }

    /// The running thread has trapped before an instruction.
    pub fn stepped<P: Program>(&mut self, at: &Position<'_>, program: &mut P) -> Stepped {
        let instruction = next_instruction(at, program);
        let marks = *self.marks(self.current as usize);
        let next = match self.running_node() {
            _ if instruction == Instruction::Barrier => Stepped::Release,
            _ if marks.probed => self.probe_step(at, instruction),
            Some(node) if marks.steps > 0 => self.counted_step(node, at, instruction),
            _ => Stepped::Release,
        };
        match next {
            Stepped::Continue => {}
            Stepped::Release => self.end_stepping(),
            Stepped::Preempt => self.mix(at.rip),
        }
        next
    }

    fn counted_step(&mut self, node: usize, at: &Position<'_>, instruction: Instruction) -> Stepped {
        let odds = match instruction {
            // Processors differ in how often they trap within such an instruction, so it is not counted.
            Instruction::Repeated if at.rcx <= REPEATS_MAX => return Stepped::Continue,
            Instruction::Repeated => return Stepped::Release,
            _ if !self.scheduler.nodes[node].has(Mode::Preempt) => return Stepped::Release,
            Instruction::Store | Instruction::Count(true) => Some(STORE_ODDS),
            Instruction::Load => Some(LOAD_ODDS),
            _ => None,
        };
        spend(&mut self.scheduler.nodes[node].steps_from, self.now, STEP_PRICE);
        let marks = self.marks(self.current as usize);
        marks.steps -= 1;
        let last = marks.steps == 0;
        let tried = self.scheduler.addresses.tried(at.rip);
        let random = self.streams.threads(node as u8);
        if !last && odds.is_none_or(|odds| random.below(odds * (1 + u64::from(*tried)).pow(2)) != 0) {
            return Stepped::Continue;
        }
        *tried = tried.saturating_add(1);
        self.scheduler.nodes[node].preemptions += 1;
        self.stall_at_random(node);
        Stepped::Preempt
    }
}

fn next_instruction<P: Program>(at: &Position<'_>, program: &mut P) -> Instruction {
    let mut code = [0; 8];
    // Fewer than eight bytes before unmapped memory, or a jump to a bad address: let the processor deal with it.
    if at.rip < PAGE || !is_readable(at.rip, program) {
        return Instruction::Barrier;
    }
    program.read(at.rip, &mut code);
    decode(&code, at.rbp.wrapping_sub(at.rsp) < FRAME_MAX)
}
