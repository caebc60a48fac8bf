//! Why an operation may be missing from a certificate.

use std::collections::BTreeSet;

use squall_history::{Op, Value};

use super::sequential::Kind;

/// An operation that the certificate lists.
#[derive(Clone, Copy, Debug)]
pub(super) struct Listed<'a> {
    pub op: Op<'a>,
    /// It counts as one that may take effect at any time after its invocation, or never.
    pub open: bool,
}

/// What the listed operations leave to say about one that is not listed.
pub(super) struct Absence<'a> {
    kind: &'a Kind,
    any_start: bool,
    /// The latest completion and the earliest invocation of listed operations that are not open.
    end: u32,
    begin: u32,
    /// Values that a listed operation observes or names.
    observed: BTreeSet<&'a Value>,
    anything_else: bool,
    /// Which elements go in, and which come out.
    put: BTreeSet<&'a Value>,
    taken: BTreeSet<&'a Value>,
    /// Whether each element goes in once and certainly comes out, so that nobody else can have taken it.
    all_are_seen_to_leave: bool,
    /// The processes that release (false) and acquire (true) a lock.
    turns: BTreeSet<(u32, bool)>,
}

impl<'a> Absence<'a> {
    pub(super) fn new(kind: &'a Kind, any_start: bool, listed: &[Listed<'a>]) -> Self {
        let closed = || listed.iter().filter(|l| !l.open).map(|l| l.op);
        let (mut observed, mut taken) = (BTreeSet::new(), BTreeSet::new());
        let (mut put, mut anything_else) = (BTreeSet::new(), false);
        for Listed { op, .. } in listed {
            match (op.f, op.input.as_pair()) {
                ("read" | "get", _) => _ = observed.insert(op.output),
                ("cas", _) if op.output.as_str() == Some("mismatch") => anything_else = true,
                ("cas", Some((old, _))) => _ = observed.insert(old),
                ("enqueue" | "push", _) => _ = put.insert(op.input),
                ("dequeue" | "pop", _) => _ = taken.insert(op.output),
                _ => {}
            }
        }
        let puts = listed.iter().filter(|l| matches!(l.op.f, "enqueue" | "push")).count();
        let leaves =
            |element: &&Value| closed().any(|op| matches!(op.f, "dequeue" | "pop") && op.output == *element);
        Absence {
            all_are_seen_to_leave: puts == put.len() && put.iter().all(leaves),
            turns: listed.iter().map(|l| (l.op.process, l.op.f == "acquire")).collect(),
            kind,
            any_start,
            end: closed().map(|op| op.completed).max().unwrap_or(0),
            begin: closed().map(|op| op.invoked).min().unwrap_or(0),
            observed,
            anything_else,
            put,
            taken,
        }
    }

    /// Whether leaving the operation out can only have made more orders legal.
    pub(super) fn may_be_absent(&self, op: &Op<'_>) -> bool {
        let after = op.invoked > self.end;
        let past = self.any_start && op.completed < self.begin;
        self.kind.says_nothing(op) || self.kind.only_looks(op) || after || past || self.is_irrelevant(op)
    }

    /// Whether it could help none of those that are listed.
    fn is_irrelevant(&self, op: &Op<'_>) -> bool {
        match (self.kind.model.as_str(), op.f, op.input.as_pair()) {
            // A value that nobody observes: whatever is legal with it as the value is legal without the
            // operation, unless somebody observed that the value was not another.
            ("register" | "cas-register" | "versioned-register", "write", _) => {
                !self.anything_else && !self.observed.contains(op.input)
            }
            ("register" | "cas-register" | "versioned-register", "cas", Some((_, new))) => {
                !self.anything_else && !self.observed.contains(new)
            }
            // An element that nobody takes is only in the way; without it, the rest still come out by the rule.
            ("fifo-queue" | "unordered-queue" | "priority-queue" | "stack", "enqueue" | "push", _) => {
                !self.taken.contains(op.input)
            }
            ("fifo-queue" | "unordered-queue" | "priority-queue" | "stack", "dequeue" | "pop", _) => {
                let seen = op.outcome == squall_history::Outcome::Ok;
                if seen { !self.put.contains(op.output) } else { self.all_are_seen_to_leave }
            }
            // A hold that never ends only keeps others out, and one that only ends may as well be over from the start.
            ("owner-mutex" | "fenced-mutex" | "reentrant-mutex", "acquire" | "release", _) => {
                !self.turns.contains(&(op.process, op.f != "acquire"))
            }
            // A text that no answer contains was gone before anybody looked.
            ("kv-append", "put" | "append", _) => {
                let text = op.input.as_str().unwrap_or("");
                !self.observed.iter().any(|seen| seen.as_str().unwrap_or("").contains(text))
            }
            ("set", "add" | "remove", _) => {
                self.kind.elements.as_ref().is_some_and(|elements| !elements.contains(op.input))
            }
            _ => false,
        }
    }
}
