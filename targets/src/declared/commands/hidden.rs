//! Errors behind the exit code 0. One may be that of a thread or of a program in a pipe, but also of an attempt that was repeated, so it
//! is never a violation.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::{LazyLock, Mutex, PoisonError};

use regex_lite::Regex;
use squall_engine::Deployment;
use squall_engine::described::UNTESTED;
use squall_facts::details::{LoggedError, Uncaught, Victim};
use squall_facts::first_words;

use super::execute::Execution;
use super::judge::FINALLY;
use super::loading::{is_of_shell, lacks_operator, lacks_program};
use super::plan::{Kind, TestCommand};
use super::suite::{
    Case, Cause, Rules, Sign, State, hides_successes, is_intended, logged_errors, reports_signal,
};
use crate::declared::properties::Properties;

const CAPTURED: &str =
    "`cargo test` hides the panics of threads and tasks in passing cases; add `-- --show-output`";

/// From the least suspicious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hidden {
    /// An error may be in output that squall has not got. The message says which.
    Unseen,
    /// A case of Python has returned a value, which may be the result of a check.
    Returned,
    /// An outage has ended a thread or a process.
    Outage,
    /// The error may have been handled.
    Error,
    /// A script has caught it outside any function, and so has probably not gone on.
    Caught,
    /// The end of its output is missing, and nothing else has its results.
    Cut,
    /// A case of Python has passed, but its `async` body was never awaited.
    Unawaited,
    /// A script has printed a failed assertion or a wrong answer. It may have tried again, or not.
    Failure,
    /// Another error has ended a thread or a process.
    Death,
}

impl Hidden {
    /// What has happened, if it leaves the run without a verdict.
    pub fn doubt(self) -> Option<&'static str> {
        match self {
            Hidden::Unseen | Hidden::Outage | Hidden::Error | Hidden::Returned | Hidden::Caught => None,
            Hidden::Cut => Some("squall has not got the end of its output"),
            Hidden::Unawaited => Some("the body of a test case had not run"),
            Hidden::Failure => Some("it had printed a failure"),
            Hidden::Death => Some("a thread or a process of it had died"),
        }
    }
}

/// The name of the file that a command gives to Python, if it starts nothing else.
pub(super) fn lone_script(argv: &[OsString]) -> Option<String> {
    let argv = Vec::from_iter(argv.iter().filter_map(|it| it.to_str()));
    let words = match argv[..] {
        [_, "-c", line] if line.trim().contains(['|', ';', '&', '(', '`', '\n']) => {
            return None;
        }
        [_, "-c", line] => Vec::from_iter(line.split_whitespace()),
        _ => argv,
    };
    let mut names = words.into_iter().filter_map(|word| word.rsplit('/').next());
    let first = names.find(|it| !it.starts_with("python") && !it.starts_with('-'))?;
    first.ends_with(".py").then(|| first.to_owned())
}

/// Whether a traceback begins in this script.
fn begins_in(report: &str, script: &str) -> bool {
    let file = report.lines().nth(1).and_then(|frame| frame.split('"').nth(1));
    file.and_then(|it| it.rsplit('/').next()) == Some(script)
}

/// The worst error, printed or withheld, of a command that has passed with these named `cases`, and its message.
pub(super) fn worst(rules: &Rules, execution: &Execution, cases: &[Case]) -> Option<(Hidden, String)> {
    let withheld = execution.withheld.iter().map(|it| (&it.text, it.has_died));
    let texts = withheld.chain([(&execution.whole, false)]);
    let worst = texts.filter_map(|(text, has_died)| worst_in(text, has_died, rules, execution, cases)).max();
    worst.or_else(|| hides_successes(&execution.whole).then(|| (Hidden::Unseen, CAPTURED.to_owned())))
}

