//! A program's registers while the shim runs.

use squall_simulated_kernel::Call;

/// What the entry code leaves on the shim's stack.
#[repr(C, align(16))]
#[derive(Clone, Copy)]
pub struct Frame {
    /// The vector registers as far as the shim may use them. It is built without AVX, so the upper halves stay as they are.
    pub xmm: [u128; 16],
    pub rax: u64,
    pub rdi: u64,
    pub rsi: u64,
    pub rdx: u64,
    pub r10: u64,
    pub r8: u64,
    pub r9: u64,
    pub rbx: u64,
    pub rbp: u64,
    pub r12: u64,
    pub r13: u64,
    pub r14: u64,
    pub r15: u64,
    pub unused: u64,
    pub rsp: u64,
    pub rip: u64,
}

impl Frame {
    /// The system call that these registers ask for.
    pub fn call(&self) -> Call {
        Call { number: self.rax, args: [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9] }
    }
}
