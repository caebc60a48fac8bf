//! Whether a history of plain reads and writes satisfies a model: one procedure for each model that has one.
//!
//! A procedure is exact, or says that it could not decide. Models without a procedure of their own follow
//! from the map of models, if they follow at all: see [`super::strongest`].

use serde_json::{Map, Value as Json, json};
use squall_history::{Accesses, History, NEVER, Outcome, Value};

use super::certify::restricted;
use super::cycles::cycle::Cycle;
use super::explain::{Step, cycle_anomaly};
use super::graph::Kind;
use super::order::Txn;
use super::parallel::{Clash, Form, Found, MOST, parallel};
use super::serial::problem::{Follow, Problem, Shape};
use super::serial::solve::{Solution, solve};
use super::serial::swept::{Swept, swept};
use super::witness::{Witnesses, proving};
use crate::consistency::Consistency;
use crate::txn::causal::check::{Prepared, prepare, prepare_accesses, prepared};
use crate::txn::causal::columns::{Access, INITIAL, ReadWriteHistory};
use crate::txn::causal::convergence::Conflict;
use crate::txn::causal::isolation::Axiom;
use crate::txn::causal::memory::Start;
use crate::txn::causal::open::Open;
use crate::txn::causal::order::linear;
use crate::txn::causal::sessions::{Guarantees, session_guarantees};
use crate::{Anomaly, Budget, Certificate};

/// For longer histories an order is looked for first: see [`super::witness`].
pub(super) const LONG: usize = 500;

/// The result of deciding one model.
#[derive(Clone, Debug)]
pub enum Answer {
    /// Not violated; perhaps with an order that proves it.
    Holds(Option<Certificate>),
    /// Violated, and how.
    Violated(Vec<Anomaly>),
    /// Not decided, and why.
    Undecided(String),
}

/// Decides consistency models for a history of register reads and writes.
#[derive(Clone, Debug)]
pub struct ModelDecider {
    /// The transactions.
    pub prepared: Prepared,
    /// Whether the order of events is real time.
    pub realtime: bool,
    /// Whether every transaction is a single operation.
    pub single: bool,
    initial: Value,
    pub(super) check: &'static str,
    witnesses: Witnesses,
}

/// The earlier name of [`ModelDecider`].
pub use self::ModelDecider as Plainly;

impl ModelDecider {
    /// Creates a decider for a history.
    pub fn new(history: &History, initial: &Value, realtime: bool, check: &'static str) -> Self {
        ModelDecider::prepared(prepare(history, initial), initial, realtime, check)
    }

    /// Like `new`, for a columnar history.
    pub fn of_accesses(accesses: Accesses, initial: &Value, realtime: bool, check: &'static str) -> Self {
        ModelDecider::prepared(prepare_accesses(accesses, initial), initial, realtime, check)
    }

    pub(super) fn prepared(prepared: Prepared, initial: &Value, realtime: bool, check: &'static str) -> Self {
        let single = !prepared.plain.composed;
        ModelDecider {
            prepared,
            realtime,
            single,
            initial: initial.clone(),
            check,
            witnesses: Witnesses::default(),
        }
    }

    /// The value of every key before the first write.
    pub fn initial(&self) -> &Value {
        &self.initial
    }

    /// A decider for another prepared history, with the same settings.
    pub(super) fn part(&self, prepared: Prepared) -> ModelDecider {
        ModelDecider { prepared, initial: self.initial.clone(), witnesses: Witnesses::default(), ..*self }
    }

    /// Lists, read as registers.
    pub(super) fn of_lists(plain: ReadWriteHistory, realtime: bool) -> Self {
        ModelDecider::of_plain(plain, realtime, "list-append")
    }

    /// A history whose reads are resolved already.
    pub(super) fn of_plain(plain: ReadWriteHistory, realtime: bool, check: &'static str) -> Self {
        ModelDecider::prepared(prepared(plain), &Value::Nil, realtime, check)
    }

