//! Flags of `hunt`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches as _};
use squall_engine::units::parse_duration;

use super::{Format, RunArgs, Together};
use crate::campaign::{Choice, MAX_NODES, ProviderChoice, Shard};

/// Flags of `hunt`.
#[derive(Clone, Debug, Args)]
#[command(args = MoreHuntArgs::flags())]
pub struct HuntArgs {
    /// A campaign, description or Compose file, a folder with one, or a target such as etcd; `-` reads a campaign from standard input
    #[arg(value_name = "TARGET")]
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
    /// Time after which the search ends
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "10min")]
    pub time_limit: Duration,
    /// The first seed; later seeds are higher, and guidance skips some
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Number of runs after which the search ends
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub seeds: Option<u64>,
    /// Number of parallel runs [default: one per core; 1 on local]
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

// `HuntArgs` is released with public fields and cannot gain one, so later flags are parsed beside it.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct MoreHuntArgs {
    /// Go on after a finding, and group failing runs by signature
    #[arg(long)]
    pub keep_going: bool,
    /// File with the signatures of known findings, which do not fail the hunt
    #[arg(long, value_name = "FILE")]
    pub known: Option<PathBuf>,
    /// Append the new findings to the file of --known
    #[arg(long, requires = "known")]
    pub update_known: bool,
    /// Carry over the seeds and the findings of the hunts in this folder or place. Repeat for several
    #[arg(long, value_name = "DIR", conflicts_with = "resume")]
    pub from: Vec<PathBuf>,
    /// Run only shard M of N, counted from 1; job/N takes M from a Kubernetes Indexed Job, a Slurm array or AWS Batch
    #[arg(long, value_name = "M/N", env = "SQUALL_SHARD")]
    pub shard: Option<Shard>,
    /// Be one of many workers that meet in this folder or s3://BUCKET/PREFIX; implies --keep-going
    #[arg(long, value_name = "PLACE", conflicts_with = "update_known")]
    pub share: Option<PathBuf>,
    /// Do not search, but merge the hunts in these folders or places into one report
    #[arg(long, value_name = "DIR", num_args = 1.., conflicts_with_all = [
        "file", "target", "workload", "faults", "nodes", "seeds", "resume", "from", "provider", "share",
    ])]
    pub merge: Vec<PathBuf>,
    /// With --merge, wait at most so long until each worker has ended or is lost
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "merge")]
    pub wait: Option<Duration>,
    /// With --merge, run each new finding again here [default: true for workers, false for other hunts]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", requires = "merge")]
    pub verify: Option<bool>,
    /// Run plain consecutive seeds, without feedback from earlier runs
    #[arg(long)]
    pub no_guidance: bool,
    /// Do not harm the system on purpose to see whether the test's checks notice
    #[arg(long)]
    pub no_harms: bool,
    /// Do not try the smallest campaigns of simulated findings on the real kernel
    #[arg(long)]
    pub no_second_opinion: bool,
    /// Where nodes run: simulated or local [default: simulated, or local if that cannot run the target]
    #[arg(long, value_name = "NAME")]
    pub provider: Option<ProviderChoice>,
}

impl MoreHuntArgs {
    fn flags() -> Vec<Arg> {
        let command = MoreHuntArgs::augment_args(Command::new("hunt"));
        command.get_arguments().zip(100..).map(|(flag, place)| flag.clone().display_order(place)).collect()
    }

    /// The values of these flags, given the matches of the whole command line.
    pub fn of(matches: &ArgMatches) -> Result<Self, clap::Error> {
        matches.subcommand_matches("hunt").map_or_else(|| Ok(Self::default()), Self::from_arg_matches)
    }
}
