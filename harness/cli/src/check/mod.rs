//! `squall check`: checks recorded histories, including those of other tools.
//!
//! Files are read in full and checked one at a time. Each result is printed as one line of JSON or as text. A file that
//! cannot be read as a history never gets a verdict.

mod answer;
mod answers;
mod checker;
mod choice;
mod command;
mod doubts;
#[cfg(test)]
mod error_tests;
mod etcd;
mod file;
mod folder;
pub(crate) mod functions;
mod hints;
mod infer;
mod limits;
mod model_map;
mod numbers;
mod option_hints;
mod read;
#[cfg(test)]
mod recorders;
mod registered;
mod rereading;
mod source;
mod workload;

#[cfg(test)]
mod choice_tests;
#[cfg(test)]
mod file_tests;
#[cfg(test)]
mod notation_tests;
#[cfg(test)]
mod peer_tests;
#[cfg(test)]
mod recorded_tests;
#[cfg(test)]
mod tests;

pub use answer::{Answer, Unreadable};
pub(crate) use answers::Meaning;
pub use checker::{By, MODELS, ModelEntry, Specification};
pub use command::check;
pub(crate) use command::check_renaming;
pub(crate) use option_hints::hint as peer_hint;
pub(crate) use read::not_understood;
pub(crate) use rereading::{lost_in_export, lost_in_table};
pub(crate) use source::Source;
pub use workload::{Setting, WORKLOADS, WorkloadEntry};
