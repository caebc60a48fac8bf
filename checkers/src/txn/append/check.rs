//! The list-append check: a history in, a verdict out.

use std::borrow::Borrow;
use std::sync::OnceLock;

use serde_json::json;
use squall_history::{Accesses, History};

use super::columns::{Columns, columns};
use super::compact::columns_of_accesses;
use super::cursor::unread_overtaken;
use super::depend::{Dependencies, dependencies, happened};
use super::explain::Explainer;
use super::registers::{read_modify_writes, registers, unordered};
use super::repeated::choices;
use super::versions::{Versions, judge_versions, versions};
use super::visibility::judge_visibility;
use crate::consistency::{Consistency, Family, boundary, implied, model};
use crate::txn::certify::sorted;
use crate::txn::cycles::analyze::{Input, Report, analyze};
use crate::txn::decide::{Answer, LONG, ModelDecider, serial_form};
use crate::txn::graph::Kind;
use crate::txn::judge::{Evidence, judge};
use crate::txn::micro::misfit;
use crate::txn::order::{process_edges, realtime_edges};
use crate::txn::witness::proving;
use crate::{Anomaly, Budget, Certificate, Check, Exhausted, Valid, Verdict};

/// Judges transactions of appends and reads of lists.
#[derive(Clone, Copy, Debug)]
pub struct ListAppend {
    /// What the history is judged by.
    pub model: &'static Consistency,
    /// Whether the order of events in the history is real time; false for formats that only know sessions.
    pub realtime: bool,
}

/// Everything found in a history of list-append transactions.
#[derive(Clone, Debug)]
pub struct Analysis {
    /// The transactions.
    pub columns: Columns,
    /// Version orders.
    pub versions: Versions,
    /// Cycles.
    pub report: Report,
    /// A serial order, if there are no anomalies and the history is short enough for a certificate.
    pub order: Option<Vec<u32>>,
    /// Whether the order of events is real time.
    pub realtime: bool,
    // If several transactions appended the same element: one analysis per choice of writer.
    choices: Vec<Analysis>,
    // Set if the budget ran out before the visibility check finished.
    unseen: Option<Exhausted>,
    // The cycles found when unread appends are assumed to follow the order in which they were performed.
    // `None` if no key has unread appends from two transactions.
    guess: Option<Box<Report>>,
    // The history as registers, to look for an order of snapshots and commits; made when first needed.
    as_registers: OnceLock<Option<Box<ModelDecider>>>,
}

/// Models that cycles and single reads decide.
pub(super) const BY_CYCLES: &[&str] = &[
    "read-uncommitted",
    "read-committed",
    "monotonic-atomic-view",
    "strong-session-read-uncommitted",
    "strong-session-read-committed",
    "strong-read-uncommitted",
    "strong-read-committed",
    "cursor-stability",
    "repeatable-read",
    "serializable",
    "read-atomic",
    "update-atomic",
    "strong-session-read-atomic",
    "causal-cerone",
    "causal",
    "strong-session-serializable",
    "strict-serializable",
];

/// Models that cycles decide as soon as the order of all versions is known. Parallel snapshot isolation: Cerone and
/// Gotsman, "Analysing Snapshot Isolation" (PODC 2016), theorem 10.
const BY_ORDERED_CYCLES: &[&str] = &[
    "consistent-view",
    "forward-consistent-view",
    "parallel-snapshot-isolation",
    "snapshot-isolation",
    "strong-session-snapshot-isolation",
    "strong-snapshot-isolation",
];

/// Longer histories get no order as proof: it would cost more than the check.
const MAX_CERTIFIED_TXNS: usize = 50_000;

/// Finds all anomalies, whatever model is asked for.
pub fn analysis(history: &History, realtime: bool, budget: &Budget) -> Analysis {
    let mut found = analyzed(columns(history), realtime, budget);
    if !found.versions.ambiguous.is_empty() {
        let choices = choices(history, &found.columns, &found.versions);
        found.choices = choices.into_iter().map(|columns| analyzed(columns, realtime, budget)).collect();
    }
    found
}

