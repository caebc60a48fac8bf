//! The limits of a simulation in real time and disk space. The engine cannot enforce them: it lives in virtual time.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A simulation may take this much real time, and `SLOWDOWN_MAX` times its virtual time.
const REAL_TIME: Duration = Duration::from_secs(300);
const SLOWDOWN_MAX: u32 = 100;
/// A longer time between two checks is not counted: squall was suspended, or a debugger held the run.
const GAP_MAX: Duration = Duration::from_secs(20);
const CHECK_EVERY: Duration = Duration::from_millis(10);
/// The most that a run's folder may hold. It is measured whenever the disk has lost `MEASURE_EVERY` bytes.
const BYTES_MAX: u64 = 4 << 30;
const MEASURE_EVERY: u64 = 256 << 20;
/// The space that is left for the results.
const RESERVE: u64 = 32 << 20;

/// Why a simulation must end.
#[derive(Debug)]
pub(crate) enum Exceeded {
    /// A limit of this run.
    Own(String),
    /// The disk has no room for any run.
    Store(String),
}

#[derive(Debug)]
pub(crate) struct Limits {
    dir: PathBuf,
    checked: Duration,
    spent: Duration,
    free: u64,
    unmeasured: u64,
}

impl Limits {
    pub fn new(dir: &Path) -> Limits {
        Limits { dir: dir.to_owned(), checked: coarse_time(), spent: Duration::ZERO, free: 0, unmeasured: 0 }
    }

    /// Checks a simulation that has `lasted` so long in virtual time. Cheap enough for every turn.
    pub fn check(&mut self, lasted: Duration) -> Result<(), Exceeded> {
        let gap = coarse_time().saturating_sub(self.checked);
        if gap < CHECK_EVERY {
            return Ok(());
        }
        self.checked += gap;
        self.spent += gap.min(GAP_MAX);
        if self.spent > REAL_TIME + lasted * SLOWDOWN_MAX {
            return Err(Exceeded::Own(format!(
                "the run reached its limit of {} s of real time; use a less busy machine or the provider `local`",
                self.spent.as_secs()
            )));
        }
        let Some(free) = free_bytes(&self.dir) else { return Ok(()) };
        let consumed = std::mem::replace(&mut self.free, free).saturating_sub(free);
        // A flood goes on until the next check, which may come late.
        if free < RESERVE + 4 * consumed.min(MEASURE_EVERY) {
            return Err(Exceeded::Store(nearly_full(&self.dir, free)));
        }
        self.unmeasured += consumed;
        if self.unmeasured >= MEASURE_EVERY {
            self.unmeasured = 0;
            if size(&self.dir) > BYTES_MAX {
                return Err(Exceeded::Own(format!(
                    "the run reached its limit of {} GiB of disk space; look for a flood of logs or data in its folder `nodes`",
                    BYTES_MAX >> 30
                )));
            }
        }
        Ok(())
    }
}

/// An error message if the disk of the run in `dir` is so full that writes may have failed.
pub(crate) fn full_store(dir: &Path) -> Option<String> {
    free_bytes(dir).filter(|free| *free < RESERVE).map(|free| nearly_full(dir, free))
}

fn nearly_full(dir: &Path, free: u64) -> String {
    format!(
        "the disk that stores the run is nearly full: {} MiB are left, and {} holds {} MiB; free some space or use `--store`",
        free >> 20,
        dir.display(),
        size(dir) >> 20
    )
}

fn free_bytes(dir: &Path) -> Option<u64> {
    // Some file systems report no size at all.
    let stat = nix::sys::statvfs::statvfs(dir).ok().filter(|stat| stat.blocks() > 0)?;
    Some(stat.blocks_available() * stat.fragment_size())
}

fn size(folder: &Path) -> u64 {
    let of = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(meta) if meta.is_dir() => size(&entry.path()),
        Ok(meta) => meta.blocks() * 512,
        Err(_) => 0,
    };
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(of).sum()
}

/// The coarse clock needs no `rdtsc`, which would turn this thread's traps off.
fn coarse_time() -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes one `timespec`.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC_COARSE, &raw mut time) };
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn virtual_time_earns_real_time() {
        let dir = tempfile::tempdir().unwrap();
        let check = |lasted| {
            let mut limits = Limits { checked: Duration::ZERO, spent: REAL_TIME, ..Limits::new(dir.path()) };
            limits.check(lasted)
        };
        assert!(matches!(check(Duration::ZERO), Err(Exceeded::Own(why)) if why.contains("real time")));
        assert!(check(Duration::from_secs(1)).is_ok());
    }
}
