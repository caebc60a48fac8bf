//! Given any history: the strongest models that it does not violate, the weakest that it violates, and those
//! that could not be decided.
//!
//! Each model with a procedure is asked, cheapest first; what follows by implication is never computed.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};
use squall_history::{Accesses, History, Value};

use super::append::check::{Analysis, analysis, analysis_of_accesses};
use super::causal::columns::{ReadWriteHistory, plain, plain_of_accesses};
use super::decide::{Answer, ModelDecider, serial_form};
use super::micro::{Micro, list, micro, misfit};
use super::rows::{ATOMIC_VIEW, REPEATABLE_READ, Rows, is_of_rows};
use super::weak::prepared_for;
use crate::consistency::{Consistency, Family, MODELS, forbids, implied, model, split_weakest, strongest};
use crate::linear::{Options, check_model};
use crate::models::ModelName;
use crate::{Anomaly, Budget, Certificate, Check, Valid, Verdict};

/// The data model of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Transactions with appends to lists.
    Lists,
    /// Plain reads and writes.
    Plain,
}

/// How to read a history.
#[derive(Clone, Debug)]
pub struct Reading {
    /// The value of every key before the first write (plain reads and writes only).
    pub initial: Value,
    /// Whether the order of events is real time.
    pub realtime: bool,
}

/// Finds the strongest models that a history satisfies.
#[derive(Clone, Debug)]
pub struct Strongest {
    /// How to interpret the history.
    pub reading: Reading,
}

/// What a history is made of: lists, if any micro-operation appends or reads one.
pub fn form(history: &History) -> Form {
    let appends = history.ops().any(|op| {
        let is_list = |m| match m {
            Micro::Append(..) => true,
            Micro::Read(_, value) => value.as_list().is_some(),
            Micro::Write(..) => false,
        };
        list(&op).is_some_and(|items| items.iter().filter_map(micro).any(is_list))
    });
    if appends { Form::Lists } else { Form::Plain }
}

/// What is known of every model.
#[derive(Clone, Debug, Default)]
pub struct Standing {
    answers: BTreeMap<&'static str, Answer>,
    // For each model decided by implication: the model that its answer follows from.
    follows: BTreeMap<&'static str, &'static str>,
}

/// Order in which models are asked: cheap ones from weak to strong, then those that need a search from strong
/// to weak.
const ASKED: &[&str] = &[
    "read-uncommitted",
    "strong-session-read-uncommitted",
    "strong-read-uncommitted",
    "read-committed",
    "monotonic-atomic-view",
    "read-atomic",
    "strong-session-read-committed",
    "strong-read-committed",
    "strong-session-read-atomic",
    "weak-causal",
    "causal",
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads",
    "session-guarantees",
    "pram",
    "causal-memory",
    "update-atomic",
    "cursor-stability",
    "strict-serializable",
    "linearizable",
    "strong-session-serializable",
    "sequential",
    "strong-snapshot-isolation",
    "serializable",
    "repeatable-read",
    "strong-session-snapshot-isolation",
    "snapshot-isolation",
    "prefix",
    "parallel-snapshot-isolation",
    "update-serializable",
    "forward-consistent-view",
    "consistent-view",
    "monotonic-view",
    "monotonic-snapshot-read",
    "causal-cerone",
];

impl Standing {
    fn known(&self, m: &Consistency) -> bool {
        matches!(self.answers.get(m.name), Some(Answer::Holds(_) | Answer::Violated(_)))
    }

    /// Records an answer and all that follows from it.
    fn record(&mut self, m: &'static Consistency, answer: Answer) {
        match &answer {
            Answer::Holds(_) => {
                for weaker in implied(m) {
                    if weaker.name != m.name && !self.known(weaker) {
                        self.answers.insert(weaker.name, Answer::Holds(None));
                        self.follows.insert(weaker.name, m.name);
                    }
                }
            }
            Answer::Violated(_) => {
                for stronger in MODELS.iter().filter(|s| implied(s).iter().any(|w| w.name == m.name)) {
                    if stronger.name != m.name && !self.known(stronger) {
                        self.answers.insert(stronger.name, Answer::Violated(Vec::new()));
                        self.follows.insert(stronger.name, m.name);
                    }
                }
            }
            Answer::Undecided(_) => {
                if self.known(m) {
                    return;
                }
            }
        }
        self.follows.remove(m.name);
        self.answers.insert(m.name, answer);
    }

