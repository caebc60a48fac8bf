//! The workloads of descriptions without a client: `commands`, whose operations the target runs itself, and `health`,
//! which has none.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use squall_checkers::Check;
use squall_checkers::run::Properties;
use squall_engine::Error;
use squall_engine::described::{COMMANDS, HEALTH};
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::help::Help;
use squall_engine::protocol::{Setting, Workload, WorkloadKind, options};
use squall_engine::vary::WorkloadVariations;

/// Options of the workload: none.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Options {}

/// One of the two workloads, by its name.
#[derive(Debug)]
struct WithoutClient(&'static str);

#[derive(Debug)]
struct NoOperations;

/// The workloads `commands` and `health`, with their help. They cannot be parts of a mix.
pub fn without_client() -> [(WorkloadKind, Help); 2] {
    let kind = |name: &'static str, summary, example| {
        let build = move |given: &_| {
            options::<Options>(name, given).map(|_| Arc::new(WithoutClient(name)) as Arc<dyn Workload>)
        };
        (WorkloadKind { name, summary, needs: name, build: Box::new(build) }, Help::of::<Options>(example))
    };
    [
        kind(
            COMMANDS,
            "the commands or test templates under `test` of a description",
            "{targets: [examples/commands/counter.yaml], workloads: [commands]}",
        ),
        kind(
            HEALTH,
            "no operations: checks only for crashes, and that every node becomes ready again",
            "{targets: [examples/commands/health.yaml], workloads: [health]}",
        ),
    ]
}

impl Generator for NoOperations {
    fn next(&mut self, _: &mut Context) -> Next {
        Next::Done
    }
}

impl Workload for WithoutClient {
    fn name(&self) -> &str {
        self.0
    }

    fn functions(&self) -> Vec<&'static str> {
        vec![self.0]
    }

    fn generator(&self, _setting: &Setting) -> Box<dyn Generator> {
        Box::new(NoOperations)
    }

    fn checks(&self, _consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(if self.0 == COMMANDS { vec![Box::new(Properties::default())] } else { Vec::new() })
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }

    fn variations(&self) -> WorkloadVariations {
        let mut variations = WorkloadVariations::new(8, []);
        (variations.is_defined_by_target, variations.is_idle) = (true, self.0 == HEALTH);
        variations
    }
}
