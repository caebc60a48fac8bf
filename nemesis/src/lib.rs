//! Faults, schedules and their evidence.
//!
//! A fault is one file, an entry in [`faults_with_help`], and a row in `squall_facts::faults`.
//! What a fault does is decided by the seed before the run (`plan`), resolved on the live cluster (`begin`), undone and
//! proven (`end`).
//!
//! # Rules
//!
//! - No fault changes a link or kills a node directly. It registers what it wants under its own id, and `Deployment` applies
//!   all requests together. A node runs again when no fault holds it down any more.
//! - The harness has a client address of its own, which faults do not affect. So it can observe that a leader that was cut
//!   off still believes to be the leader.
//! - Evidence is measured at the end of each injection. A fault without an observed effect is `effective: false`.
//! - A random fault may choose other nodes, or wait, if its first choice cannot be affected. Its plan has the nodes in
//!   order, its record those that were affected. A step of a schedule affects exactly the nodes that it names:
//!   `Fault::plan_with` adapts the random values to the step's, and refuses before the run what it cannot carry out.
//! - Clients run until the last fault has ended. After the main phase all faults are removed, and this is verified for each
//!   link.

mod aim;
mod background;
mod clock;
mod comebacks;
mod commanded;
mod damage;
mod disk;
mod disk_harms;
mod dns;
mod errand;
mod failpoint;
mod flap;
mod harms;
mod held;
mod idle;
mod inject;
mod intensify;
pub mod internal;
mod limits;
mod lost_reply;
mod maintenance;
mod members;
mod new_address;
mod own;
mod partition;
mod plan;
mod power;
mod process;
mod quality;
mod registry;
mod requests;
mod restarts;
mod restore;
mod rotate;
mod sabotage;
mod script;
mod shortage;
mod simplify;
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
