//! Names a statement by its first word and its table.

use crate::request::Request;
use crate::{Kind, Protocol};

const FALLIBLE: [&str; 10] =
    ["SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "WITH", "CALL", "EXECUTE", "COMMIT"];
/// The longest identifier of PostgreSQL and MySQL.
const NAME_MAX: usize = 64;

/// The words of a statement outside its comments. They end at the first string, which may be a secret.
fn words(mut text: &str) -> impl Iterator<Item = &str> {
    let is_of_name = |c: char| c.is_alphanumeric() || "_.\"`".contains(c);
    std::iter::from_fn(move || {
        loop {
            let first = text.chars().next().filter(|c| *c != '\'')?;
            text = match text.as_bytes() {
                [b'/', b'*', ..] => text.split_once("*/")?.1,
                [b'-', b'-', ..] => text.split_once('\n')?.1,
                _ if is_of_name(first) => break,
                _ => &text[first.len_utf8()..],
            };
        }
        let (word, rest) = text.split_at(text.find(|c| !is_of_name(c)).unwrap_or(text.len()));
        text = rest;
        Some(word).filter(|word| word.len() <= 3 * NAME_MAX)
    })
}

pub(super) fn request(protocol: Protocol, text: String) -> Request {
    let mut words = words(&text);
    let verb = match &*words.next().unwrap_or("EMPTY").to_ascii_uppercase() {
        "END" => "COMMIT".to_owned(),
        "START" => "BEGIN".to_owned(),
        other => other.to_owned(),
    };
    let mut after = |key: &str| words.by_ref().skip_while(|word| !word.eq_ignore_ascii_case(key)).nth(1);
    let table = match &*verb {
        "SELECT" | "DELETE" => after("FROM"),
        "INSERT" | "REPLACE" | "MERGE" => after("INTO"),
        "UPDATE" | "CALL" => words.next(),
        _ => None,
    };
    let name = table.and_then(|it| it.rsplit('.').next()).unwrap_or_default();
    let object = name.trim_matches(['"', '`']).to_ascii_lowercase();
    drop(words);
    Request {
        can_fail: FALLIBLE.contains(&&*verb),
        kind: Kind { protocol, verb, object },
        text,
        has_idempotency_key: false,
    }
}
