//! The story at the top of a report. It comes from further runs, so it is added to a finished page.

use maud::{Markup, html};

use super::hunt::href;
use super::prose;
use crate::story::calls::{place, rows};
use crate::story::{Excerpt, Step, StepKind, Story};
use crate::text::{at, inert, percent};

const BEGIN: &str = r#"<section id="story">"#;
const END: &str = "</section>";
const AFTER: &str = r#"<main id="main">"#;

impl Story {
    /// A run's report with this story, which replaces any earlier one.
    pub fn add_to(&self, page: &str) -> String {
        let without =
            page.split_once(BEGIN).and_then(|(head, rest)| Some(head.to_owned() + rest.split_once(END)?.1));
        let section = html! { section id="story" { h2 { "What happened" } (told(self, "")) } };
        without.as_deref().unwrap_or(page).replacen(AFTER, &(AFTER.to_owned() + &section.into_string()), 1)
    }
}

/// The story, for a page from which the story's folder is at `prefix`.
pub(super) fn told(story: &Story, prefix: &str) -> Markup {
    let is_this_run = story.run == "." && prefix.is_empty();
    html! {
        p { b { (prose(&story.needs, false)) } }
        p.soft {
            "Times and operations are those of "
            @if is_this_run { "this run" } @else {
                a href=(href(&format!("{prefix}{}/report.html", story.run))) { "the smallest run" }
            }
            ", which has " (story.size()) ". "
            a href=(href(&format!("{prefix}{}", story.campaign))) { "Its campaign" }
        }
        div.scroll { table.story { tbody { @for (number, time, step) in story.numbered() { tr.decisive[step.fields.decisive] {
            td.right.num.soft { (number) "." }
            td.right.num style="white-space:nowrap" { (time) }
            td style="white-space:normal;overflow-wrap:anywhere" { (cell(step, number, is_this_run)) }
        } } } } }
        @for note in story.footnotes() { p.soft { (prose(&note, false)) } }
        (super::sequence::diagram(story))
        @if !story.rising.is_empty() { (rising(story)) }
    }
}

fn cell(step @ Step { kind, text, fields, .. }: &Step, number: u32, has_links: bool) -> Markup {
    let list = |calls| html! { ul { @for (deed, place) in rows(calls) { li { (prose(&deed, false)) " " small.soft { (prose(&place, false)) } } } } };
    html! {
        @if fields.decisive { b { "Start here. " } }
        @match (kind, step.around_calls()) {
            (_, Some((before, after))) => { (prose(&format!("{before}{after}:"), has_links)) (list(&fields.calls)) },
            (StepKind::Fault | StepKind::Anomaly, _) => b { (prose(text, has_links)) },
            _ => (prose(text, has_links)),
        }
        @if !fields.twin_calls.is_empty() { details {
            summary { "Side by side" }
            div.twins { div { b { "This run" } (list(&fields.calls)) } div { b { "The passing twin" } (list(&fields.twin_calls)) } }
        } }
        @if !fields.source.is_empty() { details open[fields.decisive] {
            summary { "Source" }
            @for Excerpt { location, lines } in &fields.source {
                div.soft { (prose(&place(location), false)) }
                pre { @for (number, line) in lines {
                    @let line = format!("{number:>4}  {}\n", inert(&line.replace('\t', "    ")));
                    @if location.line == Some(*number) { mark { (line) } } @else { (line) }
                } }
            }
            @if fields.call_at_nanos.is_some() {
                div.soft { "For a debugger, replay the smallest run with " code { "--stop-at-step " (number) " --gdb" } }
            }
        } }
    }
}

fn rising(story: &Story) -> Markup {
    html! {
        h3 { "Probability of the failure over time" }
        p.soft { "Each row repeats the smallest run up to a time, and draws other timings from there." }
        div.scroll { table {
            thead { tr { th.right scope="col" { "Branches from" } th.right scope="col" { "Failed" } th scope="col" { "Share" } } }
            tbody { @for rate in story.rising.iter().filter(|rate| rate.runs > 0) {
                @let share = f64::from(rate.failed) / f64::from(rate.runs);
                tr {
                    td.right.num { (at(rate.at_nanos)) }
                    td.right.num { (rate.failed) " of " (rate.runs) }
                    td style="width:60%" { div.share title=(percent(share)) {
                        i style=(format!("width:{:.0}%;background:var(--fail)", share * 100.0)) {}
                    } }
                }
            } }
        } }
    }
}
