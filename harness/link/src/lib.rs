//! The model of a directed network link: which packets it drops, delays, duplicates or corrupts.
//!
//! The providers `local`, `simulated` and `maelstrom` all use it. A provider supplies the time and the random numbers
//! ([`Draws`]) and moves the bytes; `squall-link-contract` tests the result. Times are in nanoseconds.
//!
//! The crate is also compiled into the simulation's shim, so it must not use `std`, allocate or have dependencies.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

mod delay;
mod draws;
#[doc(hidden)]
pub mod http;
#[doc(hidden)]
pub mod http2;
#[doc(hidden)]
mod json;
mod link;
mod policy;
#[doc(hidden)]
pub mod tls;

pub use draws::{Draws, Purpose};
pub use link::{Delivery, Fate, Link, Packet};
pub use policy::{Policy, Shape};
