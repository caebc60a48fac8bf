//! Targets as data: a system described in YAML, without a line of Rust.
//!
//! This module defines the keys of a description and the model that they are read into (`system`), and runs the
//! system (`target`, with a `part` for each role). Parsing the file is left to the caller.
//! Clients are programs that speak the protocol of [`crate::external`].
//!
//! Invariants: every placeholder of every template is known before anything starts; commands run on nodes, never
//! on this machine, but for the one that asks for the version.

mod backlog;
mod built_in;
mod clients;
mod commands;
mod definition;
mod excerpt;
mod extensible;
mod for_faults;
mod forms;
mod image;
mod installed;
mod keys;
mod leader;
mod log_files;
mod log_tails;
mod may_lose;
mod members;
mod mounts;
mod once;
mod own;
mod part;
mod placed;
mod ports;
mod probe;
mod properties;
mod published;
mod role_images;
mod roles;
mod shared;
mod start;
mod state;
mod system;
mod target;
mod template;
mod trouble;
mod written_properties;

pub use definition::{
    Bootstrap, ClientOf, CommandOf, Definition, ListOf, Members, Membership, On, ProbeOf, ProgramOf,
    Promises, SharedOf, Start, StepOf,
};
pub use target::Declared;
pub use template::{FIXED, Template};

/// The model of a system, and what squall's decoder needs to build one. Not part of the stable API.
pub mod internal {
    pub use super::built_in::{BUILT_IN, ports_of_built_in};
    pub use super::commands::{
        Commands, CrashName, ExitCodes, Pattern, Sector, StateCount, TestOf, Violations,
    };
    pub use super::definition::OF_NODES;
    pub use super::extensible::SystemKeysOf;
    pub use super::for_faults::{ForFaults, OwnFaultOf, OwnFaults, TlsOf};
    pub use super::image::{
        HealthTiming, HookOf, ImageOf, report_image_progress, signal_number, use_only_local_images,
    };
    pub use super::keys::{Key, Section, Visit};
    pub use super::may_lose::{Age, Losses, MayLoseOf};
    pub use super::placed::deciding_option;
    pub use super::roles::role_placeholders;
    pub use super::state::{StateKeys, StateOf};
    pub use super::system::{RoleDefinition, Setting, System};

    /// The forms in which a description's values are written.
    pub mod forms {
        pub use crate::declared::forms::*;
    }
}

#[cfg(test)]
mod tests;
