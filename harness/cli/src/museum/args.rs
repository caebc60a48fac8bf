//! Flags of `raftkv museum`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use squall_engine::units::parse_duration;

use crate::args::Format;
use crate::campaign::{MAX_REPEAT, Shard};

/// Run the museum: for each classic mistake, the campaign that was made to find it
#[derive(Clone, Debug, Parser)]
#[command(name = "squall raftkv museum", after_help = EXIT_CODES)]
pub(super) struct MuseumArgs {
    /// A YAML file of exhibits [default: the built-in ones]
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Use one generic campaign for every bug. `--bug none` tests the correct store
    #[arg(long, conflicts_with = "file")]
    pub blind: bool,
    /// Hunt for each bug in simulations on every core, with one generic campaign
    #[arg(long, conflicts_with_all = ["file", "blind", "seeds", "shard", "score", "parallel"])]
    pub hunt: bool,
    /// Hunt with the settings that `squall hunt` draws by itself, instead of the generic campaign
    #[arg(long, requires = "hunt")]
    pub drawn: bool,
    /// Hunt for each bug N times with guidance and N times without, and compare the processor time
    #[arg(long, value_name = "N", requires = "hunt", value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub compare: Option<u64>,
    /// End each hunt after this many runs
    #[arg(long, value_name = "N", requires = "hunt", value_parser = clap::value_parser!(u64).range(1..))]
    pub runs: Option<u64>,
    /// Time to hunt for each bug
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "10min", requires = "hunt")]
    pub time_limit: Duration,
    /// Only these bugs. Repeat for several, or separate them by commas
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub bug: Vec<String>,
    /// Seeds for each bug
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=MAX_REPEAT as u64))]
    pub seeds: u64,
    /// The first seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub first_seed: u64,
    /// Concurrent runs; on a busy machine, more than one causes spurious elections
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=64))]
    pub parallel: u32,
    /// Folder for the results; runs that already have a result are skipped
    #[arg(long, value_name = "DIR", default_value = "store/museum")]
    pub store: PathBuf,
    /// Run only the M-th of N parts, from 1
    #[arg(long, value_name = "M/N", env = "SQUALL_SHARD")]
    pub shard: Option<Shard>,
    /// Print the score of the stored runs without running anything
    #[arg(long)]
    pub score: bool,
    /// Output format, on standard output
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

const EXIT_CODES: &str = "\
Exit codes: 0 each bug was found in 9 of 10 of its seeds, 1 one was not (or the correct store failed), 254 bad arguments or exhibits, 255 a run
broke, 130 interrupted.";
