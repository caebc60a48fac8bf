//! Campaigns: parses them, resolves them into runs, executes the runs and stores the results.
//!
//! This crate parses no flags and prints nothing. Callers follow progress through [`run::RunObserver`] and
//! [`run::CampaignObserver`]. Programs that extend squall should depend on the crate `squall` instead.

pub mod campaign;
pub mod declared;
pub mod exit;
pub mod forms;
pub mod home;
pub mod memory;
pub mod providers;
pub mod registry;
pub mod run;
pub mod store;
pub mod suggest;
pub mod systems;
pub mod timer;
pub mod warnings;
pub mod yaml;

mod lin_kv;
mod machine;

/// What squall's other crates need beyond the stable API.
pub mod internal {
    pub use crate::campaign::load::throughput;
    pub use crate::campaign::plan_file::{parse_plan, plan_text};
    pub use crate::declared::internal::*;
    pub use crate::registry::internal::*;
    pub use crate::run::amendment::Amendment;
    pub use crate::run::ending::error_of_run;
    pub use crate::run::fit::check;
    pub use crate::run::scrub::scrub_run;
    pub use crate::store::leftovers::{Scratch, clear_leftovers};
    pub use crate::store::remove::remove_tree;
}

pub use exit::{Exit, Refused};
pub use lin_kv::lin_kv;
pub use registry::Registry;
