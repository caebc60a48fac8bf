//! The instructions and the numbers of system calls on 64-bit ARM.

use core::arch::asm;

pub const CLOSE: usize = 57;
pub const EXIT_GROUP: usize = 94;
pub const GETRANDOM: usize = 278;
pub const LSEEK: usize = 62;
pub const MMAP: usize = 222;
pub const NANOSLEEP: usize = 101;
pub const OPENAT: usize = 56;
pub const WRITE: usize = 64;
pub const WRITEV: usize = 66;

/// # Safety
/// The arguments must be valid for the system call.
pub unsafe fn call(number: usize, [a, b, c, d, e]: [usize; 5]) -> isize {
    let result;
    // SAFETY: the caller vouches for the arguments, and the kernel changes only the registers named here.
    unsafe {
        asm!("svc 0", in("x8") number, inlateout("x0") a => result, in("x1") b, in("x2") c, in("x3") d,
            in("x4") e, in("x5") 0_usize);
    }
    result
}

/// The address of `getenv`, or null.
#[inline(always)]
pub fn getenv_address() -> *const () {
    let address;
    // SAFETY: this only reads the loader's table.
    unsafe { asm!("adrp {0}, :got:getenv", "ldr {0}, [{0}, :got_lo12:getenv]", out(reg) address) };
    address
}

/// Ends the process with SIGILL.
pub fn crash() -> ! {
    // SAFETY: the instruction only faults.
    unsafe { asm!("udf 0", options(noreturn)) }
}

// A program begins with `begin`, which gets its stack.
#[cfg(all(freestanding, program))]
core::arch::global_asm!(".globl _start", "_start:", "mov x0, sp", "bl {}", sym crate::begin);
