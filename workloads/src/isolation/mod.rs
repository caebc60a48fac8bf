//! Which anomalies an isolation level prevents, as in the table of Martin Kleppmann's Hermitage.
//!
//! Each round interleaves two or three transactions so that one anomaly occurs unless the database prevents it. The
//! transactions begin together and pause between their steps, so a client needs no protocol for open transactions.

mod check;
mod scripts;

use std::sync::Arc;

use serde_json::Value as Json;
use squall_checkers::Check;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation};
use squall_history::Value;

use crate::common::{of_transactions, read_write};
use scripts::{SCRIPTS, Script};

const NAME: &str = "isolation";
const MILLISECOND: u64 = 1_000_000;
/// The length of a round; when its transactions begin, after its rows were inserted; and when the rows are read back.
const ROUND: u64 = 750 * MILLISECOND;
const PLAY: u64 = 80 * MILLISECOND;
const READ_BACK: u64 = 650 * MILLISECOND;

/// The workload has no options.
#[derive(Clone, Debug, Default, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {}

/// The workload `isolation`.
#[derive(Debug)]
pub(crate) struct Isolation;

impl Isolation {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let Options {} = options(NAME, given)?;
        Ok(Arc::new(Isolation))
    }
}

impl Workload for Isolation {
    fn name(&self) -> &str {
        NAME
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["isolation.txn"]
    }

    fn generator(&self, _setting: &Setting) -> Box<dyn Generator> {
        Box::new(Rounds)
    }

    fn consistency(&self, promised: &str) -> String {
        of_transactions(promised)
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(check::Table { promise: read_write(NAME, consistency)?.0 })])
    }

    fn variations(&self) -> WorkloadVariations {
        // Faults would only spoil the timing.
        WorkloadVariations::new(0, [])
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("txn", SCRIPTS.len() as u64)]
    }
}

fn script(round: u64) -> &'static Script {
    &SCRIPTS[round as usize % SCRIPTS.len()]
}

/// The first worker inserts the rows and reads them back. The next three play the transactions.
#[derive(Debug)]
struct Rounds;

impl Generator for Rounds {
    fn next(&mut self, ctx: &mut Context) -> Next {
        // The first round in which this moment is still to come.
        let next = |moment: u64| (ctx.time + ROUND - moment) / ROUND;
        let turn = match ctx.worker.checked_sub(1) {
            None if next(READ_BACK) < next(0) => Some((next(READ_BACK), READ_BACK, scripts::READ_BACK)),
            None => Some((next(0), 0, scripts::INSERT)),
            Some(role) => {
                let mut rounds = (next(PLAY)..).take(SCRIPTS.len());
                rounds.find_map(|round| Some((round, PLAY, *script(round).transactions.get(role)?)))
            }
        };
        let Some((round, moment, acts)) = turn else { return Next::Done };
        let op = Operation::new(&"txn".into(), Value::Nil, scripts::steps(acts, round)).on(NAME);
        Next::Op(op, round * ROUND + moment)
    }
}
