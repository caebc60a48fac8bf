//! Replicas: a stream of multi-put transactions. Workers occasionally ask their node for a digest of its
//! state at the latest revision that is a multiple of [`STEP`], so that digests are comparable and show when
//! nodes diverged. At the end, every node is asked for its digest at the final revision.
//!
//! For fully replicated stores with a single revision order. A node must apply all previously acknowledged
//! writes before it returns a digest, so lag is not mistaken for divergence.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::run::check_part;
use squall_checkers::txn::watch::Watch;
use squall_checkers::workload::replicas::Replicas as Agree;
use squall_checkers::workload::watch::Watch as Events;
use squall_checkers::{Budget, Check, IncrementalCheck, Verdict};
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation};
use squall_history::{Event, EventKind, History, Value};

use crate::common::number;
use crate::second_check::Then;

/// Options of the workload.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Number of keys.
    keys: u64,
    /// Number of writes in a transaction.
    puts: u64,
    /// Share of operations that compare a digest of a node's state.
    looks: f64,
    /// Share of transactions that also read at an old revision, which may have been compacted.
    old_reads: f64,
}

impl Default for Options {
    fn default() -> Self {
        Options { keys: 50, puts: 3, looks: 0.01, old_reads: 0.0 }
    }
}

/// The workload `replicas`.
#[derive(Debug)]
pub(crate) struct Replicas {
    options: Options,
}

impl Replicas {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let o: Options = options("replicas", given)?;
        if o.puts == 0 || o.keys < o.puts {
            return Err(Error::Config(format!(
                "`puts` of `replicas` must be from 1 to `keys` ({}), not {}",
                o.keys, o.puts
            )));
        }
        if !(0.0..1.0).contains(&o.looks) {
            return Err(Error::Config(format!(
                "`looks` of `replicas` must be at least 0 and below 1, not {}",
                o.looks
            )));
        }
        if !(0.0..1.0).contains(&o.old_reads) {
            return Err(Error::Config(format!(
                "`old_reads` of `replicas` must be at least 0 and below 1, not {}",
                o.old_reads
            )));
        }
        Ok(Arc::new(Replicas { options: o }))
    }
}

impl Workload for Replicas {
    fn name(&self) -> &str {
        "replicas"
    }

    fn functions(&self) -> Vec<&'static str> {
        let old_reads = (self.options.old_reads > 0.0).then_some("replica.change");
        ["watch.change", "replica.digest"].into_iter().chain(old_reads).collect()
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic {
            options: self.options.clone(),
            nodes: setting.nodes,
            change: "change".into(),
            digest: "digest".into(),
            known: 0,
        })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        Some(Box::new(Last { marked: false, end: None, done: vec![false; setting.nodes] }))
    }

    /// Permanent divergence violates every model, so the model is ignored.
    fn checks(&self, _consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(Then(Agree, Revisions))])
    }

    fn live(&self, _consistency: &str) -> Option<Box<dyn IncrementalCheck>> {
        Some(Box::new(Digests(Watch::new(Box::new(Agree), Budget::default(), LIVE_EVERY))))
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::replicas()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("change", 20)]
    }
}

/// Checks that the revisions of changes increase. Replicas that all lost the same changes still agree.
struct Revisions;

impl Check for Revisions {
    fn name(&self) -> &str {
        "revisions"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let verdict = check_part(&Events, history, budget, |op| op.f == "change");
        // The check of watches is otherwise `unknown` here, because nobody watched.
        if verdict.misfit { verdict } else { Verdict::from_anomalies(self.name(), verdict.anomalies) }
    }
}

/// The minimum number of digests between live checks.
const LIVE_EVERY: usize = 3;

/// Passes only digests to the live check, which does not need the changes.
struct Digests(Watch);

impl IncrementalCheck for Digests {
    fn push(&mut self, event: Event) {
        if &*event.f == "digest" {
            IncrementalCheck::push(&mut self.0, event);
        }
    }

    fn judge(&mut self, budget: &Budget) -> Verdict {
        IncrementalCheck::judge(&mut self.0, budget)
    }
}

/// Revisions between digests in the main phase: small enough to detect divergence quickly, and large enough
/// that several nodes report on the same revision.
const STEP: i64 = 500;
/// A revision that always exists: an empty etcd starts at 1.
const FIRST: i64 = 1;

