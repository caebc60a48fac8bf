//! Leases: a key is written under a lease that nobody renews, and read until long after it should have ended.
//!
//! `grace` allows a lease to expire late, because stores check for expiry only periodically. A lease must never
//! expire early.

mod expiry;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::Check;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation, units};
use squall_history::Value;

use crate::final_reads;
use expiry::Expiry;

/// Options of the workload.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Time to live of a lease, in whole seconds.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    time_to_live: Duration,
    /// How long a lease may outlive its time to live.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    grace: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Options { time_to_live: Duration::from_secs(4), grace: Duration::from_secs(8) }
    }
}

/// The workload `lease`.
#[derive(Debug)]
pub(crate) struct Lease {
    options: Options,
}

const ON: &str = "lease";
/// Interval between lease grants. Each lease has its own key.
const EVERY_NANOS: u64 = 1_000_000_000;

impl Lease {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let options: Options = options("lease", given)?;
        if options.time_to_live.as_secs() == 0 || options.time_to_live.subsec_nanos() != 0 {
            return Err(Error::Config(format!(
                "`time_to_live` of `lease` must be whole seconds and at least 1s, not {:?}",
                options.time_to_live
            )));
        }
        Ok(Arc::new(Lease { options }))
    }
}

impl Workload for Lease {
    fn name(&self) -> &str {
        "lease"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["lease.grant", "lease.read"]
    }

    fn generator(&self, _setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic { options: self.options.clone(), last: None })
    }

    fn finish(&self, _setting: &Setting) -> Option<Box<dyn Generator>> {
        final_reads::listed(|now| (0..=now / EVERY_NANOS).map(read).collect())
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        match consistency {
            "linearizable" | "strict-serializable" => {
                Ok(vec![Box::new(Expiry { grace: self.options.grace })])
            }
            other => Err(Error::Config(format!(
                "the workload `lease` cannot be checked against `{other}`; supported models: linearizable"
            ))),
        }
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::lease()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("grant", 2), ("read", 20)]
    }
}

#[derive(Debug)]
struct Traffic {
    options: Options,
    /// The latest second for which a lease was granted.
    last: Option<u64>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let now = ctx.due / EVERY_NANOS;
        if self.last.is_none_or(|last| now > last) {
            self.last = Some(now);
            let seconds = self.options.time_to_live.as_secs() as i64;
            return Next::Op(
                Operation::new(&"grant".into(), (now as i64).into(), seconds.into()).on(ON),
                ctx.due,
            );
        }
        // Pick a lease that is still live or should have expired recently.
        let span = 2 * (self.options.time_to_live + self.options.grace).as_secs();
        let key = now.saturating_sub(ctx.rng.below(span.min(now) + 1));
        Next::Op(read(key), ctx.due)
    }
}

/// Reads the lease that was granted in this second.
fn read(second: u64) -> Operation {
    Operation::read(&"read".into(), (second as i64).into(), Value::Nil).on(ON)
}
