//! Preemption between system calls. The shim single-steps a thread, and asks after each instruction what to
//! do. Counting instructions needs no performance counters, and gives the same place in every run.

use super::goroutines::{self, Running};
use super::modes::{Mode, STALL_OCTAVES, spend};
use super::select::Generator;
use crate::arch::{Instruction, Registers, decode};
use crate::points::is_readable;
use crate::{Call, Kernel, Program, numbers as nr};

/// The smallest size of a page.
const PAGE: u64 = 4096;
/// A step takes about 10 µs of real time, and this much from the budget of virtual time.
const STEP_PRICE: u64 = 40_000;
/// A stretch has between `STEPS_MIN` instructions and that times two to the power of `STEP_OCTAVES`.
const STEPS_MIN: u64 = 1024;
const STEP_OCTAVES: u64 = 3;
/// A stretch begins after one in so many calls that deliver a request, and after one in so many others.
const INPUT_ODDS: u64 = 2;
const OTHER_ODDS: u64 = 16;
/// A thread is preempted after one in so many calls that wake another, unless the budget of stalls is overdrawn by more
/// than `OVERDRAFT`.
const WAKE_ODDS: u64 = 4;
const OVERDRAFT: u64 = 100_000_000;
/// A thread is preempted before one in so many untried stores and loads: to memory that another thread has used, and to
/// other memory.
const STORE_ODDS: [u64; 2] = [1, 32];
const LOAD_ODDS: [u64; 2] = [16, 512];
/// Longer string instructions end a stretch.
const REPEATS_MAX: u64 = 64;
const ADDRESSES: usize = if cfg!(test) { 256 } else { 1 << 16 };

/// What single-stepping has shown so far, by hashes of addresses.
#[repr(C)]
#[derive(Debug)]
pub(super) struct Addresses {
    /// How often threads were preempted at each instruction.
    tried: [u8; ADDRESSES],
    /// The thread or goroutine that last used each word of memory, and whether another one did before.
    users: [(u16, bool); ADDRESSES],
}

impl Addresses {
    pub const ZERO: Addresses = Addresses { tried: [0; ADDRESSES], users: [(0, false); ADDRESSES] };

    fn place(address: u64) -> usize {
        (address.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40) as usize % ADDRESSES
    }

    /// Notes an access by a thread of a process. Returns whether other threads use that word, too.
    fn is_contended(&mut self, address: u64, process: usize, thread: u16) -> bool {
        let (user, contended) = &mut self.users[Addresses::place(address >> 3 ^ (process as u64) << 48)];
        *contended |= ![0, thread].contains(user);
        *user = thread;
        *contended
    }
}

