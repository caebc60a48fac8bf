//! Targets as data: a system described in YAML, without a line of Rust.
//!
//! This module defines the keys of a description and runs the system; parsing the file is left to the
//! caller. Clients are programs that speak the protocol of [`crate::external`].
//!
//! Invariants: every placeholder of every template is known before anything starts; commands run on nodes, never
//! on this machine, but for the one that asks for the version.

mod clients;
mod commands;
mod definition;
mod excerpt;
#[doc(hidden)]
pub mod forms;
mod image;
#[doc(hidden)]
pub mod keys;
mod log_files;
mod members;
mod once;
mod own;
mod probe;
mod properties;
mod role_images;
mod roles;
mod shared;
mod start;
mod target;
mod template;

#[doc(hidden)]
pub use commands::{Commands, ExitCodes, TestOf, Violations};
pub use definition::{
    Bootstrap, ClientOf, CommandOf, Definition, ListOf, Members, Membership, On, ProbeOf, ProgramOf,
    Promises, SharedOf, Start, StepOf,
};
#[doc(hidden)]
pub use image::{ImageOf, report_image_progress, signal_number};
#[doc(hidden)]
pub use roles::{RoleDefinition, WithRoles, role_placeholders};
pub use target::Declared;
pub use template::{FIXED, Template};

#[cfg(test)]
mod tests;
