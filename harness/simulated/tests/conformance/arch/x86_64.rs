//! What the programs do differently on x86-64.

use std::arch::asm;

pub use libc::{SYS_alarm, SYS_epoll_wait, SYS_fork, SYS_open, SYS_pause, SYS_pipe, SYS_poll, SYS_select};

/// Makes a system call. Returns -1 after an error.
///
/// # Safety
/// The arguments must be valid for the call.
pub unsafe fn syscall(number: i64, [a, b, c, d, e, f]: [i64; 6]) -> i64 {
    // SAFETY: the conditions are the same.
    unsafe { libc::syscall(number, a, b, c, d, e, f) }
}

pub fn can_trap_counter() -> bool {
    true
}

pub fn counter() -> u64 {
    // SAFETY: every x86-64 processor has the instruction.
    unsafe { std::arch::x86_64::_rdtsc() }
}

/// Puts `words` into registers that a system call keeps, yields the processor, and reads them back.
pub fn through_registers(words: &mut [u64; 64]) {
    // SAFETY: the code stays within `words`, and names what it changes.
    unsafe {
        asm!(
            ".irp n,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15", r"movups xmm\n, [rdi + 16 * \n]", ".endr",
            ".irp n,8,9,10,12,13,14,15", r"mov r\n, [rdi + 256 + 8 * \n]", ".endr",
            "mov eax, {sched_yield}", "syscall",
            ".irp n,8,9,10,12,13,14,15", r"mov [rdi + 256 + 8 * \n], r\n", ".endr",
            ".irp n,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15", r"movups [rdi + 16 * \n], xmm\n", ".endr",
            sched_yield = const libc::SYS_sched_yield, in("rdi") words.as_mut_ptr(),
            out("r12") _, out("r13") _, out("r14") _, out("r15") _, clobber_abi("C"),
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
        asm!("lea rsp, [rdi + rsi]", "mov eax, {}", "syscall", "xor edi, edi", "mov eax, {}", "syscall",
            const libc::SYS_munmap, const libc::SYS_exit, in("rdi") at, in("rsi") len, options(noreturn));
    }
}