/// Finds all anomalies of a columnar history. If passed by value, it is dropped early to reduce peak memory.
pub fn analysis_of_accesses(accesses: impl Borrow<Accesses>, realtime: bool, budget: &Budget) -> Analysis {
    let mut columns = columns_of_accesses(accesses.borrow());
    let versions = columns.as_mut().map(versions).filter(|v| v.ambiguous.is_empty());
    match (columns, versions) {
        (Some(columns), Some(versions)) => {
            drop(accesses);
            with_versions(columns, versions, realtime, budget)
        }
        (columns, _) => {
            drop(columns);
            analysis(&accesses.borrow().history(), realtime, budget)
        }
    }
}

fn analyzed(mut columns: Columns, realtime: bool, budget: &Budget) -> Analysis {
    let versions = versions(&mut columns);
    with_versions(columns, versions, realtime, budget)
}

fn with_versions(mut columns: Columns, versions: Versions, realtime: bool, budget: &Budget) -> Analysis {
    judge_versions(&mut columns, &versions);
    let found = dependencies(&columns, &versions);
    let report = analyze(input_of(&columns, &found, realtime), budget);
    if report.components > 0 {
        unread_overtaken(&mut columns, &versions, &found);
    }
    // Without any cycle, no read can have missed a dependency.
    let unseen = match report.components {
        0 => None,
        _ => judge_visibility(&mut columns, &versions, budget).err(),
    };
    let order = (report.components == 0
        && !report.undecided
        && columns.findings.iter().next().is_none()
        && columns.txns.len() <= MAX_CERTIFIED_TXNS)
        .then(|| serial_order(&columns, &versions, &found, realtime))
        .flatten();
    let guess = (report.components > 0).then(|| unordered(&columns, &versions)).filter(|all| !all.is_empty());
    let guess = guess.map(|all| {
        let mut edges = found.edges.clone();
        all.iter().flat_map(|txns| txns.windows(2)).for_each(|w| edges.push(w[0], w[1], Kind::Ww));
        Box::new(analyze(Input { edges: &edges, ..input_of(&columns, &found, realtime) }, budget))
    });
    Analysis {
        columns,
        versions,
        report,
        order,
        realtime,
        choices: Vec::new(),
        unseen,
        guess,
        as_registers: OnceLock::new(),
    }
}

fn input_of<'a>(columns: &'a Columns, found: &'a Dependencies, realtime: bool) -> Input<'a> {
    Input { txns: &columns.txns, edges: &found.edges, helpers: found.helpers, realtime }
}

/// All transactions that happened, in an order that keeps every dependency.
fn serial_order(c: &Columns, v: &Versions, found: &Dependencies, realtime: bool) -> Option<Vec<u32>> {
    let mut edges = found.edges.clone();
    let members: Vec<u32> = (0..c.txns.len() as u32).collect();
    process_edges(&c.txns, &members, &mut edges);
    if realtime {
        realtime_edges(&c.txns, &members, &mut edges);
    }
    let nodes = c.txns.len() + found.helpers as usize;
    let order = sorted(nodes, &edges, |n| c.txns.get(n as usize).map_or(0, |t| t.invoked))?;
    let happened = happened(c, v);
    Some(order.into_iter().filter(|&n| happened.get(n as usize) == Some(&true)).collect())
}

impl Check for ListAppend {
    fn name(&self) -> &str {
        "list-append"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        if let Some(why) = misfit(history) {
            return Verdict::misfit("list-append", why);
        }
        let found = analysis(history, self.realtime, budget);
        found.verdict_within(self.model, budget)
    }
}

impl ListAppend {
    /// Checks a columnar history, with the same result as for its general form. Pass it by value to reduce
    /// peak memory.
    pub fn check_accesses(&self, accesses: impl Borrow<Accesses>, budget: &Budget) -> Verdict {
        analysis_of_accesses(accesses, self.realtime, budget).verdict_within(self.model, budget)
    }
}

impl Analysis {
    /// The verdict for a model.
    pub fn verdict(&self, model: &'static Consistency) -> Verdict {
        self.verdict_within(model, &Budget::default())
    }

