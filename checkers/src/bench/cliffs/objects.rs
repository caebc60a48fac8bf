//! Linearizable objects, and a violation for each.

use std::collections::{BTreeSet, VecDeque};

use squall_history::Value;

use super::play::{Played, Subject, Turn, played};
use crate::models::{MISMATCH, Rule};

const NIL: Value = Value::Nil;
/// Two values that only a lie has.
const FOREIGN: [i64; 2] = [-1, -2];

#[derive(Clone, Copy, Debug)]
pub(super) enum Values {
    Few,
    Unique,
}

impl Values {
    fn draw(self, turn: &mut Turn<'_>, step: i64) -> Value {
        Value::Int(match self {
            Values::Few => turn.roll(5),
            Values::Unique => 4 * i64::from(turn.number) + step + 1,
        })
    }
}

fn failed(played: Played) -> Played {
    Played { output: None, ..played }
}

/// A read of a value that was overwritten.
fn stale(write: &'static str, read: &'static str, [old, new]: [Value; 2]) -> Vec<Played> {
    vec![played(write, old.clone(), NIL), played(write, new, NIL), played(read, NIL, old)]
}

fn use_register(held: &mut Value, turn: &mut Turn<'_>, values: Values, has_cas: bool) -> (Played, bool) {
    let new = values.draw(turn, 0);
    let (done, changes) = match turn.roll(if has_cas { 3 } else { 2 }) {
        0 => (played("read", NIL, held.clone()), false),
        1 => (played("write", new.clone(), NIL), true),
        _ => {
            let other = Value::Int(new.as_int().unwrap_or(0) - 4 * turn.roll(20));
            let old = match values {
                Values::Few => values.draw(turn, 0),
                Values::Unique => {
                    if turn.roll(10) < 7 {
                        held.clone()
                    } else {
                        other
                    }
                }
            };
            let matches = old == *held;
            (played("cas", vec![old, new.clone()], (!matches).then_some(MISMATCH)), matches)
        }
    };
    if changes && turn.happens {
        *held = new;
    }
    (done, changes && turn.happens)
}

pub(super) fn register(values: Values, has_cas: bool) -> Subject {
    let mut held = NIL;
    Subject::new(
        move |turn| use_register(&mut held, turn, values, has_cas).0,
        |_| stale("write", "read", FOREIGN.map(Value::Int)),
    )
}

pub(super) fn versioned() -> Subject {
    let (mut held, mut revision) = (NIL, 0);
    let play = move |turn: &mut Turn<'_>| {
        let (done, changed) = use_register(&mut held, turn, Values::Few, true);
        revision += i64::from(changed);
        Played { revision: Some(revision), ..done }
    };
    Subject::new(play, |past| {
        let newest = past.iter().filter_map(|it| it.revision).max();
        let older = past.iter().rev().find(|it| it.f == "read" && it.revision < newest);
        older.map(|&it| it.clone()).into_iter().collect()
    })
}

pub(super) fn registers(values: Values) -> Subject {
    let step = |f: &str, key: i64, value: Value| Value::list([f.into(), key.into(), value]);
    let mut held = [NIL; 3];
    let play = move |turn: &mut Turn<'_>| {
        let (mut own, mut asked, mut answered) = (held.clone(), Vec::new(), Vec::new());
        for number in 0..=turn.roll(4) {
            let (key, writes) = (turn.roll(3), turn.roll(2) == 0);
            if writes {
                own[key as usize] = values.draw(turn, number);
            }
            answered.push(step(if writes { "w" } else { "r" }, key, own[key as usize].clone()));
            asked.push(if writes { answered[number as usize].clone() } else { step("r", key, NIL) });
        }
        if turn.happens {
            held = own;
        }
        played("txn", asked, answered)
    };
    Subject::new(play, move |_| {
        let write =
            |value: i64| played("txn", vec![step("w", 0, value.into())], vec![step("w", 0, value.into())]);
        let read = played("txn", vec![step("r", 0, NIL)], vec![step("r", 0, FOREIGN[0].into())]);
        vec![write(FOREIGN[0]), write(FOREIGN[1]), read]
    })
}

/// A semaphore that anyone may release.
pub(super) fn permits(all: i64) -> Subject {
    let mut left = all;
    let play = move |turn: &mut Turn<'_>| {
        let (f, change) = if turn.roll(2) == 0 { ("acquire", -1) } else { ("release", 1) };
        // Unanswered releases would excuse any lie.
        if turn.is_broken && change > 0 {
            turn.insist();
        }
        if !(0..=all).contains(&(left + change)) {
            return failed(played(f, NIL, NIL));
        }
        left += change * i64::from(turn.happens);
        played(f, NIL, NIL)
    };
    // Each of the ten clients may be releasing one.
    Subject::new(play, move |_| vec![played("acquire", NIL, NIL); all as usize + 11])
}

