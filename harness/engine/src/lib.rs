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
mod opening;
pub mod operation;
pub mod protocol;
pub mod recorder;
pub mod run;
pub mod scheduler;
#[doc(hidden)]
pub mod sdk;
pub mod seed;
mod selection;
pub mod units;
pub mod vary;

mod calm;
mod crash_loops;
mod deployment;
mod duties;
mod error;
mod excuses;
mod exits;
mod final_phase;
mod floors;
#[doc(hidden)]
pub mod inside;
mod layers;
mod leader;
mod lifecycle;
mod logscan;
mod longlogs;
#[doc(hidden)]
pub mod losses;
pub mod membership;
mod monitor;
mod notes;
mod options;
mod progress;
mod published;
mod ready;
mod room;
mod sparse;
mod stop;
mod taps;
mod timer;
#[doc(hidden)]
pub mod tolerated;
mod traffic;
mod twins;

pub use deployment::{Deployment, Injection, Undo};
pub use error::Error;
pub use excuses::Excuses;
pub use layers::Layers;
pub use leader::LeaderView;
pub use monitor::watch_nodes;
pub use operation::{Completion, Operation, Outcome};
pub use progress::{Progress, Watched};
#[doc(hidden)]
pub use room::lack_of_room;
pub use run::{Finished, RunSpec, run};
pub use stop::Stop;
