//! Commands and their flags, except those in the other files of this module.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum};

use crate::maelstrom::MaelstromArgs;

use super::{
    CheckArgs, CheckClientArgs, CompletionsArgs, DiffArgs, DoctorArgs, ExportArgs, Format, HuntArgs,
    ListArgs, NewTargetArgs, ReplayArgs, RunArgs, SchemaArgs, ServeArgs, ShrinkArgs, TrendArgs, VerifyArgs,
};

/// Test distributed systems: inject faults into a real cluster and check the consistency of its answers
#[derive(Clone, Debug, Parser)]
#[command(name = "squall", version, propagate_version = true, after_help = EXIT_CODES)]
#[command(subcommands([crate::run::explain_command(), crate::init::command(), crate::commands::images_command()]))]
pub struct Cli {
    /// Print squall's internal warnings as they occur
    #[arg(short, long, global = true)]
    pub verbose: bool,
    /// Print no progress, and only the verdict for results that pass
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Whether to colour verdicts; `auto` does so on a terminal, unless NO_COLOR is set or TERM is dumb
    #[arg(long, global = true, value_enum, value_name = "WHEN", default_value_t)]
    pub color: Color,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

const EXIT_CODES: &str = "\
Exit codes: 0 valid or as expected, 1 invalid or not recovered, 2 unknown, 254 bad arguments, configuration
or input, 255 squall itself failed, 130 interrupted.";

/// The commands.
#[derive(Clone, Debug, Subcommand)]
pub enum Command {
    /// Run a campaign; without a file, the built-in one: Raft KV, 5 nodes, partitions and clock skew, 30 s
    Run(Box<RunArgs>),
    /// Check recorded histories, such as those of Jepsen
    Check(CheckArgs),
    /// Verify the certificate of a verdict, with code that is independent of the checkers
    Verify(VerifyArgs),
    /// Check a stored run again and rewrite its report
    Analyze(AnalyzeArgs),
    /// Show the results in a browser
    Serve(ServeArgs),
    /// Show runs over time: verdicts, performance, and anomalies that are new, known or gone
    Trend(TrendArgs),
    /// Compare two campaigns, paired by seed, and show significant changes
    Diff(DiffArgs),
    /// Search a system for bugs with simulations on all cores
    Hunt(HuntArgs),
    /// Repeat a stored run with the same seed and schedule
    Replay(ReplayArgs),
    /// Find the smallest campaign that still reproduces the anomaly of a run
    Shrink(ShrinkArgs),
    /// Run the built-in Raft KV: server, client, simulator, deliberate bugs
    #[command(disable_help_flag = true)]
    Raftkv {
        /// See `squall raftkv --help`
        #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<OsString>,
    },
    /// Test node programs written for Maelstrom, unchanged: JSON messages over standard input and output
    Maelstrom(Box<MaelstromArgs>),
    /// Measure the performance of squall, as JSON lines
    Bench(BenchArgs),
    /// Convert the history of a run to another format
    Export(ExportArgs),
    /// List targets, workloads, faults or models
    List(ListArgs),
    /// Check what this machine supports, or start a target once and report problems
    Doctor(DoctorArgs),
    /// Create a folder with a target, a client and a campaign to start from
    NewTarget(NewTargetArgs),
    /// Test a client program against the client protocol
    CheckClient(CheckClientArgs),
    /// Print a JSON Schema (draft-07) of what squall reads and writes
    Schema(SchemaArgs),
    /// Print shell completions
    Completions(CompletionsArgs),
    /// Print the manual page
    Man,
}

/// When to colour the output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Color {
    /// Use colours if the terminal supports them
    #[default]
    Auto,
    /// Always use colours, even in a file or pipe
    Always,
    /// Never use colours; print plain lines only
    Never,
}

/// Flags of `analyze`.
#[derive(Clone, Debug, Args)]
pub struct AnalyzeArgs {
    /// The run's folder in the store, such as store/latest/RUN
    #[arg(value_name = "RUN", default_value = "store/latest")]
    pub run: PathBuf,
    /// Check this consistency model instead of the run's own
    #[arg(long, value_name = "MODEL")]
    pub consistency: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// Flags of `bench`.
#[derive(Clone, Debug, Args)]
pub struct BenchArgs {
    /// What to measure; everything but `requests` and `cliffs` if no name is given
    #[arg(value_name = "NAME")]
    pub names: Vec<String>,
    /// Compare with another program on the same machine: raftkv with etcd, checkers with Porcupine, transactions with AWDIT
    #[arg(long, value_parser = VersusPeer::parser(), conflicts_with = "soak")]
    pub vs: Option<VersusPeer>,
    /// With the name raftkv: measure the memory over a run of this length, such as 1h
    #[arg(long, value_name = "TIME")]
    pub soak: Option<humantime::Duration>,
}

/// Programs that parts of squall are compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum VersusPeer {
    /// etcd, from the PATH, over gRPC
    Etcd,
    /// Porcupine, the linearizability checker in Go, built by the `go` on the PATH
    Porcupine,
}

impl VersusPeer {
    /// The peer of the transaction checkers. This enum is released and cannot gain a variant, so it is parsed as the other peer of
    /// checkers, and [`VersusPeer::is_awdit`] tells them apart.
    const AWDIT: &str = "awdit";

    fn parser() -> impl TypedValueParser<Value = VersusPeer> {
        let awdit = PossibleValue::new(Self::AWDIT)
            .help("AWDIT, the checker of weak isolation levels, as `awdit` on the PATH");
        let all = Self::value_variants().iter().filter_map(ValueEnum::to_possible_value).chain([awdit]);
        PossibleValuesParser::new(all)
            .map(|name| Self::from_str(&name, false).unwrap_or(VersusPeer::Porcupine))
    }

    /// Whether this command line has `bench --vs awdit`.
    pub(crate) fn is_awdit(matches: &clap::ArgMatches) -> bool {
        let given = matches.subcommand_matches("bench").and_then(|bench| bench.get_raw("vs")?.next());
        given.is_some_and(|name| name == Self::AWDIT)
    }
}
