//! Writes squall's own warnings to `squall.log` in the folder of each active run.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tracing::Level;
use tracing_subscriber::fmt::MakeWriter;

/// The file in a run's folder. Created at the first warning.
pub const LOG_FILE: &str = "squall.log";

/// The folders of the runs that are under way.
static RUNS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

fn runs() -> MutexGuard<'static, Vec<PathBuf>> {
    RUNS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts collecting warnings. Each is also passed to `echo`.
pub fn listen(echo: Option<fn(&[u8])>) {
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(Level::WARN)
        .with_ansi(false)
        .with_target(false)
        .with_writer(Sink { echo });
    // This fails if a library user already installed a subscriber, which then receives the warnings instead.
    subscriber.try_init().ok();
}

/// A guard that copies warnings to a run's `squall.log` until it is dropped.
#[derive(Debug)]
pub(crate) struct RunWarnings(PathBuf);

impl RunWarnings {
    pub fn of(run: &Path) -> Self {
        runs().push(run.to_owned());
        RunWarnings(run.to_owned())
    }
}

impl Drop for RunWarnings {
    fn drop(&mut self) {
        runs().retain(|run| *run != self.0);
    }
}

#[derive(Clone, Copy, Debug)]
struct Sink {
    echo: Option<fn(&[u8])>,
}

impl<'a> MakeWriter<'a> for Sink {
    type Writer = Sink;

    fn make_writer(&'a self) -> Sink {
        *self
    }
}

impl Write for Sink {
    /// Writes one event. Write errors are ignored, so that a warning cannot end a run.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = squall_secrets::known::masked(&String::from_utf8_lossy(event));
        for run in runs().iter() {
            let log = OpenOptions::new().create(true).append(true).open(run.join(LOG_FILE));
            log.and_then(|mut log| log.write_all(text.as_bytes())).ok();
        }
        if let Some(echo) = self.echo {
            echo(text.as_bytes());
        }
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_keeps_the_warnings_of_its_time() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join(LOG_FILE);
        listen(None);
        let kept = RunWarnings::of(dir.path());
        tracing::info!("all is well");
        assert!(!log.exists(), "nothing to say");
        tracing::warn!("the network is down");
        drop(kept);
        tracing::warn!("said later");
        let text = std::fs::read_to_string(log).unwrap();
        assert!(text.contains("WARN the network is down") && text.lines().count() == 1, "{text}");
    }
}
