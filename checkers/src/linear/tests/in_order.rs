//! The search that follows each process, against a twin that tries every order of a history with coarse times.

use std::collections::VecDeque;

use squall_history::History;
use squall_history::import::{Options as Import, Reader};
use squall_history::internal::with_process_order;

use crate::bench::Dice;
use crate::linear::{Options, check_model};
use crate::models::ModelName;
use crate::{Budget, Valid};

/// An operation on one of two collections. It takes an element, or adds one.
#[derive(Clone, Copy, Debug)]
struct Call {
    process: u64,
    key: usize,
    adds: bool,
    element: Option<u64>,
    start: u64,
    end: Option<u64>,
}

type Held = [VecDeque<u64>; 2];

fn take(held: &mut VecDeque<u64>, model: ModelName) -> Option<u64> {
    if model == ModelName::Stack { held.pop_back() } else { held.pop_front() }
}

/// What a real collection answers, with `ticks` calls for each point in time. A few answers are then swapped, if it `lies`.
fn draw(dice: &mut Dice, model: ModelName, (length, ticks): (u64, u64), lies: bool) -> Vec<Call> {
    let mut held = Held::default();
    let mut play = |at: u64| {
        let (process, key, adds) = (dice.roll(3), dice.roll(5) as usize / 4, dice.roll(2) == 0);
        held[key].extend(adds.then_some(at));
        let element = if adds { Some(at) } else { take(&mut held[key], model) };
        Call {
            process,
            key,
            adds,
            element,
            start: at / ticks,
            end: (dice.roll(3 * length) > 0).then_some(at / ticks),
        }
    };
    let mut calls = Vec::from_iter((0..length).map(&mut play));
    let takes = Vec::from_iter((0..calls.len()).filter(|&at| !calls[at].adds && lies));
    if !takes.is_empty() {
        let [one, other] = [(); 2].map(|()| takes[dice.roll(takes.len() as u64) as usize]);
        (calls[one].element, calls[other].element) = (calls[other].element, calls[one].element);
    }
    calls
}

fn has_order(left: &[Call], held: &Held, model: ModelName) -> bool {
    let may_be_next = |at: usize| {
        let precedes = |(place, it): (usize, &Call)| {
            it.end.is_some_and(|end| end < left[at].start || place < at && it.process == left[at].process)
        };
        let (call, mut held) = (left[at], held.clone());
        held[call.key].extend(call.element.filter(|_| call.adds));
        let is_legal = call.adds || take(&mut held[call.key], model) == call.element || call.end.is_none();
        !left.iter().enumerate().any(precedes)
            && is_legal
            && has_order(&[&left[..at], &left[at + 1..]].concat(), &held, model)
    };
    left.iter().all(|it| it.end.is_none()) || (0..left.len()).any(may_be_next)
}

fn history(calls: &[Call], model: ModelName) -> History {
    let names = if model == ModelName::Stack { ["pop", "push"] } else { ["dequeue", "enqueue"] };
    let number = |it: Option<u64>| it.map_or(String::new(), |it| it.to_string());
    let row = |it: &Call| {
        let value = number(it.element.filter(|_| it.adds || it.end.is_some()));
        format!(
            "{},{},{},{value},{},{}\n",
            it.process,
            names[usize::from(it.adds)],
            it.key,
            it.start,
            number(it.end)
        )
    };
    let table = format!("process,f,key,value,start,end\n{}", String::from_iter(calls.iter().map(row)));
    Reader::new(&Import::default()).read(table.as_bytes()).unwrap().imported.history.general()
}

fn in_order(calls: &[Call], model: ModelName) -> Valid {
    check_model(&with_process_order(history(calls, model)), &Options::new(model), &Budget::default()).valid
}

/// The verdicts without and with the order of processes.
fn judged(calls: &[Call], model: ModelName) -> [Valid; 2] {
    [
        check_model(&history(calls, model), &Options::new(model), &Budget::default()).valid,
        in_order(calls, model),
    ]
}

#[test]
fn agrees_with_a_twin_that_tries_every_order() {
    let (mut dice, mut hidden) = (Dice::new(1), 0);
    for model in [ModelName::FifoQueue, ModelName::Stack].into_iter().cycle().take(3000) {
        let calls = draw(&mut dice, model, (9, 4), true);
        let ([loose, strict], expected) = (judged(&calls, model), has_order(&calls, &Held::default(), model));
        assert_eq!(strict, if expected { Valid::Yes } else { Valid::No }, "{model:?}: {calls:?}");
        hidden += usize::from(loose == Valid::Yes && !expected);
    }
    assert!(hidden > 100, "only {hidden} violations need the order of processes");
}

#[test]
fn finds_the_order_of_a_long_history() {
    for (model, seed) in [ModelName::FifoQueue, ModelName::Stack].into_iter().cycle().zip(1..=6) {
        let calls = draw(&mut Dice::new(seed), model, (5_000, 8), false);
        assert_eq!(judged(&calls, model), [Valid::Yes; 2], "{model:?}, seed {seed}");
    }
}

#[test]
fn a_long_history_does_not_hide_swapped_elements() {
    for model in [ModelName::FifoQueue, ModelName::Stack] {
        let calls = draw(&mut Dice::new(1), model, (1_000, 8), false);
        let call = |process, adds, element| Call {
            process,
            key: 2,
            adds,
            element: Some(element),
            start: 900,
            end: Some(900),
        };
        let [first, second] = if model == ModelName::Stack { [1, 2] } else { [2, 1] };
        // Another process could have popped between the pushes.
        let last = u64::from(model != ModelName::Stack);
        let swapped =
            [call(0, true, 1), call(0, true, 2), call(last, false, first), call(last, false, second)];
        assert_ne!(in_order(&[&calls[..], &swapped].concat(), model), Valid::Yes, "{model:?}");
    }
}

#[test]
fn repeated_elements_excuse_no_order_in_a_long_history() {
    for model in [ModelName::FifoQueue, ModelName::Stack] {
        let mut calls = draw(&mut Dice::new(1), model, (1_000, 8), false);
        calls.iter_mut().for_each(|it| it.element = it.element.map(|element| element % 3));
        let taken = if model == ModelName::Stack { [1, 2] } else { [2, 1] };
        let elements = [1, 2, 1, 2].into_iter().zip([true; 4]).chain(taken.into_iter().zip([false; 2]));
        calls.extend(elements.map(|(element, adds)| Call {
            process: 0,
            key: 2,
            adds,
            element: Some(element),
            start: 900,
            end: Some(900),
        }));
        assert_ne!(in_order(&calls, model), Valid::Yes, "{model:?}");
    }
}
