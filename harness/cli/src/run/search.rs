//! `squall shrink`.

use squall_campaign::run::runtime;
use squall_search::ShrinkOptions;

use super::{Console, interruptible};
use crate::args::{Format, ShrinkArgs};
use crate::output::print_json;
use crate::{Exit, Registry};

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
