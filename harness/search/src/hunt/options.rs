//! The options of a hunt.

use std::path::PathBuf;
use std::time::Duration;

use squall_campaign::campaign::Shard;

/// The distance between the first seeds of two shards.
const SHARD_SEEDS: u64 = 1_000_000_000;

/// How to hunt.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HuntOptions {
    /// The store for the results.
    pub store: PathBuf,
    /// The time limit of the search. Shrinking may take further time.
    pub time_limit: Duration,
    /// The first seed.
    pub seed: u64,
    /// The maximum number of runs.
    pub seeds: Option<u64>,
    /// Concurrent runs; by default one per core, or one on a provider that is not deterministic.
    pub parallel: Option<u32>,
    /// Whether to continue the newest hunt in the store.
    pub resume: bool,
    /// Whether to shrink new findings.
    pub shrink: bool,
    /// Whether to go on after a new finding.
    pub keep_going: bool,
    /// Whether earlier runs influence the choice of later ones.
    pub guided: bool,
    /// The file with the signatures of findings that do not fail the hunt.
    pub known: Option<PathBuf>,
    /// Whether to append new findings to that file.
    pub update_known: bool,
    /// Stores or hunts whose seeds and findings are carried over.
    pub from: Vec<PathBuf>,
    /// The part of the hunt that this process runs.
    pub shard: Option<Shard>,
    /// The folder or `s3://BUCKET/PREFIX` in which this process meets the other workers of its hunt. It implies `keep_going`.
    pub share: Option<PathBuf>,
    /// How long a merge waits for workers to end.
    pub wait: Option<Duration>,
    /// Whether a hunt without findings harms the system, to see whether its checks notice.
    pub harms: bool,
    /// Whether a built-in target gets a tenth of the time limit for that, however short the search was.
    #[doc(hidden)]
    pub always_harms: bool,
    /// Whether the smallest campaigns of simulated findings are tried on the real kernel.
    pub second_opinion: bool,
}

impl HuntOptions {
    /// A new, guided hunt from seed 1 that ends at its first finding and shrinks it.
    pub fn new(store: PathBuf, time_limit: Duration) -> Self {
        HuntOptions {
            store,
            time_limit,
            seed: 1,
            seeds: None,
            parallel: None,
            resume: false,
            shrink: true,
            keep_going: false,
            guided: true,
            known: None,
            update_known: false,
            from: Vec::new(),
            shard: None,
            share: None,
            wait: None,
            harms: true,
            always_harms: false,
            second_opinion: true,
        }
    }

    /// The first seed of this shard.
    pub(super) fn first_seed(&self) -> u64 {
        self.seed.wrapping_add(self.shard.map_or(0, |shard| u64::from(shard.part - 1) * SHARD_SEEDS))
    }
}
