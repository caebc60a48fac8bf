//! Real signals, which come from the processor only, and handlers of programs.
//!
//! A program's handler gets a frame on its stack just as Linux makes it, and its `rt_sigreturn` is Linux' own in the end: that
//! restores every register.

use core::sync::atomic::{Ordering::SeqCst, compiler_fence};

use squall_simulated_kernel::{Action, Delivery, Program as _, numbers as nr};

use crate::cpuid::cpuid;
use crate::entry::{shim_entry, shim_faulted, shim_restorer, shim_sigreturn};
use crate::frame::Frame;
use crate::linux::{User, syscall};
use crate::patch::patch;
use crate::process::end;
use crate::switch::VECTORS;
use crate::turn::Turn;
use crate::{SHARED, STATE};

const ON_STACK: u64 = 0x0800_0000;
const ILLEGAL: u32 = 4;
const BUS: u32 = 7;
const ARITHMETIC: u32 = 8;
const MEMORY: u32 = 11;
const CALL: u32 = 31;

/// Where things are in the frame that Linux makes for a handler, from its start.
mod at {
    pub const CONTEXT: u64 = 8;
    pub const STACK: u64 = CONTEXT + 16;
    pub const REGISTERS: u64 = CONTEXT + 40;
    pub const VECTORS: u64 = REGISTERS + 8 * 23;
    pub const MASK: u64 = CONTEXT + 296;
    pub const INFO: u64 = CONTEXT + 304;
    pub const LEN: u64 = INFO + 128;
}

/// Places of registers in a context.
const RDI: usize = 8;
const RSI: usize = 9;
const RBX: usize = 11;
const RDX: usize = 12;
const RAX: usize = 13;
const RCX: usize = 14;
const RSP: usize = 15;
const RIP: usize = 16;

/// Puts the process under the simulation: from here on its system calls come to the shim.
///
/// # Safety
/// `process` must be the calling process, or two processes would share a signal stack.
pub unsafe fn prepare(process: usize) {
    const SIGINFO_RESTORER_NODEFER: u64 = 4 | 0x0400_0000 | 0x4000_0000;
    for signal in [ILLEGAL, BUS, ARITHMETIC, MEMORY, CALL] {
        let handler = if signal == CALL { on_call as *const () } else { on_fault as *const () };
        let flags = SIGINFO_RESTORER_NODEFER | ON_STACK;
        let action =
            Action { handler: handler as u64, flags, restorer: shim_restorer as *const () as u64, mask: 0 };
        // SAFETY: `action` is a kernel `sigaction`, and both handlers have the SA_SIGINFO signature.
        unsafe { syscall(nr::RT_SIGACTION, &[u64::from(signal), &raw const action as u64, 0, 8]) };
    }
    crate::preempt::prepare();
    // rdtsc faults: it would tell the real time.
    // SAFETY: PR_SET_TSC takes no pointers.
    unsafe { syscall(nr::PRCTL, &[26, 2]) };
    // SAFETY: PR_SET_NO_NEW_PRIVS takes no pointers.
    unsafe { syscall(nr::PRCTL, &[38, 1]) };
    // SAFETY: the caller guarantees that `process` is this process.
    unsafe { adopt(process) };
    // A process that has become another program has a filter already. One more does the same.
    filter();
}

/// Sets what a child cannot inherit: its parent-death signal and its own signal stack.
///
/// # Safety
/// `process` must be the calling process, or two processes would share a signal stack.
pub unsafe fn adopt(process: usize) {
    const PARENT_DEATH_SIGNAL: u64 = 1;
    // SAFETY: PR_SET_PDEATHSIG takes no pointers.
    unsafe { syscall(nr::PRCTL, &[PARENT_DEATH_SIGNAL, 9]) };
    const ALLOW_TRACER: u64 = 0x5961_6d61;
    // Where Yama restricts tracing, a process that kills this one must still be able to release its robust futexes.
    // SAFETY: `getppid` and PR_SET_PTRACER take no pointers.
    unsafe { syscall(nr::PRCTL, &[ALLOW_TRACER, syscall(nr::GETPPID, &[]) as u64]) };
    let stack = trap_stack(process);
    // SAFETY: `stack` is a `stack_t` for memory that is reserved for this process.
    unsafe { syscall(nr::SIGALTSTACK, &[stack.as_ptr() as u64, 0]) };
}

