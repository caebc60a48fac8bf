//! Registers and sets as rows, for the search that chooses the write that each read saw ([`crate::txn::rows`]).
//!
//! The general search works on states, so it is slow where these are many: with several registers, or with many different
//! unanswered writes. This one depends only on how many writes could explain a read.

use serde_json::json;
use squall_history::{History, Value};

use super::choose::{Fast, Proof, Refutation};
use super::problem::project;
use super::split::Object;
use crate::Budget;
use crate::models::{Access, Model, RegisterOp, SetOp};
use crate::txn::rows::{self, Entry, Initial, Outcome, Patience, Predicate, Rules, Step, Table};

const SOURCES: &str = "source-search";
/// The general search is quick enough for fewer operations, and its counterexamples show the states.
const OPERATIONS_MIN: usize = 64;

/// An operation as steps on rows. `None` if it has no such form.
pub(super) trait AsSteps {
    fn steps(&self) -> Option<Vec<Step<'_>>>;
}

impl AsSteps for RegisterOp {
    fn steps(&self) -> Option<Vec<Step<'_>>> {
        const KEY: &Value = &Value::Nil;
        Some(match self {
            RegisterOp::Read(seen) => vec![Step::Read(KEY, seen)],
            RegisterOp::Write(new) => vec![Step::Write(Value::Nil, new)],
            RegisterOp::Cas(old, new) => vec![Step::Read(KEY, old), Step::Write(Value::Nil, new)],
            RegisterOp::Mismatch(old) => vec![Step::Differs(KEY, old)],
        })
    }
}

impl AsSteps for Vec<Access> {
    fn steps(&self) -> Option<Vec<Step<'_>>> {
        let steps = self.iter().map(|access| match access {
            Access::Read(key, seen) => Step::Read(key, seen),
            Access::Write(key, new) => Step::Write(key.clone(), new),
        });
        Some(steps.collect())
    }
}

impl AsSteps for SetOp {
    fn steps(&self) -> Option<Vec<Step<'_>>> {
        const PRESENT: &Value = &Value::Bool(true);
        Some(vec![match self {
            SetOp::Add(element) => Step::Write(element.clone(), PRESENT),
            SetOp::Remove(element) => Step::Write(element.clone(), &Value::Nil),
            SetOp::Read(all) => {
                Step::Select(Predicate::default(), all.iter().map(|it| (it.clone(), PRESENT)).collect())
            }
            SetOp::Twice(_) => return None,
        }])
    }
}

/// How the objects of a history are judged as rows.
pub(super) struct AsRows<'a> {
    pub history: &'a History,
    pub name: &'a str,
    pub initial: Initial,
    /// What a certificate says of the object, apart from its key.
    pub claim: serde_json::Value,
    pub keyed: bool,
    pub budget: &'a Budget,
}

impl AsRows<'_> {
    pub fn judge<M: Model<Op: AsSteps>>(&self, model: &M, object: &Object) -> Fast<M> {
        let indexes = object.indexes(self.history);
        let problem =
            indexes.clone().nth(OPERATIONS_MIN).and_then(|_| project(model, self.history, indexes).ok());
        let Some(problem) = problem else { return Fast::NotThisShape };
        let entries = problem.calls.iter().map(|call| {
            Some(Entry::new(
                &self.history.op(call.index as usize),
                problem.classes[call.class as usize].steps()?,
            ))
        });
        let Some(entries) = entries.collect::<Option<Vec<_>>>() else { return Fast::NotThisShape };
        let (table, findings) = Table::new(&entries, &self.initial);
        let rules = Rules::LINEARIZABLE;
        // A transaction that does not see its own write is impossible in every state.
        let impossible = findings.iter().find_map(|(_, all, _)| all.first()).and_then(|finding| {
            let at = table.txns.iter().position(|txn| finding.operations.contains(&txn.index))?;
            Some((vec![at as u32], finding.text.clone()))
        });
        let (members, sentence) = match impossible {
            Some(found) => found,
            None => match rows::search(&table, rules, Patience::Brief, self.budget) {
                Outcome::Spent(_) => return Fast::NotThisShape,
                Outcome::Order(order) => {
                    let order = order.iter().map(|moment| table.txns[moment.txn as usize].index);
                    return Fast::Linearizable(SOURCES, Some(order.collect()));
                }
                Outcome::Impossible(members) => {
                    let members = rows::smallest(&table, members, rules, self.budget);
                    // Operations on one value speak for themselves.
                    let cycle = || rows::explain(self.name, &table, &members, rules, self.budget).explanation;
                    let sentence = if self.name == "multi-register" { cycle() } else { String::new() };
                    (members, sentence)
                }
            },
        };
        let mut claim = self.claim.clone();
        claim["key"] = json!(self.keyed.then_some(&object.key));
        let answered = members.iter().map(|&t| (&table.txns[t as usize], &entries[t as usize].steps));
        let reads = |steps: &[Step<'_>]| steps.iter().any(|step| !matches!(step, Step::Write(..)));
        let fatal = answered.max_by_key(|(txn, steps)| (txn.committed(), reads(steps), txn.completed));
        Fast::Refuted(Refutation {
            algorithm: SOURCES,
            shape: None,
            sentence,
            operations: members.iter().map(|&t| table.txns[t as usize].index).collect(),
            fatal: fatal.map_or(0, |(txn, _)| txn.index),
            proof: Proof::Other(rows::part_certificate(&table, &members, claim)),
        })
    }
}

/// Whether the first writes of a register have mostly different values.
pub(super) fn has_many_values(history: &History, object: &Object) -> bool {
    const LOOKED_AT: usize = 32;
    const REPEATED_MAX: usize = 4;
    let writes = object.indexes(history).map(|index| history.op(index as usize)).filter(|op| op.f != "read");
    let (mut seen, mut repeated) = (Vec::new(), 0);
    for op in writes.take(LOOKED_AT) {
        let value = op.input.as_pair().filter(|_| op.f == "cas").map_or(op.input, |(_, new)| new);
        repeated += usize::from(!value.is_nil() && seen.contains(&value));
        if repeated > REPEATED_MAX {
            return false;
        }
        seen.push(value);
    }
    true
}
