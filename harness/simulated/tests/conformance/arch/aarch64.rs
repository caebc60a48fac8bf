//! What the programs do differently on ARM.
#![allow(non_upper_case_globals, reason = "the names are those of the C library")]

use std::arch::asm;

/// Calls that ARM lacks. The C library has them as functions.
pub const SYS_alarm: i64 = -1;
pub const SYS_epoll_wait: i64 = -2;
pub const SYS_fork: i64 = -3;
pub const SYS_open: i64 = -4;
pub const SYS_pause: i64 = -5;
pub const SYS_pipe: i64 = -6;
pub const SYS_poll: i64 = -7;
pub const SYS_select: i64 = -8;

/// Makes a system call. Returns -1 after an error.
///
/// # Safety
/// The arguments must be valid for the call.
pub unsafe fn syscall(number: i64, [a, b, c, d, e, f]: [i64; 6]) -> i64 {
    // SAFETY: the conditions are the same.
    unsafe {
        match number {
            SYS_alarm => libc::alarm(a as _).into(),
            SYS_epoll_wait => libc::epoll_wait(a as _, b as _, c as _, d as _).into(),
            SYS_fork => libc::fork().into(),
            SYS_open => libc::open(a as _, b as _, c).into(),
            SYS_pause => libc::pause().into(),
            SYS_pipe => libc::pipe(a as _).into(),
            SYS_poll => libc::poll(a as _, b as _, c as _).into(),
            SYS_select => libc::select(a as _, b as _, c as _, d as _, e as _).into(),
            _ => libc::syscall(number, a, b, c, d, e, f),
        }
    }
}

pub fn can_trap_counter() -> bool {
    // SAFETY: the call writes one `int`.
    unsafe { libc::prctl(libc::PR_GET_TSC, &mut 0_i32) == 0 }
}

pub fn counter() -> u64 {
    let count;
    // SAFETY: this only reads a register.
    unsafe { asm!("mrs {}, cntvct_el0", out(reg) count) };
    count
}

/// Puts `words` into registers that a system call keeps, yields the processor, and reads them back.
pub fn through_registers(words: &mut [u64; 64]) {
    // SAFETY: the code stays within `words`, and names what it changes.
    unsafe {
        asm!(
            ".irp n,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31",
            r"ldr d\n, [x20, 8 * \n]", ".endr",
            ".irp n,1,2,3,4,5,6,7,9,10,11,12,13,14,15,16,17,30", r"ldr x\n, [x20, 256 + 8 * \n]", ".endr",
            // If the flags are lost, so is `x1`.
            "cmp x1, x1", "mov x8, {sched_yield}", "svc 0", "b.eq 2f", "mov x1, 0", "2:",
            ".irp n,1,2,3,4,5,6,7,9,10,11,12,13,14,15,16,17,30", r"str x\n, [x20, 256 + 8 * \n]", ".endr",
            ".irp n,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31",
            r"str d\n, [x20, 8 * \n]", ".endr",
            sched_yield = const libc::SYS_sched_yield, in("x20") words.as_mut_ptr(), clobber_abi("C"),
        );
    }
}

/// Ends the thread as musl does: it moves to a stack, unmaps that, and exits.
///
/// # Safety
/// The range must be a mapping that nobody else uses.
pub unsafe fn unmap_stack_and_exit(at: u64, len: u64) -> ! {
    // SAFETY: nothing uses the stack afterwards.
    unsafe {
        asm!("add x2, x0, x1", "mov sp, x2", "mov x8, {}", "svc 0", "mov x8, {}", "svc 0",
            const libc::SYS_munmap, const libc::SYS_exit, in("x0") at, in("x1") len, options(noreturn));
    }
}