    /// Removes a model that does not apply to this history.
    fn forget(&mut self, name: &str) {
        self.answers.remove(name);
        self.follows.remove(name);
    }

    /// The model that this model's answer follows from. `None` if it was decided directly or is undecided.
    pub fn follows(&self, name: &str) -> Option<&'static str> {
        self.follows.get(name).copied()
    }

    /// What is known of a model.
    pub fn answer(&self, name: &str) -> Answer {
        match self.answers.get(name) {
            Some(answer) => answer.clone(),
            None => Answer::Undecided("no algorithm decides it for this history".to_owned()),
        }
    }

    /// Asks for the proof of the strongest models that hold.
    fn prove(&mut self, asked: &ModelDecider, budget: &Budget) {
        for name in strongest(&self.select(|a| matches!(a, Answer::Holds(_)))) {
            if let (Some(m), Answer::Holds(None)) = (model(name), self.answer(name))
                && let Some(proof) = asked.certify(m, &Answer::Holds(None), budget)
            {
                self.answers.insert(name, Answer::Holds(Some(proof)));
            }
        }
    }

    fn select(&self, keep: impl Fn(&Answer) -> bool) -> Vec<&'static Consistency> {
        MODELS.iter().filter(|m| self.answers.get(m.name).is_some_and(&keep)).collect()
    }
}

/// Decides every model for a history of plain reads and writes.
pub fn map_of_plain(asked: &ModelDecider, budget: &Budget) -> Standing {
    let mut map = Standing::default();
    let ask = |map: &mut Standing, m: &'static Consistency| {
        if !map.known(m)
            && let Some(answer) = asked.decide(m, budget)
        {
            map.record(m, answer);
        }
    };
    let named = |name: &&str| model(name).expect("the list names models");
    // An order settles most models at once, so those that have one are asked first.
    if asked.prepared.serial {
        let serial = ["strict-serializable", "strong-session-serializable", "sequential"];
        serial.iter().map(named).for_each(|m| ask(&mut map, m));
    }
    for m in ASKED.iter().map(named) {
        if !map.known(m) && serial_form(m.name).is_some_and(|kind| asked.is_proven(kind, budget)) {
            ask(&mut map, m);
        }
    }
    // If only snapshots were found, one violation of the weakest serial model spares the searches for the others.
    if map.known(named(&"snapshot-isolation")) {
        ask(&mut map, named(&"repeatable-read"));
    }
    ASKED.iter().map(named).for_each(|m| ask(&mut map, m));
    if !asked.single {
        // These two models apply only to single operations.
        map.forget("linearizable");
        map.forget("sequential");
    }
    map
}

/// The map for a history with deletes or predicate reads.
fn map_of_rows(rows: &Rows, budget: &Budget) -> Standing {
    let mut map = Standing::default();
    // One order usually settles most models, so the strongest are asked first.
    let first = ["read-committed", "strict-serializable", "strong-snapshot-isolation"];
    let ordered = ASKED.iter().filter(|name| serial_form(name).is_some());
    for m in first.iter().chain(ordered).chain(ASKED).filter_map(|name| model(name)) {
        if !map.known(m) {
            map.record(m, rows.decide(m, budget).0);
        }
    }
    // For rows, the first of these does not imply the second.
    if let (Answer::Holds(_), Some(view)) = (map.answer(REPEATABLE_READ), model(ATOMIC_VIEW))
        && !matches!(rows.decide(view, budget).0, Answer::Holds(_))
    {
        map.forget(ATOMIC_VIEW);
    }
    if !rows.is_single {
        ["linearizable", "sequential"].into_iter().for_each(|name| map.forget(name));
    }
    map
}

