//! Flags of `hunt`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use squall_engine::units::parse_duration;

use super::{Format, RunArgs, Together};
use crate::campaign::{Choice, MAX_NODES};

/// Flags of `hunt`.
#[derive(Clone, Debug, Args)]
pub struct HuntArgs {
    /// The campaign file (YAML) that each seed runs, `-` for standard input; or the name of a target
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// System under test, by name or with options. Repeat for several, used in rotation
    #[arg(short, long, value_name = "NAME")]
    pub target: Vec<Choice>,
    /// Workload, by name or with options. Repeat for several, used in rotation
    #[arg(short, long, value_name = "NAME")]
    pub workload: Vec<Choice>,
    /// Faults to inject together, such as partition,kill. Repeat for alternatives, used in rotation
    #[arg(short, long, value_name = "A,B")]
    pub faults: Vec<Together>,
    /// Number of nodes
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=MAX_NODES))]
    pub nodes: Option<u32>,
    /// Time after which the hunt ends if nothing was found
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "10min")]
    pub time_limit: Duration,
    /// The first seed; later seeds count up from it
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Number of seeds after which the hunt ends if nothing was found
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub seeds: Option<u64>,
    /// Number of parallel simulations [default: one per core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1024))]
    pub parallel: Option<u32>,
    /// Continue the newest hunt; seeds already tried are skipped
    #[arg(long)]
    pub resume: bool,
    /// Do not shrink a failing run to the smallest campaign
    #[arg(long)]
    pub no_shrink: bool,
    /// Folder for the results
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

impl HuntArgs {
    /// The equivalent flags of `run`.
    pub(crate) fn of_runs(&self) -> RunArgs {
        RunArgs {
            file: self.file.clone(),
            target: self.target.clone(),
            workload: self.workload.clone(),
            faults: self.faults.clone(),
            nodes: self.nodes,
            ..RunArgs::default()
        }
    }
}
