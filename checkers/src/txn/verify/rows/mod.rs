//! Certificates about rows that are inserted, deleted and selected: an order, or a few transactions that have none.

mod notation;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use serde::Deserialize;
use serde_json::Value as Json;
use squall_history::{History, Op, Outcome, Value};

use notation::{Act, Test};

/// States that are tried before giving up.
const STATES_MAX: usize = 4_000_000;

#[derive(Deserialize)]
struct Claim {
    consistency: String,
    #[serde(default)]
    initial: Value,
    /// The data type and the key of one linearizable object.
    model: Option<String>,
    key: Option<Value>,
    #[serde(default)]
    nil_reads_unknown: bool,
    #[serde(default)]
    operations: Vec<u32>,
    /// Each is an operation, and the number of its earlier moments. Its last one is its commit.
    #[serde(default)]
    moments: Vec<(u32, usize)>,
}

/// What a model says, by the parts of its name.
#[derive(Clone, Copy)]
struct Model<'a>(&'a Claim);

impl Model<'_> {
    fn is(self, names: &[&str]) -> bool {
        names.contains(&self.0.consistency.as_str())
    }

    fn is_known(self) -> bool {
        let serial = [
            "serializable",
            "strong-session-serializable",
            "strict-serializable",
            "sequential",
            "linearizable",
        ];
        self.is(&serial) || self.has_snapshots() || self.forgives_internal()
    }

    fn forgives_internal(self) -> bool {
        self.is(&["read-committed", "repeatable-read", "monotonic-snapshot-read"])
    }

    fn has_snapshots(self) -> bool {
        self.excludes_writers() || self.is(&["prefix"])
    }

    fn excludes_writers(self) -> bool {
        self.is(&["snapshot-isolation", "strong-session-snapshot-isolation", "strong-snapshot-isolation"])
    }

    fn follows_time(self) -> bool {
        self.is(&["strict-serializable", "linearizable", "strong-snapshot-isolation"])
    }

    fn follows_processes(self) -> bool {
        let by_process = self.0.consistency.starts_with("strong-session") || self.is(&["sequential"]);
        by_process || self.follows_time() && self.0.model.is_none()
    }

    fn allows_old(self, test: &Test) -> bool {
        self.is(&["read-committed"]) || self.is(&["repeatable-read"]) && matches!(test, Test::Missed(_))
    }

    fn precedes(self, a: &Op<'_>, b: &Op<'_>) -> bool {
        let in_process = self.follows_processes() && a.process == b.process && a.index < b.index;
        a.outcome == Outcome::Ok && (in_process || self.follows_time() && a.completed < b.invoked)
    }

    /// The most moments of a transaction, and the one of them at which a step reads if it has that many.
    fn moments(self, txn: &Txn<'_>) -> usize {
        match () {
            () if txn.op.outcome != Outcome::Ok => 1,
            () if self.is(&["monotonic-snapshot-read"]) => {
                txn.acts.iter().filter(|it| it.reads()).count() + 1
            }
            () => 1 + usize::from(self.has_snapshots()),
        }
    }

    fn moment_of(self, step: usize, moments: usize) -> usize {
        if self.is(&["monotonic-snapshot-read"]) { step.min(moments - 1) } else { 0 }
    }
}

struct Txn<'a> {
    op: Op<'a>,
    acts: Vec<Act>,
    leaves: BTreeMap<Value, Value>,
}

/// The transactions that may have happened, and the initial value of every key that they name.
struct World<'a> {
    txns: Vec<Txn<'a>>,
    initial: BTreeMap<Value, Value>,
}

pub(super) fn verify_rows(history: &History, kind: &str, body: &Json) -> Result<(), String> {
    let claim = Claim::deserialize(body).map_err(|e| format!("the certificate cannot be read: {e}"))?;
    if !Model(&claim).is_known() {
        return Err(format!("`{}` is not defined by an order", claim.consistency));
    }
    let world = world(history, &claim)?;
    if kind == "row-order" { order(&world, &claim) } else { no_order(&world, &claim) }
}

