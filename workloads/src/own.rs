//! The workload `own`: the client program draws the operations and asserts the properties.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use squall_checkers::Check;
use squall_checkers::run::Properties;
use squall_engine::described::{OWN, TO_GENERATE};
use squall_engine::generator::{Context, Generator, draw};
use squall_engine::help::Help;
use squall_engine::protocol::{Setting, Workload, WorkloadKind, options};
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation};
use squall_history::Value;

/// Seeds stay below this, so that every language reads them from JSON exactly.
const SEEDS: u64 = 1 << 53;

/// Options of the workload: none. The program gets those of its target.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Options {}

#[derive(Debug)]
struct Own;

/// The workload `own`, with its help. It is not among [`crate::workloads`], because it cannot be a part of a mix.
pub fn own() -> (WorkloadKind, Help) {
    let kind = WorkloadKind {
        name: OWN,
        summary: "the operations, properties and model that the client program defines",
        needs: OWN,
        build: Box::new(|given| options::<Options>(OWN, given).map(|_| Arc::new(Own) as Arc<dyn Workload>)),
    };
    (kind, Help::of::<Options>("{targets: [examples/shop/target.yaml], workloads: [own]}"))
}

impl Workload for Own {
    fn name(&self) -> &str {
        OWN
    }

    fn functions(&self) -> Vec<&'static str> {
        vec![OWN]
    }

    fn generator(&self, _setting: &Setting) -> Box<dyn Generator> {
        let f: Arc<str> = TO_GENERATE.into();
        Box::new(draw(move |ctx: &mut Context| {
            Operation::new(&f, Value::Nil, Value::Int(ctx.rng.below(SEEDS) as i64)).on(TO_GENERATE)
        }))
    }

    fn checks(&self, _consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(Properties::default())])
    }

    /// The names of the operations are known only from the run's log.
    fn floors(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }

    fn variations(&self) -> WorkloadVariations {
        let mut variations = WorkloadVariations::new(8, []);
        variations.is_defined_by_target = true;
        variations.faults = ["lost-reply", "reset"].map(str::to_owned).into();
        variations
    }
}
