//! Tells a command with an error of its own from one that has found something. Interpreters give both the same exit code.

use squall_cluster::Exit;

use super::execute::{Ended, Execution};
use super::suite::{Cause, uncaught};

/// How runtimes say that a script, a module or a class is missing.
const MISSING: [&str; 8] = [
    ": can't open file '",
    ": No module named ",
    "Error: Cannot find module '",
    "[ERR_MODULE_NOT_FOUND]",
    " Missing script: ",
    "Could not find or load main class",
    "Unable to access jarfile",
    "sh: 0: cannot open ",
];
/// How they say that source code is malformed.
const MALFORMED: [&str; 5] =
    ["SyntaxError: ", "IndentationError: ", ": Syntax error: ", ": syntax error near ", " [build failed]"];
/// The classes of exceptions that no answer of the system causes.
const OF_SOURCE: [&str; 3] = ["ImportError: ", "NameError: ", "ReferenceError: "];

fn has_traffic(execution: &Execution) -> Option<bool> {
    execution.timeline.as_ref().map(|it| it.exposure(None).has_traffic)
}

/// The line that says why a command could not be loaded.
pub(super) fn error(execution: &Execution) -> Option<&str> {
    let text = match has_traffic(execution) {
        _ if !matches!(execution.ended, Ended::Failed(_)) => return None,
        Some(true) => return None,
        // Without that evidence, the command may have gone on after such a line. Node.js ends with a trace.
        None if !execution.whole.contains("\nNode.js v") => execution.whole.trim_end().lines().next_back()?,
        _ => &execution.whole,
    };
    // Parsers of replies raise the same errors.
    let is_of_data = |line: &str| line.contains("JSON") || execution.whole.contains("  File \"<unknown>\"");
    text.lines()
        .rfind(|line| MISSING.iter().chain(&MALFORMED).any(|it| line.contains(it)) && !is_of_data(line))
}

/// Whether an exception has ended a command that says nothing about the system: it is about the source, or came before any request.
pub(super) fn has_own_exception(execution: &Execution) -> bool {
    let Ended::Failed(Exit::Code(code)) = execution.ended else { return false };
    execution.cause() != Some(Cause::WrongAnswer)
        && uncaught(&execution.whole, code).is_some_and(|it| {
            has_traffic(execution) == Some(false)
                || OF_SOURCE.iter().any(|class| it.message.starts_with(class))
        })
}
