//! Parses campaigns and resolves them into runs.
//!
//! Text → tree with positions → [`Campaign`] (defaults, then the file, then environment and flags) → [`RunPlan`]s.
//! Errors are reported with their position in the file before anything starts.

mod all_faults;
mod anomalies;
mod attached;
mod builtin;
mod completion;
pub(crate) mod date;
mod decode;
mod definition;
mod expect;
mod fault_set;
mod feasible;
mod limits;
pub(crate) mod load;
mod maelstrom;
mod naming;
mod overrides;
mod paths;
mod plan;
pub(crate) mod plan_file;
mod policy;
mod provider;
mod reproduce;
mod resolve;
mod schedule;
mod select;
mod selection_check;
mod shard;
mod support;
mod swarm;
mod timing;
mod values;

#[cfg(test)]
mod tests;

pub use attached::OWN;
pub use definition::Campaign;
pub use expect::{AtLeast, Expect};
pub use fault_set::{ALL, NONE, set_of_faults};
pub(crate) use fault_set::{DEFAULT_LANES, is_everything};
pub use limits::{MAX_NODES, MAX_REPEAT};
pub(crate) use naming::fnv;
pub use overrides::{Override, Settings};
pub use plan::RunPlan;
pub use policy::{Keep, Liveness};
pub use provider::ProviderChoice;
pub use schedule::{After, Named, StepPlan, Trigger};
pub use select::Select;
pub use shard::Shard;
pub use support::Dropped;
pub(crate) use support::check_capacity;
pub use swarm::drawn;
pub use timing::Timing;
pub use values::{Choice, Concurrency, Rate};

pub use crate::providers::{FileOption, PROVIDERS, ProviderKind};
pub use crate::yaml::{Complaint, Place, Source};
