//! Tells a command that could not be loaded from one that has failed. Interpreters give both the same exit code.

use super::execute::{Ended, Execution};

/// How runtimes say that a script, a module or a class is missing.
const MISSING: [&str; 7] = [
    ": can't open file '",
    ": No module named ",
    "Error: Cannot find module '",
    "[ERR_MODULE_NOT_FOUND]",
    "Could not find or load main class",
    "Unable to access jarfile",
    "sh: 0: cannot open ",
];
/// Errors in source code. A parser of replies or a server may use the same words.
const MALFORMED: [&str; 8] = [
    "SyntaxError: ",
    "IndentationError: ",
    "ImportError: ",
    "NameError: ",
    "ReferenceError: ",
    ": Syntax error: ",
    ": syntax error near ",
    " [build failed]",
];

/// The line that says why a command has failed before it could use the system.
pub(super) fn error(execution: &Execution) -> Option<&str> {
    let has_traffic = execution.timeline.as_ref().map(|it| it.exposure(None).has_traffic);
    let (text, phrases) = match has_traffic {
        _ if !matches!(execution.ended, Ended::Failed(_)) => return None,
        Some(true) => return None,
        Some(false) => (&*execution.whole, [&MISSING[..], &MALFORMED].concat()),
        // Without that evidence, the command may have gone on after such a line.
        None if execution.whole.contains("\nNode.js v") => (&*execution.whole, MISSING.to_vec()),
        None => (execution.whole.trim_end().lines().next_back()?, MISSING.to_vec()),
    };
    text.lines().rfind(|line| phrases.iter().any(|it| line.contains(it)) && !line.contains("JSON"))
}
