//! What clients do, and which checks judge it.
//!
//! A workload is one file and one entry in [`workloads_with_help`].

mod append;
mod bank;
mod bursts;
mod causal;
mod causal_reverse;
mod common;
mod counter;
mod durability;
mod each_final_read;
mod final_reads;
mod isolation;
mod keyed;
mod lease;
mod lock;
mod log;
mod long_fork;
mod mix;
mod monotonic;
mod ordered_map;
mod own;
mod predicates;
mod prefix;
mod queue;
mod register;
mod registry;
mod replicas;
mod second_check;
mod set;
mod unique_ids;
mod variations;
mod watch;
mod without_client;
mod wr;
mod write_skew;

#[doc(hidden)]
pub use own::own;
pub use registry::{workloads, workloads_with_help};
#[doc(hidden)]
pub use without_client::without_client;
