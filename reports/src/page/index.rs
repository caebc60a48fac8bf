//! A campaign's `index.html`: every run in a matrix, what was found by signature, and a list to search.

use std::collections::BTreeMap;

use maud::{DOCTYPE, Markup, PreEscaped, html};
use squall_checkers::Valid;

use super::past::{Past, state, trends, unseen};
use super::{head, prose};
use crate::fold::tally;
use crate::plain::found;
use crate::text::{count, counted, inert, percent, seconds, shorten};
use crate::{Document, RunOutcome, RunResult};

const SCRIPT: &str = concat!("(() => {", include_str!("script/index.js"), "})();");
/// Characters of a reason in the list of runs.
const REASON: usize = 220;

/// Writes the page. `links` leads from the page's folder to each run's report, in the order of the runs; `past`
/// is what earlier nights say.
pub fn index(name: &str, document: &Document, links: &[Option<String>], past: &Past) -> String {
    let runs: Vec<Linked<'_>> = document
        .runs
        .iter()
        .enumerate()
        .map(|(i, run)| Linked { run, href: links.get(i).cloned().flatten().map(|path| href(&path)) })
        .collect();
    let (word, tone) = headline(document);
    let operations: u64 = document.runs.iter().map(|r| r.operations.total()).sum();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            (head(&format!("{word}: {}", inert(name))))
            body class=(tone) {
                a.skip href="#main" { "Skip to the runs" }
                div.top {
                    p.eyebrow { "squall campaign · " (inert(name)) }
                    div.verdict.(tone) {
                        h1 { b { (word) ":" } " " (how_many(document)) }
                        (first_failed(&runs))
                        p.soft { (tally(&document.runs)) "; " (counted(operations, "operation")) }
                    }
                }
                main id="main" {
                    (matrix(&runs))
                    (signatures(&runs, past))
                    (unseen(past))
                    (list(&runs))
                    (trends(past))
                }
                footer { p { "Written by squall " (env!("CARGO_PKG_VERSION")) ". “Valid” means that no violation was found in the recorded operations." } }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string()
}

/// The campaign in a word, by the worst of its runs, and the class that colours the page.
fn headline(document: &Document) -> (&'static str, &'static str) {
    let any = |outcome| document.runs.iter().any(|r| r.outcome == outcome);
    match document.valid {
        Valid::No if any(RunOutcome::Fail) => ("✗ Invalid", "invalid"),
        _ if any(RunOutcome::Fail) => ("✗ Failed", "invalid"),
        _ if any(RunOutcome::Error) => ("! Broke", "unknown"),
        _ if any(RunOutcome::Unknown) || document.runs.is_empty() => ("? Unknown", "unknown"),
        Valid::No => ("= As expected", "expected"),
        Valid::Yes | Valid::Unknown => ("✓ Valid", "valid"),
    }
}

/// How many runs have the outcome that the headline names.
fn how_many(document: &Document) -> String {
    let all = document.runs.len();
    let runs = counted(all as u64, "run");
    let of = |outcome| document.runs.iter().filter(|r| r.outcome == outcome).count();
    let some =
        [(RunOutcome::Fail, "failed"), (RunOutcome::Error, "broke"), (RunOutcome::Unknown, "undecided")];
    match some.into_iter().map(|(outcome, word)| (of(outcome), word)).find(|(n, _)| *n > 0) {
        Some((n, word)) if n < all => format!("{n} of {runs} {word}"),
        Some((_, word)) => format!("{runs} {word}"),
        None => runs,
    }
}

/// The run that a person should open first, and what went wrong there.
fn first_failed(runs: &[Linked<'_>]) -> Markup {
    let worst = runs.iter().find(|r| r.run.outcome == RunOutcome::Fail);
    let worst = worst.or_else(|| runs.iter().find(|r| r.run.outcome != RunOutcome::Pass));
    let Some(linked) = worst else { return html! {} };
    html! { p.why { (name(linked)) ": " (why(linked.run)) } }
}

/// A run's name, as a link to its report where there is one.
fn name(linked: &Linked<'_>) -> Markup {
    html! { @match &linked.href { Some(href) => a href=(href) { (inert(&linked.run.name)) }, None => (inert(&linked.run.name)) } }
}

/// Why a run ended as it did: what was found in plain words, then the checker's.
fn why(run: &RunResult) -> Markup {
    html! { @if run.valid == Valid::No { @if let Some(found) = found(run) { strong { (found) } ". " } } (prose(&shorten(&run.reason, REASON), false)) }
}

struct Linked<'a> {
    run: &'a RunResult,
    href: Option<String>,
}

/// A path as a relative link: every byte that could mean something else is escaped.
fn href(path: &str) -> String {
    let mut out = String::from("./");
    for byte in path.trim_start_matches('/').bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'/' | b'~' => {
                out.push(byte as char)
            }
            _ => out.push_str(&format!("%{byte:02X}")),
        }
    }
    out
}

