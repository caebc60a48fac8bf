//! The story at the top of a report. It comes from further runs, so it is added to a finished page.

use maud::{Markup, html};

use super::hunt::href;
use super::prose;
use crate::story::{StepKind, Story};
use crate::text::{at, percent};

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
        div.scroll { table.story { tbody { @for (number, time, step) in story.numbered() { tr {
            td.right.num.soft { (number) "." }
            td.right.num style="white-space:nowrap" { (time) }
            td style="white-space:normal;overflow-wrap:anywhere" { @match step.kind {
                StepKind::Fault | StepKind::Anomaly => b { (prose(&step.text, is_this_run)) },
                _ => (prose(&step.text, is_this_run)),
            } }
        } } } } }
        p.soft {
            "Times and operations are those of "
            @if is_this_run { "this run" } @else {
                a href=(href(&format!("{prefix}{}/report.html", story.run))) { "the smallest run" }
            }
            ", which has " (story.size()) ". "
            a href=(href(&format!("{prefix}{}", story.campaign))) { "Its campaign" }
        }
        @if !story.rising.is_empty() { (rising(story)) }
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
