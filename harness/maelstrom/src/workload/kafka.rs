//! Logs as Kafka has them: messages are sent to logs, and polled in order by clients that follow some of them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::Check;
use squall_checkers::run::Settled;
use squall_checkers::workload::log::Log;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::{Error, Operation, units};
use squall_history::{Event, EventKind, Value};

use super::txn::Keys;
use super::{names, number};

/// Options of the workload.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Options {
    /// Number of logs in use at a time.
    key_count: u64,
    /// Messages in a log before a new one replaces it.
    max_writes_per_key: u64,
    /// Time to read all logs from the beginning at the end.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    settle: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Options { key_count: 10, max_writes_per_key: 16, settle: Duration::from_secs(10) }
    }
}

/// The highest acknowledged offset of each log.
type Ends = Arc<Mutex<BTreeMap<Value, i64>>>;

/// The workload `kafka`.
#[derive(Debug)]
pub(super) struct Kafka {
    options: Options,
    ends: Ends,
}

const ON: &str = "kafka";
/// Like `ON`, but assigned logs are read from offset 0.
const FROM_START: &str = "kafka.start";
/// The mean number of operations between a process's `assign` operations.
const ASSIGN_EVERY: f64 = 64.0;
/// Interval between deliberate crashes of a worker's client.
const CRASH_EVERY: Duration = Duration::from_secs(30);
/// A poll that brought nothing new is repeated after this time.
const AGAIN: Duration = Duration::from_millis(100);

impl Kafka {
    pub(super) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let options: Options = options(ON, given)?;
        if options.key_count == 0 || options.max_writes_per_key == 0 {
            return Err(Error::Config("`kafka`: key_count and max_writes_per_key must be at least 1".into()));
        }
        Ok(Arc::new(Kafka { options, ends: Ends::default() }))
    }
}

impl Workload for Kafka {
    fn name(&self) -> &str {
        ON
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["kafka.send", "kafka.poll", "kafka.assign"]
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        let o = &self.options;
        Box::new(Traffic {
            keys: Keys::new(o.key_count, o.max_writes_per_key, setting.workers as u64),
            places: vec![Place::default(); setting.workers],
            ends: self.ends.clone(),
            names: names(["send", "poll", "assign", "crash"]),
        })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        Some(Box::new(Catching {
            limit: self.options.settle,
            ends: self.ends.clone(),
            readers: vec![Reader::default(); setting.workers],
            names: names(["poll", "assign", "crash"]),
        }))
    }

    fn checks(&self, _: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(Settled::new(Log::default(), &["unseen", "lost-write"]))])
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("send", 1), ("poll", 1)]
    }
}

/// A worker's state in the main phase.
#[derive(Clone, Copy, Debug, Default)]
struct Place {
    // The process that has logs assigned.
    assigned: Option<u32>,
    crashes: u64,
}

#[derive(Debug)]
struct Traffic {
    keys: Keys,
    places: Vec<Place>,
    ends: Ends,
    names: [Arc<str>; 4],
}

fn op(f: &Arc<str>, value: Value) -> Operation {
    Operation::new(f, Value::Nil, value).on(ON)
}

