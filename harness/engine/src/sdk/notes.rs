//! Turns the SDKs' messages into a bounded number of notes for the run log.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use squall_checkers::run::Assertions;
use squall_cluster::sdk::Piece;
use squall_facts::first_chars;
use squall_facts::notes::{SdkAssertion, SdkEvent, SdkTotals};
use squall_history::Note;

use super::message::{self, Assertion, Message};

/// The kind of a note with guidance: `name`, `at` (nanoseconds), and the run's best `score` or a `set` of true names.
pub const GUIDANCE: &str = "sdk-guidance";

/// Beyond this many properties only violations are recorded, and those up to twice as many.
const PROPERTIES_MAX: usize = 10_000;
const VIOLATIONS_MAX: u32 = 10;
/// The events that are recorded, in all and of one name on one node.
const EVENTS_MAX: usize = 1000;
const SAME_EVENTS_MAX: usize = 20;
/// The names of guidance that are recorded, and the combinations of one boolean guidance.
const GUIDANCE_MAX: usize = 1000;
const SETS_MAX: usize = 32;
/// The distinct notes of each other kind.
const OTHERS_MAX: usize = 10;
const NAME_CHARS: usize = 500;
const DETAILS_CHARS: usize = 2000;

#[derive(Debug, Default)]
pub(super) struct Notes {
    /// Whether a program has reported `setup_complete`.
    pub is_set_up: bool,
    waiting: Vec<Note>,
    /// How often each property was false and true, by kind and name.
    properties: BTreeMap<(&'static str, String), [u32; 2]>,
    /// How many events were recorded, by node and name, and how many were left out.
    events: BTreeMap<(String, String), usize>,
    events_recorded: usize,
    events_omitted: u64,
    guidance: BTreeMap<String, Guidance>,
    /// The texts of other notes, by kind.
    others: BTreeMap<&'static str, BTreeSet<String>>,
}

#[derive(Debug)]
struct Guidance {
    best: f64,
    /// When it was reached.
    at: u64,
    sets: BTreeSet<String>,
}

fn shown(details: &Json) -> String {
    let is_empty = details.is_null() || details.as_object().is_some_and(|object| object.is_empty());
    if is_empty { String::new() } else { first_chars(&details.to_string(), DETAILS_CHARS) }
}

impl Notes {
    /// The notes since the last call. They have no time yet.
    pub fn take(&mut self) -> Vec<Note> {
        std::mem::take(&mut self.waiting)
    }

    pub fn add(&mut self, node: &str, now: u64, piece: Piece<'_>) {
        match piece {
            Piece::Lost(why) => self.once(Assertions::LOST, Some(node), format!("on {node}, {why}")),
            Piece::Line(line) => {
                let messages = message::parse(&String::from_utf8_lossy(line));
                messages.into_iter().for_each(|message| self.message(node, now, message));
            }
        }
    }

    pub fn warn(&mut self, node: Option<&str>, text: String) {
        self.once("warning", node, text);
    }

    /// Adds what is known only at the end of the run.
    pub fn conclude(&mut self, edges: usize) {
        for (name, Guidance { best, at, .. }) in std::mem::take(&mut self.guidance) {
            let text = format!("the best score of `{name}` was {best}");
            self.note(GUIDANCE, None, text, json!({"name": name, "score": best, "at": at}));
        }
        if edges > 0 || self.events_omitted > 0 {
            let omitted = self.events_omitted;
            let text = format!("programs reached {edges} edges; {omitted} events were not recorded");
            self.waiting.push(SdkTotals { edges: edges as u64, events_omitted: omitted }.note(None, text));
        }
    }

    fn message(&mut self, node: &str, now: u64, message: Message) {
        match message {
            Message::Assertion(assertion) => self.assertion(node, assertion),
            Message::Score { name, score } => self.guide(&name, now, score, None),
            Message::Flags { name, set, score } => self.guide(&name, now, score, Some(&set.join(", "))),
            Message::Sdk(sdk) => self.once(Assertions::SDK, Some(node), first_chars(&sdk, NAME_CHARS)),
            Message::Complaint(text) => {
                self.warn(Some(node), format!("an SDK reports: {}", first_chars(&text, NAME_CHARS)))
            }
            Message::Event { name, details } => self.event(node, &first_chars(&name, NAME_CHARS), &details),
            Message::Unreadable { text, may_be_violation: true } => {
                let text = format!("an assertion on {node} cannot be read: {}", first_chars(&text, 200));
                self.once(Assertions::LOST, Some(node), text);
            }
            Message::Unreadable { .. } => {
                self.warn(Some(node), format!("the SDK output of {node} has lines that are not messages"));
            }
        }
    }