    /// Decides a model. `None` if the model has no algorithm of its own for this history.
    pub fn decide(&self, model: &Consistency, budget: &Budget) -> Option<Answer> {
        match (&self.prepared.plain.open, self.procedure(model, budget)) {
            (Some(open), Some(Answer::Undecided(why))) => {
                let ask = |plain| self.part(prepared(plain)).procedure(model, budget);
                Some(by_choice(open, self.prepared.plain.len(), ask, why, budget))
            }
            (_, answer) => answer,
        }
    }

    fn procedure(&self, model: &Consistency, budget: &Budget) -> Option<Answer> {
        let prepared = &self.prepared;
        if let Some(why) = prepared.plain.unreadable() {
            return Some(Answer::Undecided(why));
        }
        if let Some(answer) = self.by_total_order(model, budget) {
            return Some(self.unless_ambiguous(answer));
        }
        if !prepared.serial
            && proving(model.name, &prepared.plain).is_some_and(|kind| self.is_proven(kind, budget))
        {
            return Some(self.unless_ambiguous(Answer::Holds(None)));
        }
        let found = match model.name {
            // Nothing constrains the version order, so it can always be chosen without write cycles.
            "read-uncommitted" | "strong-session-read-uncommitted" | "strong-read-uncommitted" => {
                return Some(self.unless_ambiguous(Answer::Holds(None)));
            }
            "read-committed" => prepared.isolation(self.check, None, false, budget),
            "monotonic-atomic-view" => {
                prepared.isolation(self.check, Some(Axiom::ReadCommitted), false, budget)
            }
            "read-atomic" => prepared.isolation(self.check, Some(Axiom::ReadAtomic), false, budget),
            "strong-session-read-committed" => {
                prepared.isolation(self.check, Some(Axiom::ReadCommitted), true, budget)
            }
            "strong-read-committed" if !self.realtime => return None,
            "strong-read-committed" => {
                let axiom = Some(Axiom::ReadCommitted);
                prepared.isolation_in_time(self.check, axiom, true, true, budget)
            }
            "strong-session-read-atomic" => {
                prepared.isolation(self.check, Some(Axiom::SessionReadAtomic), true, budget)
            }
            "weak-causal" => prepared.causal(self.check, false, budget),
            "causal" => prepared.causal(self.check, true, budget),
            "causal-memory" => prepared.per_session(self.check, Start::CausalMemory, budget),
            "pram" => prepared.per_session(self.check, Start::Pram, budget),
            "cursor-stability" | "update-atomic" => {
                return Some(
                    self.unless_ambiguous(self.stable_cursors(model.name == "update-atomic", budget)),
                );
            }
            "parallel-snapshot-isolation" => return self.parallel(Form::Parallel, true, budget),
            // These two models are indistinguishable without begin and commit timestamps.
            "consistent-view" | "forward-consistent-view" => {
                return self.parallel(Form::Parallel, false, budget);
            }
            "monotonic-view" => return self.parallel(Form::Monotonic, false, budget),
            "monotonic-snapshot-read" => return Some(self.unless_ambiguous(self.snapshots_of_reads(budget))),
            "update-serializable" => return self.parallel(Form::Update, false, budget),
            "causal-cerone" if prepared.plain.len() > MOST => return None,
            "causal-cerone" => alone(prepared).causal(self.check, true, budget),
            name => {
                if let Some(wanted) = Guarantees::of(name) {
                    // Causal consistency implies all guarantees, and is much faster to decide.
                    let causal = || prepared.causal(self.check, true, budget).is_ok_and(|all| all.is_empty());
                    match prepared.plain.len() > LONG && causal() {
                        true => Ok(Vec::new()),
                        false => session_guarantees(prepared, self.check, wanted, budget),
                    }
                } else {
                    let (shape, follow) = serial_form(name)?;
                    if follow == Follow::Realtime && !self.realtime {
                        return None;
                    }
                    let mut bad = prepared.bad_reads(self.check);
                    let own = bad.iter().any(|a| a.kind == "internal");
                    // Repeatable read allows internal anomalies, but no order can then serve as a
                    // certificate.
                    bad.retain(|a| name != "repeatable-read" || a.kind != "internal");
                    let answer = match bad.is_empty() {
                        true => self.serial(shape, follow, budget),
                        false => Answer::Violated(bad),
                    };
                    return Some(self.unless_ambiguous(match answer {
                        Answer::Holds(_) if own => Answer::Holds(None),
                        answer => answer,
                    }));
                }
            }
        };
        Some(self.unless_ambiguous(match found {
            Ok(anomalies) if anomalies.is_empty() => Answer::Holds(None),
            Ok(anomalies) => Answer::Violated(anomalies),
            Err(why) => Answer::Undecided(why.to_string()),
        }))
    }

