//! Finds the panic or the uncaught exception that has ended a program. Runtimes report these with an ordinary exit code.

use squall_facts::details::Uncaught;
use squall_facts::first_chars;

use super::cause::{Sign, shown_by};
use super::message::messages;

pub(super) const TRACEBACK: &str = "Traceback (most recent call last):";
/// Patterns match a message, and secrets are masked in it later, so it is cut only where it would flood a report.
const MESSAGE_CHARS_MAX: usize = 2000;

/// The error in the `output` of a program that has exited with `code`. The code must be the one that its runtime gives then.
pub(in crate::declared) fn uncaught(output: &str, code: i32) -> Option<Uncaught> {
    let output = &super::without_colours(output);
    let (message, causes) = match code {
        1 => python(output).or_else(|| node(output)).or_else(|| java(output))?,
        2 => (go(output)?, Vec::new()),
        101 => (rust(output)?, Vec::new()),
        _ => return None,
    };
    judged(&message, &causes)
}

pub(super) fn judged(message: &str, causes: &[String]) -> Option<Uncaught> {
    let is_outage = causes.iter().map(String::as_str).chain([message]).any(is_outage);
    Some(Uncaught { message: first_chars(message.lines().next()?, MESSAGE_CHARS_MAX), is_outage })
}

/// Some classes mean a bug, whatever names their message quotes. The readers of files have their own words for an early end.
fn is_outage(message: &str) -> bool {
    let lower = message.to_lowercase();
    let is_of_file = lower.contains("eof")
        && ["compressed", "zlib", "gzip", "marshal", "truncated", "archive", "not enough", "header"]
            .iter()
            .any(|it| lower.contains(it));
    message.starts_with("TypeError: fetch failed")
        || message.contains("due to statement timeout")
        || shown_by(message, None) == Sign::Outage && !Uncaught::names_bug(message) && !is_of_file
}

/// A traceback begins where its exception was caught, so that of an uncaught one begins at the top of the program.
pub(super) fn is_from_top(traceback: &str) -> bool {
    let frame = traceback.lines().nth(1).unwrap_or_default();
    frame.ends_with(", in <module>") || frame.ends_with(", in _run_module_as_main")
}

fn python(output: &str) -> Option<(String, Vec<String>)> {
    python_at(
        output,
        output.rmatch_indices(TRACEBACK).map(|(at, _)| at).find(|at| is_from_top(&output[*at..]))?,
    )
}

/// The exception of the traceback at the start of a text. One without a message is told from others by its function.
fn exception(text: &str) -> Option<String> {
    let message = messages(text).into_iter().next()?;
    let frames = text.lines().skip(1).take_while(|line| line.starts_with(' '));
    let function = frames.filter_map(|it| it.strip_prefix("  File ")?.rsplit_once(", in ")).last();
    let (first, rest) = message.split_at(message.find('\n').unwrap_or(message.len()));
    Some(match function.filter(|_| !first.contains(':')) {
        Some((_, function)) => format!("{first} in {function}{rest}"),
        None => message,
    })
}

/// The exception of the traceback at `start`, and its causes.
pub(super) fn python_at(output: &str, start: usize) -> Option<(String, Vec<String>)> {
    let (mut before, report) = output.split_at(start);
    if before.ends_with("Exception Group ") {
        let lines = report.lines().map(|line| line.split_once("| ").map_or(line, |(_, rest)| rest));
        let text = Vec::from_iter(lines.filter(|line| !line.contains("+-"))).join("\n");
        return Some((exception(&text[text.rfind(TRACEBACK)?..])?, Vec::new()));
    }
    let message = exception(report)?;
    let mut causes = Vec::new();
    // An error in the handler of an outage is a bug of its own, so only the causes that `raise … from` names count.
    while before.trim_end().ends_with("direct cause of the following exception:")
        && let Some(at) = before.rfind(TRACEBACK)
    {
        causes.extend(exception(&before[at..]));
        before = &before[..at];
    }
    Some((message, causes))
}