    /// The verdict for a model, where a search may be needed.
    pub fn verdict_within(&self, asked: &'static Consistency, budget: &Budget) -> Verdict {
        // These models are equivalent for transactions.
        let same = match asked.name {
            "linearizable" => model("strict-serializable"),
            "sequential" => model("strong-session-serializable"),
            _ => None,
        };
        let verdict = self.judged(same.unwrap_or(asked), budget);
        let verdict = match verdict.valid {
            Valid::Unknown => self.by_choice(same.unwrap_or(asked), budget).unwrap_or(verdict),
            Valid::Yes | Valid::No => verdict,
        };
        if same.is_some() { verdict.with("consistency", json!(asked.name)) } else { verdict }
    }

    /// The verdict when several transactions appended the same element. `None` if some choice of writer is
    /// undecided.
    fn by_choice(&self, asked: &'static Consistency, budget: &Budget) -> Option<Verdict> {
        let mut last = None;
        for choice in &self.choices {
            let mut verdict = choice.judged(asked, budget);
            match verdict.valid {
                Valid::Yes => return Some(verdict),
                Valid::Unknown => return None,
                // These models let sessions disagree on the write order, so each may have read a different
                // append.
                Valid::No if asked.family == Family::Objects => return None,
                // The certificate refers to renamed elements, so it does not match the history.
                Valid::No => verdict.certificate = None,
            }
            last = Some(verdict);
        }
        let mut last = last?;
        for anomaly in &mut last.anomalies {
            anomaly.explanation.push_str(
                " Several transactions appended the same element; there is a violation whichever append was \
                 read.",
            );
        }
        Some(last)
    }

    fn judged(&self, asked: &'static Consistency, budget: &Budget) -> Verdict {
        let mut verdict = self.by_anomalies(&self.report, asked);
        if verdict.valid != Valid::Yes {
            return verdict;
        }
        match self.settled(asked, budget) {
            Answer::Holds(_) => {}
            Answer::Violated(anomalies) => {
                let mut types: Vec<&str> = anomalies.iter().map(|a| a.kind.as_str()).collect();
                types.sort_unstable();
                types.dedup();
                let (not, also_not) = boundary(types.iter().copied());
                verdict = verdict
                    .with("anomaly_types", json!(types))
                    .with("not", json!(not))
                    .with("also_not", json!(also_not));
                (verdict.valid, verdict.anomalies, verdict.certificate) = (Valid::No, anomalies, None);
            }
            Answer::Undecided(why) => {
                (verdict.valid, verdict.reason, verdict.certificate) = (Valid::Unknown, Some(why), None);
            }
        }
        verdict
    }

