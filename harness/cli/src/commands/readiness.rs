//! Tries a short run, because a machine can pass every probe and still refuse a call that runs need.

use std::time::Duration;

use anyhow::Context as _;
use squall_campaign::campaign::Campaign;
use squall_campaign::internal::Scratch;
use squall_campaign::run::{Job, fit};
use squall_engine::{Progress, Stop};
use squall_reports::RunOutcome;
use squall_reports::text::shorten;

use crate::Registry;
use crate::campaign::{Cell, ProviderChoice};

/// Runs one node of Raft KV without faults, and returns why that broke.
pub(super) async fn try_a_run(registry: &Registry, provider: ProviderChoice) -> Result<(), String> {
    run(registry, provider).await.map_err(|e| shorten(&format!("{e:#}"), 600))
}

async fn run(registry: &Registry, provider: ProviderChoice) -> anyhow::Result<()> {
    let mut campaign = Campaign {
        provider,
        targets: vec![Cell::named("raftkv")],
        workloads: vec![Cell::named("register")],
        faults: vec![Vec::new()],
        nodes: 1,
        warm_up: Duration::ZERO,
        time_limit: Duration::from_millis(200),
        ..Campaign::default()
    };
    let fitted = fit(registry, &mut campaign).await?;
    let plan = fitted.plans.first().context("the trial has no run")?;
    // Runs need no temporary folder, so one that cannot be written must not count against them.
    let dir = [std::env::temp_dir(), ".".into()]
        .into_iter()
        .find_map(|it| tempfile::TempDir::with_prefix_in("squall-doctor-", it).ok());
    let dir = dir.context("no temporary folder can be made; set TMPDIR to one that can be written")?;
    // A node may leave files that an ordinary removal cannot reach.
    let runs = dir.path().join("runs");
    let _runs = Scratch::create(runs.clone())?;
    let job = Job::new(registry, plan, false, runs.join("run"), fitted.provider)?;
    let result = job.run(Stop::default(), Progress::default()).await;
    anyhow::ensure!(result.outcome != RunOutcome::Error, "{}", result.reason);
    Ok(())
}
