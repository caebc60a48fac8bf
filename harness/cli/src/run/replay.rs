//! `squall replay`.
//!
//! [`ReplayArgs`] is released with public fields, so it cannot gain any. The flags for simulated runs are added to the
//! command line separately, and travel beside it.

use std::io::{self, BufRead as _, Write as _};
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Arg, ArgAction, ArgMatches, value_parser};
use squall_campaign::run::runtime;
use squall_engine::units::parse_duration;
use squall_reports::text::inert_lines;
use squall_search::internal::{Look, step_of, visit};
use squall_search::{ReplayOptions, StopAt};

use super::{Console, interruptible};
use crate::args::{Format, ReplayArgs};
use crate::output::{print, print_json, quietly, say};
use crate::{Exit, Refused, Registry, exit};

/// The exit code of a command that SIGKILL has ended.
const KILLED: u32 = 128 + 9;

/// The flags for simulated runs.
pub(crate) fn replay_flags() -> [Arg; 13] {
    let flag = |name: &'static str, value: &'static str, help: &'static str| {
        Arg::new(name).long(name).value_name(value).help(help)
    };
    [
        flag("nearby", "N", "Number of runs near a simulated failure. If it repeats, they measure its rate; if not, they search for it [default: none to measure, up to 200 to search]")
            .value_parser(value_parser!(u32).range(1..=1_000_000)),
        flag("time-limit", "TIME", "Time for the nearby runs [default: 5min; 8s if they cannot show a fix]").value_parser(parse_duration),
        flag("parallel", "N", "Nearby runs at a time [default: one for each processor]").value_parser(value_parser!(u16).range(1..=1024)),
        Arg::new("same-faults").long("same-faults").action(ArgAction::SetTrue).help("Verify a fix without longer, stronger and later faults"),
        flag("trace", "NODE", "Print the system calls of these simulated nodes, as strace does").value_delimiter(',').action(ArgAction::Append),
        flag("stop-at", "TIME", "Stop a simulated node at this time of the report, until gdb attaches").value_parser(parse_duration),
        flag("stop-at-op", "N", "Stop a simulated node when this operation is invoked, until gdb attaches")
            .value_parser(value_parser!(u32))
            .conflicts_with("stop-at"),
        flag("stop-at-step", "N", "Stop at the call of this step of the run's story, until gdb attaches")
            .value_parser(value_parser!(usize))
            .conflicts_with_all(["stop-at", "stop-at-op", "node", "exact", "env"]),
        Arg::new("gdb").long("gdb").action(ArgAction::SetTrue).help("Start gdb on this terminal when the node stops"),
        flag("env", "NAME=VALUE", "Set a variable, such as a log level, for the programs of simulated nodes").value_parser(variable).action(ArgAction::Append),
        flag("at", "TIME", "End a simulated run at this time of the report, and keep the nodes' files as they are then")
            .value_parser(parse_duration)
            .conflicts_with_all(["stop-at", "stop-at-op", "stop-at-step", "gdb", "env", "trace", "nearby", "exact", "times"]),
        flag("exec", "COMMAND", "With --at: first run this shell command on a node, while the others go on").requires("at"),
        flag("node", "NODE", "The node to stop or to run the command on [default: that of the operation, or the only one]"),
    ]
}

