//! The keys that got no answer when they were last asked for. A cache can keep the error of an outage for one page, and a dead
//! transaction can keep the lock of one row, while all other operations succeed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use squall_facts::notes::UNSTEADY;
use squall_history::Value;

use super::criteria::Attempt;
use super::odds::{Odds, names_a_failing_server};
use super::recovery::{ROUND_TIME, Recovery};
use super::silences::WARMING;
use super::{ActiveRun, FINAL_LIMIT_MIN};
use crate::Error;
use crate::described::UNTESTED;
use crate::operation::Operation;
use crate::scheduler::Load;

/// The most keys that are remembered. Beyond that, a quarter of them is dropped: the least suspicious, and of those the oldest.
const KEYS_MAX: usize = 4000;

/// A node, a function and a key. A read without a key has its value, which may name what it reads.
type Subject = (usize, Arc<str>, Value, Value);

/// How a client program has drawn an operation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Draw {
    pub worker: usize,
    pub seed: i64,
    /// Whether it was drawn to try its key again.
    pub is_repeat: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Reply {
    Answer,
    /// The client calls its failure definite, which may be an answer too.
    Refusal,
    Outage,
    Timeout,
}

/// The last operation on such a key.
#[derive(Clone, Debug)]
pub(crate) struct Unanswered {
    pub op: Operation,
    pub node: usize,
    pub draw: Draw,
    /// How many in a row got no answer.
    pub count: u32,
    reply: Reply,
    error: String,
    /// Whether its node was answering others at the time.
    is_alone: bool,
    /// Grows with each failure of any key.
    order: u64,
}

impl Unanswered {
    /// Whether the operation is on the same key.
    pub fn is_like(&self, op: &Operation) -> bool {
        subject(op, self.node) == subject(&self.op, self.node)
    }

    /// Reading again is harmless. Writing again can cover up a loss, so that needs a sign that the key itself is stuck.
    fn is_owed(&self) -> bool {
        self.op.read_only || self.seems_stuck()
    }

    pub fn seems_stuck(&self) -> bool {
        self.count > 1 && self.is_alone
    }
}

/// The keys of a client program's operations. The final reads cover those of the built-in workloads.
#[derive(Debug, Default)]
pub(super) struct StuckKeys {
    keys: BTreeMap<Subject, Unanswered>,
    failures: u64,
    /// The owed keys for which there was no room.
    dropped: usize,
    /// The owed keys that the workload did not draw again.
    undrawn: Vec<Unanswered>,
    /// For each function that writes or has no keys, how often it got no answer long after a fault while its node served, and the last error.
    late: BTreeMap<Arc<str>, (u32, String)>,
    /// The errors of each function between the start and the first fault. A library may raise one for a missing key.
    usual: BTreeMap<Arc<str>, Odds>,
}

fn subject(op: &Operation, node: usize) -> Subject {
    (
        node,
        op.f.clone(),
        op.key.clone(),
        if op.read_only && op.key.is_nil() { op.value.clone() } else { Value::Nil },
    )
}

impl StuckKeys {
    pub fn give_up(&mut self, key: &Unanswered) {
        self.undrawn.push(key.clone());
        self.remove(&key.op, key.node);
    }

    fn remove(&mut self, op: &Operation, node: usize) {
        if !self.keys.is_empty() {
            self.keys.remove(&subject(op, node));
        }
    }

