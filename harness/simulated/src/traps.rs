//! Gives the harness's thread the same traps for `cpuid` and `rdtsc` as simulated programs have on x86-64.
//!
//! Linux reprograms the processor whenever it switches between threads whose traps differ. In a virtual machine that
//! makes a round trip from a program to the harness five times as slow. The harness seldom uses either instruction; when
//! it does, a signal handler turns the traps off, and the instruction runs again.

use std::cell::Cell;
use std::marker::PhantomData;
use std::sync::OnceLock;

use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};

use crate::arch;

thread_local! {
    static ARMED: Cell<bool> = const { Cell::new(false) };
}

/// The handler of `SIGSEGV` that was there before.
static PREVIOUS: OnceLock<Option<SigAction>> = OnceLock::new();

/// The traps of this thread. They are off again when this is dropped.
#[derive(Debug)]
pub(crate) struct Traps {
    handled: bool,
    _same_thread: PhantomData<*const ()>,
}

impl Traps {
    pub fn new() -> Traps {
        let previous = PREVIOUS.get_or_init(|| {
            let flags = SaFlags::SA_SIGINFO | SaFlags::SA_ONSTACK;
            let action = SigAction::new(SigHandler::SigAction(on_fault), flags, SigSet::empty());
            // SAFETY: the handler makes only system calls, or passes the signal on.
            unsafe { sigaction(Signal::SIGSEGV, &action) }.ok()
        });
        let blocked = SigSet::thread_get_mask().map_or(true, |mask| mask.contains(Signal::SIGSEGV));
        Traps { handled: previous.is_some() && !blocked, _same_thread: PhantomData }
    }

    /// Turns the traps on. Threads and processes that this thread starts would inherit them.
    pub fn arm(&self) {
        if self.handled && !ARMED.replace(true) {
            arch::set_traps(true);
        }
    }

    pub fn disarm(&self) {
        disarm();
    }
}

impl Drop for Traps {
    fn drop(&mut self) {
        disarm();
    }
}

/// Returns whether the traps were on.
fn disarm() -> bool {
    let armed = ARMED.replace(false);
    if armed {
        arch::set_traps(false);
    }
    armed
}

extern "C" fn on_fault(signal: i32, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    // A fault with another cause comes again at once, and is then passed on.
    if disarm() {
        return;
    }
    match PREVIOUS.get().copied().flatten().map(|action| action.handler()) {
        Some(SigHandler::SigAction(handler)) => handler(signal, info, context),
        Some(SigHandler::Handler(handler)) => handler(signal),
        // SAFETY: the default action ends the process when the fault comes again.
        _ => _ = unsafe { libc::signal(signal, libc::SIG_DFL) },
    }
}
