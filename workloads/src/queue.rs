//! Queues: unique elements go in and come out; at the end every queue is emptied.

use std::collections::VecDeque;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_checkers::Check;
use squall_checkers::linear::{Linearizable, Options as LinearOptions};
use squall_checkers::models::ModelName;
use squall_checkers::workload::queue::TotalQueue;
use squall_engine::generator::{Context, Generator, Key, KeyPool, Next};
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::{Error, Operation};
use squall_history::{Event, EventKind, Value};

use crate::common::{can_live, number};
use crate::keyed::keyed;

keyed! {
    /// Options of the workload.
    Options, 8 keys for 3 to 6 seconds,
    /// Share of dequeues.
    dequeues: f64 = 0.6,
    /// Whether an element may be delivered again, and out of order.
    at_least_once: bool = false,
}

const ON: &str = "queue";

/// The workload `queue`.
#[derive(Debug)]
pub(crate) struct Queue {
    options: Options,
}

impl Queue {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let o: Options = options("queue", given)?;
        can_live("queue", o.has_keys(), ("dequeues", o.dequeues))?;
        Ok(Arc::new(Queue { options: o }))
    }

    fn keys(&self, setting: &Setting) -> KeyPool {
        let o = &self.options;
        o.pool(setting.seed, 0.0)
    }
}

impl Workload for Queue {
    fn name(&self) -> &str {
        "queue"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["queue.enqueue", "queue.dequeue"]
    }

    fn generator(&self, setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic {
            dequeues: self.options.dequeues,
            keys: self.keys(setting),
            enqueue: "enqueue".into(),
            dequeue: "dequeue".into(),
        })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        Some(Box::new(Emptying { keys: self.keys(setting), left: None, dequeue: "dequeue".into() }))
    }

    fn consistency(&self, promised: &str) -> String {
        if self.options.at_least_once { "at-least-once" } else { promised }.to_owned()
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        match consistency {
            _ if self.options.at_least_once => {
                Ok(vec![Box::new(TotalQueue { at_least_once: true, seen_empty: true })])
            }
            "linearizable" | "strict-serializable" => Ok(vec![
                // The checks share a time limit, which the search could use up.
                Box::new(TotalQueue { at_least_once: false, seen_empty: true }),
                Box::new(Linearizable::new(LinearOptions::new(ModelName::FifoQueue))),
            ]),
            other => Err(Error::Config(format!(
                "the workload `queue` cannot be checked against `{other}`; supported models: linearizable"
            ))),
        }
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("enqueue", 10), ("dequeue", 10)]
    }
}

#[derive(Debug)]
struct Traffic {
    dequeues: f64,
    keys: KeyPool,
    enqueue: Arc<str>,
    dequeue: Arc<str>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let key = self.keys.pick(&mut ctx.rng, ctx.due).into();
        let op = if ctx.rng.chance(self.dequeues) {
            Operation::new(&self.dequeue, key, Value::Nil)
        } else {
            Operation::new(&self.enqueue, key, Value::Int(number(ctx) as i64))
        };
        Next::Op(op.on(ON), ctx.due)
    }
}

/// Dequeues from every queue, one request at a time, until it is seen to be empty.
#[derive(Debug)]
struct Emptying {
    keys: KeyPool,
    // Queues that may have elements, and no open request.
    left: Option<VecDeque<Key>>,
    dequeue: Arc<str>,
}

impl Generator for Emptying {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let left = self.left.get_or_insert_with(|| self.keys.lived(ctx.time).into());
        let Some(key) = left.pop_front() else { return Next::Done };
        Next::Op(Operation::new(&self.dequeue, key.into(), Value::Nil).on(ON), ctx.due)
    }

    fn update(&mut self, event: &Event) {
        let goes_on = match event.kind {
            EventKind::Invoke => false,
            EventKind::Ok => !event.value.is_nil(),
            EventKind::Fail | EventKind::Info => true,
        };
        if let (true, Some(left), Some(key)) = (goes_on, &mut self.left, event.key.as_int()) {
            left.push_front(key);
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::testing::{SETTING, ask, drawn, is_decided_by_its_seed, judged};

    #[test]
    fn elements_are_unique_and_more_is_taken_than_given() {
        let queue = Queue { options: Options::default() };
        is_decided_by_its_seed(&queue);
        let ops = drawn(&queue, 300);
        let mut seen = std::collections::BTreeSet::new();
        let given = ops.iter().filter(|(_, op)| &*op.f == "enqueue").inspect(|(_, op)| {
            assert!(seen.insert(op.value.clone()));
        });
        assert!((400..560).contains(&given.count()));
    }

    #[test]
    fn at_least_once_allows_a_second_delivery_and_no_loss() {
        let is_valid = |at_least_once: bool, taken: &[Value]| {
            let given = (Operation::new(&"enqueue".into(), 1.into(), 5.into()), Value::Int(5));
            let taken =
                taken.iter().map(|v| (Operation::new(&"dequeue".into(), 1.into(), Value::Nil), v.clone()));
            let queue = Queue { options: Options { at_least_once, ..Options::default() } };
            judged(&queue, [given].into_iter().chain(taken))
                .iter()
                .all(|v| v.valid == squall_checkers::Valid::Yes)
        };
        let twice = [5.into(), 5.into(), Value::Nil];
        assert!(is_valid(true, &twice));
        assert!(!is_valid(false, &twice));
        assert!(!is_valid(true, &[Value::Nil]));
    }

    #[test]
    fn every_queue_is_emptied_until_it_is_seen_to_be_empty() {
        let queue = Queue { options: Options { keys: 2, ..Options::default() } };
        let mut end = queue.finish(&SETTING).unwrap();
        let first = ask(&mut *end, 0, 0).unwrap();
        let tell = |end: &mut dyn Generator, kind, value| {
            let (f, key) = (first.f.clone(), first.key.clone());
            end.update(&Event { kind, process: 4, time: 0, intended: 0, f, key, value, meta: None });
        };
        for (kind, value) in
            [(EventKind::Ok, 5.into()), (EventKind::Fail, Value::Nil), (EventKind::Info, Value::Nil)]
        {
            tell(&mut *end, kind, value);
            assert_eq!(ask(&mut *end, 0, 1).unwrap().key, first.key);
        }
        assert_ne!(ask(&mut *end, 1, 0).unwrap().key, first.key);
        tell(&mut *end, EventKind::Ok, Value::Nil);
        assert!(ask(&mut *end, 0, 2).is_none(), "there are two queues");
    }
}
