//! How many crash states a run has tried. The check `properties` has their results.

use squall_facts::notes::CrashSearch;
use squall_history::History;

use crate::{Budget, Check, Verdict};

/// The check `crash-states`: `unknown` unless the search came to its end without a `gap`. Its figures are those of the
/// last note, and that note's text as `summary`.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct CrashStates;

impl CrashStates {
    /// The name of the check, and the kind of its notes.
    pub const NAME: &'static str = CrashSearch::KIND;

    /// Whether the run has begun to try crash states.
    pub fn fits(history: &History) -> bool {
        CrashSearch::all(history).next().is_some()
    }
}

impl Check for CrashStates {
    fn name(&self) -> &str {
        CrashStates::NAME
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let Some((note, search)) =
            CrashSearch::all(history).next_back().filter(|(_, it)| it.states.is_some())
        else {
            return Verdict::unknown(CrashStates::NAME, "the run ended before it had tried its crash states");
        };
        let verdict = match search.gap {
            Some(gap) => Verdict::unknown(CrashStates::NAME, gap),
            None => Verdict::valid(CrashStates::NAME),
        };
        let figures = note.data.iter().filter(|(name, _)| *name != "gap");
        figures
            .fold(verdict, |verdict, (name, value)| verdict.with(name, value.clone()))
            .with("summary", &*note.text)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;
    use crate::Valid;
    use crate::run::testing::Script;

    #[test]
    fn only_a_finished_search_without_a_gap_is_valid() {
        let valid = |last: &[(&str, Json)]| {
            let script =
                Script::new().note(0, CrashStates::NAME, None, &[]).note(1, CrashStates::NAME, None, last);
            CrashStates.check(&script.history(), &Budget::default()).valid
        };
        assert_eq!(valid(&[]), Valid::Unknown);
        assert_eq!(valid(&[("states", json!(9)), ("gap", json!("too few"))]), Valid::Unknown);
        assert_eq!(valid(&[("states", json!(9)), ("gap", Json::Null)]), Valid::Yes);
    }
}
