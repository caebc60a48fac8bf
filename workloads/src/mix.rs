//! Runs several workloads at once on one cluster. Each has its own workers on every node and is checked
//! separately.
//!
//! This lets one run look for many kinds of bug. Each part sees only the operations of its own processes. Its
//! verdicts are prefixed with its name and use the operation indices of the full history. Certificates are
//! omitted, because they would refer to the sub-history.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::run::check_part;
use squall_checkers::{Budget, Check, IncrementalCheck, Valid, Verdict};
use squall_engine::Error;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_history::{Event, History, ProcessId, RunHeader};

use crate::bursts::Bursts;

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Workloads that run at the same time, by name or with options.
    #[schemars(extend("default" = null))]
    of: Vec<Json>,
    /// Number of clients for each, as a proportion; default: equal.
    shares: Vec<usize>,
    /// If set, clients send only during short bursts, and the system is idle in between.
    bursts: Option<Bursts>,
}

/// Shares must be small, because a run needs at least as many workers as their sum.
const MAX_SHARE: usize = 100;

/// The workload `mix`.
#[derive(Debug)]
pub(crate) struct Mix {
    parts: Vec<Arc<dyn Workload>>,
    // Part indices, each repeated according to its share.
    turns: Arc<[usize]>,
    // Set when the run begins, which is after the live checks are created.
    places: Arc<OnceLock<Places>>,
    bursts: Option<Bursts>,
}

impl Mix {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let options: Options = options("mix", given)?;
        let parts = options.of.iter().map(part).collect::<Result<Vec<_>, _>>()?;
        if parts.is_empty() {
            return Err(Error::Config("`mix` needs workloads: `{mix: {of: [register, append]}}`".into()));
        }
        for (at, part) in parts.iter().enumerate() {
            let same = |other: &&Arc<dyn Workload>| keys(other.name()) == keys(part.name());
            if let Some(other) = parts[..at].iter().find(same) {
                let (a, b) = (other.name(), part.name());
                return Err(Error::Config(format!("`mix`: `{a}` and `{b}` use the same keys")));
            }
        }
        let (turns, bursts) = (turns(&options.shares, parts.len())?, options.bursts.map(Bursts::checked));
        Ok(Arc::new(Mix { turns, parts, places: Arc::default(), bursts: bursts.transpose()? }))
    }
}

/// Lists the part indices, each repeated according to its share.
fn turns(shares: &[usize], parts: usize) -> Result<Arc<[usize]>, Error> {
    if shares.is_empty() {
        return Ok((0..parts).collect());
    }
    if shares.len() != parts || shares.iter().any(|share| !(1..=MAX_SHARE).contains(share)) {
        return Err(Error::Config(format!(
            "`mix` has {parts} parts, so its `shares` must be {parts} numbers from 1 to {MAX_SHARE}"
        )));
    }
    Ok(shares.iter().enumerate().flat_map(|(part, share)| std::iter::repeat_n(part, *share)).collect())
}

/// `register`, or `{register: {keys: 3}}`.
fn part(cell: &Json) -> Result<Arc<dyn Workload>, Error> {
    let (name, options) = match cell {
        Json::String(name) => (name, &Json::Null),
        Json::Object(map) if map.len() == 1 => map.iter().next().expect("it has one"),
        _ => return Err(Error::Config(format!("a part of `mix` must be a workload, not {cell}"))),
    };
    let kinds = crate::workloads();
    let kind = kinds.iter().find(|kind| kind.name == *name && *name != "mix");
    let kind =
        kind.ok_or_else(|| Error::Config(format!("`mix`: there is no workload `{name}` to mix in")))?;
    (kind.build)(options)
}

/// The key space of a workload. Workloads that use the same keys map to the same name.
fn keys(name: &str) -> &str {
    match name {
        "causal" | "session" | "prefix" => "register",
        "causal-reverse" => "set",
        "internal" | "long-fork" => "wr",
        "monotonic" => "counter",
        "replicas" => "watch",
        other => other,
    }
}

