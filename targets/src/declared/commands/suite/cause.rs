//! What a failure says of itself, and what the description says of it.
//!
//! Whatever has signs of both an assertion and an outage, or of neither, proves nothing by its words.

use std::ops::Range;

use regex_lite::Regex;
use squall_cluster::Exit;

use super::Case;
use crate::declared::commands::settings::{TestOf, Violations};

/// Why a test has failed. Of several failures, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::declared::commands) enum Cause {
    /// It got no answer, which a fault may cause.
    Outage,
    /// The description's `violations` do not have its exit code.
    Excused,
    Unclear,
    WrongAnswer,
}

/// The kind of a failure, by the class of its exception or else by its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::declared::commands) enum Sign {
    Assertion,
    /// An error of a connection, a timeout, or the status of a gateway.
    Outage,
    /// Any other error.
    Error,
    /// An assertion that may be about an outage, or an error that may be about a wrong answer.
    Mixed,
}

impl Sign {
    /// An outage must be the last message, because a test may log one and go on.
    pub fn of(case: &Case) -> Sign {
        let shown = Vec::from_iter(case.messages.iter().map(|message| shown_by(message, case.is_assertion)));
        let has = |sign| shown.contains(&sign);
        if has(Sign::Assertion) {
            if has(Sign::Outage) || case.is_assertion.is_some() && has(Sign::Mixed) {
                Sign::Mixed
            } else {
                Sign::Assertion
            }
        } else if has(Sign::Mixed) {
            Sign::Mixed
        } else {
            match shown.last() {
                Some(Sign::Error) if let Some(sign) = super::cargo::sign(case) => sign,
                last => last.copied().unwrap_or(Sign::Error),
            }
        }
    }

    /// As [`Sign::of`], but it passes over earlier lines that only sound suspicious, such as “looking for missing rows”.
    pub fn ends_in_outage(case: &Case) -> bool {
        let mut shown = case.messages.iter().map(|message| shown_by(message, case.is_assertion));
        shown.next_back() == Some(Sign::Outage) && shown.all(|it| it != Sign::Assertion)
    }

    /// The cause of such a failure if nothing else is known.
    pub fn cause(self) -> Cause {
        match self {
            Sign::Assertion => Cause::WrongAnswer,
            Sign::Outage => Cause::Outage,
            Sign::Error | Sign::Mixed => Cause::Unclear,
        }
    }
}

/// How assertion libraries word a failure. All lists are in lower case.
const ASSERTIONS: &str = "assertionerror|assertionfailederror|err_assertion|comparisonfailure|assertion failed|\
    assertion `|expect(|not equal|should be true|should be false|did not raise|failed asserting that";
/// An assertion that a call succeeds says no more than the error that it quotes.
const ABOUT_ERRORS: &str = "unexpected error|unexpected exception|unwanted exception|unwanted rejection|want nil|\
    want <nil>|expected nil|no error|wanterr|rejected instead of resolved|not to have occurred|not.tothrow|operator: error";
const NO_CONNECTION: &str = "connection refused|connection reset|connection closed|connection is closed|\
    connection was closed|connection lost|connection aborted|connection error|connection terminated|connection failed|\
    connectionerror|connecterror|connectexception|connectionexception|socketexception|unknownhostexception|\
    connectionrefused|connectionreset|closed the connection|lost connection|bad connection|closed network connection|\
    terminating connection|could not connect|couldn't connect|cannot connect|can't connect|unable to connect|\
    failed to connect|error connecting|not connected|disconnected|\
    broken pipe|brokenpipe|no route to host|is unreachable|socket hang up|\
    socket closed|other side closed|fetch failed|empty reply from server|recv failure|incompleteread|unexpected eof|: eof|\
    no such host|name resolution|name or service not known|could not resolve host|service unavailable|bad gateway|\
    code = unavailable|statuscode.unavailable|server has gone away|is starting up|is shutting down|in recovery mode|\
    not yet accepting connections|loading the dataset in memory|clusterdown|no leader|leader changed|\
    conn closed|invalid connection|connection already closed|link failure|an i/o error occurred while sending|\
    maxretriesperrequest|max retries per request|max retries exceeded";
/// These count only as whole words: `InvoiceNotFound` contains one.
const ERROR_CODES: [&str; 12] = [
    "eof",
    "eoferror",
    "eofexception",
    "econnrefused",
    "econnreset",
    "econnaborted",
    "epipe",
    "etimedout",
    "ehostunreach",
    "enetunreach",
    "enotfound",
    "eai_again",
];
const NO_ANSWER: &str = "timed out|timeouterror|timeoutexception|timeoutexpired|timeoutfailure|timelimitexceeded|\
    i/o timeout|timeout exceeded|timeout expired|timeout of |timeout reading|timeout waiting|timeout >|connecttimeout|\
    pooltimeout|read timeout|\
    readtimeout|gateway timeout|gateway time-out|deadline exceeded|deadline_exceeded|cancelledbyparent";
/// An assertion about time may fail because a fault has delayed the answer.
const WAITING: &str = "timeout|deadline|monotonic|time.time|function time>|date.now|instant::now|elapsed|never|within|eventually|\
    waited|waiting for|in time|not ready|too long|too slow|unavailable";
/// What a test's own words for a wrong answer often contain, and so do some harmless errors.
const SUSPICIOUS: &str = "twice|duplicate|mismatch|wrong|inconsisten|corrupt|violat|missing|stale";
/// The HTTP statuses of a server that cannot reach what is behind it.
const GATEWAY_STATUSES: [&str; 3] = ["502", "503", "504"];

