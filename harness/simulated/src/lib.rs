//! Unmodified programs in virtual time, with every decision from a seed: the same seed, the same run.
//!
//! - [`simulate`] starts a program and lends the simulated kernel a hand where only a real process can.
//! - `shim/` lies in every simulated process and answers its system calls; see `build.rs`.
//! - `kernel/` is the simulated kernel, without unsafe code.
//! - [`within`] is how a simulated program starts others, on hosts of their own, and harms the links between them.
//! - [`Simulated`] is the provider that does so for squall's engine, which is itself a simulated program: [`run()`] starts it.
//! - [`calls`] keeps every system call, so that two runs can be compared.
//!
//! # Rules
//!
//! - Every system call, flag and option has a row in `harness/simulated/kernel/src/table`: as on Linux, harmless, or
//!   unsupported. An unsupported one makes the run `unknown`. A test compares the table with the dispatchers.
//! - Each host, link and disk has its own random stream (`streams.rs`). Nothing of the real machine, such as a path, a user
//!   or real time, may influence a decision.
//! - A TCP write goes into the peer's buffer, and segments name positions in it. A closed end stays as an orphan until its
//!   peer closes (`kernel/src/stream`).
//! - Programs see files through their host's root directory (`harness/simulated/src/root`), which needs no namespace.

mod activity;
mod arch;
mod backtrace;
mod birth;
pub mod calls;
mod crash;
mod decoders;
mod disk;
mod fence;
mod gaps;
mod halt;
pub mod internal;
mod limits;
mod memory;
mod processor;
mod provider;
mod readable;
mod recording;
mod root;
mod run;
mod simulation;
mod sites;
mod snapshot;
mod spin;
mod stall;
mod start;
mod traffic;
mod traps;
mod waits;
pub mod within;
mod witness;
mod world;

pub use gaps::Gaps;
pub use provider::{CLIENTS, Named, PROVIDER, Simulated};
#[doc(hidden)]
pub use root::{TARGET_FOLDER, show_containers, show_target_folder};
pub use run::api::*;
pub use simulation::{Failed, Finished, Simulation, simulate};
pub use sites::SiteCount;
pub use start::{FOLDER, Start};
