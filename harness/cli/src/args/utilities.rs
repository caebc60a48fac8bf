//! Flags of the utility commands, such as `list`, `doctor` and `export`.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Arg, ArgMatches, Args, ValueEnum};
use clap_complete::Shell;
use squall_campaign::campaign::MAX_NODES;

use super::Format;
use crate::campaign::{Choice, ProviderChoice};
use crate::export::To;

/// Flags of `list`.
#[derive(Clone, Debug, Args)]
pub struct ListArgs {
    /// What to list
    #[arg(value_enum)]
    pub what: Listed,
    /// Show only this entry, with its options, their defaults and an example
    #[arg(value_name = "NAME")]
    pub name: Option<String>,
    /// Output format, on standard output
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// What can be listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Listed {
    /// Systems under test
    Targets,
    /// Operations that clients perform
    Workloads,
    /// Faults to inject
    Faults,
    /// Consistency models, data types and checks
    Models,
}

/// Flags of `doctor`.
#[derive(Clone, Debug, Args)]
#[command(args = MoreDoctorArgs::flags())]
pub struct DoctorArgs {
    /// Start a system once instead of checking the machine: a campaign, description or Compose file, a folder with one, or a target such as etcd
    #[arg(value_name = "TARGET")]
    pub target: Option<Choice>,
    /// Check this provider instead of this machine, by name or with options; a TARGET runs on `local` or `simulated`
    #[arg(long, value_name = "NAME")]
    pub provider: Option<ProviderChoice>,
    /// Output format, on standard output
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// More flags of `doctor`. The struct with the others is released with public fields, so it cannot gain any.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct MoreDoctorArgs {
    /// Number of nodes to start the target on [default: 3, or 1 with `may_lose`]
    #[arg(short, long, value_name = "N", requires = "target", value_parser = clap::value_parser!(u32).range(1..=MAX_NODES))]
    pub nodes: Option<u32>,
    /// Also harm the target on purpose, and say what its test's checks notice
    #[arg(long, requires = "target")]
    pub harms: bool,
}

impl MoreDoctorArgs {
    fn flags() -> Vec<Arg> {
        let command = MoreDoctorArgs::augment_args(clap::Command::new("doctor"));
        command.get_arguments().zip(100..).map(|(flag, place)| flag.clone().display_order(place)).collect()
    }

    /// The values of these flags, given the matches of the whole command line.
    pub fn of(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let own = matches.subcommand_matches("doctor");
        own.map_or_else(|| Ok(Self::default()), clap::FromArgMatches::from_arg_matches)
    }
}

/// Flags of `new-target`.
#[derive(Clone, Debug, Args)]
#[command(args = MoreNewTargetArgs::flags())]
pub struct NewTargetArgs {
    /// Name of the target and of the new folder
    #[arg(value_name = "NAME")]
    pub name: String,
    /// Create a node that speaks Maelstrom's protocol, instead of a server with a client
    #[arg(long)]
    pub maelstrom: bool,
    /// Language of that node
    #[arg(long, value_enum, default_value_t, requires = "maelstrom")]
    pub language: Language,
}

/// More flags of `new-target`. The struct with the others is released with public fields, so it cannot gain any.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct MoreNewTargetArgs {
    /// Copy a system of `squall list targets`, with its client and campaigns
    #[arg(long, value_name = "SYSTEM", conflicts_with_all = ["maelstrom", "client"])]
    pub from: Option<String>,
    /// Language of the client [default: python]
    #[arg(long, value_enum, value_name = "LANGUAGE", conflicts_with = "maelstrom")]
    pub client: Option<ClientLanguage>,
}

/// Languages of the client templates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ClientLanguage {
    #[default]
    Python,
    Go,
    Javascript,
    Typescript,
    Java,
}

impl MoreNewTargetArgs {
    fn flags() -> Vec<clap::Arg> {
        MoreNewTargetArgs::augment_args(clap::Command::new("new-target")).get_arguments().cloned().collect()
    }

    /// The values of these flags, given the matches of the whole command line.
    pub fn of(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let own = matches.subcommand_matches("new-target");
        own.map_or_else(|| Ok(Self::default()), <Self as clap::FromArgMatches>::from_arg_matches)
    }
}

/// Languages of the node templates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
#[allow(missing_docs, reason = "named as they are")]
pub enum Language {
    #[default]
    Python,
    Javascript,
    Go,
}

/// Flags of `check-client`.
#[derive(Clone, Debug, Args)]
pub struct CheckClientArgs {
    /// The client and its arguments
    #[arg(value_name = "COMMAND", required = true, trailing_var_arg = true, allow_hyphen_values = true)]
    pub command: Vec<OsString>,
    /// A running server, for clients that cannot connect without a reply from it
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub server: Option<SocketAddr>,
    /// Output format, on standard output
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    pub format: Format,
}

/// Flags of `schema`.
#[derive(Clone, Debug, Args)]
pub struct SchemaArgs {
    /// What to describe
    #[arg(value_enum, default_value = "campaign")]
    pub of: SchemaOf,
}

/// What has a JSON Schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SchemaOf {
    /// A campaign file
    Campaign,
    /// The description of a target
    Target,
    /// The messages between squall and a client program
    Client,
    /// A line of a run log, or of a history in JSON lines
    History,
    /// What `check --format json` prints for a file
    Check,
    /// What `run --format json` prints
    Run,
}

/// Flags of `completions`.
#[derive(Clone, Debug, Args)]
pub struct CompletionsArgs {
    /// The shell
    #[arg(value_enum)]
    pub shell: Shell,
}

/// Flags of `export`.
#[derive(Clone, Debug, Args)]
#[command(args(super::Renames::flags()), arg(super::Renames::initial()), args(super::Renames::of_export()))]
pub struct ExportArgs {
    /// The run's folder in the store, or a history in any format that `check` reads
    #[arg(value_name = "RUN")]
    pub run: PathBuf,
    /// The output format
    #[arg(long, value_enum, value_name = "FORMAT")]
    pub to: To,
    /// Output file, which must not exist yet [default: standard output]
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
}