pub(crate) fn outcome_mark(outcome: RunOutcome) -> (&'static str, &'static str, &'static str) {
    match outcome {
        RunOutcome::Pass => ("✓", "yes", "passed"),
        RunOutcome::Fail => ("✗", "no", "failed"),
        RunOutcome::Unknown => ("?", "maybe", "unknown"),
        RunOutcome::Error => ("!", "no", "broke"),
    }
}

/// The mark of a run. A run that found its expected anomaly is marked differently from a plain pass.
fn run_mark(run: &RunResult) -> (&'static str, &'static str, &'static str) {
    if run.found_as_expected() { ("=", "expected", "as expected") } else { outcome_mark(run.outcome) }
}

/// The matrix column of a run: its kinds of fault.
fn storm(run: &RunResult) -> String {
    let mut kinds: Vec<&str> = run.faults.iter().map(|f| f.kind.as_str()).collect();
    kinds.sort_unstable();
    kinds.dedup();
    if kinds.is_empty() { "none".to_owned() } else { kinds.join(" + ") }
}

/// The target with its version, and the options that its campaign gave it: those stand in the run's name, before the
/// workload's.
fn target(run: &RunResult) -> String {
    let before = run.name.split_once(&format!("-{}", run.workload)).map(|(before, _)| before);
    let options = before.and_then(|b| b.strip_prefix(&run.target)).and_then(|o| o.strip_prefix('.'));
    let options = options.map_or(String::new(), |o| format!(" ({o})"));
    format!("{} {}", run.target, run.target_version).trim().to_owned() + &options
}

