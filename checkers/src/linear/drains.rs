//! Drains, read as one `dequeue` for each element that came out.
//!
//! A `drain` takes elements out until nothing is left, and answers them in the order in which they came. One
//! without an answer may have taken any number of elements.
//!
//! A history knows when a drain began and ended, not when it took which element. Where nothing else began or
//! ended meanwhile that makes no difference. Where something did, one of two readings is asked for: the first
//! allows fewer orders than the truth, the second more.

use rustc_hash::{FxHashMap, FxHashSet};
use squall_history::internal::{clues, with_process_order, with_processes};
use squall_history::{Builder, Event, EventKind, History, Op, Order, Outcome, ProcessId, Value};

use crate::models::Rule;

/// How to read a drain during which other operations began or ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meanwhile {
    /// It took everything, in order, just before it completed. What is legal so is legal.
    AtItsEnd,
    /// It took each element at any time, in any order. What is illegal so is illegal.
    AtAnyTime,
}

/// A history without drains.
#[derive(Debug)]
pub(super) struct Drained {
    pub history: History,
    /// Whether the two readings differ.
    pub ambiguous: bool,
}

const DRAIN: &str = "drain";

/// The history with dequeues in place of its drains, if it has any.
pub(super) fn drained(history: &History, rule: Rule, meanwhile: Meanwhile) -> Option<Drained> {
    history.function(DRAIN)?;
    let take = if rule == Rule::Newest { "pop" } else { "dequeue" };
    let mut ranks: Vec<u32> = history.ops().flat_map(|op| [op.invoked, op.completed]).collect();
    ranks.sort_unstable();
    let alone = |op: &Op<'_>| ranks.get(ranks.partition_point(|&r| r <= op.invoked)) == Some(&op.completed);
    let unseen = unseen(history);
    let mut out = Events::new(history);
    let mut ambiguous = false;
    for (kind, index) in history.events() {
        let op = history.op(index as usize);
        let event = history.event(kind, index);
        if op.f != DRAIN {
            out.push(event, (index, 0));
            continue;
        }
        let elements = op.output.as_list().unwrap_or_default();
        let differs = elements.len() > 1 && rule != Rule::Any && !alone(&op);
        ambiguous |= differs;
        let together = alone(&op) || differs && meanwhile == Meanwhile::AtItsEnd;
        let took = |kind, value: &Value| Event {
            kind,
            f: take.into(),
            value: value.clone(),
            meta: None,
            ..event.clone()
        };
        let count = match (kind, op.outcome) {
            (_, Outcome::Fail) | (EventKind::Fail | EventKind::Info, _) => 0,
            (_, Outcome::Info) => unseen.get(op.key).copied().unwrap_or(0),
            (EventKind::Invoke, Outcome::Ok) if together => 0,
            (EventKind::Invoke | EventKind::Ok, Outcome::Ok) => elements.len() as u32,
        };
        for part in 0..count {
            if kind == EventKind::Invoke || together {
                out.push(took(EventKind::Invoke, &Value::Nil), (index, part));
            }
            if kind == EventKind::Ok {
                out.push(took(EventKind::Ok, &elements[part as usize]), (index, part));
            }
        }
    }
    Some(Drained { history: out.finish(clues(history).keeps_process_order), ambiguous })
}

/// Puts events together again. Where a process would do two things at a time, another one does the second.
struct Events {
    builder: Builder,
    time: u64,
    fresh: ProcessId,
    busy: FxHashSet<ProcessId>,
    /// Who does an operation, or a part of a drain.
    does: FxHashMap<(u32, u32), ProcessId>,
    /// Who really did each.
    owners: Vec<ProcessId>,
}

impl Events {
    fn new(history: &History) -> Self {
        Events {
            builder: Builder::new(Order::AsGiven),
            time: 0,
            fresh: history.ops().map(|op| op.process).max().map_or(0, |most| most + 1),
            busy: FxHashSet::default(),
            does: FxHashMap::default(),
            owners: Vec::new(),
        }
    }

    fn push(&mut self, event: Event, who: (u32, u32)) {
        let process = match event.kind {
            EventKind::Invoke if self.busy.insert(event.process) => event.process,
            EventKind::Invoke => {
                self.fresh += 1;
                self.fresh - 1
            }
            EventKind::Ok | EventKind::Fail | EventKind::Info => {
                let process = self.does.remove(&who).unwrap_or(event.process);
                self.busy.remove(&process);
                process
            }
        };
        if event.kind == EventKind::Invoke {
            self.does.insert(who, process);
            self.owners.push(event.process);
        }
        self.time = self.time.max(event.time);
        let event = Event { process, time: self.time, ..event };
        self.builder.push(event).expect("whoever completes has invoked, and time does not go back");
    }

    fn finish(self, keeps_process_order: bool) -> History {
        let history = self.builder.finish().expect("events were checked as they came");
        if keeps_process_order { with_process_order(with_processes(history, &self.owners)) } else { history }
    }
}

/// The most elements of each queue that can have come out without anybody seeing them.
fn unseen(history: &History) -> FxHashMap<&Value, u32> {
    let mut left: FxHashMap<&Value, u32> = FxHashMap::default();
    for op in history.ops().filter(|op| matches!(op.f, "enqueue" | "push") && op.outcome != Outcome::Fail) {
        *left.entry(op.key).or_default() += 1;
    }
    for op in history.ops().filter(|op| op.outcome == Outcome::Ok) {
        let taken = match op.f {
            "dequeue" | "pop" => usize::from(!op.output.is_nil()),
            DRAIN => op.output.as_list().map_or(0, <[Value]>::len),
            _ => 0,
        };
        if let Some(left) = left.get_mut(op.key) {
            *left = left.saturating_sub(taken as u32);
        }
    }
    left
}
