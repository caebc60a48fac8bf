//! Decides which runs without a verdict have the same cause.

use std::collections::BTreeSet;

use squall_reports::text::gist;

/// Words after which a number names an error, and does not count or measure something.
const BEFORE_CODES: [&str; 8] = ["call", "code", "errno", "error", "http", "signal", "sqlstate", "status"];

/// A text that is equal for reasons that differ only in counts, times, nodes, paths or the order of their clauses.
pub(super) fn cause(reason: &str) -> String {
    let clauses: BTreeSet<String> = gist(reason).split("; ").map(clause).collect();
    Vec::from_iter(clauses).join("; ")
}

fn clause(text: &str) -> String {
    // The error of the operations is the cause, whichever of them a run happened to send.
    let text = text.split_once("(most often: ").map_or(text, |(_, error)| error).to_lowercase();
    let tokens = text.split_whitespace().filter(|token| !token.contains('/'));
    let words =
        tokens.flat_map(|token| token.split(|c: char| !c.is_alphanumeric())).filter(|word| !word.is_empty());
    let (mut kept, mut previous) = (Vec::new(), "");
    for word in words {
        let is_measure =
            word.contains(|c: char| c.is_ascii_digit()) || ["ns", "µs", "ms", "s"].contains(&word);
        // The length of a list, as in `key 1, key 2 and 6 more`, is a count too.
        let continues_list = kept.contains(&word) || ["and", "more"].contains(&word);
        if !continues_list && (!is_measure || BEFORE_CODES.contains(&previous)) {
            kept.push(word);
        }
        previous = word;
    }
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_tell_causes_apart_and_counts_do_not() {
        let few = |f: &str, error: &str| format!("only 3 `{f}` were ok (most often: {error})");
        let both = format!("{}; {}", few("read", "n1 is full"), few("cas", "n2 is full"));
        assert_eq!(cause(&both), cause(&few("write", "n3 is full")));
        assert_eq!(cause("not key 1"), cause("not key 1, key 2 and 6 more"));
        assert_ne!(cause(&few("read", "HTTP 401")), cause(&few("read", "HTTP 503")));
        assert_ne!(cause("n1 ended. Its log ends:\nno disk"), cause("n1 ended. Its log ends:\nno port"));
    }
}
