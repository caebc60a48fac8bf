//! The report of a hunt: `findings.json`, `index.html` and `junit.xml`.

mod assertions;
mod chart;
mod document;
mod evidence;
mod github;
mod harms;
mod junit;
mod notices;
mod opinion;
#[cfg(test)]
mod tests;
mod tried;
mod workers;

use maud::{DOCTYPE, Markup, html};

use super::{head, prose};
use crate::RunOutcome;
use crate::text::{count, counted, cut, inert, inert_lines, percent, seconds, shorten};
use chart::chart;

pub use document::{AssertionRuns, Finding, HuntReport, Problem, Sample, Shrinking, Yield};
pub use evidence::{Doubt, Evidence, Execution, PartRuns};
pub use github::{annotations, job_summary};
pub use harms::{Harm, HarmResult, Reaction, TriedTest};
pub use junit::junit;
pub use notices::{Notice, NoticeKind};
pub use opinion::SecondOpinion;
pub use tried::{Effort, Exposure, Tried};
pub use workers::{Verification, Worker, WorkerState};

/// Writes the page. `folder` is the hunt's folder, as the commands on the page name it.
pub fn page(report: &HuntReport, folder: &str) -> String {
    let (headline, tone) = headline(report);
    let targets = inert(&report.targets.iter().cloned().collect::<Vec<_>>().join(", "));
    let numbered = || report.findings.iter().zip(1..);
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            (head(&format!("{headline}: {targets}")))
            body class=(tone) {
                a.skip href="#main" { "Skip to the findings" }
                div.top {
                    p.eyebrow { "squall hunt · " (targets) }
                    div.verdict.(tone) {
                        h1 { b { (headline) } " in " (counted(report.runs(), "run")) }
                        @for doubt in &report.doubts { p.warned { (prose(&doubt.reason, false)) } }
                        @if report.running { p.soft { "Reload this page for news." } }
                        @if report.worker().is_some() { p.soft { "This is one worker's part. " code { "squall hunt --merge" } " gives the result of all." } }
                        @for warning in report.all_warnings() { p.soft { (prose(&warning, false)) } }
                        @if !report.notices.is_empty() {
                            p.soft { a href="#notices" { (counted(report.notices.len() as u64, "kind")) " of warning or error" } " came up in the runs." }
                        }
                        (harms::summary(report))
                        dl.meta {
                            div { dt { "provider" } dd { (inert(&report.provider)) } }
                            div { dt { "started" } dd { (inert(&report.started)) } }
                            @if let Some(shard) = &report.shard { div { dt { "shard" } dd { (inert(shard)) } } }
                            @if !report.merged.is_empty() {
                                div { dt { "merged from" } dd { (counted(report.merged.len() as u64, if report.workers.len() == report.merged.len() { "worker" } else { "hunt" })) } }
                            }
                        }
                    }
                    (tiles(report))
                }
                main id="main" {
                    @if !report.findings.is_empty() { (overview(report)) }
                    @for (finding, number) in numbered().filter(|(finding, _)| finding.runs > 0) {
                        (details(report, finding, number, folder))
                    }
                    @if !report.assertions.is_empty() { (assertions::section(report)) }
                    @if !report.notices.is_empty() { (notices::section(report)) }
                    @if !report.tried.roles.is_empty() { (tried::section(&report.tried)) }
                    (workers::section(report))
                    (progress(report))
                    @if !report.problems.is_empty() { (problems(report)) }
                }
                footer { p { "Written by squall " (env!("CARGO_PKG_VERSION")) ". A hunt without findings does not prove that there are no bugs." } }
            }
        }
    };
    page.into_string()
}

/// The commands that reproduce a finding.
pub fn commands(finding: &Finding, folder: &str) -> Vec<String> {
    let command =
        |verb: &str, path: &String| format!("squall {verb} {}", quoted(&format!("{folder}/{path}")));
    let replay = finding.run.iter().map(|run| command("replay", run));
    replay.chain(finding.smallest.iter().map(|file| command("run", file))).collect()
}

/// A path as one word of a shell command.
fn quoted(path: &str) -> String {
    let path = if path.starts_with('-') { format!("./{path}") } else { path.to_owned() };
    match path.chars().all(|c| c.is_ascii_alphanumeric() || "-_./=+,".contains(c)) {
        true => path,
        false => format!("'{}'", path.replace('\'', "'\\''")),
    }
}

