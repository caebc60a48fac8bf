//! Tries seeds on a deterministic provider, in parallel, until one fails.
//!
//! A passing seed leaves only one line in the store. A failing seed is run again with all its files kept. If it fails
//! again, the hunt ends and the run is shrunk.

mod corpus;
mod coverage;
mod plans;
mod record;
mod search;
mod summary;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use squall_campaign::campaign::{Campaign, Dropped};
use squall_campaign::run::{Fitted, fit, is_interrupted};
use squall_campaign::store::{CampaignLock, time_name};
use squall_campaign::{Exit, Registry, home};
use squall_cluster::Provider;
use squall_engine::Stop;

use crate::SearchObserver;
use crate::rerun::Rerunner;
use crate::shrink::Shrinking;
use crate::stored::Stored;
use plans::Plans;
use record::Record;
use search::Search;

pub use plans::use_default_workloads;
pub use search::Tally;
pub use summary::HuntSummary;

/// Seeds to try per candidate while shrinking.
const SHRINK_SEEDS: u32 = 3;

/// How to hunt.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HuntOptions {
    /// The store for the results.
    pub store: PathBuf,
    /// The time limit of the search, and separately of shrinking.
    pub time_limit: Duration,
    /// The first seed.
    pub seed: u64,
    /// The maximum number of seeds.
    pub seeds: Option<u64>,
    /// Concurrent runs; by default one per core.
    pub parallel: Option<u32>,
    /// Whether to continue the newest hunt in the store.
    pub resume: bool,
    /// Whether to shrink the failing run.
    pub shrink: bool,
}

impl HuntOptions {
    /// A new hunt from seed 1 that shrinks what it finds.
    pub fn new(store: PathBuf, time_limit: Duration) -> Self {
        HuntOptions { store, time_limit, seed: 1, seeds: None, parallel: None, resume: false, shrink: true }
    }
}

/// A hunt that was validated and is ready to run.
#[derive(Debug)]
pub struct Hunt<'a> {
    registry: &'a Registry,
    provider: Arc<dyn Provider>,
    plans: Plans,
    dropped: Vec<Dropped>,
}

impl<'a> Hunt<'a> {
    /// Validates the campaign. The default provider is replaced with the simulator; any other must be deterministic.
    pub async fn prepare(registry: &'a Registry, campaign: Campaign) -> anyhow::Result<Self> {
        let mut campaign = plans::deterministic(campaign)?;
        let swarm = std::mem::take(&mut campaign.swarm);
        let Fitted { provider, plans, dropped, .. } = fit(registry, &mut campaign).await?;
        Ok(Hunt { registry, provider, plans: Plans::new(plans, swarm), dropped })
    }

    /// Tries seeds until one fails, a limit is reached or `stop` is raised.
    pub async fn run(
        self,
        options: &HuntOptions,
        stop: &Stop,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<HuntSummary> {
        let Hunt { registry, provider, plans, dropped } = self;
        let root = home::expand(&options.store);
        let record = match options.resume {
            true => Record::newest(&root, |seed| plans.of(seed))?,
            false => Record::create(&root, &time_name(), &plans.of(options.seed))?,
        };
        let _lock = CampaignLock::take(&record.dir)?;
        observer.hunt_started(&record.dir, record.tried.len(), &dropped);
        let mut search = Search::new(registry, &plans, provider.clone(), record, stop.clone(), observer);
        let found = search.run(options).await?;
        let mut smallest = None;
        if let Some(found) = found.as_ref().filter(|_| options.shrink && !stop.is_stopped()) {
            let stored = Stored::read(&search.folder(&found.run))?;
            let file = stored.dir.join("smallest.yaml");
            let runs = Rerunner::for_results(registry, search.scratch(), provider, stop.clone(), observer);
            let mut shrinking = Shrinking::new(registry, runs, &stored, SHRINK_SEEDS, options.time_limit);
            smallest = (shrinking.run(&stored, &file).await?.found > 0).then_some(file);
        }
        search.clear()?;
        let exit = if is_interrupted(stop) { Exit::Interrupted } else { search.tally.exit() };
        let summary = summary::summarize(&search, found, smallest, exit);
        observer.hunt_finished(&summary);
        Ok(summary)
    }
}