    /// An order of this kind, if the history is long and one is found quickly. It ignores anomalies of single reads.
    fn witness(&self, kind: (Shape, Follow), budget: &Budget) -> Option<&[u32]> {
        let p = &self.prepared.plain;
        // These orders do not respect a known order of versions.
        (p.len() > LONG && p.ordered.is_empty()).then(|| self.witnesses.find(p, kind, budget))?
    }

    /// Whether an order of this kind is found quickly that explains every read.
    pub(super) fn is_proven(&self, kind: (Shape, Follow), budget: &Budget) -> bool {
        self.prepared.plain.findings.iter().next().is_none() && self.witness(kind, budget).is_some()
    }

    /// Decides models that need a search for a write order. `internal` forbids internal anomalies. Returns
    /// `None` if the history is too long to search.
    fn parallel(&self, form: Form, internal: bool, budget: &Budget) -> Option<Answer> {
        let mut bad = self.prepared.bad_reads(self.check);
        bad.retain(|a| internal || a.kind != "internal");
        if form != Form::Monotonic {
            bad.extend(self.lost_updates());
        }
        if !bad.is_empty() {
            return Some(Answer::Violated(bad));
        }
        let found = match self.prepared.serial {
            true => Ok(Found::Order),
            false if self.prepared.plain.len() > MOST => return None,
            false => parallel(&self.prepared.plain, form, budget),
        };
        Some(self.unless_ambiguous(match found {
            Ok(Found::Order) => Answer::Holds(None),
            Ok(Found::Clash(clash, tried)) => Answer::Violated(vec![self.clash(form, clash, tried)]),
            Ok(Found::Circle) => match self.prepared.isolation(self.check, None, false, budget) {
                Ok(anomalies) => Answer::Violated(anomalies),
                Err(why) => Answer::Undecided(why.to_string()),
            },
            Err(why) => Answer::Undecided(format!("the search for an order of writers was cut short: {why}")),
        }))
    }

    fn clash(&self, form: Form, clash: Clash, tried: u64) -> Anomaly {
        let p = &self.prepared.plain;
        let Clash { reader, key, from, other } = clash;
        let kind = match form {
            Form::Parallel => "G-single",
            Form::Update => "G-update",
            Form::Monotonic => "G-monotonic",
        };
        let index = |t: u32| p.txns[t as usize].index;
        let name = p.keys.name(key);
        let value = |t: u32| p.value(t, key).unwrap_or_default();
        let read = match from {
            INITIAL => "the initial value".to_owned(),
            writer => format!("{}, which #{} wrote,", value(writer), index(writer)),
        };
        let mut explanation = format!(
            "#{} read {read} from key {name}, but depends on #{}, which must have overwritten that with {}: it \
             saw an effect, and not its cause.",
            index(reader),
            index(other),
            value(other)
        );
        if tried > 0 {
            explanation.push_str(&format!(
                " Every write order that the reads allow was tried; this is the last of {} contradictions.",
                tried + 1
            ));
        }
        let mut operations: Vec<u32> =
            [reader, other].into_iter().chain((from != INITIAL).then_some(from)).map(index).collect();
        operations.sort_unstable();
        let mut details = Map::new();
        details.insert("key".to_owned(), json!(name));
        Anomaly {
            kind: kind.to_owned(),
            signature: format!("{}/{kind}", self.check),
            explanation,
            operations,
            details,
        }
    }

