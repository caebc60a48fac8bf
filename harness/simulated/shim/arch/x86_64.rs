//! The shim on x86-64.

mod context;
mod draws;
pub mod entry;
pub mod memory;
pub mod patch;
pub mod step;
pub mod traps;

pub use context::Context;
