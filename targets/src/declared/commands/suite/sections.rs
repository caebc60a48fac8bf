//! Runners that print a line for each test and a section for each failure: Jest, Vitest, Mocha, the reporter `spec` of
//! Node.js, Python's unittest and `cargo test`.

use super::message::one_message;
use super::{Case, State, cargo, messages};

/// How one runner's output looks. Lines are given without their indentation.
struct Runner {
    /// Whether this line is in its summary. Without one, its marks could be those of any program.
    sums_up: fn(&str) -> bool,
    /// Whether sections begin only after the summary.
    has_failures_last: bool,
    /// The name of the failure whose section begins with this line.
    heading: fn(&str) -> Option<&str>,
    /// The beginnings of the other lines that end a section.
    endings: &'static [&'static str],
    messages: fn(&str) -> Vec<String>,
}

fn after_number(line: &str) -> Option<&str> {
    Some(line.trim_start_matches(|c: char| c.is_ascii_digit())).filter(|rest| rest.len() < line.len())
}

/// How the summaries of two runners begin. Vitest prints its failures to the other stream.
const JEST: &str = "Test Suites: ";
const VITEST: &str = "Test Files ";

const RUNNERS: [Runner; 6] = [
    Runner {
        sums_up: |line| line.starts_with(JEST),
        has_failures_last: false,
        heading: |line| line.strip_prefix("● ").filter(|name| *name != "Console"),
        endings: &["Test Suites: ", "PASS ", "FAIL ", "● Console", "Summary of all failing tests"],
        messages: one_message,
    },
    Runner {
        sums_up: |line| line.starts_with(VITEST),
        has_failures_last: false,
        heading: |line| line.strip_prefix("FAIL  "),
        endings: &["Test Files ", "⎯⎯"],
        messages: one_message,
    },
    Runner {
        sums_up: |line| after_number(line).is_some_and(|rest| rest.starts_with(" passing (")),
        has_failures_last: true,
        heading: |line| after_number(line)?.strip_prefix(") "),
        endings: &["npm "],
        messages: one_message,
    },
    Runner {
        sums_up: |line| line.starts_with("ℹ duration_ms "),
        has_failures_last: true,
        heading: |line| line.strip_prefix("✖ ").filter(|name| *name != "failing tests:"),
        endings: &["test at ", "npm "],
        messages: one_message,
    },
    Runner {
        sums_up: |line| {
            line.strip_prefix("Ran ").and_then(after_number).is_some_and(|it| it.starts_with(" test"))
        },
        has_failures_last: false,
        heading: |line| {
            line.strip_prefix("FAIL: ").or(line.strip_prefix("ERROR: ")).filter(|it| it.contains(" ("))
        },
        endings: &["Ran ", "=========="],
        messages,
    },
    Runner {
        sums_up: |line| line.starts_with("test result: "),
        has_failures_last: false,
        heading: cargo::heading,
        endings: &["failures:", "test result: "],
        messages: cargo::panics,
    },
];