/// A relative link in which no character has a special meaning.
pub(super) fn href(path: &str) -> String {
    let byte = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_./".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    format!("./{}", path.bytes().map(byte).collect::<String>())
}

/// The hunt's result in a few words, and the class that colours the page.
fn headline(report: &HuntReport) -> (String, &'static str) {
    match report.new_causes() {
        0 if report.is_inconclusive() => ("? Inconclusive".to_owned(), "unknown"),
        0 if report.failed > 0 => ("= Only known findings".to_owned(), "expected"),
        0 => ("✓ Nothing found".to_owned(), "valid"),
        new => (format!("✗ {}", counted(new, "new finding")), "invalid"),
    }
}

fn share(part: u64, report: &HuntReport) -> String {
    percent(part as f64 / report.runs().max(1) as f64)
}

fn tiles(report: &HuntReport) -> Markup {
    let known = report.findings.iter().filter(|finding| finding.known && finding.runs > 0).count();
    let undecided = report.unknown + report.broke;
    let per_minute = report.runs() as f64 / report.seconds.max(1.0) * 60.0;
    let tiles = [
        ("Findings", format!("{} new", report.new_causes()), format!("{known} known")),
        ("Runs", count(report.runs()), format!("{per_minute:.0} a minute; {} failed", count(report.failed))),
        (
            "Without a verdict",
            share(undecided, report),
            format!("{} unknown, {} broke", report.unknown, report.broke),
        ),
        ("Time", seconds(report.seconds), format!("{} of processor time", seconds(report.cpu_seconds))),
    ];
    html! { div.tiles { @for (label, figure, detail) in tiles {
        div.tile { p.label { (label) } p.figure { (figure) } p.detail { (detail) } }
    } } }
}

/// The number on the page of the finding of which this one is a further symptom.
fn cause_number(report: &HuntReport, finding: &Finding) -> Option<usize> {
    let cause = report.cause_of(finding)?;
    report.findings.iter().position(|it| it.signature == cause.signature).map(|place| place + 1)
}

fn status(report: &HuntReport, finding: &Finding) -> Markup {
    html! { @match (finding.runs, finding.known, cause_number(report, finding)) {
        (0, ..) if report.evidence.unretried.contains(&finding.signature) => span.chip.maybe { "not retried" },
        (0, ..) => span.chip.maybe { "not seen" },
        (_, true, _) => span.chip.expected { "known" },
        (_, false, Some(cause)) => span.chip.no { "symptom of " (cause) },
        (_, false, None) => span.chip.no { "new" },
    } }
}

fn overview(report: &HuntReport) -> Markup {
    html! { section id="findings" {
        h2 { "Findings" }
        p.soft { "Failing runs are grouped by signature, and apart if they need other faults. Symptoms that the same faults give count as one finding. Rates are those of this hunt, which avoids what it has already found." }
        div.scroll { table {
            thead { tr {
                th { "#" } th {} th { "signature" } th.right { "runs" } th.right { "rate" }
                th.right { "first in run" } th.right { "after" } th.right { "processor time" }
            } }
            tbody { @for (finding, number) in report.findings.iter().zip(1..) { tr {
                td.num { (number) }
                td { (status(report, finding)) }
                @if finding.runs == 0 {
                    td { code { (inert(&finding.signature)) } }
                    td.right.soft colspan="5" { "from an earlier hunt, first seen " (inert(&finding.first_seen)) }
                } @else {
                    td { a href=(format!("#finding-{number}")) { code { (inert(&finding.signature)) } }
                        @if let Some(opinion) = finding.real_kernel.as_ref().filter(|it| it.runs > 0) { br; span.soft { (opinion.sentence()) } }
                    }
                    td.right.num { (count(finding.runs)) }
                    td.right.num { (share(finding.runs, report)) }
                    td.right.num { (count(finding.first_after_runs)) }
                    td.right.num { (seconds(finding.first_after_seconds)) }
                    td.right.num { (seconds(finding.first_after_cpu_seconds)) }
                }
            } } }
        } }
    } }
}

