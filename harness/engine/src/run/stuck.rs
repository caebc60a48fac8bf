//! The keys that got no answer when they were last asked for. A cache can keep the error of an outage for one page, and a dead
//! transaction can keep the lock of one row, while all other operations succeed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use squall_facts::notes::UNSTEADY;
use squall_history::Value;

use super::recovery::{ROUND_TIME, Recovery};
use super::{ActiveRun, FINAL_LIMIT_MIN};
use crate::Error;
use crate::operation::Operation;
use crate::scheduler::Load;

/// The most keys that are remembered. The one whose last failure is the oldest goes first.
const KEYS_MAX: usize = 200;

/// A node, a function and a key. A read also has its value, which may name what it reads.
type Subject = (usize, Arc<str>, Value, Value);

/// The last operation on such a key.
#[derive(Clone, Debug)]
pub(crate) struct Unanswered {
    pub op: Operation,
    pub node: usize,
    pub error: String,
    /// How many in a row got no answer.
    pub count: u32,
    /// Whether its node was answering others at the time.
    is_alone: bool,
    /// Grows with each failure of any key.
    order: u64,
}

impl Unanswered {
    /// Reading again is harmless. Writing again can cover up a loss, so that needs a sign that the key itself is stuck.
    fn is_owed(&self) -> bool {
        self.op.read_only || self.count > 1 && self.is_alone
    }
}

#[derive(Debug, Default)]
pub(super) struct StuckKeys {
    keys: BTreeMap<Subject, Unanswered>,
    failures: u64,
}

fn subject(op: &Operation, node: usize) -> Subject {
    (node, op.f.clone(), op.key.clone(), if op.read_only { op.value.clone() } else { Value::Nil })
}

impl StuckKeys {
    /// Forgets the key of an operation, as when that was answered.
    pub fn remove(&mut self, op: &Operation, node: usize) {
        if !self.keys.is_empty() {
            self.keys.remove(&subject(op, node));
        }
    }

    /// `is_alone` says that no fault is active, and that the node has answered others since the last one.
    pub fn add(&mut self, op: &Operation, node: usize, error: &str, is_alone: bool) {
        let subject = subject(op, node);
        // The function as a whole has its own criteria.
        if (&subject.2, &subject.3) == (&Value::Nil, &Value::Nil) {
            return;
        }
        self.failures += 1;
        let count = self.keys.get(&subject).map_or(0, |it| it.count) + 1;
        let (op, error) = (op.clone(), error.to_owned());
        self.keys.insert(subject, Unanswered { op, node, error, count, is_alone, order: self.failures });
        if self.keys.len() > KEYS_MAX {
            let least = self.keys.iter().min_by_key(|(_, it)| (it.is_owed(), it.is_alone, it.order));
            least.map(|(subject, _)| subject.clone()).and_then(|it| self.keys.remove(&it));
        }
    }

    /// The keys that must be tried again.
    pub fn owed(&self) -> impl Iterator<Item = &Unanswered> {
        self.keys.values().filter(|it| it.is_owed())
    }
}

impl ActiveRun<'_> {
    /// Sends the owed keys in rounds until all are answered, and moves `served` if that needs waiting. Returns the keys that
    /// still got no answer in a round that began after the limit.
    pub(super) async fn wait_for_keys(
        &self,
        load: &mut Load,
        served: &mut Option<Instant>,
    ) -> Result<Vec<Unanswered>, Error> {
        let (deployment, limit) = (&self.deployment, self.spec.recovery_limit.max(FINAL_LIMIT_MIN));
        let (criteria, begun) = (&deployment.criteria, Instant::now());
        let (mut round, mut is_late) = (0, false);
        // A correct system may refuse the keys whose data was damaged.
        while self.spoilt_nodes().next().is_none() && !deployment.stop.is_stopped() && !self.room.is_short() {
            let mut owed = criteria.unanswered_keys();
            owed.retain(|it| load.reaches(it.node) && deployment.must_serve(it.node));
            if round > 0 {
                // A standby answers no key at all.
                owed.retain(|it| criteria.has_node_served(it.node, &it.op.f, deployment.quiet_since()));
            }
            if is_late {
                // Keys that hang may have left no time for the others.
                owed.retain(|it| it.is_alone);
            }
            if owed.is_empty() || is_late {
                return Ok(owed);
            }
            deployment.set_awaited(Some("all keys to be answered again".into()));
            // The first round may only have met stale connections.
            if round > 1 {
                if round == 2 {
                    self.restart_if_to_blame(&[]).await;
                }
                let pause = (limit / 32 * (1 << round.min(5))).min(limit.saturating_sub(begun.elapsed()));
                _ = tokio::time::timeout(pause, deployment.stop.stopped()).await;
                (*served, is_late) = (Some(Instant::now()), begun.elapsed() >= limit);
            }
            load.repeat(owed, if is_late { limit } else { ROUND_TIME }).await?;
            round += 1;
        }
        Ok(Vec::new())
    }

    /// Leaves the recovery undecided, with a cause for each function. `seconds` have passed since healing.
    pub(super) fn note_stuck_keys(&self, stuck: &[Unanswered], seconds: f64) -> Recovery {
        let mut by_function = BTreeMap::<&str, Vec<&Unanswered>>::new();
        stuck.iter().for_each(|it| by_function.entry(&it.op.f).or_default().push(it));
        for (f, keys) in by_function {
            let Unanswered { op, node, error, count, .. } = keys[0];
            let key = if op.key == Value::Nil { &op.value } else { &op.key };
            let more = if keys.len() > 1 { format!(" and {} more", keys.len() - 1) } else { String::new() };
            let why = format!(
                "`{f}` of {key}{more} still gets no answer {seconds:.0} s after healing, although other keys do \
                 ({count} attempts on {}; the last: {error}); if that is a right answer, return it as a result",
                self.deployment.name(*node)
            );
            self.note_undecided(Some(&format!("{UNSTEADY}/{f}")), why);
        }
        Recovery::Partial
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A word is a `r`ead or a `w`rite, its key, and `+` for an answer, `?` for none, or `!` for none while others get theirs.
    fn owed(words: &str) -> Vec<i64> {
        let mut keys = StuckKeys::default();
        for word in words.split_whitespace() {
            let key: i64 = word[1..word.len() - 1].parse().unwrap();
            let make = if word.starts_with('r') { Operation::read } else { Operation::new };
            let op = make(&"f".into(), key.into(), Value::Nil);
            match word.ends_with('+') {
                true => keys.remove(&op, 0),
                false => keys.add(&op, 0, "503", word.ends_with('!')),
            }
        }
        keys.owed().filter_map(|it| it.op.key.as_int()).collect()
    }

    #[test]
    fn a_read_is_owed_after_any_failure_and_a_write_only_if_it_keeps_failing_alone() {
        assert_eq!(owed("r1? r2? r2+ r3+"), [1]);
        assert_eq!(owed("w1? w1? w2! w3? w3! w4? w4! w4+ w4!"), [3]);
    }

    #[test]
    fn a_long_outage_does_not_push_out_a_key_that_is_stuck() {
        let outage = String::from_iter((1..=2 * KEYS_MAX).map(|key| format!(" r{key}?")));
        let owed = owed(&format!("r0? r0!{outage}"));
        assert_eq!((owed.len(), owed[0], owed[1]), (KEYS_MAX, 0, KEYS_MAX as i64 + 2));
    }
}
