//! `squall run`.

use squall_campaign::campaign::Campaign;
use squall_campaign::run::{Runner, is_interrupted, runtime};
use squall_engine::Stop;

use super::conclude::conclude;
use super::preview::preview;
use super::{Console, Signals};
use crate::args::RunArgs;
use crate::campaign::{load_for, with_named_target};
use crate::output::say;
use crate::{Exit, Registry};

/// Runs a campaign.
pub fn run(registry: &Registry, args: &RunArgs) -> anyhow::Result<Exit> {
    let args = &with_named_target(registry, args)?;
    let campaign = load_for(registry, args, Campaign::built_in)?;
    if args.check {
        preview(&campaign, &campaign.resolve(registry)?, args.format)?;
        return Ok(Exit::Valid);
    }
    run_campaign(registry, campaign, args)
}

/// Runs a campaign that is already loaded. Flags that override campaign keys are ignored here.
pub(crate) fn run_campaign(registry: &Registry, campaign: Campaign, args: &RunArgs) -> anyhow::Result<Exit> {
    runtime()?.block_on(async {
        let runner = Runner::prepare(registry, campaign, args.resume).await?.fail_fast(args.fail_fast);
        for dropped in runner.dropped() {
            say(&format!("skipping the fault `{}`: {}", dropped.fault, dropped.why));
        }
        let stop = Stop::default();
        let _signals = Signals::watch(stop.clone())?;
        let finished = runner.run(&stop, &Console).await?;
        conclude(finished, args, is_interrupted(&stop))
    })
}
