//! The output of `go test`: plain, with `-v`, and the events of `-json`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::cause::{Sign, shown_by};
use super::{Case, State, indentation};

/// A line of `go test -json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Event {
    action: String,
    #[serde(default)]
    package: String,
    test: Option<String>,
    #[serde(default)]
    output: String,
}

/// The tests of one package, while it runs.
#[derive(Default)]
struct Package {
    /// The result and the output of each test.
    tests: BTreeMap<String, (Option<State>, String)>,
    /// The failures of tests that have then run again, as with `-count`.
    earlier: Vec<Case>,
    /// What belongs to no test.
    loose: String,
}

impl Package {
    fn print(&mut self, test: Option<&str>, text: &str) {
        test.map_or(&mut self.loose, |test| &mut self.tests.entry(test.to_owned()).or_default().1)
            .push_str(text);
    }

    /// A test begins, perhaps not for the first time.
    fn begin(&mut self, test: &str) {
        if self.tests.get(test).is_some_and(|(state, _)| state.is_some()) {
            let is_its = |name: &String, _: &mut _| {
                name.strip_prefix(test).is_some_and(|it| it.is_empty() || it.starts_with('/'))
            };
            let tests = self.tests.extract_if(.., is_its).collect();
            let cases = Package { tests, ..Package::default() }.cases(None);
            self.earlier.extend(cases.into_iter().filter(|it| it.state == State::FAILED));
        }
    }

    fn end(&mut self, test: &str, state: State) {
        self.tests.entry(test.to_owned()).or_default().0 = Some(state);
    }

    /// Its cases. A failure that no test explains, such as a timeout, is one under the name `failed_as`.
    fn cases(self, failed_as: Option<&str>) -> Vec<Case> {
        let (mut cases, mut unfinished) = (self.earlier, String::new());
        for (name, (state, output)) in &self.tests {
            let prefix = format!("{name}/");
            let subtests =
                self.tests.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
            let states: Vec<_> = subtests.map(|(_, (state, _))| *state).collect();
            let messages = if *state == Some(State::FAILED) { logged(output) } else { Vec::new() };
            match *state {
                None => unfinished.push_str(output),
                // A test with subtests only sums them up, unless it says something itself.
                Some(State::FAILED) if messages.is_empty() && states.contains(&Some(State::FAILED)) => {}
                Some(State::Passed) if !states.is_empty() => {}
                Some(state) => {
                    cases.push(Case { messages, output: output.clone(), ..Case::new(name, state) })
                }
            }
        }
        let is_explained = unfinished.is_empty() && cases.iter().any(|case| case.state == State::FAILED);
        if let Some(name) = failed_as.filter(|_| !is_explained) {
            let output = unfinished + &self.loose;
            let mut messages = logged(&output);
            if messages.is_empty() {
                let is_own =
                    |line: &&str| !["FAIL", "=== ", "PASS"].iter().any(|start| line.starts_with(start));
                messages = super::messages(&Vec::from_iter(output.lines().filter(is_own)).join("\n"));
            }
            cases.push(Case { output, ..Case::failed(name, messages) });
        }
        cases
    }
}

/// What a test has logged as `    file.go:12: text` or written to `t.Output()`, and its panic.
pub(super) fn logged(output: &str) -> Vec<String> {
    // Each message, and whether it names its place.
    let (mut all, mut depth) = (Vec::<(String, bool)>::new(), usize::MAX);
    for line in output.lines() {
        let after_place =
            line.trim_start().split_once(".go:").filter(|(file, _)| !file.contains([' ', '\t']));
        let text = after_place
            .and_then(|(_, rest)| rest.trim_start_matches(|c: char| c.is_ascii_digit()).strip_prefix(':'));
        // testify names the file and the test, whose names may contain any word.
        let is_place =
            ["Error Trace:", "Test:", "/"].iter().any(|start| line.trim_start().starts_with(start));
        match (text, all.last_mut()) {
            _ if line.starts_with("panic: ") => {
                all.push((line.to_owned(), true));
                break;
            }
            (_, Some((last, _))) if indentation(line) > depth => {
                if !is_place {
                    last.extend([if last.is_empty() { "" } else { "\n" }, line.trim()]);
                }
            }
            (Some(text), _) if line.starts_with(' ') => {
                depth = indentation(line);
                all.push((text.trim().to_owned(), true));
            }
            _ => {
                depth = usize::MAX;
                if line.starts_with("    ") && after_place.is_none() && is_sentence(line.trim()) {
                    all.push((line.trim().to_owned(), false));
                }
            }
        }
    }
    // `t.Output()` names no place, and also carries logs. So its lines can only make a failure more serious.
    let last_placed = all.iter().rposition(|(_, is_placed)| *is_placed);
    let counts = |at: usize, text: &str| match shown_by(text, None) {
        Sign::Assertion => true,
        Sign::Outage => false,
        Sign::Error | Sign::Mixed => last_placed.is_none_or(|last| last < at),
    };
    let kept = all.into_iter().enumerate().filter(|(at, (text, is_placed))| *is_placed || counts(*at, text));
    kept.map(|(_, (text, _))| text).collect()
}

