//! The special algorithms for collections, counters and registers against the general search, on random histories of a real object
//! in which some answers are then changed.

use std::collections::BTreeMap;

use squall_history::{History, Value};

use super::build::{Did, history};
use super::collections::random_history;
use super::search::{random_shape, searched};
use crate::bench::Dice;
use crate::linear::choose::{self, Fast, Proof};
use crate::linear::elements::Patterns;
use crate::linear::problem::project;
use crate::linear::split::objects;
use crate::linear::sums::{Sums, in_steps, out_of_bounds};
use crate::linear::vanished::VANISHED;
use crate::linear::{Options, check_model, lost, priority, queue, stack, verify};
use crate::models::{Collection, Counter, Model, ModelName, Register, Rule};
use crate::{Budget, Certificate, Valid};

const COLLECTIONS: [(ModelName, Rule); 4] = [
    (ModelName::FifoQueue, Rule::Oldest),
    (ModelName::UnorderedQueue, Rule::Any),
    (ModelName::PriorityQueue, Rule::Least),
    (ModelName::Stack, Rule::Newest),
];

/// Clients of an object with one number. `play` does an operation with a unique number; it is a read if it has no argument.
fn of_number(dice: &mut Dice, play: impl Fn(&mut Dice, &mut i64, i64) -> Did) -> History {
    let n = 6 + dice.roll(14) as usize;
    let open = if dice.roll(2) == 0 { 8 } else { 0 };
    let shape = random_shape(dice, n, 4, open);
    let mut order = Vec::from_iter(0..n);
    order.sort_by_cached_key(|&i| {
        u64::from(shape[i].0) + dice.roll(u64::from(shape[i].1.min(shape[i].0 + 6) - shape[i].0))
    });
    let (mut held, mut did) = (0, vec![("read", Value::Nil, Value::Nil); n]);
    for i in order {
        let mut after = held;
        did[i] = play(dice, &mut after, i as i64 + 1);
        held = if shape[i].1 == u32::MAX && dice.roll(2) == 0 { held } else { after };
    }
    let reads = Vec::from_iter((0..n).filter(|&i| did[i].0 == "read"));
    if !reads.is_empty() && dice.roll(2) == 0 {
        let [wrong, other] = [(); 2].map(|()| reads[dice.roll(reads.len() as u64) as usize]);
        did[wrong].2 = Value::Int(did[other].2.as_int().unwrap_or(0) + dice.roll(3) as i64 - 1);
    }
    history(&shape, &did)
}

fn counter(dice: &mut Dice) -> History {
    let amounts: &[i64] = if dice.roll(3) == 0 { &[-2, 1, 3] } else { &[1] };
    of_number(dice, |dice, sum, _| match dice.roll(2) {
        0 => ("read", Value::Nil, Value::Int(*sum)),
        _ => {
            let amount = amounts[dice.roll(amounts.len() as u64) as usize];
            *sum += amount;
            ("add", amount.into(), Value::Nil)
        }
    })
}

fn register(dice: &mut Dice) -> History {
    let kinds = 2 + dice.roll(2);
    of_number(dice, |dice, held, new| match dice.roll(kinds) {
        0 => ("read", Value::Nil, Value::Int(*held)),
        1 => {
            *held = new;
            ("write", new.into(), Value::Nil)
        }
        _ => ("cas", Value::list([std::mem::replace(held, new).into(), new.into()]), Value::Nil),
    })
}

fn truth<M: Model>(model: &M, history: &History) -> bool {
    searched(model, &project(model, history, 0..history.len() as u32).unwrap())
}

/// How often each algorithm was right about a valid and an invalid history.
type Seen = BTreeMap<String, [u32; 2]>;

fn compare<M: Model>(model: &M, options: &Options, history: &History, fast: &Fast<M>, seen: &mut Seen) {
    let (is_valid, told) = (truth(model, history), || Vec::from_iter(history.ops()));
    let verdict = check_model(history, options, &Budget::default());
    assert_eq!(
        verdict.valid,
        if is_valid { Valid::Yes } else { Valid::No },
        "{:?} {:#?}",
        options.model,
        told()
    );
    let says = match fast {
        Fast::NotThisShape => return,
        Fast::Linearizable(..) => true,
        Fast::Broken(_) | Fast::Refuted(_) => false,
    };
    assert_eq!(says, is_valid, "{:?} {:#?}", options.model, told());
    seen.entry(options.model.as_str().to_owned()).or_default()[usize::from(!is_valid)] += 1;
}

