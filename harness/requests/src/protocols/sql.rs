//! Names a statement by its first word and its table.

use crate::request::Request;
use crate::{Kind, Protocol};

const FALLIBLE: [&str; 10] =
    ["SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "WITH", "CALL", "EXECUTE", "COMMIT"];
/// The longest identifier of PostgreSQL and MySQL.
const NAME_MAX: usize = 64;
/// The words among which a table is looked for.
const WORDS_MAX: usize = 4096;

/// The words of a statement outside its comments and strings, each with its depth in parentheses. They end at a string whose own end
/// is unclear, because it may be a secret.
fn words(mut text: &str) -> impl Iterator<Item = (&str, i64)> {
    let (is_of_name, mut depth) = (|c: char| c.is_alphanumeric() || "_.\"`".contains(c), 0);
    std::iter::from_fn(move || {
        loop {
            let first = text.chars().next()?;
            depth += i64::from(first == '(') - i64::from(first == ')');
            text = match text.as_bytes() {
                [b'/', b'*', ..] => text.split_once("*/")?.1,
                [b'-', b'-', ..] => text.split_once('\n')?.1,
                [b'\'', ..] => text[1..].split_once('\'').filter(|(string, _)| !string.ends_with('\\'))?.1,
                _ if is_of_name(first) => break,
                _ => &text[first.len_utf8()..],
            };
        }
        let (word, rest) = text.split_at(text.find(|c| !is_of_name(c)).unwrap_or(text.len()));
        text = rest;
        (word.len() <= 3 * NAME_MAX).then_some((word, depth))
    })
}

pub(super) fn request(protocol: Protocol, text: String) -> Request {
    let words = Vec::from_iter(words(&text).take(WORDS_MAX));
    let verb = match &*words.first().map_or("EMPTY", |it| it.0).to_ascii_uppercase() {
        "END" => "COMMIT".to_owned(),
        "START" => "BEGIN".to_owned(),
        other => other.to_owned(),
    };
    // A function such as `extract` has a `FROM` too, and a subquery has no table right after its own.
    let after = |key: &str| {
        let pairs = words.windows(2).filter(|it| it[0].0.eq_ignore_ascii_case(key) && it[0].1 == it[1].1);
        pairs.min_by_key(|it| it[0].1).map(|it| it[1].0)
    };
    let table = match &*verb {
        "SELECT" | "DELETE" => after("FROM"),
        "INSERT" | "REPLACE" | "MERGE" => after("INTO"),
        "UPDATE" | "CALL" => words.get(1).map(|it| it.0),
        _ => None,
    };
    let name = table.and_then(|it| it.rsplit('.').next()).unwrap_or_default();
    let object = name.trim_matches(['"', '`']).to_ascii_lowercase();

    Request {
        can_fail: FALLIBLE.contains(&&*verb),
        kind: Kind { protocol, verb, object },
        text,
        has_idempotency_key: false,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_table_is_that_of_the_outermost_query() {
        let table = |text: &str| super::request(crate::Protocol::Mysql, text.to_owned()).kind.object;
        for text in [
            "select coalesce(n, ' from b') from a",
            "select extract(epoch from t) from a",
            "select 1 from (select 1 from a) b",
        ] {
            assert_eq!(table(text), "a", "{text}");
        }
        assert_eq!(table(r"select 'it\'s from secret' from a"), "");
    }
}