/// The map for a history of list-append transactions.
pub fn map_of_lists(found: &Analysis, budget: &Budget) -> Standing {
    let mut map = Standing::default();
    for m in MODELS.iter().filter(|m| m.family == Family::Transactions) {
        let verdict = found.verdict_within(m, budget);
        let answer = match verdict.valid {
            Valid::No => Answer::Violated(verdict.anomalies),
            // One certificate is enough, because it also proves all weaker models.
            Valid::Yes => Answer::Holds(verdict.certificate.filter(|_| m.name == "strict-serializable")),
            Valid::Unknown => Answer::Undecided(verdict.reason.unwrap_or_default()),
        };
        map.record(m, answer);
    }
    map
}

impl Check for Strongest {
    fn name(&self) -> &str {
        "strongest"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        if is_of_rows(history, &self.reading.initial) {
            let rows = Rows::new(history, &self.reading, "strongest");
            return rows.map_or_else(|verdict| *verdict, |rows| placed(&map_of_rows(&rows, budget)));
        }
        if let Some(why) = misfit(history) {
            return Verdict::misfit("strongest", why);
        }
        placed(&self.map(history, budget))
    }
}

/// Builds the verdict that lists which models hold, are violated, or are undecided.
fn placed(map: &Standing) -> Verdict {
    let holds = map.select(|a| matches!(a, Answer::Holds(_)));
    let violated = map.select(|a| matches!(a, Answer::Violated(_)));
    let undecided: Vec<&'static Consistency> =
        MODELS.iter().filter(|m| !holds.iter().chain(&violated).any(|k| k.name == m.name)).collect();
    let (weakest, _) = split_weakest(&violated);
    let mut models = Map::new();
    for (set, word) in [(&holds, "holds"), (&violated, "violated"), (&undecided, "undecided")] {
        set.iter().for_each(|m| drop(models.insert(m.name.to_owned(), json!(word))));
    }
    let mut violations = Map::new();
    for &name in &weakest {
        if let Answer::Violated(anomalies) = map.answer(name)
            && let Some(first) = anomalies.first()
        {
            violations.insert(name.to_owned(), violation(first));
        }
    }
    let mut reasons = Map::new();
    for m in &undecided {
        if let Answer::Undecided(why) = map.answer(m.name) {
            reasons.insert(m.name.to_owned(), json!(why));
        }
    }
    let follows: Map<String, Json> =
        MODELS.iter().filter_map(|m| Some((m.name.to_owned(), json!(map.follows(m.name)?)))).collect();
    let mut verdict = verdict_of(map, &holds, &violated);
    if verdict.valid == Valid::Yes {
        let subject =
            |names: &[&str]| format!("{} {}", names.join(", "), if names.len() == 1 { "is" } else { "are" });
        let beyond = match weakest.is_empty() {
            true => "no model is violated".to_owned(),
            false => format!("{} violated", subject(&weakest)),
        };
        verdict.reason = Some(format!("{} not violated; {beyond}", subject(&strongest(&holds))));
    }
    verdict
        .with("strongest", json!(strongest(&holds)))
        .with("weakest_violated", json!(weakest))
        .with("models", Json::Object(models))
        .with("follows", Json::Object(follows))
        .with("violations", Json::Object(violations))
        .with("undecided", Json::Object(reasons))
}

/// The verdict of a search for the strongest model. It is invalid only if no model holds, and then reports the
/// violations of the weakest ones.
fn verdict_of(map: &Standing, holds: &[&'static Consistency], violated: &[&'static Consistency]) -> Verdict {
    if !holds.is_empty() {
        let proof = strongest(holds).into_iter().find_map(|name| match map.answer(name) {
            Answer::Holds(certificate) => certificate,
            Answer::Violated(_) | Answer::Undecided(_) => None,
        });
        return Verdict { certificate: proof, ..Verdict::valid("strongest") };
    }
    let mut found: Vec<Anomaly> = Vec::new();
    for name in split_weakest(violated).0 {
        if let Answer::Violated(anomalies) = map.answer(name) {
            let fresh = anomalies.into_iter().filter(|a| found.iter().all(|f| f.kind != a.kind));
            found.extend(fresh.collect::<Vec<_>>());
        }
    }
    if found.is_empty() {
        return Verdict::unknown("strongest", "no model could be decided");
    }
    Verdict::from_anomalies("strongest", found)
}

