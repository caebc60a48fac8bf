//! Ensures that no node outlives the harness. A shell tracks the nodes' process groups and kills them when
//! its standard input closes, which happens however the harness exits.

use std::io::Write as _;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Mutex, PoisonError};

use std::os::unix::process::CommandExt as _;

use squall_cluster::Error;

/// Reads `+ GROUP` and `- GROUP`, and at the end kills the groups that are left.
const SCRIPT: &str = r#"
all=
while read -r what group; do
  rest=
  for other in $all; do [ "$other" = "$group" ] || rest="$rest $other"; done
  [ "$what" = + ] && rest="$rest $group"
  all=$rest
done
for group in $all; do kill -s KILL -- "-$group" 2>/dev/null; done
"#;

/// A handle to the cleanup process.
#[derive(Debug)]
pub struct Guard(Mutex<Option<(Child, ChildStdin)>>);

impl Guard {
    /// Starts the cleanup process in its own process group, so that terminal signals do not reach it.
    pub fn start() -> Result<Self, Error> {
        let broken = |e| Error::io("starting the cleanup process for the nodes", e);
        let mut child = Command::new("/bin/sh")
            .args(["-c", SCRIPT])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .current_dir("/")
            .process_group(0)
            .spawn()
            .map_err(broken)?;
        let stdin = child
            .stdin
            .take()
            .ok_or_else(|| Error::Broken("the cleanup process has no standard input".into()))?;
        Ok(Guard(Mutex::new(Some((child, stdin)))))
    }

    /// Registers a process group for cleanup.
    pub fn add(&self, group: u32) -> Result<(), Error> {
        self.tell('+', group).map_err(|e| Error::io("registering a node with the cleanup process", e))
    }

    /// Unregisters a process group that has exited.
    pub fn remove(&self, group: u32) {
        // Ignore errors: a dead cleanup process cannot kill the wrong group.
        let _ = self.tell('-', group);
    }

    fn tell(&self, what: char, group: u32) -> std::io::Result<()> {
        match &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            Some((_, stdin)) => writeln!(stdin, "{what} {group}"),
            None => Ok(()),
        }
    }

    /// Makes the cleanup process kill the remaining groups, and waits for it to exit.
    pub fn end(&self) {
        let taken = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some((mut child, stdin)) = taken {
            drop(stdin);
            let _ = child.wait();
        }
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.end();
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn what_is_still_under_guard_is_killed_with_its_children() {
        let start = || Command::new("sh").args(["-c", "sleep 600 & wait"]).process_group(0).spawn().unwrap();
        let (mut kept, mut freed) = (start(), start());
        let guard = Guard::start().unwrap();
        guard.add(kept.id()).unwrap();
        guard.add(freed.id()).unwrap();
        guard.remove(freed.id());
        guard.end();
        let begun = Instant::now();
        while kept.try_wait().unwrap().is_none() {
            assert!(begun.elapsed() < Duration::from_secs(30), "it still runs");
            std::thread::sleep(Duration::from_millis(5));
        }
        assert!(freed.try_wait().unwrap().is_none());
        let group = nix::unistd::Pid::from_raw(freed.id() as i32);
        nix::sys::signal::killpg(group, nix::sys::signal::Signal::SIGKILL).unwrap();
        freed.wait().unwrap();
    }
}
