//! The panics in the output of `cargo test`. It has those of passing cases only with `--show-output`, which squall's reporter adds.

use std::collections::BTreeMap;

use super::message::one_message;
use super::{Case, Sign};

/// Stands before the output of those cases, and again before their names.
const SUCCESSES: &str = "successes:";

const PANIC: &str = " panicked at ";

/// Whether a panic only says that another thread has panicked.
pub(super) fn is_passed_on(message: &str) -> bool {
    ["Any { .. }", "PoisonError", "JoinError", "a scoped thread panicked"]
        .iter()
        .any(|it| message.contains(it))
}

/// Where in the source a panic has begun.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::declared::commands) struct Place {
    pub file: String,
    pub line: usize,
    pub column: usize,
}

impl Place {
    /// Reads the text after [`PANIC`].
    fn of(report: &str) -> Option<Place> {
        let mut parts = report.lines().next()?.strip_suffix(':')?.rsplitn(3, ':');
        let (column, line) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        Some(Place { file: parts.next()?.to_owned(), line, column })
    }
}

pub(in crate::declared::commands) fn places(output: &str) -> impl Iterator<Item = Place> {
    output.split(PANIC).skip(1).filter_map(Place::of)
}

/// The panic that has ended a test, with its message. If it only passes on others, these are given.
fn causes(text: &str) -> Vec<(Option<Place>, String)> {
    let cause = |part: &str| {
        let rest = part.split_once('\n')?.1;
        let ends = ["stack backtrace:", "\nthread '", "\nnote: run with `RUST_BACKTRACE"];
        let end = ends.iter().filter_map(|it| rest.find(it)).min().unwrap_or(rest.len());
        Some((Place::of(part), one_message(&rest[..end]).pop()?))
    };
    let mut all = Vec::from_iter(text.split(PANIC).skip(1).filter_map(cause));
    let Some(last) = all.pop() else { return all };
    all.retain(|it| is_passed_on(&last.1) && !is_passed_on(&it.1));
    if all.is_empty() { vec![last] } else { all }
}

/// The messages of a test that has panicked, without what it has printed before.
pub(super) fn panics(text: &str) -> Vec<String> {
    let messages = Vec::from_iter(causes(text).into_iter().map(|(_, message)| message));
    if messages.is_empty() { one_message(text) } else { messages }
}

/// Marks a case whose panics all began at these assertions. Their conditions join its messages, because one may be about time.
pub(in crate::declared::commands) fn add_assertions(case: &mut Case, assertions: &BTreeMap<Place, String>) {
    let causes = causes(&case.output);
    let found: Option<Vec<&String>> =
        causes.iter().map(|(place, _)| assertions.get(place.as_ref()?)).collect();
    let Some(found) = found.filter(|it| !it.is_empty() && it.len() == case.messages.len()) else { return };
    case.is_assertion = Some(true);
    for (message, assertion) in case.messages.iter_mut().zip(found) {
        if !message.starts_with("assertion failed: ") {
            *message += &format!("\n{assertion}");
        }
    }
}

/// What the form of a case's panic says, if its words say nothing. `unwrap` and `expect` print the error's value, and any other
/// text may be that of a check.
pub(super) fn sign(case: &Case) -> Option<Sign> {
    /// A closed connection and the timeout of a socket, as the standard library names them.
    const OF_SOCKETS: [&str; 4] =
        ["Kind(UnexpectedEof)", "Kind(TimedOut)", "Kind(WouldBlock)", "kind: WouldBlock"];
    let is_value = |part: &str| {
        let rest = part.trim_start_matches(|c: char| c.is_alphanumeric());
        part.starts_with(char::is_uppercase)
            && (rest.is_empty() || rest.starts_with('(') || rest.starts_with(" {"))
    };
    let line = case.headline();
    let is_own =
        !line.starts_with("called `") && !is_passed_on(line) && !line.split(": ").skip(1).any(is_value);
    match is_own {
        true => case.output.contains(PANIC).then_some(Sign::Mixed),
        false => OF_SOCKETS.iter().any(|it| line.contains(it)).then_some(Sign::Outage),
    }
}

pub(super) fn is_summary(line: &str) -> bool {
    ["test result: ok. ", "test result: FAILED. "].iter().any(|it| line.starts_with(it))
}

