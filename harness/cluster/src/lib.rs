//! What a node is: it runs programs, keeps files, has links, a clock and a disk, and takes harm. The traits
//! here are what a provider implements (`local` in a crate of its own; `ssh` and `attach` here).
//!
//! Small protocols with optional capabilities: a node always runs programs; whether its links, clock and
//! disk can be harmed is asked by [`Capability`] before a run starts anything.
//!
//! Deliberately absent: targets, faults, schedules. A provider only offers the means.

pub mod attach;
mod capability;
mod clock;
mod confinement;
#[doc(hidden)]
pub mod connections;
#[doc(hidden)]
pub mod container;
#[doc(hidden)]
pub mod crash_states;
mod damage;
mod disk;
mod disk_rules;
mod error;
mod folder;
mod glob;
#[doc(hidden)]
pub mod interception;
mod journals;
mod limits;
mod link_model;
mod links;
mod memory;
#[doc(hidden)]
pub mod network;
mod node;
mod placeholders;
#[doc(hidden)]
pub mod private_folders;
#[doc(hidden)]
pub mod processes;
mod program;
mod provider;
mod random;
mod room;
#[doc(hidden)]
pub mod sdk;
mod shell_word;
#[cfg(feature = "ssh")]
pub mod ssh;
#[doc(hidden)]
pub mod stored_runs;
mod stray;
mod support;
mod undo;

pub use capability::{Capability, Probe};
pub use clock::{Clock, ClockChange, ClockReading};
pub use damage::{damage_files, files_matching, harm_file};
pub use disk::{
    Damage, Damaged, Discarded, Disk, DiskCall, DiskCounters, DiskError, DiskFault, PowerLoss, Torn,
};
pub use disk_rules::{DiskCount, DiskCounts, DiskDecision, DiskRules};
pub use error::Error;
pub use folder::{empty_folder, exchange};
pub use glob::Glob;
pub use limits::{Limits, Usage};
pub use links::{
    Delay, DelayShape, Endpoint, LinkCounters, LinkMessage, LinkPolicy, Links, Loss, SaidMessage,
};
pub use node::{Conversation, ExitEvent, Node, Output, ProgramState};
pub use program::{Exit, Program};
pub use provider::{ClientNet, Cluster, ClusterSpec, Found, NodeName, Provider, Teardown};
pub use random::Random;
pub use shell_word::shell_word;
pub use undo::{Undo, UndoMark};

/// What squall's other crates need beyond the stable API.
pub mod internal {
    pub use crate::journals::{Commits, Flushed, Journals, Moment};
    pub use crate::placeholders::{Piece, pieces};
    pub use crate::room::{Room, short_write};
    pub use crate::undo::{
        CUT_WITHIN_PAGE, UNFLUSHED_FILES_MAX, inner_pages, is_within_page, journal_end, whole_pages,
    };

    /// Confines programs outside of nodes.
    pub mod confinement {
        pub use crate::confinement::*;
    }

    pub use crate::memory::Memory;

    /// Data that no power loss reaches.
    pub mod stray {
        pub use crate::stray::*;
    }

    /// What each provider lacks.
    pub mod support {
        pub use crate::support::*;
    }
}