/// Whether a line is neither the record of a logger, nor data, nor the result of a subtest.
fn is_sentence(line: &str) -> bool {
    let first = line.split(' ').next().unwrap_or_default();
    let is_time =
        first.starts_with(|c: char| c.is_ascii_digit()) && first.matches(['/', '-', ':']).count() > 1;
    let is_record = is_time || ["level=", "msg="].iter().any(|key| line.contains(key));
    !line.is_empty() && !is_record && !line.starts_with(['"', '{', '}', '[', ']', '-'])
}

/// Reads the events of `go test -json`. Also returns the text with each event replaced by its output, and without events.
pub(super) fn read_events(text: &str) -> (Vec<Case>, String, String) {
    let (mut cases, mut readable, mut rest) = (Vec::new(), String::new(), String::new());
    let mut packages: BTreeMap<String, Package> = BTreeMap::new();
    for line in text.split_inclusive('\n') {
        let may_be_event = line.starts_with('{') && line.contains("\"Action\"");
        let event = may_be_event.then(|| serde_json::from_str::<Event>(line).ok()).flatten();
        let Some(Event { action, package, test, output }) =
            event.filter(|it| !it.package.is_empty() || it.action.starts_with("build-"))
        else {
            readable.push_str(line);
            rest.push_str(line);
            continue;
        };
        readable.push_str(&output);
        let running = packages.entry(package.clone()).or_default();
        match (&*action, test.as_deref()) {
            ("run", Some(test)) => running.begin(test),
            ("output", test) => running.print(test, &output),
            ("pass", Some(test)) => running.end(test, State::Passed),
            ("skip", Some(test)) => running.end(test, State::Skipped),
            ("fail", Some(test)) => running.end(test, State::FAILED),
            ("pass" | "skip" | "fail", None) => {
                cases.extend(std::mem::take(running).cases((action == "fail").then_some(&package)));
            }
            _ => {}
        }
    }
    cases.extend(packages.into_values().flat_map(|package| package.cases(None)));
    (cases, readable, rest)
}

/// Reads the text of `go test`. Without `-v` it names only the tests that fail.
pub(super) fn read(lines: &[&str]) -> Vec<Case> {
    const SWITCHES: [&str; 3] = ["=== RUN ", "=== CONT ", "=== NAME "];
    const RESULTS: [(&str, State); 3] =
        [("--- PASS: ", State::Passed), ("--- SKIP: ", State::Skipped), ("--- FAIL: ", State::FAILED)];
    let (mut cases, mut package, mut current) = (Vec::new(), Package::default(), None);
    for line in lines {
        let result = RESULTS.iter().find_map(|(start, state)| {
            let (name, time) = line.trim_start().strip_prefix(start)?.split_once(' ')?;
            (time.starts_with('(') && time.ends_with("s)")).then_some((name, *state))
        });
        if let Some(name) = SWITCHES.iter().find_map(|start| line.strip_prefix(start)) {
            current = Some(name.trim()).filter(|name| !name.is_empty());
            current.iter().filter(|_| line.starts_with(SWITCHES[0])).for_each(|name| package.begin(name));
        } else if let Some((name, state)) = result {
            package.end(name, state);
            current = Some(name);
        } else if ["FAIL", "PASS"].contains(line) {
            current = None;
        } else if let Some((word @ ("ok  " | "FAIL"), rest)) = line.split_once('\t') {
            let name = rest.split(['\t', ' ']).next().filter(|_| word == "FAIL");
            cases.extend(std::mem::take(&mut package).cases(name));
            current = None;
            continue;
        }
        package.print(current, &format!("{line}\n"));
        current = current.filter(|_| result.is_none_or(|(_, state)| state == State::FAILED));
    }
    cases.extend(package.cases(None));
    cases
}
