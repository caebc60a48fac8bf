//! Sets: unique elements are added, whole sets are read all the time and once more at the end.
//!
//! A set lives for a while and is then left alone, so that reads stay small.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_checkers::Check;
use squall_checkers::run::Settled;
use squall_checkers::workload::set_full::SetFull;
use squall_engine::Error;
use squall_engine::generator::{Generator, KeyPool};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;

use crate::common::{Elements, can_live};
use crate::durability::LostAfter;
use crate::each_final_read::EachFinalRead;
use crate::final_reads;
use crate::keyed::keyed;

keyed! {
    /// Options of the workload.
    Options, 4 keys for 5 to 10 seconds,
    /// Share of operations that read.
    reads: f64 = 0.2,
    /// Wait before the final reads, if the model allows stale reads.
    #[serde(with = "squall_engine::units::duration")]
    #[schemars(with = "DurationText")]
    settle: Duration = Duration::from_secs(10),
    /// Read every set on every node at the end; each of these reads must be complete.
    every_node: bool = false,
}

/// The workload `set`.
#[derive(Debug)]
pub(crate) struct Set {
    options: Options,
}

const ON: &str = "set";

impl Set {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let options: Options = options("set", given)?;
        can_live("set", options.has_keys(), ("reads", options.reads))?;
        Ok(Arc::new(Set { options }))
    }

    fn keys(&self, setting: &Setting) -> KeyPool {
        let o = &self.options;
        o.pool(setting.seed, 0.0)
    }
}

impl Workload for Set {
    fn name(&self) -> &str {
        "set"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["set.add", "set.read"]
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Elements::new(self.keys(setting), self.options.reads))
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        match self.options.every_node {
            true => final_reads::on_every_node(self.keys(setting), ON, setting.nodes),
            false => final_reads::of_keys(self.keys(setting), ON),
        }
    }

    fn settle(&self, consistency: &str) -> Duration {
        if matches!(consistency, "linearizable" | "strict-serializable") {
            Duration::ZERO
        } else {
            self.options.settle
        }
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        match consistency {
            "linearizable" | "strict-serializable" => Ok(vec![Box::new(SetFull { linearizable: true })]),
            // Weaker promises still forbid losing what was acknowledged.
            "sequential" | "serializable" => {
                let check = Settled::new(SetFull { linearizable: false }, &["lost"]);
                Ok(vec![if self.options.every_node {
                    Box::new(LostAfter(EachFinalRead(check), self.options.settle))
                } else {
                    Box::new(LostAfter(check, self.options.settle))
                }])
            }
            other => Err(Error::Config(format!(
                "the workload `set` cannot be checked against `{other}`; supported models: linearizable, sequential, \
                 serializable"
            ))),
        }
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::set()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("add", 10), ("read", 10)]
    }
}