/// The same for one text. With `has_died`, its error has ended a check whatever its heading says.
fn worst_in(
    output: &str,
    has_died: bool,
    rules: &Rules,
    execution: &Execution,
    cases: &[Case],
) -> Option<(Hidden, String)> {
    // A runner prints the names of its cases, and the assertions of attempts that it repeats.
    let names =
        cases.iter().flat_map(|it| it.name.trim_end_matches(" - should panic").split(['.', ':', '/']));
    let matching_names = Vec::from_iter(names.filter(|it| rules.names_wrong_answer(it)));
    let is_unjudged = |message: &str| {
        reports_assertion(message) && (cases.is_empty() || !message.contains("AssertionError"))
    };
    let weigh = |message: &str, is_outage: bool, is_fatal: bool| {
        let case = Case::failed("", vec![message.to_owned()]);
        match (rules.cause(&case.messages, None), Sign::of(&case)) {
            (Some(Cause::Outage), _) => None,
            (Some(Cause::WrongAnswer), _) | (_, Sign::Assertion | Sign::Mixed) if is_fatal => {
                Some(Hidden::Death)
            }
            (Some(Cause::WrongAnswer), _) if !counts_nothing(rules, message) => Some(Hidden::Failure),
            (_, Sign::Assertion | Sign::Mixed) if is_unjudged(message) => Some(Hidden::Failure),
            _ if lacks_operator(message) => Some(Hidden::Failure),
            _ if is_outage => is_fatal.then_some(Hidden::Outage),
            _ => Some(if is_fatal { Hidden::Death } else { Hidden::Error }),
        }
    };
    let (reports, mut end) = (logged_errors(output), 0);
    let traces =
        reports.iter().filter_map(|LoggedError { error: Uncaught { message, is_outage }, ended, span }| {
            let is_fatal = has_died || *ended != Victim::Nothing || reports_signal(message);
            let weight = match weigh(message, *is_outage, is_fatal)? {
                _ if is_intended(output, span.start) => return None,
                // A script that exits with 0 has caught its own exception.
                Hidden::Death
                    if *ended == Victim::Process
                        && execution
                            .script
                            .as_ref()
                            .is_some_and(|it| begins_in(&output[span.clone()], it)) =>
                {
                    weigh(message, *is_outage, false).max(Some(Hidden::Caught))?
                }
                weight => weight,
            };
            Some((weight, message.clone()))
        });
    // A report quotes source code, and a shell marks the commands that it traces with a plus.
    let failures = output.split_inclusive('\n').filter_map(|line| {
        let start = end;
        end += line.len();
        let line = line.trim_end();
        let report = || reports.iter().find(|it| it.span.contains(&start));
        let is_failure = rules.names_wrong_answer(line)
            && !matching_names.iter().any(|it| line.contains(it))
            && !report().is_some_and(|it| is_intended(output, it.span.start))
            || reports_assertion(line) && report().is_none();
        (is_failure && !line.starts_with('+')).then(|| (first_words(line.trim_start()), false))
    });
    let absent = output
        .lines()
        .filter(|line| reports_absence(line) || lacks_operator(line))
        .map(|it| (first_words(it), false));
    // So ends a program in Rust whose `main` returns an error.
    let last = output.trim_end().lines().next_back().filter(|line| line.starts_with("Error: ")).map(|it| {
        let is_outage = Sign::of(&Case::failed("", vec![it.to_owned()])) == Sign::Outage;
        (first_words(it), is_outage)
    });
    let lines = failures.chain(absent).chain(last);
    let lines = lines.filter_map(|(line, is_outage)| Some((weigh(&line, is_outage, false)?, line)));
    let warnings = output.lines().filter_map(|line| unawaited(line, cases).or_else(|| returned(line)));
    let is_excused = |line: &String| rules.cause(std::slice::from_ref(line), None) == Some(Cause::Outage);
    traces.chain(lines).chain(warnings.filter(|(_, line)| !is_excused(line))).max()
}

