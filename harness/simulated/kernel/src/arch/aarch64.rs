//! Linux on 64-bit ARM.

mod decode;
mod numbers;
pub mod step;

pub use decode::{decode, reads_counter};
pub use numbers::{call_number, native_number};

use super::StackFrame;
use crate::{Call, numbers as nr};

/// The register in which Go keeps the running goroutine: `x28`.
pub const GOROUTINE: usize = 28;
/// The stack pointer among the general registers.
#[cfg_attr(not(target_arch = "aarch64"), expect(dead_code))]
pub(crate) const STACK_POINTER: usize = 31;
/// The number of the frame pointer.
pub const FRAME_POINTER: usize = 29;

/// The processor's name in `uname`.
pub const MACHINE: &str = "aarch64";
/// How many bytes below [`crate::CODE`] also belong to the shim, which runs single instructions there.
pub const BELOW_CODE: u64 = 1 << 16;
/// `O_DIRECT`.
pub const O_DIRECT: u64 = 0o200_000;
/// `O_DIRECTORY`.
pub const O_DIRECTORY: u64 = 0o40_000;
/// `O_NOFOLLOW`.
pub const O_NOFOLLOW: u64 = 0o100_000;
/// Where the data is in a `struct epoll_event`.
pub const EPOLL_DATA: u64 = 8;
/// `MINSIGSTKSZ`.
pub const SIGNAL_STACK_MIN: u64 = 5120;
/// The words of a `struct semid_ds`. The last but two is the number of semaphores.
pub const SEMAPHORE_WORDS: usize = 11;
/// The words of a `struct stat`.
pub const STAT_WORDS: usize = 16;
/// The word of a `struct stat` that begins with the mode.
pub const STAT_MODE: usize = 2;

/// The words of a `struct stat` between the inode number and the size.
pub fn stat_middle(mode: u64, links: u64, [user, group]: [u64; 2], represents: u64) -> [u64; 4] {
    [links << 32 | mode, group << 32 | user, represents, 0]
}

/// The keys `AT_HWCAP` and `AT_HWCAP2` of the auxiliary vector.
const HWCAP: u64 = 16;
const HWCAP2: u64 = 26;

/// The features that programs may see: key, bit, and name in `/proc/cpuinfo`. All others are hidden, because no seed
/// controls them (random numbers, pointer authentication, timed waits), because they have registers that the shim
/// does not switch (SVE, SME), or because they would show the hidden ones (`cpuid`).
#[rustfmt::skip]
pub const FEATURES: [(u64, u32, &str); 32] = [
    (HWCAP, 0, "fp"), (HWCAP, 1, "asimd"), (HWCAP, 3, "aes"), (HWCAP, 4, "pmull"), (HWCAP, 5, "sha1"),
    (HWCAP, 6, "sha2"), (HWCAP, 7, "crc32"), (HWCAP, 8, "atomics"), (HWCAP, 9, "fphp"), (HWCAP, 10, "asimdhp"),
    (HWCAP, 12, "asimdrdm"), (HWCAP, 13, "jscvt"), (HWCAP, 14, "fcma"), (HWCAP, 15, "lrcpc"), (HWCAP, 16, "dcpop"),
    (HWCAP, 17, "sha3"), (HWCAP, 18, "sm3"), (HWCAP, 19, "sm4"), (HWCAP, 20, "asimddp"), (HWCAP, 21, "sha512"),
    (HWCAP, 23, "asimdfhm"), (HWCAP, 24, "dit"), (HWCAP, 25, "uscat"), (HWCAP, 26, "ilrcpc"), (HWCAP, 27, "flagm"),
    (HWCAP, 28, "ssbs"), (HWCAP, 29, "sb"),
    (HWCAP2, 0, "dcpodp"), (HWCAP2, 7, "flagm2"), (HWCAP2, 8, "frint"), (HWCAP2, 13, "i8mm"), (HWCAP2, 14, "bf16"),
];

/// What programs find in an entry of the auxiliary vector.
pub fn auxiliary(key: u64, value: u64) -> u64 {
    const HWCAP3: u64 = 29;
    const HWCAP4: u64 = 30;
    if !matches!(key, HWCAP | HWCAP2 | HWCAP3 | HWCAP4) {
        return value;
    }
    FEATURES.iter().filter(|feature| feature.0 == key).map(|feature| value & 1 << feature.1).sum()
}

