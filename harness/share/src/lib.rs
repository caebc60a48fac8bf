//! Lets the workers of one hunt meet in a folder or an S3 bucket. It is not part of the public API, and can change in any release.
//!
//! | file | content |
//! | --- | --- |
//! | `workers/WORKER` | its latest report. It is written again every [`PERIOD`], so its age shows whether the worker is lost |
//! | `runs/WORKER.TOPIC` | the folder of an example run |
//! | `board/TOPIC.KIND.WORKER` | a note: this worker has an example of something, works on it, or has finished it |
//!
//! # Rules
//!
//! - A worker writes only files with its own id, replaces each as a whole, and removes none. So a place needs no locks and no
//!   conditional writes, and a worker can be killed at any moment.
//! - Workers read only the board. It grows with the findings and not with the workers, and a listing tells most of it.
//! - Files arrive in the order in which they were sent, so whatever a note or a report names is already there.
//! - A claim only saves work. If it fails to exclude another worker, something is done twice and nothing is lost.

mod archive;
mod board;
mod folder;
mod place;
mod s3;
mod signature;
#[cfg(test)]
mod tests;
mod worker;

use std::time::Duration;

pub use board::{Board, Kind, Topic};
pub use place::{Error, Place, Present};
pub use worker::Worker;

/// The time between two signs of life of a worker, and between two readings of the board.
pub const PERIOD: Duration = Duration::from_secs(15);
/// A worker that has been silent for so long is lost, and its claims lapse.
pub const LEASE: Duration = Duration::from_secs(60);