    /// Takes note of an operation. `has_served` says that no fault is active, and that its node has answered since the last one;
    /// before the first, that it has served this function.
    pub fn add(&mut self, op: &Operation, attempt: Attempt, (reply, error): (Reply, &str), has_served: bool) {
        let Attempt { node, draw: Some(draw), .. } = attempt else { return };
        let odds = self.usual.get(&op.f);
        let is_familiar = || odds.is_some_and(|it| it.is_familiar(error));
        let is_answer = match reply {
            Reply::Answer => true,
            Reply::Refusal => !op.read_only || is_familiar(),
            Reply::Outage => odds.is_some_and(|it| it.recurs(error)),
            Reply::Timeout => false,
        };
        // An error that was rare before the first fault may be a right answer for a few keys.
        let may_be_right = reply == Reply::Outage && is_familiar() && !names_a_failing_server(error, op);
        let reply = if may_be_right { Reply::Refusal } else { reply };
        if attempt.is_calm {
            if reply == Reply::Answer {
                self.usual.entry(op.f.clone()).or_default().add_success();
            } else if has_served {
                self.usual.entry(op.f.clone()).or_default().add_failure(error, true);
            }
        } else if !is_answer {
            let has_key = !op.key.is_nil() || op.read_only && !op.value.is_nil();
            let is_late = has_served && attempt.quiet_since.is_some_and(|it| it.elapsed() > WARMING);
            if is_late && reply != Reply::Refusal && !(has_key && op.read_only) {
                let (count, last) = self.late.entry(op.f.clone()).or_default();
                (*count, *last) = (*count + 1, error.to_owned());
            }
            if !has_key {
                return;
            }
            let (op, error) = (op.clone(), error.to_owned());
            self.insert(Unanswered {
                op,
                node,
                draw,
                count: 1,
                reply,
                error,
                is_alone: has_served,
                order: 0,
            });
        } else if reply == Reply::Answer || attempt.quiet_since.is_some() {
            self.remove(op, node);
        }
    }

    fn insert(&mut self, mut key: Unanswered) {
        let subject = subject(&key.op, key.node);
        self.failures += 1;
        key.order = self.failures;
        key.count += self.keys.get(&subject).map_or(0, |it| it.count);
        self.keys.insert(subject, key);
        if self.keys.len() > KEYS_MAX {
            let rank = |it: &Unanswered| (it.is_owed(), it.is_alone, it.order);
            let least = *Vec::from_iter(self.keys.values().map(rank)).select_nth_unstable(KEYS_MAX / 4).1;
            let dropped = self.keys.extract_if(.., |_, it| rank(it) < least);
            self.dropped += dropped.filter(|(_, it)| it.is_owed()).count();
        }
    }

