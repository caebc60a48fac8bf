//! The unanswered operations of one object, and which of them a configuration has used.
//!
//! Unanswered operations of one class differ only in their invocation, so the earliest is always used first and a count
//! for each class says which are left. Configurations share these counts: a *mark* is a node in a tree of uses, and only
//! the counts of one mark are spelled out at a time.

use super::problem::Call;
use crate::models::Effect;

/// The unanswered calls of one class.
struct Kind {
    class: u32,
    overwrites: bool,
    /// By invocation.
    calls: Vec<u32>,
    /// How many of them the current mark has used.
    used: usize,
}

/// One more use after those of `parent`.
#[derive(Clone, Copy)]
struct Use {
    parent: u32,
    kind: u32,
    /// Uses up to and including this one.
    count: u32,
}

/// Unanswered operations that can change the state. Mark 0 has used none.
pub(super) struct Reserve {
    /// By their first invocation.
    kinds: Vec<Kind>,
    len: usize,
    first: u32,
    uses: Vec<Use>,
    current: u32,
}

impl Reserve {
    pub(super) fn new(calls: &[Call], effects: &[Effect]) -> Self {
        let mut kinds: Vec<Kind> = Vec::new();
        let mut kind_of = vec![usize::MAX; effects.len()];
        let mut len = 0;
        for (number, call) in calls.iter().enumerate().filter(|(_, call)| call.is_open()) {
            let effect = effects[call.class as usize];
            if effect == Effect::Observes {
                continue;
            }
            let kind = &mut kind_of[call.class as usize];
            if *kind == usize::MAX {
                *kind = kinds.len();
                let overwrites = effect == Effect::Overwrites;
                kinds.push(Kind { class: call.class, overwrites, calls: Vec::new(), used: 0 });
            }
            kinds[*kind].calls.push(number as u32);
            len += 1;
        }
        let first = kinds.first().map_or(u32::MAX, |kind| kind.calls[0]);
        Reserve { kinds, len, first, uses: vec![Use { parent: 0, kind: 0, count: 0 }], current: 0 }
    }

    /// The number of operations.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// The number of classes.
    pub(super) fn kinds(&self) -> usize {
        self.kinds.len()
    }

    pub(super) fn held_bytes(&self) -> u64 {
        (size_of_val(&self.uses[..]) + size_of_val(&self.kinds[..]) + 4 * self.len) as u64
    }

    /// Whether one of the first `invoked` calls is among them.
    #[inline]
    pub(super) fn has_any(&self, invoked: u32) -> bool {
        self.first < invoked
    }

    /// How many operations a mark has used.
    #[inline]
    pub(super) fn count(&self, mark: u32) -> usize {
        self.uses[mark as usize].count as usize
    }

    /// The mark after one more operation of `kind`.
    pub(super) fn take(&mut self, mark: u32, kind: u32) -> u32 {
        self.uses.push(Use { parent: mark, kind, count: self.uses[mark as usize].count + 1 });
        self.uses.len() as u32 - 1
    }

    /// For each of the `recent` classes its next unused operation among the first `invoked` calls, as (kind, call, class).
    /// Those that are best kept for later come first: an operation that overwrites is possible in every state.
    pub(super) fn available(&mut self, mark: u32, invoked: u32, recent: usize) -> Vec<(u32, u32, u32)> {
        self.switch_to(mark);
        let known = &self.kinds[..self.kinds.partition_point(|kind| kind.calls[0] < invoked)];
        let mut found = Vec::with_capacity(known.len().min(recent));
        for overwrites in [true, false] {
            let kinds = known.iter().enumerate().skip(known.len().saturating_sub(recent));
            for (number, kind) in kinds.filter(|(_, kind)| kind.overwrites == overwrites) {
                let next = kind.calls.get(kind.used).filter(|&&call| call < invoked);
                found.extend(next.map(|&call| (number as u32, call, kind.class)));
            }
        }
        found
    }

    /// Spells out the counts of a mark, by way of its common ancestor with the current one.
    fn switch_to(&mut self, mark: u32) {
        let (mut old, mut new) = (std::mem::replace(&mut self.current, mark), mark);
        while old != new {
            let (undone, done) = (self.uses[old as usize], self.uses[new as usize]);
            if undone.count >= done.count {
                self.kinds[undone.kind as usize].used -= 1;
                old = undone.parent;
            } else {
                self.kinds[done.kind as usize].used += 1;
                new = done.parent;
            }
        }
    }
}
