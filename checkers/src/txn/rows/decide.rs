//! Decides consistency models for a history of rows.

use std::cell::OnceCell;

use rustc_hash::FxHashSet;
use serde_json::{Value as Json, json};
use squall_history::{History, Outcome as Ended, Value};

use super::cycle::explain;
use super::items::as_items;
use super::misread;
use super::part::smallest;
use super::rules::{Fresh, Rules, Shape};
use super::search::{Moment, Outcome, Patience, search};
use super::steps::{Entry, Reader, Step, Unreadable};
use super::table::{Initial, Seen, Table, Wanted};
use crate::consistency::{Consistency, MODELS, forbids, implied, model};
use crate::txn::decide::{Answer, ModelDecider};
use crate::txn::findings::{Finding, Findings};
use crate::txn::strongest::Reading;
use crate::{Anomaly, Budget, Certificate, Verdict};

/// The most transactions of a part that the verifier tries all orders of.
const CERTIFIED_MAX: usize = 12;
/// Further anomalies are looked for with at most so many searches, of so many transactions in all.
const SAMPLES_MAX: usize = 40;
const SAMPLED_TXNS: usize = 200_000;
/// The most anomalies of one kind that are shown.
const OF_A_KIND_MAX: usize = 3;
/// The most writes that deletes of ranges may stand for.
const CLEARED_MAX: usize = 20_000_000;
pub(crate) const ATOMIC_VIEW: &str = "monotonic-atomic-view";
pub(crate) const REPEATABLE_READ: &str = "repeatable-read";
/// What makes the search easy.
const ADVICE: &str = "it is easy if no value is written twice to a key, and a deleted key is not used again";

/// The certificate that the transactions at these positions have no order. `claim` has the model and the initial state.
pub(crate) fn part_certificate(table: &Table, members: &[u32], mut claim: Json) -> Option<Certificate> {
    claim["operations"] = members.iter().map(|&t| table.txns[t as usize].index).collect();
    (members.len() <= CERTIFIED_MAX).then(|| Certificate { kind: "row-subhistory".to_owned(), body: claim })
}

/// A history of rows, ready to be asked for models.
pub(crate) struct Rows {
    table: Table,
    /// The anomalies of single reads.
    findings: Findings,
    reading: Reading,
    check: &'static str,
    /// Whether no operation has several steps.
    pub is_single: bool,
    /// Whether a range is deleted without an answer that names its rows. That counts as a write of every key in it, which is the same
    /// only if transactions run one at a time.
    has_clears: bool,
    /// Whether a key is deleted without an answer that says what was there.
    has_blind_deletes: bool,
    /// Whether a violation is shown by more than its first anomaly.
    pub shows_all: bool,
    /// The history as plain reads and writes: without and with the rows that predicates missed.
    items: [OnceCell<(ModelDecider, usize)>; 2],
}

