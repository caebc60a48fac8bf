//! Parses a line that an SDK wrote.

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Deserializer, Map, Value as Json};

/// The Go SDK fails this assertion itself in every program that was built without cgo.
const ABOUT_CGO: &str = "Go application under test compiled with CGO enabled";
const ASSERT: &str = "antithesis_assert";
/// How many places of a damaged line are tried as the beginning of an intact message.
const RESTARTS_MAX: usize = 8;

#[derive(Debug, PartialEq)]
pub(super) enum Message {
    Assertion(Assertion),
    /// Numeric guidance, as a score of which more is better.
    Score {
        name: String,
        score: f64,
    },
    /// Boolean guidance: the names that are true, and their score.
    Flags {
        name: String,
        set: Vec<String>,
        score: f64,
    },
    /// The language and version of an SDK.
    Sdk(String),
    /// A warning or error of the SDK itself.
    Complaint(String),
    Event {
        name: String,
        details: Json,
    },
    /// Text that is no message, and whether it may have been a violation.
    Unreadable {
        text: String,
        may_be_violation: bool,
    },
}

#[derive(Debug, PartialEq)]
pub(super) struct Assertion {
    pub kind: &'static str,
    pub name: String,
    /// `None` if the message only declares it.
    pub holds: Option<bool>,
    /// `file:line`, or empty.
    pub location: String,
    pub function: String,
    pub details: Json,
}

/// The messages in a line. There can be several, because a process that is killed leaves its line unfinished.
pub(super) fn parse(line: &str) -> Vec<Message> {
    if let Ok(Json::Object(object)) = serde_json::from_str(line) {
        return interpret(object, line);
    }
    let line = quote_non_finite(line.trim_start_matches('\u{feff}'));
    let restarts = line.rmatch_indices("{\"antithesis_").map(|(at, _)| at).take(RESTARTS_MAX);
    // A message in the details of a torn line is followed by closing braces, so it is not taken for one.
    let intact = restarts.chain([0]).filter_map(|at| Some((at, objects(&line[at..])?))).last();
    let (at, intact) = intact.unwrap_or((line.len(), Vec::new()));
    let torn = (at > 0).then(|| unreadable(&line[..at]));
    let whole = |text| object(text).map_or_else(|| vec![unreadable(text)], |object| interpret(object, text));
    torn.into_iter().chain(intact.into_iter().flat_map(whole)).collect()
}

/// Splits a text into JSON values, if it consists of nothing else.
fn objects(text: &str) -> Option<Vec<&str>> {
    let (mut values, mut all, mut from) =
        (Deserializer::from_str(text).into_iter::<IgnoredAny>(), Vec::new(), 0);
    while let Some(value) = values.next() {
        value.ok()?;
        all.push(&text[std::mem::replace(&mut from, values.byte_offset())..from]);
    }
    Some(all)
}

/// Parses an object. An assertion is kept without its details if those are nested too deeply or are not Unicode.
fn object(text: &str) -> Option<Map<String, Json>> {
    #[derive(Deserialize, Serialize)]
    struct Plain {
        antithesis_assert: Fields,
    }
    #[derive(Default, Deserialize, Serialize)]
    #[serde(default)]
    struct Fields {
        id: Json,
        message: Json,
        assert_type: Json,
        hit: Json,
        must_hit: Json,
        condition: Json,
        location: Json,
    }
    let plain =
        || serde_json::from_value(serde_json::to_value(serde_json::from_str::<Plain>(text).ok()?).ok()?).ok();
    serde_json::from_str(text).ok().or_else(plain)
}

/// Turns `NaN` and `Infinity`, which Python writes although JSON has no such numbers, into strings.
fn quote_non_finite(mut text: &str) -> String {
    let (mut out, mut in_string, mut is_escaped) = (String::with_capacity(text.len()), false, false);
    while let Some(next) = text.chars().next() {
        let word =
            ["NaN", "Infinity", "-Infinity"].into_iter().find(|word| !in_string && text.starts_with(word));
        match word {
            Some(word) => out.extend(["\"", word, "\""]),
            None => out.push(next),
        }
        in_string ^= next == '"' && !is_escaped;
        is_escaped = next == '\\' && !is_escaped;
        text = &text[word.map_or(next.len_utf8(), str::len)..];
    }
    out
}

fn unreadable(text: &str) -> Message {
    let compact = text.replace(' ', "");
    // The user's details may contain anything.
    let head = compact.split("\"details\"").next().unwrap_or_default();
    let has = |field: &str| head.contains(field);
    let is_harmless = has("\"hit\":false")
        || has("\"assert_type\":\"sometimes\"")
        || has("\"assert_type\":\"always\"") && has("\"condition\":true");
    let assertions = text.matches(ASSERT).count().max(text.matches("\"assert_type\"").count());
    Message::Unreadable { text: text.to_owned(), may_be_violation: assertions > usize::from(is_harmless) }
}

fn interpret(object: Map<String, Json>, line: &str) -> Vec<Message> {
    let message = |(key, mut body): (String, Json)| match key.as_str() {
        ASSERT if body["id"] == ABOUT_CGO => Some(Message::Sdk("Go without cgo".to_owned())),
        ASSERT => Some(assertion(&mut body).map_or_else(|| unreadable(line), Message::Assertion)),
        "antithesis_guidance" => guidance(&body),
        "antithesis_sdk" => {
            Some(Message::Sdk(format!("{} {}", text(&body["language"]["name"]), text(&body["sdk_version"]))))
        }
        "antithesis_warning" | "antithesis_error" => {
            Some(Message::Complaint(body["message"].as_str().map_or_else(|| body.to_string(), str::to_owned)))
        }
        _ => Some(Message::Event { name: key, details: body }),
    };
    object.into_iter().filter_map(message).collect()
}