/// A name without a duration such as `(3 ms)` or `12ms` after it.
fn without_duration(name: &str) -> &str {
    let rest = name.trim_end_matches(')').strip_suffix('s').map(|it| it.trim_end_matches('m').trim_end());
    let before = rest.map(|it| it.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'));
    before
        .filter(|before| Some(*before) != rest)
        .and_then(|it| it.strip_suffix(" (").or(it.strip_suffix(' ')))
        .unwrap_or(name)
}

/// The case of a line that says that a test has passed or was skipped.
fn marked(line: &str) -> Option<Case> {
    if let Some(name) = line.strip_suffix(" # EXPECTED FAILURE").and_then(|it| it.strip_prefix("✔ ")) {
        return Some(Case::new(without_duration(name), State::Skipped));
    }
    let line = line.strip_suffix(" # SKIP").unwrap_or(line);
    let after = |marks: &[&str]| marks.iter().find_map(|mark| line.strip_prefix(mark)).map(without_duration);
    let (before, result) = line.rsplit_once(" ... ").unwrap_or_default();
    let named = Some(before.strip_prefix("test ").unwrap_or(before));
    let passed = after(&["✔ ", "✓ "]).or(named.filter(|_| result == "ok"));
    let is_skipped = result.starts_with("skipped") || result.starts_with("ignored");
    let skipped = after(&["﹣ ", "○ skipped ", "↓ "]).or(named.filter(|_| is_skipped));
    passed.map(|name| Case::new(name, State::Passed)).or(skipped.map(|name| Case::new(name, State::Skipped)))
}

impl Runner {
    fn failures(&self, lines: &[&str]) -> Vec<Case> {
        let mut cases: Vec<Case> = Vec::new();
        let mut rest = lines;
        while let [line, after @ ..] = rest {
            rest = after;
            let Some(heading) = (self.heading)(line.trim_start()) else { continue };
            let ends = |line: &&str| {
                let line = line.trim_start();
                (self.heading)(line).is_some() || self.endings.iter().any(|ending| line.starts_with(ending))
            };
            let mut body;
            (body, rest) = rest.split_at(rest.iter().position(ends).unwrap_or(rest.len()));
            let mut name = without_duration(heading).to_owned();
            // Mocha has a line for each level of the name, and a colon after the last.
            if after_number(line.trim_start()).is_some() {
                while let ([next, more @ ..], false) = (body, name.ends_with(':')) {
                    (name, body) = (next.trim().to_owned(), more);
                }
                name.pop();
            }
            let output = body.join("\n");
            // Jest repeats its failures at the end, and adds a section for the assertions that an error has prevented.
            let is_count = ["expect.assertions(", "expect.hasAssertions("]
                .iter()
                .any(|it| output.trim().starts_with(it));
            if !cases
                .iter()
                .any(|case| case.name == name && (is_count || case.output.trim() == output.trim()))
            {
                cases.push(Case { output: output.clone(), ..Case::failed(&name, (self.messages)(&output)) });
            }
        }
        cases
    }
}

/// A failure of unittest, `cargo test` or `pytest -v` whose message would only have followed at the end.
fn unexplained(line: &str) -> Option<Case> {
    let name = [" ... FAIL", " ... FAILED"].iter().find_map(|end| line.strip_suffix(end));
    let name = name.or(line.split_once(" FAILED ").map(|it| it.0).filter(|it| it.contains(".py::")))?;
    let message = "its runner ended before it said what was wrong".to_owned();
    Some(Case::failed(name.strip_prefix("test ").unwrap_or(name), vec![message]))
}

pub(super) fn read(lines: &[&str], other: &str) -> Vec<Case> {
    let summary = |runner: &Runner| {
        let sums_up = |line: &str| (runner.sums_up)(line.trim_start());
        let is_elsewhere = || (runner.sums_up)(VITEST) && other.lines().any(sums_up);
        lines.iter().copied().position(sums_up).or_else(|| is_elsewhere().then_some(0))
    };
    let present: Vec<_> = RUNNERS.iter().filter_map(|runner| Some((runner, summary(runner)?))).collect();
    if present.is_empty() {
        let is_explained = lines.iter().any(|line| line.contains("= FAILURES ="));
        return lines.iter().filter(|_| !is_explained).filter_map(|line| unexplained(line)).collect();
    }
    let mut cases: Vec<Case> = lines.iter().filter_map(|line| marked(line.trim())).collect();
    for (runner, at) in present {
        // Jest marks its warnings like failures, but prints them before any file that has failed.
        let first = match (runner.sums_up)(JEST) {
            true => {
                lines.iter().position(|line| line.trim_start().starts_with("FAIL ")).unwrap_or(lines.len())
            }
            false if runner.has_failures_last => at,
            false => 0,
        };
        cases.extend(runner.failures(&lines[first..]));
    }
    // Cargo runs several programs, and the output of the last may have been cut off before its failures.
    let last = lines.iter().rposition(|line| cargo::is_summary(line)).map_or(&[][..], |at| &lines[at..]);
    let unfinished =
        Vec::from_iter(last.iter().filter(|it| it.starts_with("test ")).filter_map(|it| unexplained(it)));
    for case in unfinished {
        if !cases.iter().any(|it| it.name == case.name && it.state.cause().is_some()) {
            cases.push(case);
        }
    }
    cases
}