impl Strongest {
    /// Judges a history in columns.
    pub fn check_accesses(&self, accesses: Accesses, budget: &Budget) -> Verdict {
        let Reading { initial, realtime } = &self.reading;
        if accesses.has_lists() {
            return placed(&map_of_lists(&analysis_of_accesses(accesses, *realtime, budget), budget));
        }
        let kept = (accesses.len() < MAX_RETAINED_LEN).then(|| accesses.clone());
        let asked = ModelDecider::of_accesses(accesses, initial, *realtime, "strongest");
        let mut map = map_of_plain(&asked, budget);
        if let (Some(kept), true) = (kept, *realtime && asked.prepared.plain.open.is_some()) {
            self.registers(&kept.history(), asked.single, &mut map, budget);
        }
        map.prove(&asked, budget);
        placed(&map)
    }

    /// What is known of every model.
    pub fn map(&self, history: &History, budget: &Budget) -> Standing {
        if is_of_rows(history, &self.reading.initial) {
            let rows = Rows::new(history, &self.reading, "strongest");
            return rows.map(|rows| map_of_rows(&rows, budget)).unwrap_or_default();
        }
        match form(history) {
            Form::Lists => map_of_lists(&analysis(history, self.reading.realtime, budget), budget),
            Form::Plain => {
                let asked =
                    ModelDecider::new(history, &self.reading.initial, self.reading.realtime, "strongest");
                let mut map = map_of_plain(&asked, budget);
                if self.reading.realtime && asked.prepared.plain.open.is_some() {
                    self.registers(history, asked.single, &mut map, budget);
                }
                map.prove(&asked, budget);
                map
            }
        }
    }
}

impl Strongest {
    /// Falls back to the linearizability checker, which needs no unique values, when reads are ambiguous. It
    /// decides strict serializability, which implies the other models.
    fn registers(&self, history: &History, single: bool, map: &mut Standing, budget: &Budget) {
        let strongest = model("linearizable").expect("the map has it");
        let serial = model("strict-serializable").expect("the map has it");
        if map.known(serial) {
            return;
        }
        let Some(answer) = linearized(history, &self.reading.initial, budget) else { return };
        map.record(serial, answer.clone());
        match single {
            true => map.record(strongest, answer),
            false => map.forget(strongest.name),
        }
    }
}

/// Asks the linearizability checker, which needs no unique values, for a history that consists of single operations
/// only, or of transactions only. `None` if it does not know.
fn linearized(history: &History, initial: &Value, budget: &Budget) -> Option<Answer> {
    let model = match history.ops().filter(|op| list(op).is_some()).count() {
        0 => ModelName::CasRegister,
        n if n == history.len() => ModelName::MultiRegister,
        _ => return None,
    };
    let options = Options { initial: initial.clone(), ..Options::new(model) };
    let verdict = check_model(history, &options, budget);
    match verdict.valid {
        Valid::Yes => Some(Answer::Holds(verdict.certificate)),
        Valid::No => Some(Answer::Violated(verdict.anomalies)),
        Valid::Unknown => None,
    }
}

fn violation(a: &Anomaly) -> Json {
    json!({"type": a.kind, "explanation": a.explanation, "operations": a.operations, "details": a.details})
}

/// Longer columnar histories are dropped after conversion, to save memory.
const MAX_RETAINED_LEN: usize = 200_000;

/// Judges plain reads and writes, single or in transactions, by any model of the map.
#[derive(Clone, Debug)]
pub struct ReadWriteCheck {
    /// What the history is judged by.
    pub model: &'static Consistency,
    /// How to interpret the history.
    pub reading: Reading,
}

/// The earlier name of [`ReadWriteCheck`].
pub type Plain = ReadWriteCheck;

impl Check for ReadWriteCheck {
    fn name(&self) -> &str {
        "rw-register"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        if is_of_rows(history, &self.reading.initial) {
            let mut rows = match Rows::new(history, &self.reading, "rw-register") {
                Ok(rows) => rows,
                Err(verdict) => return *verdict,
            };
            rows.shows_all = true;
            let (mut answer, proof) = rows.decide(self.model, budget);
            let proof = if let Answer::Holds(order) = &mut answer { order.take() } else { proof };
            return self.verdict(answer, proof, rows.len());
        }
        if let Some(why) = misfit(history) {
            return Verdict::misfit("rw-register", why);
        }
        let initial = &self.reading.initial;
        let asked = self.decider(plain(history, initial));
        self.judge(&asked, || linearized(history, initial, budget), budget)
    }
}

