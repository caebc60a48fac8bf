//! Names the failures of test commands. Whatever else they say becomes cases too, so that a known failure covers only what the user has seen.

use std::sync::LazyLock;

use regex_lite::{Captures, Regex};
use squall_facts::notes::Property;

use super::{CIRCUMSTANCE, beside_numbers, joined, words};

/// A quoted text with so many words is a message, and no value.
const SENTENCE_WORDS: usize = 3;
/// Shows binary data, in which any letter or quote may be chance.
const ESCAPED_BYTE: &str = "\\x";

/// The names of the entries of [`Property::cases`].
pub(super) fn test_cases(entries: &[&str]) -> Vec<String> {
    let parts = || entries.iter().map(|it| it.split_once('\n').unwrap_or((it, "")));
    let (further, cases): (Vec<_>, Vec<_>) = parts().partition(|(name, _)| *name == Property::FURTHER);
    let names = Vec::from_iter(cases.iter().map(|(name, message)| test_case(name, message)));
    let quoted = |line: &'_ str| {
        let texts = line.split(['"', '\'']).skip(1).step_by(2);
        Vec::from_iter(texts.filter(|it| it.split_whitespace().count() >= SENTENCE_WORDS).map(str::to_owned))
    };
    let further = further.iter().map(|(_, line)| without_binary(line));
    let lines = further.flat_map(|line| quoted(&line).into_iter().chain([outside_literals(&line)]));
    let said = lines.filter_map(|line| joined(without_values(&line).chain(beside_numbers(&line))));
    let new = Vec::from_iter(said.filter(|line| !names.iter().any(|name| name.ends_with(line))));
    names.into_iter().chain(new.iter().map(|line| format!("{CIRCUMSTANCE}{line}"))).collect()
}

/// A message without binary data. Of Python's literals only the parts with several words stay, which are hardly chance.
fn without_binary(message: &str) -> String {
    static BYTES: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"\bb('(\\.|[^'\\])*'?|"(\\.|[^"\\])*"?)"#).expect("a valid pattern"));
    static ESCAPE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"\\(x..|.)|^b?['"]|['"]$"#).expect("a valid pattern"));
    static PHRASE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("(?i)[a-z]{2} [a-z]{2}").expect("a valid pattern"));
    static KEPT: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"\\x1b\[[\d;]*m|\\x..|([\[\]{}'"]|[A-Za-z]{4,})"#).expect("a valid pattern")
    });
    let rest = BYTES.replace_all(message, |it: &Captures<'_>| match it[0].contains(ESCAPED_BYTE) {
        true => format!(
            " b'{}'",
            Vec::from_iter(ESCAPE.split(&it[0]).filter(|part| PHRASE.is_match(part)))
                .join(" ")
                .replace('\'', "")
        ),
        false => it[0].to_owned(),
    });
    // A word keeps its quotes, which may begin or end a sentence, and what is too long to be chance.
    let plain = |word: &str| match word.contains(ESCAPED_BYTE) {
        true => String::from_iter(KEPT.captures_iter(word).filter_map(|it| Some(it.get(1)?.as_str()))),
        false => word.to_owned(),
    };
    Vec::from_iter(rest.split(' ').map(plain)).join(" ")
}

fn without_values(message: &str) -> impl Iterator<Item = String> {
    let said = message.split_whitespace().filter(|token| !token.contains("://")).flat_map(words);
    said.filter(|word| !["none", "null", "nil", "true", "false"].contains(&&**word) && word.len() > 1)
}

/// The name of a failed test case, and how its message begins, without its values.
fn test_case(name: &str, message: &str) -> String {
    const KEPT: usize = 8;
    const OPERATORS: [(&str, &str); 6] =
        [("==", "eq"), ("!=", "ne"), ("<=", "le"), (">=", "ge"), ("<", "lt"), (">", "gt")];
    let message = &*without_binary(message);
    let plain = match message.starts_with("assert ") && name.is_empty() {
        true => OPERATORS
            .iter()
            .fold(message.to_owned(), |text, (sign, word)| text.replace(sign, &format!(" {word} "))),
        false => outside_literals(message),
    };
    // The length of a masked secret is no part of a name.
    let name = name.split('*').filter(|it| !it.is_empty()).collect::<Vec<_>>().join("*");
    joined([name].into_iter().filter(|it| !it.is_empty()).chain(without_values(&plain).take(KEPT)))
        .unwrap_or_else(|| "unnamed".to_owned())
}

/// A message without what it has in quotes, brackets and braces. An apostrophe follows a word, and a quote at most Python's `b`.
fn outside_literals(message: &str) -> String {
    let (mut plain, mut open) = (String::new(), Vec::new());
    for c in message.chars() {
        let is_apostrophe = plain.ends_with(char::is_alphabetic) && !plain.ends_with(" b");
        match c {
            _ if open.last() == Some(&c) => _ = open.pop(),
            '[' => open.push(']'),
            '{' => open.push('}'),
            _ if !open.is_empty() => {}
            '"' | '\'' if !is_apostrophe => open.push(c),
            _ => plain.push(c),
        }
    }
    plain
}