    fn unless_ambiguous(&self, answer: Answer) -> Answer {
        let p = &self.prepared.plain;
        match answer {
            Answer::Holds(_) if !p.ambiguous.is_empty() => Answer::Undecided(p.ambiguous.join("; ")),
            Answer::Holds(_) if !p.txns.iter().any(|t| t.committed()) => {
                Answer::Undecided("no operation completed, so there is nothing to check".to_owned())
            }
            Answer::Holds(_) | Answer::Violated(_) | Answer::Undecided(_) => answer,
        }
    }

    /// Two committed transactions that read the same version of a key and both wrote a new one.
    pub(super) fn lost_updates(&self) -> Vec<Anomaly> {
        let p = &self.prepared.plain;
        let mut updates: Vec<(u32, u32, u32)> = Vec::new();
        for t in 0..p.len() as u32 {
            for r in p.reads_of(t).iter().filter(|r| p.writes_key(t, r.key)) {
                updates.push((r.key, r.from, t));
            }
        }
        updates.sort_unstable();
        updates.dedup();
        let clashes = updates.windows(2).filter(|w| (w[0].0, w[0].1) == (w[1].0, w[1].1));
        clashes
            .take(8)
            .map(|w| {
                let ((key, from, a), b) = (w[0], w[1].2);
                let index = |t: u32| p.txns[t as usize].index;
                let what = match from {
                    INITIAL => "the initial value".to_owned(),
                    writer => p.value(writer, key).unwrap_or_default().to_string(),
                };
                Anomaly {
                    kind: "lost-update".to_owned(),
                    signature: format!("{}/lost-update", self.check),
                    explanation: format!(
                        "#{} and #{} both read {what} from key {} and then both wrote it: one of them did not \
                         see the other's update.",
                        index(a),
                        index(b),
                        p.keys.name(key)
                    ),
                    operations: vec![index(a).min(index(b)), index(a).max(index(b))],
                    details: Map::new(),
                }
            })
            .collect()
    }

    /// Decides monotonic snapshot read: each read sees a committed state, no older than that of the previous
    /// read in its transaction. Checked by making each read a separate transaction, followed by the writes.
    fn snapshots_of_reads(&self, budget: &Budget) -> Answer {
        let mut bad = self.prepared.bad_reads(self.check);
        bad.retain(|a| a.kind != "internal");
        if !bad.is_empty() {
            return Answer::Violated(bad);
        }
        if self.prepared.serial {
            return Answer::Holds(None);
        }
        let apart = self.part(prepared(reads_apart(&self.prepared.plain)));
        match apart.serial(Shape::Serial, Follow::Process, budget) {
            Answer::Violated(mut anomalies) => {
                for a in &mut anomalies {
                    a.kind = "G-MSR".to_owned();
                    a.signature = format!("{}/G-MSR", self.check);
                    a.details.remove("edges");
                }
                Answer::Violated(anomalies)
            }
            Answer::Holds(_) => Answer::Holds(None),
            undecided => undecided,
        }
    }