impl ReadWriteCheck {
    /// Judges a history in columns.
    pub fn check_accesses(&self, accesses: Accesses, budget: &Budget) -> Verdict {
        if accesses.has_lists() {
            return self.check(&accesses.history(), budget);
        }
        let Reading { initial, realtime } = &self.reading;
        let kept = (*realtime && accesses.len() < MAX_RETAINED_LEN).then(|| accesses.clone());
        let asked = self.decider(plain_of_accesses(accesses, initial));
        self.judge(&asked, || linearized(&kept?.history(), initial, budget), budget)
    }

    fn decider(&self, plain: ReadWriteHistory) -> ModelDecider {
        let Reading { initial, realtime } = &self.reading;
        ModelDecider::prepared(prepared_for(plain, self.model), initial, *realtime, "rw-register")
    }

    /// `linearized` asks the linearizability checker, the last resort where several wrote a value.
    fn judge(
        &self,
        asked: &ModelDecider,
        linearized: impl FnOnce() -> Option<Answer>,
        budget: &Budget,
    ) -> Verdict {
        let mut answer = match asked.decide(self.model, budget) {
            Some(answer) => answer,
            None => self.by_implication(asked, budget),
        };
        if let (Answer::Undecided(_), true) = (&answer, asked.realtime && asked.prepared.plain.open.is_some())
        {
            let strongest = ["linearizable", "strict-serializable"].contains(&self.model.name);
            match linearized() {
                Some(Answer::Holds(_)) => answer = Answer::Holds(None),
                Some(Answer::Violated(anomalies)) if strongest => answer = Answer::Violated(anomalies),
                _ => {}
            }
        }
        let certificate = match &mut answer {
            Answer::Holds(proof @ Some(_)) => proof.take(),
            answer => asked.certify(self.model, answer, budget),
        };
        self.verdict(answer, certificate, asked.prepared.plain.len())
    }

    fn verdict(&self, answer: Answer, certificate: Option<Certificate>, transactions: usize) -> Verdict {
        let mut verdict = match answer {
            Answer::Holds(_) => Verdict::valid("rw-register"),
            Answer::Violated(anomalies) => Verdict::from_anomalies("rw-register", anomalies),
            Answer::Undecided(why) => Verdict::unknown("rw-register", why),
        };
        verdict.certificate = certificate;
        let mut types: Vec<&str> = verdict.anomalies.iter().map(|a| a.kind.as_str()).collect();
        types.sort_unstable();
        types.dedup();
        let (not, also_not) = crate::consistency::boundary(types.iter().copied());
        let types = json!(types);
        verdict
            .with("anomaly_types", types)
            .with("not", json!(not))
            .with("also_not", json!(also_not))
            .with("consistency", json!(self.model.name))
            .with("transactions", json!(transactions))
    }
}

impl ReadWriteCheck {
    /// A model without a procedure holds if a stronger one does, and is violated if a weaker one is.
    fn by_implication(&self, asked: &ModelDecider, budget: &Budget) -> Answer {
        let map = map_of_plain(asked, budget);
        // These models are equivalent for transactions, but only one is on the map.
        let same = (self.model.name == "linearizable" && !asked.single).then(|| model("strict-serializable"));
        let model = same.flatten().unwrap_or(self.model);
        let answer = map.answer(model.name);
        if let Answer::Violated(own) = &answer
            && own.is_empty()
        {
            let weaker = implied(model);
            let shown = weaker.iter().find_map(|w| match map.answer(w.name) {
                Answer::Violated(anomalies) if !anomalies.is_empty() => Some(anomalies),
                Answer::Violated(_) | Answer::Holds(_) | Answer::Undecided(_) => None,
            });
            return shown.map_or(answer, Answer::Violated);
        }
        answer
    }
}

/// Whether a model forbids an anomaly, by names.
pub fn is_forbidden(by: &str, anomaly: &str) -> bool {
    model(by).is_some_and(|m| forbids(m, anomaly))
}

#[cfg(test)]
#[path = "strongest_tests.rs"]
mod tests;