/// A program's registers while the shim runs. The entry code leaves them at the top of the thread's stack in the shim.
/// A system call changes only `x0`, so all are here.
#[repr(C, align(16))]
#[derive(Clone, Copy, Debug, Default)]
pub struct Frame {
    /// `x0` to `x30`.
    pub x: [u64; 31],
    /// The condition flags.
    pub flags: u64,
    /// The call's first argument, whose register gets the result.
    pub first: u64,
    /// The code of a patched site through which the call returns, or 0 to return with `rt_sigreturn`.
    pub tail: u64,
    /// `fpsr` and `fpcr`.
    pub status: [u64; 2],
    /// `q0` to `q31`.
    pub vectors: [u128; 32],
    /// The index of a new thread.
    pub spare: u64,
    /// The stack pointer.
    pub sp: u64,
    /// The instruction after the call.
    pub pc: u64,
}

impl Frame {
    /// That of a program's first thread before its first instruction.
    pub fn first(thread: usize, pc: u64, sp: u64) -> Frame {
        Frame { spare: thread as u64, sp, pc, ..Frame::default() }
    }

    /// That of the new thread or process that this call makes.
    pub fn child(&self, thread: usize, sp: u64) -> Frame {
        let mut child = Frame { spare: thread as u64, sp, tail: 0, ..*self };
        child.set_result(0);
        child
    }

    /// The system call that these registers ask for.
    pub fn call(&self) -> Call {
        let [_, b, c, d, e, f, _, _, native, ..] = self.x;
        match call_number(u64::from(native as u32)) {
            // The thread pointer comes before the child's id here.
            number @ nr::CLONE => Call { number, args: [self.first, b, c, e, d, f] },
            number => Call { number, args: [self.first, b, c, d, e, f] },
        }
    }

    /// Sets what the call returns.
    pub fn set_result(&mut self, result: i64) {
        self.x[0] = result as u64;
    }

    /// The lowest address that a frame record can have, and the frame pointer. Go's records begin below the stack
    /// pointer.
    pub fn callers(&self) -> [u64; 2] {
        [self.sp.saturating_sub(8), self.x[29]]
    }

    /// Where unwinding begins.
    pub fn innermost(&self) -> StackFrame {
        StackFrame { pc: self.pc, sp: self.sp, fp: self.x[29], link: Some(self.x[30]) }
    }

    /// The register [`GOROUTINE`].
    pub fn goroutine(&self) -> u64 {
        self.x[GOROUTINE]
    }
}

/// `nop`, `ldadd w1, w1, [x0]` and `stadd w1, [x0]`.
#[cfg(test)]
#[allow(dead_code, reason = "tests use those of the processor that they run on")]
pub(crate) const SAMPLES: super::Samples = super::Samples {
    nothing: &0xd503_201f_u32.to_le_bytes(),
    count: &0xb821_0001_u32.to_le_bytes(),
    tally: &0xb821_001f_u32.to_le_bytes(),
};

/// So many bits of an instruction, from the lowest one given.
fn field(instruction: u32, from: u32, bits: u32) -> u32 {
    instruction >> from & ((1 << bits) - 1)
}

/// Like [`field`], for a signed number.
fn signed(instruction: u32, from: u32, bits: u32) -> i64 {
    i64::from((instruction << (32 - from - bits)) as i32 >> (32 - bits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clone_has_its_arguments_in_the_order_of_the_simulated_kernel() {
        let mut frame = Frame { first: 10, ..Frame::default() };
        frame.x[..9].copy_from_slice(&[0, 11, 12, 13, 14, 15, 0, 0, 220]);
        assert_eq!(frame.call(), Call { number: nr::CLONE, args: [10, 11, 12, 14, 13, 15] });
        frame.x[8] = 222;
        assert_eq!(frame.call(), Call { number: nr::MMAP, args: [10, 11, 12, 13, 14, 15] });
    }

    #[test]
    fn features_that_no_seed_controls_are_hidden() {
        let [atomics, cpuid, sve, signed_pointers, random] = [8, 11, 22, 30, 16].map(|bit| 1 << bit);
        assert_eq!(auxiliary(HWCAP, atomics | cpuid | sve | signed_pointers), atomics);
        assert_eq!(auxiliary(HWCAP2, random | 1), 1);
        assert_eq!(auxiliary(6, 16384), 16384, "the size of a page is no feature");
    }
}
