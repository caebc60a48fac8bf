//! Short descriptions of anomalies without jargon, for headlines.

use squall_checkers::Anomaly;

use crate::RunResult;
use crate::fold::simplest_first;
use crate::text::{count, inert};

/// Descriptions by anomaly kind, without the suffixes `-realtime` and `-process`.
const WORDS: &[(&str, &str)] = &[
    ("nonlinearizable", "results that no order of the operations explains"),
    ("G0", "writes of two transactions in different orders"),
    ("G1a", "a read of an aborted write"),
    ("dirty-update", "a write on top of an aborted write"),
    ("thin-air-read", "a read of a value that was never written"),
    ("G1b", "a read of a transaction's intermediate write"),
    ("G1c", "transactions that each saw the other's writes"),
    ("G-single", "a transaction that missed an earlier write"),
    ("G-nonadjacent", "transactions that no common order explains"),
    ("G2-item", "transactions that each missed the other's write"),
    ("G2", "transactions that each missed the other's write"),
    ("G-single-predicate", "a selection that missed an earlier write"),
    ("G-nonadjacent-predicate", "transactions that no common order explains"),
    ("phantom", "a row that came or went between two equal selections"),
    ("PMP", "a transaction that saw a row after one of its selections had missed it"),
    ("predicate-mismatch", "a selected row that does not match"),
    ("predicate-read-miss", "a selection that missed a row which was always there"),
    ("duplicate-elements", "a read with the same element twice"),
    ("no-order", "transactions that no common order explains"),
    ("lost-update", "a lost update"),
    ("non-atomic-update", "a lost update, or a read that saw only part of a transaction"),
    ("fractured-read", "a read that saw only part of a transaction"),
    ("internal", "a transaction that did not see its own write"),
    ("incompatible-order", "two reads that disagree on the order of writes"),
    ("lost", "acknowledged data that was lost"),
    ("duplicated", "a duplicated element"),
    ("unexpected", "an element that nobody put there"),
    ("stale", "an element that was seen too late"),
    ("stale-read", "a stale read"),
    ("lost-write", "an acknowledged write that was lost"),
    ("unseen", "acknowledged messages that were never delivered"),
    ("duplicate", "a message that is in its log twice"),
    ("inconsistent-offsets", "two messages with the same offset"),
    ("no-writer-of-value", "a message that nobody sent"),
    ("precommitted-read", "a message that was delivered before it was committed"),
    ("poll-skip", "a consumer that skipped messages"),
    ("nonmonotonic-poll", "a consumer that went back in its log"),
    ("nonmonotonic-send", "messages of one producer out of order"),
    ("two-holders", "a lock with two holders at a time"),
    ("lease-cut-short", "a lease that ended early"),
    ("stale-token-accepted", "a write accepted with a stale fencing token"),
    ("wrong-total", "balances that do not add up"),
    ("negative-value", "a negative balance"),
    ("diverged-replicas", "replicas that differ"),
    ("missed", "an event that a watcher never received"),
    ("invented", "an event that nobody caused"),
    ("contradiction", "answers that contradict each other"),
    ("outlived", "a key that outlived its lease"),
    ("late", "an event after a progress notification that covered it"),
    ("repeated", "two events for one key and revision"),
    ("out-of-order", "changes that were seen out of order"),
    ("before-its-start", "an event from before the start of its watch"),
    ("torn", "a watcher that received only part of a revision"),
    ("term-went-back", "a term that went back"),
    ("revision-given-twice", "two changes with the same revision"),
    ("revision-went-back", "a revision that went back"),
    ("out-of-bounds", "a count that the additions do not explain"),
    ("commit-went-back", "a commit index that went back"),
    ("committed-old-term", "a leader that committed an entry of an older term"),
    ("diverged-commits", "nodes that committed different entries"),
    ("leader-behind", "a leader that lacks committed entries"),
    ("not-a-prefix", "a crash that kept a later write and lost an earlier one"),
    ("changed-after-crash", "a value that changed by itself after a crash"),
    ("causality-violation", "an effect that was seen without its cause"),
    ("prefix-violation", "reads that disagree on which transactions came first"),
    ("read-your-writes-violation", "a client that did not see its own write"),
    ("monotonic-reads-violation", "a client that saw older data after newer"),
    ("monotonic-writes-violation", "writes of one client that were seen out of order"),
    ("writes-follow-reads-violation", "a write that was seen without what its writer had read"),
    ("pram-violation", "reads that contradict the order of a client's operations"),
    ("session-guarantees-violation", "a client that missed what it had written or seen before"),
    ("causal-reverse", "a later write that was seen without an earlier one"),
    ("two-leaders", "two leaders in one term"),
    ("unexpected-exit", "a program that ended by itself"),
    ("panic", "a program that panicked"),
    ("not-recovered", "a cluster that did not recover after healing"),
];

