//! Small stores whose clients take turns.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Value as Json, json};
use squall_checkers::bench::Dice;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Store {
    /// A map with `put`, `get`, `del` and this function, which overlooks some rows if the store is broken.
    Map(&'static str),
    /// It refuses a fourth element. If it is broken, it sometimes returns the newest.
    Queue,
    /// If it is broken, it is sometimes granted twice.
    Lock,
    /// If it is broken, it counts some increments twice.
    Counter,
}

#[derive(Default)]
struct State {
    rows: BTreeMap<u64, i64>,
    queue: VecDeque<i64>,
    holders: Vec<u64>,
    sum: i64,
}

impl Store {
    pub const ALL: [Store; 7] = [
        Store::Map("get"),
        Store::Map("del"),
        Store::Map("cas"),
        Store::Map("put-if-present"),
        Store::Queue,
        Store::Lock,
        Store::Counter,
    ];

    pub fn flags(self) -> &'static str {
        match self {
            Store::Map(_) => "--model ordered-map",
            Store::Queue => "--model fifo-queue",
            Store::Lock => "--model owner-mutex",
            Store::Counter => "--model counter",
        }
    }

    /// The records of 120 operations of three clients. The bug strikes only in the second half.
    pub fn run(self, seed: u64, is_broken: bool) -> Vec<Json> {
        let (mut dice, mut state) = (Dice::new(seed), State::default());
        let record = |at: i64| {
            let (process, strikes) = (dice.roll(3), is_broken && at > 60 && at % 2 == 0);
            let mut record = self.step(&mut state, &mut dice, (process, 1000 + at), strikes);
            (record["process"], record["start"], record["end"]) =
                (json!(process), json!(10 * at), json!(10 * at + 5));
            record
        };
        (1..=120).map(record).collect()
    }

    fn step(self, state: &mut State, dice: &mut Dice, (process, new): (u64, i64), strikes: bool) -> Json {
        let State { rows, queue, holders, sum } = state;
        let (choice, key) = (dice.roll(6), dice.roll(3));
        match self {
            Store::Map(special) => {
                let f = ["put", "put", "get", "del", special, special][choice as usize];
                let (held, is_stale) = (rows.get(&key).copied(), dice.roll(4) == 0);
                let (found, expected) =
                    (held.filter(|_| !(strikes && f == special)), held.filter(|_| !is_stale).unwrap_or(1001));
                let (input, output, after) = match f {
                    "put" => (json!(new), json!(null), Some(new)),
                    "get" => (json!(null), json!(found), held),
                    "del" => (json!(null), json!(found.is_some()), held.filter(|_| found.is_none())),
                    "cas" if found == Some(expected) => (json!([expected, new]), json!(true), Some(new)),
                    "cas" => (json!([expected, new]), json!(false), held),
                    _ => (json!(new), json!(found.is_some()), found.map(|_| new).or(held)),
                };
                rows.remove(&key);
                rows.extend(after.map(|value| (key, value)));
                json!({"f": f, "key": key, "input": input, "output": output})
            }
            Store::Queue if choice < 4 => {
                let fits = queue.len() < 3;
                queue.extend(fits.then_some(new));
                json!({"f": "enqueue", "input": new, "output": fits})
            }
            Store::Queue => {
                json!({"f": "dequeue", "output": if strikes { queue.pop_back() } else { queue.pop_front() }})
            }
            Store::Lock if holders.contains(&process) => {
                holders.retain(|it| *it != process);
                json!({"f": "release"})
            }
            Store::Lock => {
                let is_granted = holders.is_empty() || strikes;
                holders.extend(is_granted.then_some(process));
                json!({"f": "acquire", "output": is_granted})
            }
            Store::Counter if choice < 4 => {
                *sum += 1 + i64::from(strikes);
                json!({"f": "incr", "output": *sum})
            }
            Store::Counter => json!({"f": "read", "output": *sum}),
        }
    }
}
