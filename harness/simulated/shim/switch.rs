//! Whose turn it is: changing threads and processes.

use squall_kernel::activity::Reason;
use squall_kernel::{Ask, Call, Program as _, State};

use crate::SHARED;
use crate::arch::entry::{first_stack, load_vectors, save_vectors, set_thread_pointer, thread_pointer};
use crate::arch::{Frame, shim_switch};
use crate::linux::User;
use crate::turn::Turn;

/// The running thread has the processor again.
pub fn resumed(turn: &mut Turn) {
    let top = turn.with(|k| k.resume());
    // SAFETY: `turn` excludes all other access to the shared memory.
    unsafe { (*SHARED).stack = top };
}

/// Others get their turn. Returns when it is this thread's again.
pub fn others(turn: &mut Turn) {
    match turn.with(|k| k.pick()) {
        // SAFETY: the scheduler picks only live threads.
        Some(next) => unsafe { run(turn, next) },
        None => {
            turn.with(|k| k.ask = Ask::Deadlock);
            harness(turn);
        }
    }
}

/// Lets a thread run.
///
/// # Safety
/// `next` must be a live thread.
unsafe fn run(turn: &mut Turn, mut next: usize) {
    let (me, process) = turn.with(|k| (k.current as usize, k.process()));
    if next == me {
        return resumed(turn);
    }
    let other = turn.with(|k| k.threads[next].process) as usize;
    turn.with(|k| k.current = next as u16);
    if other != process {
        turn.with(|k| k.switches[0] += 1);
        // SAFETY: `process` is the running thread's process.
        unsafe { turn.pass(process, other, || ()) };
        next = turn.with(|k| k.current) as usize;
    }
    // SAFETY: a process has the turn only while the current thread is one of its own.
    unsafe { change(turn, me, next) };
}

/// Passes the turn to the harness, then continues with the thread of this process that is scheduled next.
pub fn harness(turn: &mut Turn) {
    let (me, process) = turn.with(|k| (k.current as usize, k.process()));
    // SAFETY: `process` is the running thread's process.
    unsafe { turn.pass(process, 0, || ()) };
    let current = turn.with(|k| k.current) as usize;
    // SAFETY: a process has the turn only while the current thread is one of its own.
    unsafe { change(turn, me, current) };
}

/// Shows the running thread to the harness, if the kernel has noted an interruption.
#[inline(always)]
pub fn report(turn: &mut Turn) {
    if turn.with(|k| k.watch.interruption.reason != Reason::Nothing) {
        turn.with(|k| k.ask = Ask::Records);
        harness(turn);
    }
}

/// Leaves one thread's stack for another's, within the process.
///
/// # Safety
/// `me` must be the running thread, and `next` a live thread of the same process.
unsafe fn change(turn: &mut Turn, me: usize, next: usize) {
    if me != next {
        let (fs, to) = turn.with(|k| {
            k.switches[1] += 1;
            (k.threads[next].fs, k.threads[next].saved)
        });
        // SAFETY: `next` was left here, or begins at `shim_child`; its vectors and stack are as they were then.
        unsafe {
            let mine = &raw mut (*SHARED).kernel.threads[me];
            save_vectors(me);
            (*mine).fs = thread_pointer();
            load_vectors(next);
            set_thread_pointer(fs);
            shim_switch(&raw mut (*mine).saved, to);
        }
    }
    resumed(turn);
}

/// Makes the thread that `clone` asks for. It starts where its parent's call returns, with its own stack.
///
/// # Safety
/// `call` and `frame` must be the running thread's system call and its registers.
pub unsafe fn clone(turn: &mut Turn, user: &mut User, call: &Call, frame: &Frame) -> i64 {
    const SET_PARENT_TID: u64 = 0x10_0000;
    const SET_TLS: u64 = 0x8_0000;
    let [flags, stack, parent_id, child_id, tls, _] = call.args;
    let Some(new) = turn.with(|k| k.clone_thread(flags, child_id)) else {
        return turn.with(|k| k.no_room());
    };
    let fs = if flags & SET_TLS == 0 { thread_pointer() } else { tls };
    // SAFETY: the new thread's stack in the shim is free, and large enough for its frame and a few registers.
    let (top, saved) = unsafe {
        let top = (&raw mut (*SHARED).stacks[new]).add(1);
        let begin = top.cast::<Frame>().sub(1);
        begin.write(frame.child(new, stack));
        save_vectors(new);
        (top as u64, first_stack(begin))
    };
    let id = turn.with(|k| {
        let thread = &mut k.threads[new];
        (thread.stack, thread.saved, thread.fs) = (top, saved, fs);
        thread.id
    });
    if flags & SET_PARENT_TID != 0 {
        user.put_u32(parent_id, &[id]);
    }
    i64::from(id)
}

/// A new thread's first steps.
///
/// # Safety
/// The thread must be new and have the turn, and no `Turn` may be in use on its stack.
pub unsafe extern "C" fn begin() {
    // SAFETY: the caller guarantees the turn. `user` gets only the address that the program passed to `clone`.
    let (turn, user) = unsafe { (&mut Turn::assume(), &mut User::new()) };
    resumed(turn);
    let (announce, id) = turn.with(|k| (k.me().announce, k.me().id));
    if announce != 0 {
        user.put_u32(announce, &[id]);
    }
}

/// The running thread is gone.
pub fn leave(turn: &mut Turn) -> ! {
    others(turn);
    unreachable!(
        "internal error: a thread was scheduled after it exited (freed: {})",
        turn.with(|k| k.me().state) == State::Free
    )
}
