//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::float::refuse_rounded_integers;
pub use crate::notation::Notation;
pub use crate::runlog::append::{LogEnd, read_log_to_end};

/// Whether the file of a history said of a read that there was no row, and not just that the value was nil.
pub fn tells_missing_rows(history: &crate::History) -> bool {
    history.told.read_finds_none
}

/// The value that the file of a history had for a missing row. The history has nil instead.
pub fn absent_value(history: &crate::History) -> Option<&crate::Value> {
    history.absent.as_ref()
}
