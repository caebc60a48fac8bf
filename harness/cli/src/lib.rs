//! The command line: reads what a person wants, wires the other crates together, says what came of it.
//!
//! A library as well as a binary, so that nobody needs a fork: a stranger's own binary calls
//! [`main`] with a [`Registry`] to which it has added its targets, workloads, faults and checks, and has
//! every command.
//!
//! Invariants: exit codes are those of [`Exit`], whatever goes wrong; people's text goes to standard error
//! and documents go to standard output; text from outside is made inert before it reaches a terminal.

pub use squall_checkers as checkers;
pub use squall_cluster as cluster;
pub use squall_engine as engine;
pub use squall_history as history;
pub use squall_nemesis as nemesis;
pub use squall_targets as targets;
pub use squall_workloads as workloads;

pub mod args;
pub mod bench;
pub mod campaign;
pub mod check;
pub mod commands;
pub mod conformance;
pub mod export;
pub mod maelstrom;
pub mod museum;
pub mod output;
pub mod run;
pub mod schema;
pub mod skeleton;

mod dispatch;
mod entry;
mod look;
mod serve;
mod trend;
mod verify;

/// Targets that are described in a YAML file.
pub mod declared {
    pub use squall_campaign::declared::load;

    pub use crate::commands::trial;
}

/// The targets, workloads, faults and checks that a campaign can name.
pub mod registry {
    pub use squall_campaign::Registry;
    pub(crate) use squall_campaign::registry::suits;
}

use squall_campaign::{exit, home, providers, store, suggest, timer};

pub use entry::main;
pub use squall_campaign::{Exit, Refused, Registry};
