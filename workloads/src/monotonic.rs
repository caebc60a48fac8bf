//! Monotonic: counters are only incremented, and each increment answers the sum; several are read together. What
//! anybody sees must fit into one direction.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_checkers::Check;
use squall_checkers::workload::monotonic::Monotonic as OneDirection;
use squall_engine::generator::{Context, Generator, KeyPool, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::{Error, Operation};
use squall_history::{Op, Outcome, Value};

use crate::common::{at_least, can_live, must_be};
use crate::durability::{self, AtRest};
use crate::final_reads;
use crate::keyed::keyed;
use crate::second_check::{AsCounters, Step, Then, reads};

keyed! {
    /// Options of the workload.
    Options, 4 keys for 3 to 6 seconds,
    /// Share of operations that read.
    reads: f64 = 0.6,
}

const ON: &str = "counter";

/// The workload `monotonic`.
#[derive(Debug)]
pub(crate) struct Monotonic {
    options: Options,
}

impl Monotonic {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let o: Options = options("monotonic", given)?;
        can_live("monotonic", o.has_keys(), ("reads", o.reads))?;
        Ok(Arc::new(Monotonic { options: o }))
    }
}

impl Workload for Monotonic {
    fn name(&self) -> &str {
        "monotonic"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["counter.increment", "counter.read"]
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        let o = &self.options;
        Box::new(Traffic {
            reads: o.reads,
            keys: o.pool(setting.seed, 0.0),
            increment: "increment".into(),
            read: "read".into(),
        })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        final_reads::each_key(self.options.pool(setting.seed, 0.0), |key| {
            Operation::read(&"read".into(), Value::Nil, Value::list([key.into()])).on(ON)
        })
    }

    fn settle(&self, consistency: &str) -> Duration {
        durability::settle(consistency)
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        must_be("monotonic", consistency, "sequential")?;
        if !at_least(consistency, "linearizable") {
            let sums = AsCounters { noun: "Counter", initial: Vec::new(), steps: without_sums };
            return Ok(vec![Box::new(Then(OneDirection, AtRest(sums)))]);
        }
        Ok(vec![Box::new(Then(OneDirection, AsCounters { noun: "Counter", initial: Vec::new(), steps }))])
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("increment", 10), ("read", 10)]
    }
}

/// An increment adds, and reads the new sum.
fn steps(op: &Op<'_>) -> Vec<(Value, Step)> {
    if op.f == "read" {
        return reads(op);
    }
    let sum = op.output.as_int().filter(|_| op.outcome == Outcome::Ok);
    [Step::Add(1)].into_iter().chain(sum.map(Step::Read)).map(|step| (op.key.clone(), step)).collect()
}

/// Like [`steps`], without the answers of increments, which need not follow real time.
fn without_sums(op: &Op<'_>) -> Vec<(Value, Step)> {
    if op.f == "read" { reads(op) } else { vec![(op.key.clone(), Step::Add(1))] }
}

#[derive(Debug)]
struct Traffic {
    reads: f64,
    keys: KeyPool,
    increment: Arc<str>,
    read: Arc<str>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let op = if ctx.rng.chance(self.reads) {
            let all = self.keys.living(ctx.due).into_iter().map(Value::Int).collect::<Vec<_>>();
            Operation::read(&self.read, Value::Nil, Value::list(all))
        } else {
            let key = self.keys.pick(&mut ctx.rng, ctx.due);
            Operation::new(&self.increment, key.into(), 1.into())
        };
        Next::Op(op.on(ON), ctx.due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::testing::{drawn, is_decided_by_its_seed};

    #[test]
    fn reads_are_of_all_counters_and_increments_of_one() {
        let monotonic = Monotonic { options: Options::default() };
        is_decided_by_its_seed(&monotonic);
        for (_, op) in drawn(&monotonic, 100) {
            match &*op.f {
                "read" => assert!(op.read_only && op.key.is_nil() && op.value.as_list().unwrap().len() == 4),
                _ => assert!(!op.key.is_nil() && op.value == 1.into()),
            }
        }
        assert!(monotonic.checks("sequential").is_ok() && monotonic.checks("causal").is_err());
    }
}