/// The lines without that output, whose sections look like those of failures.
pub(super) fn without_successes<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    let mut kept = Vec::new();
    for run in lines.split_inclusive(|line| is_summary(line)) {
        // Each failure is named after the last `failures:`, and has a section that may print anything.
        let names = run.iter().rposition(|line| *line == "failures:").filter(|_| has_failed(run));
        let is_of_failure = |line: &&str| {
            let name = heading(line);
            name.is_some()
                && names.is_some_and(|at| run[at..].iter().any(|it| it.strip_prefix("    ") == name))
        };
        let before = &run[..run.iter().position(is_of_failure).unwrap_or(run.len())];
        let is_mark = |line: &&str| *line == SUCCESSES;
        match before.iter().position(is_mark).zip(before.iter().rposition(is_mark)) {
            Some((start, end)) if is_summary(run[run.len() - 1]) => {
                kept.extend([&run[..start], &run[end..]].concat())
            }
            _ => kept.extend(run),
        }
    }
    kept
}

fn has_failed(run: &[&str]) -> bool {
    run.last().is_some_and(|line| line.starts_with("test result: FAILED. "))
}

/// The case whose output begins with this line.
pub(super) fn heading(line: &str) -> Option<&str> {
    line.strip_prefix("---- ")?.strip_suffix(" stdout ----")
}

/// Whether the standard harness has run without that flag.
pub(in crate::declared::commands) fn hides_successes(output: &str) -> bool {
    let has_passes =
        |line: &str| line.strip_prefix("test result: ok. ").is_some_and(|it| !it.starts_with("0 "));
    output.lines().any(has_passes) && !output.lines().any(|line| line == SUCCESSES)
}

/// Whether the report at `start` of an output is a panic of a case with `should_panic`. Any other case may have lost its panic in a task.
pub(in crate::declared::commands) fn is_intended(output: &str, start: usize) -> bool {
    let first = output[start..].lines().next().unwrap_or_default();
    let Some((thread, _)) = first.split_once("thread '").and_then(|it| it.1.split_once("' ")) else {
        return false;
    };
    // Without capturing there are no sections, and only the case's own thread has its name.
    let section = output[..start].lines().rev().take_while(|line| *line != SUCCESSES).find_map(heading);
    output.contains(&format!("test {} - should panic ... ", section.unwrap_or(thread)))
}

#[cfg(test)]
mod tests {
    use super::super::{Sign, State, read};

    #[test]
    fn a_panic_is_judged_by_the_thread_that_began_it() {
        const JOINED: &str = "called `Result::unwrap()` on an `Err` value: Any { .. }";
        for (panics, expected) in [
            (&["assertion failed: found", "a scoped thread panicked"][..], Sign::Assertion),
            (&["connection refused", JOINED], Sign::Outage),
            (&["assertion failed: found", "connection refused", JOINED], Sign::Mixed),
            (&["no token: 7"], Sign::Mixed),
            (&["set: Kind(UnexpectedEof)"], Sign::Outage),
            (&["set: Kind(InvalidData)"], Sign::Error),
            (&["called `Option::unwrap()` on a `None` value"], Sign::Error),
            (&[JOINED], Sign::Error),
        ] {
            let section = String::from_iter(
                panics.iter().map(|it| format!("\nthread 'a' (7) panicked at t.rs:1:2:\n{it}\n")),
            );
            let output = format!("---- a stdout ----\n{section}\ntest result: FAILED. 0 passed\n");
            assert_eq!(Sign::of(&read(output.as_bytes(), &[]).0[0]), expected, "{panics:?}");
        }
    }

    #[test]
    fn a_failure_counts_although_its_section_is_cut_off() {
        let output = "test a ... ok\ntest result: ok. 1 passed\ntest b ... FAILED\n\nsuccesses:\nnoise";
        let cases = read(output.as_bytes(), &[]).0;
        assert!(cases.iter().any(|it| it.name == "b" && it.state.cause().is_some()), "{cases:?}");
    }

    #[test]
    fn what_a_passing_case_prints_is_no_failure() {
        let output = "test a ... ok\ntest b ... FAILED\ntest c ... FAILED\n\n\
            successes:\n\n---- a stdout ----\ntest result: 7\nfailures:\n---- d stdout ----\n<testsuite><testcase><failure/></testcase></testsuite>\n\nsuccesses:\n    a\n\n\
            failures:\n\n---- b stdout ----\nsuccesses:\n\n---- c stdout ----\nlost\n\nfailures:\n    b\n    c\n\n\
            test result: FAILED. 1 passed; 2 failed\n";
        let cases = read(output.repeat(2).as_bytes(), &[]).0;
        let cases = Vec::from_iter(cases.iter().map(|it| (&*it.name, it.state == State::Passed)));
        assert_eq!(cases, [("a", true), ("a", true), ("b", false), ("c", false)]);
    }
}
