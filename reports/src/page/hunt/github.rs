//! A hunt for GitHub Actions: annotations and the job summary.

use super::{HuntReport, headline};
use crate::github::{markdown, message, property};
use crate::text::{counted, shorten};

/// Workflow commands: one error for each new finding.
pub fn annotations(report: &HuntReport) -> String {
    let lines = report.new_findings().map(|finding| {
        format!(
            "::error title={}::{}\n",
            property(&finding.signature),
            message(&shorten(&finding.explanation, 400))
        )
    });
    lines.collect()
}

/// The job summary: the result, and a table of the findings.
pub fn job_summary(report: &HuntReport) -> String {
    let mut text = format!("## {} in {}\n\n", headline(report).0, counted(report.runs(), "run"));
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