/// The registers of a thread on x86-64 between two instructions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position<'a> {
    /// The address of the next instruction.
    pub rip: u64,
    /// The arithmetic flags.
    pub flags: u64,
    /// The general registers, by their numbers in instructions.
    pub general: [u64; 16],
    /// The x87 and SSE registers.
    pub vectors: &'a [u64],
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
        let overdrawn = schedule.stalls_from.saturating_sub(self.now) > OVERDRAFT;
        if !schedule.has(Mode::Preempt) || self.is_alone(node) || self.watch.debugged {
            return false;
        }
        // The thread has just released a lock that others wait for, often because it was stalled while it held the lock.
        // Whatever it has read under the lock may now go stale.
        let woke = call.number == nr::FUTEX && result > 0;
        if woke && !overdrawn && self.streams.threads(node as u8).below(WAKE_ODDS) == 0 {
            self.marks(self.current as usize).steps = 1;
            return true;
        }
        if !affordable {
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
        let is_debugged = self.watch.debugged;
        let marks = self.marks(self.current as usize);
        marks.steps > 0 && !is_debugged || marks.probed
    }

    /// Ends the single-stepping of the running thread.
    pub fn end_stepping(&mut self) {
        let marks = self.marks(self.current as usize);
        (marks.steps, marks.probed) = (0, false);
        if marks.generator != Generator::NONE {
            let cycled = core::mem::take(&mut marks.generator_cycled);
            marks.generator = Generator::NONE;
            // Without a cycle, the generator was changed at a moment that depends on real time.
            self.scheduler.probe.counted |= !cycled;
        }
    }

    /// The running thread has trapped before an instruction.
    pub fn stepped<P: Program>(&mut self, at: &Position<'_>, program: &mut P) -> Stepped {
        let Position { rip, flags, general, vectors } = at;
        self.stepped_at(&Registers { pc: *rip, flags: *flags, general, vectors }, program)
    }

    /// Like [`Kernel::stepped`], for any number of registers.
    #[doc(hidden)]
    pub fn stepped_at<P: Program>(&mut self, at: &Registers<'_>, program: &mut P) -> Stepped {
        let instruction = next_instruction(at, program);
        let marks = *self.marks(self.current as usize);
        let next = match self.running_node() {
            _ if instruction == Instruction::Barrier => Stepped::Release,
            _ if marks.probed => self.probe_step(at, instruction, program),
            Some(node) if marks.steps > 0 => self.counted_step(node, at, instruction, program),
            _ => Stepped::Release,
        };
        match next {
            Stepped::Continue => {}
            Stepped::Release => self.end_stepping(),
            Stepped::Preempt => self.mix(at.pc),
        }
        next
    }

    fn counted_step<P: Program>(
        &mut self,
        node: usize,
        at: &Registers<'_>,
        instruction: Instruction,
        program: &mut P,
    ) -> Stepped {
        let access = match instruction {
            // Processors differ in how often they trap within such an instruction, so it is not counted.
            Instruction::Repeated(..=REPEATS_MAX) => return Stepped::Continue,
            Instruction::Repeated(_) => return Stepped::Release,
            _ if !self.scheduler.nodes[node].has(Mode::Preempt) => return Stepped::Release,
            Instruction::Store(address) | Instruction::Count(Some(address)) | Instruction::Tally(address) => {
                Some((address, STORE_ODDS))
            }
            Instruction::Load(address) => Some((address, LOAD_ODDS)),
            _ => None,
        };
        let last = self.marks(self.current as usize).steps == 1;
        let (user, rarity) =
            match (last || access.is_some()).then(|| goroutines::running(at, program)).flatten() {
                Some(Running::Runtime) => return Stepped::Release,
                Some(Running::Goroutine(record)) => {
                    let highest = &mut self.scheduler.nodes[node].highest_code;
                    *highest = at.pc.max(*highest);
                    (Addresses::place(record) as u16 | 1, goroutines::rarity(at.pc, *highest))
                }
                None => (self.current, 1),
            };
        let process = self.process();
        let odds = access.map(|(address, odds)| {
            odds[usize::from(!self.scheduler.addresses.is_contended(address, process, user))]
        });
        spend(&mut self.scheduler.nodes[node].steps_from, self.now, STEP_PRICE);
        self.marks(self.current as usize).steps -= 1;
        let tried = &mut self.scheduler.addresses.tried[Addresses::place(at.pc)];
        let random = self.streams.threads(node as u8);
        if !last && odds.is_none_or(|odds| random.below(odds * rarity * (1 + u64::from(*tried))) != 0) {
            return Stepped::Continue;
        }
        *tried = tried.saturating_add(1);
        self.scheduler.nodes[node].preemptions += 1;
        // A race shows only if another thread gets to the same memory meanwhile, so the likeliest places get long stalls.
        self.stall_at_random(node, if odds == Some(STORE_ODDS[0]) { 1 } else { STALL_OCTAVES });
        self.note_registers(at);
        Stepped::Preempt
    }
}

fn next_instruction<P: Program>(at: &Registers<'_>, program: &mut P) -> Instruction {
    let mut code = [0; 16];
    // After a jump to a bad address the processor must fault, and not the shim.
    let crosses = at.pc % PAGE > PAGE - code.len() as u64;
    if at.pc < PAGE || !is_readable(at.pc, program) || crosses && !is_readable(at.pc + 8, program) {
        return Instruction::Barrier;
    }
    program.read(at.pc, &mut code);
    decode(&code, at)
}