impl Rows {
    /// The error is the verdict of a history that cannot be read.
    pub fn new(history: &History, reading: &Reading, check: &'static str) -> Result<Rows, Box<Verdict>> {
        let refuse = |unreadable| match unreadable {
            Unreadable::Foreign(why) => Box::new(Verdict::unknown(check, why)),
            Unreadable::Misfit(why) => Box::new(Verdict::misfit(check, why)),
        };
        let reader = Reader::of(history);
        let (mut entries, mut failed) = (Vec::with_capacity(history.len()), Vec::new());
        for op in history.ops() {
            match (reader.entry(&op), op.outcome) {
                (entry, Ended::Fail) => failed.extend(entry.ok()),
                (entry, _) => entries.push(entry.map_err(refuse)?),
            }
        }
        let mut initial = Initial::default();
        match reading.initial.as_map() {
            Some(_) => {
                let rows = reader.rows(&reading.initial).map_err(refuse)?;
                initial.rows.extend(rows.into_iter().map(|(key, value)| (key, value.clone())));
            }
            None => initial.other = reading.initial.clone(),
        }
        let selects = |entry: &Entry<'_>| entry.steps.iter().any(|step| matches!(step, Step::Select(..)));
        if !initial.other.is_nil() && entries.iter().any(selects) {
            let why = format!(
                "with predicates, the initial value must be a map of the rows, not {}",
                initial.other
            );
            return Err(refuse(Unreadable::Misfit(why)));
        }
        let is_keyless = |entry: &&Entry<'_>| {
            entry
                .steps
                .iter()
                .any(|step| matches!(step, Step::Write(Value::Nil, _) | Step::Read(Value::Nil, _)))
        };
        if let Some(entry) = entries.iter().find(is_keyless).filter(|_| entries.iter().any(selects)) {
            let why = format!(
                "operation #{} has no key, so no scan can return it; give each row a `key`",
                entry.txn.index
            );
            return Err(refuse(Unreadable::Misfit(why)));
        }
        // Elle's `init` defines the initial rows if it is over before anything else begins.
        while let Some(first) =
            entries.first().filter(|first| history.op(first.txn.index as usize).f == "init")
            && first.txn.completed < entries.get(1).map_or(0, |next| next.txn.invoked)
        {
            for step in entries.remove(0).steps {
                let Step::Write(key, value) = step else { continue };
                initial.rows.push((key, value.clone()));
            }
        }
        let steps = || entries.iter().flat_map(|entry| &entry.steps);
        let clears = steps().filter(|step| matches!(step, Step::Clear(_))).count();
        let keys =
            || steps().filter_map(|step| if let Step::Write(key, _) = step { Some(key) } else { None });
        if clears > 0 && clears * (FxHashSet::from_iter(keys()).len() + initial.rows.len()) > CLEARED_MAX {
            let why = format!(
                "{clears} deletes of ranges are too many for this many keys; let each answer the rows that it removed"
            );
            return Err(refuse(Unreadable::Foreign(why)));
        }
        let (mut table, mut findings) = Table::new(&entries, &initial);
        if let Some(why) = misread::why(&entries, &table) {
            return Err(refuse(Unreadable::Misfit(why)));
        }
        table.has_time = reading.realtime;
        without_writer(&table, &entries, &failed, &mut findings);
        let is_one = |entry: &Entry<'_>| {
            entry.steps.len() <= 2 || history.op(entry.txn.index as usize).f == "delete-range"
        };
        let is_single = history.function("txn").is_none() && entries.iter().all(is_one);
        Ok(Rows {
            table,
            findings,
            reading: reading.clone(),
            check,
            is_single,
            has_clears: clears > 0,
            has_blind_deletes: entries.iter().any(Entry::deletes_blindly),
            shows_all: false,
            items: Default::default(),
        })
    }

    pub fn len(&self) -> usize {
        self.table.txns.len()
    }

    /// The table, unless a single read is already an anomaly.
    pub(super) fn sound_table(&self) -> Option<&Table> {
        self.findings.iter().next().is_none().then_some(&self.table)
    }

    /// The answer, and its proof if it has one.
    pub fn decide(&self, model: &'static Consistency, budget: &Budget) -> (Answer, Option<Certificate>) {
        // For transactions, these models are equivalent to two others.
        let same = [("linearizable", "strict-serializable"), ("sequential", "strong-session-serializable")];
        let same = same.iter().find(|(name, _)| *name == model.name).and_then(|(_, it)| self::model(it));
        let model = same.unwrap_or(model);
        let found = self.findings.iter().filter(|(kind, ..)| forbids(model, kind));
        let found: Vec<Anomaly> =
            found.flat_map(|(kind, all, _)| all.iter().map(move |it| it.anomaly(self.check, kind))).collect();
        if let Some(first) = found.first() {
            let at = |index: &u32| self.table.txns.binary_search_by_key(index, |txn| txn.index).ok();
            let mut members: Vec<u32> = first.operations.iter().filter_map(at).map(|at| at as u32).collect();
            members.sort_unstable();
            let proof = Rules::of(model.name)
                .and_then(|_| part_certificate(&self.table, &members, self.claim(model)));
            return (Answer::Violated(found), proof);
        }
        if !self.table.txns.iter().any(|txn| txn.committed()) {
            return (
                Answer::Undecided("no operation completed, so there is nothing to check".to_owned()),
                None,
            );
        }
        let is_serial = |rules: Rules| (rules.shape, rules.fresh) == (Shape::Serial, Fresh::All);
        if self.has_clears && !Rules::of(model.name).is_some_and(is_serial) {
            let rules = Rules::new(Shape::Serial, true, true);
            let holds = self.reading.realtime
                && matches!(search(&self.table, rules, Patience::Full, budget), Outcome::Order(_));
            let why = "below serializable, a delete of a range must answer the rows that it removed";
            return (if holds { Answer::Holds(None) } else { Answer::Undecided(why.to_owned()) }, None);
        }
        match Rules::of(model.name) {
            Some(rules) => self.by_order(model, rules, budget),
            // Nothing constrains the order of versions, so it can be chosen without a cycle of writes.
            None if model.name.ends_with("read-uncommitted") => (Answer::Holds(None), None),
            None => (self.by_others(model, budget), None),
        }
    }

    fn claim(&self, model: &Consistency) -> Json {
        json!({"consistency": model.name, "initial": self.reading.initial})
    }

    fn by_order(
        &self,
        model: &'static Consistency,
        rules: Rules,
        budget: &Budget,
    ) -> (Answer, Option<Certificate>) {
        if rules.realtime && !self.reading.realtime {
            return (Answer::Undecided("the history has no real time".to_owned()), None);
        }
        match search(&self.table, rules, Patience::Full, budget) {
            Outcome::Order(order) => {
                let index = |moment: &Moment| self.table.txns[moment.txn as usize].index;
                let mut body = self.claim(model);
                body["moments"] = order.iter().map(|moment| json!([index(moment), moment.part])).collect();
                (Answer::Holds(Some(Certificate { kind: "row-order".to_owned(), body })), None)
            }
            Outcome::Impossible(members) => {
                let members = smallest(&self.table, members, rules, budget);
                let proof = part_certificate(&self.table, &members, self.claim(model));
                (Answer::Violated(self.anomalies(model, rules, members, budget)), proof)
            }
            Outcome::Spent(why) => {
                let why = why.map_or("it took too many steps".to_owned(), |why| why.to_string());
                let advice = self.advice(rules);
                (Answer::Undecided(format!("the search for an order was cut short: {why}; {advice}")), None)
            }
        }
    }

    fn advice(&self, rules: Rules) -> String {
        let of_deletes =
            if self.has_blind_deletes { "; let each delete answer whether it found a row" } else { "" };
        let of_time = match rules.shape {
            _ if rules.realtime || !self.reading.realtime => "",
            Shape::Serial => "; `strict-serializable` is much easier, if the store promises it",
            _ => "; `strong-snapshot-isolation` is much easier, if the store promises it",
        };
        format!("{ADVICE}{of_deletes}{of_time}")
    }

    /// The anomaly of `members`, and then those of later transactions, which may be of other kinds.
    fn anomalies(
        &self,
        model: &'static Consistency,
        rules: Rules,
        members: Vec<u32>,
        budget: &Budget,
    ) -> Vec<Anomaly> {
        let named = |table: &Table, members: &[u32]| {
            let mut anomaly = explain(self.check, table, members, rules, budget);
            // Some models forbid a cycle only under a name of their own.
            let is_general = |kind: &&&str| !["internal", "long-fork", "lost-update"].contains(*kind);
            if let Some(&own) =
                model.forbids.iter().rfind(is_general).filter(|_| !forbids(model, &anomaly.kind))
            {
                (anomaly.kind, anomaly.signature) = (own.to_owned(), format!("{}/{own}", self.check));
            }
            anomaly
        };
        let (mut all, mut last) = (vec![named(&self.table, &members)], members);
        let searches =
            if self.shows_all && !budget.is_brief { (SAMPLED_TXNS / self.len()).min(SAMPLES_MAX) } else { 0 };
        for _ in 0..searches {
            let rest = self.table.reading_from(last.last().map_or(0, |&t| t + 1));
            let Outcome::Impossible(members) = search(&rest, rules, Patience::Brief, budget) else { break };
            last = smallest(&rest, members, rules, budget);
            let anomaly = named(&rest, &last);
            if all.iter().filter(|other| other.kind == anomaly.kind).count() < OF_A_KIND_MAX {
                all.push(anomaly);
            }
        }
        all
    }

    /// Decides a model that no order defines: by the reads that name their writer, or by a stronger or weaker model.
    fn by_others(&self, wanted: &'static Consistency, budget: &Budget) -> Answer {
        let implies = |stronger: &'static Consistency, weaker: &Consistency| {
            implied(stronger).iter().any(|it| it.name == weaker.name)
        };
        // Repeatable read says nothing of rows that were not returned, so here it does not imply monotonic atomic view.
        let misses =
            wanted.name == ATOMIC_VIEW || !model(REPEATABLE_READ).is_some_and(|it| implies(it, wanted));
        let (items, dropped) = self.items[usize::from(misses)].get_or_init(|| {
            let (plain, dropped) = as_items(&self.table, misses);
            (ModelDecider::of_plain(plain, self.reading.realtime, self.check), dropped)
        });
        let is_sound = self.sound_table().is_some();
        match items.decide(wanted, budget) {
            Some(Answer::Violated(anomalies)) => return Answer::Violated(anomalies),
            Some(Answer::Holds(_)) if *dropped == 0 && is_sound => return Answer::Holds(None),
            _ => {}
        }
        let defined = || MODELS.iter().filter_map(|it| Some((it, Rules::of(it.name)?)));
        let stronger = defined()
            .filter(|(it, _)| implies(it, wanted) && !(misses && it.name == REPEATABLE_READ))
            .map(|(_, rules)| rules);
        let mut proving = Rules::proving(wanted.name).into_iter().chain(stronger);
        let holds = |rules: Rules| {
            (self.reading.realtime || !rules.realtime)
                && matches!(search(&self.table, rules, Patience::Full, budget), Outcome::Order(_))
        };
        if is_sound && proving.any(holds) {
            return Answer::Holds(None);
        }
        let mut weaker = defined()
            .filter(|(it, _)| implies(wanted, it))
            .map(|(it, rules)| self.by_order(it, rules, budget).0);
        weaker.find(|answer| matches!(answer, Answer::Violated(_))).unwrap_or_else(|| {
            Answer::Undecided(format!(
                "`{}` does not follow from another model here, and {dropped} reads do not tell which write they saw; \
                 check read-committed, repeatable-read, snapshot-isolation or serializable",
                wanted.name
            ))
        })
    }
}

