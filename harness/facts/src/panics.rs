//! Panics of squall itself. The runtime outlives that of a task, whose work, such as watching a log, is then left undone. So nothing
//! that was under way during a panic may pass.

use std::sync::atomic::{AtomicU64, Ordering};

/// The exit code with which a simulated engine tells its parent of a panic.
pub const ENGINE_EXIT_CODE: u8 = 101;

static COUNT: AtomicU64 = AtomicU64::new(0);

/// Counts a panic of this process, or of an engine that it simulates.
pub fn note() {
    COUNT.fetch_add(1, Ordering::Relaxed);
}

/// Sees the panics after its start.
#[derive(Clone, Copy, Debug)]
pub struct PanicWatch(u64);

impl PanicWatch {
    pub fn start() -> Self {
        PanicWatch(COUNT.load(Ordering::Relaxed))
    }

    pub fn saw_one(self) -> bool {
        COUNT.load(Ordering::Relaxed) > self.0
    }
}