fn trap_stack(process: usize) -> [u64; 3] {
    // SAFETY: the index is bounds-checked within the mapping, and no reference is created.
    let stack = unsafe { &raw const (*SHARED).traps[process] };
    [stack as u64, 0, size_of::<squall_simulated_kernel::Stack>() as u64]
}

/// Calls from the shim's own addresses pass, and those that map the shim into what `execve` has started; all others trap.
fn filter() {
    #[repr(C)]
    struct Instruction(u16, u8, u8, u32);
    #[repr(C)]
    struct Filter(u16, *const Instruction);
    // The upper halves of the caller's address and of the first argument.
    const CALLER: u32 = 12;
    const WHERE: u32 = 20;
    // The flags of `mmap`. Only a mapping that replaces nothing may pass unseen.
    const FLAGS: u32 = 40;
    const NO_REPLACE: u32 = 0x10_0000;
    let code = [
        Instruction(0x20, 0, 0, CALLER),
        Instruction(0x15, 6, 0, (STATE >> 32) as u32),
        Instruction(0x20, 0, 0, 0),
        Instruction(0x15, 0, 5, nr::MMAP as u32),
        Instruction(0x20, 0, 0, WHERE),
        Instruction(0x15, 0, 3, (STATE >> 32) as u32),
        Instruction(0x20, 0, 0, FLAGS),
        Instruction(0x45, 0, 1, NO_REPLACE),
        Instruction(0x06, 0, 0, 0x7fff_0000),
        Instruction(0x06, 0, 0, 0x0003_0000),
    ];
    let filter = Filter(code.len() as u16, code.as_ptr());
    // SAFETY: `filter` and `code` outlive the call, which only reads them.
    if unsafe { syscall(nr::SECCOMP, &[1, 0, &raw const filter as u64]) } != 0 {
        // Nobody has the turn to say so: the harness sees the exit.
        // SAFETY: `exit_group` takes no pointers.
        unsafe { syscall(nr::EXIT_GROUP, &[99]) };
    }
}

/// A system call from a site that is not patched.
///
/// # Safety
/// Only Linux may call this, as a signal handler with SA_SIGINFO.
unsafe extern "C" fn on_call(_: u32, _: *const u8, context: *mut u64) {
    // SAFETY: a `ucontext_t` has 23 registers from its sixth word on, and only this handler uses it.
    let registers = unsafe { &mut *context.add(5).cast::<[u64; 23]>() };
    // SAFETY: only the program's calls trap, and a program runs only while it has the turn.
    let turn = &mut unsafe { Turn::assume() };
    // SAFETY: the two bytes before the instruction pointer are the trapped `syscall`, surrounded by mapped code.
    match unsafe { patch(turn, registers[RIP] - 2, registers[RAX]) } {
        Some(stub) => registers[RIP] = stub,
        None => {
            registers[RCX] = registers[RIP];
            registers[RIP] = shim_entry as *const () as u64;
        }
    }
}

/// The processor refused an instruction.
///
/// # Safety
/// Only Linux may call this, as a signal handler with SA_SIGINFO.
pub unsafe extern "C" fn on_fault(signal: u32, info: *const u32, context: *mut u64) {
    // SAFETY: a `ucontext_t` has 23 registers from its sixth word on, and `si_code` is the third field of `siginfo_t`.
    let (registers, code) = unsafe { (&mut *context.add(5).cast::<[u64; 23]>(), *info.add(2)) };
    // SAFETY: only the thread that has the turn runs. If the shim itself has faulted, the code that used its `Turn`
    // never resumes. `user` gets only the program's stack.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    if registers[RIP] >> 32 == STATE >> 32 {
        return abandon_call(turn, signal, registers);
    }
    // SAFETY: a general protection fault (code 128) leaves the instruction pointer in mapped code.
    if signal == MEMORY && code == 128 && unsafe { emulate(turn, registers) } {
        return;
    }
    if !turn.with(|k| k.handles_fault(signal)) {
        end(turn, signal);
    }
    let action = turn.with(|k| k.action(signal));
    let blocked = turn.with(|k| k.begin_handler(signal));
    // SAFETY: Linux wrote `context` with its `siginfo_t`, and the program installed the handler.
    unsafe { enter_handler(turn, user, context, &Delivery { signal, action, blocked }) };
}