fn variable(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text
        .split_once('=')
        .filter(|(name, _)| !name.is_empty())
        .ok_or("write a name and a value, such as LOG_LEVEL=debug")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Repeats a stored run.
pub fn replay(registry: &Registry, args: &ReplayArgs) -> anyhow::Result<Exit> {
    run(registry, args, ReplayOptions::new(args.store.clone()))
}

/// Like [`replay`], with the flags that only the command line has.
pub(crate) fn replay_with(
    registry: &Registry,
    args: &ReplayArgs,
    matches: &ArgMatches,
) -> anyhow::Result<Exit> {
    let flags = matches.subcommand().map_or(matches, |(_, flags)| flags);
    if let Some(at) = flags.get_one("at").copied() {
        let (command, node) = (flags.get_one("exec").cloned(), flags.get_one("node").cloned());
        return look_inside(registry, args, &Look { store: args.store.clone(), at, command, node });
    }
    let mut options = ReplayOptions::new(args.store.clone());
    options.nearby = flags.get_one("nearby").copied();
    options.time_limit = flags.get_one("time-limit").copied();
    options.parallel = flags.get_one::<u16>("parallel").map(|n| usize::from(*n));
    options.trace = flags.get_many("trace").into_iter().flatten().cloned().collect();
    let operation = flags.get_one("stop-at-op").copied().map(StopAt::Operation);
    options.stop_at = flags.get_one::<Duration>("stop-at").copied().map(StopAt::Time).or(operation);
    options.node = flags.get_one("node").cloned();
    options.same_faults = flags.get_flag("same-faults");
    options.gdb = flags.get_flag("gdb");
    options.variables = flags.get_many("env").into_iter().flatten().cloned().collect();
    if options.gdb && args.format == Format::Json {
        return Err(Refused::new(
            "--gdb writes to standard output, so it excludes --format json; leave one out",
        )
        .into());
    } else if let Some(number) = flags.get_one("stop-at-step") {
        let (smallest, node, at) = step_of(&args.run, *number)?;
        (options.node, options.stop_at) = (Some(node), Some(StopAt::Time(at)));
        return run(registry, &ReplayArgs { run: smallest, ..args.clone() }, options);
    } else if options.gdb && options.stop_at.is_none() {
        return Err(Refused::new("--gdb needs a place; add --stop-at-step, --stop-at or --stop-at-op").into());
    } else if options.node.is_some() && options.stop_at.is_none() {
        return Err(
            Refused::new("--node says which node stops; say when with --stop-at or --stop-at-op").into()
        );
    }
    run(registry, args, options)
}

/// Ends with 1 if the command fails.
fn look_inside(registry: &Registry, args: &ReplayArgs, look: &Look) -> anyhow::Result<Exit> {
    runtime()?.block_on(interruptible(async |stop| {
        let sight = visit(registry, &args.run, look, stop, &Console).await?;
        match args.format {
            Format::Json => print_json(&sight)?,
            Format::Human => {
                print(&String::from_iter(inert_lines(&sight.output).lines().map(|it| format!("{it}\n"))))?
            }
        }
        if sight.code != 0 {
            let hint =
                if sight.code == KILLED { ": it was killed, perhaps by a fault of the run" } else { "" };
            say(&format!("the command ended with {}{hint}", sight.code));
        }
        say(&format!("the nodes' files: {}", sight.nodes.display()));
        Ok(if sight.code == 0 { Exit::Valid } else { Exit::Invalid })
    }))
}

fn run(registry: &Registry, args: &ReplayArgs, mut options: ReplayOptions) -> anyhow::Result<Exit> {
    options.times = args.times;
    options.exact = args.exact;
    runtime()?.block_on(interruptible(async |stop| {
        let summary = squall_search::replay(registry, &args.run, &options, stop, &Console).await?;
        if let Some(trace) = summary.trace.as_ref().filter(|_| args.format != Format::Json) {
            print_file(trace).with_context(|| format!("{} cannot be printed", trace.display()))?;
        }
        let kinds = &summary.anomalies;
        let what = if kinds.is_empty() { "the same verdict".to_owned() } else { kinds.join(", ") };
        let what = if summary.again == 0 && !kinds.is_empty() {
            format!("“{what}” did not fail again")
        } else {
            what
        };
        say(&format!("{} of {}: {what}", summary.again, summary.times));
        if let Some(same) = summary.same {
            let how = if same == summary.compared { ": all system calls identical" } else { "" };
            say(&format!("same run, {same} of {}{how}", summary.compared));
        }
        if let Some(explanation) = &summary.explanation {
            say(explanation);
        }
        if args.format == Format::Json {
            print_json(&summary)?;
        }
        Ok(exit::from_code(squall_reports::exit_code(summary.outcomes(), false)))
    }))
}

fn print_file(path: &Path) -> io::Result<()> {
    let mut lines = io::BufReader::new(std::fs::File::open(path)?).split(b'\n');
    let mut out = io::BufWriter::new(io::stdout().lock());
    let written =
        lines.try_for_each(|line| writeln!(out, "{}", inert_lines(&String::from_utf8_lossy(&line?))));
    quietly(written.and_then(|()| out.flush()))
}
