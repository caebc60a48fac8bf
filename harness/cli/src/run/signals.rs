//! Ctrl-C, SIGTERM and SIGHUP: the first signal stops gracefully, the second exits immediately.

use squall_campaign::run::{INTERRUPTED, is_interrupted};
use squall_engine::{Error, Stop};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::JoinHandle;

use crate::Exit;
use crate::output::{hurry, say};

/// Runs `work` with a `Stop` that a signal raises. Returns [`Exit::Interrupted`] if a signal arrived.
pub(crate) async fn interruptible(
    work: impl AsyncFnOnce(&Stop) -> anyhow::Result<Exit>,
) -> anyhow::Result<Exit> {
    let stop = Stop::default();
    let _signals = Signals::watch(stop.clone())?;
    let exit = work(&stop).await?;
    Ok(if is_interrupted(&stop) { Exit::Interrupted } else { exit })
}

/// Listeners for the termination signals SIGINT, SIGTERM and SIGHUP.
#[derive(Debug)]
pub(crate) struct Endings {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if SIGHUP is ignored, as under `nohup`.
    hangup: Option<Signal>,
}

impl Endings {
    /// Installs the signal handlers. Must be called inside the Tokio runtime.
    pub(crate) fn watch() -> std::io::Result<Endings> {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let hangup = if ignores_hangup(&status) { None } else { Some(signal(SignalKind::hangup())?) };
        let (interrupt, terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        Ok(Endings { interrupt, terminate, hangup })
    }

    /// Waits for the next signal.
    pub(crate) async fn next(&mut self) {
        let hangup = async {
            match &mut self.hangup {
                Some(signal) => signal.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = hangup => {}
        }
    }
}

/// Whether a process with this `/proc/PID/status` was started with SIGHUP ignored: the lowest bit of the mask.
fn ignores_hangup(status: &str) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & 1 == 1)
}

/// Handles termination signals until dropped. Must be created inside the Tokio runtime.
#[derive(Debug)]
pub(crate) struct Signals(JoinHandle<()>);

impl Signals {
    /// Raises `stop` at the first signal, exits with 130 at the second.
    pub(crate) fn watch(stop: Stop) -> Result<Self, Error> {
        let mut endings = Endings::watch().map_err(|e| Error::io("signals cannot be watched", e))?;
        Ok(Signals(tokio::spawn(async move {
            endings.next().await;
            // Stop before printing, which may block.
            stop.stop(INTERRUPTED);
            hurry();
            let notice = tokio::task::spawn_blocking(|| {
                say("\ninterrupted: removing faults and checking the history (interrupt again to quit)");
            });
            endings.next().await;
            drop(notice);
            // The keeper process detects this exit and shuts down every node.
            std::process::exit(i32::from(squall_reports::exit::INTERRUPTED));
        })))
    }
}

impl Drop for Signals {
    fn drop(&mut self) {
        self.0.abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nohup_is_respected() {
        assert!(ignores_hangup("Name:\tx\nSigIgn:\t0000000000001001\nSigCgt:\t0000000000000000\n"));
        assert!(!ignores_hangup("SigIgn:\t0000000000001000\nSigCgt:\t0000000000000001\n"));
        assert!(!ignores_hangup(""));
    }
}
