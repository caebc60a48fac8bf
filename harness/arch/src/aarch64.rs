//! 64-bit ARM.

use crate::Registers;

/// The instruction that makes a system call.
pub const SYSCALL: &[u8] = &0xd400_0001_u32.to_le_bytes();
/// The address of that instruction must be a multiple of this.
pub const SYSCALL_ALIGNMENT: usize = 4;

impl Registers {
    /// The address of the next instruction.
    pub fn pc(&self) -> u64 {
        self.0.pc
    }

    /// The stack pointer.
    pub fn sp(&self) -> u64 {
        self.0.sp
    }

    pub(crate) fn returned(&self) -> u64 {
        self.0.regs[0]
    }

    /// The registers with which the tracee continues at `pc`.
    pub fn at(mut self, pc: u64, sp: u64) -> Registers {
        (self.0.pc, self.0.sp) = (pc, sp);
        self
    }

    /// The registers with which it makes a system call, if its next instruction is [`SYSCALL`].
    pub fn calling(mut self, number: i64, arguments: [u64; 6]) -> Registers {
        self.0.regs[..6].copy_from_slice(&arguments);
        self.0.regs[8] = number as u64;
        self
    }

    /// For a tracee that was interrupted in a system call: the registers with which it begins that call again, with the
    /// call's number and its first two arguments. Linux has restored these registers before the stop, so
    /// the tracee is in that call only if its next instruction is [`SYSCALL`].
    pub fn interrupted_call(self) -> (Registers, [u64; 3]) {
        (self, [self.0.regs[8], self.0.regs[0], self.0.regs[1]])
    }
}