/// Copies a signal frame to the program's stack, and changes `context` so that returning from it enters the handler.
///
/// # Safety
/// `context` must be the `ucontext_t` of a complete signal frame on one of the shim's stacks.
pub unsafe fn enter_handler(turn: &mut Turn, user: &mut User, context: *mut u64, delivery: &Delivery) {
    let Delivery { signal, action, blocked } = *delivery;
    // SAFETY: the frame and the vector state are on a stack of the shim. `room` reserves space for both on the
    // program's stack, so the copies do not overlap.
    unsafe {
        let registers = &mut *context.add(5).cast::<[u64; 23]>();
        let vectors = *context.add(5 + 23) as *const u8;
        let len = vector_len(vectors);
        let (area, frame) = room(turn, registers[RSP], action.flags, len);
        core::ptr::copy_nonoverlapping(vectors, area as *mut u8, len as usize);
        core::ptr::copy_nonoverlapping(context.cast::<u8>().sub(8), frame as *mut u8, at::LEN as usize);
        finish(turn, user, frame, area, action.restorer, blocked);
        registers[RSP] = frame;
        registers[RDI] = u64::from(signal);
        registers[RSI] = frame + at::INFO;
        registers[RDX] = frame + at::CONTEXT;
        registers[RAX] = 0;
        registers[RIP] = action.handler;
    }
}

/// Handles a fault in the shim, which a program's bad address has caused: the call fails with `EFAULT`. As on Linux, the
/// process ends if the address is that of a signal frame.
fn abandon_call(turn: &mut Turn, signal: u32, registers: &mut [u64; 23]) {
    if !matches!(signal, MEMORY | BUS) {
        panic!("internal error: signal {signal} in the shim at {:#x}", registers[RIP]);
    }
    let (top, framing) = turn.with(|k| (k.me().stack, k.me().framing));
    let in_call = top.wrapping_sub(registers[RSP]) < size_of::<squall_simulated_kernel::Stack>() as u64;
    if framing || !in_call {
        end(turn, MEMORY);
    }
    registers[RSP] = top - size_of::<Frame>() as u64;
    registers[RIP] = shim_faulted as *const () as u64;
}

/// Runs `access`, which reads or writes a signal frame on the program's stack.
pub fn framing<R>(turn: &mut Turn, access: impl FnOnce(&mut Turn) -> R) -> R {
    turn.with(|k| k.me().framing = true);
    compiler_fence(SeqCst);
    let result = access(turn);
    compiler_fence(SeqCst);
    turn.with(|k| k.me().framing = false);
    result
}

/// Answers `cpuid`, and `rdtsc` and `rdtscp` with virtual time. False for any other instruction.
///
/// # Safety
/// Three bytes at the instruction pointer must be readable.
unsafe fn emulate(turn: &mut Turn, registers: &mut [u64; 23]) -> bool {
    // SAFETY: the caller guarantees three readable bytes at the instruction pointer.
    let code = unsafe { (registers[RIP] as *const [u8; 3]).read_unaligned() };
    let len = match code {
        [0x0f, 0xa2, _] => {
            let answer = cpuid(turn, registers[RAX] as u32, registers[RCX] as u32);
            [registers[RAX], registers[RBX], registers[RCX], registers[RDX]] = answer.map(u64::from);
            registers[RIP] += 2;
            return true;
        }
        [0x0f, 0x31, _] => 2,
        [0x0f, 0x01, 0xf9] => {
            registers[RCX] = 0;
            3
        }
        _ => return false,
    };
    let count = turn.with(|k| {
        k.now += 20;
        2 * k.now
    });
    registers[RAX] = count & 0xffff_ffff;
    registers[RDX] = count >> 32;
    registers[RIP] += len;
    true
}