    /// Records a property's declaration, its first result of each sort, and its first violations.
    fn assertion(&mut self, node: &str, assertion: Assertion) {
        let Assertion { kind, name, holds, location, function, details } = assertion;
        let (key, is_violation) =
            ((kind, first_chars(&name, NAME_CHARS)), holds == Some(false) && kind != "sometimes");
        let is_new = !self.properties.contains_key(&key);
        if is_new && self.properties.len() >= PROPERTIES_MAX * (1 + usize::from(is_violation)) {
            let text = format!(
                "only violations are listed after {PROPERTIES_MAX} assertions; put values into the details, not the message"
            );
            return self.warn(None, text);
        }
        let name = key.1.clone();
        let counts = self.properties.entry(key).or_default();
        let is_recorded = holds.map_or(is_new, |holds| {
            let count = &mut counts[usize::from(holds)];
            *count = count.saturating_add(1);
            *count <= if is_violation { VIOLATIONS_MAX } else { 1 }
        });
        if is_recorded {
            let state = holds.map_or("is declared", |holds| if holds { "is true" } else { "is false" });
            let (location, function) =
                (&first_chars(&location, NAME_CHARS), &first_chars(&function, NAME_CHARS));
            let fact =
                SdkAssertion { kind, name: &name, holds, location, function, details: &shown(&details) };
            self.waiting.push(fact.note(Some(node), format!("{kind} `{name}` {state}")));
        }
    }

    pub fn event(&mut self, node: &str, name: &str, details: &Json) {
        self.is_set_up |= name == "antithesis_setup" && details["status"] == "complete";
        let key = (node.to_owned(), name.to_owned());
        if self.events_recorded >= EVENTS_MAX || self.events.get(&key) == Some(&SAME_EVENTS_MAX) {
            self.events_omitted += 1;
            return;
        }
        *self.events.entry(key).or_default() += 1;
        self.events_recorded += 1;
        let (name, details) = match name {
            "antithesis_setup" if details["status"] == "complete" => ("setup complete", &details["details"]),
            _ => (name, details),
        };
        self.waiting.push(SdkEvent { details: &shown(details) }.note(Some(node), name));
    }

    fn guide(&mut self, name: &str, now: u64, score: f64, set: Option<&str>) {
        let name = first_chars(name, NAME_CHARS);
        if self.guidance.len() >= GUIDANCE_MAX && !self.guidance.contains_key(&name) {
            return;
        }
        let first = Guidance { best: score, at: now, sets: BTreeSet::new() };
        let guidance = self.guidance.entry(name.clone()).or_insert(first);
        if score > guidance.best {
            (guidance.best, guidance.at) = (score, now);
        }
        if let Some(set) = set.map(|set| first_chars(set, NAME_CHARS))
            && guidance.sets.len() < SETS_MAX
            && guidance.sets.insert(set.clone())
        {
            let text = format!("`{name}` has these true: {set}");
            self.note(GUIDANCE, None, text, json!({"name": name, "set": set, "at": now}));
        }
    }

    /// Adds a note, unless it repeats an earlier one or there are enough of its kind.
    fn once(&mut self, kind: &'static str, node: Option<&str>, text: String) {
        let texts = self.others.entry(kind).or_default();
        if texts.len() < OTHERS_MAX && texts.insert(text.clone()) {
            self.note(kind, node, text, Json::Null);
        }
    }

    fn note(&mut self, kind: &str, node: Option<&str>, text: String, data: Json) {
        let data = if let Json::Object(data) = data { data.into_iter().collect() } else { BTreeMap::new() };
        self.waiting.push(Note { time: 0, kind: kind.to_owned(), node: node.map(str::to_owned), text, data });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(notes: &mut Notes, now: u64, line: &Json) {
        notes.add("n1", now, Piece::Line(line.to_string().as_bytes()));
    }

    #[test]
    fn a_flood_is_bounded_and_does_not_hide_a_violation() {
        let always = |name: &str, condition: bool| json!({"antithesis_assert": {"message": name, "assert_type": "always", "hit": true, "condition": condition}});
        let mut notes = Notes::default();
        for n in 0..PROPERTIES_MAX + 500 {
            add(&mut notes, 0, &always(&format!("request {n}"), true));
            add(&mut notes, 0, &json!({ format!("event {}", n % 100): n }));
        }
        (0..100).for_each(|_| add(&mut notes, 0, &always("late", false)));
        let all = notes.take();
        assert_eq!(all.iter().filter(|note| note.text == "always `late` is false").count(), 10);
        assert_eq!(all.len(), PROPERTIES_MAX + EVENTS_MAX + 10 + 1, "the last is a warning");
    }

    #[test]
    fn guidance_keeps_the_best_score_in_its_direction() {
        let mut notes = Notes::default();
        for (now, left) in [(1, 5), (2, 9), (3, 2), (4, 9)] {
            for (name, maximize) in [("high", true), ("low", false)] {
                let data = json!({"left": left, "right": 1});
                let guidance = json!({"id": name, "guidance_type": "numeric", "maximize": maximize, "hit": true, "guidance_data": data});
                add(&mut notes, now, &json!({ "antithesis_guidance": guidance }));
            }
        }
        notes.conclude(0);
        let best: Vec<_> =
            notes.take().iter().map(|note| json!([note.data["score"], note.data["at"]])).collect();
        assert_eq!(best, [json!([8.0, 2]), json!([-1.0, 3])]);
    }
}
