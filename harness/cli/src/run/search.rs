//! `squall replay` and `squall shrink`.

use squall_campaign::run::runtime;
use squall_search::{ReplayOptions, ShrinkOptions};

use super::{Console, interruptible};
use crate::args::{Format, ReplayArgs, ShrinkArgs};
use crate::output::{print_json, say};
use crate::{Exit, Registry, exit};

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
