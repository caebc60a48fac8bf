//! Reads why a command of crash states has stopped after a disk error. That error allows it to stop, but not to find wrong data.

use std::collections::BTreeSet;

use squall_cluster::Exit;
use squall_facts::details::{LoggedError, Uncaught};
use squall_facts::first_words;

use super::execute::{Ended, Execution};
use super::hidden::counts_nothing;
use super::suite::{self, Case, Cause, Rules, Sign, logged_errors};

/// How programs and runtimes word the errors that squall injects, in lower case.
const DISK_ERRORS: [&str; 13] = [
    "errno 5",
    "errno 28",
    "ioerror 5",
    "ioerror 28",
    "input/output error",
    "i/o error",
    "(os error 5)",
    "code: 5,",
    "no space left",
    "(os error 28)",
    "storagefull",
    "disk is full",
    "disk full",
];

/// What a command has said, from the least suspicious.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Said {
    /// An error that does not name the disk's. A store may have words of its own for that. Empty if there is no message.
    Unexplained(String),
    /// A failed assertion or a typical bug. It may also be a check that a call has succeeded.
    Suspect(String),
    /// The description calls it a violation.
    Wrong(String),
}

fn names_disk_error(text: &str) -> bool {
    let text = text.to_lowercase();
    let is_whole =
        |(at, found): (usize, &str)| !text[at + found.len()..].starts_with(|c: char| c.is_ascii_digit());
    DISK_ERRORS.iter().any(|it| text.match_indices(it).any(is_whole))
        || text.split(|c: char| !c.is_alphanumeric()).any(|word| ["eio", "enospc"].contains(&word))
}

/// A count of 0 says something else than any other.
fn gist(message: &str) -> String {
    let words = message.lines().next().unwrap_or_default().split(|c: char| !c.is_alphanumeric());
    let plain = |word: &str| match word {
        "0" => word.to_owned(),
        _ => {
            word.replace(|c: char| c.is_ascii_digit(), "")
                + if word.contains(|c: char| c.is_ascii_digit()) { "#" } else { "" }
        }
    };
    Vec::from_iter(words.map(plain)).join(" ")
}

/// A message that `wrong_answer` matches is usual only if it did so before.
fn listed_gist(message: &str) -> String {
    format!("listed: {}", gist(message))
}

/// The first line of each message and error that an execution has printed, without its numbers.
pub(super) fn gists(rules: &Rules, execution: &Execution) -> Vec<String> {
    let messages = suite::messages(&execution.whole);
    let listed = messages.iter().filter(|it| rules.names_wrong_answer(it)).map(|it| listed_gist(it));
    let errors = logged_errors(&execution.whole).into_iter().map(|it| gist(&it.error.message));
    messages.iter().map(|it| gist(it)).chain(listed).chain(errors).collect()
}

/// The errors in an output: those of tracebacks and of failed test cases, or else, if it `has_failed`, its last unusual message
/// that is not about the disk.
/// One that is declared to come from the disk's error is left out.
fn errors(output: &str, usual: &BTreeSet<String>, has_failed: bool) -> Vec<String> {
    let is_derived = |report: &str| {
        ["direct cause of the following", "Caused by: "].iter().any(|it| report.contains(it))
            && names_disk_error(report)
    };
    let reports = logged_errors(output);
    let cases = suite::read(output.as_bytes(), &[]).0;
    let of_cases = cases.iter().filter(|it| it.state.cause().is_some()).map(|it| it.headline().to_owned());
    let mut all = Vec::from_iter(of_cases);
    // A store may log the disk's error before or after the command's last words, or on its other stream.
    let starts = [0].into_iter().chain(reports.iter().map(|it| it.span.end));
    let ends = reports.iter().map(|it| it.span.start).chain([output.len()]);
    let others =
        starts.zip(ends).flat_map(|(start, end)| suite::messages(output.get(start..end).unwrap_or_default()));
    let is_link =
        |line: &str| line.ends_with("exception occurred:") || line.ends_with("following exception:");
    let last = others.filter(|it| !is_link(it) && !usual.contains(&gist(it)) && !names_disk_error(it)).last();
    all.extend(last.filter(|_| has_failed && all.is_empty()));
    let is_own = |it: &LoggedError| it.error.is_bug() || !is_derived(&output[it.span.clone()]);
    all.extend(
        reports
            .into_iter()
            .filter(|it| (has_failed || it.error.is_bug()) && is_own(it))
            .map(|it| it.error.message),
    );
    all.retain(|it| !usual.contains(&gist(it)));
    all
}

