//! Providers create the nodes of a cluster.
//!
//! To add one that comes built in, write its [`ProviderKind`] in a file here and one line in [`PROVIDERS`]. A program that
//! uses this library adds its own with [`crate::Registry::provider`].

mod attach;
mod kind;
mod local;
mod maelstrom;
mod registry;
mod simulated;
mod ssh;

pub(crate) use attach::{ATTACH, cluster_file};
pub use kind::{FileOption, ProviderKind};
pub(crate) use maelstrom::MAELSTROM;
pub use registry::{PROVIDERS, all};
pub(crate) use registry::{add, find};
pub(crate) use simulated::SIMULATED;
pub use simulated::{Branch, Inspection, SimulationOptions};
