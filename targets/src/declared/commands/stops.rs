//! Reads why a command of crash states has stopped after a disk error. That error allows it to stop, but not to find wrong data.

use std::collections::BTreeSet;

use squall_facts::details::LoggedError;

use super::execute::{Ended, Execution};
use super::outcome::first_words;
use super::suite::{self, Case, Cause, Rules, Sign, logged_errors};

/// How programs and runtimes word the errors that squall injects, in lower case.
const DISK_ERRORS: [&str; 12] = [
    "input/output",
    "i/o",
    "io error",
    "ioerror",
    "ioexception",
    "eio",
    "no space",
    "enospc",
    "disk is full",
    "disk full",
    "storagefull",
    "os error",
];

/// What a command has said, from the least suspicious.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Said {
    /// An error that does not name the disk's. A store may have words of its own for that.
    Unexplained(String),
    /// A failed assertion or a typical bug. It may also be a check that a call has succeeded.
    Suspect(String),
    /// The description calls it a violation.
    Wrong(String),
}

fn names_disk_error(text: &str) -> bool {
    let text = text.to_lowercase();
    DISK_ERRORS.iter().any(|it| text.contains(it))
}

/// The errors that an execution has printed, without their digits.
pub(super) fn errors(execution: &Execution) -> impl Iterator<Item = String> {
    logged_errors(&execution.whole).into_iter().map(|it| without_digits(&it.error.message))
}

fn without_digits(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_digit(), "")
}

/// `None` if it has passed, or stopped for the disk's error. `usual` are the [`errors`] of undisturbed commands. A writer may stop in
/// any words, but the last ones of a verifier may report a loss.
pub(super) fn read(
    rules: &Rules,
    execution: &Execution,
    usual: &BTreeSet<String>,
    is_verifier: bool,
) -> Option<Said> {
    let output = &execution.whole;
    let exit = if let Ended::Failed(exit) = execution.ended { Some(exit) } else { None };
    let messages = suite::messages(output);
    let last = first_words(messages.last().and_then(|it| it.lines().next()).unwrap_or(&execution.how));
    match exit.and_then(|exit| rules.cause(&messages, Some(exit))) {
        Some(Cause::WrongAnswer) => return Some(Said::Wrong(last)),
        Some(Cause::Outage | Cause::Excused) => return None,
        Some(Cause::Unclear) | None => {}
    }
    let weigh = |LoggedError { error, span, .. }: LoggedError| {
        let case = Case::failed("", vec![error.message.clone()]);
        let is_suspect = error.is_bug() || Sign::of(&case) == Sign::Assertion;
        // A bug in the handler of the disk's error has that error in its report.
        let is_expected = names_disk_error(if is_suspect { &error.message } else { &output[span] })
            || usual.contains(&without_digits(&error.message))
            || rules.cause(&case.messages, None) == Some(Cause::Outage);
        match is_suspect {
            _ if is_expected => None,
            true => Some(Said::Suspect(error.message)),
            false => exit.map(|_| Said::Unexplained(error.message)),
        }
    };
    let may_report_loss = is_verifier && exit.is_some() && !messages.is_empty() && !names_disk_error(output);
    let worst = logged_errors(output).into_iter().filter_map(weigh).max();
    worst.or(may_report_loss.then_some(Said::Unexplained(last)))
}

#[cfg(test)]
mod tests {
    use squall_cluster::Exit;

    use super::*;
    use crate::declared::commands::TestOf;

    fn traceback(error: &str) -> String {
        format!(
            "Traceback (most recent call last):\n  File \"t.py\", line 3, in <module>\n    run()\n{error}\n"
        )
    }

    #[test]
    fn only_the_error_of_the_disk_and_what_is_listed_explain_a_stop() {
        let test = TestOf {
            wrong_answer: vec!["is gone".into()],
            outage: vec!["not stored".into()],
            ..TestOf::default()
        };
        let usual = BTreeSet::from(["KeyError: 'HOME'".to_owned()]);
        let eio = traceback("OSError: [Errno 5] Input/output error");
        let handling =
            format!("{eio}\nDuring handling of the above exception, another exception occurred:\n\n");
        for (output, is_verifier, expected) in [
            (eio.clone(), true, ""),
            (handling.clone() + &traceback("StoreError: closed"), true, ""),
            (handling + &traceback("AttributeError: no index"), false, "Suspect"),
            (traceback("AssertionError: k0 is lost"), false, "Suspect"),
            (traceback("AssertionError: not stored"), false, ""),
            (traceback("KeyError: 'HOME'"), false, ""),
            (traceback("StoreError: closed"), false, "Unexplained"),
            ("k0 is gone".to_owned(), false, "Wrong"),
            ("k0 is lost".to_owned(), true, "Unexplained"),
            ("giving up".to_owned(), false, ""),
        ] {
            let mut execution =
                Execution::new(Ended::Failed(Exit::Code(1)), String::new(), String::new(), None);
            execution.whole = output;
            let said = read(&Rules::of(&test), &execution, &usual, is_verifier).map(|it| format!("{it:?}"));
            assert_eq!(said.unwrap_or_default().split('(').next(), Some(expected), "{}", execution.whole);
        }
    }
}