    /// Searches for a serial or snapshot order. The caller must already have checked the individual reads.
    fn serial(&self, shape: Shape, follow: Follow, budget: &Budget) -> Answer {
        let p = &self.prepared.plain;
        if let Some(order) = self.prepared.order.as_ref().filter(|_| self.prepared.serial)
            && (follow != Follow::Realtime || self.in_real_time(order))
        {
            return Answer::Holds(Some(self.order_certificate(shape, follow, order)));
        }
        let proven = |order: &[u32]| {
            let problem = Problem { p, shape, base: Default::default(), reads: Vec::new() };
            let node = |&n: &u32| if n % 2 == 0 { problem.begin(n / 2) } else { problem.commit(n / 2) };
            Answer::Holds(Some(self.nodes_certificate(&problem, follow, order.iter().map(node))))
        };
        let swept = swept(p, (shape, follow), self.realtime, budget);
        match &swept {
            Swept::Order(order) => return proven(order),
            Swept::Impossible(_) => {}
            Swept::Unknown => {
                if let Some(order) = self.witness((shape, follow), budget) {
                    return proven(order);
                }
            }
        }
        let lost = if shape == Shape::Prefix { Vec::new() } else { self.lost_updates() };
        if !lost.is_empty() {
            return Answer::Violated(lost);
        }
        if let Swept::Impossible(members) = swept
            && members.len() <= LONG
            && let violated @ Answer::Violated(_) =
                self.part(restricted(p, &members)).serial(shape, follow, budget)
        {
            return violated;
        }
        // An order in real time serves the weaker forms too, and is the easiest to find.
        if self.realtime && follow != Follow::Realtime {
            let problem = Problem::new(p, shape, Follow::Realtime);
            if let Ok(Solution::Order(nodes)) = solve(&problem, &self.wish(&problem), budget) {
                return self.order_found(&problem, follow, &nodes);
            }
        }
        let problem = Problem::new(p, shape, follow);
        match solve(&problem, &self.wish(&problem), budget) {
            Ok(Solution::Order(nodes)) => self.order_found(&problem, follow, &nodes),
            Ok(Solution::Circle(circle)) => Answer::Violated(vec![self.circle(&problem, &circle, 0, &[])]),
            Ok(Solution::Contradiction(tried, circle)) => {
                Answer::Violated(vec![self.circle(&problem, &circle, tried, &[])])
            }
            Err(why) => Answer::Undecided(format!("the search for an order was cut short: {why}")),
        }
    }

    pub(super) fn wish(&self, problem: &Problem<'_>) -> Vec<u32> {
        let place = |node: u32| {
            let t = &problem.p.txns[problem.txn(node) as usize];
            // A transaction that never completed is placed by its invocation.
            if t.completed == NEVER { t.invoked } else { t.completed }
        };
        (0..problem.nodes() as u32).map(place).collect()
    }

    fn in_real_time(&self, order: &[u32]) -> bool {
        let txns = &self.prepared.plain.txns;
        let mut latest = 0;
        order.iter().all(|&t| {
            let t = &txns[t as usize];
            latest = latest.max(t.invoked);
            t.completed >= latest
        })
    }

    fn order_found(&self, problem: &Problem<'_>, follow: Follow, nodes: &[u32]) -> Answer {
        Answer::Holds(Some(self.nodes_certificate(problem, follow, nodes.iter().copied())))
    }

    fn order_certificate(&self, shape: Shape, follow: Follow, order: &[u32]) -> Certificate {
        let problem = Problem { p: &self.prepared.plain, shape, base: Default::default(), reads: Vec::new() };
        let nodes = order.iter().flat_map(|&t| [problem.begin(t), problem.commit(t)]);
        self.nodes_certificate(&problem, follow, nodes)
    }

    /// Beginnings and commits by operation; of serial orders only the commits.
    fn nodes_certificate(
        &self,
        problem: &Problem<'_>,
        follow: Follow,
        nodes: impl Iterator<Item = u32>,
    ) -> Certificate {
        let index = |node: u32| problem.p.txns[problem.txn(node) as usize].index;
        // For a long history this is the largest allocation, so it is never copied.
        let mut steps: Vec<Json> = Vec::with_capacity(problem.nodes());
        for node in nodes {
            // A begin event is encoded as `-1 - index`.
            let commits = problem.commits(node);
            let step = if commits { i64::from(index(node)) } else { -1 - i64::from(index(node)) };
            if steps.last().and_then(Json::as_i64) != Some(step) {
                steps.push(Json::from(step));
            }
        }
        let shape = match problem.shape {
            Shape::Serial => "serial",
            Shape::Snapshot => "snapshot",
            Shape::Prefix => "prefix",
        };
        let follow = match follow {
            Follow::Nothing => "nothing",
            Follow::Process => "process",
            Follow::Realtime => "realtime",
        };
        let mut body = json!({"shape": shape, "follow": follow, "initial": self.initial, "steps": null});
        body["steps"] = Json::Array(steps);
        Certificate { kind: "order".to_owned(), body }
    }

