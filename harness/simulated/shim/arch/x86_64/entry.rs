//! Where programs enter the shim, and where they leave it. `shim_entry` gets the return address in rcx.

use core::arch::{asm, global_asm};

use crate::arch::{Frame, shim_child};
use crate::{SHARED, STATE, faulted, process, switch, system_call};

/// Vector state that threads keep: x87, SSE, AVX and AVX-512.
pub const VECTORS: u32 = 0xe7;

global_asm!(
    ".section .text.boot,\"ax\"",
    ".globl shim_boot",
    // The launcher lets a process begin here, with its frame on the stack.
    "shim_boot:",
    "mov rdi, rsp",
    "call {boot}",
    "jmp 2f",
    ".globl shim_fork",
    "shim_fork:",
    "xor edx, edx",
    "xor r10d, r10d",
    "xor r8d, r8d",
    "mov eax, 56",
    "syscall",
    "test rax, rax",
    "jz 3f",
    "ret",
    "3:",
    "mov rdi, rsp",
    "call {forked}",
    "jmp 2f",
    ".globl shim_child",
    "shim_child:",
    "call {child}",
    "jmp 2f",
    ".globl shim_faulted",
    "shim_faulted:",
    "mov rdi, rsp",
    "cld",
    "call {faulted}",
    "jmp 2f",
    ".globl shim_entry",
    "shim_entry:",
    "mov r11, rsp",
    "movabs rsp, {state}",
    "mov rsp, [rsp]",
    "push rcx",
    "push r11",
    "push rax",
    "push r15",
    "push r14",
    "push r13",
    "push r12",
    "push rbp",
    "push rbx",
    "push r9",
    "push r8",
    "push r10",
    "push rdx",
    "push rsi",
    "push rdi",
    "push rax",
    "sub rsp, 256",
    ".irp n,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15",
    "movaps [rsp+16*\\n], xmm\\n",
    ".endr",
    "mov rdi, rsp",
    "cld",
    "call {system_call}",
    // Back to the program, from whatever frame is on the stack.
    "2:",
    ".irp n,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15",
    "movaps xmm\\n, [rsp+16*\\n]",
    ".endr",
    "add rsp, 256",
    "pop rax",
    "pop rdi",
    "pop rsi",
    "pop rdx",
    "pop r10",
    "pop r8",
    "pop r9",
    "pop rbx",
    "pop rbp",
    "pop r12",
    "pop r13",
    "pop r14",
    "pop r15",
    "add rsp, 8",
    "pop r11",
    "pop rcx",
    "mov rsp, r11",
    "jmp rcx",
    ".globl shim_restorer",
    "shim_restorer:",
    "mov eax, 15",
    "syscall",
    ".globl shim_sigreturn",
    "shim_sigreturn:",
    "mov rsp, rdi",
    "mov eax, 15",
    "syscall",
    "ud2",
    ".globl shim_switch",
    "shim_switch:",
    "push rbx",
    "push rbp",
    "push r12",
    "push r13",
    "push r14",
    "push r15",
    "mov [rdi], rsp",
    "mov rsp, rsi",
    "pop r15",
    "pop r14",
    "pop r13",
    "pop r12",
    "pop rbp",
    "pop rbx",
    "ret",
    ".globl shim_exit",
    "shim_exit:",
    "mov r12, rdi",
    "mov eax, 202",
    "mov rdi, rsi",
    "mov esi, 1",
    "mov edx, 1",
    "syscall",
    "mov eax, 231",
    "mov rdi, r12",
    "syscall",
    "ud2",
    ".text",
    boot = sym process::boot,
    forked = sym process::forked,
    child = sym switch::begin,
    system_call = sym system_call,
    faulted = sym faulted,
    state = const STATE,
);

/// Makes a real system call.
///
/// # Safety
/// As for [`crate::linux::syscall`].
pub unsafe fn syscall(native: u64, a: [u64; 6]) -> i64 {
    let result;
    // SAFETY: the caller guarantees that the call leaves the shim's memory intact. Linux clobbers only rax, rcx and r11.
    unsafe {
        asm!("syscall", inlateout("rax") native => result, in("rdi") a[0], in("rsi") a[1], in("rdx") a[2],
            in("r10") a[3], in("r8") a[4], in("r9") a[5], lateout("rcx") _, lateout("r11") _, options(nostack));
    }
    result
}

/// Prepares the stack below a new thread's frame as `shim_switch` leaves one, and returns its stack pointer.
///
/// # Safety
/// The memory below `frame` must be an unused stack.
pub unsafe fn first_stack(frame: *mut Frame) -> u64 {
    // SAFETY: the stack has room for six registers and where to return to.
    unsafe {
        let saved = frame.cast::<u64>().sub(7);
        saved.add(6).write(shim_child as *const () as u64);
        saved as u64
    }
}

pub fn thread_pointer() -> u64 {
    let pointer;
    // SAFETY: this only reads a register.
    unsafe { asm!("rdfsbase {}", out(reg) pointer) };
    pointer
}

pub fn set_thread_pointer(pointer: u64) {
    // SAFETY: the shim has nothing thread-local.
    unsafe { asm!("wrfsbase {}", in(reg) pointer) };
}

/// Keeps the vector registers that a frame lacks for a thread.
///
/// # Safety
/// The calling thread must have the turn.
pub unsafe fn save_vectors(thread: usize) {
    // SAFETY: the area is large enough for these parts, and aligned.
    unsafe {
        let area = &raw mut (*SHARED).vectors[thread];
        asm!("xsave64 [{}]", in(reg) area, in("eax") VECTORS, in("edx") 0);
    }
}

/// The reverse of [`save_vectors`].
///
/// # Safety
/// The calling thread must have the turn.
pub unsafe fn load_vectors(thread: usize) {
    // SAFETY: the area was written by `save_vectors`, or is zero, which is the initial state.
    unsafe {
        let area = &raw const (*SHARED).vectors[thread];
        asm!("xrstor64 [{}]", in(reg) area, in("eax") VECTORS, in("edx") 0,
            out("xmm0") _, out("xmm1") _, out("xmm2") _, out("xmm3") _, out("xmm4") _, out("xmm5") _,
            out("xmm6") _, out("xmm7") _, out("xmm8") _, out("xmm9") _, out("xmm10") _, out("xmm11") _,
            out("xmm12") _, out("xmm13") _, out("xmm14") _, out("xmm15") _);
    }
}
