//! `squall run`.

use squall_campaign::campaign::{Campaign, Dropped};
use squall_campaign::internal::check;
use squall_campaign::run::{Runner, is_interrupted, runtime};
use squall_engine::Stop;

use super::conclude::conclude;
use super::preview::preview;
use super::{Console, Signals};
use crate::args::RunArgs;
use crate::campaign::{Prefer, load_for, with_subject};
use crate::output::say;
use crate::{Exit, Registry};

/// Runs a campaign.
pub fn run(registry: &Registry, args: &RunArgs) -> anyhow::Result<Exit> {
    let args = &with_subject(registry, args.clone(), Prefer::Campaign)?;
    let mut campaign = load_for(registry, args, Campaign::built_in)?;
    if args.file.is_none() && args.time_limit.is_none() {
        campaign.choose_length();
    }
    let mut gaps = Vec::new();
    if args.file.is_none() {
        gaps.extend(campaign.warning_of_unsent_operations(registry).filter(|_| args.workload.is_empty()));
        gaps.extend(campaign.warning_of_untested_crashes(registry));
    } else if args.faults.is_empty() {
        gaps.extend(campaign.warning_of_omitted_faults(registry));
    }
    gaps.extend(campaign.warning_of_overwritten_losses(registry));
    let say_gaps = || gaps.iter().for_each(|gap| say(&format!("warning: {gap}")));
    if args.check {
        say_gaps();
        let fitted = check(registry, &mut campaign)?;
        say_dropped(&fitted.dropped);
        preview(registry, &campaign, &fitted.plans, args.format)?;
        return Ok(Exit::Valid);
    }
    if args.file.is_none()
        && args.rate.is_none()
        && campaign.can_measure_load()
        && !choose_load(registry, &mut campaign, args)?
    {
        return Ok(Exit::Interrupted);
    }
    let exit = run_campaign(registry, campaign, args)?;
    // They qualify the verdict, and would have scrolled away if they came before the run.
    if exit == Exit::Valid {
        say_gaps();
    }
    Ok(exit)
}

/// Gives the campaign a rate that its targets sustain. False if that was interrupted.
fn choose_load(registry: &Registry, campaign: &mut Campaign, args: &RunArgs) -> anyhow::Result<bool> {
    if args.resume && campaign.resume_load() {
        return Ok(true);
    }
    runtime()?.block_on(async {
        let stop = Stop::default();
        let _signals = Signals::watch(stop.clone())?;
        let said = campaign.choose_load(registry, &stop).await?;
        said.iter().filter(|_| !is_interrupted(&stop)).for_each(|line| say(line));
        Ok(!is_interrupted(&stop))
    })
}

/// Runs a campaign that is already loaded. Flags that override campaign keys are ignored here.
pub(crate) fn run_campaign(registry: &Registry, campaign: Campaign, args: &RunArgs) -> anyhow::Result<Exit> {
    runtime()?.block_on(async {
        let runner = Runner::prepare(registry, campaign, args.resume).await?.fail_fast(args.fail_fast);
        say_dropped(runner.dropped());
        let stop = Stop::default();
        let _signals = Signals::watch(stop.clone())?;
        let finished = runner.run(&stop, &Console).await?;
        conclude(finished, args, is_interrupted(&stop))
    })
}

fn say_dropped(all: &[Dropped]) {
    for dropped in all {
        say(&format!("skipping the fault `{}`: {}", dropped.fault, dropped.why));
    }
}
