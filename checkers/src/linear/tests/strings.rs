//! Strings with as many states as answers can tell apart, against plain strings.

use squall_history::{History, NEVER, Value};

use super::build::{Did, history};
use super::search::{random_shape, searched};
use crate::bench::Dice;
use crate::linear::chains::{self, Chains};
use crate::linear::problem::project;
use crate::linear::search::{Found, Task, search};
use crate::linear::spec::Interned;
use crate::linear::strings::Strings;
use crate::linear::verify::accept;
use crate::linear::{Options, check_model};
use crate::models::{Effect, KvAppend, Model, ModelName};
use crate::{Budget, Valid};

fn judged<M: Model>(model: &M, history: &History) -> bool {
    searched(model, &project(model, history, 0..history.len() as u32).unwrap())
}

#[test]
fn fewer_states_give_the_same_verdict() {
    let mut dice = Dice::new(3);
    let mut answers = [0, 0];
    for _ in 0..4000 {
        let n = 3 + dice.roll(6) as usize;
        let shape = random_shape(&mut dice, n, 4, 8);
        let did: Vec<Did> = (0..n)
            .map(|_| {
                let text = Value::str(["", "a", "b", "ab", "ba", "aa", "abab"][dice.roll(7) as usize]);
                match dice.roll(7) {
                    0 => ("put", text, Value::Nil),
                    1..4 => ("append", text, Value::Nil),
                    _ => ("get", Value::Nil, text),
                }
            })
            .collect();
        let history = history(&shape, &did);
        let plain = judged(&KvAppend, &history);
        assert_eq!(judged(&Strings::of(&history), &history), plain, "{did:?} {shape:?}");
        answers[usize::from(plain)] += 1;
    }
    assert!(answers.iter().all(|&n| n > 400), "{answers:?}");
}

#[test]
fn fifty_appends_at_a_time_whose_order_an_answer_tells_take_one_way() {
    let n = 50u32;
    let piece = |i: u32| format!("{i} ");
    let mut shape: Vec<(u32, u32)> = (0..n).map(|i| (i, 2 * n - i)).collect();
    let mut did: Vec<Did> = (0..n).map(|i| ("append", Value::str(piece(i)), Value::Nil)).collect();
    shape.push((3 * n, 3 * n + 1));
    did.push(("get", Value::Nil, Value::str((0..n).map(piece).collect::<String>())));
    let judge = |did: &[Did]| {
        let mut budget = Budget::default();
        budget.memory_bytes = 16 << 20;
        check_model(&history(&shape, did), &Options::new(ModelName::KvAppend), &budget).valid
    };
    assert_eq!(judge(&did), Valid::Yes);
    did[n as usize].2 = Value::str((1..n).map(piece).collect::<String>());
    assert_eq!(judge(&did), Valid::No, "one append is missing");
}

#[test]
fn the_past_of_a_string_is_left_out_where_few_answers_show_what_is_wrong() {
    let n = 40u32;
    let text = |i: u32| (0..i).map(|i| format!("{i} ")).collect::<String>();
    let mut did: Vec<Did> = (0..n).map(|i| ("append", Value::str(format!("{i} ")), Value::Nil)).collect();
    did.push(("get", Value::Nil, Value::str(text(n))));
    did.push(("get", Value::Nil, Value::str(text(n - 3))));
    let shape: Vec<(u32, u32)> = (0..n + 2).map(|i| (2 * i, 2 * i + 1)).collect();
    let history = history(&shape, &did);
    let verdict = check_model(&history, &Options::new(ModelName::KvAppend), &Budget::default());
    assert_eq!(verdict.anomalies[0].operations, [n, n + 1]);
    assert_eq!(accept(&history, &verdict.certificate.unwrap()), Ok(()));
}

#[test]
fn a_history_of_strings_without_its_past_is_judged_as_from_every_string() {
    let mut dice = Dice::new(5);
    let mut answers = [0, 0];
    let texts = ["", "a", "b", "ab", "ba", "aa", "abab"];
    // Longer ones than these only pieces of answers could follow.
    let mut starts: Vec<String> = vec!["c".to_owned()];
    for length in 0..=4u32 {
        starts.extend(
            (0..1u32 << length).map(|bits| {
                (0..length).map(|i| if bits >> i & 1 == 0 { 'a' } else { 'b' }).collect::<String>()
            }),
        );
    }
    for _ in 0..3000 {
        let n = 2 + dice.roll(4) as usize;
        let shape = random_shape(&mut dice, n, 4, 8);
        let did: Vec<Did> = (0..n)
            .map(|_| {
                let text = Value::str(texts[dice.roll(7) as usize]);
                match dice.roll(7) {
                    0 => ("put", text, Value::Nil),
                    1..3 => ("append", text, Value::Nil),
                    _ => ("get", Value::Nil, text),
                }
            })
            .collect();
        let here = history(&shape, &did);
        // Somebody put the string before all of this.
        let from = |start: &String| {
            let later = shape.iter().map(|&(from, to)| (from + 2, to.saturating_add(2)));
            let shape: Vec<(u32, u32)> = [(0, 1)].into_iter().chain(later).collect();
            let put = ("put", Value::from(start.as_str()), Value::Nil);
            judged(&KvAppend, &history(&shape, &[&[put], &did[..]].concat()))
        };
        let plain = starts.iter().any(from);
        let model = Strings::of(&here);
        let problem = project(&model, &here, 0..n as u32).unwrap();
        let effects: Vec<Effect> = problem.classes.iter().map(|op| model.effect(op)).collect();
        let mut spec = Interned::new(&model, &problem.classes);
        let anywhere = model.anywhere(&problem.classes.iter().collect::<Vec<_>>()).unwrap();
        let numbers: Vec<u32> = anywhere.into_iter().map(|state| spec.number(state)).collect();
        let task = Task { starts: Some(&numbers), ..Task::new(&problem.calls, &effects) };
        let fewer = search(spec.spec(), task, &Budget::default()).found == Found::Linearizable;
        assert_eq!(fewer, plain, "{did:?} {shape:?}");
        answers[usize::from(plain)] += 1;
    }
    assert!(answers.iter().all(|&n| n > 300), "{answers:?}");
}