fn world<'a>(history: &'a History, claim: &Claim) -> Result<World<'a>, String> {
    let ops = history
        .ops()
        .filter(|op| op.outcome != Outcome::Fail && claim.key.as_ref().is_none_or(|key| key == op.key));
    let (read, given) =
        notation::read(ops.collect(), claim.model.as_deref(), &claim.initial, claim.nil_reads_unknown)?;
    let mut initial: BTreeMap<Value, Value> = given.rows;
    let mut txns: Vec<Txn<'a>> = Vec::new();
    for (op, acts) in read {
        let written = acts
            .iter()
            .filter_map(|act| if let Act::Put(k, v) = act { Some((k.clone(), v.clone())) } else { None });
        let leaves = written.collect();
        for key in acts.iter().flat_map(Act::keys) {
            initial.entry(key.clone()).or_insert_with(|| given.other.clone());
        }
        txns.push(Txn { op, acts, leaves });
    }
    Ok(World { txns, initial })
}

impl World<'_> {
    fn txn(&self, index: u32) -> Result<&Txn<'_>, String> {
        let at = self.txns.binary_search_by_key(&index, |txn| txn.op.index);
        at.map(|at| &self.txns[at]).map_err(|_| format!("#{index} is no transaction that may have happened"))
    }
}

fn order(world: &World<'_>, claim: &Claim) -> Result<(), String> {
    let model = Model(claim);
    // The first and the last position, and the number, of each transaction's moments.
    let mut spans: BTreeMap<u32, (usize, usize, usize)> = BTreeMap::new();
    for (at, &(index, part)) in claim.moments.iter().enumerate() {
        let span = spans.entry(index).or_insert((at, at, 0));
        if part != span.2 || part >= model.moments(world.txn(index)?) {
            return Err(format!("#{index} cannot have a moment {part} here"));
        }
        (span.1, span.2) = (at, part + 1);
    }
    if let Some(txn) =
        world.txns.iter().find(|it| it.op.outcome == Outcome::Ok && !spans.contains_key(&it.op.index))
    {
        return Err(format!("#{} completed, but is not in the order", txn.op.index));
    }
    let mut last_of_process: BTreeMap<u32, usize> = BTreeMap::new();
    for txn in world.txns.iter().filter(|_| model.follows_processes()) {
        let Some(&(first, last, _)) = spans.get(&txn.op.index) else { continue };
        if last_of_process.get(&txn.op.process).is_some_and(|&earlier| earlier > first) {
            return Err(format!(
                "#{} begins before an earlier transaction of its process commits",
                txn.op.index
            ));
        }
        last_of_process.extend((txn.op.outcome == Outcome::Ok).then_some((txn.op.process, last)));
    }
    // The versions of each key, with the position after their commits.
    let mut versions: BTreeMap<&Value, Vec<(usize, &Value)>> =
        world.initial.iter().map(|(k, v)| (k, vec![(0, v)])).collect();
    let mut invoked = 0;
    for (at, &(index, part)) in claim.moments.iter().enumerate() {
        let (txn, (first, last, count)) = (world.txn(index)?, spans[&index]);
        invoked = invoked.max(txn.op.invoked);
        if model.follows_time() && txn.op.completed < invoked {
            return Err(format!(
                "#{index} commits after the beginning of a transaction that was invoked after it completed"
            ));
        }
        let tests = notation::tests(&txn.acts, world.initial.keys(), model.forgives_internal());
        for (step, key, test) in tests.ok_or_else(|| format!("#{index} contradicts itself"))? {
            let mut seen =
                versions[key].iter().rev().take(if model.allows_old(&test) { usize::MAX } else { 1 });
            if model.moment_of(step, count) == part && !seen.any(|(_, value)| test.passes(key, value)) {
                return Err(format!("#{index} cannot have seen what it saw of key {key}"));
            }
        }
        for (key, value) in txn.leaves.iter().filter(|_| at == last) {
            let its = versions.entry(key).or_default();
            if model.excludes_writers() && its.last().is_some_and(|(after, _)| *after > first) {
                return Err(format!("#{index} overwrites a version of key {key} that its snapshot lacks"));
            }
            its.push((at + 1, value));
        }
    }
    Ok(())
}

