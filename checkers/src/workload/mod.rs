//! Checks of single workloads, with the result keys that Jepsen's users know.
//!
//! Each is one [`crate::Check`]. All of them get their operations from `reading`, which splits a history by key and
//! refuses what it does not understand, and build their verdict with `findings`.

pub mod bank;
pub mod causal_reverse;
pub mod counter;
mod elements;
mod findings;
mod leases;
pub mod lock;
pub mod log;
pub mod long_fork;
pub mod monotonic;
#[doc(hidden)]
pub mod prefix;
pub mod queue;
mod reading;
pub mod replicas;
pub mod report;
pub mod set;
pub mod set_full;
pub mod subkeys;
pub mod unique_ids;
pub mod watch;
pub mod write_skew;

pub use reading::Refusal;

#[cfg(test)]
mod strict_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod twins;
