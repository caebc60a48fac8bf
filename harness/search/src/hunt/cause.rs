//! Decides which runs without a verdict have the same cause.

use std::collections::BTreeSet;

use squall_facts::{Reason, Wordings};
use squall_reports::hunt::Problem;
use squall_reports::text::gist;

/// A text that is equal for reasons that differ only in counts, times, nodes, paths or the order of their clauses.
pub(super) fn cause(reason: &str) -> String {
    let clauses: BTreeSet<String> = gist(reason).split("; ").map(clause).collect();
    Vec::from_iter(clauses).join("; ")
}

/// The cause of a run with this `reason`. If too few operations were ok, it is their error, whichever a run happened to send.
pub(super) fn cause_of_run(reason: &str, typed: &[Reason]) -> String {
    let errors = BTreeSet::from_iter(typed.iter().filter_map(|it| match it {
        Reason::TooFewOk { error, .. } => error.as_deref().map(cause),
        _ => None,
    }));
    if errors.is_empty() || typed.iter().any(Reason::may_be_violation) {
        cause(reason)
    } else {
        Vec::from_iter(errors).join("; ")
    }
}

pub(super) fn cause_of(problem: &Problem) -> String {
    cause_of_run(&problem.reason, problem.reasons.as_deref().unwrap_or_default())
}

fn clause(text: &str) -> String {
    let text = text.to_lowercase();
    let tokens = text.split_whitespace().filter(|token| !token.contains('/'));
    let words =
        tokens.flat_map(|token| token.split(|c: char| !c.is_alphanumeric())).filter(|word| !word.is_empty());
    let (mut kept, mut previous) = (Vec::new(), "");
    for word in words {
        let is_measure =
            word.contains(|c: char| c.is_ascii_digit()) || ["ns", "µs", "ms", "s"].contains(&word);
        // The length of a list, as in `key 1, key 2 and 6 more`, is a count too.
        let continues_list = kept.contains(&word) || ["and", "more"].contains(&word);
        if !continues_list && (!is_measure || Wordings::precedes_code(previous)) {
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
        let few = |f: &str, error: &str| Reason::TooFewOk {
            function: f.into(),
            ok: 3,
            minimum: 9,
            error: Some(error.into()),
        };
        let of = |all: &[Reason]| cause_of_run(&all[0].to_string(), all);
        assert_eq!(
            of(&[few("read", "n1 is full"), few("cas", "n2 is full")]),
            of(&[few("write", "n3 is full")])
        );
        assert_eq!(cause("not key 1"), cause("not key 1, key 2 and 6 more"));
        assert_ne!(of(&[few("read", "HTTP 401")]), of(&[few("read", "HTTP 503")]));
        assert_ne!(cause("n1 ended. Its log ends:\nno disk"), cause("n1 ended. Its log ends:\nno port"));
    }
}