/// Whether each message of a failure has such a status, as `<Response [502]>.ok` does.
pub(in crate::declared::commands) fn names_gateway_status(case: &Case) -> bool {
    let names =
        |it: &String| it.split(|c: char| !c.is_alphanumeric()).any(|word| GATEWAY_STATUSES.contains(&word));
    !case.messages.is_empty() && case.messages.iter().all(names)
}

/// Whether a message of this case has a number that may be a status 4xx.
pub(in crate::declared::commands) fn names_refusal(case: &Case) -> bool {
    let mut words = case.messages.iter().flat_map(|it| it.split(|c: char| !c.is_alphanumeric()));
    words.any(|word| matches!(word.parse(), Ok(400_u16..=451)))
}

pub(super) fn is_about_waiting(message: &str) -> bool {
    let text = message.to_lowercase();
    NO_ANSWER.split('|').chain(WAITING.split('|')).any(|phrase| text.contains(phrase))
}

/// Whether a comparison has got the error of a connection, where it expected a value or another error.
fn has_got_outage(text: &str) -> bool {
    let got = text.rsplit_once(", got ").or(text.rsplit_once(" but got ")).map(|(_, got)| got);
    let got = got
        .filter(|it| !it.starts_with(|c: char| c.is_numeric() || "[{".contains(c)) && !it.contains("got "));
    got.is_some_and(|got| shown_by(got, None) == Sign::Outage)
}

/// `by_class` says whether it is an assertion, if that is known.
pub(super) fn shown_by(message: &str, by_class: Option<bool>) -> Sign {
    // pytest prints the objects in an assertion, and a client shows its settings.
    let text = message.to_lowercase().replace("timeout=", "=");
    let has = |phrases: &str| phrases.split('|').any(|phrase| text.contains(phrase));
    let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    let has_word = |wanted: &[&str]| words.iter().any(|word| wanted.contains(word));
    let compares = has_word(&["want", "wanted"])
        || has_word(&["expected"]) && has_word(&["got", "but", "actual", "received"]);
    let sounds_like_one = has(ASSERTIONS) || text.starts_with("assert ") || compares;
    let is_assertion = by_class.unwrap_or(sounds_like_one) && !has(ABOUT_ERRORS) && !has_got_outage(&text);
    let is_http = has("status|response|http|url returned error");
    let is_outage = has(NO_CONNECTION) || has(NO_ANSWER) || has_word(&ERROR_CODES);
    let is_gateway = has_word(&GATEWAY_STATUSES);
    let may_be_status =
        (is_gateway || has_word(&["500"])) && (is_http || has_word(&["200", "201", "202", "204"]));
    match is_assertion {
        _ if is_gateway && is_http && (!is_assertion || has_word(&["200", "201", "202", "204"])) => {
            Sign::Outage
        }
        true if is_outage || may_be_status || has(WAITING) => Sign::Mixed,
        true => Sign::Assertion,
        false if has(SUSPICIOUS) => Sign::Mixed,
        false if is_outage => Sign::Outage,
        false => Sign::Error,
    }
}

/// What a description says about failures.
#[derive(Debug)]
pub(in crate::declared::commands) struct Rules {
    wrong_answer: Vec<Regex>,
    outage: Vec<Regex>,
    violations: Option<Violations>,
}

impl Rules {
    pub fn of(test: &TestOf) -> Rules {
        // Decoding has refused invalid patterns.
        let compiled = |patterns: &[String]| patterns.iter().filter_map(|it| Regex::new(it).ok()).collect();
        let violations = test.violations.clone().or(test.has_templates().then_some(Violations::Any));
        Rules { wrong_answer: compiled(&test.wrong_answer), outage: compiled(&test.outage), violations }
    }

    /// Whether a line matches the description's `wrong_answer`.
    pub fn names_wrong_answer(&self, output: &str) -> bool {
        output.lines().any(|line| self.wrong_answer.iter().any(|it| it.is_match(line)))
    }

    /// The parts of a line that `wrong_answer` matches.
    pub fn wrong_answers<'a>(&'a self, line: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
        self.wrong_answer.iter().flat_map(|it| it.find_iter(line)).map(|it| it.range())
    }

    /// Whether exit codes decide, instead of messages.
    pub fn has_exit_codes(&self) -> bool {
        self.violations.is_some()
    }

    /// Whether a message can make a failure a violation.
    pub fn may_convict_by_message(&self) -> bool {
        !self.has_exit_codes() || !self.wrong_answer.is_empty()
    }

    /// Whether `violations` lists single exit codes.
    pub fn lists_codes(&self) -> bool {
        matches!(self.violations, Some(Violations::Codes(_)))
    }

    /// The cause of a failure with these messages, if the description decides it. `exit` is that of its command, unless that has timed out.
    pub fn cause(&self, messages: &[String], exit: Option<Exit>) -> Option<Cause> {
        let matches = |patterns: &[Regex], message: &String| patterns.iter().any(|it| it.is_match(message));
        let is_listed = |codes: &[i32]| matches!(exit, Some(Exit::Code(code)) if codes.contains(&code));
        let rest: Vec<String> = messages.iter().filter(|it| !matches(&self.outage, it)).cloned().collect();
        Some(match &self.violations {
            _ if messages.iter().any(|message| matches(&self.wrong_answer, message)) => Cause::WrongAnswer,
            Some(Violations::Codes(codes)) if is_listed(codes) => Cause::WrongAnswer,
            // The pattern explains the messages that it matches, and not an assertion beside them.
            _ if rest.len() < messages.len() => match Sign::of(&Case::failed("", rest)) {
                Sign::Assertion => Cause::Unclear,
                _ => Cause::Outage,
            },
            Some(Violations::Any) if exit.is_some() => Cause::WrongAnswer,
            Some(_) => Cause::Excused,
            None => return None,
        })
    }
}
