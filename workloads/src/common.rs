//! What several workloads share: numbers that are unique over a run, traffic on sets, and models by name.

use std::sync::Arc;

use squall_checkers::Check;
use squall_checkers::consistency::{Consistency, implied, model};
use squall_checkers::txn::strongest::{ReadWriteCheck, Reading};
use squall_engine::generator::{Context, Generator, KeyPool, Next};
use squall_engine::{Error, Operation};
use squall_history::Value;

use crate::durability::Losses;
use crate::second_check::Then;

/// The number of this operation, unique over the run, from 0.
pub(crate) fn number(ctx: &Context) -> u64 {
    ctx.index * ctx.workers as u64 + ctx.worker as u64
}

/// Unique elements are added to sets that live for a while; a share of the operations reads a whole set.
#[derive(Debug)]
pub(crate) struct Elements {
    keys: KeyPool,
    reads: f64,
    add: Arc<str>,
    read: Arc<str>,
}

impl Elements {
    pub(crate) fn new(keys: KeyPool, reads: f64) -> Self {
        Elements { keys, reads, add: "add".into(), read: "read".into() }
    }
}

impl Generator for Elements {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let key = self.keys.pick(&mut ctx.rng, ctx.due).into();
        let op = if ctx.rng.chance(self.reads) {
            Operation::read(&self.read, key, Value::Nil)
        } else {
            Operation::new(&self.add, key, Value::Int(number(ctx) as i64))
        };
        Next::Op(op.on("set"), ctx.due)
    }
}

/// Rejects invalid key options, and mixes that never write. `share` is the fraction of operations that only
/// read or remove.
pub(crate) fn can_live(
    workload: &str,
    has_keys: bool,
    (share_name, share): (&str, f64),
) -> Result<(), Error> {
    if has_keys && (0.0..1.0).contains(&share) {
        return Ok(());
    }
    Err(Error::Config(format!(
        "`{workload}` needs keys >= 1, {share_name} between 0 and 1 (1 excluded), and life_min <= life_max"
    )))
}

/// Maps a single-operation consistency model to its transactional counterpart.
pub(crate) fn of_transactions(promised: &str) -> String {
    match promised {
        "linearizable" => "strict-serializable",
        "sequential" => "strong-session-serializable",
        other => other,
    }
    .to_owned()
}

/// Whether this consistency is at least as strong as `needed`.
pub(crate) fn at_least(consistency: &str, needed: &str) -> bool {
    model(consistency).is_some_and(|m| implied(m).iter().any(|weaker| weaker.name == needed))
}

/// The promised model, capped at `most`. For workloads that test one particular model.
pub(crate) fn at_most(promised: &str, most: &str) -> String {
    if at_least(promised, most) { most.to_owned() } else { promised.to_owned() }
}

/// The model of this name, for a workload of plain reads and writes.
pub(crate) fn known(workload: &str, consistency: &str) -> Result<&'static Consistency, Error> {
    model(consistency).ok_or_else(|| {
        Error::Config(format!(
            "the workload `{workload}` cannot be checked against `{consistency}`; see `squall list models`"
        ))
    })
}

/// The checks of plain reads and writes against `consistency`. Keys are initially absent.
pub(crate) fn plain(workload: &str, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
    Ok(vec![Box::new(read_write(workload, consistency)?)])
}

/// The one check of [`plain`].
pub(crate) fn read_write(workload: &str, consistency: &str) -> Result<Then<ReadWriteCheck, Losses>, Error> {
    let model = known(workload, consistency)?;
    let reading = Reading { initial: Value::Nil, realtime: true };
    Ok(Then(ReadWriteCheck { model, reading }, Losses::new(model)))
}

/// Refuses a consistency that does not forbid what the workload looks for.
pub(crate) fn must_be(workload: &str, consistency: &str, needed: &str) -> Result<(), Error> {
    if at_least(consistency, needed) {
        return Ok(());
    }
    Err(Error::Config(format!(
        "the workload `{workload}` needs `{needed}` or a stronger model, not `{consistency}`"
    )))
}

#[cfg(test)]
pub(crate) mod testing {
    use squall_checkers::{Budget, Verdict};
    use squall_engine::generator::{Context, Generator, Next};
    use squall_engine::protocol::{Setting, Workload};
    use squall_engine::seed::Seed;
    use squall_engine::{Operation, generator};
    use squall_history::{Builder, Event, EventKind, Order, Value};

    pub(crate) const SETTING: Setting = Setting { seed: Seed(7), workers: 4, nodes: 3 };

    /// Generates up to `count` operations per worker, 10 ms apart, as (worker, operation) pairs.
    pub(crate) fn drawn(workload: &dyn Workload, count: u64) -> Vec<(usize, Operation)> {
        let mut generator = workload.generator(&SETTING);
        let mut all = Vec::new();
        for i in 0..count {
            for worker in 0..SETTING.workers {
                all.extend(ask(&mut *generator, worker, i).map(|op| (worker, op)));
            }
        }
        all
    }

    pub(crate) fn ask(generator: &mut dyn Generator, worker: usize, i: u64) -> Option<Operation> {
        let workers = SETTING.workers;
        let mut ctx: generator::Context =
            Context::new(SETTING.seed, worker, workers, worker as u32, i, i * 10_000_000);
        match generator.next(&mut ctx) {
            Next::Op(op, _) => Some(op),
            Next::Pending | Next::Done => None,
        }
    }

    /// An event of process 0.
    pub(crate) fn event(kind: EventKind, op: &Operation, value: Value, time: u64) -> Event {
        Event {
            kind,
            process: 0,
            time,
            intended: time,
            f: op.f.clone(),
            key: op.key.clone(),
            value,
            meta: None,
        }
    }

    /// Runs the workload's checks on a sequential history of these operations and results.
    pub(crate) fn judged(
        workload: &dyn Workload,
        answered: impl IntoIterator<Item = (Operation, Value)>,
    ) -> Vec<Verdict> {
        let mut history = Builder::new(Order::ByTime);
        for (time, (op, answer)) in (0..).step_by(2).zip(answered) {
            history.push(event(EventKind::Invoke, &op, op.value.clone(), time)).unwrap();
            history.push(event(EventKind::Ok, &op, answer, time + 1)).unwrap();
        }
        let history = history.finish().unwrap();
        let checks = workload.checks(&workload.consistency("linearizable")).unwrap();
        checks.iter().map(|check| check.check(&history, &Budget::default())).collect()
    }

    /// Asserts that equal seeds give equal operations, and different seeds different ones.
    pub(crate) fn is_decided_by_its_seed(workload: &dyn Workload) {
        assert_eq!(drawn(workload, 40), drawn(workload, 40));
        let mut other = workload.generator(&Setting { seed: Seed(8), ..SETTING });
        let mut mine = workload.generator(&SETTING);
        let draw = |generator: &mut dyn Generator, seed: u64| -> Vec<_> {
            (0..40u64)
                .filter_map(|i| {
                    // Cycle through the workers: they may have different roles, and not every role uses
                    // randomness.
                    let worker = i as usize % SETTING.workers;
                    let mut ctx =
                        Context::new(Seed(seed), worker, SETTING.workers, worker as u32, i, i * 10_000_000);
                    match generator.next(&mut ctx) {
                        Next::Op(op, _) => Some(op),
                        _ => None,
                    }
                })
                .collect()
        };
        assert_ne!(draw(&mut *mine, 7), draw(&mut *other, 8));
    }
}
