//! Exceptions from the user's own code that a client took for outages. Each may come from a driver, or be a check.

use std::path::Path;

use squall_engine::described::OWN_EXCEPTION;
use squall_history::{History, Note};

/// One warning for each such exception that the run in `dir` has noted.
pub(crate) fn warnings(history: &History, dir: &Path) -> Vec<String> {
    let warning = |note: &Note| {
        let text = super::target_folder::restore(&note.text, dir);
        format!("{text}; if it is a check, use `always`, for a refusal `Fail`, otherwise `Info`")
    };
    history.notes.iter().filter(|note| note.kind == OWN_EXCEPTION).map(warning).collect()
}
