//! Watch: writers change keys, and watchers follow everything from a revision on, slice by slice.
//!
//! The first workers watch, one per node (at most half of the workers); the others put and delete keys,
//! singly or in atomic batches. A watcher collects events for up to `wait` (a slice), then resumes after the
//! last revision it received. It takes `stay` slices from one node, reusing the stream if the client keeps
//! one, then moves to the next node. Occasionally it rewinds to an earlier revision, waits for a future one,
//! or stops reading for a while. At the end, a writer writes an end marker and the whole log is read on every node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::workload::watch::Watch as Told;
use squall_checkers::{Budget, Check, IncrementalCheck, Verdict};
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation, units};
use squall_history::{Event, EventKind, History, Value};

use crate::common::number;

/// Options of the workload.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Number of keys.
    keys: u64,
    /// Longest time that one watch request waits for changes.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    wait: Duration,
    /// Watch requests on one node before the client moves to the next.
    stay: u64,
    /// If set, each stay is drawn from `stay` to this number of requests, so that a run has short and long ones.
    stay_max: Option<u64>,
    /// Request a bookmark at the start of each stream, and continue from it.
    bookmarks: bool,
    /// Share of moves after which the client starts from an earlier revision.
    look_back: f64,
    /// Share of moves after which the client waits for a revision that does not exist yet.
    look_ahead: f64,
    /// If set, watchers ignore the rate, and leave their stream unread for up to this time between two requests.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    stall: Duration,
    /// Share of single changes that delete their key.
    deletes: f64,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            keys: 8,
            wait: Duration::from_millis(500),
            stay: 10,
            stay_max: None,
            bookmarks: false,
            look_back: 0.2,
            look_ahead: 0.0,
            stall: Duration::ZERO,
            deletes: 0.2,
        }
    }
}

const ON: &str = "watch";
/// The minimum number of operations between live checks.
const LIVE_EVERY: usize = 300;
/// The maximum number of keys in one change.
const KEYS_MAX: u64 = 3;
/// The range of the distance to a future revision.
const AHEAD: (f64, f64) = (10.0, 10_000.0);

/// The workload `watch`.
#[derive(Debug)]
pub(crate) struct Watch {
    options: Options,
}

impl Watch {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let o: Options = options("watch", given)?;
        if o.keys == 0 || o.stay == 0 || o.wait.is_zero() || !(0.0..=1.0).contains(&o.look_back) {
            return Err(Error::Config(
                "`watch` needs keys >= 1, stay >= 1, wait > 0, and look_back between 0 and 1".into(),
            ));
        }
        if let Some(most) = o.stay_max.filter(|most| *most < o.stay) {
            let stay = o.stay;
            return Err(Error::Config(format!(
                "`stay_max` of `watch` must be at least `stay` ({stay}), not {most}"
            )));
        }
        for (name, share) in [("look_ahead", o.look_ahead), ("deletes", o.deletes)] {
            if !(0.0..=1.0).contains(&share) {
                return Err(Error::Config(format!(
                    "`{name}` of `watch` must be between 0 and 1, not {share}"
                )));
            }
        }
        Ok(Arc::new(Watch { options: o }))
    }
}

impl Workload for Watch {
    fn name(&self) -> &str {
        "watch"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["watch.change", "watch.watch"]
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic {
            options: self.options.clone(),
            nodes: setting.nodes,
            next: Vec::new(),
            skipped_from: BTreeMap::new(),
            stays: BTreeMap::new(),
            change: "change".into(),
            watch: "watch".into(),
        })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        Some(Box::new(Last {
            options: self.options.clone(),
            nodes: setting.nodes,
            end: None,
            marked: false,
            next: vec![1; setting.workers],
        }))
    }

    /// Watch guarantees do not depend on the consistency model of reads.
    fn checks(&self, _consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(LateFirst)])
    }

    fn live(&self, _consistency: &str) -> Option<Box<dyn IncrementalCheck>> {
        Some(Box::new(squall_checkers::txn::watch::Watch::new(Box::new(Told), Budget::default(), LIVE_EVERY)))
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::watch()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("change", 20), ("watch", 10)]
    }
}

/// The check of watches. If a bookmark came too early, only that is reported: a watcher that continues from it misses
/// and repeats events, which would look like other bugs.
struct LateFirst;

impl Check for LateFirst {
    fn name(&self) -> &str {
        Told.name()
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let mut verdict = Told.check(history, budget);
        if verdict.anomalies.iter().any(|anomaly| anomaly.kind == "late") {
            let consequences = ["missed", "before-its-start", "compacted-too-much", "wrong-value-before"];
            verdict.anomalies.retain(|anomaly| !consequences.contains(&anomaly.kind.as_str()));
        }
        verdict
    }
}

/// How many of the workers watch.
fn watchers(workers: usize, nodes: usize) -> usize {
    nodes.min(workers / 2).max(1)
}

/// An operation that watches from revision `from` for up to `wait`.
fn slice(f: &Arc<str>, from: i64, o: &Options) -> Operation {
    let value = Value::list([from.into(), (o.wait.as_millis() as i64).into(), Value::Bool(o.bookmarks)]);
    Operation::read(f, Value::Nil, value).on(ON)
}

/// The revision to resume from after `answer`. After a `compacted` answer, this is the oldest available
/// revision.
fn after(answer: &Value) -> Option<i64> {
    let answers = answer.as_list()?;
    if let [first, at] = answers
        && first.as_str() == Some("compacted")
    {
        return at.as_int();
    }
    let items = answers.iter().filter_map(Value::as_list).flatten();
    Some(items.filter_map(|item| item.as_list()?.first()?.as_int()).max()? + 1)
}

