//! Runs one test in a child process, which, unlike a thread, can be killed at its deadline.

use std::io::{Read as _, Seek as _};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use libtest_mimic::Failed;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::processes;

/// An argument and not a variable, because some tests start their own binary again and would pass a variable on.
const FLAG: &str = "--isolated-test";

/// The name of the test that this process was started for.
pub(crate) fn requested_test() -> Option<String> {
    let mut arguments = std::env::args().skip(1);
    arguments.next().filter(|first| first == FLAG).and(arguments.next())
}

/// Returns the processor time of the test and of the processes that it has waited for.
pub(crate) fn run(name: &str, deadline: Duration, capture: bool) -> Result<Duration, Failed> {
    // Reading a pipe would wait for every process that inherited it.
    let mut log = tempfile::tempfile()?;
    let mut command = Command::new(std::env::current_exe()?);
    command.args([FLAG, name]).stdin(Stdio::null());
    if capture {
        command.stdout(log.try_clone()?).stderr(log.try_clone()?);
    }
    let (start, mut child) = (Instant::now(), command.spawn()?);
    let failure = loop {
        let used = processes::processor_time(child.id());
        match child.try_wait()? {
            Some(status) if status.success() => return Ok(used),
            Some(status) => break status.to_string(),
            None if start.elapsed() < deadline => std::thread::sleep(Duration::from_millis(20)),
            None => break format!("timed out after {deadline:?}, waiting for:\n{}", kill_tree(child.id())),
        }
    };
    let mut output = Vec::new();
    log.rewind()?;
    log.read_to_end(&mut output)?;
    Err(format!("{failure}\n{}", String::from_utf8_lossy(&output)).into())
}

/// Kills a process and its descendants, and returns a line for each.
fn kill_tree(root: u32) -> String {
    let tree = processes::tree(root);
    let lines: Vec<String> = tree.iter().map(|pid| processes::describe(*pid)).collect();
    for pid in tree {
        // The process may have exited since it was listed.
        let _ = kill(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL);
    }
    lines.join("\n")
}
