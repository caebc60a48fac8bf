//! Tells a command with an error of its own from one that has found something. Interpreters give both the same exit code.

use squall_cluster::Exit;
use squall_facts::details::Uncaught;
use squall_facts::first_words;

use super::execute::{Ended, Execution};
use super::suite::{Case, Cause, Sign, uncaught};

/// How runtimes say that a script, a module or a class is missing.
const MISSING: [&str; 10] = [
    ": can't open file '",
    ": No module named ",
    "Error: Cannot find module '",
    "[ERR_MODULE_NOT_FOUND]",
    " Missing script: ",
    "Could not find or load main class",
    "Unable to access jarfile",
    "sh: 0: cannot open ",
    ": cd: can't cd to ",
    "*** No rule to make target ",
];
/// How they say that source code is malformed.
const MALFORMED: [&str; 5] =
    ["SyntaxError: ", "IndentationError: ", ": Syntax error: ", ": syntax error near ", " [build failed]"];
/// The classes of exceptions that no answer of the system causes.
const OF_SOURCE: [&str; 5] =
    ["ImportError: ", "ModuleNotFoundError: ", "NameError: ", "ReferenceError: ", NEVER_RUNS];
/// How the reporter for `unittest` refuses a coroutine or a generator.
const NEVER_RUNS: &str = "TypeError: the body of ";
/// Those of a missing variable or file, if no request has preceded them.
const OF_SETTINGS: [&str; 2] = ["KeyError: ", "FileNotFoundError: "];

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

/// The error of a command that says nothing about the system: it is about the source, a missing program, or a missing setting.
pub(super) fn own_error(execution: &Execution) -> Option<String> {
    let Ended::Failed(Exit::Code(code)) = execution.ended else { return None };
    let is_among = |classes: &[&str], message: &str| classes.iter().any(|class| message.starts_with(class));
    if execution.has_failed_cases {
        let of_source = |case: &&Case| {
            let mut lines = case.messages.iter().flat_map(|it| it.lines()).map(str::trim_start);
            lines.find(|line| is_among(&OF_SOURCE, line)).map(first_words)
        };
        return execution.failures().iter().map(of_source).collect::<Option<Vec<_>>>()?.pop();
    }
    let is_unjudged = execution.cause() != Some(Cause::WrongAnswer);
    let is_before_requests = is_unjudged && has_traffic(execution) == Some(false);
    match uncaught(&execution.whole, code) {
        Some(Uncaught { message, .. }) => (is_among(&OF_SOURCE, &message)
            || is_before_requests && is_among(&OF_SETTINGS, &message))
        .then_some(message),
        None => {
            // A script goes on after such an error, and then exits with its code for violations.
            let has_assertion = execution.failures().iter().any(|it| Sign::of(it) == Sign::Assertion);
            let is_own =
                |line: &&str| lacks_operator(line) || (is_unjudged || !has_assertion) && lacks_program(line);
            execution.whole.lines().find(is_own).map(first_words)
        }
    }
}

/// Whether a line is a shell's error about a program, as after `sh: `, `./check: 3: jq: ` or `check.sh: line 3: jq: `.
pub(super) fn is_of_shell(line: &str) -> bool {
    let is_script =
        |name: &str| name.starts_with(['/', '.']) || name.contains(['/', '.']) && !name.contains(' ');
    match Vec::from_iter(line.split(": "))[..] {
        [name, _, ..] if ["sh", "ash", "bash", "dash"].contains(&name.rsplit('/').next().unwrap_or(name)) => {
            true
        }
        [name, number, _, _, ..] => {
            is_script(name) && number.trim_start_matches("line ").parse::<u32>().is_ok()
        }
        _ => false,
    }
}

/// Whether a shell says that it cannot find a program.
pub(super) fn lacks_program(line: &str) -> bool {
    line.ends_with(": command not found") || is_of_shell(line) && line.ends_with(": not found")
}

/// Whether dash has refused a comparison, such as `==`. If it names an operator, an empty answer has taken the place of an operand.
pub(super) fn lacks_operator(line: &str) -> bool {
    let word = line.strip_suffix(": unexpected operator").and_then(|it| it.rsplit(": ").next());
    word.is_some_and(|it| !it.starts_with(['=', '!', '-']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_shell_reports_a_missing_program() {
        for line in [
            "sh: jq: not found",
            "/bin/sh: 1: jq: not found",
            "./my tests/check: 3: jq: not found",
            "a.sh: line 3: jq: not found",
        ] {
            assert!(lacks_program(line), "{line}");
        }
        for line in
            ["/orders/23: 404: not found", "after a crash: order 7: not found", "flush: 7: key: not found"]
        {
            assert!(!lacks_program(line), "{line}");
        }
    }
}
