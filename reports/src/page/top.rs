//! The report's header (verdict, reason, key figures) and its section on reproducing the run.

use maud::{Markup, html};
use serde_json::Value as Json;
use squall_checkers::Valid;
use squall_checkers::run::{CrashStates, Quantiles};
use squall_history::{Outcome, RunHeader};

use super::run::Run;
use super::{linked, prose};
use crate::context::file_systems;
use crate::plain::found;
use crate::text::{count, counted, date, duration, gist, inert, percent, seconds, shorten};
use crate::{Expected, RunOutcome};

/// Characters of the explanation that stands beside the verdict; the whole one is below.
const WHY: usize = 400;

/// The verdict and the run in figures.
pub fn header(run: &Run<'_>) -> Markup {
    let r = run.result;
    html! {
        div.top {
            p.eyebrow { "squall report · " (inert(&r.name)) }
            div.verdict.(run.tone()) {
                h1 { b { (run.mark()) " " (run.word()) ":" } " " (rest(run)) }
                @if let Some((_, first)) = run.anomalies().first() {
                    div.why { (linked(&shorten(&gist(&first.explanation), WHY))) }
                    @if r.outcome == RunOutcome::Error || r.liveness.recovered == Some(false) { p.why { (prose(&r.reason, true)) } }
                } @else if r.valid != Valid::Yes || r.outcome != RunOutcome::Pass || is_map(run) { div.why { (linked(&r.reason)) } }
                @if let Some(said) = expectation(run) { p.why { (said) } }
                @if let Some(note) = file_systems(r) { p.why { (note) } }
                (facts(run))
                @if !r.warnings.is_empty() {
                    p.warned { "⚠ " a href="#warnings" { (counted(r.warnings.len() as u64, "warning")) } ": " (prose(&shorten(&r.warnings[0], 160), false)) }
                }
            }
            (tiles(run))
        }
    }
}

/// Whether a check was asked for the map of models instead of one of them.
fn is_map(run: &Run<'_>) -> bool {
    run.verdicts.iter().any(|v| v.details.contains_key("weakest_violated"))
}

/// What follows the verdict's word.
fn rest(run: &Run<'_>) -> String {
    let n = counted(run.history.len() as u64, "operation");
    match (run.result.outcome, run.result.valid) {
        (RunOutcome::Error, _) => "the run could not be finished".to_owned(),
        (_, Valid::No) => found(run.result).unwrap_or_else(|| "see below".to_owned()),
        (RunOutcome::Fail, _) if run.result.liveness.recovered == Some(false) => {
            "the cluster did not recover".to_owned()
        }
        (RunOutcome::Fail, Valid::Yes) => format!("although no violation was found in {n}"),
        (_, Valid::Yes) if is_map(run) => format!("{n} checked against the consistency models below"),
        (_, Valid::Yes) => format!("not violated in {n}"),
        (_, Valid::Unknown) => "the checks were inconclusive".to_owned(),
    }
}

fn expectation(run: &Run<'_>) -> Option<String> {
    let (kinds, beside) = match &run.result.expected {
        Expected::Valid => return None,
        Expected::Invalid(kinds) => (kinds.join(", "), "nothing else".to_owned()),
        Expected::AllOf { must, may } if may.is_empty() => (must.join(" and "), "nothing else".to_owned()),
        Expected::AllOf { must, may } => {
            (must.join(" and "), format!("nothing else but {}", inert(&may.join(", "))))
        }
    };
    let kinds = inert(&kinds);
    // The headline has what was found.
    (run.result.outcome != RunOutcome::Pass)
        .then(|| format!("This campaign is expected to find {kinds}, and {beside}."))
}

fn facts(run: &Run<'_>) -> Markup {
    let r = run.result;
    let header = run.history.run.as_deref();
    let consistency = match r.workload.as_str() {
        // This workload ignores what the target promises.
        "own" => "the properties that the client program defines",
        "commands" if r.checks.contains_key(CrashStates::NAME) => "the command “verify” in each crash state",
        "commands" => "the test cases and exit codes of the test commands",
        "health" => "only crashes and readiness",
        _ => header.map_or("", |h| h.consistency.as_str()),
    };
    html! {
        dl.meta {
            div { dt { "target" } dd { (inert(&r.target)) @if r.target_version != "unknown" { " " (inert(&r.target_version)) } } }
            @if r.workload != "own" { div { dt { "workload" } dd { (inert(&r.workload)) } } }
            @if !consistency.is_empty() { div { dt { "checked against" } dd { (inert(consistency)) } } }
            @if let Some(h) = header {
                div { dt { "cluster" } dd { (counted(h.nodes.len() as u64, "node")) ", " (counted(h.concurrency as u64, "client")) } }
            }
            div { dt { "seed" } dd { (r.seed) } }
            div { dt { "length" } dd { (duration(run.span.1 - run.span.0)) } }
            // The clocks of a simulation always begin at the same date.
            @if let Some(h) = header.filter(|h| h.started_unix_nanos > 0 && r.hash.is_none()) {
                div { dt { "began" } dd { (date(h.started_unix_nanos)) } }
            }
        }
    }
}