    /// The keys that must be tried again.
    fn owed(&self) -> impl Iterator<Item = &Unanswered> {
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
        while !deployment.stop.is_stopped() && !self.room.is_short() {
            let mut owed = criteria.with_keys(|it| Vec::from_iter(it.owed().cloned()));
            owed.retain(|it| deployment.must_serve(it.node));
            if self.spoilt_nodes().next().is_some() {
                owed.retain(Unanswered::seems_stuck);
                self.warn_of_untried(&owed, "a correct system may refuse a key whose data was damaged");
                self.warn_of_keys(&[]);
                break;
            }
            if round > 0 {
                // A standby answers no key at all.
                owed.retain(|it| criteria.is_no_standby(it.node, &it.op.f, deployment.quiet_since()));
            }
            if is_late {
                let unreached = Vec::from_iter(owed.extract_if(.., |it| !it.is_alone));
                self.warn_of_untried(&unreached, "`recovery_limit` ended before its turn");
            }
            // Waiting would rarely change a refusal, and it may be right.
            let is_over = is_late || round > 1 && owed.iter().all(|it| it.reply == Reply::Refusal);
            if owed.is_empty() || is_over {
                let refused = Vec::from_iter(owed.extract_if(.., |it| it.reply == Reply::Refusal));
                self.warn_of_keys(&refused);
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

    /// Names the keys that are still `refused`, and those that were not tried again.
    fn warn_of_keys(&self, refused: &[Unanswered]) {
        let (dropped, undrawn, late) =
            self.deployment.criteria.with_keys(|it| (it.dropped, it.undrawn.clone(), it.late.clone()));
        for keys in by_function(refused) {
            self.note("warning", self.describe_keys(&keys, "is still refused after healing"));
        }
        self.warn_of_untried(
            &undrawn,
            "the workload did not draw that key any more, or does not draw by its seed",
        );
        // Such failures may be too rare for the rounds of the whole function.
        for (f, (count, error)) in late.iter().filter(|(_, (count, _))| *count > 1) {
            let text = format!(
                "{UNTESTED}whether each `{f}` is answered again: {count} got no answer more than {} s after a fault had ended \
                 (the last: {error}); only reads with a `key` are always tried again",
                WARMING.as_secs()
            );
            self.note("warning", text);
        }
        if dropped > 0 {
            let text = format!(
                "{UNTESTED}the recovery of some keys, because over {KEYS_MAX} got no answer; use fewer keys, or a lower `rate`"
            );
            self.note("warning", text);
        }
    }

    /// Names keys that were not sent again, with the `reason`.
    fn warn_of_untried(&self, keys: &[Unanswered], reason: &str) {
        for keys in by_function(keys) {
            let (name, error) = (name(&keys), &keys[0].error);
            let text = format!(
                "{UNTESTED}whether {name} is answered again, because {reason} (its last error: {error})"
            );
            self.note("warning", text);
        }
    }

    /// Leaves the recovery undecided, with a cause for each function. `seconds` have passed since healing.
    pub(super) fn note_stuck_keys(&self, stuck: &[Unanswered], seconds: f64) -> Recovery {
        for keys in by_function(stuck) {
            let why =
                self.describe_keys(&keys, &format!("still gets no answer {seconds:.0} s after healing"));
            self.note_undecided(Some(&format!("{UNSTEADY}/{}", keys[0].op.f)), why);
        }
        Recovery::Partial
    }

    /// Says that these keys of one function have this `symptom`.
    fn describe_keys(&self, keys: &[&Unanswered], symptom: &str) -> String {
        let Unanswered { node, error, count, .. } = keys[0];
        format!(
            "{} {symptom}, although other keys are served ({count} attempts on {}; the last: {error}); if that is a right \
             answer, return it as a result",
            name(keys),
            self.deployment.name(*node)
        )
    }
}

/// Within each function, the key that has failed most often is first.
fn by_function(keys: &[Unanswered]) -> impl Iterator<Item = Vec<&Unanswered>> {
    let (mut keys, mut all) = (Vec::from_iter(keys), BTreeMap::<&str, Vec<&Unanswered>>::new());
    keys.sort_by_key(|it| std::cmp::Reverse((it.is_alone, it.count)));
    keys.into_iter().for_each(|it| all.entry(&it.op.f).or_default().push(it));
    all.into_values()
}

/// Such as “`get` of 7 and 2 more”.
fn name(keys: &[&Unanswered]) -> String {
    let op = &keys[0].op;
    let key = if op.key.is_nil() { &op.value } else { &op.key };
    let more = if keys.len() > 1 { format!(" and {} more", keys.len() - 1) } else { String::new() };
    format!("`{}` of {key}{more}", op.f)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A word is a `r`ead or a `w`rite, its key, and `+` for an answer, `?` for none, `!` for none while others get theirs, or
    /// `-` for a refusal then. `|` is the first fault.
    fn owed(words: &str) -> Vec<i64> {
        let (mut keys, mut is_calm) = (StuckKeys::default(), words.contains('|'));
        for word in words.split_whitespace() {
            is_calm &= word != "|";
            let Some(Ok(key)) = word.get(1..word.len() - 1).map(str::parse::<i64>) else { continue };
            let make = if word.starts_with('r') { Operation::read } else { Operation::new };
            let (reply, has_served) = match word.chars().last() {
                Some('+') => (Reply::Answer, true),
                Some('-') => (Reply::Refusal, true),
                last => (Reply::Outage, last == Some('!')),
            };
            let attempt = Attempt { is_calm, draw: Some(Draw::default()), ..Attempt::default() };
            keys.add(&make(&"f".into(), key.into(), Value::Nil), attempt, (reply, "no"), has_served);
        }
        keys.owed().filter_map(|it| it.op.key.as_int()).collect()
    }

    #[test]
    fn only_the_errors_of_a_node_that_has_started_are_usual() {
        assert_eq!(owed("r1? | r2? r3-"), [2, 3]);
        assert!(owed("r0+ r1! r0+ r1! r0+ r1! r0+ | r2? r3-").is_empty());
        assert_eq!(owed("r0+ r1! r1! r1! r0+ | r2? r3-"), [2]);
        assert_eq!(owed("r0+ r1! | r2?"), [2]);
        assert!(owed("w1- w1-").is_empty());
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
        assert!(owed.len() <= KEYS_MAX && owed[0] == 0 && owed[1] > KEYS_MAX as i64, "{:?}", &owed[..2]);
    }
}
