//! Flags of `maelstrom`: those of Maelstrom, with the same meaning and defaults.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Arg, ArgAction, ArgMatches, Args, Subcommand, ValueEnum};
use squall_engine::units::parse_duration;
use squall_maelstrom::{SPREADS, TOPOLOGIES};

use crate::args::{Format, ServeArgs};
use crate::campaign::Concurrency;

/// See the module.
#[derive(Clone, Debug, Args)]
pub struct MaelstromArgs {
    /// What to do.
    #[command(subcommand)]
    pub command: MaelstromCommand,
}

/// The commands of `maelstrom`.
#[derive(Clone, Debug, Subcommand)]
pub enum MaelstromCommand {
    /// Test a node program
    #[command(
        after_help = "Workloads with final reads wait 10 seconds before them; SQUALL_SETTLE=SECONDS changes that."
    )]
    Test(Box<TestArgs>),
    /// Test the built-in example nodes, one workload at a time
    #[command(visible_alias = "test-all")]
    Demo(Box<DemoArgs>),
    /// Look at the store in a browser, as `squall serve` does
    Serve(ServeArgs),
}

/// What clients do, by Maelstrom's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[allow(missing_docs, reason = "each is the workload of this name")]
pub enum Suite {
    Broadcast,
    Echo,
    GCounter,
    GSet,
    Kafka,
    LinKv,
    PnCounter,
    TxnListAppend,
    TxnRwRegister,
    UniqueIds,
}

/// Flags of `maelstrom test`.
#[derive(Clone, Debug, Args)]
pub struct TestArgs {
    /// The program that runs a node
    #[arg(long, value_name = "FILE")]
    pub bin: PathBuf,
    /// What clients do
    #[arg(short, long, value_name = "NAME", value_enum, default_value = "lin-kv")]
    pub workload: Suite,
    /// Flags shared by `test` and `demo`.
    #[command(flatten)]
    pub how: HowArgs,
    /// Arguments for the program; put those that start with a dash after `--`
    #[arg(value_name = "ARGS")]
    pub args: Vec<OsString>,
}

/// Flags of `maelstrom demo`.
#[derive(Clone, Debug, Args)]
pub struct DemoArgs {
    /// Flags shared by `test` and `demo`.
    #[command(flatten)]
    pub how: HowArgs,
}

/// The flag `--simulated`. [`HowArgs`] is released with public fields, so the flag travels beside it.
const SIMULATED: &str = "simulated";

fn simulated_flag() -> Arg {
    let help = "Run in virtual time, without waiting: the same seed gives the same run";
    Arg::new(SIMULATED).long(SIMULATED).action(ArgAction::SetTrue).help(help)
}

/// Whether the parsed command line has `--simulated`.
pub(super) fn is_simulated(matches: &ArgMatches) -> bool {
    let own = matches.try_get_one::<bool>(SIMULATED).ok().flatten().copied();
    own.unwrap_or_else(|| matches.subcommand().is_some_and(|(_, inner)| is_simulated(inner)))
}

/// Flags of every test.
#[derive(Clone, Debug, Args)]
#[command(arg(simulated_flag()))]
pub struct HowArgs {
    /// How many nodes run; they are called n0, n1 and so on. Overrides --nodes
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=crate::campaign::MAX_NODES))]
    pub node_count: Option<u32>,
    /// Names of the nodes
    #[arg(long, value_name = "A,B", value_delimiter = ',', default_value = "n1,n2,n3,n4,n5")]
    pub nodes: Vec<String>,
    /// A node name; repeat for each node instead of using --nodes
    #[arg(short, long, value_name = "NAME", conflicts_with = "nodes")]
    pub node: Vec<String>,
    /// A file with one node name per line
    #[arg(long, value_name = "FILE", conflicts_with_all = ["nodes", "node"])]
    pub nodes_file: Option<PathBuf>,
    /// Concurrent clients: a number, or 2n for two per node
    #[arg(long, value_name = "N|Nn", default_value = "1n")]
    pub concurrency: Concurrency,
    /// Total requests per second; 0 sends none [default: 5; demo: 50]
    #[arg(long, value_name = "N")]
    pub rate: Option<f64>,
    /// Length of the test, in seconds or with a unit [default: 60; demo: 5]
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub time_limit: Option<Duration>,
    /// Number of times to run the test
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=crate::campaign::MAX_REPEAT))]
    pub test_count: u32,
    /// Faults that act together: partition, or any other that `squall list faults` has, such as kill, pause, delay,
    /// loss, duplicate, reorder, clock
    #[arg(long, value_name = "A,B", default_value = "none")]
    pub nemesis: String,
    /// Mean duration of a fault, and of the pause between faults, in seconds
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    pub nemesis_interval: Duration,
    /// Mean delay of messages between servers, in milliseconds
    #[arg(long, value_name = "MILLIS", default_value_t = 0.0)]
    pub latency: f64,
    /// Distribution of the delay
    #[arg(long, value_name = "TYPE", default_value = SPREADS[0], value_parser = PossibleValuesParser::new(SPREADS))]
    pub latency_dist: String,
    /// The topology sent to nodes, for `broadcast`
    #[arg(long, value_name = "SHAPE", default_value = TOPOLOGIES[0], value_parser = topologies())]
    pub topology: String,
    /// The share of requests that must succeed: a number from 0 to 1, or total
    #[arg(long, value_name = "SHARE", value_parser = share)]
    pub availability: Option<f64>,
    /// Consistency models to check transactions against
    #[arg(long, value_name = "A,B", value_delimiter = ',', default_value = "strict-serializable")]
    pub consistency_models: Vec<String>,
    /// Keys that transactions or logs use at a time
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub key_count: Option<u32>,
    /// Maximum operations per transaction
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..))]
    pub max_txn_length: u32,
    /// Maximum writes per key, for transactions and logs
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..))]
    pub max_writes_per_key: u32,
    /// Show what nodes print on standard error
    #[arg(long)]
    pub log_stderr: bool,
    /// Show messages as they are sent
    #[arg(long)]
    pub log_net_send: bool,
    /// Show messages as they arrive
    #[arg(long)]
    pub log_net_recv: bool,
    /// Stop at the first anomaly, if the workload can be checked while it runs
    #[arg(long)]
    pub stop_on_anomaly: bool,
    /// Seed of all random decisions; if not given, it is random and printed
    #[arg(long, value_name = "N", env = "SQUALL_SEED")]
    pub seed: Option<u64>,
    /// Folder for the results
    #[arg(long, value_name = "DIR", env = "SQUALL_STORE", default_value = "store")]
    pub store: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
    /// Flags that are accepted and ignored.
    #[command(flatten)]
    pub unused: UnusedArgs,
}