fn no_order(world: &World<'_>, claim: &Claim) -> Result<(), String> {
    let model = Model(claim);
    let listed: BTreeSet<u32> = claim.operations.iter().copied().collect();
    let txns: Vec<&Txn<'_>> = listed.iter().map(|&index| world.txn(index)).collect::<Result<_, _>>()?;
    let mut tests = Vec::new();
    for reader in &txns {
        let Some(mut all) = notation::tests(&reader.acts, world.initial.keys(), model.forgives_internal())
        else {
            return if reader.op.outcome == Outcome::Ok {
                Ok(())
            } else {
                Err("an unanswered transaction proves nothing".into())
            };
        };
        // Only what no transaction outside the list can explain counts.
        all.retain(|(_, key, test)| {
            let is_overwritten = |writer: &Op<'_>| {
                let is_between =
                    |it: &Op<'_>| writer.completed < it.invoked && it.completed < reader.op.invoked;
                txns.iter().any(|it| it.leaves.contains_key(*key) && is_between(&it.op))
            };
            let is_excluded = |writer: &Op<'_>| {
                model.follows_time() && (reader.op.completed < writer.invoked || is_overwritten(writer))
            };
            let explains = |it: &Txn<'_>| it.leaves.get(*key).is_some_and(|value| test.passes(key, value));
            !world
                .txns
                .iter()
                .any(|it| explains(it) && !listed.contains(&it.op.index) && !is_excluded(&it.op))
        });
        tests.push(all);
    }
    // A state is the number of past moments of each transaction, and the last writer of each key.
    let mut todo = vec![(vec![0; txns.len()], BTreeMap::<&Value, usize>::new())];
    let mut seen = HashSet::new();
    while let Some((done, latest)) = todo.pop() {
        let has_committed = |t: usize| done[t] == model.moments(txns[t]);
        if (0..txns.len()).all(|t| has_committed(t) || txns[t].op.outcome != Outcome::Ok) {
            return Err("the operations have a legal order".to_owned());
        }
        for (t, txn) in txns.iter().enumerate().filter(|(t, _)| !has_committed(*t)) {
            let passes = |(step, key, test): &(usize, &Value, Test)| {
                let value = |writer: usize| txns[writer].leaves.get(*key);
                let older = (0..txns.len())
                    .filter(|&it| has_committed(it))
                    .filter_map(value)
                    .chain([&world.initial[*key]]);
                let newest =
                    latest.get(key).and_then(|&writer| value(writer)).unwrap_or(&world.initial[*key]);
                let mut visible = older.filter(|_| model.allows_old(test)).chain([newest]);
                model.moment_of(*step, model.moments(txn)) != done[t]
                    || visible.any(|value| test.passes(key, value))
            };
            let commits = done[t] + 1 == model.moments(txn);
            let is_in_the_way = |other: usize| {
                let shares_a_key = txn.leaves.keys().any(|key| txns[other].leaves.contains_key(key));
                let overlaps = model.excludes_writers() && commits && done[other] > 0 && shares_a_key;
                other != t && !has_committed(other) && (overlaps || model.precedes(&txns[other].op, &txn.op))
            };
            if (0..txns.len()).any(is_in_the_way) || !tests[t].iter().all(passes) {
                continue;
            }
            let mut next = (done.clone(), latest.clone());
            next.0[t] += 1;
            next.1.extend(txn.leaves.keys().filter(|_| commits).map(|key| (key, t)));
            todo.extend(seen.insert(next.clone()).then_some(next));
        }
        if seen.len() > STATES_MAX {
            return Err("too many orders to try".to_owned());
        }
    }
    Ok(())
}
