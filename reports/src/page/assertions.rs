//! The assertions and events that programs reported through the Antithesis SDKs.

use maud::{Markup, html};
use squall_checkers::run::{Asserted, AssertedState, Assertions};
use squall_facts::notes::{SdkEvent, SdkTotals};
use squall_history::Note;

use super::run::Run;
use crate::text::{at, count, counted, inert};

/// Properties that are listed; `results.json` has all.
const LISTED: usize = 1000;
/// Longer details are folded.
const UNFOLDED_CHARS: usize = 160;
const STATES: [(AssertedState, &str, &str); 4] = [
    (AssertedState::Violated, "violated", "no"),
    (AssertedState::NeverTrue, "never true", "maybe"),
    (AssertedState::NeverReached, "never reached", "maybe"),
    (AssertedState::Held, "held", "yes"),
];

pub fn shown(run: &Run<'_>) -> bool {
    Assertions::fits(run.history)
}

/// The section, or nothing if no program used an SDK.
pub fn section(run: &Run<'_>) -> Markup {
    if !shown(run) {
        return html! {};
    }
    let all = Assertions::all(run.history);
    let notes = |kind: &'static str| run.history.notes.iter().filter(move |note| note.kind == kind);
    let totals = SdkTotals::all(run.history).next().map(|(_, totals)| totals).unwrap_or_default();
    let with = |state| all.iter().filter(|property| property.state == state).count() as u64;
    let counts = STATES.iter().filter(|(state, ..)| with(*state) > 0);
    let counts: Vec<_> = counts.map(|(state, word, _)| format!("{} {word}", count(with(*state)))).collect();
    let sdks: Vec<_> = notes(Assertions::SDK).map(|note| inert(&note.text)).collect();
    html! {
        section id="assertions" {
            h2 { "Assertions" }
            p {
                @if all.is_empty() { "No assertion was declared or reached." } @else { (counts.join(", ")) "." }
                @if !sdks.is_empty() { " SDK: " (sdks.join(", ")) "." }
                @if totals.edges > 0 { " Instrumented code reached " (counted(totals.edges, "edge")) "." }
            }
            p.soft { "Only a violation makes a run invalid. An assertion that was not reached is listed only if its program declares it." }
            @if !all.is_empty() {
                div.scroll { table {
                    thead { tr { @for title in ["State", "Assertion", "Kind", "Source", "First seen"] { th scope="col" { (title) } } } }
                    tbody { @for property in all.iter().take(LISTED) { (row(property)) } }
                } }
            }
            @if all.len() > LISTED { p.soft { "… and " (count((all.len() - LISTED) as u64)) " that only results.json lists." } }
            (events(&notes(Assertions::EVENT).collect::<Vec<_>>(), totals.events_omitted))
        }
    }
}

fn row(property: &Asserted<'_>) -> Markup {
    html! { tr {
        td { @for (_, word, class) in STATES.iter().filter(|(state, ..)| *state == property.state) { span.chip.(class) { (word) } } }
        td.name { (inert(property.name)) (details(property.details)) }
        td.tight { (inert(property.kind)) }
        td.what { code { (inert(property.location)) } }
        td.tight { @match property.time {
            Some(time) => { (inert(property.node.unwrap_or_default())) " at " (at(time)) }
            None => span.soft { "not reached" },
        } }
    } }
}

fn details(json: &str) -> Markup {
    html! {
        @if json.chars().count() > UNFOLDED_CHARS {
            details { summary.soft { "Details" } pre tabindex="0" { (inert(json)) } }
        } @else if !json.is_empty() {
            div.soft { code { (inert(json)) } }
        }
    }
}

fn events(events: &[&Note], omitted: u64) -> Markup {
    html! { @if !events.is_empty() {
        details {
            summary { "Events (" (count(events.len() as u64)) ")" }
            div.scroll { table {
                thead { tr { th.right scope="col" { "At" } @for title in ["Node", "Event", "Details"] { th scope="col" { (title) } } } }
                tbody { @for event in events { tr {
                    td.num.right.tight { (at(event.time)) }
                    td.tight { (inert(event.node.as_deref().unwrap_or_default())) }
                    td.what { (inert(&event.text)) }
                    td { (details(SdkEvent::read(&event.data).details)) }
                } } }
            } }
            @if omitted > 0 { p.soft { "Not recorded: " (counted(omitted, "more event")) "." } }
        }
    } }
}