fn tiles(run: &Run<'_>) -> Markup {
    let o = &run.result.operations;
    let all = o.total().max(1);
    let part = |n: u64| format!("width:{:.2}%", n as f64 * 100.0 / all as f64);
    let mut took: Vec<u64> =
        run.history.ops().filter(|op| op.outcome == Outcome::Ok).map(|op| op.end - op.start).collect();
    let took = Quantiles::of(&mut took);
    let proven = run.result.faults.iter().filter(|f| f.effective == Some(true)).count();
    let changes = run.reigns.len().saturating_sub(1) as u64;
    html! {
        div.tiles {
            div.tile {
                p.label { "Operations" } p.figure { (count(o.total())) }
                div.share aria-hidden="true" {
                    @for (n, colour) in [(o.ok, "ok"), (o.info, "info"), (o.fail, "fail")] {
                        @if n > 0 { i style={ (part(n)) ";background:var(--" (colour) ")" } {} }
                    }
                }
                p.detail { (count(o.ok)) " ok · " (count(o.fail)) " failed · " (count(o.info)) " with unknown outcome" }
            }
            @if let Some(q) = took {
                div.tile {
                    p.label { "Median latency" } p.figure { (duration(q.p50)) }
                    p.detail { "99 % within " (duration(q.p99)) ", longest " (duration(q.max)) }
                }
            }
            div.tile {
                p.label { "Faults" } p.figure { (run.result.faults.len()) }
                p.detail { @if run.result.faults.is_empty() { "none injected" } @else { (proven) " proven to have taken effect" } }
            }
            @if !run.reigns.is_empty() {
                div.tile {
                    p.label { "Leader changes" } p.figure { (changes) }
                    p.detail { "last: " (run.leader_name(u64::MAX)) }
                }
            }
            @match run.result.liveness.recovered {
                Some(true) => div.tile {
                    p.label { "Recovery" }
                    p.figure { (run.result.liveness.recovery_seconds.map_or("yes".to_owned(), seconds)) }
                    p.detail { "from healing until the cluster served requests" }
                },
                Some(false) => div.tile { p.label { "Recovery" } p.figure { "did not recover" } p.detail { "after every fault was healed" } },
                None => {},
            }
            @if o.offered > o.started {
                div.tile {
                    p.label { "Operations sent" } p.figure { (percent(o.started as f64 / o.offered as f64)) }
                    p.detail { "of " (count(o.offered)) " scheduled operations were sent; for the rest, no client was free" }
                }
            }
        }
    }
}

/// The command that reproduces the run, and the environment that it ran in.
pub fn reproduce(run: &Run<'_>) -> Markup {
    let header = run.history.run.as_deref();
    html! {
        section id="reproduce" {
            h2 { "Reproduce this run" }
            @if let Some(command) = run.facts.reproduce.clone().or_else(|| header.map(command)) {
                p.soft { "The same seed generates the same operations and faults." }
                pre tabindex="0" { (inert(&command)) }
            }
            @if let Some(h) = header {
                @if !h.nodes.is_empty() {
                    p.soft { "Nodes: " @for (i, n) in h.nodes.iter().enumerate() { @if i > 0 { ", " } (inert(&n.name)) " " span.mono { (inert(&n.address)) } } }
                }
                (machine(h))
                @if !h.options.is_null() {
                    details { summary { "Resolved options" } pre tabindex="0" { (pretty(&h.options)) } }
                }
            }
            @if !run.result.warnings.is_empty() {
                h3 id="warnings" { "Warnings" }
                ul { @for w in &run.result.warnings { li { (prose(w, false)) } } }
            }
        }
    }
}

/// The machine and versions from the log's header.
fn machine(h: &RunHeader) -> Markup {
    let Some(machine) = h.options.get("machine").and_then(Json::as_object) else { return html! {} };
    let told = |name: &str, value: &Json| match value {
        Json::String(text) => Some(inert(text)),
        Json::Number(n) if name == "memory_bytes" => {
            Some(format!("{:.1} GiB", n.as_f64()? / 1024f64.powi(3)))
        }
        Json::Number(n) => Some(n.to_string()),
        _ => None,
    };
    let parts = machine.iter().filter_map(|(name, value)| {
        Some((inert(&name.trim_end_matches("_bytes").replace('_', " ")), told(name, value)?))
    });
    html! {
        h3 { "Machine and versions" }
        dl.meta {
            div { dt { (inert(&h.target)) } dd { (inert(&h.target_version)) } }
            @for (name, value) in parts { div { dt { (name) } dd { (value) } } }
        }
    }
}

/// The command that the log's header names, or implies.
fn command(h: &RunHeader) -> String {
    if let Some(command) = h.options.get("reproduce").and_then(Json::as_str) {
        return command.to_owned();
    }
    let name = |fault: &Json| fault.as_str().or_else(|| fault.get("name")?.as_str()).map(str::to_owned);
    let faults = h.options.get("faults").and_then(Json::as_array).into_iter().flatten();
    let faults: Vec<String> = faults.filter_map(name).collect();
    let faults = if faults.is_empty() { String::new() } else { format!(" --faults {}", faults.join(",")) };
    let nodes = if h.nodes.is_empty() { String::new() } else { format!(" --nodes {}", h.nodes.len()) };
    format!("squall run --target {} --workload {}{faults}{nodes} --seed {}", h.target, h.workload, h.seed)
}

/// JSON for people: indented, inert, lines kept.
pub fn pretty(json: &Json) -> String {
    crate::text::inert_lines(&serde_json::to_string_pretty(json).unwrap_or_default())
}