/// A lock that its holder may acquire up to `depth` times.
pub(super) fn owned(is_fenced: bool, depth: u32) -> Subject {
    let (mut holder, mut times, mut token) = (0, 0, 0);
    let play = move |turn: &mut Turn<'_>| {
        if times > 0 && holder != turn.client {
            return failed(played("acquire", NIL, NIL));
        }
        // A process that ended while it held the lock would keep it for ever.
        let releases = times == depth || times > 0 && turn.roll(2) == 0;
        if times > 1 || times == 1 && !releases {
            turn.insist();
        }
        if releases {
            times -= 1;
            return played("release", NIL, NIL);
        }
        (holder, times, token) = (turn.client, times + u32::from(turn.is_answered), token + 1);
        played("acquire", NIL, is_fenced.then_some(token))
    };
    Subject::new(play, move |_| [1, 2].map(|n| played("acquire", NIL, is_fenced.then_some(n << 40))).into())
}

fn lost_element(_: &[&Played]) -> Vec<Played> {
    vec![played("add", FOREIGN[0], NIL), played("read", NIL, Vec::new())]
}

/// It is read about 30 times.
pub(super) fn growing_set() -> Subject {
    let mut held: Vec<Value> = Vec::new();
    let play = move |turn: &mut Turn<'_>| {
        if turn.roll(u64::from(turn.operations)) < 30 {
            return played("read", NIL, held.clone());
        }
        let element = i64::from(turn.number);
        held.extend(turn.happens.then_some(element.into()));
        played("add", element, NIL)
    };
    Subject::new(play, lost_element)
}

pub(super) fn changing_set() -> Subject {
    let mut held: BTreeSet<Value> = BTreeSet::new();
    let play = move |turn: &mut Turn<'_>| {
        let element = Value::Int(turn.roll(16));
        match turn.roll(3) {
            0 => played("read", NIL, held.iter().cloned().collect::<Vec<_>>()),
            1 => {
                held.extend(turn.happens.then(|| element.clone()));
                played("add", element, NIL)
            }
            _ => {
                held.retain(|it| !turn.happens || *it != element);
                played("remove", element, NIL)
            }
        }
    };
    Subject::new(play, lost_element)
}

pub(super) fn collection(rule: Rule) -> Subject {
    let (put, take) = if rule == Rule::Newest { ("push", "pop") } else { ("enqueue", "dequeue") };
    let mut held: VecDeque<i64> = VecDeque::new();
    let play = move |turn: &mut Turn<'_>| {
        if turn.roll(2) == 0 {
            // An odd factor gives each number below 2^31 another one.
            let element = (i64::from(turn.number) * 0x2c1b_3c6d) & 0x7fff_ffff;
            let at = if rule == Rule::Least { held.partition_point(|&it| it < element) } else { held.len() };
            if turn.happens {
                held.insert(at, element);
            }
            return played(put, element, NIL);
        }
        let at = match rule {
            Rule::Oldest | Rule::Least => 0,
            Rule::Newest => held.len().saturating_sub(1),
            Rule::Any => turn.roll(held.len().max(1) as u64) as usize,
        };
        played(take, NIL, turn.happens.then(|| held.remove(at)).flatten())
    };
    Subject::new(play, move |_| {
        let [first, second] = FOREIGN.map(Some);
        let taken = match rule {
            Rule::Oldest => vec![second, first],
            Rule::Newest | Rule::Least => vec![first, second],
            Rule::Any => vec![None, first, second],
        };
        let puts = FOREIGN.map(|element| played(put, element, NIL));
        puts.into_iter().chain(taken.into_iter().map(|element| played(take, NIL, element))).collect()
    })
}

pub(super) fn counter(amounts: &'static [i64]) -> Subject {
    let mut sum = 0;
    let play = move |turn: &mut Turn<'_>| {
        if turn.roll(2) == 0 {
            return played("read", NIL, sum);
        }
        let amount = amounts[turn.roll(amounts.len() as u64) as usize];
        sum += amount * i64::from(turn.happens);
        played("add", amount, NIL)
    };
    Subject::new(play, move |past| {
        let seen =
            past.iter().filter(|it| it.f == "read").filter_map(|it| it.output.as_ref()?.as_int()).next_back();
        // Unanswered subtractions excuse a small step back.
        let back = if amounts[0] < 0 { past.len() as i64 } else { 1 };
        vec![played("read", NIL, seen.unwrap_or(0) - back)]
    })
}

pub(super) fn text() -> Subject {
    let mut held = String::new();
    let play = move |turn: &mut Turn<'_>| {
        let (kind, piece) = (turn.roll(20), format!("x{}y", turn.number));
        if kind < 9 {
            return played("get", NIL, &*held);
        }
        if turn.happens {
            held.truncate(if kind == 19 { 0 } else { held.len() });
            held.push_str(&piece);
        }
        played(if kind == 19 { "put" } else { "append" }, &*piece, NIL)
    };
    Subject::new(play, |_| stale("put", "get", ["old".into(), "new".into()]))
}
