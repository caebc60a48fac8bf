//! A hunt for GitHub Actions: annotations and the job summary.

use super::{HuntReport, headline};
use crate::github::{markdown, message, property};
use crate::text::{counted, shorten};

/// Workflow commands: one error for each new finding and each doubt, and the warnings.
pub fn annotations(report: &HuntReport) -> String {
    let lines = report.new_findings().map(|finding| {
        format!(
            "::error title={}::{}\n",
            property(&finding.signature),
            message(&shorten(&finding.explanation, 400))
        )
    });
    let line = |start: &str, text: &str| format!("::{start}::{}\n", message(&shorten(text, 400)));
    let doubts = report.doubts.iter().map(|doubt| line("error title=inconclusive hunt", &doubt.reason));
    let warnings = report.warning_lines().into_iter().map(|warning| line("warning title=hunt", &warning));
    lines.chain(doubts).chain(warnings).collect()
}

/// The job summary: the result, and a table of the findings.
pub fn job_summary(report: &HuntReport) -> String {
    let mut text = format!("## {} in {}\n\n", headline(report).0, counted(report.runs(), "run"));
    for line in report.doubts.iter().map(|doubt| &doubt.reason).chain(&report.warning_lines()) {
        text += &format!("{}\n\n", markdown(&shorten(line, 1000)));
    }
    for result in &report.harms {
        text += &format!("The test: {}\n\n", markdown(&result.sentence()));
    }
    if report.failed > 0 {
        text += "| | signature | runs | explanation |\n| --- | --- | ---: | --- |\n";
    }
    for finding in report.findings.iter().filter(|finding| finding.runs > 0) {
        let status = if finding.known { "known" } else { "**new**" };
        let (signature, why) = (markdown(&finding.signature), markdown(&shorten(&finding.explanation, 300)));
        text += &format!("| {status} | {signature} | {} | {why} |\n", finding.runs);
    }
    text
}