fn matrix(runs: &[Linked<'_>]) -> Markup {
    let mut columns: Vec<String> = runs.iter().map(|r| storm(r.run)).collect();
    columns.sort_by_key(|c| (c != "none", c.clone()));
    columns.dedup();
    let mut rows: BTreeMap<(String, String), BTreeMap<String, Vec<&Linked<'_>>>> = BTreeMap::new();
    for run in runs {
        let row = rows.entry((target(run.run), run.run.workload.clone())).or_default();
        row.entry(storm(run.run)).or_default().push(run);
    }
    html! {
        section {
            h2 { "Matrix" }
            p.soft { "One mark per run: ✓ passed, = found the expected anomaly, ✗ failed, ? unknown, ! broke." }
            div.scroll { table.matrix {
                thead { tr { th scope="col" { "Target" } th scope="col" { "Workload" } @for c in &columns { th scope="col" { (inert(c)) } } } }
                tbody { @for ((target, workload), cells) in &rows { tr {
                    th scope="row" { (inert(target)) } th scope="row" { (inert(workload)) }
                    @for c in &columns { td { @for run in cells.get(c).into_iter().flatten() { (mark(run)) " " } } }
                } } }
            } }
        }
    }
}

fn mark(linked: &Linked<'_>) -> Markup {
    let (sign, class, word) = run_mark(linked.run);
    let title = inert(&format!(
        "{word}: {} (seed {}): {}",
        linked.run.name,
        linked.run.seed,
        shorten(&linked.run.reason, REASON)
    ));
    match &linked.href {
        Some(href) => html! { a.cell.(class) href=(href) title=(title) aria-label=(title) { (sign) } },
        None => html! { span.cell.(class) title=(title) { (sign) span.hidden { " " (word) } } },
    }
}

/// Anomalies by signature, the most frequent first.
fn signatures(runs: &[Linked<'_>], past: &Past) -> Markup {
    let mut found: BTreeMap<&str, (&str, Vec<&Linked<'_>>)> = BTreeMap::new();
    for linked in runs {
        let anomalies = linked.run.checks.values().flat_map(|c| &c.anomalies);
        for a in anomalies {
            let runs = &mut found.entry(&a.signature).or_insert_with(|| (&a.kind, Vec::new())).1;
            if runs.last().is_none_or(|last| !std::ptr::eq(*last, linked)) {
                runs.push(linked);
            }
        }
    }
    let mut found: Vec<_> = found.into_iter().collect();
    found.sort_by_key(|(_, (_, runs))| std::cmp::Reverse(runs.len()));
    if found.is_empty() {
        return html! {};
    }
    html! {
        section {
            h2 { "What was found" }
            p.soft { "Anomalies of the same kind and shape share a signature." }
            div.scroll { table {
                thead { tr { th scope="col" { "Anomaly" } th scope="col" { "Signature" } th.right scope="col" { "Runs" } th scope="col" { "Where" } } }
                tbody { @for (signature, (kind, runs)) in &found { tr {
                    td { strong { (inert(kind)) } " " (state(past, signature)) } td { code { (inert(signature)) } } td.num.right { (runs.len()) }
                    td { @for run in runs.iter().take(12) { (mark(run)) " " } @if runs.len() > 12 { "and " (runs.len() - 12) " more" } }
                } } }
            } }
        }
    }
}

fn list(runs: &[Linked<'_>]) -> Markup {
    let mut runs: Vec<&Linked<'_>> = runs.iter().collect();
    runs.sort_by_key(|r| r.run.outcome == RunOutcome::Pass);
    html! {
        section {
            h2 { "Runs" }
            div.tools id="tools" hidden {
                label { "Find " input type="search" id="find" placeholder="name, target, fault, reason"; }
                label { "Outcome " select id="outcome" {
                    option value="" { "all" } @for o in ["passed", "as expected", "failed", "unknown", "broke"] { option { (o) } }
                } }
                span.soft id="shown" role="status" {}
            }
            div.scroll { table.runs {
                thead { tr {
                    th scope="col" { "Verdict" } th scope="col" { "Run" } th.right.extra scope="col" { "Operations" } th.right.extra scope="col" { "ok" }
                    th.right.extra scope="col" { "Faults" } th.right.extra scope="col" { "Recovery" }
                } }
                tbody id="runs" { @for r in runs { (row(r)) } }
            } }
        }
    }
}

fn row(linked: &Linked<'_>) -> Markup {
    let r = linked.run;
    let (sign, class, word) = run_mark(r);
    let o = &r.operations;
    let all = o.total();
    let proven = r.faults.iter().filter(|f| f.effective == Some(true)).count();
    html! {
        tr data-outcome=(word) {
            td { span.chip.(class) { (sign) " " (word) } }
            td.name { (name(linked))
                br; span.soft { (inert(&target(r))) ", " (inert(&r.workload)) ", " (inert(&storm(r))) ", " span.tight { "seed " (r.seed) } }
                p { (why(r)) } }
            td.num.right.extra { (count(all)) }
            td.num.right.extra { @if all > 0 { (percent(o.ok as f64 / all as f64)) } @else { "–" } }
            td.num.right.extra { (proven) " of " (r.faults.len()) }
            td.num.right.extra { @match (r.liveness.recovered, r.liveness.recovery_seconds) {
                (Some(true), Some(s)) => (seconds(s)), (Some(true), None) => "yes", (Some(false), _) => "never", (None, _) => "–",
            } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_lead_to_files_whatever_their_names() {
        assert_eq!(href("a b/ä#1?.html"), "./a%20b/%C3%A4%231%3F.html");
        assert_eq!(href("javascript:alert(1)"), "./javascript%3Aalert%281%29");
        assert_eq!(href("//host/x"), "./host/x");
    }
}