/// Assigns workers to parts in blocks of `nodes`, so that each block has a worker on every node.
#[derive(Clone, Debug)]
struct Places {
    // For each worker its part and its place within it.
    of: Vec<(usize, usize)>,
    // Workers of each part.
    sizes: Vec<usize>,
}

impl Places {
    fn new(workers: usize, nodes: usize, turns: &[usize]) -> Places {
        let mut sizes = vec![0; turns.iter().max().map_or(0, |last| last + 1)];
        let of = (0..workers).map(|worker| {
            let part = turns[worker / nodes.max(1) % turns.len()];
            sizes[part] += 1;
            (part, sizes[part] - 1)
        });
        Places { of: of.collect(), sizes }
    }

    fn part(&self, process: ProcessId) -> usize {
        self.of[process as usize % self.of.len().max(1)].0
    }

    /// Converts a global process ID to the ID within its part.
    fn within(&self, process: ProcessId) -> ProcessId {
        let workers = self.of.len().max(1);
        let (part, place) = self.of[process as usize % workers];
        (place + process as usize / workers * self.sizes[part]) as ProcessId
    }
}

impl Workload for Mix {
    fn name(&self) -> &str {
        "mix"
    }

    fn functions(&self) -> Vec<&'static str> {
        let mut functions: Vec<_> = self.parts.iter().flat_map(|p| p.functions()).collect();
        functions.sort_unstable();
        functions.dedup();
        functions
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        let places = Places::new(setting.workers, setting.nodes, &self.turns);
        let inner =
            self.settings(&places, setting).map(|(part, setting)| Some(part.generator(&setting))).collect();
        let _ = self.places.set(places.clone());
        let traffic = Box::new(Traffic { places, inner });
        match self.bursts {
            Some(bursts) => bursts.of(traffic),
            None => traffic,
        }
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        let places = Places::new(setting.workers, setting.nodes, &self.turns);
        let inner: Vec<_> =
            self.settings(&places, setting).map(|(part, setting)| part.finish(&setting)).collect();
        inner.iter().any(Option::is_some).then(|| Box::new(Traffic { places, inner }) as Box<dyn Generator>)
    }

    fn settle(&self, consistency: &str) -> Duration {
        self.parts.iter().map(|part| part.settle(&part.consistency(consistency))).max().unwrap_or_default()
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        let mut all: Vec<Box<dyn Check>> = Vec::new();
        for (at, part) in self.parts.iter().enumerate() {
            for inner in part.checks(&part.consistency(consistency))? {
                let name = format!("{}.{}", part.name(), inner.name());
                all.push(Box::new(Part { name, at, turns: self.turns.clone(), inner }));
            }
        }
        Ok(all)
    }

    fn live(&self, consistency: &str) -> Option<Box<dyn IncrementalCheck>> {
        let parts = self.parts.iter().map(|part| part.live(&part.consistency(consistency)));
        Some(Box::new(AllLive { places: self.places.clone(), parts: parts.collect() }))
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        let mut floors = BTreeMap::new();
        for (f, floor) in self.parts.iter().flat_map(|p| p.floors()) {
            let most: &mut u64 = floors.entry(f).or_default();
            *most = floor.max(*most);
        }
        floors.into_iter().collect()
    }
}

impl Mix {
    fn settings<'a>(
        &'a self,
        places: &Places,
        setting: &'a Setting,
    ) -> impl Iterator<Item = (&'a Arc<dyn Workload>, Setting)> + use<'a> {
        let sizes = places.sizes.clone();
        self.parts.iter().zip(sizes).map(move |(part, workers)| {
            (part, Setting { seed: setting.seed, workers: workers.max(1), nodes: setting.nodes })
        })
    }
}

#[derive(Debug)]
struct Traffic {
    places: Places,
    // `None` for a part that has no generator in this phase.
    inner: Vec<Option<Box<dyn Generator>>>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let (part, place) = self.places.of[ctx.worker];
        let Some(inner) = &mut self.inner[part] else { return Next::Done };
        let mut within = ctx.clone();
        within.worker = place;
        within.workers = self.places.sizes[part];
        within.process = self.places.within(ctx.process);
        inner.next(&mut within)
    }

    fn update(&mut self, event: &Event) {
        let Some(inner) = &mut self.inner[self.places.part(event.process)] else { return };
        if inner.listens() {
            inner.update(&Event { process: self.places.within(event.process), ..event.clone() });
        }
    }

    fn listens(&self) -> bool {
        self.inner.iter().flatten().any(|inner| inner.listens())
    }
}

