//! A model of appendable strings that merges the states that no `get` result can distinguish.
//!
//! A string that is not a prefix of any `get` result cannot be observed until the next `put`, whatever is
//! appended. All such strings share one state; the other states are prefixes of results. A result thus fixes
//! the order of the appends it shows, and the order of unobserved appends is irrelevant.

use std::collections::BTreeSet;

use rustc_hash::FxHashSet;
use squall_history::{History, Op, Outcome};

use crate::models::{BadOp, Effect, KvAppend, KvOp, Model};

/// The model of one key's string, restricted to prefixes of observed results.
#[derive(Debug)]
pub(super) struct Strings {
    /// All answers, sorted, each once.
    answers: Vec<String>,
}

/// A string as (index of the first result it is a prefix of, length in bytes). `None` if there is no such
/// result.
type Seen = Option<(u32, u32)>;

impl Strings {
    /// Collects the `get` results of a history.
    pub(super) fn of(history: &History) -> Self {
        let gets = history.ops().filter(|op| op.f == "get" && op.outcome == Outcome::Ok);
        let mut answers: Vec<String> =
            gets.filter_map(|op| KvAppend.project(&op).ok().flatten()).filter_map(answer).collect();
        answers.sort_unstable();
        answers.dedup();
        Strings { answers }
    }

    fn seen(&self, text: &str) -> Seen {
        let first = self.answers.partition_point(|answer| answer.as_str() < text);
        let begins = self.answers.get(first)?.starts_with(text);
        begins.then_some((first as u32, text.len() as u32))
    }

    fn text(&self, (answer, length): (u32, u32)) -> &str {
        &self.answers[answer as usize][..length as usize]
    }
}

fn answer(op: KvOp) -> Option<String> {
    match op {
        KvOp::Get(seen) => Some(seen),
        KvOp::Put(_) | KvOp::Append(_) => None,
    }
}

impl Model for Strings {
    type State = Seen;
    type Op = KvOp;

    fn init(&self) -> Seen {
        self.seen("")
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<KvOp>, BadOp> {
        KvAppend.project(op)
    }

    fn step(&self, held: &Seen, op: &KvOp) -> Option<Seen> {
        match (op, *held) {
            (KvOp::Put(new), _) => Some(self.seen(new)),
            (KvOp::Append(_), None) => Some(None),
            (KvOp::Append(more), Some((answer, length))) => {
                // If the current result also matches the longer prefix, it is still the first match.
                let rest = &self.answers[answer as usize][length as usize..];
                if rest.starts_with(more.as_str()) {
                    return Some(Some((answer, length + more.len() as u32)));
                }
                Some(self.seen(&[self.text((answer, length)), more].concat()))
            }
            (KvOp::Get(_), None) => None,
            (KvOp::Get(seen), Some(at)) => (self.text(at) == seen).then_some(*held),
        }
    }

    fn effect(&self, op: &KvOp) -> Effect {
        KvAppend.effect(op)
    }

    fn anywhere(&self, ops: &[&KvOp]) -> Option<Vec<Seen>> {
        let appended: FxHashSet<&str> = ops
            .iter()
            .filter_map(|op| if let KvOp::Append(text) = op { Some(text.as_str()) } else { None })
            .filter(|text| !text.is_empty())
            .collect();
        let lengths: BTreeSet<usize> = appended.iter().map(|text| text.len()).collect();
        // No other state can lead to one of these results, whatever is appended.
        let mut states = vec![None];
        for op in ops {
            let KvOp::Get(answer) = op else { continue };
            let is_appended = |at: usize, length: usize| {
                answer.get(at..at + length).is_some_and(|text| appended.contains(text))
            };
            let begun = (0..answer.len())
                .filter(|&at| lengths.range(..=answer.len() - at).any(|&length| is_appended(at, length)));
            states.extend(begun.chain([answer.len()]).map(|at| self.seen(&answer[..at])));
        }
        states.sort_unstable();
        states.dedup();
        Some(states)
    }

    fn pointless(&self, op: &KvOp, others: &[&KvOp]) -> bool {
        KvAppend.pointless(op, others)
    }

    fn describe_state(&self, held: &Seen) -> String {
        match held {
            Some(at) => KvAppend.describe_state(&self.text(*at).to_owned()),
            None => "a string that no read returned".to_owned(),
        }
    }
}
