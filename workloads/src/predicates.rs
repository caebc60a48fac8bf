//! Transactions that insert, update and delete rows, and select them by a range of keys and a condition on values.
//!
//! Rows come in small groups that live briefly. A read that misses a row could have seen any version that does not match, so
//! a long-lived row would excuse most phantoms.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_checkers::txn::watch::Watch;
use squall_checkers::{Budget, Check, IncrementalCheck};
use squall_engine::generator::{Context, Generator, KeyPool, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation};
use squall_history::Value;

use crate::common::{number, of_transactions, plain};
use crate::durability;
use crate::final_reads;

/// Options of the workload.
#[derive(Clone, Debug, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Number of groups of rows in use at a time. A transaction stays within one.
    groups: usize,
    /// Number of rows in a group, at most 16.
    rows: u64,
    /// Longest time that a group is in use; then a new one replaces it.
    #[serde(with = "squall_engine::units::duration")]
    #[schemars(with = "squall_engine::help::DurationText")]
    life: Duration,
    /// Largest number of steps in a transaction.
    length_max: u64,
}

impl Default for Options {
    fn default() -> Self {
        Options { groups: 2, rows: 6, life: Duration::from_millis(400), length_max: 4 }
    }
}

/// The minimum number of transactions between live checks.
pub(crate) const LIVE_EVERY: usize = 500;
/// The keys of a group begin at a multiple of this.
pub(crate) const GROUP: i64 = 16;

/// The step that selects the rows with a key from `from` up to `to`, whose value has this remainder.
pub(crate) fn select((from, to): (i64, i64), modulus: i64, remainder: i64) -> Value {
    let range = Value::list(["range".into(), from.into(), to.into()]);
    let condition = Value::list(["mod".into(), modulus.into(), remainder.into()]);
    Value::list(["rp".into(), Value::list(["and".into(), range, condition]), Value::Nil])
}

/// The workload `predicates`.
#[derive(Debug)]
pub(crate) struct Predicates(Options);

impl Predicates {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let o: Options = options("predicates", given)?;
        if o.groups == 0 || !(1..=GROUP as u64).contains(&o.rows) || o.length_max == 0 || o.life.is_zero() {
            return Err(Error::Config(format!(
                "`predicates` needs groups >= 1, rows from 1 to {GROUP}, length_max >= 1, and a life above 0"
            )));
        }
        Ok(Arc::new(Predicates(o)))
    }

    fn groups(&self, setting: &Setting) -> KeyPool {
        KeyPool::new(setting.seed, self.0.groups, 0.0, self.0.life / 2, self.0.life)
    }
}

impl Workload for Predicates {
    fn name(&self) -> &str {
        "predicates"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["rows.txn"]
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic { options: self.0.clone(), groups: self.groups(setting), txn: "txn".into() })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        let rows = self.0.rows as i64;
        final_reads::each_key(self.groups(setting), move |group| {
            let all = select((GROUP * group, GROUP * group + rows), 1, 0);
            Operation::read(&"txn".into(), Value::Nil, Value::list([all])).on("rows")
        })
    }

    fn consistency(&self, promised: &str) -> String {
        of_transactions(promised)
    }

    fn settle(&self, consistency: &str) -> Duration {
        durability::settle(consistency)
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        plain(self.name(), consistency)
    }

    fn live(&self, consistency: &str) -> Option<Box<dyn IncrementalCheck>> {
        Some(Box::new(Watch::new(self.checks(consistency).ok()?.pop()?, Budget::default(), LIVE_EVERY)))
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::predicates()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("txn", 20)]
    }
}

#[derive(Debug)]
struct Traffic {
    options: Options,
    groups: KeyPool,
    txn: Arc<str>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let Options { rows, length_max, .. } = self.options;
        let (first, nth) = (GROUP * self.groups.pick(&mut ctx.rng, ctx.due), number(ctx));
        let (mut steps, mut read_only, mut selected) = (Vec::new(), true, None);
        for step in 0..=ctx.rng.below(length_max) {
            let key = Value::Int(first + ctx.rng.below(rows) as i64);
            // Unique over the run, with either remainder.
            let value = 2 * (nth * length_max + step + 1) + ctx.rng.below(2);
            let kind = ctx.rng.below(10);
            read_only &= kind >= 4;
            steps.push(match kind {
                0..3 => Value::list(["w".into(), key, Value::Int(value as i64)]),
                3 => Value::list(["delete".into(), key, Value::Nil]),
                4 => Value::list(["r".into(), key, Value::Nil]),
                // A phantom shows when a transaction asks the same question twice.
                _ => {
                    let modulus = 1 + ctx.rng.below(2);
                    let from = if ctx.rng.chance(0.25) { ctx.rng.below(rows) } else { 0 };
                    let range = (first + from as i64, first + rows as i64);
                    let other = select(range, modulus as i64, ctx.rng.below(modulus) as i64);
                    let asked = selected.take().filter(|_| ctx.rng.chance(0.6)).unwrap_or(other);
                    selected.insert(asked).clone()
                }
            });
        }
        let op = Operation::new(&self.txn, Value::Nil, Value::list(steps)).on("rows");
        Next::Op(Operation { read_only, ..op }, ctx.due)
    }
}