/// How long a saved vector state is.
///
/// # Safety
/// `state` must point to at least 512 readable bytes.
pub unsafe fn vector_len(state: *const u8) -> u64 {
    const MAGIC: u32 = 0x4650_5853;
    // SAFETY: the caller's state has at least 512 bytes.
    unsafe {
        let magic = state.add(464).cast::<u32>().read_unaligned();
        if magic == MAGIC { u64::from(state.add(468).cast::<u32>().read_unaligned()) } else { 512 }
    }
}

/// Where vector registers and a frame go on the program's stack, or on the one for its handlers.
fn room(turn: &mut Turn, stack: u64, flags: u64, len: u64) -> (u64, u64) {
    const RED_ZONE: u64 = 128;
    let [start, size] = turn.with(|k| k.me().alternate);
    let there = stack > start && stack <= start + size;
    let top = if flags & ON_STACK != 0 && size > 0 && !there { start + size } else { stack - RED_ZONE };
    let area = (top - len) & !63;
    (area, ((area - at::LEN) & !15) - 8)
}

/// Writes the program's restorer, signal stack, vector area and mask to a signal frame.
fn finish(turn: &mut Turn, user: &mut User, frame: u64, area: u64, restorer: u64, blocked: u64) {
    let [start, len] = turn.with(|k| k.me().alternate);
    user.put_u64(frame, &[restorer]);
    user.put_u64(frame + at::STACK, &[start, if len == 0 { 2 } else { 0 }, len]);
    user.put_u64(frame + at::VECTORS, &[area]);
    user.put_u64(frame + at::MASK, &[blocked]);
}

/// Lets a program's handler run when its call returns. `again`: the call, which is made once more after that.
///
/// # Safety
/// `frame` must hold the registers of the running thread's system call.
pub unsafe fn deliver(
    turn: &mut Turn,
    user: &mut User,
    frame: &mut Frame,
    delivery: &Delivery,
    again: Option<u64>,
) {
    // SAFETY: the caller guarantees that `frame` belongs to the running thread.
    framing(turn, |turn| unsafe { push_frame(turn, user, frame, delivery, again) });
}

/// # Safety
/// As for [`deliver`].
unsafe fn push_frame(
    turn: &mut Turn,
    user: &mut User,
    frame: &mut Frame,
    delivery: &Delivery,
    again: Option<u64>,
) {
    const CODE_AND_DATA: u64 = 0x002b_0000_0000_0033;
    let f = *frame;
    let len = saved_len(turn);
    // The second mark follows the state.
    let (area, at) = room(turn, f.rsp, delivery.action.flags, len + 4);
    // SAFETY: `room` reserved `len + 4` bytes, aligned to 64, on the program's stack.
    unsafe { save(turn, user, area, len, &f) };
    let (rip, rax) = match again {
        Some(number) => (shim_entry as *const () as u64, number),
        None => (f.rip, f.rax),
    };
    let registers = [
        f.r8,
        f.r9,
        f.r10,
        0x202,
        f.r12,
        f.r13,
        f.r14,
        f.r15,
        f.rdi,
        f.rsi,
        f.rbp,
        f.rbx,
        f.rdx,
        rax,
        f.rip,
        f.rsp,
        rip,
        0x202,
        CODE_AND_DATA,
        0,
        0,
        0,
        0,
        0,
    ];
    user.put_u64(at + at::CONTEXT, &[7, 0]);
    user.put_u64(at + at::REGISTERS, &registers);
    user.put_u64(at + at::REGISTERS + 8 * registers.len() as u64, &[0; 8]);
    return_into_handler(turn, user, frame, delivery, [area, at]);
}

