//! Holds a simulation until gdb has attached to one of its processes.

use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_kernel::Kernel;
use squall_kernel::activity::{Interruption, Reason};
use squall_kernel::arch::Frame;

/// The commands for gdb, in the run's folder.
pub const DEBUGGER_SCRIPT: &str = "attach.gdb";
/// Says who waits, in the run's folder.
const WAITING: &str = "waiting.json";
/// The size of the memory that holds the code of one group of patched system calls.
const ISLAND: u64 = 65536;
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// A process that waits for a debugger.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Waiting {
    /// Its process id on this machine.
    pub pid: u32,
    /// The system call that is about to return, with its time.
    pub call: String,
}

impl Waiting {
    /// The process of the run in `dir` that waits or has waited, if there is one yet.
    pub fn of(dir: &Path) -> Option<Waiting> {
        serde_json::from_slice(&std::fs::read(dir.join(WAITING)).ok()?).ok()
    }
}

/// Waits until a debugger has stopped the running thread's process. Returns false if `stop` says so first.
pub(super) fn wait(kernel: &Kernel, dir: &Path, call: String, stop: &dyn Fn() -> bool) -> io::Result<bool> {
    let pid = kernel.processes[kernel.process()].real;
    std::fs::write(dir.join(DEBUGGER_SCRIPT), script(kernel, pid)?)?;
    std::fs::write(dir.join(WAITING), serde_json::to_string(&Waiting { pid, call })?)?;
    while !stop() {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
        // A process that has died is noticed when it gets the turn.
        if stat.rsplit(") ").next().is_some_and(|state| state.starts_with(['t', 'Z'])) {
            return Ok(true);
        }
        std::thread::sleep(LOOK_EVERY);
    }
    Ok(false)
}

/// Whether a debugger is still attached to a real process.
pub fn is_attached(pid: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/status")).is_ok_and(|it| !it.contains("TracerPid:\t0\n"))
}

/// Whether the running thread is being preempted between two instructions, in the microsecond before `at`. No time has passed
/// since its last call, which is why that time itself cannot mean the preemption.
pub(super) fn is_preempted_before(kernel: &Kernel, (node, at): (u8, u64)) -> bool {
    let Interruption { reason, registers: [_, sp, ..], .. } = kernel.watch.interruption;
    reason == Reason::Stall
        && sp != 0
        && kernel.processes[kernel.process()].host == node
        && (1..=1000).contains(&at.saturating_sub(kernel.now))
}

/// Commands that take gdb out of the shim, to the instruction of the program that follows the system call or the preemption.
fn script(kernel: &Kernel, pid: u32) -> io::Result<String> {
    let mut address = [0; 8];
    let top = kernel.threads[usize::from(kernel.current)].stack;
    let pc = top - (size_of::<Frame>() - std::mem::offset_of!(Frame, pc)) as u64;
    std::fs::File::open(format!("/proc/{pid}/mem"))?.read_exact_at(&mut address, pc)?;
    let Interruption { reason, registers: [next, sp, ..], .. } = kernel.watch.interruption;
    let (back, only_this_thread) = match reason {
        Reason::Stall => (next, format!(" if $sp == {sp:#x}")),
        _ => (u64::from_le_bytes(address), String::new()),
    };
    let mut script = format!(
        "# The simulation uses these signals to intercept system calls and instructions.\n\
         handle SIGSYS SIGSEGV nostop noprint pass\n\
         tbreak *{back:#x}{only_this_thread}\n\
         continue\n"
    );
    let islands = kernel.processes[kernel.process()].islands;
    if let Some(island) = islands.iter().find(|it| it.at != 0 && (it.at..it.at + ISLAND).contains(&back)) {
        let (from, to) = (island.at, island.at + ISLAND);
        script += &format!("while $pc >= {from:#x} && $pc < {to:#x}\n  stepi\nend\n");
    }
    Ok(script + "backtrace\n")
}
