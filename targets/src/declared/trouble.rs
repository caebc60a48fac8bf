//! The key `trouble` has plain texts, while `state` and `test` have regular expressions. One written here would never match.

use squall_engine::described::UNTESTED;

/// Whether a text has an operator of regular expressions or wildcards, other than in the ways that logs often have them.
fn looks_like_a_pattern(text: &str) -> bool {
    // As in `*** Caught signal` and `C++`.
    let stands_alone = |sign: char| text.split(|c| c != sign).any(|run| run.len() == 1);
    let is_a_column = text.starts_with("| ") && text.trim_end().ends_with(" |");
    let enclosed =
        |open, close| text.split(open).skip(1).filter_map(move |rest| Some(rest.split_once(close)?.0));
    text.contains(['\\', '?'])
        || text.starts_with('^')
        || text.ends_with('$')
        || text.contains('|') && !is_a_column
        || stands_alone('*')
        || stands_alone('+')
        || enclosed('[', ']').any(is_a_class)
        || enclosed('{', '}').any(|count| count.starts_with(|c: char| c.is_ascii_digit()))
}

/// Whether this is a class of characters if it stands in brackets, and not a tag such as `ERROR`.
fn is_a_class(inside: &str) -> bool {
    let is_range =
        |it: &[u8]| it[1] == b'-' && matches!((it[0], it[2]), (b'a', b'f' | b'z') | (b'A', b'F' | b'Z'));
    inside.len() == 2
        || inside.starts_with(['^', ':'])
        || !inside.contains(char::is_alphabetic)
        || inside.as_bytes().windows(3).any(is_range)
}

pub(super) fn warnings(trouble: &[String]) -> impl Iterator<Item = String> {
    trouble.iter().filter(|text| looks_like_a_pattern(text)).map(|text| {
        format!("{UNTESTED}`{text}` under `trouble` as a regular expression; it is searched as it stands, so list each plain text")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_told_from_texts_with_punctuation() {
        for pattern in [
            "FATAL|corrupt",
            "FATAL:|PANIC:",
            "(FATAL)|(PANIC)",
            "FATAL | PANIC",
            r"page \d+",
            "^panic",
            "lost.*block",
            "*corrupt*",
            "FATAL: +page",
            "[Cc]orrupt",
            "page [0-9]",
            "id [a-f0-9]",
            "errors?",
            "0{8}",
            "[[:digit:]]",
        ] {
            assert!(looks_like_a_pattern(pattern), "{pattern}");
        }
        for text in [
            "*** Caught signal",
            "[ERROR] mysqld",
            "| FATAL |",
            "java.lang.Error",
            "assert(x)",
            "C++ exception",
            "[F] a$b",
        ] {
            assert!(!looks_like_a_pattern(text), "{text}");
        }
    }
}
