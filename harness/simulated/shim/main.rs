//! The shim is mapped into every simulated process before its first instruction, and answers its system calls with the
//! simulated kernel in shared memory.
//!
//! It runs on the program's only kernel thread, but on stacks of its own. All threads of the program share that kernel
//! thread and are switched here. The thread pointer belongs to the program, so there is nothing thread-local, and the shim has
//! no writable data of its own.
//!
//! Exactly one thread of all simulated processes has the turn. Only that one touches the shared memory.
#![no_std]
#![cfg_attr(freestanding, no_main)]

mod arch;
mod fault;
mod linux;
mod patch;
mod preempt;
mod process;
mod runtime;
mod switch;
mod turn;

use squall_kernel::points::Before;
use squall_kernel::{Ask, Call, Delivery, Program as _, STATE, Shared, Step, errno, numbers as nr};

use arch::Frame;
use linux::User;
use turn::Turn;

const SHARED: *mut Shared = STATE as *mut Shared;

/// Whether an instruction belongs to the shim. The seccomp filter makes the same comparison.
fn is_in_shim(pc: u64) -> bool {
    pc >> 32 == STATE >> 32
}

/// Answers the system call that a program has made.
///
/// # Safety
/// Only `shim_entry` may call this, with the frame that it has saved.
unsafe extern "C" fn system_call(frame: *mut Frame) {
    // SAFETY: the entry code passes the frame that it has just filled.
    let frame = unsafe { &mut *frame };
    // SAFETY: a program runs only while it has the turn. `user` gets only the program's own calls, pointers and stack.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    let call = frame.call();
    let yields = turn.with(|k| k.enter(&call));
    switch::report(turn);
    if yields {
        switch::others(turn);
    }
    let before = turn.with(|k| k.before_call(&call, frame.callers(), user));
    if before == Before::Held {
        switch::others(turn);
    }
    let known = if let Before::Fail(error) = before { Some(error) } else { None };
    // SAFETY: `frame` holds this thread's registers, and `call` was read from it.
    unsafe { complete(turn, user, &call, frame, known) }
}

/// Ends a system call in which the shim has met a bad address.
///
/// # Safety
/// Only `shim_faulted` may call this, with the frame of the call that was abandoned.
unsafe extern "C" fn faulted(frame: *mut Frame) {
    // SAFETY: the frame is intact at the top of this thread's stack, and the code that used the earlier `Turn` never resumes.
    let (frame, turn, user) = unsafe { (&mut *frame, &mut Turn::assume(), &mut User::new()) };
    let call = frame.call();
    // `exit` cannot fail, and has forgotten the bad address by now.
    let result = (call.number != nr::EXIT).then_some(errno::EFAULT);
    // SAFETY: `frame` holds this thread's registers, and `call` was read from it.
    unsafe { complete(turn, user, &call, frame, result) }
}

/// Answers a call, unless its result is `known`, and then delivers signals.
///
/// # Safety
/// `call` and `frame` must be the running thread's system call and its registers.
#[inline(always)]
unsafe fn complete(turn: &mut Turn, user: &mut User, call: &Call, frame: &mut Frame, mut known: Option<i64>) {
    loop {
        // SAFETY: the caller guarantees that both belong to the running thread.
        let Some(result) = known.take().or_else(|| unsafe { answer(turn, user, call, frame) }) else {
            return;
        };
        frame.set_result(result);
        record(turn, call, result);
        if call.number == nr::MMAP && result > 0 {
            // SAFETY: the call has just succeeded.
            unsafe { arch::traps::intercept_in_mapping(turn, call, result as u64) };
        }
        // A call that has met a bad address must not have its arguments read again.
        if result != errno::EFAULT && turn.with(|k| k.after_call(call, result, user)) {
            switch::others(turn);
        }
        let mut interrupted = result == errno::EINTR && !turn.with(|k| k.was_stopped_in_call());
        while let Some(delivery) = next_handler(turn) {
            // The first handler runs within the call; the rest come after it.
            let again = interrupted && delivery.restarts(call);
            // SAFETY: `frame` holds this thread's registers, and the program installed the handler.
            unsafe { fault::deliver(turn, user, frame, &delivery, again.then_some(call)) };
            interrupted = false;
        }
        if !interrupted {
            if turn.with(|k| k.begins_stepping(call, result)) {
                arch::step::begin(frame);
            }
            return;
        }
        // No handler ran after all, so the call goes on.
    }
}