/// Reports the reads of values that no transaction has left.
fn without_writer(table: &Table, entries: &[Entry<'_>], failed: &[Entry<'_>], findings: &mut Findings) {
    for (reader, reads) in (0..).zip(&table.reads).filter(|(t, _)| table.txns[*t as usize].committed()) {
        for read in reads {
            let Seen::One(demand) = read.seen else { continue };
            let Wanted::Is(value) = demand.wanted else { continue };
            if table.is_initial(demand) || table.writers(reader, demand).next().is_some() {
                continue;
            }
            let (key, value) = (&table.names.keys[demand.key as usize], &table.names.values[value as usize]);
            let index = table.txns[reader as usize].index;
            let end = table.txns[reader as usize].completed;
            let (kind, by, why) = origin((index, end), key, value, entries, failed);
            let seen = if value.is_nil() {
                format!("found no key {key}")
            } else {
                format!("read {value} from key {key}")
            };
            findings.add(kind, || {
                Finding::new(by.into_iter().chain([index]).collect(), format!("#{index} {seen}, {why}."))
            });
            if findings.iter().map(|(.., count)| count).sum::<u64>() >= WITHOUT_WRITER_MAX {
                return;
            }
            break;
        }
    }
}

/// Each such read is looked up in the whole history, so only the first ones are reported.
const WITHOUT_WRITER_MAX: u64 = 200;

/// Where a value came from that no transaction has left: the anomaly, the operation, and a clause.
fn origin(
    (reader, end): (u32, u32),
    key: &Value,
    value: &Value,
    entries: &[Entry<'_>],
    failed: &[Entry<'_>],
) -> (&'static str, Option<u32>, String) {
    let writes = |entry: &&Entry<'_>| {
        entry.txn.invoked < end
            && entry.steps.iter().any(|step| matches!(step, Step::Write(k, v) if k == key && *v == value))
    };
    let writer = |all: &[Entry<'_>]| all.iter().find(writes).map(|entry| entry.txn.index);
    let did = if value.is_nil() { "deleted" } else { "written" };
    match (writer(entries), writer(failed)) {
        (Some(by), _) if by != reader => {
            ("G1b", Some(by), format!("which #{by} had {did} and then changed again"))
        }
        (_, Some(by)) => ("G1a", Some(by), format!("which only the failed #{by} had {did}")),
        (Some(_), None) => ("future-read", None, format!("which only it had {did}, in another step")),
        (None, None) if value.is_nil() => ("thin-air-read", None, "which nobody had deleted".to_owned()),
        (None, None) => {
            ("thin-air-read", None, "which nobody had written, and which is no initial row".to_owned())
        }
    }
}
