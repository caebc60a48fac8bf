//! `squall maelstrom`: Maelstrom's command line, implemented with campaigns.

mod args;
mod demo;
mod figures;
mod nodes;
mod test;

pub(crate) use args::with_plain_dashes;
pub use args::{DemoArgs, HowArgs, MaelstromArgs, MaelstromCommand, Suite, TestArgs, UnusedArgs};
pub(crate) use nodes::beginning;
pub(crate) use squall_campaign::lin_kv;

use crate::{Exit, Registry, serve};

/// Runs the selected subcommand.
pub fn maelstrom(registry: &Registry, args: &MaelstromArgs) -> anyhow::Result<Exit> {
    run(registry, args, false)
}

/// Like [`maelstrom`], with the flags that only the command line has.
pub(crate) fn maelstrom_with(
    registry: &Registry,
    args: &MaelstromArgs,
    matches: &clap::ArgMatches,
) -> anyhow::Result<Exit> {
    run(registry, args, args::is_simulated(matches))
}

fn run(registry: &Registry, args: &MaelstromArgs, simulated: bool) -> anyhow::Result<Exit> {
    match &args.command {
        MaelstromCommand::Test(args) => test::test(registry, args, None, simulated),
        MaelstromCommand::Demo(args) => demo::demo(registry, args, simulated),
        MaelstromCommand::Serve(args) => serve::serve(args),
    }
}
