//! Reads and writes whose order of versions is given. Every dependency is known then, so cycles decide without a search
//! (Adya, "Weak Consistency", 1999), and a history that only another order would explain is invalid.

use rustc_hash::FxHashMap;
use serde_json::{Map, json};
use squall_history::History;

use super::causal::columns::{INITIAL, ReadWriteHistory, plain};
use super::cycles::analyze::{Input, analyze};
use super::explain::Step;
use super::graph::{Edges, Kind};
use super::judge::{Evidence, judge};
use super::micro::misfit;
use super::strongest::Reading;
use crate::consistency::Consistency;
use crate::{Budget, Check, Valid, Verdict};

const CHECK: &str = "rw-register";

/// The models that [`KnownVersions`] decides.
pub const MODELS: [&str; 6] = [
    "serializable",
    "strong-session-serializable",
    "strict-serializable",
    "snapshot-isolation",
    "strong-session-snapshot-isolation",
    "strong-snapshot-isolation",
];

/// The source of each key's version order. The initial value always comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionOrder {
    /// Keys only grow: the greater integer was written later.
    Values,
    /// The transaction with the greater revision committed later.
    Commits,
}

/// Judges reads and writes by one of [`MODELS`], with a given order of versions.
#[derive(Clone, Debug)]
pub struct KnownVersions {
    /// What the history is judged by.
    pub model: &'static Consistency,
    /// How to interpret the history.
    pub reading: Reading,
    /// Where the order comes from.
    pub order: VersionOrder,
}

/// For a key and its writer, or [`INITIAL`]: who wrote the next version.
type Successors = FxHashMap<(u32, u32), u32>;

impl KnownVersions {
    /// Computes each version's successor. Writes without a unique position are omitted, which only removes
    /// dependencies. The returned text describes one such write.
    fn successors(&self, history: &History, p: &ReadWriteHistory) -> (Successors, Option<String>) {
        let (mut writes, mut doubt) = (Vec::new(), None);
        for (t, txn) in (0..).zip(&p.txns) {
            for &key in p.writes_of(t) {
                let (place, lacks) = match self.order {
                    VersionOrder::Values => (
                        p.value(t, key).and_then(|value| value.as_int()),
                        "wrote a value that is not an integer",
                    ),
                    VersionOrder::Commits => (
                        history.meta(txn.index as usize).and_then(|meta| meta.revision),
                        "has no integer as `commit_ts`",
                    ),
                };
                match place {
                    Some(place) => writes.push((key, place, t)),
                    None => {
                        doubt = doubt.or_else(|| {
                            Some(format!(
                                "#{} {lacks}, so its position in the version order is unknown",
                                txn.index
                            ))
                        })
                    }
                }
            }
        }
        writes.sort_unstable();
        let mut successors = Successors::default();
        let mut last = vec![INITIAL; p.keys.len()];
        for tied in writes.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
            let (key, _, t) = tied[0];
            successors.insert((key, std::mem::replace(&mut last[key as usize], t)), t);
            if let Some(other) = tied.get(1) {
                let [a, b] = [t, other.2].map(|t| p.txns[t as usize].index);
                doubt.get_or_insert_with(|| {
                    format!(
                        "#{a} and #{b} have the same position in the version order of key {}",
                        p.keys.name(key)
                    )
                });
            }
        }
        (successors, doubt)
    }
}

/// Dependencies that the reads and writes of a transaction make: from, to, kind and key.
fn dependencies(
    p: &ReadWriteHistory,
    next: &Successors,
    t: u32,
) -> impl Iterator<Item = (u32, u32, Kind, u32)> {
    let reads = p.reads_of(t).iter();
    let seen =
        reads.clone().filter(|read| read.from != INITIAL).map(move |read| (read.from, t, Kind::Wr, read.key));
    let missed =
        reads.filter_map(move |read| Some((t, *next.get(&(read.key, read.from))?, Kind::Rw, read.key)));
    let overwritten =
        p.writes_of(t).iter().filter_map(move |&key| Some((t, *next.get(&(key, t))?, Kind::Ww, key)));
    seen.chain(missed).chain(overwritten).filter(|(from, to, ..)| from != to)
}

fn explain(p: &ReadWriteHistory, next: &Successors, from: u32, to: u32, kind: Kind) -> Step {
    let (first, second) = (&p.txns[from as usize], &p.txns[to as usize]);
    let mut known = dependencies(p, next, from).chain(dependencies(p, next, to));
    let Some((.., key)) = known.find(|edge| (edge.0, edge.1, edge.2) == (from, to, kind)) else {
        return Step::order(first, second, kind);
    };
    let [old, new] = [from, to].map(|t| p.value(t, key).unwrap_or_default());
    let (a, b, key) = (first.index, second.index, p.keys.name(key));
    let text = match kind {
        Kind::Wr => format!("#{b} read {old} from key {key}, which #{a} had written"),
        Kind::Ww => format!("#{b} wrote {new} to key {key}, a later version than the {old} of #{a}"),
        _ => format!("#{a} read an earlier version of key {key} than {new}, which #{b} wrote"),
    };
    Step::new(text, Map::from_iter([("key".to_owned(), json!(key))]))
}

impl Check for KnownVersions {
    fn name(&self) -> &str {
        CHECK
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let (name, realtime) = (self.model.name, self.reading.realtime);
        let other = || format!("a version order can only check {}, not {name}", MODELS.join(", "));
        let p = plain(history, &self.reading.initial);
        if let Some(why) =
            (!MODELS.contains(&name)).then(other).or_else(|| misfit(history)).or_else(|| p.unreadable())
        {
            return Verdict::misfit(CHECK, why);
        }
        let (next, doubt) = self.successors(history, &p);
        let mut doubts = Vec::from_iter(doubt);
        if p.open.is_some() {
            doubts.push("some reads may have seen one of several writes".to_owned());
        }
        if !realtime && matches!(name, "strict-serializable" | "strong-snapshot-isolation") {
            doubts.push("the history has no real-time order".to_owned());
        }
        let mut edges = Edges::default();
        for (from, to, kind, _) in (0..p.len() as u32).flat_map(|t| dependencies(&p, &next, t)) {
            edges.push(from, to, kind);
        }
        let report = analyze(Input { txns: &p.txns, edges: &edges, helpers: 0, realtime }, budget);
        let step = |from, to, kind| explain(&p, &next, from, to, kind);
        let evidence = Evidence {
            txns: &p.txns,
            findings: &p.findings,
            report: &report,
            doubts,
            ignored: 0,
            step: &step,
        };
        // The verifier knows nothing of the given order, so there is no certificate.
        let verdict = Verdict {
            certificate: None,
            algorithm: Some("version-order".to_owned()),
            ..judge(CHECK, self.model, evidence)
        };
        // Each of these models forbids a read that no write explains, whatever it is called.
        match p.findings.iter().next().filter(|_| verdict.valid != Valid::No) {
            Some((kind, found, _)) => {
                Verdict::from_anomalies(CHECK, found.iter().map(|f| f.anomaly(CHECK, kind)).collect())
            }
            None => verdict,
        }
    }
}
