//! `messages.html`: who said what to whom, for networks that can read their messages. A column of time that can be
//! zoomed and searched, in which the messages behind an anomaly are marked.

use std::collections::BTreeMap;
use std::fmt::Write;

use maud::{DOCTYPE, PreEscaped, html};
use squall_checkers::Verdict;
use squall_checkers::run::node_of;
use squall_history::{History, Op, Value};

use super::head;
use super::operations::text;
use super::run::Run;
use crate::text::{count, cut, inert};
use crate::{Facts, Message, RunResult};

const SCRIPT: &str = include_str!("script/messages.js");
/// Messages that the page holds: those behind an anomaly, and the last ones.
const MAX_MESSAGES: usize = 40_000;
/// Maximum length of a message's text, in characters.
const MAX_TEXT_CHARS: usize = 300;
/// Operations whose messages are looked for.
const OPERATIONS: usize = 100;
/// How long after an operation's end its value may still be propagated, in nanoseconds.
const PROPAGATION_NANOS: u64 = 2_000_000_000;

/// Writes the page. `messages` are in the order in which they left.
pub fn messages(
    history: &History,
    verdicts: &[Verdict],
    result: &RunResult,
    facts: &Facts,
    messages: &[Message],
) -> String {
    let run = Run::new(history, verdicts, result, facts);
    let marks = behind(&run, messages);
    let left_out = messages.len().saturating_sub(MAX_MESSAGES);
    let held: Vec<usize> = (0..messages.len()).filter(|i| *i >= left_out || marks.contains_key(i)).collect();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            (head(&format!("Messages of {}", inert(&result.name))))
            body class=(run.tone()) {
                div.top {
                    p.eyebrow { a href="report.html" { "Report of " (inert(&result.name)) } }
                    h1 { "Messages" }
                    p.soft {
                        "One line per participant; time runs downward. Scroll or drag to pan. Zoom with Ctrl + scroll, or + and −. "
                        @if !marks.is_empty() { "Messages involved in an anomaly are marked. " }
                        @if left_out > 0 { (count((messages.len() - held.len()) as u64)) " earlier messages are left out." }
                    }
                }
                main id="main" { section.talk {
                    p {
                        label for="search" { "Search " } input id="search" type="search" placeholder="gossip n1 17" autocomplete="off";
                        " " button id="next" type="button" { "Next" }
                        @if !marks.is_empty() { " " button id="marked" type="button" { "Next marked" } }
                        " " button id="closer" type="button" aria-label="Zoom in" { "+" }
                        button id="wider" type="button" aria-label="Zoom out" { "−" }
                        " " span.soft id="found" role="status" {}
                    }
                    canvas id="talk" tabindex="0" style="width:100%;height:70vh;touch-action:none" aria-label="Messages over time" {}
                    pre id="said" aria-live="polite" { "Hover over a message, or search, to see its content." }
                } }
                script type="application/json" id="data" { (PreEscaped(data(messages, &held, &marks))) }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string()
}

/// Maps a message's index to the operation that it belongs to.
type Marks = BTreeMap<usize, u32>;

/// Finds the messages of anomalous operations: requests, replies and messages that propagate their values.
fn behind(run: &Run<'_>, messages: &[Message]) -> Marks {
    let mut marks = Marks::new();
    for op in run.proof.iter().take(OPERATIONS).map(|i| run.history.op(*i as usize)) {
        let end = run.end_of(&op);
        let from = messages.partition_point(|m| m.sent < op.start);
        let node = node_of(run.history, &op).unwrap_or_default();
        let kind = format!("\"type\":\"{}\"", op.f);
        let brought = brought(&op);
        let carries = |m: &Message| brought.iter().any(|value| mentions(&m.what, value));
        let asks = |m: &Message| {
            m.to == node && m.what.replace(' ', "").contains(&kind) && (brought.is_empty() || carries(m))
        };
        let within = messages[from..].iter().enumerate().map(|(i, m)| (from + i, m));
        let request = within.clone().take_while(|(_, m)| m.sent <= end).find(|(_, m)| asks(m));
        if let Some((at, request)) = request {
            marks.insert(at, op.index);
            let answer = within.clone().skip_while(|(i, _)| *i <= at);
            let answer = answer.take_while(|(_, m)| m.sent <= end).find(|(_, m)| m.to == request.from);
            marks.extend(answer.map(|(i, _)| (i, op.index)));
        }
        let carried = within
            .take_while(|(_, m)| m.sent <= end.saturating_add(PROPAGATION_NANOS))
            .filter(|(_, m)| carries(m));
        for (i, _) in carried {
            marks.entry(i).or_insert(op.index);
        }
    }
    marks
}

/// Values that an operation brings into the system, as they are written.
fn brought(op: &Op<'_>) -> Vec<String> {
    let steps = op.input.as_list().unwrap_or_default().iter().filter_map(Value::as_list);
    let written = steps.filter(|step| step.len() == 3 && step[0].as_str() != Some("r")).map(|step| &step[2]);
    let alone = Some(op.input).filter(|value| value.as_int().is_some());
    written.chain(alone).map(ToString::to_string).collect()
}

/// Whether a text has this number or word in it, not as a part of another.
fn mentions(text: &str, value: &str) -> bool {
    let part = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-');
    text.match_indices(value)
        .any(|(at, _)| !text[..at].ends_with(part) && !text[at + value.len()..].starts_with(part))
}

/// The script's data: times in microseconds, names as indexes into a list.
fn data(messages: &[Message], held: &[usize], marks: &Marks) -> String {
    let mut names: Vec<&str> = Vec::new();
    let mut place = |name| match names.iter().position(|known| *known == name) {
        Some(at) => at,
        None => {
            names.push(name);
            names.len() - 1
        }
    };
    let mut json = String::from("{\"messages\":[");
    for (n, &i) in held.iter().enumerate() {
        let m = &messages[i];
        let took = m.arrived.map_or(-1, |at| (at.saturating_sub(m.sent) / 1000) as i64);
        let comma = if n == 0 { "" } else { "," };
        let _ = write!(json, "{comma}[{},{took},{},{},", m.sent / 1000, place(&*m.from), place(&*m.to));
        text(&mut json, &inert(&cut(&m.what, MAX_TEXT_CHARS)));
        let _ = marks.get(&i).map(|op| write!(json, ",{op}"));
        json.push(']');
    }
    json.push_str("],\"names\":[");
    for (n, name) in names.iter().enumerate() {
        json.push_str(if n == 0 { "" } else { "," });
        text(&mut json, &inert(name));
    }
    json.push_str("]}");
    json
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_not_found_in_another() {
        assert!(mentions(r#"{"messages":[1,17],"x":3}"#, "17") && mentions("17", "17"));
        assert!(!mentions(r#"{"messages":[117,171,1.17]}"#, "17"));
    }
}
