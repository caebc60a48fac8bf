//! `squall raftkv museum`: runs a dedicated campaign for each of Raft KV's deliberate bugs over several seeds, and
//! reports how many were found, how fast and by which anomaly.
//!
//! Each run is an ordinary run that stops at its first anomaly. Its finding is saved in its folder, and the score is
//! computed from those files. So interrupted work can resume, and shards can be merged by copying folders.
//!
//! This module deliberately has no list of bugs (Raft KV defines it) and no checker-specific logic.

mod exhibit;
mod finding;
mod guidance;
mod hunt;
mod runner;
mod score;
mod table;

use std::path::{Path, PathBuf};

use squall_campaign::campaign::Shard;
use squall_search::{HuntSummary, SearchObserver};

pub use guidance::{GuidanceScore, compare_guidance};
pub use hunt::{HuntScore, Settings, hunt};
pub use runner::run;
pub use score::Score;

/// Which exhibits to run, and how.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MuseumOptions {
    /// The folder for runs and findings.
    pub store: PathBuf,
    /// A file of exhibits to use instead of the built-in ones.
    pub file: Option<PathBuf>,
    /// Whether to use one generic campaign for every bug.
    pub blind: bool,
    /// The bugs to run; all if empty.
    pub bugs: Vec<String>,
    /// The first seed.
    pub first_seed: u64,
    /// Seeds per bug.
    pub seeds: u64,
    /// Concurrent runs.
    pub parallel: u32,
    /// The part of the runs that this machine executes.
    pub shard: Option<Shard>,
    /// Whether to only score the stored findings.
    pub score_only: bool,
}

impl MuseumOptions {
    /// Every built-in exhibit, one run at a time.
    pub fn new(store: PathBuf, first_seed: u64, seeds: u64) -> Self {
        MuseumOptions {
            store,
            file: None,
            blind: false,
            bugs: Vec::new(),
            first_seed,
            seeds,
            parallel: 1,
            shard: None,
            score_only: false,
        }
    }
}

/// Receives the museum's events. They are ignored by default.
pub trait MuseumObserver: SearchObserver {
    /// `done` of `total` runs are already in the store and are skipped.
    fn museum_resumed(&self, _done: usize, _total: usize, _store: &Path) {}

    /// A run ended. `position` is its number, from 1, and the total number of runs.
    fn exhibit_finished(&self, _position: (usize, usize), _summary: &str) {}

    /// The hunt for one bug ended.
    fn bug_hunted(&self, _bug: &str, _summary: &HuntSummary) {}
}
