//! Looks up the source lines at which tests in Rust have panicked. An `assert!` with a message prints the same as `panic!` or
//! `expect`, so only its line shows that it is an assertion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_cluster::Exit;

use squall_facts::first_words;

use super::execute::Executor;
use super::suite::{Place, places};

/// The most new places that one execution looks up. The failures at further ones stay unclear.
const PLACES_MAX: usize = 20;
/// How many further lines of an assertion are read.
const MORE_LINES: usize = 8;
/// Prints some lines of a file. Cargo's paths begin at the workspace, which may be above the test's folder.
const PRINT_LINE: &str =
    r#"until [ -f "$1" ] || [ "$PWD" = / ]; do cd .. || exit; done; sed -n "$2p" "./$1""#;

/// For each place that was looked up, its assertion if it has one.
#[derive(Default)]
pub(super) struct Lines(Mutex<BTreeMap<Place, Option<String>>>);

impl Lines {
    fn known(&self) -> MutexGuard<'_, BTreeMap<Place, Option<String>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The assertions in the user's own code that have panicked in an output.
    pub async fn assertions(
        &self,
        executor: &Executor<'_>,
        node: usize,
        output: &str,
    ) -> BTreeMap<Place, String> {
        // The files of dependencies and of the standard library have absolute paths, and their assertions are errors of calls.
        let found = BTreeSet::from_iter(places(output).filter(|it| !it.file.starts_with('/')));
        let new = Vec::from_iter(found.iter().filter(|it| !self.known().contains_key(it)).take(PLACES_MAX));
        for place in new {
            let lines = format!("{},{}", place.line, place.line.saturating_add(MORE_LINES));
            let argv = ["/bin/sh", "-c", PRINT_LINE, "sh", &place.file, &lines];
            // A fault on the node may have ended the command, so a failure is not remembered.
            if let Ok(output) = executor.ask(node, &argv).await
                && matches!(output.exit, Exit::Code(_))
            {
                let text = String::from_utf8_lossy(&output.stdout);
                self.known().insert(place.clone(), assertion(&text, place.column));
            }
        }
        let known = self.known();
        found.into_iter().filter_map(|place| Some((place.clone(), known.get(&place)?.clone()?))).collect()
    }
}

/// The assertion that begins in this column of a text's first line, up to its message. The compiler counts from 1, and four
/// columns for a tab.
fn assertion(text: &str, column: usize) -> Option<String> {
    let rest = String::from_iter(text.replace('\t', "    ").chars().skip(column.saturating_sub(1)));
    let is_path = |path: &str| path.chars().all(|c| c.is_alphanumeric() || "_:".contains(c));
    let (path, arguments) = rest.split_once('!').filter(|it| is_path(it.0))?;
    path.rsplit("::").next().filter(|it| ["assert", "debug_assert"].contains(it))?;
    let (mut depth, mut is_text, mut is_escaped) = (0, false, false);
    let is_end = |c: char| {
        match c {
            '"' if !is_escaped => is_text = !is_text,
            '(' | '[' | '{' if !is_text => depth += 1,
            ')' | ']' | '}' if !is_text => depth -= 1,
            _ => {}
        }
        is_escaped = c == '\\' && !is_escaped;
        !is_text && (depth < 1 || depth == 1 && c == ',')
    };
    let condition = arguments.split(is_end).next()?.get(1..)?;
    Some(format!(
        "assertion failed: {}",
        first_words(&Vec::from_iter(condition.split_whitespace()).join(" "))
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_call_in_the_column_counts() {
        for (text, column, expected) in [
            ("    assert!(found, \"no {key}\");\n    wait();", 5, Some("found")),
            (
                "\tif ok { std::debug_assert!(\n  has(a, \"\\\"(\")\n  && b,\n \"no\")",
                13,
                Some("has(a, \"\\\"(\") && b"),
            ),
            ("    assert!(get().expect(\"no reply\"), \"no key\");", 19, None),
            ("    assert_ok!(get());", 5, None),
            ("    panic!(\"assert!\");", 5, None),
            ("", 5, None),
        ] {
            assert_eq!(
                assertion(text, column),
                expected.map(|it| format!("assertion failed: {it}")),
                "{text}"
            );
        }
    }
}
