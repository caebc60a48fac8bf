//! Campaigns: what to run, as written in a file and as a list of runs.
//!
//! A [`Campaign`] takes its settings from the defaults, the file, the environment and the flags, in this order, and
//! resolves into [`RunPlan`]s. Errors are reported with their position in the file before anything starts.

mod facade;
mod load;
mod subject;

#[cfg(test)]
mod tests;

pub use facade::Campaign;
pub use squall_campaign::campaign::{
    After, AtLeast, Choice, Complaint, Concurrency, Dropped, Expect, FileOption, Keep, Liveness, Named,
    Override, PROVIDERS, Place, ProviderChoice, ProviderKind, Rate, RunPlan, Select, Settings, Shard, Source,
    StepPlan, Timing, Trigger,
};

pub(crate) use load::{load_for, prepare_target, read_campaign};
pub(crate) use squall_campaign::campaign::{ALL, MAX_NODES, MAX_REPEAT, NONE, OWN};
pub(crate) use subject::{Prefer, Subject, subject, with_subject};

/// The earlier name of [`Choice`].
pub type Cell = Choice;
