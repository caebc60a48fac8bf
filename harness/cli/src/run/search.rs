//! `squall hunt`, `squall replay` and `squall shrink`.

use squall_campaign::campaign::Campaign;
use squall_campaign::run::runtime;
use squall_search::{Hunt, HuntOptions, ReplayOptions, ShrinkOptions, use_default_workloads};

use super::{Console, interruptible};
use crate::args::{Format, HuntArgs, ReplayArgs, ShrinkArgs};
use crate::campaign::{load, with_named_target};
use crate::output::{print_json, say};
use crate::{Exit, Registry, exit};

/// Tries seeds until one fails.
pub fn hunt(registry: &Registry, args: &HuntArgs) -> anyhow::Result<Exit> {
    let run_args = with_named_target(registry, &args.of_runs())?;
    let mut campaign = load(&run_args, Campaign::to_hunt)?;
    if run_args.file.is_none() && args.workload.is_empty() {
        use_default_workloads(registry, &mut campaign);
    }
    let mut options = HuntOptions::new(args.store.clone(), args.time_limit);
    options.seed = args.seed;
    options.seeds = args.seeds;
    options.parallel = args.parallel;
    options.resume = args.resume;
    options.shrink = !args.no_shrink;
    let runtime = runtime()?;
    let hunt = runtime.block_on(Hunt::prepare(registry, campaign))?;
    runtime.block_on(interruptible(async |stop| {
        let summary = hunt.run(&options, stop, &Console).await?;
        if args.format == Format::Json {
            print_json(&summary)?;
        }
        Ok(summary.exit)
    }))
}

/// Repeats a stored run.
pub fn replay(registry: &Registry, args: &ReplayArgs) -> anyhow::Result<Exit> {
    let mut options = ReplayOptions::new(args.store.clone());
    options.times = args.times;
    options.exact = args.exact;
    runtime()?.block_on(interruptible(async |stop| {
        let summary = squall_search::replay(registry, &args.run, &options, stop, &Console).await?;
        let kinds = &summary.anomalies;
        let what = if kinds.is_empty() { "the same verdict".to_owned() } else { kinds.join(", ") };
        say(&format!("{} of {}: {what}", summary.again, summary.times));
        if let Some(same) = summary.same {
            say(&format!("same run, {same} of {}: all system calls identical", summary.compared));
        }
        if args.format == Format::Json {
            print_json(&summary)?;
        }
        let outcomes: Vec<_> = summary.runs.iter().map(|run| run.outcome).collect();
        Ok(exit::from_code(squall_reports::exit_code(outcomes, false)))
    }))
}

/// Reduces a failed run to the smallest campaign that still fails.
pub fn shrink(registry: &Registry, args: &ShrinkArgs) -> anyhow::Result<Exit> {
    let mut options = ShrinkOptions::new(args.store.clone(), args.times, args.time_limit);
    options.output.clone_from(&args.output);
    runtime()?.block_on(interruptible(async |stop| {
        let summary = squall_search::shrink(registry, &args.run, &options, stop, &Console).await?;
        if args.format == Format::Json {
            print_json(&summary)?;
        }
        Ok(if summary.found == 0 { Exit::Unknown } else { Exit::Valid })
    }))
}
