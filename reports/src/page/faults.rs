//! The table of injected faults, with their evidence and their impact on clients.

use maud::{Markup, html};
use serde_json::Value as Json;
use squall_checkers::run::{Availability, Quantiles, Window};
use squall_checkers::{Budget, Check};
use squall_history::Outcome;

use super::run::Run;
use crate::evidence::phrases;
use crate::text::{counted, duration, inert, percent, seconds};

/// Injections that are listed at once; the others can be unfolded.
const LISTED: usize = 30;

/// The section, or nothing for a run without faults.
pub fn section(run: &Run<'_>) -> Markup {
    if run.windows.is_empty() {
        return html! {};
    }
    let felt = Availability.check(run.history, &Budget::default()).details;
    let felt: Vec<Json> = felt.get("faults").and_then(Json::as_array).cloned().unwrap_or_default();
    let answers = answers(run);
    let rows: Vec<Markup> =
        run.windows.iter().enumerate().map(|(i, w)| row(run, w, felt.get(i), &answers)).collect();
    html! {
        section id="faults" {
            h2 { "Faults and their evidence" }
            p.soft { "The measured effect of each fault, and its impact on clients." }
            (table(&rows[..rows.len().min(LISTED)]))
            @if rows.len() > LISTED {
                details { summary { (counted((rows.len() - LISTED) as u64, "more fault")) } (table(&rows[LISTED..])) }
            }
        }
    }
}

fn table(rows: &[Markup]) -> Markup {
    html! {
        div.scroll { table {
            thead { tr {
                th scope="col" { "Fault" } th scope="col" { "Nodes" } th.right scope="col" { "Start" } th.right scope="col" { "Duration" }
                th scope="col" { "Effect" } th scope="col" { "Evidence" } th.right scope="col" { "Share ok" } th.right scope="col" { "p99 latency" } th.right scope="col" { "Longest gap" } th.right scope="col" { "Service resumed" }
            } }
            tbody { @for row in rows { (row) } }
        } }
    }
}

/// End time and latency of each ok operation, sorted by end time.
fn answers(run: &Run<'_>) -> Vec<(u64, u64)> {
    let ok = run.history.ops().filter(|op| op.outcome == Outcome::Ok);
    let mut ok: Vec<(u64, u64)> = ok.map(|op| (op.end, op.end - op.start)).collect();
    ok.sort_unstable();
    ok
}

/// The 99th percentile latency of the ok operations during a fault.
fn slowest(run: &Run<'_>, w: &Window<'_>, answers: &[(u64, u64)]) -> Option<u64> {
    let (from, to) = (w.from(), w.to().min(run.span.1));
    let on = &answers[answers.partition_point(|a| a.0 < from)..answers.partition_point(|a| a.0 <= to)];
    Quantiles::of(&mut on.iter().map(|a| a.1).collect::<Vec<_>>()).map(|q| q.p99)
}

fn row(run: &Run<'_>, w: &Window<'_>, felt: Option<&Json>, answers: &[(u64, u64)]) -> Markup {
    let figure = |key: &str| felt.and_then(|f| f.get(key)).and_then(Json::as_f64);
    let start = w.from() as f64 / 1e9;
    html! {
        tr {
            td.what { span.kind style={"--c:" (run.colour(&w.begin.kind))} { (inert(&w.begin.kind)) }
                @if !w.begin.description.is_empty() { br; span.soft { (inert(&w.begin.description)) } } }
            td { (inert(&w.begin.nodes.join(", "))) }
            td.num.right { (format!("{start:.2} s")) }
            td.num.right { @match w.end { Some(end) => (seconds((end.time - w.from()) as f64 / 1e9)), None => "to the end" } }
            td { @match w.effective() {
                Some(true) => span.chip.yes { "✓ took effect" },
                Some(false) => span.chip.no { "✗ no effect" },
                None => span.chip.maybe { "not measured" },
            } }
            td { (evidence(w)) }
            td.num.right { @match figure("ok_share") { Some(s) => (percent(s)), None => "–" } }
            td.num.right { @match slowest(run, w, answers) { Some(took) => (duration(took)), None => "–" } }
            td.num.right { @match figure("longest_gap_seconds") { Some(s) => (seconds(s)), None => "–" } }
            td.num.right { @match figure("served_again_seconds") { Some(s) => { "after " (seconds(s)) }, None => "–" } }
        }
    }
}

fn evidence(w: &Window<'_>) -> Markup {
    let Some(end) = w.end else { return html! { span.soft { "the log ends before the fault does" } } };
    let phrases = phrases(&end.evidence, &w.begin.nodes);
    html! {
        ul.evidence { @for phrase in &phrases { li { (phrase) } } }
        // The description repeats the evidence, so it is only a fallback.
        @if phrases.is_empty() && end.description != w.begin.description { span.soft { (inert(&end.description)) } }
    }
}