#[derive(Debug)]
struct Traffic {
    options: Options,
    nodes: usize,
    /// Per worker: the first revision not yet received.
    next: Vec<i64>,
    /// Per worker that looks ahead: the revision that it returns to with its next move.
    skipped_from: BTreeMap<usize, i64>,
    /// Per watcher: its node, and the index of the operation with which it moves on.
    stays: BTreeMap<usize, (usize, u64)>,
    change: Arc<str>,
    watch: Arc<str>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        self.next.resize(self.next.len().max(ctx.workers), 1);
        let watches = match ctx.workers {
            // A single worker alternates between writing and watching.
            1 => ctx.index % 2 == 1,
            workers => ctx.worker < watchers(workers, self.nodes),
        };
        if !watches {
            return Next::Op(Operation::new(&self.change, Value::Nil, self.writes(ctx)).on(ON), ctx.due);
        }
        let (node, stall) = (self.node(ctx), self.options.stall);
        let due = match stall.is_zero() {
            true => ctx.due,
            false => ctx.time.saturating_add(ctx.rng.below(stall.as_nanos() as u64)),
        };
        Next::Op(slice(&self.watch, self.next[ctx.worker], &self.options).at(node), due)
    }

    fn update(&mut self, event: &Event) {
        let workers = self.next.len();
        if event.kind == EventKind::Ok && *event.f == *self.watch && workers > 0 {
            let worker = event.process as usize % workers;
            let (mine, told) = (self.next[worker], after(&event.value));
            // A watcher that waits for a future revision can get bookmarks from before it.
            let waits = self.skipped_from.contains_key(&worker);
            self.next[worker] = told.filter(|told| !waits || *told > mine).unwrap_or(mine);
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

impl Traffic {
    /// The node of a watcher's next request. It moves to the next one when its stay is over.
    fn node(&mut self, ctx: &mut Context) -> usize {
        let node = match self.stays.get(&ctx.worker) {
            Some(&(node, until)) if ctx.index < until => return node,
            Some(&(node, _)) => (node + 1) % self.nodes,
            None => ctx.worker % self.nodes,
        };
        self.choose_start(ctx);
        let Options { stay, stay_max, .. } = self.options;
        let stay = stay_max.map_or(stay, |most| ctx.rng.log_uniform(stay as f64, most as f64 + 1.0) as u64);
        self.stays.insert(ctx.worker, (node, ctx.index.saturating_add(stay)));
        node
    }

    /// Decides at which revision a watcher starts on its next node.
    fn choose_start(&mut self, ctx: &mut Context) {
        let next = &mut self.next[ctx.worker];
        *next = self.skipped_from.remove(&ctx.worker).unwrap_or(*next);
        if ctx.rng.chance(self.options.look_back) {
            *next -= ctx.rng.below(*next as u64) as i64;
        }
        if self.options.look_ahead > 0.0 && ctx.rng.chance(self.options.look_ahead) {
            self.skipped_from.insert(ctx.worker, *next);
            *next = next.saturating_add(ctx.rng.log_uniform(AHEAD.0, AHEAD.1) as i64);
        }
    }

    /// A single put or delete, or an atomic batch with at least one put.
    fn writes(&self, ctx: &mut Context) -> Value {
        let several = self.options.keys > 1 && ctx.rng.chance(0.3);
        let count = if several { 2 + ctx.rng.below(KEYS_MAX.min(self.options.keys) - 1) } else { 1 };
        let first = ctx.rng.below(self.options.keys);
        let writes: Vec<Value> = (0..count)
            .map(|i| {
                let key = ((first + i) % self.options.keys) as i64;
                let delete =
                    if several { i > 0 && ctx.rng.chance(0.3) } else { ctx.rng.chance(self.options.deletes) };
                Value::list([key.into(), if delete { Value::Nil } else { value(ctx, i) }])
            })
            .collect();
        Value::list(writes)
    }
}

/// The value that this operation puts as its `i`-th, unique over the run.
fn value(ctx: &Context, i: u64) -> Value {
    Value::Int((number(ctx) * KEYS_MAX + i) as i64 + 1)
}

fn put(key: i64, value: Value) -> Value {
    Value::list([Value::list([key.into(), value])])
}

/// The end is marked, and then the whole log is read on every node.
#[derive(Debug)]
struct Last {
    options: Options,
    nodes: usize,
    /// The revision of the mark.
    end: Option<i64>,
    marked: bool,
    next: Vec<i64>,
}

impl Generator for Last {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let me = ctx.worker;
        let watchers = watchers(ctx.workers, self.nodes);
        let marker = if ctx.workers == 1 { 0 } else { watchers };
        if me == marker && !self.marked {
            return Next::Op(
                Operation::new(&"change".into(), Value::Nil, put(0, value(ctx, 0))).on(ON),
                ctx.due,
            );
        }
        match self.end {
            _ if me >= watchers => Next::Done,
            Some(end) if self.next[me] <= end => {
                Next::Op(slice(&"watch".into(), self.next[me], &self.options).at(me % self.nodes), ctx.due)
            }
            None if !self.marked => Next::Pending,
            _ => Next::Done,
        }
    }

    fn update(&mut self, event: &Event) {
        let me = event.process as usize % self.next.len();
        match &*event.f {
            // The engine gives up a read only on a node that is excused.
            "watch" if event.kind == EventKind::Fail => self.next[me] = i64::MAX,
            _ if event.kind != EventKind::Ok => {}
            "change" => (self.marked, self.end) = (true, event.value.as_int()),
            _ => {
                self.next[me] = after(&event.value).map_or(self.next[me], |next| next.max(self.next[me]));
            }
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

#[cfg(test)]
#[path = "watch_tests.rs"]
mod tests;
