//! Commands of the host's own system.

use std::io::{self, Write};
use std::process::{Command as Process, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use super::programs::{collect, exit, join_output};
use crate::ssh::wire::{Answer, Bytes, Command};

/// Runs a command of the system to its end, bounded.
pub(super) fn exec(command: &Command, limit: Duration) -> io::Result<Answer> {
    use std::os::unix::process::CommandExt;
    let Some((program, args)) = command.argv.split_first() else {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "the command is empty"));
    };
    // An SSH session's PATH often lacks where the system's tools are.
    let path = std::env::var("PATH").unwrap_or_default();
    let mut child = Process::new(program)
        .args(args)
        .env("PATH", format!("{path}:/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin"))
        .env("LC_ALL", "C")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()?;
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let input = command.input.clone();
    // A command may close its input without reading it.
    let writing = std::thread::spawn(move || stdin.map(|mut s| s.write_all(input.as_bytes())));
    let stdout = std::thread::spawn(move || stdout.map(collect).unwrap_or_default());
    let stderr = std::thread::spawn(move || stderr.map(collect).unwrap_or_default());
    let begun = Instant::now();
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if begun.elapsed() > limit {
            let _ = killpg(Pid::from_raw(child.id() as i32), Signal::SIGKILL);
            child.wait()?;
            return Err(io::Error::new(io::ErrorKind::TimedOut, format!("timed out after {limit:?}")));
        }
        std::thread::sleep(Duration::from_millis(2));
    };
    drop(writing);
    Ok(Answer::Executed {
        exit: exit(status),
        stdout: Bytes(join_output(stdout)),
        stderr: Bytes(join_output(stderr)),
    })
}