/// The main phase.
#[derive(Debug)]
struct Traffic {
    options: Options,
    nodes: usize,
    change: Arc<str>,
    digest: Arc<str>,
    /// The highest revision that was acknowledged.
    known: i64,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        if ctx.rng.unit() >= self.options.looks {
            let change = change(&self.change, ctx, self.options.keys, self.options.puts);
            let reads = ctx.rng.chance(self.options.old_reads);
            return Next::Op(if reads { change.on("replica") } else { change }, ctx.due);
        }
        let (node, revision) = (ctx.worker % self.nodes, (self.known / STEP * STEP).max(FIRST));
        Next::Op(digest(&self.digest, node, revision), ctx.due)
    }

    fn update(&mut self, event: &Event) {
        if event.kind == EventKind::Ok && *event.f == *self.change {
            self.known = self.known.max(event.value.as_int().unwrap_or(0));
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

/// An operation that asks `node` for its digest at `revision`.
fn digest(f: &Arc<str>, node: usize, revision: i64) -> Operation {
    Operation::read(f, Value::Int(node as i64), revision.into()).on("replica").at(node)
}

/// Puts of values that are unique over the run, to neighbouring keys.
fn change(f: &Arc<str>, ctx: &mut Context, keys: u64, puts: u64) -> Operation {
    let first = ctx.rng.below(keys);
    let put = |i: u64| {
        let (key, value) = ((first + i) % keys, number(ctx) * puts + i + 1);
        Value::list([Value::Int(key as i64), Value::Int(value as i64)])
    };
    Operation::new(f, Value::Nil, Value::list((0..puts).map(put).collect::<Vec<_>>())).on("watch")
}

/// The final phase: the first worker makes one last change, then the workers collect a digest from every
/// node.
#[derive(Debug)]
struct Last {
    marked: bool,
    // The revision of the last change.
    end: Option<i64>,
    // Per node: whether it has answered, or is excused.
    done: Vec<bool>,
}

impl Generator for Last {
    fn next(&mut self, ctx: &mut Context) -> Next {
        match (self.marked, self.end) {
            (false, _) if ctx.worker == 0 => Next::Op(change(&"change".into(), ctx, 1, 1), ctx.due),
            (false, _) => Next::Pending,
            (true, None) => Next::Done,
            (true, Some(end)) => {
                let node = (ctx.worker..self.done.len()).step_by(ctx.workers).find(|&node| !self.done[node]);
                node.map_or(Next::Done, |node| Next::Op(digest(&"digest".into(), node, end), ctx.due))
            }
        }
    }

    fn update(&mut self, event: &Event) {
        match (&*event.f, event.kind, event.key.as_int()) {
            ("change", EventKind::Ok, _) => (self.marked, self.end) = (true, event.value.as_int()),
            ("digest", EventKind::Ok | EventKind::Fail, Some(node)) => self.done[node as usize] = true,
            _ => {}
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::testing::{SETTING, ask, drawn, is_decided_by_its_seed};

    fn workload() -> Replicas {
        Replicas { options: Options::default() }
    }

    #[test]
    fn every_transaction_puts_unique_values_to_several_keys() {
        is_decided_by_its_seed(&workload());
        let mut seen = std::collections::BTreeSet::new();
        for (_, op) in drawn(&workload(), 50).iter().filter(|(_, op)| &*op.f == "change") {
            let puts = op.value.as_list().unwrap();
            assert_eq!(puts.len(), 3);
            assert!(puts.iter().all(|put| seen.insert(put.as_pair().unwrap().1.clone())));
        }
        let refused = |options| Replicas::build(&options).is_err();
        assert!(refused(serde_json::json!({ "keys": 2 })) && refused(serde_json::json!({ "looks": 1 })));
    }

    /// An `ok` event for a change or a digest.
    fn told(f: &str, process: u32, key: Value, value: Value) -> Event {
        let (kind, f) = (EventKind::Ok, f.into());
        Event { kind, process, time: 1, intended: 1, f, key, value, meta: None }
    }

    #[test]
    fn workers_look_at_their_own_nodes_at_the_last_full_step_of_revisions() {
        let looking = Replicas { options: Options { looks: 0.5, ..Options::default() } };
        let mut traffic = looking.generator(&SETTING);
        let mut asked = |step: u64| -> Vec<Operation> {
            let all = (0..40).map(|i| ask(&mut *traffic, i as usize % 4, step * 40 + i).unwrap());
            let all = all.filter(|op| &*op.f == "digest").collect();
            traffic.update(&told("change", 0, Value::Nil, (STEP * 2 + 7).into()));
            traffic.update(&told("change", 1, Value::Nil, (STEP - 1).into()));
            all
        };
        for expected in [FIRST, STEP * 2] {
            let looks = asked(u64::from(expected > FIRST));
            assert!((10..30).contains(&looks.len()), "{}", looks.len());
            assert!(looks.iter().all(|op| op.value == expected.into() && op.read_only));
            assert!(looks.iter().all(|op| op.key == Value::Int(op.node.unwrap() as i64)));
            assert!((0..3).all(|node| looks.iter().any(|op| op.node == Some(node))));
        }
    }

    #[test]
    fn a_difference_is_seen_while_the_run_goes_on() {
        let mut live = workload().live("linearizable").unwrap();
        let mut say = |node: i64, digest: &str| {
            let answer = told("digest", node as u32, node.into(), Value::list([digest.into(), 0.into()]));
            let invoke = Event { kind: EventKind::Invoke, value: STEP.into(), ..answer.clone() };
            live.push(told("change", 9, Value::Nil, STEP.into()));
            live.push(invoke);
            live.push(answer);
            live.judge(&Budget::default()).valid
        };
        use squall_checkers::Valid;
        let verdicts = [say(0, "a"), say(1, "a"), say(2, "a"), say(0, "a"), say(1, "b"), say(2, "a")];
        assert_eq!(verdicts[..5].iter().filter(|v| **v == Valid::No).count(), 0);
        assert_eq!(verdicts[5], Valid::No);
    }

    #[test]
    fn every_node_is_asked_for_the_same_revision_until_it_has_answered() {
        let mut last = workload().finish(&SETTING).unwrap();
        assert_eq!(ask(&mut *last, 1, 0), None, "the end is not known yet");
        assert_eq!(&*ask(&mut *last, 0, 0).unwrap().f, "change");
        last.update(&told("change", 0, Value::Nil, 9.into()));
        for node in 0..3usize {
            let asked = ask(&mut *last, node, 1).unwrap();
            assert_eq!((&*asked.f, asked.node, asked.value), ("digest", Some(node), 9.into()));
            assert_eq!(asked.key, Value::Int(node as i64));
        }
        last.update(&told("digest", 0, 1.into(), Value::list([9.into()])));
        assert_eq!(ask(&mut *last, 1, 2), None);
        assert!(ask(&mut *last, 2, 2).is_some() && ask(&mut *last, 3, 2).is_none());
    }
}