fn details(report: &HuntReport, finding: &Finding, number: u32, folder: &str) -> Markup {
    let confirmation = match (finding.same, finding.repeated) {
        (Some(true), _) => "an identical second run".to_owned(),
        (_, 0) => "not repeated".to_owned(),
        (_, times) => format!("{} of {}", finding.confirmed, counted(times.into(), "repetition")),
    };
    let list = |items: Vec<String>| inert(&items.join(", "));
    let commands = commands(finding, folder);
    html! { section id=(format!("finding-{number}")) {
        @let signature = html! { code { (inert(&finding.signature)) } };
        @match &finding.story {
            Some(story) => { h2 { (number) ". " (prose(&story.title, false)) " " (status(report, finding)) } p.soft { "Signature: " (signature) } },
            None => h2 { (number) ". " (signature) " " (status(report, finding)) },
        }
        @if let Some(cause) = cause_number(report, finding) {
            p { "The faults of " a href=(format!("#finding-{cause}")) { "finding " (cause) } " give this symptom too, and both need the same kinds of fault." }
        }
        @if let Some(opinion) = &finding.real_kernel { p { b { "Second opinion: " } (prose(&opinion.sentence(), false)) "." } }
        @if let Some(verification) = &finding.verification { p { b { "Repetition: " } (prose(&verification.sentence(), false)) "." } }
        @match (&finding.story, &finding.run) {
            (Some(story), Some(run)) => (super::story::told(story, &format!("{run}/"))),
            _ => pre { (inert_lines(&cut(&finding.explanation, 2000))) },
        }
        dl.meta {
            div { dt { "confirmed by" } dd { (confirmation) } }
            div { dt { "first seen" } dd { (inert(&finding.first_seen)) } }
            div { dt { "first seed" } dd { (finding.first_seed) } }
            @if !finding.common_faults.is_empty() {
                div { dt { "faults in all its runs" } dd { (list(finding.common_faults.iter().cloned().collect())) } }
            }
            @if let Some((failed, runs)) = finding.nearby {
                div { dt { "nearby runs that fail" } dd { (failed) " of " (runs) } }
            }
            @if !finding.also.is_empty() { div { dt { "with" } dd { (list(finding.also.clone())) } } }
        }
        @if !finding.failpoints.is_empty() {
            h3 { "Last failpoints of the run" }
            ul { @for text in &finding.failpoints { li { (prose(text, false)) } } }
        }
        @if let Some(run) = &finding.run {
            h3 { "Reproduce" }
            pre { (inert_lines(&commands.join("\n"))) }
            p {
                a href=(href(&format!("{run}/report.html"))) { "Report of the run" }
                @if let Some(file) = &finding.smallest { " · " a href=(href(file)) { "Smallest campaign" } }
                @if finding.shrinking == Shrinking::NotReproduced {
                    span.soft { " · Shrinking found no smaller campaign in its time; " code { "squall shrink" } " can try for longer." }
                }
            }
        }
        @if !finding.choices.is_empty() { details {
            summary { "Settings that were drawn for the first run" }
            pre { @for (name, value) in &finding.choices { (inert(name)) ": " (inert(value)) "\n" } }
        } }
    } }
}

fn progress(report: &HuntReport) -> Markup {
    html! { section id="progress" {
        h2 { "Progress" }
        (chart(report, "Runs", "numbered marks are findings", |sample| sample.runs))
        @if report.progress.iter().any(|sample| sample.features > 0) {
            (chart(report, "Features", "distinct log messages, cluster states and call sites; a flat line means that runs show nothing new", |sample| sample.features))
        }
        @if report.strategies.len() > 1 {
            h3 { "How runs were chosen" }
            div.scroll { table {
                thead { tr { th { "strategy" } th.right { "runs" } th.right { "failed" } th.right { "new features" } th.right { "first findings" } } }
                tbody { @for (name, got) in &report.strategies { tr {
                    td { (inert(name)) }
                    @for figure in [got.runs, got.failed, got.features, got.findings] { td.right.num { (count(figure)) } }
                } } }
            } }
        }
    } }
}

fn problems(report: &HuntReport) -> Markup {
    html! { section id="problems" {
        h2 { "Runs without a verdict" }
        p.soft { "These runs say nothing about the target." }
        div.scroll { table {
            thead { tr { th {} th.right { "runs" } th { "reason of the first" } th.right { "seed" } } }
            tbody { @for problem in &report.problems { tr {
                td { span.chip.maybe { @if problem.outcome == RunOutcome::Error { "broke" } @else { "unknown" } } }
                td.right.num { (count(problem.runs)) }
                td { (inert(&shorten(&problem.reason, 1000))) }
                td.right.num { @match &problem.run {
                    Some(run) => a href=(href(run)) { (problem.first_seed) },
                    None => (problem.first_seed),
                } }
            } } }
        } }
    } }
}
