//! The algorithms for long histories with unanswered operations against the general search, which knows only a model's steps.

use squall_checkers::bench::Dice;
use squall_checkers::linear::{Options, check_model, check_with, verify};
use squall_checkers::models::{
    Collection, Counter, Model, ModelName, MultiRegister, Register, Rule, Set, VersionedRegister,
};
use squall_checkers::{Budget, Check, Valid, Verdict};
use squall_history::{EventKind, History, Value};

use super::{Recorded, histories, history};

/// Plays one operation with its number: its function, argument and answer, and the state after it.
fn play(
    model: ModelName,
    held: &[i64],
    number: i64,
    dice: &mut Dice,
) -> (&'static str, Value, Value, Vec<i64>) {
    let (mut next, kind, small) = (held.to_vec(), dice.roll(6), dice.roll(3) as i64);
    let list = |items: &[i64]| Value::list(items.iter().map(|&it| it.into()).collect::<Vec<Value>>());
    let (f, input, output) = match model {
        ModelName::Counter if kind < 3 => ("read", Value::Nil, held.iter().sum::<i64>().into()),
        ModelName::Counter => {
            next.push(if number < 0 { [-1, 1, 2][small as usize] } else { 1 });
            let sum: i64 = next.iter().sum();
            (
                if kind == 5 { "add-and-get" } else { "add" },
                next[held.len()].into(),
                (kind == 5).then_some(sum).into(),
            )
        }
        ModelName::CasRegister | ModelName::VersionedRegister => {
            let now = Value::from(held.last().copied());
            let new = if number < 0 { small } else { number };
            let old = if small > 0 { now.clone() } else { held.iter().rev().nth(1).copied().into() };
            next.extend((kind == 2 || kind > 2 && old == now).then_some(new));
            match kind {
                0 | 1 => ("read", Value::Nil, now),
                2 => ("write", new.into(), Value::Nil),
                _ => {
                    ("cas", Value::list([old.clone(), new.into()]), (old != now).then_some("mismatch").into())
                }
            }
        }
        ModelName::MultiRegister => {
            next.resize(2, -1);
            let (mut asked, mut answered) = (Vec::new(), Vec::new());
            for _ in 0..=small {
                let (key, writes) = (dice.roll(2) as usize, dice.roll(2) == 0);
                next[key] = if writes { dice.roll(4) as i64 } else { next[key] };
                let step = |value: Value| {
                    Value::list([if writes { "w" } else { "r" }.into(), (key as i64).into(), value])
                };
                answered.push(step((next[key] >= 0).then_some(next[key]).into()));
                asked.push(step(writes.then_some(next[key]).into()));
            }
            ("txn", asked.into(), answered.into())
        }
        ModelName::Set if kind < 2 => ("read", Value::Nil, list(held)),
        ModelName::Set => {
            next.retain(|&it| it != small);
            next.extend((kind < 4).then_some(small));
            (if kind < 4 { "add" } else { "remove" }, small.into(), Value::Nil)
        }
        _ if kind < 3 => {
            next.push(number.abs() * 37 % 101);
            (if model == ModelName::Stack { "push" } else { "enqueue" }, next[held.len()].into(), Value::Nil)
        }
        _ => {
            let at = match model {
                ModelName::FifoQueue => (0..held.len()).next(),
                ModelName::PriorityQueue => (0..held.len()).min_by_key(|&at| held[at]),
                _ => (0..held.len()).next_back(),
            };
            (
                if model == ModelName::Stack { "pop" } else { "dequeue" },
                Value::Nil,
                at.map(|at| next.remove(at)).into(),
            )
        }
    };
    (f, input, output, next)
}

/// A correct history of three clients, except that an update may be lost, or an answer may come from an older state.
fn draw(model: ModelName, operations: i64, dice: &mut Dice) -> History {
    let (mut states, mut all, mut revisions) = (vec![Vec::new()], Vec::<Recorded>::new(), Vec::new());
    let (mut free, mut processes, mut now) = ([0; 3], [0, 1, 2], 0u64);
    let sign = if dice.roll(2) == 0 { 1 } else { -1 };
    for number in 1..=operations {
        let client = (0..3).min_by_key(|&client| free[client]).unwrap();
        now = (now + 2).max(free[client] + 2);
        let span = ((now - 1).saturating_sub(dice.roll(6)).max(free[client] + 1), now + 1 + dice.roll(9));
        free[client] = span.1;
        let is_faulty = dice.roll(operations as u64 * 2 / 3) == 0;
        let held = &states[states.len().saturating_sub(1 + usize::from(is_faulty) * dice.roll(4) as usize)];
        let (f, input, output, next) = play(model, held, sign * number, dice);
        let is_answered = dice.roll(7) > 0;
        revisions.push((model == ModelName::VersionedRegister && is_answered).then_some(next.len() as i64));
        if !is_faulty && (is_answered || dice.roll(4) > 0) {
            states.push(next);
        }
        let (kind, output) =
            if is_answered { (EventKind::Ok, output) } else { (EventKind::Info, Value::Nil) };
        all.push((processes[client], span, f, input, kind, output));
        processes[client] += if is_answered { 0 } else { 3 };
    }
    history(&all, &revisions)
}