    /// Explains a cycle of the search. `demanded` explains the overwrites among the problem's fixed edges.
    pub(super) fn circle(
        &self,
        problem: &Problem<'_>,
        circle: &[(u32, Kind, Option<u32>)],
        tried: u64,
        demanded: &[Conflict],
    ) -> Anomaly {
        let p = problem.p;
        // Skip the edge from a transaction's own begin to its commit.
        let steps: Vec<&(u32, Kind, Option<u32>)> = circle.iter().filter(|s| s.1 != Kind::Pass).collect();
        let cycle = Cycle {
            nodes: steps.iter().map(|s| problem.txn(s.0)).collect(),
            kinds: steps.iter().map(|s| s.1).collect(),
        };
        let keys: Vec<(u32, u32, Kind, Option<u32>)> = (0..steps.len())
            .map(|i| (cycle.nodes[i], cycle.nodes[(i + 1) % steps.len()], steps[i].1, steps[i].2))
            .collect();
        let name = cycle.name();
        let mut anomaly = cycle_anomaly(self.check, name, &cycle, &p.txns, |a, b, kind| {
            let key = keys.iter().find(|k| (k.0, k.1, k.2) == (a, b, kind)).and_then(|k| k.3);
            match (kind, key) {
                (Kind::Ww, None) if !demanded.is_empty() => self.prepared.step(demanded, a, b, Kind::Rw),
                _ => self.step(a, b, kind, key),
            }
        });
        if tried > 0 {
            anomaly.explanation.push_str(&format!(
                " Every write order that the reads allow was tried; this is the last of {} contradictions.",
                tried + 1
            ));
            anomaly.details.insert("contradictions".to_owned(), json!(tried + 1));
        }
        anomaly
    }

    fn step(&self, a: u32, b: u32, kind: Kind, key: Option<u32>) -> Step {
        let p = &self.prepared.plain;
        let index = |t: u32| p.txns[t as usize].index;
        let (Some(key), Kind::Ww | Kind::Rw) = (key, kind) else {
            return self.prepared.step(&[], a, b, kind);
        };
        let name = p.keys.name(key);
        let value = |t: u32| p.value(t, key).unwrap_or_default();
        let text = if kind == Kind::Ww {
            format!(
                "#{} must have written {} to key {name} before #{} wrote {}, to explain what was read",
                index(a),
                value(a),
                index(b),
                value(b)
            )
        } else {
            let read = p.reads_of(a).iter().find(|r| r.key == key);
            let seen = match read.map(|r| r.from) {
                Some(INITIAL) | None => "the initial value".to_owned(),
                Some(writer) => value(writer).to_string(),
            };
            format!(
                "#{} read {seen} from key {name}, and so did not see {}, which #{} wrote",
                index(a),
                value(b),
                index(b)
            )
        };
        let mut details = Map::new();
        details.insert("key".to_owned(), json!(name));
        Step::new(text, details)
    }
}

/// The same transactions, each by a process of its own.
fn alone(prepared: &Prepared) -> Prepared {
    let mut plain = prepared.plain.clone();
    plain.sessions = plain.len() as u32;
    plain.session = (0..plain.sessions).collect();
    plain.place.fill(1);
    plain.apart.clear();
    for (t, txn) in plain.txns.iter_mut().enumerate() {
        txn.process = t as u32;
    }
    let order = linear(&plain);
    Prepared { plain, order, serial: prepared.serial }
}

/// The work limit for ambiguous reads. Dividing it by the squared transaction count gives the number of
/// writer choices to try.
const MAX_RECHECKED_PAIRS: usize = 1 << 20;

