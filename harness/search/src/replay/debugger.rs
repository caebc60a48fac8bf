//! Starts gdb on the node that waits for it, or says how.

use std::convert::Infallible;
use std::io::IsTerminal as _;
use std::path::Path;
use std::time::Duration;

use squall_campaign::Refused;
use squall_cluster::shell_word;
use squall_engine::Stop;
use squall_simulated::{DEBUGGER_SCRIPT, Waiting};
use tokio::process::{Child, Command};

use crate::SearchObserver;

const LOOK_EVERY: Duration = Duration::from_millis(20);

pub(super) fn check_installed() -> Result<(), Refused> {
    let version = std::process::Command::new("gdb").arg("--version").output();
    version.map(drop).map_err(|e| {
        Refused(format!("--gdb: `gdb` does not start: {e}; install it, as with `apt install gdb`"))
    })
}

/// The gdb that squall has started, if any.
#[derive(Default)]
pub(super) struct Debugger(Option<Child>);

impl Debugger {
    /// Acts once a node of the run in `dir` waits. Never returns.
    pub async fn attend(
        &mut self,
        dir: &Path,
        starts: bool,
        stop: &Stop,
        observer: &dyn SearchObserver,
    ) -> Infallible {
        let waiting = loop {
            match Waiting::of(dir) {
                Some(waiting) => break waiting,
                None => tokio::time::sleep(LOOK_EVERY).await,
            }
        };
        let script = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned()).join(DEBUGGER_SCRIPT);
        let command = format!("gdb -p {} -x {}", waiting.pid, shell_word(&script.to_string_lossy()));
        observer.replay_note(&format!("stopped at {}", waiting.call));
        if !starts {
            observer.replay_note(&format!("attach from another terminal; virtual time stands still while gdb holds the node:\n  {command}"));
        } else if !self.attaches(&command, &waiting).await {
            stop.stop(
                "gdb did not attach; leave out --gdb, and start the command that squall prints with `sudo`",
            );
        }
        std::future::pending().await
    }

    /// False if gdb ends first. The node would then wait for ever.
    async fn attaches(&mut self, command: &str, waiting: &Waiting) -> bool {
        // With job control, Ctrl-C reaches gdb and not squall.
        let flags = if std::io::stdin().is_terminal() { "-mc" } else { "-c" };
        self.0 = Command::new("/bin/sh").args([flags, &format!("{command} -q; exit")]).spawn().ok();
        while self.0.as_mut().is_some_and(|it| matches!(it.try_wait(), Ok(None))) {
            if squall_simulated::internal::is_attached(waiting.pid) {
                return true;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        false
    }

    /// Waits for gdb, which has the terminal even if the run has ended.
    pub async fn finish(self) {
        if let Some(mut gdb) = self.0 {
            gdb.wait().await.ok();
        }
    }
}
