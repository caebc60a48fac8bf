//! The key `trouble` has plain texts, while `state` and `test` have regular expressions. One written here would never match.

use squall_engine::described::UNTESTED;

/// What regular expressions have, and the lines of logs seldom do.
const OF_PATTERNS: [&str; 12] =
    [r"\d", r"\w", r"\s", r"\b", r"\[", r"\.", r"\(", ".*", ".+", "(?", "[0-9]", "[a-z]"];

fn looks_like_a_pattern(text: &str) -> bool {
    let is_choice = |(at, _): (usize, &str)| {
        text[..at].ends_with(char::is_alphanumeric) && text[at + 1..].starts_with(char::is_alphanumeric)
    };
    text.match_indices('|').any(is_choice)
        || text.starts_with('^')
        || text.ends_with('$')
        || OF_PATTERNS.iter().any(|it| text.contains(it))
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
        for pattern in ["FATAL|corrupt", r"page \d+", "^panic", "lost.*block"] {
            assert!(looks_like_a_pattern(pattern), "{pattern}");
        }
        for text in ["*** Caught signal", "[ERROR] mysqld", "| FATAL |", "java.lang.Error", "assert(x)"] {
            assert!(!looks_like_a_pattern(text), "{text}");
        }
    }
}
