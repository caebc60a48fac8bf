//! Preemption between system calls, by single-stepping with the trap flag. The simulated kernel decides when; see its
//! modules `schedule::stepping` and `schedule::spin`.

use core::arch::{asm, global_asm};

use squall_simulated_kernel::{Action, Position, Stepped, numbers as nr};

use crate::entry::{shim_restorer, shim_sigreturn};
use crate::frame::Frame;
use crate::linux::{User, syscall};
use crate::turn::Turn;
use crate::{STATE, fault, switch};

const SIGTRAP: u32 = 5;
/// Sent by the harness to a process that makes no calls. It is ignored until the handler is installed.
const SIGURG: u32 = 23;
/// `si_code` of a single step.
const TRAP_TRACE: u32 = 2;
const TRAP_FLAG: u64 = 0x100;
const DIRECTION_FLAG: u64 = 0x400;
/// The arithmetic flags and the direction flag.
const PROGRAM_FLAGS: u64 = 0xcd5;

/// Words of a `ucontext_t`.
const REGISTERS: usize = 5;
/// Where `rax`, `rcx` and so on are among the registers, in the order of their numbers in instructions.
const GENERAL: [usize; 16] = [13, 14, 12, 11, 15, 10, 9, 8, 0, 1, 2, 3, 4, 5, 6, 7];
const RCX: usize = REGISTERS + 14;
const RIP: usize = REGISTERS + 16;
const FLAGS: usize = REGISTERS + 17;
const VECTORS: usize = REGISTERS + 23;
/// The `siginfo_t` follows it.
const INFO: usize = 38;
const WORDS: usize = INFO + 16;

/// What Linux passes to a signal handler, and reads again when that returns.
type Context = [u64; WORDS];

unsafe extern "C" {
    fn shim_step();
}

// A call returns here to begin single-stepping, with its true return address in the frame's `unused` word.
global_asm!(".globl shim_step", "shim_step:", "int3", "ud2");

/// Installs the handlers.
pub fn prepare() {
    const SIGINFO_RESTORER_ONSTACK_RESTART: u64 = 4 | 0x0400_0000 | 0x0800_0000 | 0x1000_0000;
    const NODEFER: u64 = 0x4000_0000;
    for signal in [SIGTRAP, SIGURG] {
        let action = Action {
            handler: on_signal as *const () as u64,
            // The handler of a preempted thread does not return before other threads run.
            flags: SIGINFO_RESTORER_ONSTACK_RESTART | NODEFER,
            restorer: shim_restorer as *const () as u64,
            mask: 0,
        };
        // SAFETY: `action` is a kernel `sigaction`, and the handler has the SA_SIGINFO signature.
        unsafe { syscall(nr::RT_SIGACTION, &[u64::from(signal), &raw const action as u64, 0, 8]) };
    }
    block_interruptions(false);
}

/// Blocks or unblocks the harness's interruptions. They would stop a process that is traced during `execve`.
pub fn block_interruptions(blocked: bool) {
    let set = 1_u64 << (SIGURG - 1);
    // SAFETY: `set` is a signal set of eight bytes that outlives the call.
    unsafe { syscall(nr::RT_SIGPROCMASK, &[u64::from(!blocked), &raw const set as u64, 0, 8]) };
}

/// Makes the system call of `frame` return with the trap flag set.
pub fn begin_stepping(frame: &mut Frame) {
    frame.unused = core::mem::replace(&mut frame.rip, shim_step as *const () as u64);
}

