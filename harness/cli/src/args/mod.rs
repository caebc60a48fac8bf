//! Command-line argument definitions. Looking up names and opening files is left to the commands.

mod check;
mod cli;
mod format;
mod hunt;
mod renames;
mod replay;
mod run;
mod store;
mod utilities;
mod values;

#[cfg(test)]
mod tests;

pub use check::{CheckArgs, KeyedArg, VerifyArgs};
pub use cli::{AnalyzeArgs, BenchArgs, Cli, Color, Command, VersusPeer};
pub use format::Format;
pub use hunt::HuntArgs;
pub(crate) use hunt::MoreHuntArgs;
pub(crate) use renames::Renames;
pub use replay::{ReplayArgs, ShrinkArgs};
pub use run::RunArgs;
pub use store::{DiffArgs, ServeArgs, TrendArgs};
pub use utilities::{
    CheckClientArgs, CompletionsArgs, DoctorArgs, ExportArgs, Language, ListArgs, Listed, NewTargetArgs,
    SchemaArgs, SchemaOf,
};
pub(crate) use utilities::{ClientLanguage, MoreDoctorArgs, MoreNewTargetArgs};
pub use values::Together;
