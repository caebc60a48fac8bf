//! Echo: what is sent comes back.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::workload::report::{anomaly, few};
use squall_checkers::{Budget, Check, Verdict};
use squall_engine::generator::{Generator, draw};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::{Error, Operation};
use squall_history::{History, Outcome, Value};

use super::names;

#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Options {}

/// The workload `echo`.
#[derive(Debug)]
pub(super) struct Echo;

impl Echo {
    pub(super) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let Options {} = options("echo", given)?;
        Ok(Arc::new(Echo))
    }
}

impl Workload for Echo {
    fn name(&self) -> &str {
        "echo"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["echo.echo"]
    }

    fn generator(&self, _: &Setting) -> Box<dyn Generator> {
        let [echo] = names(["echo"]);
        Box::new(draw(move |ctx| {
            let text = format!("Please echo {}", ctx.rng.below(128));
            Operation::new(&echo, Value::Nil, Value::str(text)).on("echo")
        }))
    }

    fn checks(&self, _: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(Echoes)])
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("echo", 1)]
    }
}

/// Checks `echo`. Both wrong and missing replies are anomalies.
#[derive(Clone, Copy, Debug)]
struct Echoes;

impl Check for Echoes {
    fn name(&self) -> &str {
        "echo"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let mut found = Vec::new();
        for op in history.ops().filter(|op| op.f == "echo") {
            let (kind, text) = match op.outcome {
                Outcome::Ok if op.output == op.input => continue,
                Outcome::Ok => {
                    ("wrong-echo", format!("#{} sent {} and got {}.", op.index, op.input, op.output))
                }
                Outcome::Fail | Outcome::Info => {
                    let error = history.meta(op.index as usize).and_then(|meta| meta.error.as_deref());
                    let why = error.map_or_else(String::new, |error| format!(": {error}"));
                    ("no-echo", format!("#{} got no echo of {}{why}.", op.index, op.input))
                }
            };
            found.push(anomaly("echo", kind, text, vec![op.index]));
        }
        let errors = found.len();
        Verdict::from_anomalies("echo", few(found)).with("error_count", errors)
    }
}