/// Flags of Maelstrom that mean nothing there either, since nobody logs in to a node. Scripts may have them.
#[derive(Clone, Debug, Args)]
#[allow(missing_docs, reason = "they do nothing")]
pub struct UnusedArgs {
    #[arg(long, hide = true)]
    pub username: Option<String>,
    #[arg(long, hide = true)]
    pub password: Option<String>,
    #[arg(long, hide = true)]
    pub ssh_private_key: Option<PathBuf>,
    #[arg(long, hide = true)]
    pub strict_host_key_checking: bool,
    #[arg(long, hide = true)]
    pub no_ssh: bool,
    #[arg(long, hide = true)]
    pub leave_db_running: bool,
    #[arg(long, hide = true)]
    pub logging_json: bool,
}

/// Restores ASCII dashes in flags, because word processors and web pages turn `--` into a typographic dash.
pub(crate) fn with_plain_dashes(args: Vec<OsString>) -> Vec<OsString> {
    const LONG: [char; 3] = ['\u{2013}', '\u{2014}', '\u{2212}'];
    let mut rest = false;
    let plain = |arg: OsString| {
        rest |= arg == "--";
        let meant = arg.to_str().filter(|text| !rest && text.starts_with(LONG)).and_then(|text| {
            let name = text.trim_start_matches(|c| c == '-' || LONG.contains(&c));
            let flag = name.starts_with(|c: char| c.is_ascii_lowercase());
            flag.then(|| format!("{}{name}", if name.len() == 1 { "-" } else { "--" }))
        });
        meant.map_or(arg, OsString::from)
    };
    args.into_iter().map(plain).collect()
}

fn topologies() -> PossibleValuesParser {
    let with_alias = |name| PossibleValue::new(name).aliases((name == "tree2").then_some("tree"));
    PossibleValuesParser::new(TOPOLOGIES.map(with_alias))
}

/// Parses a positive duration in seconds (`20`, `0.5`) or with a unit (`5min`).
pub(super) fn seconds(text: &str) -> Result<Duration, String> {
    let plain = text.parse::<f64>().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    let time = plain.map_or_else(|| parse_duration(text), Ok)?;
    if time.is_zero() { Err("must be longer than zero".to_owned()) } else { Ok(time) }
}

fn share(text: &str) -> Result<f64, String> {
    let share = if text == "total" { Some(1.0) } else { text.parse().ok() };
    share
        .filter(|share| (0.0..=1.0).contains(share))
        .ok_or_else(|| "expected a number from 0 to 1, or total".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dashes_that_were_made_longer_are_flags() {
        let typed = [
            "test",
            "\u{2013}-nemesis",
            "partition",
            "\u{2014}rate",
            "\u{2013}w",
            "\u{2014} so",
            "--",
            "\u{2013}x",
        ];
        let meant = with_plain_dashes(typed.iter().map(Into::into).collect());
        assert_eq!(
            meant,
            ["test", "--nemesis", "partition", "--rate", "-w", "\u{2014} so", "--", "\u{2013}x"]
        );
    }

    #[test]
    fn times_and_shares_are_read_as_people_write_them() {
        assert_eq!(seconds("20"), Ok(Duration::from_secs(20)));
        assert_eq!(seconds("0.5"), Ok(Duration::from_millis(500)));
        assert_eq!(seconds("5min"), Ok(Duration::from_secs(300)));
        assert!(seconds("0").is_err() && seconds("-3").is_err() && seconds("soon").is_err());
        assert_eq!((share("total"), share("0.9")), (Ok(1.0), Ok(0.9)));
        assert!(share("2").is_err());
    }
}
