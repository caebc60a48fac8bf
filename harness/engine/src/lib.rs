//! The engine: the protocols in which targets, workloads and faults meet, generators, the scheduler, the
//! recorder, and the life of a run.
//!
//! Data flows in one direction: workload → generator → client → target → completion → recorder → history. The
//! only feedback is [`generator::Generator::update`], which supplies arguments for later operations.

#[doc(hidden)]
pub mod described;
pub mod failed_start;
pub mod generator;
pub mod help;
pub mod operation;
pub mod protocol;
pub mod recorder;
pub mod run;
pub mod scheduler;
#[doc(hidden)]
pub mod sdk;
pub mod seed;
pub mod units;
pub mod vary;

mod deployment;
mod error;
pub mod membership;
mod options;
mod stop;
mod timer;
mod watch;

pub use deployment::excuses::Excuses;
pub use deployment::layers::Layers;
pub use deployment::leader::LeaderView;
pub use deployment::{Deployment, Injection, Undo};
pub use error::Error;
pub use operation::{Completion, Operation, Outcome};
pub use run::progress::{Progress, Watched};
pub use run::{Finished, RunSpec, run};
pub use stop::Stop;
pub use watch::monitor::watch_nodes;
#[doc(hidden)]
pub use watch::room::lack_of_room;
#[doc(hidden)]
pub use {deployment::losses, watch::inside};
