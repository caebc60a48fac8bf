//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::plain::{kinds_with_words, plainly};
pub use crate::story::{Excerpt, Experiment, Sample, Step, StepFields, StepKind, Story};
pub use crate::terminal::summary_with_figures;
pub use crate::test_cases::{LOG_FILE as TESTS_LOG, log as tests_log};

/// The check that a simulated run has if its seed may give another run. It is always valid; its reason says why.
pub const MAY_NOT_REPEAT: &str = "may-not-repeat";
