//! Collects the errors that programs have logged and got over, and warns of each kind once.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::Wordings;
use squall_facts::details::Uncaught;
use squall_facts::notes::Warned;
use squall_history::Note;

/// How many different errors are told apart, and how many of them get a warning of their own.
const KINDS_MAX: usize = 500;
const QUOTED_MAX: usize = 6;
/// How many classes the warning about the others names.
const CLASSES_MAX: usize = 20;

/// How much speaks for a bug, by the weight of the fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Suspicion {
    is_no_outage: bool,
    is_fatal: bool,
    is_bug: bool,
    follows_start: bool,
}

#[derive(Debug)]
struct Kind {
    message: String,
    suspicion: Suspicion,
    nodes: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(super) struct Logged {
    wordings: Wordings,
    kinds: BTreeMap<usize, Kind>,
}

fn class(message: &str) -> &str {
    let class = message.split(':').next().unwrap_or_default();
    // A panic has only a sentence.
    class.split(' ').next().filter(|_| class.len() > 100).unwrap_or(class)
}

impl Logged {
    /// `follows_start` says that the cluster had served before it.
    pub fn add(&mut self, node: &str, error: Uncaught, is_fatal: bool, follows_start: bool) {
        let is_bug = error.is_bug();
        // Typical bugs have further room, so that a flood of other errors hides no bug.
        let Some(number) = self.wordings.number(&error.message, KINDS_MAX << usize::from(is_bug)) else {
            return;
        };
        let suspicion = Suspicion { is_no_outage: !error.is_outage, is_fatal, is_bug, follows_start };
        let new = Kind { message: error.message, suspicion, nodes: BTreeSet::new() };
        let kind = self.kinds.entry(number).or_insert(new);
        kind.suspicion = kind.suspicion.max(suspicion);
        kind.nodes.insert(node.to_owned());
    }

    /// The most suspicious errors come first, and one of each class before a second of any.
    pub fn warnings(self) -> Vec<Note> {
        let mut kinds = Vec::from_iter(self.kinds.values());
        kinds.sort_by_key(|it| std::cmp::Reverse(it.suspicion));
        let mut classes = BTreeSet::new();
        let (firsts, further): (Vec<_>, Vec<_>) =
            kinds.into_iter().partition(|it| classes.insert(class(&it.message)));
        let kinds = [firsts, further].concat();
        let (quoted, others) = kinds.split_at(kinds.len().min(QUOTED_MAX));
        let of_log = || Warned { is_of_log: Some(true), ..Warned::default() };
        let quote = |Kind { message, suspicion, nodes }: &Kind| {
            let nodes = Vec::from_iter(nodes.iter().map(String::as_str)).join(", ");
            let text = format!("a log has “{message}”; if that is a bug of {nodes}, add it to `trouble`");
            Warned { error: Some(message), is_bug: Some(suspicion.is_bug), ..of_log() }.note(None, text)
        };
        let classes = BTreeSet::from_iter(others.iter().map(|it| class(&it.message)));
        let count = (!others.is_empty()).then(|| {
            let named = Vec::from_iter(classes.into_iter().take(CLASSES_MAX)).join("`, `");
            of_log().note(
                None,
                format!(
                    "the logs have further kinds of errors; there are {}, such as `{named}`",
                    others.len()
                ),
            )
        });
        quoted.iter().copied().map(quote).chain(count).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn harmless_errors_of_the_start_hide_no_later_one() {
        let mut logged = Logged::default();
        let mut add = |node, message: &str, follows_start| {
            logged.add(node, Uncaught { message: message.to_owned(), is_outage: false }, false, follows_start)
        };
        "ABCDEFG".chars().for_each(|it| add("n1", &format!("{it}Error: unused"), false));
        add("n1", "ValueError: the index is gone", true);
        add("n1", "TypeError: no item 7", true);
        add("n2", "TypeError: no item 8", true);
        let texts = Vec::from_iter(logged.warnings().into_iter().map(|it| it.text));
        assert_eq!(
            texts[0],
            "a log has “TypeError: no item 7”; if that is a bug of n1, n2, add it to `trouble`"
        );
        assert!(texts[1].contains("the index is gone"), "{texts:?}");
        assert!(texts[QUOTED_MAX].ends_with("3, such as `EError`, `FError`, `GError`"), "{texts:?}");
    }
}