/// # Safety
/// Only Linux may call this, as a signal handler with SA_SIGINFO.
unsafe extern "C" fn on_signal(signal: u32, info: *const u32, raw: *mut u64) {
    // SAFETY: Linux puts the `siginfo_t` right after the `ucontext_t`, and `si_code` is its third field.
    let (code, context) = unsafe { (*info.add(2), &mut *raw.cast::<Context>()) };
    let begins = signal == SIGTRAP && context[RIP] == shim_step as *const () as u64 + 1;
    if !begins && context[RIP] >> 32 == STATE >> 32 {
        // Single-stepping ends at the shim's entry. In the shim the thread may not have the turn.
        context[FLAGS] &= !TRAP_FLAG;
        return;
    }
    if signal == SIGTRAP && !begins && code != TRAP_TRACE {
        // SAFETY: these are the arguments that Linux has passed for the program's own breakpoint.
        return unsafe { fault::on_fault(signal, info, raw) };
    }
    // SAFETY: the program was running, so it has the turn. `user` gets only its code and its stack.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    if begins {
        // SAFETY: the frame of the call is still at the top of the thread's stack in the shim.
        let to = unsafe { (*(turn.with(|k| k.me().stack) as *const Frame).sub(1)).unused };
        (context[RIP], context[RCX]) = (to, to);
    } else if signal == SIGURG && !turn.with(|k| k.begins_probe()) {
        return;
    }
    let general = GENERAL.map(|place| context[REGISTERS + place]);
    // SAFETY: the saved vector state is aligned, and has the x87 and SSE registers from byte 32 to byte 416.
    let vectors = unsafe { core::slice::from_raw_parts((context[VECTORS] + 32) as *const u64, 48) };
    let at = Position { rip: context[RIP], flags: context[FLAGS] & PROGRAM_FLAGS, general, vectors };
    match turn.with(|k| k.stepped(&at, user)) {
        Stepped::Continue => context[FLAGS] |= TRAP_FLAG,
        Stepped::Release => context[FLAGS] &= !TRAP_FLAG,
        // SAFETY: `context` is this handler's, and the thread's stack in the shim is free while the program runs.
        Stepped::Preempt => unsafe { leave_signal_stack(context, turn.with(|k| k.me().stack)) },
    }
}

/// Moves a signal's context to the thread's own stack, and continues there with `preempted`. The signal stack is shared
/// by all threads of the process.
///
/// # Safety
/// `context` must be that of the running handler, and `top` the top of the running thread's unused stack in the shim.
unsafe fn leave_signal_stack(context: &Context, top: u64) -> ! {
    // SAFETY: the stack has room for the vector state and the context, and nothing returns to the signal stack.
    unsafe {
        let len = fault::vector_len(context[VECTORS] as *const u8);
        let vectors = (top - len) & !63;
        core::ptr::copy_nonoverlapping(context[VECTORS] as *const u8, vectors as *mut u8, len as usize);
        let copy = ((vectors - size_of::<Context>() as u64) & !15) as *mut Context;
        copy.write(*context);
        (*copy)[VECTORS] = vectors;
        asm!("lea rsp, [rdi - 16]", "call {}", sym preempted, in("rdi") copy, options(noreturn));
    }
}

/// Lets others run, then returns to the program, or to its handler if a signal has arrived meanwhile. The runtime of Go
/// switches goroutines in such a handler.
///
/// # Safety
/// `context` must hold the registers of the running thread, on its stack in the shim.
unsafe extern "C" fn preempted(context: &mut Context) -> ! {
    // SAFETY: the thread has the turn, and the handler's `Turn` is not used again. `user` gets only the program's stack.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    switch::others(turn);
    turn.with(|k| k.preemption_ends());
    context[FLAGS] &= !TRAP_FLAG;
    if let Some(delivery) = crate::next_handler(turn) {
        turn.with(|k| k.end_stepping());
        turn.with(|k| k.delivered()).write(context[INFO..].as_mut_ptr() as u64, user);
        // SAFETY: `context` is a complete signal frame, and the program installed the handler.
        fault::framing(turn, |turn| unsafe {
            fault::enter_handler(turn, user, context.as_mut_ptr(), &delivery)
        });
        context[FLAGS] &= !DIRECTION_FLAG;
    } else if turn.with(|k| k.is_stepped()) {
        context[FLAGS] |= TRAP_FLAG;
    }
    // SAFETY: `context` is a signal frame with the thread's registers.
    unsafe { shim_sigreturn(context.as_ptr() as u64) }
}