/// Describes an anomaly in a few words, falling back to its kind.
pub fn plainly(anomaly: &Anomaly) -> String {
    // The name of a user's property says what should be true, so alone it would read as the opposite.
    if anomaly.details.get("kind").is_some_and(|kind| kind == "unreachable") {
        return format!("the unreachable “{}” was reached", inert(&anomaly.kind));
    }
    if ["properties/", "assertions/"].iter().any(|check| anomaly.signature.starts_with(check)) {
        return format!("a violation of “{}”", inert(&anomaly.kind));
    }
    let told = [
        ("Stale read: ", "a stale read"),
        ("Read from the future: ", "a read from the future"),
        ("Against the protocol: ", "a node that broke the protocol"),
    ];
    if let Some((_, words)) = told.iter().find(|(label, _)| anomaly.explanation.contains(label)) {
        return (*words).to_owned();
    }
    let kind = anomaly.kind.trim_end_matches("-realtime").trim_end_matches("-process");
    // Log anomalies within a transaction (`int-`) are described like those between transactions.
    let kind = kind.trim_start_matches("int-");
    let words = WORDS.iter().find(|(of, _)| *of == kind).map(|(_, words)| (*words).to_owned());
    words.unwrap_or_else(|| inert(&anomaly.kind))
}

/// The same with a capital, and with the anomaly's kind unless the words have it.
pub(crate) fn heading(anomaly: &Anomaly) -> String {
    let (mut words, kind) = (plainly(anomaly), inert(&anomaly.kind));
    if words != kind {
        words[..1].make_ascii_uppercase();
    }
    if words.contains(&kind) { words } else { format!("{words} ({kind})") }
}

/// The kinds of anomaly that have a description.
pub fn kinds_with_words() -> impl Iterator<Item = &'static str> {
    WORDS.iter().map(|(kind, _)| *kind)
}

/// Describes a run's simplest anomaly and counts the others.
pub fn found(run: &RunResult) -> Option<String> {
    let all = simplest_first(run.checks.values().flat_map(|check| &check.anomalies).map(|a| ((), a)));
    let (_, first) = all.first()?;
    Some(match all.iter().map(|(_, a)| a.occurrences()).sum::<u64>() - 1 {
        0 => plainly(first),
        1 => format!("{}, and 1 more anomaly", plainly(first)),
        n => format!("{}, and {} more anomalies", plainly(first), count(n)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_anomaly_is_told_without_its_name() {
        let told = |kind: &str, explanation: &str| {
            plainly(&Anomaly {
                kind: kind.into(),
                signature: String::new(),
                explanation: explanation.into(),
                operations: vec![],
                details: Default::default(),
            })
        };
        assert_eq!(told("nonlinearizable", "Key 7: Stale read: n5 returned 3"), "a stale read");
        assert_eq!(told("G-single-realtime", "#1"), "a transaction that missed an earlier write");
        assert_eq!(told("somebody's own", ""), "somebody's own");
    }

    #[test]
    fn a_property_is_told_as_violated() {
        let anomaly = Anomaly {
            kind: "lost".into(),
            signature: "properties/lost".into(),
            explanation: String::new(),
            operations: vec![],
            details: Default::default(),
        };
        assert_eq!(plainly(&anomaly), "a violation of “lost”");
    }
}
