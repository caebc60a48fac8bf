//! Describes a simulation that makes no progress.

use std::fmt::Write as _;
use std::time::Duration;

use squall_kernel::arch::{Frame, call_number};
use squall_kernel::{Call, Life, Shared, Stack, State};

use crate::gaps::{call_name, host_name};

/// A thread's name, host and id.
pub(crate) fn thread_name(state: &Shared, thread: usize) -> String {
    let thread = &state.kernel.threads[thread];
    let process = &state.kernel.processes[thread.process as usize];
    let [program, own] =
        [process.name, thread.name].map(|name| String::from_utf8_lossy(name.bytes()).into_owned());
    let own = if own == program { String::new() } else { format!(", {own}") };
    format!("{program} on {} (thread {}{own})", host_name(&state.kernel, process.host), thread.id)
}

/// One line for each thread, with the call that it waits in.
pub(crate) fn waits(state: &Shared) -> String {
    let mut out = String::new();
    for (place, thread) in state.kernel.thread_places().map(|place| (place, &state.kernel.threads[place])) {
        let process = &state.kernel.processes[thread.process as usize];
        let what = match thread.state {
            _ if process.life != Life::Alive => continue,
            State::Free | State::Leaving => continue,
            _ if process.stopped => "is stopped".to_owned(),
            State::Runnable => "can run".to_owned(),
            State::Waiting => format!("waits in {}", saved_call(&state.stacks[place])),
        };
        let _ = write!(out, "\n    {} {what}", thread_name(state, place));
    }
    out
}

/// The registers that the shim has saved at the top of a stack.
pub(crate) fn saved_frame(stack: &Stack) -> Frame {
    // SAFETY: a stack ends at an aligned address and is longer than a frame, which has only integers.
    unsafe { std::ptr::from_ref(stack).add(1).cast::<Frame>().sub(1).read() }
}

/// The reverse of [`saved_frame`].
pub(crate) fn set_frame(stack: &mut Stack, frame: Frame) {
    // SAFETY: a stack ends at an aligned address and is longer than a frame.
    unsafe { std::ptr::from_mut(stack).add(1).cast::<Frame>().sub(1).write(frame) }
}

fn saved_call(stack: &Stack) -> String {
    let Call { number, args: [first, ..] } = saved_frame(stack).call();
    match first as i32 {
        small if first >> 32 == 0 && small < 0x10_0000 || first as i64 == i64::from(small) && small < 0 => {
            format!("{}({small})", call_name(number))
        }
        _ => format!("{}({first:#x})", call_name(number)),
    }
}

/// What Linux says about a real process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Real {
    /// The letter of its state.
    pub state: char,
    /// The processor time that it has used.
    pub used: Duration,
}

impl Real {
    /// None if the process is gone.
    pub fn of(id: u32) -> Option<Real> {
        let stat = std::fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        let fields: Vec<&str> = stat.rsplit(") ").next()?.split(' ').collect();
        let ticks = |at: usize| fields.get(at)?.parse::<u64>().ok();
        let used = Duration::from_millis(10 * (ticks(11)? + ticks(12)?));
        Some(Real { state: fields.first()?.chars().next()?, used })
            .filter(|real| !matches!(real.state, 'Z' | 'X'))
    }
}

/// The real system call that a process is blocked in.
pub(crate) fn real_call(id: u32) -> String {
    let text = std::fs::read_to_string(format!("/proc/{id}/syscall")).unwrap_or_default();
    text.split(' ')
        .next()
        .and_then(|number| number.parse().ok())
        .map(call_number)
        .map_or_else(|| "a call".to_owned(), call_name)
}
