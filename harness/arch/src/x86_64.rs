//! x86-64.

use crate::Registers;

/// The instruction that makes a system call.
pub const SYSCALL: &[u8] = &[0x0f, 0x05];
/// The address of that instruction must be a multiple of this.
pub const SYSCALL_ALIGNMENT: usize = 1;

impl Registers {
    /// The address of the next instruction.
    pub fn pc(&self) -> u64 {
        self.0.rip
    }

    /// The stack pointer.
    pub fn sp(&self) -> u64 {
        self.0.rsp
    }

    pub(crate) fn returned(&self) -> u64 {
        self.0.rax
    }

    /// The registers with which the tracee continues at `pc`.
    pub fn at(mut self, pc: u64, sp: u64) -> Registers {
        // No system call is under way then, so Linux restarts none.
        (self.0.rip, self.0.rsp, self.0.orig_rax) = (pc, sp, u64::MAX);
        self
    }

    /// The registers with which it makes a system call, if its next instruction is [`SYSCALL`].
    pub fn calling(mut self, number: i64, arguments: [u64; 6]) -> Registers {
        let r = &mut self.0;
        (r.rax, r.orig_rax) = (number as u64, u64::MAX);
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9] = arguments;
        self
    }

    /// For a tracee that was interrupted in a system call: the registers with which it begins that call again, with the
    /// call's number and its first two arguments. Outside a call the number is that of none.
    pub fn interrupted_call(self) -> (Registers, [u64; 3]) {
        let mut again = self.at(self.pc().wrapping_sub(SYSCALL.len() as u64), self.sp());
        again.0.rax = self.0.orig_rax;
        (again, [self.0.orig_rax, self.0.rdi, self.0.rsi])
    }
}
