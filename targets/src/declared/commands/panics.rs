//! Looks up the source lines at which tests in Rust have panicked. An `assert!` with a message prints the same as `panic!` or
//! `expect`, so only its line shows that it is an assertion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_cluster::Exit;

use super::execute::Executor;
use super::suite::{Place, places};

/// The most new places that one execution looks up. The failures at further ones stay unclear.
const PLACES_MAX: usize = 20;
/// Prints a line of a file. Cargo's paths begin at the workspace, which may be above the test's folder.
const PRINT_LINE: &str =
    r#"until [ -f "$1" ] || [ "$PWD" = / ]; do cd .. || exit; done; sed -n "$2p" "./$1""#;

/// For each place that was looked up, whether it is an assertion.
#[derive(Default)]
pub(super) struct Lines(Mutex<BTreeMap<Place, bool>>);

impl Lines {
    fn known(&self) -> MutexGuard<'_, BTreeMap<Place, bool>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The places of the panics in an output that are assertions in the user's own code.
    pub async fn assertions(&self, executor: &Executor<'_>, node: usize, output: &str) -> BTreeSet<Place> {
        // The files of dependencies and of the standard library have absolute paths, and their assertions are errors of calls.
        let mut found = BTreeSet::from_iter(places(output).filter(|it| !it.file.starts_with('/')));
        let new = Vec::from_iter(found.iter().filter(|it| !self.known().contains_key(it)).take(PLACES_MAX));
        for place in new {
            let argv = ["/bin/sh", "-c", PRINT_LINE, "sh", &place.file, &place.line.to_string()];
            // A fault on the node may have ended the command, so a failure is not remembered.
            if let Ok(output) = executor.ask(node, &argv).await
                && matches!(output.exit, Exit::Code(_))
            {
                let line = String::from_utf8_lossy(&output.stdout);
                self.known().insert(place.clone(), is_assertion(&line, place.column));
            }
        }
        found.retain(|it| self.known().get(it) == Some(&true));
        found
    }
}

/// Whether a macro of assertion begins in this column. The compiler counts from 1, and four columns for a tab.
fn is_assertion(line: &str, column: usize) -> bool {
    let rest = String::from_iter(line.replace('\t', "    ").chars().skip(column.saturating_sub(1)));
    let is_path = |path: &str| path.chars().all(|c| c.is_alphanumeric() || "_:".contains(c));
    let name = rest.split_once('!').filter(|it| is_path(it.0)).and_then(|it| it.0.rsplit("::").next());
    name.is_some_and(|it| ["assert", "debug_assert"].contains(&it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_call_in_the_column_counts() {
        for (line, column, expected) in [
            ("    assert!(found, \"no {key}\");", 5, true),
            ("\tif ok { std::debug_assert!(", 13, true),
            ("    assert!(get().expect(\"no reply\"), \"no key\");", 19, false),
            ("    assert_ok!(get());", 5, false),
            ("    panic!(\"assert!\");", 5, false),
            ("", 5, false),
        ] {
            assert_eq!(is_assertion(line, column), expected, "{line}");
        }
    }
}
