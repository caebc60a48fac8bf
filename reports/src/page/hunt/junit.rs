//! A hunt as JUnit XML: one case for each finding, and one for the hunt itself.

use std::fmt::Write as _;

use super::{HuntReport, commands};
use crate::text::{counted, inert, inert_lines};

/// Writes the document. A new finding is a failure, a known one is skipped, and an inconclusive hunt is an error.
pub fn junit(report: &HuntReport, folder: &str) -> String {
    let seen: Vec<_> = report.findings.iter().filter(|finding| finding.runs > 0).collect();
    let mut cases = String::new();
    for finding in &seen {
        let message = attribute(&format!("in {} of {}", finding.runs, counted(report.runs(), "run")));
        let text = [vec![finding.explanation.clone()], commands(finding, folder)].concat().join("\n");
        let (kind, text) = (attribute(&finding.kind), xml(&inert_lines(&text)));
        let body = match finding.known {
            true => format!("<skipped message=\"known; {message}\"/><system-out>{text}</system-out>"),
            false => format!("<failure type=\"{kind}\" message=\"{message}\">{text}</failure>"),
        };
        case(&mut cases, &finding.signature, &body);
    }
    let HuntReport { passed, failed, unknown, broke, seconds, .. } = report;
    let tally = format!("{passed} passed, {failed} failed, {unknown} unknown, {broke} broke");
    let doubts: Vec<String> = report.doubts.iter().map(|doubt| doubt.reason.clone()).collect();
    let error = match doubts.is_empty() {
        true => String::new(),
        false => format!("<error type=\"unknown\" message=\"{}\"/>", attribute(&doubts.join(". "))),
    };
    let output = xml(&inert_lines(&format!("{tally}\n{}", report.warning_lines().join("\n"))));
    let body = format!("{error}<system-out>{output}</system-out>");
    case(&mut cases, "runs", &body);
    let (tests, failures) = (seen.len() + 1, report.new_findings().count());
    let counts = format!(
        "tests=\"{tests}\" failures=\"{failures}\" errors=\"{}\"",
        u8::from(report.is_inconclusive())
    );
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"squall\" {counts}>\n  \
         <testsuite name=\"hunt\" {counts} skipped=\"{}\" time=\"{seconds:.1}\">\n{cases}  </testsuite>\n</testsuites>\n",
        seen.len() - failures
    )
}

fn case(out: &mut String, name: &str, body: &str) {
    let _ = writeln!(out, "    <testcase classname=\"hunt\" name=\"{}\">{body}</testcase>", attribute(name));
}

fn attribute(text: &str) -> String {
    xml(&inert(text))
}

fn xml(text: &str) -> String {
    // XML 1.0 does not allow these two characters, even escaped.
    crate::plot::escape(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}
