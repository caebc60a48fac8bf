//! A workload without requests, for observing nodes on their own, such as during an election.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::Check;
use squall_engine::Error;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::protocol::{Setting, Workload, options};

#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Options {}

/// The workload `idle`.
#[derive(Debug)]
pub(super) struct Idle;

impl Idle {
    pub(super) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let Options {} = options("idle", given)?;
        Ok(Arc::new(Idle))
    }
}

impl Workload for Idle {
    fn name(&self) -> &str {
        "idle"
    }

    fn functions(&self) -> Vec<&'static str> {
        Vec::new()
    }

    fn generator(&self, _: &Setting) -> Box<dyn Generator> {
        Box::new(Nobody)
    }

    fn checks(&self, _: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(Vec::new())
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }
}

#[derive(Debug)]
struct Nobody;

impl Generator for Nobody {
    fn next(&mut self, _: &mut Context) -> Next {
        Next::Pending
    }
}
