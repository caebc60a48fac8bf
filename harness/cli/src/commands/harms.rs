//! `squall doctor TARGET --harms`: tries whether the target's test can fail, as a hunt does.

use std::time::Duration;

use anyhow::Context as _;
use squall_campaign::campaign::Campaign;
use squall_campaign::run::{RunObserver, runtime};
use squall_reports::hunt::HarmResult;
use squall_search::{Fixed, Hunt, HuntOptions, SearchObserver};

use crate::campaign::{Cell, ProviderChoice};
use crate::run::interruptible;
use crate::{Exit, Registry};

/// The harms get a tenth of this.
const TIME_LIMIT: Duration = Duration::from_secs(1200);
/// The runs without faults, from which those with harms are made. Each draws its workload.
const SEEDS: u64 = 3;

struct Silent;

impl RunObserver for Silent {}
impl SearchObserver for Silent {}

/// What the checks have noticed, and what is wrong with the test.
#[derive(Default)]
pub(super) struct Tried {
    pub harms: Vec<HarmResult>,
    pub problem: Option<String>,
}

/// Hunts briefly without faults. `None` if that is interrupted.
pub(super) fn try_harms(
    registry: &Registry,
    target: &Cell,
    nodes: Option<u32>,
    provider: Option<&ProviderChoice>,
) -> anyhow::Result<Option<Tried>> {
    let store = tempfile::Builder::new().prefix("squall-doctor-").tempdir();
    let store = store.context("no temporary folder can be made")?;
    let mut campaign =
        Campaign { targets: vec![target.clone()], faults: vec![Vec::new()], ..Campaign::to_hunt() };
    let mut fixed = Fixed::default().with("faults");
    if let Some(nodes) = nodes {
        (campaign.nodes, fixed) = (nodes, fixed.with("nodes"));
    }
    campaign.provider = provider.cloned().unwrap_or_default();
    let mut options = HuntOptions::new(store.path().to_owned(), TIME_LIMIT);
    (options.seeds, options.shrink, options.always_harms) = (Some(SEEDS), false, true);
    let runtime = runtime()?;
    let hunt = match provider {
        Some(_) => runtime.block_on(Hunt::on_its_provider(registry, campaign, fixed))?,
        None => runtime.block_on(Hunt::drawing(registry, campaign, fixed))?,
    };
    let mut tried = Tried::default();
    let exit = runtime.block_on(interruptible(async |stop| {
        let summary = hunt.run(&options, stop, &Silent).await?;
        let report = summary.report;
        let obstacle =
            summary.run.map(|run| run.reason).or(report.problems.first().map(|it| it.reason.clone()));
        tried.problem = match obstacle.filter(|_| report.harms.is_empty()) {
            Some(reason) => {
                Some(format!("no harm was tried, because a run without faults did not pass: {reason}"))
            }
            None => squall_search::internal::doubt_about_checks(&report).map(|doubt| doubt.reason),
        };
        tried.harms = report.harms;
        Ok(summary.exit)
    }))?;
    Ok((exit != Exit::Interrupted).then_some(tried))
}