/// Decides a history with ambiguous reads by trying each choice of writers. `why` describes the ambiguity.
fn by_choice(
    open: &Open,
    transactions: usize,
    ask: impl Fn(ReadWriteHistory) -> Option<Answer>,
    why: String,
    budget: &Budget,
) -> Answer {
    // Keep only certificates that the verifier replays; the others depend on the choice of writers.
    let proof = |certificate: Option<Certificate>| certificate.filter(|c| c.kind == "order");
    for plain in open.likely() {
        if let Some(Answer::Holds(certificate)) = ask(plain) {
            return Answer::Holds(proof(certificate));
        }
    }
    let mut last = Vec::new();
    for choice in 0..open.choices(MAX_RECHECKED_PAIRS / transactions.max(4).pow(2)).unwrap_or(0) {
        match ask(open.chosen(choice)) {
            _ if budget.is_stopped() => return Answer::Undecided(why),
            Some(Answer::Holds(certificate)) => return Answer::Holds(proof(certificate)),
            Some(Answer::Violated(anomalies)) => last = anomalies,
            Some(Answer::Undecided(_)) | None => return Answer::Undecided(why),
        }
    }
    if last.is_empty() {
        return Answer::Undecided(why);
    }
    for anomaly in &mut last {
        anomaly.explanation.push_str(
            " Several transactions wrote the same value; there is a violation whichever write was read.",
        );
    }
    Answer::Violated(last)
}

/// The history in which every read is a transaction of its own, before the one that writes.
fn reads_apart(p: &ReadWriteHistory) -> ReadWriteHistory {
    let mut out = ReadWriteHistory {
        keys: p.keys.clone(),
        codes: p.codes.clone(),
        sessions: p.len() as u32,
        ..ReadWriteHistory::default()
    };
    // The new position of each transaction's writes.
    let mut at = Vec::with_capacity(p.len());
    let mut next = 0;
    for t in 0..p.len() as u32 {
        next += p.reads_of(t).len() as u32;
        at.push(next);
        next += 1;
    }
    for t in 0..p.len() as u32 {
        let reads = p.reads_of(t);
        for i in 0..=reads.len() {
            out.txns.push(Txn { process: t, outcome: Outcome::Ok, ..p.txns[t as usize] });
            out.session.push(t);
            out.place.push(i as u32 + 1);
            out.read_first.push(out.reads.len() as u32);
            out.write_first.push(out.writes.len() as u32);
            if let Some(r) = reads.get(i) {
                let from = if r.from == INITIAL { INITIAL } else { at[r.from as usize] };
                out.reads.push(Access { from, ..*r });
            } else {
                out.writes.extend_from_slice(p.writes_of(t));
                let (from, to) = (p.write_first[t as usize] as usize, p.write_first[t as usize + 1] as usize);
                out.written.extend_from_slice(&p.written[from..to]);
            }
        }
    }
    out.read_first.push(out.reads.len() as u32);
    out.write_first.push(out.writes.len() as u32);
    out.ordered = p.ordered.iter().map(|&(a, b)| (at[a as usize], at[b as usize])).collect();
    out
}

/// The kind of order that defines a model, or `None` if it is not defined by one.
pub fn serial_form(name: &str) -> Option<(Shape, Follow)> {
    Some(match name {
        "serializable" | "repeatable-read" => (Shape::Serial, Follow::Nothing),
        "strong-session-serializable" | "sequential" => (Shape::Serial, Follow::Process),
        "strict-serializable" | "linearizable" => (Shape::Serial, Follow::Realtime),
        "snapshot-isolation" => (Shape::Snapshot, Follow::Nothing),
        "strong-session-snapshot-isolation" => (Shape::Snapshot, Follow::Process),
        "strong-snapshot-isolation" => (Shape::Snapshot, Follow::Realtime),
        "prefix" => (Shape::Prefix, Follow::Nothing),
        _ => return None,
    })
}
