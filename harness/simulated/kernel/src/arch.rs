//! What differs between processors. Both modules have the same items, and both are compiled and tested everywhere.
//!
//! Inside the simulated kernel and in stored runs, system calls have their numbers of x86-64. The shim translates them.

pub mod aarch64;
pub mod x86_64;

#[cfg(target_arch = "aarch64")]
pub use aarch64::*;
#[cfg(target_arch = "x86_64")]
pub use x86_64::*;

/// The registers of a thread between two instructions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Registers<'a> {
    /// The address of the next instruction.
    pub pc: u64,
    /// The arithmetic flags.
    pub flags: u64,
    /// The general registers, by their numbers in instructions.
    pub general: &'a [u64],
    /// The floating-point and vector registers.
    pub vectors: &'a [u64],
}

impl Registers<'_> {
    fn get(&self, number: impl Into<u32>) -> u64 {
        self.general.get(number.into() as usize).copied().unwrap_or(0)
    }
}

/// The registers with which a stack is unwound.
#[derive(Clone, Copy, Debug)]
pub struct StackFrame {
    /// Where the function continues.
    pub pc: u64,
    /// The stack pointer.
    pub sp: u64,
    /// The frame pointer.
    pub fp: u64,
    /// The return address, while a register still holds it.
    pub link: Option<u64>,
}

/// Memory at most so far from the stack pointer is taken for the thread's stack, if the stack or frame pointer
/// addresses it.
const FRAME_MAX: u64 = 1 << 16;

/// What the next instruction does. A wrong class makes the search for races less efficient, and never changes what the
/// program computes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instruction {
    /// It must not be single-stepped: a system call, or one that would notice.
    Barrier,
    /// A string instruction, which traps once for each of so many elements.
    Repeated(u64),
    /// It reads this address outside the stack.
    Load(u64),
    /// It writes this address outside the stack, perhaps atomically.
    Store(u64),
    /// It adds to memory, which no register shows. The address is unknown for thread-local memory.
    Count(Option<u64>),
    /// It increments memory atomically and does not load the result, as programs do for statistics.
    Tally(u64),
    /// It adds to this address of the stack.
    CountOnStack(u64),
    /// Anything else.
    Other,
}

/// Instructions for tests of the scheduler. The last two add to the word at the address in each general register.
#[cfg(test)]
pub(crate) struct Samples {
    pub nothing: &'static [u8],
    pub count: &'static [u8],
    pub tally: &'static [u8],
}
