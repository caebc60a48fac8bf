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

/// The same for a traceback of Python that no reporter has seen. It does not tell a `finally` from an `except`, so the first error
/// may have been harmless. The classes of libraries have a module, and are as likely to be about the outage.
fn apart_in_python(case: &Case) -> Option<Vec<Case>> {
    let is_own_error = |message: &str| {
        let class = message.split_once(':').map_or(message, |(class, _)| class);
        let is_of_a_socket = ["OSError", "BlockingIOError", "Exception"].contains(&class);
        class.chars().all(char::is_alphanumeric) && !is_of_a_socket && shown_by(message, None) == Sign::Error
    };
    let is_replaced =
        |pair: &[String]| pair[1].starts_with("During handling of the above") && is_own_error(&pair[0]);
    let at = case.messages.windows(2).position(is_replaced)?;
    let failure = Case { messages: vec![case.messages[at].clone()], ..case.clone() };
    (Sign::of(case) == Sign::Outage)
        .then(|| apart(failure, Case::failed("", case.messages[at + 2..].to_vec())))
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

/// The same for a test in Go that has reported another error before the outage with which it ends.
fn apart_in_go(case: &Case) -> Option<Vec<Case>> {
    let is_outage = |message: &String| shown_by(message, None) == Sign::Outage;
    let error = case.errors.as_ref()?.iter().rfind(|it| !is_outage(it))?;
    let outages = Vec::from_iter(case.messages.iter().filter(|it| is_outage(it)).cloned());
    let failure = Case { messages: vec![error.clone()], ..case.clone() };
    (Sign::of(case) == Sign::Outage).then(|| apart(failure, Case::failed("", outages)))
}

/// Remembers what tests in Go have logged when they passed. Before Go 1.27 `t.Log` and `t.Fatal` look alike, and `t.Fail` always needs a log.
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
        let parts = |case: Case| {
            let parts = [apart_in_go, apart_in_java, apart_in_python].iter().find_map(|apart| apart(&case));
            parts.or_else(|| self.apart_by_usual_logs(&case)).unwrap_or(vec![case])
        };
        cases.into_iter().flat_map(parts).collect()
    }

    /// The message may still be a log, so this only turns an outage into a doubt. Only a verbose run shows the usual logs.
    fn apart_by_usual_logs(&self, case: &Case) -> Option<Vec<Case>> {
        let last = case.messages.iter().rposition(|it| shown_by(it, None) != Sign::Outage)?;
        let (message, outages) = (&case.messages[last], &case.messages[last + 1..]);
        let is_unusual = origins(&case.output)
            .any(|(text, origin)| Some(text) == message.lines().next() && !self.logs.contains(&origin));
        // A test that polls logs its misses, and then gives up.
        let has_waited = outages.first().is_some_and(|it| {
            is_about_waiting(&it.replace("i/o timeout", "").to_lowercase().replace("unavailable", ""))
        });
        let failure = Case { messages: vec![message.clone()], ..case.clone() };
        (Sign::of(case) == Sign::Outage && case.output.contains("=== RUN ") && is_unusual && !has_waited)
            .then(|| apart(failure, Case::failed("", outages.to_vec())))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{messages, read, with_reported};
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
    fn an_outage_in_a_script_of_python_hides_no_error_of_its_own() {
        let of = |first: &str| {
            let trace = "Traceback (most recent call last):\n  File \"a.py\", line 3, in <module>\n";
            let text = format!(
                "{trace}{first}\n\nDuring handling of the above exception, another exception occurred:\n\n\
                 {trace}ConnectionRefusedError: [Errno 111] Connection refused\n"
            );
            signs(CleanUps::default().separate(vec![Case::failed("", messages(&text))]))
        };
        for own in ["KeyError: 'order-7'", "Lost"] {
            assert_eq!(of(own), [(Sign::Error, true), (Sign::Outage, false)], "{own}");
        }
        for other in ["TimeoutError: timed out", "_queue.Empty", "OSError: [Errno 9] Bad file descriptor"] {
            assert_eq!(of(other), [(Sign::Outage, false)], "{other}");
        }
    }

    #[test]
    fn only_a_marked_error_of_go_counts_before_an_outage() {
        let (gone, outage) = ("    a_test.go:7: the order is gone\n", "    a_test.go:5: deadline exceeded\n");
        let of = |errors: &[&str], has_ended: bool| {
            let mark = |mark| json!({"mark": mark, "name": "TestKept", "time": 1, "errors": true});
            let errors = errors.iter().map(|error| json!({"name": "TestKept", "error": error}));
            let lines = [mark("start")].into_iter().chain(errors).chain(has_ended.then(|| mark("end")));
            let end = if has_ended { "--- FAIL: TestKept (1.00s)\n" } else { "" };
            let printed = read(format!("=== RUN   TestKept\n{gone}{outage}{end}").as_bytes(), b"").0;
            let cases = with_reported(&String::from_iter(lines.map(|it| format!("{it}\n"))), printed);
            signs(CleanUps::default().separate(cases))
        };
        assert_eq!(of(&[gone, outage], true), [(Sign::Error, true), (Sign::Outage, false)]);
        assert_eq!(of(&[outage], true), [(Sign::Outage, false)]);
        assert_eq!(of(&[gone], false), [(Sign::Error, true)], "it hangs or exits after its error");
    }

    #[test]
    fn a_later_pass_of_a_repeated_test_hides_no_failure() {
        let round =
            |said: &str, result: &str| format!("=== RUN   TestKept\n{said}--- {result}: TestKept (1.00s)\n");
        let text = round("    a_test.go:7: got 1, want 2\n", "FAIL") + &round("", "PASS");
        let states =
            Vec::from_iter(read(text.as_bytes(), b"").0.iter().map(|it| (it.state, it.messages.len())));
        assert_eq!(states, [(State::FAILED, 1), (State::Passed, 0)]);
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
