//! Logs as Kafka has them: unique messages are sent and polled; at the end every log is read from its beginning.

mod consumer;
mod final_polls;
#[cfg(test)]
mod tests;
mod traffic;

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_checkers::Check;
use squall_engine::Error;
use squall_engine::generator::Generator;
use squall_engine::help::DurationText;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;

use crate::common::can_live;
use crate::keyed::keyed;
use final_polls::{AfterFinalPolls, FinalPolls};
use traffic::{Acknowledged, Traffic};

keyed! {
    /// Options of the workload.
    Options, 4 keys for 30 to 60 seconds,
    /// Share of polls.
    polls: f64 = 0.5,
    /// Whether clients are a consumer group; needs log.subscribe.
    subscribe: bool = false,
    /// Whether clients send and poll in transactions; needs log.txn.
    transactions: bool = false,
    /// How long the final polls wait for a missing message.
    #[serde(with = "squall_engine::units::duration")]
    #[schemars(with = "DurationText")]
    settle: Duration = Duration::from_secs(10),
}

/// The workload `log`.
#[derive(Debug)]
pub(crate) struct Log {
    options: Options,
    acknowledged: Acknowledged,
}

impl Log {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let options: Options = options("log", given)?;
        can_live("log", options.has_keys(), ("polls", options.polls))?;
        Ok(Arc::new(Log { options, acknowledged: Acknowledged::default() }))
    }
}

impl Workload for Log {
    fn name(&self) -> &str {
        "log"
    }

    fn functions(&self) -> Vec<&'static str> {
        let sends = if self.options.transactions { "log.txn" } else { "log.send" };
        [sends, "log.poll", "log.assign"]
            .into_iter()
            .chain(self.options.subscribe.then_some("log.subscribe"))
            .collect()
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic::new(self.options.clone(), setting, self.acknowledged.clone()))
    }

    fn finish(&self, _: &Setting) -> Option<Box<dyn Generator>> {
        Some(Box::new(FinalPolls::new(self.acknowledged.take(), self.options.settle)))
    }

    fn checks(&self, _: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(AfterFinalPolls)])
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::log()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![(if self.options.transactions { "txn" } else { "send" }, 10)]
    }
}