    /// Decides a model for which no forbidden anomaly was found.
    fn settled(&self, asked: &'static Consistency, budget: &Budget) -> Answer {
        let timed = asked.name.starts_with("strict")
            || (asked.name.starts_with("strong-") && !asked.name.contains("session"));
        if timed && !self.realtime {
            // Without timestamps, a violation of the weaker session variant is still conclusive.
            let by_process = match asked.name {
                "strict-serializable" => model("strong-session-serializable"),
                name => model(&name.replacen("strong-", "strong-session-", 1)),
            };
            return match by_process.map(|weaker| self.settled(weaker, budget)) {
                Some(Answer::Violated(anomalies)) => Answer::Violated(anomalies),
                _ => Answer::Undecided("the history has no real-time order".to_owned()),
            };
        }
        let sound = self.columns.findings.iter().next().is_none();
        if (self.report.components == 0 && sound) || self.is_decided(asked) {
            return Answer::Holds(None);
        }
        // A model that holds implies all weaker ones.
        let stronger = |m: &&'static str| {
            model(m).is_some_and(|m| {
                implied(m).iter().any(|w| w.name == asked.name)
                    && self.by_anomalies(&self.report, m).valid == Valid::Yes
                    && self.is_decided(m)
            })
        };
        if BY_CYCLES.iter().chain(BY_ORDERED_CYCLES).any(stronger) {
            return Answer::Holds(None);
        }
        if asked.family == Family::Objects {
            let bad = self.bad_reads(asked);
            if !bad.is_empty() {
                return Answer::Violated(bad);
            }
        }
        if self.has_order_for(asked, budget) {
            return Answer::Holds(None);
        }
        let undecided =
            |why: &str| Answer::Undecided(format!("cannot decide {} for this history: {why}", asked.name));
        let Some(plain) = registers(&self.columns, &self.versions) else {
            return undecided("it is too long to search");
        };
        match ModelDecider::of_lists(plain, self.realtime).decide(asked, budget) {
            // These models let sessions disagree on the write order and are not defined for lists, which
            // expose one.
            Some(Answer::Holds(_)) if asked.family == Family::Objects => undecided("no algorithm applies"),
            // The verifier reads an order of commits as one of registers.
            Some(Answer::Holds(proof)) => Answer::Holds(proof.filter(|it| it.kind != "arbitration")),
            Some(answer) => answer,
            None => undecided("no algorithm applies"),
        }
    }

    /// Whether a long history has an order of snapshots and commits that proves a model of transactions.
    fn has_order_for(&self, asked: &Consistency, budget: &Budget) -> bool {
        let (c, v) = (&self.columns, &self.versions);
        if c.txns.len() <= LONG || asked.family != Family::Transactions {
            return false;
        }
        let convert = || Some(Box::new(ModelDecider::of_lists(read_modify_writes(c, v)?, self.realtime)));
        let Some(registers) = self.as_registers.get_or_init(convert) else { return false };
        let kind = serial_form(asked.name).or_else(|| proving(asked.name, &registers.prepared.plain));
        kind.is_some_and(|kind| registers.is_proven(kind, budget))
    }

    /// Reads that violate a session model. `internal` counts only for models that require reading one's own
    /// writes.
    fn bad_reads(&self, asked: &Consistency) -> Vec<Anomaly> {
        let reads =
            ["G1a", "G1b", "thin-air-read", "future-read", "incompatible-order", "duplicate-elements"];
        let own = !["monotonic-reads", "monotonic-writes", "writes-follow-reads"].contains(&asked.name);
        let all = self.columns.findings.iter();
        let bad = all.filter(|(kind, ..)| reads.contains(kind) || (own && *kind == "internal"));
        bad.flat_map(|(kind, found, _)| found.iter().map(move |f| f.anomaly("list-append", kind))).collect()
    }

    /// Whether the absence of anomalies proves that a model holds.
    fn is_decided(&self, m: &'static Consistency) -> bool {
        if m.name.starts_with("str") && !m.name.contains("session") && !self.realtime {
            return false;
        }
        let ordered = || match &self.guess {
            None => true,
            Some(guess) => self.by_anomalies(guess, m).valid == Valid::Yes,
        };
        BY_CYCLES.contains(&m.name) || (BY_ORDERED_CYCLES.contains(&m.name) && ordered())
    }

    fn by_anomalies(&self, report: &Report, model: &'static Consistency) -> Verdict {
        let c = &self.columns;
        let explainer = Explainer { columns: c, versions: &self.versions };
        // For stronger models, cycle detection finds the same anomalies.
        let unseen = self.unseen.filter(|_| ["causal", "causal-cerone"].contains(&model.name));
        let unseen = unseen.map(|why| format!("{why} before all causal dependencies were checked"));
        let doubts = unseen
            .into_iter()
            .chain(self.versions.ambiguous.iter().map(|&(key, value, a, b)| {
                let index = |a: u32| c.txns[c.appends[a as usize].txn as usize].index;
                format!(
                    "#{} and #{} both appended {} to key {}: reads of it are ambiguous",
                    index(a),
                    index(b),
                    c.codes.value(value),
                    c.keys.name(key)
                )
            }))
            .take(8)
            .collect();
        let mut verdict = judge(
            "list-append",
            model,
            Evidence {
                txns: &c.txns,
                findings: &c.findings,
                report,
                doubts,
                ignored: c.ignored,
                step: &|a, b, kind| explainer.step(a, b, kind),
            },
        );
        if let (Valid::Yes, Some(order)) = (verdict.valid, &self.order) {
            let steps: Vec<u32> = order.iter().map(|&t| c.txns[t as usize].index).collect();
            let follow = if self.realtime { "realtime" } else { "process" };
            verdict.certificate = Some(Certificate {
                kind: "order".to_owned(),
                body: json!({"shape": "serial", "follow": follow, "initial": null, "steps": steps}),
            });
        }
        verdict
    }
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
