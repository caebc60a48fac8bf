//! Runs programs that were written as nodes of Maelstrom, unchanged: they read JSON messages from standard input and
//! write them to standard output, and everything else is simulated around them.
//!
//! [`Processes`] provides the nodes and the [`net`] between them, [`Maelstrom`] is the target that speaks their
//! protocol, and [`workloads`] has what clients do with them. All of it meets the rest of squall in the engine's
//! protocols, so that faults, schedules, reports and replays are those of every other target.

mod checks;
mod client;
pub mod errors;
mod follow;
mod guard;
mod hosted;
pub mod net;
mod node;
mod provider;
mod script;
mod target;
mod workload;

use squall_engine::help::Help;
use squall_engine::protocol::TargetKind;

pub use checks::{Answered, Messages};
pub use hosted::Hosted;
pub use net::links::SPREADS;
pub use provider::{PROVIDER, Processes, network};
pub use target::Maelstrom;
pub use workload::{TOPOLOGIES, workloads, workloads_with_help};

/// The target as a campaign names it.
pub fn target() -> TargetKind {
    TargetKind {
        name: "maelstrom",
        summary: "a node program that speaks Maelstrom's protocol: JSON messages over standard input and output",
        needs: "`bin`: the program",
        build: Box::new(Maelstrom::build),
    }
}

/// The help for [`target()`].
pub fn target_help() -> Help {
    Help::of::<target::Options>("{targets: [{maelstrom: {bin: ./node.py}}], workloads: [broadcast]}")
}
