use std::collections::BTreeMap;

use squall_history::EventKind::{self, Info, Invoke, Ok};

use super::*;
use crate::consistency::model;
use crate::txn::any::Transactions;
use crate::txn::brute::{Follow, Transaction as Txn, choices, plain as definitions, serializable};
use crate::txn::causal::brute::{self, Sees};
use crate::txn::decide::{Answer, ModelDecider};
use crate::txn::r#gen::{Recorder, registers, wild};
use crate::txn::random::Random;
use crate::txn::strongest::Reading;
use crate::txn::verify::verify;

fn verdict(h: &History, name: &str) -> Verdict {
    Causal { model: model(name).unwrap(), initial: Value::Nil }.check(h, &Budget::default())
}

/// Whether a transaction read something else than it had written.
fn definitions_forget(all: &[Txn<'_>]) -> bool {
    use crate::txn::micro::Micro;
    all.iter().any(|t| {
        let mut own = BTreeMap::new();
        t.micros.iter().any(|m| match m {
            Micro::Write(key, value) => {
                own.insert(*key, *value);
                false
            }
            Micro::Read(key, value) => t.txn.committed() && own.get(key).is_some_and(|mine| mine != value),
            Micro::Append(..) => false,
        })
    })
}

fn compare(h: &History, met: &mut BTreeMap<(&'static str, bool), u32>, what: &str) {
    let all = definitions(h);
    if all.len() > 6 || !all.iter().any(|t| t.txn.committed()) {
        return;
    }
    let some = |holds: &dyn Fn(&[&Txn<'_>]) -> bool| choices(&all).any(|chosen| holds(&chosen));
    let sequential = serializable(&all, Follow::Process);
    let truths = [
        ("read-committed", some(&brute::read_committed)),
        ("read-atomic", some(&|t| brute::axiom(t, Sees::AllReads, false))),
        ("strong-session-read-committed", some(&|t| brute::axiom(t, Sees::EarlierReads, true))),
        ("strong-session-read-atomic", some(&|t| brute::axiom(t, Sees::AllReadsAndSession, true))),
        ("weak-causal", some(&brute::weak_causal)),
        ("causal", some(&brute::convergent)),
        ("causal-memory", some(&brute::memory)),
        ("pram", some(&brute::pram)),
    ];
    // These two do not ask that a transaction sees its own writes; the definitions here do.
    let forgetful = definitions_forget(&all);
    for (name, truth) in truths {
        if forgetful && name.ends_with("read-committed") {
            continue;
        }
        assert!(truth || !sequential, "sequential implies {name}");
        let says = verdict(h, name);
        *met.entry((name, truth)).or_default() += 1;
        let ops: Vec<_> = h.ops().collect();
        assert_eq!(says.valid == Valid::Yes, truth, "{what}: {name}\n{ops:#?}\n{says:#?}");
        let (asked, budget) = (ModelDecider::new(h, &Value::Nil, true, ""), Budget::default());
        if let Some(Answer::Holds(proof)) = asked.by_total_order(model(name).unwrap(), &budget) {
            assert!(
                truth && proof.is_some_and(|proof| verify(h, &proof).is_ok()),
                "{what}: {name}\n{ops:#?}"
            );
        } else if asked.prepared.bad_reads("").is_empty() && asked.prepared.plain.open.is_none() {
            let is_exact = !["weak-causal", "causal-memory", "pram"].contains(&name);
            assert!(!(truth && is_exact), "{what}: {name}\n{ops:#?}");
        }
        let prepared = prepare(h, &Value::Nil);
        // Only long histories are checked in this way, so it is called directly.
        if name.ends_with("causal") && prepared.order.is_some() && prepared.bad_reads("").is_empty() {
            let found = prepared.by_corrections("", name == "causal", &Budget::default()).unwrap();
            let holds = found.map(|found| found.is_empty());
            assert!(holds == Some(truth) || holds.is_none() && name != "causal", "{what}: {name}\n{ops:#?}");
        }
    }
    for (i, j) in [(1, 0), (2, 0), (3, 1), (3, 2), (5, 3), (5, 4), (6, 4), (6, 7)] {
        assert!(!truths[i].1 || truths[j].1, "{what}: {} implies {}", truths[i].0, truths[j].0);
    }
}

#[test]
fn definitions_decide_single_operations() {
    let mut random = Random::new(21);
    let mut met = BTreeMap::new();
    for round in 0..15_000 {
        let h = registers(&mut random, 6, 3, 2);
        compare(&h, &mut met, &format!("round {round}"));
    }
    assert!(met.len() == 14 && met.values().all(|&n| n > 300), "{met:?}");
}

#[test]
fn definitions_decide_transactions() {
    let mut random = Random::new(22);
    let mut met = BTreeMap::new();
    for round in 0..8_000 {
        let h = wild(&mut random, false, 4);
        compare(&h, &mut met, &format!("round {round}"));
    }
    assert!(met.len() == 16 && met.values().all(|&n| n > 100), "{met:?}");
}

/// Single operations, each by a process, completed at once: `w x 1`, `r x 1`, `r x nil`.
fn ops(lines: &[(u32, &str)]) -> History {
    let mut recorder = Recorder::default();
    for (process, line) in lines {
        let words: Vec<&str> = line.split(' ').collect();
        let value = words[2].parse::<i64>().map_or(Value::Nil, Value::Int);
        let op = Value::list([Value::list([Value::str(words[0]), Value::str(words[1]), value])]);
        recorder.push(Invoke, *process, "txn", op.clone());
        recorder.push(Ok, *process, "txn", op);
    }
    recorder.finish()
}

fn holds(h: &History) -> Vec<&'static str> {
    ["weak-causal", "causal", "causal-memory", "pram"]
        .into_iter()
        .filter(|name| verdict(h, name).valid == Valid::Yes)
        .collect()
}

#[test]
fn known_examples_tell_the_models_apart() {
    // Bouajjani et al., figure 3: (a) CM but not CCv, (b) CCv but not CM.
    let a = ops(&[(0, "w x 1"), (1, "w x 2"), (0, "r x 2"), (1, "r x 1")]);
    assert_eq!(holds(&a), ["weak-causal", "causal-memory", "pram"]);
    let b = ops(&[
        (0, "w z 1"),
        (0, "w x 1"),
        (0, "w y 1"),
        (1, "w x 2"),
        (1, "r z nil"),
        (1, "r y 1"),
        (1, "r x 2"),
    ]);
    assert_eq!(holds(&b), ["weak-causal", "causal"]);
    // The write of `a` is seen without the write of `q` that it depends on.
    let c = ops(&[(0, "w q 1"), (1, "r q 1"), (1, "w a 1"), (2, "r a 1"), (2, "r q nil")]);
    assert_eq!(holds(&c), ["pram"]);
    assert_eq!(verdict(&c, "weak-causal").anomalies[0].kind, "WriteCOInitRead");
    // A process does not see its own write.
    let d = ops(&[(0, "w x 1"), (0, "r x nil")]);
    assert_eq!(holds(&d), [""; 0]);
    assert_eq!(verdict(&d, "pram").anomalies[0].kind, "pram-violation");
    // Two processes each read what the other wrote later.
    let e = ops(&[(0, "r x 1"), (1, "r y 1"), (0, "w y 1"), (1, "w x 1")]);
    assert_eq!(verdict(&e, "causal").anomalies[0].kind, "CyclicCO");
    let f = ops(&[(0, "w x 1"), (0, "w x 2"), (1, "r x 2"), (1, "r x 1")]);
    assert_eq!(verdict(&f, "weak-causal").anomalies[0].kind, "WriteCORead");
    assert_eq!(
        verdict(&f, "weak-causal").anomalies[0].explanation,
        "#0 comes before #1 because process 0 ran #0 before #1. Yet #1 comes before #0 because #3 read 1 from \
         key \"x\", which #0 wrote, although it depends on #1, which wrote 2. So each comes before itself: a cycle."
    );
    assert_eq!(verdict(&ops(&[(0, "r x 7")]), "weak-causal").anomalies[0].kind, "ThinAirRead");
}

#[test]
fn each_session_guarantee_is_told_from_the_others() {
    use crate::txn::causal::sessions::{Guarantees, session_guarantees};
    let broken = |h: &History| -> Vec<&str> {
        let prepared = prepare(h, &Value::Nil);
        [
            "read-your-writes",
            "monotonic-reads",
            "monotonic-writes",
            "writes-follow-reads",
            "session-guarantees",
        ]
        .into_iter()
        .filter(|name| {
            let wanted = Guarantees::of(name).unwrap();
            !session_guarantees(&prepared, "test", wanted, &Budget::default()).unwrap().is_empty()
        })
        .collect()
    };
    // An own write is not seen.
    assert_eq!(broken(&ops(&[(0, "w x 1"), (0, "r x nil")])), ["read-your-writes", "session-guarantees"]);
    // What was seen vanishes.
    let h = ops(&[(0, "w x 1"), (1, "r x 1"), (1, "r x nil")]);
    assert_eq!(broken(&h), ["monotonic-reads", "session-guarantees"]);
    // Two writes of a process are seen in the wrong order, without anything vanishing.
    let h = ops(&[(0, "w x 1"), (0, "w y 1"), (1, "r y 1"), (1, "r x nil")]);
    assert_eq!(broken(&h), ["session-guarantees"]);
    let h = ops(&[(0, "w x 1"), (0, "w x 2"), (1, "r x 2"), (1, "r x 1")]);
    assert_eq!(broken(&h), ["session-guarantees"]);
    // The write of `a` is seen without the write of `q` that it depends on.
    let h = ops(&[(0, "w q 1"), (1, "r q 1"), (1, "w a 1"), (2, "r a 1"), (2, "r q nil")]);
    assert_eq!(broken(&h), ["session-guarantees"]);
    // With the reads in one transaction, the individual guarantee is violated too.
    let together = |first: &[(u32, &str)], last: &str| {
        let mut recorder = Recorder::default();
        let mut push = |process: u32, txn: Value| {
            recorder.push(Invoke, process, "txn", txn.clone());
            recorder.push(Ok, process, "txn", txn);
        };
        for &(process, txn) in first {
            push(process, serde_json::from_str(txn).unwrap());
        }
        push(9, serde_json::from_str(last).unwrap());
        recorder.finish()
    };
    let h = together(&[(0, r#"[["w","x",1]]"#), (0, r#"[["w","y",1]]"#)], r#"[["r","y",1],["r","x",null]]"#);
    assert_eq!(broken(&h), ["monotonic-writes", "session-guarantees"]);
    let h = together(
        &[(0, r#"[["w","x",1]]"#), (1, r#"[["r","x",1]]"#), (1, r#"[["w","y",1]]"#)],
        r#"[["r","y",1],["r","x",null]]"#,
    );
    assert_eq!(broken(&h), ["writes-follow-reads", "session-guarantees"]);
    // A process may disagree with another one for ever, but not with itself.
    let h = ops(&[(0, "w x 1"), (1, "w x 2"), (2, "r x 1"), (2, "r x 2"), (3, "r x 2"), (3, "r x 1")]);
    assert_eq!(broken(&h), [""; 0]);
    let h = ops(&[(0, "w x 1"), (1, "w x 2"), (2, "r x 1"), (2, "r x 2"), (2, "r x 1")]);
    assert_eq!(broken(&h), ["monotonic-reads", "session-guarantees"]);
}

#[test]
fn what_was_never_answered_may_come_after_what_its_process_did_next() {
    let models = [
        "read-your-writes",
        "session-guarantees",
        "pram",
        "causal-memory",
        "weak-causal",
        "strong-session-read-atomic",
        "causal",
        "strong-session-snapshot-isolation",
        "sequential",
    ];
    let steps = [
        [r#"[["w","x",1]]"#, r#"[["r","x",1]]"#, r#"[["r","x",null]]"#],
        [r#"[["append","x",1]]"#, r#"[["r","x",[1]]]"#, r#"[["r","x",[]]]"#],
    ];
    for [write, seen, missed] in steps {
        for end in [Ok, Info] {
            let mut recorder = Recorder::default();
            let events = [(0, Invoke, write), (0, end, write), (1, Invoke, seen), (1, Ok, seen)];
            for (process, kind, value) in events.into_iter().chain([(0, Invoke, missed), (0, Ok, missed)]) {
                recorder.push(kind, process, "txn", serde_json::from_str(value).unwrap());
            }
            let h = recorder.finish();
            for name in models {
                let reading = Reading { initial: Value::Nil, realtime: true };
                let says = Transactions { model: model(name), reading }.check(&h, &Budget::default());
                // Session models are not defined for lists, so `unknown` is acceptable for appends.
                let right = match end {
                    Ok => says.valid == Valid::No || name == "weak-causal",
                    _ => {
                        says.valid == Valid::Yes || (says.valid == Valid::Unknown && write.contains("append"))
                    }
                };
                assert!(right, "{name} {end:?} {write}: {says:#?}");
                if let Some(proof) = &says.certificate {
                    assert_eq!(verify(&h, proof), Result::Ok(()), "{name}: {proof:?}");
                }
            }
        }
    }
}

#[test]
fn what_was_never_answered_comes_after_what_its_process_did_before() {
    let says = |steps: &[(u32, EventKind, &str)], name: &str| {
        let mut recorder = Recorder::default();
        for &(process, end, value) in steps {
            let value: Value = serde_json::from_str(value).unwrap();
            recorder.push(Invoke, process, "txn", value.clone());
            recorder.push(end, process, "txn", value);
        }
        let (h, reading) = (recorder.finish(), Reading { initial: Value::Nil, realtime: true });
        let says = Transactions { model: model(name), reading }.check(&h, &Budget::default());
        if let Some(proof) = &says.certificate {
            assert_eq!(verify(&h, proof), Result::Ok(()), "{name}: {proof:?}");
        }
        says.valid
    };
    let begun = [
        (0, Ok, r#"[["w","x",1]]"#),
        (0, Info, r#"[["w","y",1]]"#),
        (0, Ok, r#"[["r","y",null]]"#),
        (1, Ok, r#"[["r","y",1]]"#),
    ];
    let (new, old) = ((1, Ok, r#"[["r","x",1]]"#), (1, Ok, r#"[["r","x",null]]"#));
    for name in ["pram", "causal-memory", "causal", "weak-causal", "session-guarantees"] {
        assert_eq!(says(&[&begun[..], &[new]].concat(), name), Valid::Yes, "{name}");
        assert_eq!(says(&[&begun[..], &[old]].concat(), name), Valid::No, "{name}");
    }
    for name in ["read-your-writes", "monotonic-reads", "monotonic-writes", "strong-session-read-atomic"] {
        assert_eq!(says(&[&begun[..], &[old]].concat(), name), Valid::Yes, "{name}");
    }
}
