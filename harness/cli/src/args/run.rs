//! Flags of `run`. Each overrides its key of the campaign file; `SQUALL_*` overrides only the file.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use squall_engine::units::parse_duration;

use super::{Format, Together};
use crate::campaign::{Choice, Concurrency, MAX_NODES, MAX_REPEAT, ProviderChoice, Rate, Shard};

/// Flags of `run`.
#[derive(Clone, Debug, Default, Args)]
pub struct RunArgs {
    /// A campaign, description or Compose file, a folder with one, or a target such as etcd; `-` reads a campaign from standard input
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// System under test, by name or with options: etcd, '{etcd: {version: system}}'. Repeat for several
    #[arg(short, long, value_name = "NAME", env = "SQUALL_TARGET", value_delimiter = ';')]
    pub target: Vec<Choice>,
    /// Workload, by name or with options. Repeat for several
    #[arg(short, long, value_name = "NAME", env = "SQUALL_WORKLOAD", value_delimiter = ';')]
    pub workload: Vec<Choice>,
    /// Faults to inject together, such as partition,kill. Repeat for alternatives; `all` selects every supported fault
    #[arg(short, long, alias = "nemesis", value_name = "A,B", env = "SQUALL_FAULTS", value_delimiter = ';')]
    pub faults: Vec<Together>,
    /// Where nodes run: local, simulated, '{ssh: {inventory: hosts.yaml}}' or '{attach: cluster.yaml}'
    #[arg(long, value_name = "NAME", env = "SQUALL_PROVIDER")]
    pub provider: Option<ProviderChoice>,
    /// Number of nodes
    #[arg(short, long, value_name = "N", env = "SQUALL_NODES", value_parser = clap::value_parser!(u32).range(1..=MAX_NODES))]
    pub nodes: Option<u32>,
    /// Number of concurrent client processes; 2n means two per node
    #[arg(long, value_name = "N|Nn", env = "SQUALL_CONCURRENCY")]
    pub concurrency: Option<Concurrency>,
    /// Operations per second of all processes together; `max` for no limit
    #[arg(long, value_name = "N", env = "SQUALL_RATE")]
    pub rate: Option<Rate>,
    /// Length of the main phase, in which faults occur, with its unit: 30s, 5min
    #[arg(long, value_name = "TIME", env = "SQUALL_TIME_LIMIT", value_parser = parse_duration)]
    pub time_limit: Option<Duration>,
    /// Time during which clients run before the first fault
    #[arg(long, value_name = "TIME", env = "SQUALL_WARM_UP", value_parser = parse_duration)]
    pub warm_up: Option<Duration>,
    /// Consistency model to check instead of the one that the target promises; see `squall list models`
    #[arg(long, value_name = "NAME", env = "SQUALL_CONSISTENCY")]
    pub consistency: Option<String>,
    /// Time after which an operation without an answer counts as unknown (`info`)
    #[arg(long, value_name = "TIME", env = "SQUALL_OP_TIMEOUT", value_parser = parse_duration)]
    pub op_timeout: Option<Duration>,
    /// Seed of all random decisions; if not given, it is random and printed
    #[arg(long, value_name = "N", env = "SQUALL_SEED")]
    pub seed: Option<u64>,
    /// Runs of each combination of target, workload and faults
    #[arg(long, value_name = "N", env = "SQUALL_REPEAT", value_parser = clap::value_parser!(u32).range(1..=MAX_REPEAT))]
    pub repeat: Option<u32>,
    /// Folder for the results
    #[arg(long, value_name = "DIR", env = "SQUALL_STORE")]
    pub store: Option<PathBuf>,
    /// Run only shard M of N, counted from 1
    #[arg(long, value_name = "M/N", env = "SQUALL_SHARD")]
    pub shard: Option<Shard>,
    /// Show the runs, settings and time needed, and run nothing
    #[arg(long, env = "SQUALL_CHECK")]
    pub check: bool,
    /// Continue the newest campaign of this name; completed runs are kept
    #[arg(long, env = "SQUALL_RESUME")]
    pub resume: bool,
    /// End a run as soon as a check finds an anomaly
    #[arg(long, env = "SQUALL_STOP_ON_ANOMALY")]
    pub stop_on_anomaly: bool,
    /// End the campaign after the first run that fails or ends with an error
    #[arg(long, env = "SQUALL_FAIL_FAST")]
    pub fail_fast: bool,
    /// Count unknown verdicts as passed
    #[arg(long, env = "SQUALL_ALLOW_UNKNOWN")]
    pub allow_unknown: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}