/// A check of one part.
struct Part {
    name: String,
    at: usize,
    turns: Arc<[usize]>,
    inner: Box<dyn Check>,
}

impl Check for Part {
    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let Some(run) = history.run.as_deref() else {
            return Verdict::unknown(&self.name, "the history does not record the number of workers");
        };
        let places = Places::new(run.concurrency as usize, client_nodes(history, run), &self.turns);
        let verdict = check_part(&*self.inner, history, budget, |op| places.part(op.process) == self.at);
        Verdict { check: self.name.clone(), ..verdict }
    }
}

/// The number of nodes that clients connect to, which the header does not tell from those of other roles. Worker `w` begins
/// on node `w` modulo that number. If several numbers fit, all workers that acted are in the first block under each of them.
fn client_nodes(history: &History, run: &RunHeader) -> usize {
    // From the healing on, a worker may try other nodes.
    let until = history.phase_start("heal").unwrap_or(u64::MAX);
    let firsts = || history.processes.iter().filter(|it| it.process == it.worker && it.time < until);
    let fits = |nodes: &usize| firsts().all(|it| run.nodes[it.worker as usize % nodes].name == it.node);
    (1..=run.nodes.len()).rev().find(fits).unwrap_or(run.nodes.len())
}

/// Live checks of all parts that have one.
struct AllLive {
    places: Arc<OnceLock<Places>>,
    parts: Vec<Option<Box<dyn IncrementalCheck>>>,
}

impl IncrementalCheck for AllLive {
    fn push(&mut self, event: Event) {
        let Some(places) = self.places.get() else { return };
        if let Some(part) = &mut self.parts[places.part(event.process)] {
            part.push(event);
        }
    }

