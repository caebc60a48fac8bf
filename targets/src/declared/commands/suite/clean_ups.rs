//! Separates the failure of a test from the later error of its clean-up. Together they would look like an outage.

use std::collections::BTreeSet;

use super::cause::{is_about_waiting, shown_by};
use super::{Case, Sign, State};

/// How many origins of Go's logs are remembered.
const LOGS_MAX: usize = 10_000;

/// A case for each. A failure that is an outage itself stays one with its clean-up.
pub(super) fn apart(failure: Case, clean_up: Case) -> Vec<Case> {
    if Sign::of(&failure) == Sign::Outage {
        let is_assertion = failure.is_assertion.max(clean_up.is_assertion);
        return vec![Case {
            messages: [clean_up.messages, failure.messages].concat(),
            is_assertion,
            ..failure
        }];
    }
    let clean_up = Case {
        name: format!("{} (teardown)", failure.name),
        span: failure.span.clone(),
        output: failure.output.clone(),
        ..clean_up
    };
    vec![Case { was_replaced: true, ..failure }, clean_up]
}

/// The same for the errors that Java prints as suppressed, if they make the whole an outage.
fn apart_in_java(case: &Case) -> Option<Vec<Case>> {
    let (mut own, mut suppressed) = (Vec::new(), Vec::new());
    for message in &case.messages {
        let Some((before, after)) = message.split_once("\tSuppressed: ") else {
            own.push(message.clone());
            continue;
        };
        // The causes of a suppressed error are indented, and those of the failure are not.
        let (error, causes) = after.split_once("\nCaused by: ").unwrap_or((after, ""));
        own.push(format!("{before}{causes}").trim_end().to_owned());
        suppressed.push(error.to_owned());
    }
    let clean_up = Case::failed("", suppressed);
    (Sign::of(&clean_up) == Sign::Outage).then(|| apart(Case { messages: own, ..case.clone() }, clean_up))
}

/// The first line of each message of a test in Go, and what tells it from others: its place and its first word. All
/// messages of a helper have the place of its caller.
fn origins(output: &str) -> impl Iterator<Item = (&str, String)> {
    let parts = output.lines().filter_map(|line| line.trim().split_once(": "));
    parts.filter(|(place, _)| place.contains(".go:") && !place.contains(' ')).map(|(place, text)| {
        let word = text.split(' ').next().filter(|it| it.chars().all(char::is_alphabetic));
        (text, format!("{place} {}", word.unwrap_or_default()))
    })
}

/// Remembers what tests in Go have logged when they passed, because Go prints `t.Log` and `t.Fatal` alike.
#[derive(Debug, Default)]
pub(in crate::declared::commands) struct CleanUps {
    logs: BTreeSet<String>,
}

impl CleanUps {
    /// The cases, with one more for each clean-up whose outage is part of another failure's text.
    pub fn separate(&mut self, cases: Vec<Case>) -> Vec<Case> {
        for case in cases.iter().filter(|it| it.state == State::Passed) {
            let room = LOGS_MAX.saturating_sub(self.logs.len());
            self.logs.extend(origins(&case.output).map(|(_, origin)| origin).take(room));
        }
        let parts =
            |case: Case| apart_in_java(&case).or_else(|| self.apart_in_go(&case)).unwrap_or(vec![case]);
        cases.into_iter().flat_map(parts).collect()
    }

    /// The message may still be a log, so this only turns an outage into a doubt. Only a verbose run shows the usual logs.
    fn apart_in_go(&self, case: &Case) -> Option<Vec<Case>> {
        let last = case.messages.iter().rposition(|it| shown_by(it, None) != Sign::Outage)?;
        let (message, outages) = (&case.messages[last], &case.messages[last + 1..]);
        let is_unusual = origins(&case.output)
            .any(|(text, origin)| Some(text) == message.lines().next() && !self.logs.contains(&origin));
        // A test that polls logs its misses, and then gives up.
        let has_waited = outages.first().is_some_and(|it| is_about_waiting(&it.replace("i/o timeout", "")));
        let failure = Case { messages: vec![message.clone()], ..case.clone() };
        (Sign::of(case) == Sign::Outage && case.output.contains("=== RUN ") && is_unusual && !has_waited)
            .then(|| apart(failure, Case::failed("", outages.to_vec())))
    }
}

#[cfg(test)]
mod tests {
    use super::super::{messages, read};
    use super::*;

    fn signs(cases: Vec<Case>) -> Vec<(Sign, bool)> {
        cases.iter().map(|it| (Sign::of(it), it.was_replaced)).collect()
    }

    #[test]
    fn a_suppressed_outage_of_java_hides_no_other_error() {
        let of = |text| signs(CleanUps::default().separate(vec![Case::failed("", messages(text))]));
        let suppressed = "\n\tat A.b(A.java:1)\n\tSuppressed: java.net.SocketException: Broken pipe\n";
        let (bug, wrapped) = (
            format!("java.lang.NullPointerException{suppressed}"),
            format!("java.lang.RuntimeException{suppressed}Caused by: java.net.ConnectException"),
        );
        assert_eq!(of(&bug), [(Sign::Error, true), (Sign::Outage, false)]);
        assert_eq!(of(&wrapped), [(Sign::Outage, false)]);
    }

    #[test]
    fn a_message_of_go_before_an_outage_counts_unless_passing_tests_log_there() {
        let mut clean_ups = CleanUps::default();
        let mut of = |lines: &str, result: &str| {
            let text = format!("=== RUN   TestKept\n{lines}--- {result}: TestKept (1.00s)\n");
            signs(clean_ups.separate(read(text.as_bytes(), b"").0))
        };
        let [log, gone, outage, miss, timeout] = [
            "7: ordered abc",
            "7: the order is gone",
            "5: redis: EOF",
            "8: done is 0, want 1",
            "9: timed out waiting for the job",
        ]
        .map(|it| format!("    a_test.go:{it}\n"));
        of(&log.replace("abc", "def"), "PASS");
        let both = [(Sign::Error, true), (Sign::Outage, false)];
        assert_eq!(of(&format!("{log}{outage}"), "FAIL"), [(Sign::Outage, false)]);
        assert_eq!(of(&format!("{log}{gone}{outage}"), "FAIL"), both);
        assert_eq!(of(&format!("{outage}{gone}{outage}"), "FAIL"), both);
        assert_eq!(of(&format!("{gone}{timeout}"), "FAIL"), [(Sign::Outage, false)]);
        assert_eq!(of(&format!("{miss}{outage}"), "FAIL"), [(Sign::Mixed, false)]);
    }
}
