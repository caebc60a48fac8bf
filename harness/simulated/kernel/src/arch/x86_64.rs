//! Linux on x86-64.

mod decode;

pub use decode::decode;

use super::StackFrame;
use crate::Call;

/// The register in which Go keeps the running goroutine: `r14`.
pub const GOROUTINE: usize = 14;
/// The stack pointer among the general registers.
#[cfg_attr(not(target_arch = "x86_64"), expect(dead_code))]
pub(crate) const STACK_POINTER: usize = 4;
/// The number of the frame pointer.
pub const FRAME_POINTER: usize = 5;

/// The processor's name in `uname`.
pub const MACHINE: &str = "x86_64";
/// How many bytes below [`crate::CODE`] also belong to the shim.
pub const BELOW_CODE: u64 = 0;
/// `O_DIRECT`.
pub const O_DIRECT: u64 = 0o40_000;
/// `O_DIRECTORY`.
pub const O_DIRECTORY: u64 = 0o200_000;
/// `O_NOFOLLOW`.
pub const O_NOFOLLOW: u64 = 0o400_000;
/// Where the data is in a `struct epoll_event`, which is packed here.
pub const EPOLL_DATA: u64 = 4;
/// `MINSIGSTKSZ`.
pub const SIGNAL_STACK_MIN: u64 = 2048;
/// The words of a `struct semid_ds`. The last but two is the number of semaphores.
pub const SEMAPHORE_WORDS: usize = 13;
/// The words of a `struct stat`.
pub const STAT_WORDS: usize = 18;
/// The word of a `struct stat` that begins with the mode.
pub const STAT_MODE: usize = 3;

/// The words of a `struct stat` between the inode number and the size.
pub fn stat_middle(mode: u64, links: u64, [user, group]: [u64; 2], represents: u64) -> [u64; 4] {
    [links, user << 32 | mode, group, represents]
}

/// The simulated kernel's number for a call that has this number here.
pub const fn call_number(native: u64) -> u64 {
    native
}

/// The reverse of [`call_number`].
pub const fn native_number(call: u64) -> u64 {
    call
}

/// What programs find in an entry of the auxiliary vector. Features are hidden in `cpuid` instead.
pub fn auxiliary(_key: u64, value: u64) -> u64 {
    value
}

/// Whether code begins with RDRAND or RDSEED as the C++ library has them: it stores the number, and tests the carry flag.
/// The code is not decoded, so all three instructions must be there.
pub fn is_library_draw(code: &[u8]) -> bool {
    let [0x0f, 0xc7, drawn @ 0xf0..=0xff, 0x89, stored, rest @ ..] = code else { return false };
    let rest = match (stored & 0xc7, rest) {
        (0x44, [0x24, _, rest @ ..]) | (0..=3 | 6 | 7, rest) => rest,
        _ => return false,
    };
    drawn & 7 == stored >> 3 & 7 && matches!(rest, [0x72 | 0x73, ..] | [0x0f, 0x42 | 0x82 | 0x83, ..])
}

/// A program's registers while the shim runs. The entry code leaves them at the top of the thread's stack in the shim.
#[repr(C, align(16))]
#[derive(Clone, Copy, Debug, Default)]
#[allow(missing_docs, reason = "the fields are named after the registers")]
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
    /// The index of a new thread, or where single-stepping begins.
    pub spare: u64,
    pub sp: u64,
    pub pc: u64,
}

impl Frame {
    /// That of a program's first thread before its first instruction.
    pub fn first(thread: usize, pc: u64, sp: u64) -> Frame {
        Frame { spare: thread as u64, sp, pc, ..Frame::default() }
    }

    /// That of the new thread or process that this call makes.
    pub fn child(&self, thread: usize, sp: u64) -> Frame {
        Frame { rax: 0, spare: thread as u64, sp, ..*self }
    }

    /// The system call that these registers ask for.
    pub fn call(&self) -> Call {
        Call { number: self.rax, args: [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9] }
    }

    /// Sets what the call returns.
    pub fn set_result(&mut self, result: i64) {
        self.rax = result as u64;
    }

    /// The lowest address that a frame record can have, and the frame pointer.
    pub fn callers(&self) -> [u64; 2] {
        [self.sp, self.rbp]
    }

    /// The register [`GOROUTINE`].
    pub fn goroutine(&self) -> u64 {
        self.r14
    }

    /// Where unwinding begins.
    pub fn innermost(&self) -> StackFrame {
        StackFrame { pc: self.pc, sp: self.sp, fp: self.rbp, link: None }
    }
}

/// `nop`, `inc dword [rdi]` and `lock inc dword [rdi]`.
#[cfg(test)]
#[allow(dead_code, reason = "tests use those of the processor that they run on")]
pub(crate) const SAMPLES: super::Samples =
    super::Samples { nothing: &[0x90], count: &[0xff, 0x07], tally: &[0xf0, 0xff, 0x07] };