/// The next pending signal that has a handler. Those without one stop or end the process on the way.
#[inline(always)]
fn next_handler(turn: &mut Turn) -> Option<Delivery> {
    loop {
        let delivery = turn.with(|k| k.deliver())?;
        match delivery.action.handler {
            0 if turn.with(|k| k.stops(delivery.signal)) => switch::others(turn),
            0 => process::end(turn, delivery.signal),
            _ => return Some(delivery),
        }
    }
}

/// The call's result. `None` if `frame` has been set up to enter a signal handler instead.
///
/// # Safety
/// `call` and `frame` must be the running thread's system call and its registers.
unsafe fn answer(turn: &mut Turn, user: &mut User, call: &Call, frame: &mut Frame) -> Option<i64> {
    let mut step = turn.with(|k| k.call(call, user));
    loop {
        match step {
            Step::Done(result) => return Some(result),
            Step::Wait => {
                switch::others(turn);
                step = turn.with(|k| k.again(call, user));
            }
            Step::Yield => {
                switch::others(turn);
                return Some(0);
            }
            // SAFETY: the kernel returns this step only for the program's own `clone`.
            Step::Clone => return Some(unsafe { switch::clone(turn, user, call, frame) }),
            // SAFETY: the kernel returns this step only for the program's own `fork`, `vfork` or `clone`.
            Step::Fork(flags) => return Some(unsafe { process::fork(turn, user, call, flags, frame) }),
            Step::Exec => {
                let call = turn.with(|k| k.fs.exec);
                // SAFETY: the kernel returns this step only for the program's own `execve`, which it has translated.
                return Some(unsafe { process::exec(turn, &call) });
            }
            Step::Gone => switch::leave(turn),
            Step::Exit(code) => process::exit(turn, code),
            Step::Harness => {
                pass_message(turn, user, call);
                switch::harness(turn);
                pass_reply(turn, user, call);
                return Some(turn.with(|k| k.answer));
            }
            Step::Disk => {
                turn.with(|k| k.ask = Ask::Touched);
                switch::harness(turn);
                step = turn.with(|k| k.at_disk(call, user));
            }
            Step::SignalReturn => {
                record(turn, call, 0);
                // SAFETY: the kernel returns this step only for the program's own `rt_sigreturn`.
                unsafe { fault::back(turn, user, frame) };
                return None;
            }
            Step::Unknown => unreachable!("internal error: the table has not answered a call"),
        }
    }
}

/// Copies a program's request for the harness to the shared memory.
fn pass_message(turn: &mut Turn, user: &mut User, call: &Call) {
    let message = turn.message();
    message.len = (call.args[1] as usize).min(message.bytes.len());
    user.read(call.args[0], &mut message.bytes[..message.len]);
}

/// Copies the harness's reply to the program's buffer.
fn pass_reply(turn: &mut Turn, user: &mut User, call: &Call) {
    let message = turn.message();
    let [_, _, to, room, ..] = call.args;
    if to != 0 {
        let reply = message.get();
        user.write(to, &reply[..reply.len().min(room as usize)]);
    }
}

fn record(turn: &mut Turn, call: &Call, result: i64) {
    let (record, full) = turn.with(|k| k.leave(call, result));
    let place = turn.with(|k| k.calls) as usize % squall_kernel::RECORDS;
    turn.records()[place] = record;
    if full {
        turn.with(|k| k.ask = Ask::Records);
        switch::harness(turn);
    }
}
