//! What the network has done to a test command, and what that says about its failures.
//!
//! `watch` records the `timeline` of an execution. `weigh` decides each failure by the part of it in which its case ran. What that
//! leaves open is tried again with the `outages` of the timeline, and without its faults.

mod late;
mod outages;
mod timeline;
mod watch;
mod weigh;

pub(super) use late::LateRequests;
pub(super) use outages::{Disturbance, Grace, Outage, Shift};
pub(super) use timeline::{Exposure, Failures, Timeline};
pub(super) use watch::Watcher;
pub(super) use weigh::weigh;
