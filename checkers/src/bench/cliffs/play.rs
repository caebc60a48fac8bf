//! Lets clients use an object, and records the history.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use squall_history::{Builder, Event, EventKind, History, Meta, Order, Value};

use crate::bench::Dice;

const CLIENTS: u32 = 10;
/// Time is so fine that the operations of a lie fit between any two others.
const TICK: u64 = 1000;
/// A few operations of some objects take effect this long before their invocation.
const EARLY: u64 = 1000 * TICK;

/// An operation at the moment of its effect.
pub(super) struct Turn<'a> {
    pub dice: &'a mut Dice,
    pub client: u32,
    /// The number of operations before it, and in all.
    pub number: u32,
    pub operations: u32,
    /// Its invocation and the present moment.
    pub begin: u64,
    pub now: u64,
    /// Whether it takes effect and whether it is answered, unless the object insists.
    pub happens: bool,
    pub is_answered: bool,
    /// Whether the history gets a lie.
    pub is_broken: bool,
}

impl Turn<'_> {
    pub fn roll(&mut self, sides: u64) -> i64 {
        self.dice.roll(sides) as i64
    }

    pub fn insist(&mut self) {
        (self.happens, self.is_answered) = (true, true);
    }
}

/// An operation with its answer, or `None` if it failed.
#[derive(Clone, Debug)]
pub(super) struct Played {
    pub f: &'static str,
    pub key: Value,
    pub input: Value,
    pub output: Option<Value>,
    pub revision: Option<i64>,
}

pub(super) fn played(f: &'static str, input: impl Into<Value>, output: impl Into<Value>) -> Played {
    Played { f, key: Value::Nil, input: input.into(), output: Some(output.into()), revision: None }
}

type Lie = dyn Fn(&[&Played]) -> Vec<Played>;

/// An object, and a violation for it.
pub(super) struct Subject {
    pub play: Box<dyn FnMut(&mut Turn<'_>) -> Played>,
    /// Operations that follow each other, given the answered ones that have completed.
    pub lie: Box<Lie>,
    /// Whether one operation in 3,000 takes effect before its invocation.
    pub is_early: bool,
}

impl Subject {
    pub fn new(
        play: impl FnMut(&mut Turn<'_>) -> Played + 'static,
        lie: impl Fn(&[&Played]) -> Vec<Played> + 'static,
    ) -> Self {
        Subject { play: Box::new(play), lie: Box::new(lie), is_early: false }
    }
}

struct Record {
    client: u32,
    span: (u64, u64),
    is_answered: bool,
    played: Played,
}

pub(super) fn history(
    mut subject: Subject,
    operations: u32,
    percent: u64,
    is_broken: bool,
    seed: u64,
) -> History {
    let mut dice = Dice::new(seed);
    let mut free: BinaryHeap<Reverse<(u64, u32)>> =
        (0..CLIENTS).map(|client| Reverse((EARLY, client))).collect();
    let mut planned = Vec::with_capacity(operations as usize);
    for number in 0..operations {
        let Some(Reverse((at, client))) = free.pop() else { break };
        let begin = at + TICK * (1 + dice.roll(20));
        let lasts = TICK * (10 + dice.roll(100));
        let early = if subject.is_early && number % 3000 == 300 { EARLY } else { 0 };
        planned.push((begin + 1 + dice.roll(lasts - 1) - early, client, (begin, begin + lasts)));
        free.push(Reverse((begin + lasts, client)));
    }
    planned.sort_unstable();
    let mut records: Vec<Record> = Vec::with_capacity(planned.len());
    for (number, (now, client, span)) in (0..).zip(planned) {
        let is_answered = dice.roll(100) >= percent;
        let happens = is_answered || dice.roll(2) == 0;
        let (dice, begin) = (&mut dice, span.0);
        let mut turn = Turn { dice, client, number, operations, begin, now, happens, is_answered, is_broken };
        let played = (subject.play)(&mut turn);
        records.push(Record { client, span, is_answered: turn.is_answered, played });
    }
    if is_broken {
        let moment = records[records.len() * 7 / 10].span.0;
        let past =
            records.iter().filter(|it| it.is_answered && it.span.1 < moment && it.played.output.is_some());
        let lie = (subject.lie)(&past.map(|record| &record.played).collect::<Vec<_>>());
        for (number, played) in (0..).zip(lie) {
            let begin = moment + 1 + 2 * u64::from(number);
            records.push(Record {
                client: CLIENTS + number,
                span: (begin, begin + 1),
                is_answered: true,
                played,
            });
        }
    }
    recorded(&records)
}

fn recorded(records: &[Record]) -> History {
    let mut events: Vec<(u64, bool, usize)> = records
        .iter()
        .enumerate()
        .flat_map(|(at, it)| [(it.span.0, false, at), (it.span.1, true, at)])
        .collect();
    events.sort_unstable();
    let clients = records.iter().map(|record| record.client + 1).max().unwrap_or(0);
    let mut processes: Vec<u32> = (0..clients).collect();
    let (mut builder, mut names) = (Builder::new(Order::AsGiven), Vec::<Arc<str>>::new());
    for (time, has_ended, at) in events {
        let Record { client, is_answered, played, .. } = &records[at];
        let (kind, value) = match (has_ended, is_answered, &played.output) {
            (false, ..) => (EventKind::Invoke, played.input.clone()),
            (true, false, _) => (EventKind::Info, Value::Nil),
            (true, true, Some(output)) => (EventKind::Ok, output.clone()),
            (true, true, None) => (EventKind::Fail, Value::Nil),
        };
        let f = names.iter().find(|name| ***name == *played.f).cloned().unwrap_or_else(|| {
            names.push(played.f.into());
            names[names.len() - 1].clone()
        });
        let revision = played.revision.filter(|_| kind == EventKind::Ok);
        let meta = revision.map(|_| Box::new(Meta { revision, ..Meta::default() }));
        let (process, key) = (processes[*client as usize], played.key.clone());
        let event = Event { kind, process, time, intended: time, f, key, value, meta };
        builder.push(event).expect("each client waits for its answer, and events are in order of time");
        processes[*client as usize] += if kind == EventKind::Info { clients } else { 0 };
    }
    builder.finish().expect("events in the order given are accepted when pushed")
}