/// Python's warning of a coroutine that has not run. That may be a check, or a whole case behind a decorator without `await`.
fn unawaited(line: &str, cases: &[Case]) -> Option<(Hidden, String)> {
    let (_, warning) = line.split_once("RuntimeWarning: ")?;
    let name = warning.strip_prefix("coroutine '")?.strip_suffix("' was never awaited")?;
    let function = name.rsplit('.').next();
    let is_case = |case: &Case| {
        let plain = case.name.split(['[', ' ']).next().unwrap_or_default();
        case.state == State::Passed && plain.rsplit(['.', ':']).next() == function
    };
    let weight = if cases.iter().any(is_case) { Hidden::Unawaited } else { Hidden::Error };
    (!name.starts_with("AsyncMockMixin.")).then(|| (weight, first_words(warning)))
}

/// The warning of unittest or pytest about a case that returns a value. Neither looks at it.
fn returned(line: &str) -> Option<(Hidden, String)> {
    let starts = ["It is deprecated to return a value that is not None", "Test functions should return None"];
    let at = starts.iter().find_map(|it| line.find(it))?;
    Some((Hidden::Returned, first_words(&line[at..])))
}

/// Whether all that `wrong_answer` matches in a line is counted as zero, as in `lost orders: 0` or `7 sent, 0 lost`.
pub(super) fn counts_nothing(rules: &Rules, line: &str) -> bool {
    static BEFORE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(^|[,;:(])\s*0 ([a-z]+ )?$").expect("a valid pattern"));
    // Only a plural says what is counted: `key=0` and `got 0` are parts of a wrong answer.
    static AFTER: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"^\w*( [a-z]{3,}s)?["']?\s*[:=]?\s*\b0\s*($|[,;]\s*($|[^\d\s]|\d+ [a-z])|[(){}/%|]|of |\w+[:=]|[a-z]{3,}s\b)"#)
            .expect("a valid pattern")
    });
    let mut matches = rules.wrong_answers(line).peekable();
    matches.peek().is_some()
        && !["want", "expect"].iter().any(|it| line.contains(it))
        && matches.all(|it| BEFORE.is_match(&line[..it.start]) || AFTER.is_match(&line[it.end..]))
}

/// Whether a line has the words with which a runtime reports a failed assertion.
fn reports_assertion(line: &str) -> bool {
    ["AssertionError", "Assertion failed", "assertion failed", "Assertion `"]
        .iter()
        .any(|it| line.contains(it))
}

/// Whether a line says that a program did not run, or was killed. A script may expect that.
fn reports_absence(line: &str) -> bool {
    line == "Killed"
        || lacks_program(line)
        || line.contains(": can't open file '")
        || is_of_shell(line)
            && [": Permission denied", ": No such file or directory"].iter().any(|it| line.ends_with(it))
}

/// The worst error that was told of each command.
#[derive(Debug, Default)]
pub(super) struct Told(Mutex<BTreeMap<String, Hidden>>);

