//! Load in bursts. Under steady load the next write soon covers a mistake, and idle code paths never run.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::help::DurationText;
use squall_engine::{Error, units};
use squall_history::Event;

/// When clients send.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Bursts {
    /// Time from the start of one burst to the start of the next.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    every: Duration,
    /// Length of a burst.
    #[serde(rename = "for", with = "units::duration")]
    #[schemars(with = "DurationText")]
    lasts: Duration,
}

impl Bursts {
    pub fn checked(self) -> Result<Self, Error> {
        let Bursts { every, lasts } = self;
        if lasts.is_zero() || lasts >= every || every > Duration::from_secs(3600) {
            return Err(Error::Config(format!(
                "`bursts` of `mix` needs a `for` above 0 and below `every`, which is at most 1h; not {lasts:?} every {every:?}"
            )));
        }
        Ok(self)
    }

    /// Postpones the operations of `inner` that are due between two bursts.
    pub fn of(self, inner: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(InBursts { every: self.every.as_nanos() as u64, lasts: self.lasts.as_nanos() as u64, inner })
    }
}

#[derive(Debug)]
struct InBursts {
    every: u64,
    lasts: u64,
    inner: Box<dyn Generator>,
}

impl Generator for InBursts {
    fn next(&mut self, ctx: &mut Context) -> Next {
        if ctx.due % self.every >= self.lasts {
            ctx.due = ctx.due.next_multiple_of(self.every);
        }
        self.inner.next(ctx)
    }

    fn update(&mut self, event: &Event) {
        self.inner.update(event);
    }

    fn listens(&self) -> bool {
        self.inner.listens()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_engine::generator::Rate;

    use super::*;
    use crate::common::testing::SETTING;
    use crate::mix::Mix;

    const MILLI: u64 = 1_000_000;

    #[test]
    fn operations_are_due_only_in_bursts_and_in_each_of_them() {
        let mix =
            Mix::build(&json!({ "of": ["register"], "bursts": { "every": "1s", "for": "100ms" } })).unwrap();
        let mut load = Rate::new(400.0, 0, mix.generator(&SETTING));
        let due = |index| match load.next(&mut Context::new(SETTING.seed, 0, SETTING.workers, 0, index, 0)) {
            Next::Op(_, due) => due / MILLI,
            other => panic!("{other:?}"),
        };
        let times: Vec<u64> = (0..200).map(due).collect();
        assert!(times.iter().all(|time| time % 1000 < 100), "{times:?}");
        let bursts: std::collections::BTreeSet<u64> = times.iter().map(|time| time / 1000).collect();
        assert!(
            (12..25).contains(&bursts.len()) && bursts.last() == Some(&(bursts.len() as u64 - 1)),
            "{bursts:?}"
        );
    }

    #[test]
    fn a_burst_is_shorter_than_its_period() {
        for (every, lasts) in [("1s", "0s"), ("1s", "1s"), ("2h", "1s")] {
            let built =
                Mix::build(&json!({ "of": ["register"], "bursts": { "every": every, "for": lasts } }));
            assert!(built.unwrap_err().to_string().contains("`bursts`"));
        }
    }
}
