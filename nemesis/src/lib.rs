//! Faults, schedules and their evidence.
//!
//! A fault is one file and one entry in [`faults_with_help`]. What a fault does is decided by the seed before the run
//! (`plan`), resolved on the live cluster (`begin`), undone and proven (`end`). A fault that cannot be shown
//! to have taken effect says so; it never pretends.

mod aim;
mod background;
mod clock;
mod comebacks;
mod commanded;
mod damage;
mod disk;
mod disk_harms;
mod errand;
mod failpoint;
mod flap;
mod harms;
mod held;
mod inject;
pub mod internal;
mod limits;
mod lost_reply;
mod maintenance;
mod members;
mod partition;
mod plan;
mod power;
mod process;
mod quality;
mod registry;
mod restarts;
mod restore;
mod rotate;
mod sabotage;
mod script;
mod size;
mod storm;
mod threads;
mod timing;
mod topple;
mod upgrade;
mod validate;
mod variations;
mod victims;

pub use commanded::commanded;
pub use inject::Origin;
pub use registry::{faults, faults_with_help};
pub use script::{Event, Script, Step, Together, When};
pub use storm::Storm;
pub use timing::Timing;