impl Told {
    /// Warns of an execution's error, or leaves the run without a verdict if the error may have cut a check short.
    pub fn tell(&self, on: &Deployment, command: &TestCommand, execution: &Execution) {
        let Some((weight, message)) = &execution.hidden else { return };
        let meets_faults = on.was_harmed() && !matches!(command.kind, Kind::Eventually | Kind::Finally);
        let (name, mut told) = (&command.name, self.0.lock().unwrap_or_else(PoisonError::into_inner));
        // A control is squall's own experiment by then.
        if meets_faults && (*weight == Hidden::Outage || command.kind == Kind::Control)
            || told.get(name) >= Some(weight)
        {
            return;
        }
        told.insert(name.clone(), *weight);
        let properties = Properties::new(on.recorder.clone());
        if let Some(what) = weight.doubt() {
            const HARMLESS: &str =
                "If the message is harmless, let `outage` under `test` match it, and `wrong_answer` not";
            let cure = match weight {
                Hidden::Cut => String::new(),
                Hidden::Unawaited => format!("; let its decorators await it. {HARMLESS}"),
                _ => format!("; let it fail then, as with `set -o pipefail`. {HARMLESS}"),
            };
            let why = format!("it exited with 0, but {what}: {message}{cure}");
            properties.record(FINALLY, &format!("a part of {name}"), None, &why, &[]);
        } else if *weight == Hidden::Unseen {
            properties.warn(format!("{UNTESTED}a part of the output of `{name}`: {message}"));
        } else if *weight == Hidden::Returned {
            properties
                .warn(format!("{UNTESTED}what a case of `{name}` returns ({message}); use an assertion"));
        } else {
            properties.warn(format!("`{name}` exited with 0 after an error ({message}); if that has cut a check short, let it fail then"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::commands::TestOf;
    use crate::declared::commands::execute::Ended;

    #[test]
    fn a_returned_value_hides_no_error() {
        let rules = Rules::of(&TestOf::default());
        let returned =
            "t.py:3: DeprecationWarning: It is deprecated to return a value that is not None from a test";
        let logged =
            "Traceback (most recent call last):\n  File \"t.py\", line 1, in f\nAssertionError: lost\n";
        let weigh = |whole: String| {
            let passed = Execution::new(Ended::Passed, String::new(), String::new(), None);
            worst(&rules, &Execution { whole, ..passed }, &[Case::new("t", State::Passed)]).map(|it| it.0)
        };
        assert_eq!(weigh(returned.to_owned()), Some(Hidden::Returned));
        assert_eq!(weigh(format!("{returned}\nit failed\n{logged}")), weigh(format!("it failed\n{logged}")));
    }

    #[test]
    fn only_a_marked_case_of_rust_may_panic() {
        let rules = Rules::of(&TestOf { wrong_answer: vec!["lost".to_owned()], ..TestOf::default() });
        for (result, thread, expected) in [
            ("test a - should panic ... ok", "a", None),
            ("test a - should panic ... ok", "<unnamed>", None),
            ("test a ... ok", "a", Some(Hidden::Death)),
            ("test a ... ok\ntest b - should panic ... ok", "<unnamed>", Some(Hidden::Death)),
        ] {
            let whole = format!(
                "{result}\n\nsuccesses:\n\n---- a stdout ----\n\nthread '{thread}' (7) panicked at t.rs:1:2:\nassertion failed: lost\n"
            );
            let execution =
                Execution { whole, ..Execution::new(Ended::Passed, String::new(), String::new(), None) };
            assert_eq!(worst(&rules, &execution, &[]).map(|it| it.0), expected, "{result} {thread}");
        }
    }

    #[test]
    fn the_captured_output_of_rust_is_named() {
        for (before, passed, expected) in
            [("", 2, Some(Hidden::Unseen)), ("successes:", 2, None), ("", 0, None)]
        {
            let whole = format!("{before}\ntest result: ok. {passed} passed; 0 failed\n");
            let execution =
                Execution { whole, ..Execution::new(Ended::Passed, String::new(), String::new(), None) };
            assert_eq!(worst(&Rules::of(&TestOf::default()), &execution, &[]).map(|it| it.0), expected);
        }
    }

    #[test]
    fn a_zero_excuses_only_the_wrong_answer_that_it_counts() {
        let rules = Rules::of(&TestOf { wrong_answer: vec!["(?i)lost".to_owned()], ..TestOf::default() });
        for line in [
            "lost: 0",
            "LOST 0 of 7",
            "lost orders: 0, sent: 7",
            "lost=0 sent=7",
            "7 sent, 0 orders lost",
            "0 lost",
            "lost: 0, 7 sent",
            "lost 0 writes",
            r#"{"sent": 7, "lost": 0}"#,
            "lost: 0 (0.0%)",
            "lost: 0 duplicated: 0",
        ] {
            assert!(counts_nothing(&rules, line), "{line}");
        }
        for line in [
            "LOST: 10.0.0.1 has 13",
            "LOST: expected 15, got 0",
            "LOST: 0.5 s",
            "key 0 lost",
            "LOST 0: no row",
            "10 lost",
            "LOST key=0 got=13",
            "LOST rows=0 want=1",
            "LOST: 0 vs 1",
            "lost: 10",
            "LOST: 0, 7",
            "lost ids: 0,7,12",
        ] {
            assert!(!counts_nothing(&rules, line), "{line}");
        }
    }
}