/// The histories that only a count of lost elements convicts, and those of them that get a certificate.
#[derive(Debug, Default)]
struct Losses {
    all: u32,
    certified: u32,
}

/// Long histories get this certificate, so it is asked for directly.
fn certify_loss(history: &History, (name, rule): (ModelName, Rule), losses: &mut Losses) {
    let all = 0..history.len() as u32;
    let found = match rule {
        Rule::Oldest | Rule::Any => queue::judge(history, all.clone(), rule == Rule::Oldest),
        Rule::Least => priority::judge(history, all.clone()),
        Rule::Newest => stack::judge(history, all.clone()),
    };
    match found {
        Patterns::Broken(found) if found.shape == VANISHED => {
            let object = &objects(history, false).0[0];
            let proof = lost::refutation(history, (object, false), ("", rule), found.operations).proof;
            losses.all += 1;
            losses.certified += u32::from(matches!(proof, Proof::Other(Some(_))));
        }
        Patterns::Linearizable => {
            let is_take = |&i: &u32| {
                history.op(i as usize).input.is_nil() && history.op(i as usize).completed != u32::MAX
            };
            let takes = Vec::from_iter(all.filter(is_take));
            let body =
                serde_json::json!({"model": name.as_str(), "keyed": false, "key": null, "takes": takes});
            let lie = Certificate { kind: "nonlinearizable".to_owned(), body };
            assert!(verify::accept(history, &lie).is_err(), "{name:?} {:#?}", Vec::from_iter(history.ops()));
        }
        _ => {}
    }
}

fn agree(rounds: u32) {
    let (mut dice, mut seen, mut losses) = (Dice::new(68), Seen::new(), Losses::default());
    let object = |history: &History| objects(history, false).0.remove(0);
    for _ in 0..rounds {
        for (name, rule) in COLLECTIONS {
            let history = random_history(&mut dice, rule, true);
            let fast = choose::collection(&history, &object(&history), rule, false);
            compare(&Collection { rule }, &Options::new(name), &history, &fast, &mut seen);
            certify_loss(&history, (name, rule), &mut losses);
        }
        let (history, model) = (counter(&mut dice), Counter { initial: 0 });
        let problem = project(&model, &history, 0..history.len() as u32).unwrap();
        let fast = match in_steps(&problem, 0) {
            Sums::Order(_) => Fast::Linearizable("", None),
            Sums::NotThisShape if out_of_bounds(&problem, 0).is_none() => Fast::NotThisShape,
            // Short histories are left to the general search, so the algorithms are asked directly.
            _ => {
                assert!(!truth(&model, &history), "{:#?}", Vec::from_iter(history.ops()));
                seen.entry("counter".to_owned()).or_default()[1] += 1;
                Fast::NotThisShape
            }
        };
        compare(&model, &Options::new(ModelName::Counter), &history, &fast, &mut seen);
        let (history, model) =
            (register(&mut dice), Register { initial: 0.into(), nil_reads_unknown: false });
        let options = Options { initial: 0.into(), ..Options::new(ModelName::CasRegister) };
        compare(
            &model,
            &options,
            &history,
            &choose::register(&history, &object(&history), &model),
            &mut seen,
        );
    }
    println!("{seen:?} {losses:?}");
    assert!(seen.len() == 6 && seen.values().flatten().all(|&count| count > rounds / 50), "{seen:?}");
    assert!(losses.all > rounds / 50 && losses.certified * 10 > losses.all * 9, "{losses:?}");
}

#[test]
fn special_algorithms_agree_with_the_general_search() {
    agree(1500);
}

#[test]
#[ignore = "minutes: 100,000 histories of each model"]
fn special_algorithms_agree_with_the_general_search_on_100_000_histories_each() {
    agree(100_000);
}
