//! Dispatches commands.

use std::ffi::OsString;

use clap::ArgMatches;

use crate::args::{Cli, Command, MoreDoctorArgs, MoreHuntArgs, MoreNewTargetArgs, Renames, VersusPeer};
use crate::{
    Exit, Registry, bench, check, commands, conformance, exit, export, maelstrom, museum, run, serve,
    skeleton, trend, verify,
};

pub(crate) fn dispatch(registry: &Registry, cli: &Cli, matches: &ArgMatches) -> anyhow::Result<Exit> {
    match &cli.command {
        Command::Run(args) => run::run(registry, args),
        Command::Check(args) => check::check_renaming(args, &Renames::of(matches)?),
        Command::Verify(args) => verify::verify(args, &Renames::of(matches)?),
        Command::Analyze(args) => run::analyze(registry, args),
        Command::Serve(args) => serve::serve(args),
        Command::Trend(args) => trend::trend(args),
        Command::Diff(args) => trend::diff(args),
        Command::Hunt(args) => run::hunt_with(registry, args, &MoreHuntArgs::of(matches)?),
        Command::Replay(args) => run::replay_with(registry, args, matches),
        Command::Shrink(args) => run::shrink(registry, args),
        Command::Maelstrom(args) => maelstrom::maelstrom_with(registry, args, matches),
        Command::Bench(args) => bench::bench_with(args, VersusPeer::is_awdit(matches)),
        Command::Raftkv { args } => raftkv(registry, args.clone()),
        Command::Export(args) => export::export_renaming(args, &Renames::of(matches)?),
        Command::List(args) => commands::list(registry, args),
        Command::Doctor(args) => match &args.target {
            Some(target) => commands::trial_of(registry, target, args, MoreDoctorArgs::of(matches)?),
            None => commands::doctor(registry, args),
        },
        Command::NewTarget(args) => skeleton::new_target_with(args, &MoreNewTargetArgs::of(matches)?),
        Command::CheckClient(args) => conformance::check_client_for(registry, args),
        Command::Schema(args) => commands::schema(registry, args),
        Command::Completions(args) => commands::completions(args),
        Command::Man => commands::man(),
    }
}

/// Raft KV parses its own arguments, except for `museum`, which needs the harness.
pub(crate) fn raftkv(registry: &Registry, args: impl IntoIterator<Item = OsString>) -> anyhow::Result<Exit> {
    let mut args = args.into_iter().peekable();
    if args.next_if(|a| a == "museum").is_some() {
        return museum::museum(registry, args);
    }
    let code = squall_raftkv::cli::run(args);
    Ok(exit::from_code(u8::try_from(code).unwrap_or(Exit::Broken.code())))
}
