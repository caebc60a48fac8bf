//! Sets of faults that are injected together, and the keywords `none` and `all`.

use super::Choice;

/// The keyword for the empty fault set.
pub const NONE: &str = "none";
/// The keyword for all supported faults.
pub const ALL: &str = "all";
/// The default number of concurrent faults for `all`. With every fault at once the cluster would serve nothing.
pub(crate) const DEFAULT_LANES: u32 = 4;

/// Whether this set was expanded from `all`.
pub(crate) fn is_everything(faults: &[Choice]) -> bool {
    !faults.is_empty() && faults.iter().all(|f| f.of_all)
}

/// Rejects `none` and `all` with options or with other faults, and turns `none` into the empty set.
pub fn set_of_faults(mut choices: Vec<Choice>) -> Result<Vec<Choice>, String> {
    for word in [NONE, ALL] {
        if let Some(choice) = choices.iter().find(|c| c.name == word) {
            if choices.len() > 1 {
                return Err(format!("`{word}` cannot be combined with other faults"));
            } else if !choice.options.is_null() {
                return Err(format!("`{word}` has no options"));
            }
        }
    }
    choices.retain(|c| c.name != NONE);
    Ok(choices)
}