    fn judge(&mut self, budget: &Budget) -> Verdict {
        let mut verdicts = self.parts.iter_mut().flatten().map(|part| part.judge(budget));
        let bad = verdicts.find(|verdict| verdict.valid == Valid::No);
        bad.unwrap_or_else(|| Verdict::from_anomalies("mix", Vec::new()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;
    use squall_engine::seed::Seed;
    use squall_history::{Builder, EventKind, NodeInfo, Order, ProcessInfo, Value};

    use super::*;
    use crate::common::testing::{drawn, is_decided_by_its_seed};

    fn mix() -> Mix {
        let parts = [json!("register"), json!({ "lock": { "keys": 1 } })];
        let parts = parts.iter().map(|cell| part(cell).unwrap()).collect();
        Mix { parts, turns: [0, 1].into(), places: Arc::default(), bursts: None }
    }

    #[test]
    fn every_part_has_workers_on_every_node_and_no_two_the_same() {
        let places = Places::new(12, 3, &[0, 1]);
        assert_eq!(places.sizes, [6, 6]);
        for part in 0..2 {
            let mine = |w: &usize| places.of[*w].0 == part;
            let nodes: BTreeSet<usize> = (0..12).filter(mine).map(|w| w % 3).collect();
            let within: BTreeSet<u32> =
                (0..36).filter(|p| places.part(*p) == part).map(|p| places.within(p)).collect();
            assert_eq!((nodes.len(), within), (3, (0..18).collect()));
        }
    }

    #[test]
    fn roles_without_clients_are_not_counted() {
        let nodes = ["app1", "app2", "db"].map(|name| NodeInfo { name: name.into(), ..NodeInfo::default() });
        let run = RunHeader { nodes: nodes.to_vec(), ..RunHeader::default() };
        for clients in 1..=3 {
            let first = |worker: u32| {
                let node = nodes[worker as usize % clients].name.clone();
                ProcessInfo { time: 0, process: worker, worker, node }
            };
            let mut history = History::default();
            history.processes = [0, 2, 3, 5].map(first).to_vec();
            assert_eq!(client_nodes(&history, &run), clients);
        }
    }

    #[test]
    fn a_part_has_as_many_workers_as_its_share() {
        let places = Places::new(12, 2, &turns(&[2, 1], 2).unwrap());
        assert_eq!(places.sizes, [8, 4]);
        let mine = |part: usize| (0..12).filter(|w| places.of[*w].0 == part).map(|w| w % 2).sum::<usize>();
        assert_eq!((mine(0), mine(1)), (4, 2));
        for bad in [json!([1]), json!([1, 0]), json!([1, 101]), json!([1, 1, 1])] {
            assert!(Mix::build(&json!({ "of": ["register", "append"], "shares": bad })).is_err(), "{bad}");
        }
    }

    #[test]
    fn parts_do_what_they_do_alone() {
        is_decided_by_its_seed(&mix());
        let kinds: BTreeSet<&str> = drawn(&mix(), 30).iter().map(|(_, op)| op.on).collect();
        assert_eq!(kinds, ["lock", "register"].into());
    }

    #[test]
    fn the_part_that_is_wrong_is_named_with_the_numbers_of_the_whole() {
        let mix = mix();
        // Two nodes: workers 0 and 1 have registers, 2 and 3 locks.
        let mut builder = Builder::new(Order::ByTime);
        let nodes = ["n1", "n2"].map(|name| NodeInfo { name: name.into(), address: String::new() });
        builder.history_mut().run =
            Some(Box::new(RunHeader { nodes: nodes.to_vec(), concurrency: 4, ..RunHeader::default() }));
        let mut op = |process: u32, f: &str, time: u64, input: Value, output: Value| {
            for (kind, time, value) in [(EventKind::Invoke, time, input), (EventKind::Ok, time + 1, output)] {
                let (f, key, intended, meta) = (f.into(), 7.into(), time, None);
                builder.push(Event { kind, process, time, intended, f, key, value, meta }).unwrap();
            }
        };
        op(2, "acquire", 10, 100.into(), Value::list([1.into(), 1.into()]));
        op(0, "write", 20, 5.into(), 5.into());
        op(2, "release", 30, Value::list([1.into(), 1.into()]), Value::str("released"));
        op(1, "read", 40, Value::Nil, 6.into());
        let history = builder.finish().unwrap();
        let checks = mix.checks("linearizable").unwrap();
        let verdicts: Vec<Verdict> = checks.iter().map(|c| c.check(&history, &Budget::default())).collect();
        let bad: Vec<_> = verdicts.iter().filter(|v| v.valid == Valid::No).collect();
        assert_eq!((bad.len(), &*bad[0].check), (1, "register.linearizable"));
        assert!(bad[0].anomalies[0].operations.contains(&3), "{:?}", bad[0].anomalies[0]);
        assert!(bad[0].anomalies[0].explanation.contains("#3"), "{:?}", bad[0].anomalies[0]);
    }

    #[test]
    fn live_checks_hear_of_their_own_part_only() {
        let mix = mix();
        let setting = Setting { seed: Seed(1), workers: 4, nodes: 2 };
        let mut live = mix.live("linearizable").unwrap();
        drop(mix.generator(&setting));
        let mut push = |process: u32, f: &str, kind, time: u64, value: Value| {
            let (f, key, intended, meta) = (f.into(), 7.into(), time, None);
            live.push(Event { kind, process, time, intended, f, key, value, meta });
        };
        // The register check must not see the lock holder's write.
        push(2, "write", EventKind::Invoke, 1, 5.into());
        push(2, "write", EventKind::Ok, 2, 5.into());
        push(0, "read", EventKind::Invoke, 3, Value::Nil);
        push(0, "read", EventKind::Ok, 4, 5.into());
        for process in [0, 1] {
            push(process, "read", EventKind::Invoke, 5 + u64::from(process), Value::Nil);
        }
        assert_eq!(live.judge(&Budget::default()).valid, Valid::No);
    }

    #[test]
    fn nonsense_is_refused() {
        for bad in [json!({}), json!({ "of": ["mix"] }), json!({ "of": ["registre"] }), json!({ "of": [3] })]
        {
            assert!(matches!(Mix::build(&bad), Err(Error::Config(_))), "{bad}");
        }
    }
}