fn text(value: &Json) -> &str {
    value.as_str().unwrap_or_default()
}

fn name(body: &Json) -> Option<String> {
    let mut names = [&body["message"], &body["id"]].into_iter().filter_map(Json::as_str).peekable();
    names.peek()?;
    Some(names.find(|name| !name.trim().is_empty()).unwrap_or("unnamed assertion").to_owned())
}

fn assertion(body: &mut Json) -> Option<Assertion> {
    let condition = body["condition"].as_bool();
    let (kind, holds) = match (body["assert_type"].as_str()?, body["must_hit"].as_bool()) {
        ("always", Some(false)) => ("always-or-unreachable", condition),
        ("always", _) => ("always", condition),
        ("sometimes", _) => ("sometimes", condition),
        ("reachability", Some(true)) => ("reachable", Some(true)),
        ("reachability", Some(false)) => ("unreachable", Some(false)),
        _ => return None,
    };
    let holds = if body["hit"].as_bool()? { Some(holds?) } else { None };
    // Without its instrumentor, the Java SDK fills the location with placeholders.
    let place = if body["location"]["file"] == "file" { &Json::Null } else { &body["location"] };
    let location = match (text(&place["file"]), place["begin_line"].as_u64()) {
        (file, Some(line @ 1..)) if !file.is_empty() => format!("{file}:{line}"),
        (file, _) => file.to_owned(),
    };
    let (name, function) = (name(body)?, text(&place["function"]).to_owned());
    Some(Assertion { kind, name, holds, location, function, details: body["details"].take() })
}

/// Guidance that is only declared, or that squall does not understand, is left out: no verdict depends on it.
fn guidance(body: &Json) -> Option<Message> {
    let (name, data) = (name(body)?, &body["guidance_data"]);
    let sign = if body["maximize"].as_bool()? { 1.0 } else { -1.0 };
    match body["guidance_type"].as_str().filter(|_| body["hit"] == true)? {
        "numeric" => {
            let score = sign * (data["left"].as_f64()? - data["right"].as_f64()?) + 0.0;
            score.is_finite().then_some(Message::Score { name, score })
        }
        "boolean" => {
            let set = data.as_object()?.iter().filter(|(_, value)| **value == true);
            let mut set: Vec<String> = set.map(|(flag, _)| flag.clone()).collect();
            set.sort();
            Some(Message::Flags { name, score: sign * set.len() as f64 + 0.0, set })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(assert_type: &str, [hit, must_hit, condition]: [bool; 3], details: &str) -> String {
        format!(
            r#"{{"antithesis_assert": {{"id": "p", "message": "p", "assert_type": "{assert_type}", "hit": {hit}, "must_hit": {must_hit}, "condition": {condition}, "details": {details}}}}}"#
        )
    }

    /// One letter for each message: true, false, declared, may be a violation, harmless text, anything else.
    fn letters(line: &str) -> String {
        let letter = |message| match message {
            Message::Assertion(Assertion { holds, .. }) => {
                holds.map_or('d', |holds| if holds { 't' } else { 'f' })
            }
            Message::Unreadable { may_be_violation, .. } => {
                if may_be_violation {
                    '?'
                } else {
                    '-'
                }
            }
            _ => 'e',
        };
        parse(line).into_iter().map(letter).collect()
    }

    #[test]
    fn reachability_ignores_its_condition_and_a_declaration_is_no_result() {
        for condition in [false, true] {
            assert_eq!(letters(&line("reachability", [true, true, condition], "null")), "t");
            assert_eq!(letters(&line("reachability", [true, false, condition], "null")), "f");
            assert_eq!(letters(&line("always", [false, true, condition], "null")), "d");
        }
        assert_eq!(
            letters(&line("always", [true, true, false], "null").replace("\"p\"", &format!("{ABOUT_CGO:?}"))),
            "e"
        );
    }

    #[test]
    fn a_violation_is_read_whatever_its_details_are() {
        let deep = "[".repeat(500) + &"]".repeat(500);
        for details in [r#"{"a": NaN, "b\"NaN": [-Infinity]}"#, r#""\ud800""#, "1e999", &deep] {
            assert_eq!(letters(&line("always", [true, true, false], details)), "f", "{details}");
        }
    }

    #[test]
    fn a_line_that_is_torn_anywhere_neither_invents_nor_hides_a_violation() {
        let (failed, passed) =
            (line("always", [true, true, false], "1"), line("always", [true, true, true], "1"));
        let quoting = line("always", [true, true, true], &format!("[{failed}, 1]"));
        for cut in ASSERT.len() + 2..failed.len() {
            assert_eq!(letters(&failed[..cut]), "?");
            assert_eq!(letters(&format!("{}{passed}", &failed[..cut])), "?t");
        }
        for cut in 1..passed.len() {
            assert!(letters(&format!("{}{failed}", &passed[..cut])).ends_with('f'), "{cut}");
        }
        assert!(!letters(&quoting[..quoting.len() - 1]).contains('f'));
        assert_eq!(letters(&passed[..passed.len() - 1]), "-");
        assert_eq!(letters(&format!("{passed}{failed}\r")), "tf");
        assert_eq!(["hello", "7", r#"{"antithesis_assert": 7}"#].map(letters), ["-", "-", "?"]);
    }
}
