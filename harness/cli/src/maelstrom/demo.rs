//! `maelstrom demo`: every workload with the node that comes built in for it.

use std::time::Duration;

use anyhow::Context as _;

use super::args::{DemoArgs, HowArgs, TestArgs};
use super::{nodes, test};
use crate::output::say;
use crate::{Exit, Registry};

/// The wait before final reads. The built-in nodes converge within a second.
const SETTLE: Duration = Duration::from_secs(3);

/// Runs them one after the other.
pub(super) fn demo(registry: &Registry, args: &DemoArgs, simulated: bool) -> anyhow::Result<Exit> {
    let folder = args.how.store.join("demo-nodes");
    std::fs::create_dir_all(&folder).with_context(|| format!("making {}", folder.display()))?;
    nodes::write(&folder)?;
    let mut exits = Vec::new();
    for (suite, file) in nodes::SERVES {
        say(&format!("{} with {file}", test::word(suite)));
        let how = HowArgs {
            rate: args.how.rate.or(Some(50.0)),
            time_limit: args.how.time_limit.or(Some(Duration::from_secs(5))),
            ..args.how.clone()
        };
        let args = TestArgs { bin: folder.join(file), workload: suite, how, args: Vec::new() };
        exits.push(test::test(registry, &args, Some(SETTLE), simulated)?);
        if exits.contains(&Exit::Interrupted) {
            break;
        }
    }
    Ok(Exit::worst(exits))
}