/// A correct store, in which `unanswered` of 100 updates have no answer. Some texts are the end of others.
fn store(dice: &mut Dice, n: u32, unanswered: u64) -> (Vec<(u32, u32)>, Vec<Did>) {
    let (mut shape, mut did, mut held) = (Vec::new(), Vec::new(), String::new());
    for i in 0..n {
        // Multiples of `n` apart, so that no two events have one rank.
        let (invoked, completed) = ((i + 4 - dice.roll(4) as u32) * 2, (i + 4 + dice.roll(4) as u32) * 2 + 1);
        let (f, text) = (["put", "append", "append", "get", "get"][dice.roll(5) as usize], format!("{i} "));
        let is_lost = f != "get" && dice.roll(100) < unanswered;
        shape.push((invoked * n + i, if is_lost { NEVER } else { completed * n + i }));
        match f {
            _ if is_lost && dice.roll(2) == 0 => {}
            "put" => held.clone_from(&text),
            "append" => held.push_str(&text),
            _ => {}
        }
        did.push(if f == "get" {
            (f, Value::Nil, Value::str(&held))
        } else {
            (f, Value::str(text), Value::Nil)
        });
    }
    (shape, did)
}

/// Changes one answer into a nearby one, a part of one, or two of them together.
fn spoil(dice: &mut Dice, did: &mut [Did]) {
    let gets = Vec::from_iter((0..did.len()).filter(|&i| did[i].0 == "get"));
    let Some(&at) = gets.get(dice.roll(gets.len().max(1) as u64) as usize) else { return };
    let near = &did[(at + dice.roll(12) as usize).saturating_sub(8).min(did.len() - 1)];
    let (own, other) = (did[at].2.as_str().unwrap(), near.1.as_str().or(near.2.as_str()).unwrap());
    let cut = dice.roll(own.len() as u64 + 1) as usize;
    did[at].2 = Value::str(match dice.roll(6) {
        0 => own[..cut].to_owned(),
        1 => own[cut..].to_owned(),
        2 => [own, other].concat(),
        _ => other.to_owned(),
    });
}

#[test]
fn chains_agree_with_the_general_search_and_their_proofs_are_accepted() {
    let mut dice = Dice::new(8);
    let mut answers = [0, 0];
    for round in 0..4000 {
        let n = if round % 8 == 0 { 40 } else { 3 + dice.roll(12) as u32 };
        let (shape, mut did) = store(&mut dice, n, if n == 40 { 10 } else { 25 });
        spoil(&mut dice, &mut did);
        let history = history(&shape, &did);
        let plain = judged(&Strings::of(&history), &history);
        let found = chains::judge(&history, 0..n);
        assert_ne!(found, Chains::NotThisShape);
        assert_eq!(matches!(found, Chains::Linearizable(_)), plain, "{did:?} {shape:?}");
        if let Chains::Broken { all, .. } = found {
            let model = Strings::of(&history);
            assert!(
                !searched(&model, &project(&model, &history, all.into_iter()).unwrap()),
                "{did:?} {shape:?}"
            );
        }
        let options = Options { certificate: true, ..Options::new(ModelName::KvAppend) };
        let verdict = check_model(&history, &options, &Budget::default());
        assert_eq!(verdict.valid, if plain { Valid::Yes } else { Valid::No }, "{did:?} {shape:?}");
        assert_eq!(accept(&history, &verdict.certificate.unwrap()), Ok(()), "{did:?} {shape:?}");
        answers[usize::from(plain)] += 1;
    }
    assert!(answers.iter().all(|&n| n > 800), "{answers:?}");
}

#[test]
fn thousands_of_unanswered_appends_to_one_key_need_no_search() {
    let (shape, mut did) = store(&mut Dice::new(2), 20_000, 20);
    let judge = |did: &[Did]| {
        let mut budget = Budget::default();
        budget.memory_bytes = 4 << 20;
        check_model(&history(&shape, did), &Options::new(ModelName::KvAppend), &budget)
    };
    assert_eq!(judge(&did).valid, Valid::Yes);
    let get = |from: usize| (from..).find(|&i| did[i].0 == "get").unwrap();
    let (early, late) = (get(10_000), get(19_000));
    did[late].2 = did[early].2.clone();
    let verdict = judge(&did);
    assert_eq!(verdict.anomalies[0].signature, "linearizable/nonlinearizable/kv-append/get");
    assert!(verdict.anomalies[0].operations.len() <= 24, "{verdict:?}");
}

#[test]
fn an_append_that_is_lost_among_many_is_named_and_certified() {
    let text = |n: u32| format!("x{n};");
    let line = |at: u32, f: &str, value: String| {
        format!("{{\"f\":\"{f}\",\"value\":\"{value}\",\"start\":{},\"end\":{}}}\n", 2 * at, 2 * at + 1)
    };
    let all = String::from_iter((0..300).map(|n| line(n, "append", text(n))))
        + &line(300, "get", (0..300).filter(|&n| n != 120).map(text).collect());
    let history = squall_history::import::read(all.as_bytes(), &Default::default()).unwrap().history;
    let verdict = check_model(&history, &Options::new(ModelName::KvAppend), &Budget::default());
    assert_eq!(verdict.anomalies[0].operations, [0, 120, 300]);
    assert_eq!(accept(&history, &verdict.certificate.unwrap()), Ok(()));
}