fn polls(f: &Arc<str>) -> Operation {
    Operation { read_only: true, ..op(f, Value::list([Value::list([Value::str("poll")])])) }
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let [send, poll, assign, crash] = &self.names;
        let place = &mut self.places[ctx.worker];
        let apart = CRASH_EVERY.as_nanos() as u64;
        // Stagger the crashes across workers.
        let crashes = (ctx.due + apart * ctx.worker as u64 / ctx.workers as u64) / apart;
        let crashed = place.assigned.is_some() && crashes > place.crashes;
        place.crashes = crashes;
        let op = if crashed {
            op(crash, Value::Nil)
        } else if place.assigned != Some(ctx.process) || ctx.rng.chance(1.0 / ASSIGN_EVERY) {
            place.assigned = Some(ctx.process);
            let mut keys = vec![self.keys.pick(ctx), self.keys.pick(ctx), self.keys.pick(ctx)];
            keys.sort_unstable();
            keys.dedup();
            op(assign, Value::list(keys.into_iter().map(|key| Value::Int(key as i64)).collect::<Vec<_>>()))
        } else {
            let key = self.keys.pick(ctx);
            if ctx.rng.chance(0.5) || !self.keys.write(ctx, key) {
                polls(poll)
            } else {
                let sent = Value::list([Value::str("send"), Value::Int(key as i64), number(ctx).into()]);
                op(send, Value::list([sent]))
            }
        };
        Next::Op(op, ctx.due)
    }

    fn update(&mut self, event: &Event) {
        if event.kind == EventKind::Ok && &*event.f == "send" {
            let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
            for (key, offset) in sent(&event.value) {
                let end = ends.entry(key).or_insert(offset);
                *end = offset.max(*end);
            }
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

/// Logs and offsets of an answer to a send.
fn sent(answer: &Value) -> impl Iterator<Item = (Value, i64)> {
    let steps = answer.as_list().unwrap_or_default().iter().filter_map(Value::as_list);
    steps.filter_map(|step| Some((step.get(1)?.clone(), step.get(2)?.as_pair()?.0.as_int()?)))
}

/// A worker's state in the final phase.
#[derive(Clone, Debug, Default)]
struct Reader {
    step: u8,
    until: u64,
    progress: bool,
    // The end offsets of the logs that it has not finished reading.
    ahead: BTreeMap<Value, i64>,
}

/// The final phase: each worker polls every log from the start up to the last acknowledged offset.
#[derive(Debug)]
struct Catching {
    limit: Duration,
    ends: Ends,
    readers: Vec<Reader>,
    names: [Arc<str>; 3],
}

impl Generator for Catching {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let [poll, assign, crash] = &self.names;
        let reader = &mut self.readers[ctx.worker];
        match reader.step {
            0 => {
                reader.ahead = self.ends.lock().unwrap_or_else(PoisonError::into_inner).clone();
                reader.until = ctx.due + self.limit.as_nanos() as u64;
                reader.step = 1;
                Next::Op(op(crash, Value::Nil), ctx.due)
            }
            1 => {
                reader.step = 2;
                reader.progress = true;
                let keys = reader.ahead.keys().cloned().collect::<Vec<_>>();
                Next::Op(op(assign, Value::list(keys)).on(FROM_START), ctx.due)
            }
            _ if reader.ahead.is_empty() || ctx.due >= reader.until => Next::Done,
            _ => {
                let wait = if std::mem::take(&mut reader.progress) { Duration::ZERO } else { AGAIN };
                Next::Op(polls(poll), ctx.due + wait.as_nanos() as u64)
            }
        }
    }

    fn update(&mut self, event: &Event) {
        let workers = self.readers.len();
        let reader = &mut self.readers[event.process as usize % workers];
        if event.kind != EventKind::Ok || &*event.f != "poll" {
            // After `info`, the replacement process has no offsets and must assign the logs again.
            if event.kind == EventKind::Info && reader.step == 2 {
                reader.step = 1;
            }
            return;
        }
        let steps = event.value.as_list().unwrap_or_default().iter().filter_map(Value::as_list);
        for (key, pairs) in steps.filter_map(|step| step.get(1)?.as_map()).flatten() {
            let offsets =
                pairs.as_list().unwrap_or_default().iter().filter_map(|pair| pair.as_pair()?.0.as_int());
            let Some(last) = offsets.max() else { continue };
            reader.progress = true;
            if reader.ahead.get(key).is_some_and(|end| last >= *end) {
                reader.ahead.remove(key);
            }
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use squall_engine::seed::Seed;

    use super::*;

    #[test]
    fn a_fresh_process_follows_logs_before_it_polls() {
        let workload = Kafka::build(&Json::Null).unwrap();
        let mut generator = workload.generator(&Setting { seed: Seed(1), workers: 2, nodes: 2 });
        let mut ask = |process: u32, index: u64, at: u64| {
            let mut ctx = Context::new(Seed(1), 0, 2, process, index, at * 1_000_000_000);
            let Next::Op(op, _) = generator.next(&mut ctx) else { panic!("it has no end") };
            op.f.to_string()
        };
        assert_eq!(ask(0, 0, 0), "assign");
        assert!((1..20).any(|i| ask(0, i, i) == "send"));
        assert_eq!(ask(0, 20, 31), "crash");
        assert_eq!(ask(2, 21, 32), "assign");
    }

    #[test]
    fn whoever_has_reached_every_end_is_done() {
        let ends = Ends::default();
        ends.lock().unwrap().insert(3.into(), 5);
        let mut catching = Catching {
            limit: Duration::from_secs(10),
            ends,
            readers: vec![Reader::default()],
            names: names(["poll", "assign", "crash"]),
        };
        let ask = |catching: &mut Catching, index: u64| match catching.next(&mut Context::new(
            Seed(1),
            0,
            1,
            0,
            index,
            index,
        )) {
            Next::Op(op, _) => op.f.to_string(),
            other => format!("{other:?}"),
        };
        let polled = |to: i64| {
            let log = Value::list([Value::list([to.into(), 1.into()])]);
            let value = Value::list([Value::list([Value::str("poll"), Value::map(vec![(3.into(), log)])])]);
            let (kind, f, key) = (EventKind::Ok, "poll".into(), Value::Nil);
            Event { kind, process: 0, time: 0, intended: 0, f, key, value, meta: None }
        };
        assert_eq!(
            [ask(&mut catching, 0), ask(&mut catching, 1), ask(&mut catching, 2)],
            ["crash", "assign", "poll"]
        );
        catching.update(&polled(4));
        assert_eq!(ask(&mut catching, 3), "poll");
        catching.update(&polled(5));
        assert_eq!(ask(&mut catching, 4), "Done");
    }
}