/// The general search explodes on a few of these histories, which is why the other algorithms exist.
fn searched(model: &impl Model, history: &History) -> Verdict {
    let mut budget = Budget::default();
    budget.memory_bytes = 4 << 20;
    check_with(model, "twin", history, false, &budget)
}

#[test]
fn specialized_algorithms_agree_with_the_general_search() {
    use ModelName::*;
    let models = [
        FifoQueue,
        UnorderedQueue,
        PriorityQueue,
        Stack,
        Counter,
        CasRegister,
        VersionedRegister,
        MultiRegister,
        Set,
    ];
    let mut dice = Dice::new(2);
    for model in models {
        let mut counts = [0; 2];
        for number in 0..histories(900) / 9 {
            let is_long = matches!(model, CasRegister | MultiRegister | Set);
            let history = draw(model, if is_long { 70 } else { 30 }, &mut dice);
            let twin = match model {
                FifoQueue => searched(&Collection { rule: Rule::Oldest }, &history),
                UnorderedQueue => searched(&Collection { rule: Rule::Any }, &history),
                PriorityQueue => searched(&Collection { rule: Rule::Least }, &history),
                Stack => searched(&Collection { rule: Rule::Newest }, &history),
                Counter => searched(&self::Counter::default(), &history),
                CasRegister => searched(&self::Register::default(), &history),
                VersionedRegister => searched(
                    &self::VersionedRegister { history: &history, register: Default::default() },
                    &history,
                ),
                MultiRegister => searched(&self::MultiRegister::default(), &history),
                _ => searched(&self::Set::default(), &history),
            };
            if twin.valid == Valid::Unknown {
                continue;
            }
            let verdict = check_model(
                &history,
                &Options { certificate: true, ..Options::new(model) },
                &Budget::default(),
            );
            let about = || {
                format!("{model} {number}: {verdict:?}, {twin:?}, {:#?}", history.ops().collect::<Vec<_>>())
            };
            assert_eq!(verdict.valid, twin.valid, "{}", about());
            counts[usize::from(verdict.valid == Valid::Yes)] += 1;
            let accepted = verdict.certificate.as_ref().map(|it| verify::accept(&history, it));
            assert_eq!(accepted.unwrap_or(Ok(())), Ok(()), "{:?} {}", verdict.certificate, about());
        }
        assert!(counts.iter().all(|&count| count >= 5), "{model}: {counts:?}");
    }
}

#[test]
fn a_reentrant_lock_is_free_after_as_many_releases_as_acquires() {
    let judged = |calls: &[(u32, &'static str)]| {
        let recorded = |(at, &(process, f)): (u64, &(u32, &'static str))| {
            (process, (2 * at, 2 * at + 1), f, Value::Nil, EventKind::Ok, Value::Nil)
        };
        let history = history(&(0..).zip(calls).map(recorded).collect::<Vec<_>>(), &[]);
        let verdict = squall_checkers::internal::ReentrantLock.check(&history, &Budget::default());
        assert_eq!(verify::accept(&history, verdict.certificate.as_ref().unwrap()), Ok(()), "{calls:?}");
        verdict.valid == Valid::Yes
    };
    // Every sequence of six calls of two processes.
    for bits in 0..1 << 12 {
        let calls: Vec<(u32, &str)> = (0..6)
            .map(|at| (bits >> (2 * at) & 1, ["acquire", "release"][(bits >> (2 * at + 1) & 1) as usize]))
            .collect();
        let mut holds = [0, 0];
        let is_legal = calls.iter().all(|&(process, f)| {
            holds[process as usize] += if f == "acquire" { 1 } else { -1 };
            holds.iter().all(|&count| count >= 0) && holds.contains(&0)
        });
        assert_eq!(judged(&calls), is_legal, "{calls:?}");
    }
}
