//! The one way in which hunts, shrinking, explanations and replays execute runs, and decide whether one shows a failure.
//!
//! [`Runner`] executes a single run and stops it if it hangs. [`Lab`] runs variants of a failure through snapshots, within a
//! [`Budget`]. [`Reruns`] keeps numbered runs in the store. All compare runs by their [`FailureId`].
//!
//! Branches, dropped faults and amendments are kept from the engine until they are due. So such variants are identical until they
//! part, and can share a snapshot. Any other change of a plan, `only_operations` included, gives another run from its start.

mod budget;
mod failure;
mod lab;
mod pace;
mod reruns;
mod runner;
mod slots;

pub(crate) use budget::{Budget, cpu_time, deadline};
pub(crate) use failure::{Failure, FailureId, branch, ended_at, shown, with_only};
pub(crate) use lab::{Lab, Plans, Trial};
pub(crate) use pace::{FACTOR, Pace};
pub(crate) use reruns::Reruns;
pub(crate) use runner::{Ended, HUNG, Place, RequiredFaults, Runner};
pub(crate) use slots::{Slots, with_start_seed};
