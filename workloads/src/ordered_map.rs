//! Single operations on an ordered store: reads, writes, deletes that answer what they found, scans and deletes of ranges.
//!
//! As in [`crate::predicates`], rows come in small groups that live briefly. A scan with an open bound reaches into other groups, so it has
//! a limit.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_checkers::txn::watch::Watch;
use squall_checkers::{Budget, Check, IncrementalCheck};
use squall_engine::generator::{Context, Generator, KeyPool, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::seed::Rng;
use squall_engine::vary::WorkloadVariations;
use squall_engine::{Error, Operation};
use squall_history::Value;

use crate::common::{number, plain};
use crate::durability;
use crate::final_reads;
use crate::predicates::{GROUP, LIVE_EVERY};

const NAME: &str = "ordered-map";
const ON: &str = "map";

/// Options of the workload.
#[derive(Clone, Debug, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Number of groups of rows in use at a time.
    groups: usize,
    /// Number of rows in a group, from 2 to 16.
    rows: u64,
    /// Longest time that a group is in use; then a new one replaces it.
    #[serde(with = "squall_engine::units::duration")]
    #[schemars(with = "squall_engine::help::DurationText")]
    life: Duration,
    /// Share of the operations that delete a range, at most 0.2. With 0, the client needs no `map.delete-range`.
    range_deletes: f64,
}

impl Default for Options {
    fn default() -> Self {
        Options { groups: 2, rows: 6, life: Duration::from_millis(400), range_deletes: 0.05 }
    }
}

/// The workload `ordered-map`.
#[derive(Debug)]
pub(crate) struct OrderedMap(Options);

impl OrderedMap {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let o: Options = options(NAME, given)?;
        if o.groups == 0
            || !(2..=GROUP as u64).contains(&o.rows)
            || o.life.is_zero()
            || !(0.0..=0.2).contains(&o.range_deletes)
        {
            return Err(Error::Config(format!(
                "`{NAME}` needs groups >= 1, rows from 2 to {GROUP}, a life above 0, and range_deletes from 0 to 0.2"
            )));
        }
        Ok(Arc::new(OrderedMap(o)))
    }

    fn groups(&self, setting: &Setting) -> KeyPool {
        KeyPool::new(setting.seed, self.0.groups, 0.0, self.0.life / 2, self.0.life)
    }
}

impl Workload for OrderedMap {
    fn name(&self) -> &str {
        NAME
    }

    fn functions(&self) -> Vec<&'static str> {
        let range_deletes = (self.0.range_deletes > 0.0).then_some("map.delete-range");
        ["map.read", "map.write", "map.delete", "map.scan"].into_iter().chain(range_deletes).collect()
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic { options: self.0.clone(), groups: self.groups(setting) })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        let rows = self.0.rows as i64;
        final_reads::each_key(self.groups(setting), move |group| {
            scan(vec![part("from", GROUP * group), part("to", GROUP * group + rows)])
        })
    }

    fn consistency(&self, promised: &str) -> String {
        promised.to_owned()
    }

    fn settle(&self, consistency: &str) -> Duration {
        durability::settle(consistency)
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        plain(NAME, consistency)
    }

    fn live(&self, consistency: &str) -> Option<Box<dyn IncrementalCheck>> {
        Some(Box::new(Watch::new(self.checks(consistency).ok()?.pop()?, Budget::default(), LIVE_EVERY)))
    }

    fn variations(&self) -> WorkloadVariations {
        crate::variations::ordered_map()
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("write", 10), ("scan", 10)]
    }
}

fn part(name: &str, value: impl Into<Value>) -> (Value, Value) {
    (name.into(), value.into())
}

fn scan(range: Vec<(Value, Value)>) -> Operation {
    Operation::read(&"scan".into(), Value::Nil, Value::map(range)).on(ON)
}

/// A lower and an upper bound for at least one of these rows. Either may lie outside the range.
fn bounds(rng: &mut Rng, first: i64, rows: u64) -> [(Value, Value); 2] {
    let (a, b) = (first + rng.below(rows) as i64, first + rng.below(rows) as i64);
    let (least, greatest) = (a.min(b), a.max(b));
    [
        if least > 0 && rng.chance(0.3) { part("after", least - 1) } else { part("from", least) },
        if rng.chance(0.3) { part("through", greatest) } else { part("to", greatest + 1) },
    ]
}

#[derive(Debug)]
struct Traffic {
    options: Options,
    groups: KeyPool,
}

impl Traffic {
    fn some_scan(&self, rng: &mut Rng, first: i64) -> Operation {
        let ([lower, upper], is_reverse, is_open) =
            (bounds(rng, first, self.options.rows), rng.chance(0.35), rng.chance(0.2));
        let mut range = match (is_open, is_reverse) {
            (false, _) => vec![lower, upper],
            (true, false) => vec![lower],
            (true, true) => vec![upper],
        };
        range.extend(is_reverse.then(|| part("reverse", true)));
        range.extend((is_open || rng.chance(0.3)).then(|| part("limit", 1 + rng.below(4) as i64)));
        range.extend(rng.chance(0.2).then(|| part("keys-only", true)));
        scan(range)
    }
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let (first, nth) = (GROUP * self.groups.pick(&mut ctx.rng, ctx.due), number(ctx) as i64);
        let (rng, rows) = (&mut ctx.rng, self.options.rows);
        let key = Value::Int(first + rng.below(rows) as i64);
        let op = match rng.below(10) {
            _ if rng.chance(self.options.range_deletes) => Operation::new(
                &"delete-range".into(),
                Value::Nil,
                Value::map(bounds(rng, first, rows).into()),
            ),
            0..4 => Operation::new(&"write".into(), key, Value::Int(nth)),
            4 => Operation::new(&"delete".into(), key, Value::Nil),
            5 => Operation::read(&"read".into(), key, Value::Nil),
            _ => self.some_scan(rng, first),
        };
        Next::Op(op.on(ON), ctx.due)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::common::testing::{drawn, is_decided_by_its_seed};

    fn words(options: Json) -> BTreeSet<String> {
        let all = drawn(&*OrderedMap::build(&options).unwrap(), 200);
        let parts = all.iter().flat_map(|(_, op)| op.value.as_map().unwrap_or_default());
        let parts = parts.filter_map(|(name, _)| name.as_str());
        parts.chain(all.iter().map(|(_, op)| &*op.f)).map(str::to_owned).collect()
    }

    #[test]
    fn it_sends_every_function_and_every_part_of_a_range() {
        let all = "after delete delete-range from keys-only limit read reverse scan through to write";
        assert_eq!(Vec::from_iter(words(Json::Null)).join(" "), all);
        assert!(!words(json!({"range_deletes": 0})).contains("delete-range"));
        is_decided_by_its_seed(&*OrderedMap::build(&Json::Null).unwrap());
    }
}
