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
        || text.starts_with('/') && text.trim_end_matches(['i', 'g']).ends_with('/')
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
    trouble.iter().filter_map(|text| {
        let (shown, meant) = (text.replace('\n', "\\n"), meant_as(text)?);
        Some(format!("{UNTESTED}`{shown}` under `trouble` as {meant}; it is searched as it stands, so list each plain text"))
    })
}

/// What a text seems to be, if not a part of one line of a log.
fn meant_as(text: &str) -> Option<&'static str> {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || "._-".contains(c));
    let has_placeholder =
        text.split('{').skip(1).any(|rest| rest.split_once('}').is_some_and(|(name, _)| is_name(name)));
    if text.contains('\n') {
        Some("lines without their line breaks")
    } else if has_placeholder || ["%d", "%s", "%v", "{}"].iter().any(|it| text.contains(it)) {
        Some("a text with placeholders")
    } else {
        looks_like_a_pattern(text).then_some("a regular expression")
    }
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
            assert_eq!(meant_as(text), None, "{text}");
        }
        for text in ["FATAL\nPANIC\n", "{name} is corrupt", "page %d", "/corrupt/i"] {
            assert!(meant_as(text).is_some(), "{text}");
        }
    }
}
