//! Gives the harness's thread the same traps for `cpuid` and `rdtsc` as simulated programs have.
//!
//! Linux reprograms the processor whenever it switches between threads whose traps differ. In a virtual machine that
//! makes a round trip from a program to the harness five times as slow. The harness seldom uses either instruction; when
//! it does, a signal handler turns the traps off, and the instruction runs again.

use std::cell::Cell;
use std::marker::PhantomData;
use std::sync::OnceLock;

use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};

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
            set(true);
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
        set(false);
    }
    armed
}

#[cfg(target_arch = "x86_64")]
fn set(trap: bool) {
    const ARCH_SET_CPUID: i64 = 0x1012;
    // SAFETY: neither call takes a pointer. A processor without the trap refuses, as it does for programs.
    unsafe {
        libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, i64::from(!trap));
        libc::prctl(libc::PR_SET_TSC, if trap { libc::PR_TSC_SIGSEGV } else { libc::PR_TSC_ENABLE });
    }
}

#[cfg(not(target_arch = "x86_64"))]
fn set(_: bool) {}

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

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::*;

    fn traps_rdtsc() -> bool {
        let mut mode = 0;
        // SAFETY: the call writes one `int`.
        unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) };
        mode == libc::PR_TSC_SIGSEGV
    }

    #[test]
    fn a_trapped_instruction_runs_again_without_the_trap() {
        let traps = Traps::new();
        for _ in 0..2 {
            traps.arm();
            assert!(traps_rdtsc());
            // SAFETY: every x86-64 processor has the instruction.
            assert!(unsafe { std::arch::x86_64::_rdtsc() } > 0);
            assert!(!traps_rdtsc());
        }
        traps.arm();
        drop(traps);
        assert!(!traps_rdtsc());
    }
}
