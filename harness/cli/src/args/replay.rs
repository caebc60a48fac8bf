//! Flags of the commands that repeat a stored run.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use squall_engine::units::parse_duration;

use super::Format;
use crate::campaign::MAX_REPEAT;

/// Flags of `replay`.
#[derive(Clone, Debug, Args)]
#[command(args(crate::run::replay_flags()))]
pub struct ReplayArgs {
    /// The run's folder in the store
    #[arg(value_name = "RUN", default_value = "store/latest")]
    pub run: PathBuf,
    /// Inject the faults into the same nodes at the same times, even if another node is the leader now
    #[arg(long)]
    pub exact: bool,
    /// Number of repetitions
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=MAX_REPEAT))]
    pub times: u32,
    /// Folder for the results
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// Flags of `shrink`.
#[derive(Clone, Debug, Args)]
pub struct ShrinkArgs {
    /// The folder of a run that found an anomaly
    #[arg(value_name = "RUN", default_value = "store/latest")]
    pub run: PathBuf,
    /// Number of runs per candidate campaign
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub times: u32,
    /// Time after which the smallest campaign found so far is accepted
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "10min")]
    pub time_limit: Duration,
    /// Where to write the campaign [default: smallest.yaml in the run's folder]
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Folder for the runs of the candidates
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}
