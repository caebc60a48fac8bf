//! The `attach` provider: a cluster that runs already. A file says where its nodes are and, as far as its owner
//! wants, by which commands a node is handled and a fault begun, ended and proven. Nothing is installed, and
//! nothing is started that the file has no command for.
//!
//! Invariants: what the file has no command for is refused before anything starts; evidence is what a command
//! printed and how it ended, never that a command was sent; whatever the harness leaves behind is what the
//! file's own `heal` undoes.
//!
//! Deliberately absent: knowledge of any orchestrator. Whoever can write a command line can be attached.
//!
//! # Rules
//!
//! - squall installs, starts and stops nothing there except with commands from the owner's file. A campaign that needs a
//!   missing command is refused before anything starts.
//! - Faults are commands too (`nemesis/src/commanded.rs`). The evidence is the output and the exit code of the proving
//!   command.
//! - A cluster that cannot be emptied is good for one run, because a second run would read the data of the first.

pub(crate) mod client_host;
mod command;
mod definition;
#[cfg(test)]
mod example;
mod node;
mod provider;
mod template;

pub use command::{Commands, Said};
pub use definition::{AttachFile, FaultOf, LogOf, NodeOf, ProgramsOf};
pub use provider::{AttachNet, AttachProvider};
pub use template::{Values, missing, placeholders, render};
