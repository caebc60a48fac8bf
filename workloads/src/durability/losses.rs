//! Compares each final read with the acknowledged writes of its key.

use std::collections::{BTreeMap, BTreeSet};

use squall_checkers::consistency::{Consistency, Family};
use squall_checkers::{Anomaly, Budget, Check, Verdict};
use squall_facts::Reason;
use squall_history::{History, Op, Outcome, Value};

use super::accesses::{self, Access};
use super::after_rest;
use crate::common::at_least;

const LOST: &str = "lost";
const LISTED_MAX: usize = 10;

/// An access of one key.
type Step<'a> = (Op<'a>, Access<'a>);

/// Finds final reads that lack an appended element, or return a value that an acknowledged write has replaced.
/// Its fields say which orders the model demands of writes. The default demands none.
#[derive(Default)]
pub(crate) struct Losses {
    after_read_of_transaction: bool,
    after_read_of_process: bool,
    after_write_of_process: bool,
    /// Whether stores with this model order writes in real time, although they need not. Causal ones often do not.
    is_usually_timely: bool,
}

impl Losses {
    pub fn new(model: &Consistency) -> Losses {
        let has = |needed| at_least(model.name, needed);
        Losses {
            after_read_of_transaction: has("read-committed"),
            after_read_of_process: has("writes-follow-reads") || has("strong-session-read-committed"),
            after_write_of_process: has("monotonic-writes") || has("strong-session-read-uncommitted"),
            is_usually_timely: has("sequential")
                || has("cursor-stability")
                || model.family == Family::Transactions && !has("read-atomic"),
        }
    }

    /// The acknowledged changes among a key's `steps` that must be visible, and are not in `seen`.
    fn lost<'a>(&self, steps: &[Step<'a>], seen: &Value) -> Vec<Step<'a>> {
        let elements = BTreeSet::from_iter(seen.as_list().unwrap_or_default());
        let is_initial = seen.is_nil() && writers(steps, seen).next().is_none();
        // Those who knew the value when they wrote. Nil is not unique, so nobody is known to have replaced it.
        let (mut processes, mut transaction, mut lost) = (BTreeSet::new(), None, Vec::new());
        for &(op, access) in steps.iter().filter(|(op, _)| op.outcome == Outcome::Ok) {
            match access {
                Access::Append(element) if !elements.contains(element) => lost.push((op, access)),
                Access::Read(value) if value == seen && !seen.is_nil() => {
                    transaction = self.after_read_of_transaction.then_some(op.index);
                    processes.extend(self.after_read_of_process.then_some(op.process));
                }
                Access::Write(value) if value == seen && !seen.is_nil() => {
                    processes.extend(self.after_write_of_process.then_some(op.process));
                }
                Access::Write(_)
                    if is_initial || transaction == Some(op.index) || processes.contains(&op.process) =>
                {
                    lost.push((op, access));
                }
                _ => {}
            }
        }
        lost
    }

    /// An acknowledged write that began after all writes of `seen` had ended. A delete may have found no row in its snapshot.
    fn later_write<'a>(&self, history: &History, steps: &[Step<'a>], seen: &Value) -> Option<Step<'a>> {
        let end =
            writers(steps, seen).map(|op| if op.outcome == Outcome::Ok { op.end } else { u64::MAX }).max()?;
        let nodes = BTreeSet::from_iter(writers(steps, seen).map(|op| history.node_of(op.process)));
        // Any store orders the writes that one node has got one after the other.
        let is_timely = |op: &Op<'_>| {
            self.is_usually_timely
                || nodes.iter().all(|it| it.is_some() && *it == history.node_of(op.process))
        };
        steps.iter().copied().find(|(op, access)| {
            op.outcome == Outcome::Ok
                && op.start > end
                && matches!(access, Access::Write(it) if !it.is_nil())
                && is_timely(op)
        })
    }
}

fn writers<'a>(steps: &[Step<'a>], value: &Value) -> impl Iterator<Item = Op<'a>> {
    steps.iter().filter(move |(_, access)| matches!(access, Access::Write(it) if *it == value)).map(|it| it.0)
}

fn describe(key: i64, (change, access): Step<'_>, read: u32, seen: &Value) -> String {
    let change = change.index;
    match access {
        Access::Append(element) => {
            format!("#{change} appended {element} to key {key}, but the final read #{read} lacks it")
        }
        Access::Write(value) | Access::Read(value) => {
            format!(
                "#{change} wrote {value} to key {key}, but the final read #{read} has the older value {seen}"
            )
        }
    }
}

impl Check for Losses {
    fn name(&self) -> &str {
        "durability"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        after_rest(self.name(), history, |begun| self.judge(history, begun))
    }
}

impl Losses {
    fn judge(&self, history: &History, begun: u64) -> Verdict {
        let (mut keys, mut finals) = (BTreeMap::<i64, Vec<Step<'_>>>::new(), Vec::new());
        for op in history.ops() {
            for (key, access) in accesses::of(&op, op.start >= begun) {
                match access {
                    Access::Read(seen) if op.start >= begun => finals.push((key, op.index, seen)),
                    _ => keys.entry(key).or_default().push((op, access)),
                }
            }
        }
        let (mut anomalies, mut count, mut doubt) = (Vec::new(), 0, None);
        for (key, read, seen) in finals {
            let Some(steps) = keys.get(&key) else { continue };
            let lost = self.lost(steps, seen);
            count += lost.len();
            let first = lost.first().filter(|_| anomalies.len() < LISTED_MAX);
            anomalies.extend(first.map(|&change| Anomaly {
                kind: LOST.into(),
                signature: LOST.into(),
                explanation: format!(
                    "{}. If replicas need more than {} s to catch up, let the probe `healed` wait for them.",
                    describe(key, change, read, seen),
                    super::SETTLE.as_secs()
                ),
                operations: vec![change.0.index, read],
                details: Default::default(),
            }));
            doubt =
                doubt.or_else(|| Some(describe(key, self.later_write(history, steps, seen)?, read, seen)));
        }
        let omitted = count - anomalies.len();
        if let Some(last) = anomalies.last_mut().filter(|_| omitted > 0) {
            last.details.insert("omitted".into(), omitted.into());
        }
        let Some(doubt) = doubt.filter(|_| anomalies.is_empty()) else {
            return Verdict::from_anomalies(self.name(), anomalies);
        };
        let reason = Reason::Contradiction {
            what: format!(
                "{doubt}. The write is lost, unless the store orders writes against real time; the workload `append` or \
                 `set`, or a stronger promise, can tell"
            ),
        };
        let mut verdict = Verdict::unknown(self.name(), reason.to_string());
        verdict.details.extend(Reason::detail(&[reason]));
        verdict
    }
}
