//! Preemption between system calls, by single-stepping. The simulated kernel decides when; see its modules
//! `schedule::stepping` and `schedule::spin`.

use squall_kernel::{Action, Stepped, numbers as nr};

use crate::arch::{Context, shim_restorer, step};
use crate::linux::{User, syscall};
use crate::turn::Turn;
use crate::{fault, is_in_shim, switch};

const SIGTRAP: u32 = 5;
/// Sent by the harness to a process that makes no calls. It is ignored until the handler is installed.
const SIGURG: u32 = 23;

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

/// # Safety
/// Only Linux may call this, as a signal handler with SA_SIGINFO.
unsafe extern "C" fn on_signal(signal: u32, info: *const u32, mut context: Context) {
    // SAFETY: `si_code` is the third field of `siginfo_t`.
    let is_step = signal == SIGTRAP && step::has_ended(&mut context, unsafe { *info.add(2) });
    if is_in_shim(*context.pc()) {
        // Single-stepping ends at the shim's entry. In the shim the thread may not have the turn.
        return step::release(&mut context);
    }
    if signal == SIGTRAP && !is_step {
        // SAFETY: these are the arguments that Linux has passed for the program's own breakpoint.
        return unsafe { fault::on_fault(signal, info, context) };
    }
    // SAFETY: the program was running, so it has the turn. `user` gets only its code and its stack.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    if signal == SIGURG && !turn.with(|k| k.begins_probe()) {
        return;
    }
    match context.with_registers(|at| turn.with(|k| k.stepped_at(at, user))) {
        // SAFETY: the simulated kernel has just read the instruction.
        Stepped::Continue => unsafe { step::once(&mut context) },
        Stepped::Release => step::release(&mut context),
        Stepped::Preempt => {
            step::release(&mut context);
            // SAFETY: the thread's stack in the shim is free while the program runs. The signal stack is shared by all
            // threads of the process, and nothing returns to it.
            unsafe { context.copy_below(turn.with(|k| k.me().stack)).continue_below(preempted) }
        }
    }
}

/// Lets others run, then returns to the program, or to its handler if a signal has arrived meanwhile. The runtime of Go
/// switches goroutines in such a handler.
///
/// # Safety
/// `context` must hold the registers of the running thread, on its stack in the shim.
unsafe extern "C" fn preempted(mut context: Context) -> ! {
    // SAFETY: the thread has the turn, and the handler's `Turn` is not used again. `user` gets only the program's stack.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    switch::report(turn);
    switch::others(turn);
    turn.with(|k| k.preemption_ends());
    if let Some(delivery) = crate::next_handler(turn) {
        let [.., info] = context.places();
        turn.with(|k| k.end_stepping());
        turn.with(|k| k.delivered()).write(info, user);
        // SAFETY: `context` is a complete signal frame, and the program installed the handler.
        fault::framing(turn, |turn| unsafe { fault::enter_handler(turn, user, &mut context, &delivery) });
    } else if turn.with(|k| k.is_stepped()) {
        // SAFETY: the instruction was readable before the preemption. If it is gone, the process ends as it would have.
        fault::framing(turn, |_| unsafe { step::once(&mut context) });
    }
    // SAFETY: `context` is a signal frame with the thread's registers.
    unsafe { context.resume() }
}