/// All that speaks against a command that ran during a disk error. `usual` are the [`gists`] of undisturbed commands.
pub(super) fn read(rules: &Rules, execution: &Execution, usual: &BTreeSet<String>) -> Vec<Said> {
    let exit = if let Ended::Failed(exit) = execution.ended { Some(exit) } else { None };
    let quoted = |message: &str| first_words(message.lines().next().unwrap_or_default());
    let by_code = exit.and_then(|exit| rules.cause(&[], Some(exit)));
    let has_disk_error = names_disk_error(&execution.whole);
    let weigh = |message: String| {
        let case = Case::failed("", vec![message]);
        let message = &case.messages[0];
        let is_check = Uncaught::names_bug(message)
            || message.contains("AssertionError")
            || Sign::of(&case) == Sign::Assertion;
        match (is_check, names_disk_error(message)) {
            _ if rules.cause(&case.messages, None) == Some(Cause::Outage) => None,
            (false, true) => None,
            // It may only be the last word on the disk's error.
            _ if by_code == Some(Cause::WrongAnswer) && has_disk_error => {
                Some(Said::Suspect(quoted(message)))
            }
            _ if by_code == Some(Cause::WrongAnswer) => Some(Said::Wrong(quoted(message))),
            (true, false) if by_code != Some(Cause::Excused) => Some(Said::Suspect(quoted(message))),
            _ => Some(Said::Unexplained(quoted(message))),
        }
    };
    let errors = errors(&execution.whole, usual, exit.is_some());
    let is_silent = exit.is_some() && errors.is_empty() && !has_disk_error;
    let mut all = Vec::from_iter(errors.into_iter().filter_map(weigh));
    // Runtimes exit with 1 for an uncaught error, so another code was chosen.
    let is_chosen = all.is_empty() && exit != Some(Exit::Code(1));
    all.extend(match by_code {
        Some(Cause::WrongAnswer) if is_silent => Some(Said::Wrong("no message".to_owned())),
        Some(Cause::WrongAnswer) if is_chosen && rules.lists_codes() => {
            Some(Said::Suspect(execution.how.clone()))
        }
        None if is_silent => Some(Said::Unexplained(String::new())),
        _ => None,
    });
    let messages = suite::messages(&execution.whole);
    let listed = messages.iter().find(|it| {
        rules.names_wrong_answer(it) && !counts_nothing(rules, it) && !usual.contains(&listed_gist(it))
    });
    all.extend(
        listed.map(|it| if exit.is_some() { Said::Wrong(quoted(it)) } else { Said::Suspect(quoted(it)) }),
    );
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::declared::CommandOf;
    use crate::declared::commands::{TestOf, Violations};

    fn traceback(error: &str) -> String {
        format!(
            "Traceback (most recent call last):\n  File \"t.py\", line 3, in <module>\n    run()\n{error}\n"
        )
    }

    /// The worst that a command says, in a test with these `violations`.
    fn worst(output: &str, code: i32, violations: Option<Violations>) -> String {
        let test = TestOf {
            write: Some(CommandOf::default()),
            wrong_answer: vec!["gone".into(), r"missing: \[\d".into()],
            outage: vec!["not stored".into()],
            violations,
            ..TestOf::default()
        };
        let calm =
            format!("{}0 keys lost\nmissing: []\ngone: 0\nwhat is gone?", traceback("KeyError: 'HOME'"));
        let calm =
            Execution { whole: calm, ..Execution::new(Ended::Passed, String::new(), String::new(), None) };
        let usual = BTreeSet::from_iter(gists(&Rules::of(&test), &calm));
        let ended = if code == 0 { Ended::Passed } else { Ended::Failed(Exit::Code(code)) };
        let execution =
            Execution { whole: output.into(), ..Execution::new(ended, String::new(), String::new(), None) };
        let said = read(&Rules::of(&test), &execution, &usual).into_iter().max().map(|it| format!("{it:?}"));
        said.unwrap_or_default().split('(').next().unwrap().to_owned()
    }

    #[test]
    fn only_the_error_of_the_disk_and_what_is_listed_explain_a_stop() {
        let eio = traceback("OSError: [Errno 5] Input/output error");
        let handling =
            format!("{eio}\nDuring handling of the above exception, another exception occurred:\n\n");
        let causing =
            format!("{eio}\nThe above exception was the direct cause of the following exception:\n\n");
        for (output, code, expected) in [
            (eio.clone(), 1, ""),
            (causing + &traceback("StoreError: closed"), 1, ""),
            (handling.clone() + &traceback("DataLoss: k0 is lost"), 1, "Unexplained"),
            (handling + &traceback("AttributeError: no index"), 1, "Suspect"),
            (traceback("AssertionError: k0 is lost"), 1, "Suspect"),
            (traceback("AssertionError: k0 is lost"), 0, "Suspect"),
            (traceback("AssertionError: k0 is lost after an Input/output error"), 1, "Unexplained"),
            (traceback("AssertionError: not stored"), 1, ""),
            (traceback("KeyError: 'HOME'") + &eio, 1, ""),
            (eio.clone() + "k0 is lost", 1, "Unexplained"),
            ("no lock: Input/output error\nk0 is lost".into(), 1, "Unexplained"),
            ("2 keys lost".into(), 1, "Unexplained"),
            ("missing: [1]".into(), 1, "Wrong"),
            (format!("k0 is lost\n{eio}"), 1, "Unexplained"),
            ("k0 is lost\nclosing: errno 5".into(), 1, "Unexplained"),
            (String::new(), 1, "Unexplained"),
            ("No such file or directory (os error 2)".into(), 1, "Unexplained"),
            (format!("what is gone?\n{eio}"), 1, ""),
            ("k0 is gone".into(), 1, "Wrong"),
            ("k0 is gone".into(), 0, "Suspect"),
            (format!("gone: 0\n{eio}"), 1, ""),
        ] {
            assert_eq!(worst(&output, code, None), expected, "{output}");
        }
    }

    #[test]
    fn an_exit_code_convicts_no_stop_for_the_error_of_the_disk() {
        let (eio, lost) =
            (traceback("OSError: [Errno 5] Input/output error"), traceback("AssertionError: lost"));
        for (output, codes, expected) in [
            (&*eio, 1, ""),
            (&lost, 1, "Wrong"),
            ("", 1, "Wrong"),
            (&lost, 3, "Unexplained"),
            ("EIO\ngiving up", 1, "Suspect"),
        ] {
            assert_eq!(worst(output, 1, Some(Violations::Codes(vec![codes]))), expected, "{output}");
        }
        assert_eq!(worst("no lock: errno 5", 3, Some(Violations::Codes(vec![3]))), "Suspect");
    }
}
