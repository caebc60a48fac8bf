//! Searches for failures and reduces them: [`Hunt`], [`shrink()`] and [`replay()`].
//!
//! This crate parses no flags and prints nothing. Each search takes options, sends events to a [`SearchObserver`] and
//! returns a summary.

mod deadline;
mod hunt;
mod observer;
mod replay;
mod rerun;
mod shrink;
mod stored;

#[cfg(test)]
mod tests;

pub use hunt::{Fixed, Hunt, HuntOptions, HuntSummary, Tally, merge_hunts};
pub use observer::SearchObserver;
pub use replay::{Conclusion, ReplayOptions, ReplaySummary, StopAt, replay};
pub use shrink::{ShrinkOptions, ShrinkSummary, shrink};
