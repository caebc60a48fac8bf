//! Real signals, which come from the processor only, and handlers of programs.
//!
//! A program's handler gets a frame on its stack just as Linux makes it, and its `rt_sigreturn` is Linux' own in the end: that
//! restores every register.

use core::sync::atomic::{Ordering::SeqCst, compiler_fence};

use squall_kernel::arch::native_number;
use squall_kernel::{Action, Call, Delivery, Program as _, numbers as nr};

use crate::arch::{self, Context, Frame, shim_faulted, shim_restorer};
use crate::linux::{User, syscall};
use crate::process::end;
use crate::turn::Turn;
use crate::{SHARED, STATE, is_in_shim};

const ON_STACK: u64 = 0x0800_0000;
const ILLEGAL: u32 = 4;
const BUS: u32 = 7;
const ARITHMETIC: u32 = 8;
const MEMORY: u32 = 11;
const CALL: u32 = 31;

/// `si_code` of a signal that has no address.
const FROM_KERNEL: u32 = 128;
/// Where the signal stack is in a `ucontext_t`.
const STACK_AT: u64 = 16;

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

/// The `stack_t` of the stack on which the shim handles the real signals of a process.
pub fn trap_stack(process: usize) -> [u64; 3] {
    // SAFETY: the index is bounds-checked within the mapping, and no reference is created.
    let stack = unsafe { &raw const (*SHARED).traps[process] };
    [stack as u64, 0, size_of::<squall_kernel::Stack>() as u64]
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
        Instruction(0x15, 0, 5, native_number(nr::MMAP) as u32),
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
unsafe extern "C" fn on_call(_: u32, _: *const u8, mut context: Context) {
    // SAFETY: only the program's calls trap, and a program runs only while it has the turn.
    unsafe { arch::patch::redirect(&mut Turn::assume(), &mut context) }
}

/// The processor refused an instruction.
///
/// # Safety
/// Only Linux may call this, as a signal handler with SA_SIGINFO.
pub unsafe extern "C" fn on_fault(signal: u32, info: *const u32, mut context: Context) {
    // SAFETY: only the thread that has the turn runs. If the shim itself has faulted, the code that used its `Turn`
    // never resumes. `user` gets only the program's stack. `si_code` is the third field of `siginfo_t`.
    let (turn, user, code) = unsafe { (&mut Turn::assume(), &mut User::new(), *info.add(2)) };
    if is_in_shim(*context.pc()) {
        return abandon_call(turn, signal, &mut context);
    }
    if arch::step::is_ended_by_fault(&mut context) {
        turn.with(|k| k.end_stepping());
    }
    // SAFETY: such a fault leaves the instruction pointer in mapped code.
    if signal == MEMORY && code == FROM_KERNEL && unsafe { arch::traps::emulate(turn, &mut context) } {
        return;
    }
    if !turn.with(|k| k.handles_fault(signal)) {
        turn.with(|k| k.note_interruption(squall_kernel::activity::Reason::Crash, signal.into()));
        context.with_registers(|at| turn.with(|k| k.note_registers(at)));
        crate::switch::report(turn);
        end(turn, signal);
    }
    let action = turn.with(|k| k.action(signal));
    let blocked = turn.with(|k| k.begin_handler(signal));
    // SAFETY: Linux wrote `context` with its `siginfo_t`, and the program installed the handler.
    unsafe { enter_handler(turn, user, &mut context, &Delivery { signal, action, blocked }) };
}

/// The virtual time for a program that reads the processor's counter. Each reading takes some.
pub fn read_counter(turn: &mut Turn) -> u64 {
    turn.with(|k| {
        k.now += 20;
        k.now
    })
}

/// Copies a signal frame to the program's stack, and changes `context` so that returning from it enters the handler.
///
/// # Safety
/// `context` must be on one of the shim's stacks, and have the running thread's registers.
pub unsafe fn enter_handler(turn: &mut Turn, user: &mut User, context: &mut Context, delivery: &Delivery) {
    let top = top(turn, *context.sp(), delivery);
    // SAFETY: the program does not use its stack below that top.
    let copy = unsafe { context.copy_below(top) };
    finish(turn, user, &copy, delivery);
    copy.enter_from_signal(user, context, delivery);
}

/// Handles a fault in the shim, which a program's bad address has caused: the call fails with `EFAULT`. As on Linux, the
/// process ends if the address is that of a signal frame.
fn abandon_call(turn: &mut Turn, signal: u32, context: &mut Context) {
    if !matches!(signal, MEMORY | BUS) {
        panic!("internal error: signal {signal} in the shim at {:#x}", context.pc());
    }
    let (top, framing) = turn.with(|k| (k.me().stack, k.me().framing));
    let in_call = top.wrapping_sub(*context.sp()) < size_of::<squall_kernel::Stack>() as u64;
    if framing || !in_call {
        end(turn, MEMORY);
    }
    *context.sp() = top - size_of::<Frame>() as u64;
    *context.pc() = shim_faulted as *const () as u64;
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

/// The address below which a signal frame goes: on the program's stack, or on the one for its handlers.
fn top(turn: &mut Turn, stack: u64, delivery: &Delivery) -> u64 {
    /// Functions on x86-64 and stubs on ARM use memory just below the stack pointer.
    const RED_ZONE: u64 = 128;
    let [start, size] = turn.with(|k| k.me().alternate);
    let there = stack > start && stack <= start + size;
    if delivery.action.flags & ON_STACK != 0 && size > 0 && !there { start + size } else { stack - RED_ZONE }
}

/// Writes the program's signal stack and mask to a signal frame.
fn finish(turn: &mut Turn, user: &mut User, context: &Context, delivery: &Delivery) {
    let ([start, len], [at, mask, _]) = (turn.with(|k| k.me().alternate), context.places());
    user.put_u64(at + STACK_AT, &[start, if len == 0 { 2 } else { 0 }, len]);
    user.put_u64(mask, &[delivery.blocked]);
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
    again: Option<&Call>,
) {
    framing(turn, |turn| {
        let top = top(turn, frame.sp, delivery);
        // SAFETY: the program does not use its stack below that top, and `frame` is the running thread's.
        let context = unsafe { Context::save(turn, user, top, frame, again) };
        return_into_handler(turn, user, frame, delivery, &context);
    });
}

/// Completes a signal frame, and lets the call return into the handler.
fn return_into_handler(
    turn: &mut Turn,
    user: &mut User,
    frame: &mut Frame,
    delivery: &Delivery,
    context: &Context,
) {
    let [.., info] = context.places();
    turn.with(|k| k.delivered()).write(info, user);
    finish(turn, user, context, delivery);
    context.enter_from_call(user, frame, delivery);
}

/// A program's handler has returned. This returns only if that has unblocked another signal, whose handler `frame` then
/// enters with the same context.
///
/// # Safety
/// `frame` must hold the registers of the running thread's `rt_sigreturn`.
pub unsafe fn back(turn: &mut Turn, user: &mut User, frame: &mut Frame) {
    // SAFETY: the caller guarantees the call.
    let mut context = unsafe { Context::restored_by(frame) };
    let [at, mask, _] = context.places();
    let blocked = framing(turn, |_| user.u64(mask));
    turn.with(|k| k.returned(blocked));
    let Some(delivery) = crate::next_handler(turn) else {
        // The real signal mask and signal stack must remain those of the shim.
        user.put_u64(mask, &[0]);
        user.put_u64(at + STACK_AT, &trap_stack(turn.with(|k| k.process())));
        // SAFETY: this is the signal frame of the handler that has just returned.
        unsafe { context.resume() }
    };
    framing(turn, |turn| {
        let top = top(turn, *context.sp(), &delivery);
        // SAFETY: the old frame is intact. The new one is in the same place or on another stack.
        let copy = unsafe { context.copy_below(top) };
        return_into_handler(turn, user, frame, &delivery, &copy);
    });
}
