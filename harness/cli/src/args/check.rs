//! Flags of `check`.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use squall_checkers::txn::version_order::VersionOrder;
use squall_engine::units::{parse_duration, parse_size};
use squall_history::import::Keyed;

use super::{Format, Renames};

fn version_order() -> impl TypedValueParser<Value = VersionOrder> {
    PossibleValuesParser::new(["values", "commits"])
        .map(|by| if by == "values" { VersionOrder::Values } else { VersionOrder::Commits })
}

/// Flags of `check`.
#[derive(Clone, Debug, Args)]
#[command(args(Renames::flags()), args(Renames::of_check()))]
pub struct CheckArgs {
    /// Histories: Jepsen's EDN or logs, JSON lines, CSV, run logs, dbcop's files, text formats, also compressed.
    /// `-` is standard input; a folder is that of a run, a Jepsen or Maelstrom test, or an etcd robustness report
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// The data type or workload of the history; see `squall list models`. Often not needed with --consistency
    #[arg(short, long, value_name = "MODEL")]
    pub model: Option<String>,
    /// The check of a workload, such as bank or total-queue, instead of a model; see `squall list models`
    #[arg(long, value_name = "CHECK", conflicts_with = "model")]
    pub check: Option<String>,
    /// The consistency model; the default depends on --model. `strongest` reports the strongest models that hold
    /// and the weakest that are violated
    #[arg(long, value_name = "NAME")]
    pub consistency: Option<String>,
    /// The value before the first operation, as JSON: 0, null, '"a"'
    #[arg(long, value_name = "VALUE")]
    pub initial: Option<String>,
    /// For reads and writes: how to order the writes of a key. `values`: a key's values only increase.
    /// `commits`: by the field commit_ts of each transaction
    #[arg(long, value_name = "BY", requires = "consistency", value_parser = version_order())]
    pub version_order: Option<VersionOrder>,
    /// For bank: the sum of all balances [default: the sum in the first read]
    #[arg(long, value_name = "AMOUNT", allow_negative_numbers = true)]
    pub total_amount: Option<i64>,
    /// For bank: allow negative balances
    #[arg(long)]
    pub negative_balances: bool,
    /// Ignore this field of the history instead of refusing it as unknown. Repeat for several
    #[arg(long, value_name = "NAME")]
    pub ignore_field: Vec<String>,
    /// Whether values are [key value] tuples of independent objects
    #[arg(long, value_enum, default_value = "auto")]
    pub keyed: KeyedArg,
    /// Largest difference between the clocks of the machines that recorded the history
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "0s")]
    pub clock_error: Duration,
    /// Time limit per file, including reading; whatever is undecided then is unknown
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub time_limit: Option<Duration>,
    /// Memory limit for the history and the search. By default, the search may use 2GiB in addition to the history
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub memory_limit: Option<u64>,
    /// Write a proof of the verdict for `squall verify`; only with a single history
    #[arg(long, value_name = "FILE")]
    pub certificate: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// Flags of `verify`.
#[derive(Clone, Debug, Args)]
#[command(args(Renames::flags()))]
pub struct VerifyArgs {
    /// The run's folder in the store, or a history in any format that `check` reads
    #[arg(value_name = "RUN", default_value = "store/latest")]
    pub run: PathBuf,
    /// The certificate [default: certificate.json in the run's folder]
    #[arg(long, value_name = "FILE")]
    pub certificate: Option<PathBuf>,
    /// For a history: whether values are [key value] tuples of independent objects
    #[arg(long, value_enum, default_value = "auto")]
    pub keyed: KeyedArg,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// Whether values are `[key value]` tuples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum KeyedArg {
    /// Infer it from the history, and refuse a file where this is not possible
    #[default]
    Auto,
    /// Values are [key value] tuples
    Yes,
    /// Values are plain values
    No,
}

impl From<KeyedArg> for Keyed {
    fn from(arg: KeyedArg) -> Keyed {
        match arg {
            KeyedArg::Auto => Keyed::Auto,
            KeyedArg::Yes => Keyed::Yes,
            KeyedArg::No => Keyed::No,
        }
    }
}