/// Node.js marks the place of the `throw`, prints what was thrown, and ends with its version.
pub(super) fn node(output: &str) -> Option<(String, Vec<String>)> {
    let (report, _) = output.rsplit_once("\nNode.js v")?;
    let thrown = report.rsplit_once("^\n").or_else(|| report.trim_end().rsplit_once("\n\n"));
    let message = messages(thrown.map_or(report, |(_, rest)| rest)).into_iter().next();
    Some((message.unwrap_or_else(|| "an uncaught value".to_owned()), Vec::new()))
}

fn java(output: &str) -> Option<(String, Vec<String>)> {
    let (_, report) = output.rsplit_once("Exception in thread \"main\" ")?;
    let causes = report.lines().filter_map(|line| line.strip_prefix("Caused by: "));
    Some((report.lines().next()?.to_owned(), causes.map(str::to_owned).collect()))
}

pub(super) fn go(output: &str) -> Option<String> {
    let start = ["panic: ", "fatal error: "].iter().filter_map(|mark| output.rfind(mark)).max()?;
    let (report, _) = output[start..].split_once("\ngoroutine ")?;
    Some(report.split_once(": ")?.1.to_owned())
}

/// The message is below its place, or before Rust 1.73 beside it. A thread that fails to join another only passes that one's panic on.
pub(super) fn rust(output: &str) -> Option<String> {
    let mut all = output.rmatch_indices(" panicked at ").filter_map(|(at, mark)| {
        let mut lines = output[at + mark.len()..].lines();
        lines.next().filter(|place| !place.ends_with(':')).or_else(|| lines.next())
    });
    all.clone().find(|it| !super::cargo::is_passed_on(it)).or_else(|| all.next()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(output: &str, code: i32) -> Option<(String, bool)> {
        uncaught(output, code).map(|it| (it.message, it.is_outage))
    }

    fn traceback(top: &str, error: &str) -> String {
        format!("{TRACEBACK}\n  File \"app.py\", line 3, in {top}\n    serve()\n{error}\n")
    }

    #[test]
    fn each_runtime_has_its_report_and_its_exit_code() {
        for (error, is_outage) in [("Error: no such order", false), ("Error: connection refused", true)] {
            for (code, report) in [
                (1, traceback("<module>", error)),
                (
                    1,
                    format!(
                        "/app.js:3\n  throw e\n  ^\n\n{error}\n    at serve (/app.js:3:9)\n\nNode.js v20.1.0\n"
                    ),
                ),
                (1, format!("Exception in thread \"main\" {error}\n\tat App.main(App.java:3)\n")),
                (2, format!("panic: {error}\n\ngoroutine 1 [running]:\nmain.main()\n")),
                (101, format!("thread 'main' panicked at src/main.rs:3:9:\n{error}\n")),
            ] {
                let output = format!("timed out, retrying\nno newline{report}bye\n");
                assert_eq!(read(&output, code), Some((error.to_owned(), is_outage)), "{report}");
                assert_eq!(read(&output, 3), None);
            }
        }
    }

    #[test]
    fn the_end_of_a_file_is_no_outage() {
        let is_outage = |error| read(&traceback("<module>", error), 1).map(|it| it.1);
        assert_eq!(is_outage("EOFError: Compressed file ended before the end-of-stream marker"), Some(false));
        assert_eq!(is_outage("EOFError: the connection was closed"), Some(true));
    }

    #[test]
    fn a_handled_exception_neither_counts_nor_hides_one() {
        let (handled, fatal) = (traceback("handle", "TimeoutError"), traceback("<module>", "KeyError: 7"));
        assert_eq!(read(&handled, 1), None);
        assert_eq!(read(&format!("{handled}{fatal}{handled}"), 1), Some(("KeyError: 7".into(), false)));
        let link = "\nThe above exception was the direct cause of the following exception:\n\n";
        assert_eq!(read(&format!("{handled}{link}{fatal}"), 1), Some(("KeyError: 7".into(), true)));
    }
}
