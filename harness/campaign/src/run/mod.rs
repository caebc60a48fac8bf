//! Executes and checks runs. Each run is checked and stored as soon as it ends.

pub(crate) mod amendment;
mod analyze;
mod certificates;
mod described;
pub(crate) mod ending;
pub(crate) mod exceptions;
mod execute;
pub(crate) mod fit;
mod gaps;
mod halt;
mod handover;
mod job;
mod judge;
mod logs;
mod messages;
mod model;
mod observer;
mod options;
mod runner;
pub(crate) mod scrub;
mod shared_start;
pub mod simulation;
mod stray;
mod target_folder;
mod watch;

use anyhow::Context as _;
use squall_engine::Stop;
use tokio::runtime::{Builder, Runtime};

pub use analyze::analyze;
pub use fit::{Fitted, fit};
pub use job::Job;
pub use model::check_model;
pub use observer::{CampaignObserver, RunObserver};
pub use runner::{Finished, Runner};
pub use squall_simulated::Gaps;

/// The stop reason when a user or a supervisor ends the work.
pub const INTERRUPTED: &str = "interrupted";

/// Whether `stop` was raised with the reason [`INTERRUPTED`].
pub fn is_interrupted(stop: &Stop) -> bool {
    stop.reason().as_deref() == Some(INTERRUPTED)
}

/// Starts a runtime that can execute runs.
pub fn runtime() -> anyhow::Result<Runtime> {
    Builder::new_multi_thread().enable_all().build().context("cannot start the async runtime")
}