/// Completes the signal frame at `at`, whose vector state is at `area`, and lets the call return into the handler.
fn return_into_handler(
    turn: &mut Turn,
    user: &mut User,
    frame: &mut Frame,
    delivery: &Delivery,
    [area, at]: [u64; 2],
) {
    turn.with(|k| k.delivered()).write(at + at::INFO, user);
    finish(turn, user, at, area, delivery.action.restorer, delivery.blocked);
    (frame.rsp, frame.rip, frame.rax) = (at, delivery.action.handler, 0);
    (frame.rdi, frame.rsi, frame.rdx) = (u64::from(delivery.signal), at + at::INFO, at + at::CONTEXT);
}

/// The length of the vector state that Linux reads when a handler returns: more than what `VECTORS` stands for, but without the
/// matrices of AMX, which programs have to ask for.
fn saved_len(turn: &mut Turn) -> u64 {
    const READ: u32 = 0x1_ffff;
    let parts = cpuid(turn, 0xd, 0)[0] & READ;
    let ends = (2..17).filter(|part| parts >> part & 1 == 1).map(|part| {
        let [len, offset, ..] = cpuid(turn, 0xd, part);
        offset + len
    });
    u64::from(ends.fold(576, u32::max))
}

/// Saves the program's vector registers as Linux expects them.
///
/// # Safety
/// `area` must be aligned to 64 and have `len + 4` unused, writable bytes, where `len` is `saved_len()`.
unsafe fn save(turn: &mut Turn, user: &mut User, area: u64, len: u64, frame: &Frame) {
    const HEADER: u64 = 512;
    const XMM: u64 = 160;
    const MARKS: u64 = 464;
    user.put_u64(area + HEADER, &[0; 8]);
    // SAFETY: the caller's area is aligned and long enough.
    unsafe {
        core::arch::asm!("xsave64 [{}]", in(reg) area, in("eax") VECTORS, in("edx") 0);
        // The lower halves are the shim's own by now.
        core::ptr::copy_nonoverlapping(frame.xmm.as_ptr(), (area + XMM) as *mut u128, 16);
    }
    let present = user.u64(area + HEADER) | 2;
    user.put_u64(area + HEADER, &[present]);
    let parts = cpuid(turn, 0xd, 0)[0] & VECTORS;
    user.put_u32(area + MARKS, &[0x4650_5853, len as u32 + 4, parts, 0, len as u32, 0, 0, 0, 0, 0, 0, 0]);
    user.put_u32(area + len, &[0x4650_5845]);
}

/// A program's handler has returned. This returns only if that has unblocked another signal, whose handler `frame` then
/// enters with the same context.
///
/// # Safety
/// `frame` must hold the registers of the running thread's `rt_sigreturn`.
pub unsafe fn back(turn: &mut Turn, user: &mut User, frame: &mut Frame) {
    let start = frame.rsp - at::CONTEXT;
    let blocked = framing(turn, |_| user.u64(start + at::MASK));
    turn.with(|k| k.returned(blocked));
    let Some(delivery) = crate::next_handler(turn) else {
        // The real signal mask and signal stack must remain those of the shim.
        user.put_u64(start + at::MASK, &[0]);
        user.put_u64(start + at::STACK, &trap_stack(turn.with(|k| k.process())));
        // SAFETY: the stack pointer is at the signal frame of the handler that has just returned.
        unsafe { shim_sigreturn(frame.rsp) }
    };
    framing(turn, |turn| {
        let (vectors, stack) =
            (user.u64(start + at::VECTORS), user.u64(start + at::REGISTERS + 8 * RSP as u64));
        // SAFETY: the old frame is intact. The new one is in the same place or on another stack, where `room` has
        // reserved space for it.
        let places = unsafe {
            let len = vector_len(vectors as *const u8);
            let (area, at) = room(turn, stack, delivery.action.flags, len);
            core::ptr::copy(vectors as *const u8, area as *mut u8, len as usize);
            core::ptr::copy(start as *const u8, at as *mut u8, at::LEN as usize);
            [area, at]
        };
        return_into_handler(turn, user, frame, &delivery, places);
    });
}
