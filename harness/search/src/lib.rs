//! Searches for failures and reduces them: [`Hunt`], [`shrink()`] and [`replay()`].
//!
//! This crate parses no flags and prints nothing. Each search takes options, sends events to a [`SearchObserver`] and
//! returns a summary.
//!
//! A module uses only those before it: `run`, `experiment`, `reduce`, `replay`, `explain`, `shrink`, `hunt`.

mod experiment;
mod explain;
mod hunt;
mod observer;
mod reduce;
mod replay;
mod run;
mod shrink;
mod visit;

#[cfg(test)]
mod tests;

/// What the command line needs beyond the stable API.
pub mod internal {
    pub use crate::explain::{ExplainOptions, explain, export};
    pub use crate::hunt::Merged;
    pub use crate::hunt::verdict::blind::doubt_about_checks;
    pub use crate::replay::step_of;
    pub use crate::visit::{Look, Sight, visit};
}

pub use hunt::{Fixed, Hunt, HuntOptions, HuntSummary, Tally, merge_hunts};
pub use observer::SearchObserver;
pub use replay::{Conclusion, ReplayOptions, ReplaySummary, StopAt, replay};
pub use shrink::{ShrinkOptions, ShrinkSummary, shrink};
