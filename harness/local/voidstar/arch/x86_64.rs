//! The instructions and the numbers of system calls on x86-64.

use core::arch::asm;

pub const CLOSE: usize = 3;
pub const EXIT_GROUP: usize = 231;
pub const GETRANDOM: usize = 318;
pub const LSEEK: usize = 8;
pub const MMAP: usize = 9;
pub const NANOSLEEP: usize = 35;
pub const OPENAT: usize = 257;
pub const WRITE: usize = 1;
pub const WRITEV: usize = 20;

/// # Safety
/// The arguments must be valid for the system call.
pub unsafe fn call(number: usize, [a, b, c, d, e]: [usize; 5]) -> isize {
    let result;
    // SAFETY: the caller vouches for the arguments, and the kernel changes only the registers named here.
    unsafe {
        asm!("syscall", inlateout("rax") number => result, in("rdi") a, in("rsi") b, in("rdx") c,
            in("r10") d, in("r8") e, in("r9") 0_usize, lateout("rcx") _, lateout("r11") _);
    }
    result
}

/// The address of `getenv`, or null.
#[inline(always)]
pub fn getenv_address() -> *const () {
    let address;
    // SAFETY: this only reads the loader's table.
    unsafe { asm!("mov {}, qword ptr [rip + getenv@GOTPCREL]", out(reg) address) };
    address
}

/// Ends the process with SIGILL.
pub fn crash() -> ! {
    // SAFETY: the instruction only faults.
    unsafe { asm!("ud2", options(noreturn)) }
}

// A program begins with `begin`, which gets its stack.
#[cfg(all(freestanding, program))]
core::arch::global_asm!(".globl _start", "_start:", "mov rdi, rsp", "call {}", sym crate::begin);
