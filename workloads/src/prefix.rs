//! Prefix: unique values are written to many keys and read. After a crash the keys must be as they were at one moment.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::Check;
use squall_checkers::workload::prefix::Prefix as PrefixCheck;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::losses::PREFIX;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::{Varied, WorkloadVariations};
use squall_engine::{Error, Operation};
use squall_history::Value;

use crate::common::number;
use crate::final_reads;

const KEYS_MAX: u32 = 100_000;

/// Options of the workload.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Number of keys.
    keys: u32,
    /// Share of operations that read.
    reads: f64,
}

impl Default for Options {
    fn default() -> Self {
        Options { keys: 100, reads: 0.4 }
    }
}

/// The workload `prefix`, and its generator.
#[derive(Clone, Debug)]
pub(crate) struct Prefix(Options);

impl Prefix {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let Options { keys, reads } = options(PREFIX, given)?;
        if !(2..=KEYS_MAX).contains(&keys) || !(0.0..1.0).contains(&reads) {
            return Err(Error::Config(format!(
                "`{PREFIX}` needs 2 to {KEYS_MAX} keys and reads from 0 to below 1, not {keys} and {reads}"
            )));
        }
        Ok(Arc::new(Prefix(Options { keys, reads })))
    }
}

fn read(key: i64) -> Operation {
    Operation::read(&"read".into(), key.into(), Value::Nil).on("register")
}

impl Generator for Prefix {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let key = ctx.rng.below(self.0.keys.into()) as i64;
        let op = match ctx.rng.chance(self.0.reads) {
            true => read(key),
            false => {
                Operation::new(&"write".into(), key.into(), Value::Int(number(ctx) as i64 + 1)).on("register")
            }
        };
        Next::Op(op, ctx.due)
    }
}

impl Workload for Prefix {
    fn name(&self) -> &str {
        PREFIX
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["read", "write"]
    }

    fn generator(&self, _: &Setting) -> Box<dyn Generator> {
        Box::new(self.clone())
    }

    fn finish(&self, _: &Setting) -> Option<Box<dyn Generator>> {
        let keys = self.0.keys.into();
        final_reads::listed(move |_| (0..keys).map(read).collect())
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        match consistency {
            "linearizable" | "strict-serializable" => Ok(vec![Box::new(PrefixCheck::default())]),
            other => Err(Error::Config(format!(
                "the workload `{PREFIX}` cannot be checked against `{other}`; supported models: linearizable, strict-serializable"
            ))),
        }
    }

    /// A hunt gives it a weight only if the target may lose writes. Otherwise `register` checks the same.
    fn variations(&self) -> WorkloadVariations {
        WorkloadVariations::new(0, [Varied::new("keys", 0.6, [8, 1000])])
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("write", 10)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::testing::{drawn, is_decided_by_its_seed};

    #[test]
    fn written_values_are_unique() {
        let prefix = Prefix(Options::default());
        is_decided_by_its_seed(&prefix);
        let mut written: Vec<_> =
            drawn(&prefix, 200).into_iter().filter(|(_, op)| !op.read_only).map(|(_, op)| op.value).collect();
        let count = written.len();
        written.sort();
        written.dedup();
        assert!(count > 400 && written.len() == count, "{count}");
    }
}
