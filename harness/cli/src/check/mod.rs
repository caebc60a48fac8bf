//! `squall check`: judges histories from anywhere.
//!
//! One file after the other in one process; each is read whole, judged, and answered in a line (JSON) or a
//! few (for people). A file that cannot be read as a history is never given a verdict.

mod answer;
mod by;
mod command;
mod folder;
pub(crate) mod functions;
mod looks;
mod map;
mod one;
mod peers;
mod read;
mod workload;

#[cfg(test)]
mod file_tests;
#[cfg(test)]
mod peer_tests;
#[cfg(test)]
mod recorded_tests;
#[cfg(test)]
mod tests;

pub use answer::{Answer, Unreadable};
pub use by::{By, MODELS, ModelEntry, Specification};
pub use command::check;
pub(crate) use peers::hint as peer_hint;
pub use workload::{Setting, WORKLOADS, WorkloadEntry};
