use std::collections::BTreeSet;

use squall_engine::generator::Context;

use super::*;
use crate::common::testing::{SETTING, ask, drawn, is_decided_by_its_seed};

fn workload() -> Watch {
    Watch { options: Options::default() }
}

fn told(process: u32, f: &str, answer: &str) -> Event {
    let value = serde_json::from_str(answer).unwrap();
    let (kind, time, f, key) = (EventKind::Ok, 1, f.into(), Value::Nil);
    Event { kind, process, time, intended: time, f, key, value, meta: None }
}

#[test]
fn some_watch_on_node_after_node_and_the_others_change_keys() {
    is_decided_by_its_seed(&workload());
    let (mut values, mut nodes, mut several) = (BTreeSet::new(), BTreeSet::new(), 0);
    for (worker, op) in drawn(&workload(), 200) {
        assert_eq!(op.read_only, worker < 2, "two of four workers watch");
        if op.read_only {
            nodes.extend(op.node);
            continue;
        }
        let writes = op.value.as_list().unwrap();
        several += usize::from(writes.len() > 1);
        let keys: BTreeSet<_> = writes.iter().map(|w| w.as_pair().unwrap().0).collect();
        assert_eq!(keys.len(), writes.len(), "a key once a change");
        let puts: Vec<_> = writes.iter().map(|w| w.as_pair().unwrap().1).filter(|v| !v.is_nil()).collect();
        assert!(writes.len() == 1 || !puts.is_empty(), "of several one shows where they are");
        puts.into_iter().for_each(|value| assert!(values.insert(value.clone()), "{value} was used before"));
    }
    assert!(nodes.len() == 3 && several > 50);
}

#[test]
fn a_watcher_goes_on_after_what_it_was_told_and_looks_back_now_and_then() {
    let mut traffic = workload().generator(&SETTING);
    ask(&mut *traffic, 0, 0).unwrap();
    traffic.update(&told(4, "watch", "[[[2,1,10],[5,1,11]],[[7]]]"));
    let from = |op: Operation| op.value.as_list().unwrap()[0].as_int().unwrap();
    let mut at = |event: &str, i: u64| {
        traffic.update(&told(4, "watch", event));
        from(ask(&mut *traffic, 0, i).unwrap())
    };
    assert_eq!(at("[[[2,1,10],[5,1,11]],[[7]]]", 1), 8);
    assert_eq!(at("[]", 2), 8, "nothing new");
    assert_eq!(at("[\"compacted\",20]", 3), 20, "the oldest that there is");
    // Only with a move, which needs another stream.
    assert!((1..10).all(|i| at("[[[50,1,11]]]", i) == 51));
    let back = (0..100).filter(|i| at("[[[50,1,11]]]", i * 10) < 51).count();
    assert!((5..40).contains(&back), "{back}");
}

#[test]
fn at_the_end_the_whole_log_is_read_on_every_node() {
    let setting = Setting { workers: 6, ..SETTING };
    let mut last = workload().finish(&setting).unwrap();
    let next = |last: &mut Box<dyn Generator>, worker: usize| {
        last.next(&mut Context::new(setting.seed, worker, 6, worker as u32, 9, 1))
    };
    assert_eq!(next(&mut last, 0), Next::Pending, "the end is not known yet");
    assert_eq!(next(&mut last, 5), Next::Done);
    for _ in 0..2 {
        // It is tried again until it is acknowledged.
        assert!(matches!(next(&mut last, 3), Next::Op(op, _) if &*op.f == "change"));
    }
    last.update(&told(9, "change", "9"));
    assert_eq!(next(&mut last, 3), Next::Done);
    for worker in 0..3 {
        let Next::Op(op, _) = next(&mut last, worker) else { panic!("worker {worker} watches") };
        assert_eq!(
            (op.node, op.value),
            (Some(worker), Value::list([1.into(), 500.into(), Value::Bool(false)]))
        );
    }
    last.update(&told(1, "watch", "[[[2,1,10]],[[9,1,11]]]"));
    assert_eq!(next(&mut last, 1), Next::Done);
    last.update(&told(2, "watch", "[[[2,1,10]]]"));
    assert!(matches!(next(&mut last, 2), Next::Op(op, _) if op.value.as_list().unwrap()[0] == 3.into()));
}

#[test]
fn options_that_make_no_sense_are_refused() {
    for bad in
        ["{\"keys\": 0}", "{\"wait\": \"0s\"}", "{\"look_back\": 2}", "{\"stay\": 0}", "{\"prefix\": 1}"]
    {
        assert!(Watch::build(&serde_json::from_str(bad).unwrap()).is_err(), "{bad}");
    }
}

#[test]
fn a_watcher_waits_for_a_future_revision_and_returns_with_its_next_move() {
    let options = Options { look_ahead: 0.5, look_back: 0.0, ..Options::default() };
    let mut traffic = Watch { options }.generator(&SETTING);
    let from = |op: Operation| op.value.as_list().unwrap()[0].as_int().unwrap();
    let mut ahead = 0;
    for stay in 0..40 {
        let first = from(ask(&mut *traffic, 0, stay * 10).unwrap());
        assert!(first == 1 || (11..=10_001).contains(&first), "{first}");
        if first > 1 {
            ahead += 1;
            traffic.update(&told(0, "watch", "[[[5]]]"));
            assert_eq!(from(ask(&mut *traffic, 0, stay * 10 + 1).unwrap()), first, "despite the bookmark");
        }
    }
    assert!((10..30).contains(&ahead), "{ahead}");
}

#[test]
fn only_watchers_stall() {
    let options = Options { stall: Duration::from_secs(1), ..Options::default() };
    let mut traffic = Watch { options }.generator(&SETTING);
    let mut longest = |worker: usize| {
        let due = |i| match traffic.next(&mut Context::new(SETTING.seed, worker, 4, worker as u32, i, 0)) {
            Next::Op(_, due) => due,
            other => panic!("{other:?}"),
        };
        Duration::from_nanos((0..50).map(due).max().unwrap())
    };
    assert!((800..1000).contains(&longest(0).as_millis()));
    assert_eq!(longest(3), Duration::ZERO);
}

#[test]
fn an_early_bookmark_does_not_make_previous_values_wrong() {
    let mut builder = squall_history::Builder::new(squall_history::Order::ByTime);
    // The first bookmark hides revision 3, which put 11. The second one is seen to come early.
    let ops = [
        ("change", "[[1,10]]", "2"),
        ("watch", "[2,500]", "[[[2,1,10]],[[3]]]"),
        ("change", "[[1,12]]", "4"),
        ("watch", "[4,500]", "[[[4]],[[4,1,12,11]]]"),
    ];
    for (process, (f, input, output)) in (0..).zip(ops) {
        for (kind, after, text) in [(EventKind::Invoke, 1, input), (EventKind::Ok, 2, output)] {
            let (time, value) = (u64::from(process) * 10 + after, serde_json::from_str(text).unwrap());
            let (f, key) = (f.into(), Value::Nil);
            let event = Event { kind, process, time, intended: time, f, key, value, meta: None };
            builder.push(event).unwrap();
        }
    }
    let history = builder.finish().unwrap();
    let kinds = |check: &dyn Check| -> Vec<String> {
        check.check(&history, &Budget::default()).anomalies.into_iter().map(|anomaly| anomaly.kind).collect()
    };
    assert!(kinds(&Told).contains(&"wrong-value-before".to_owned()), "{:?}", kinds(&Told));
    assert_eq!(kinds(&LateFirst), ["late"]);
}

#[test]
fn stays_are_drawn_up_to_their_limit() {
    let stays = |stay_max| -> BTreeSet<usize> {
        let watch = Watch { options: Options { stay: 2, stay_max, ..Options::default() } };
        let all = drawn(&watch, 2000);
        let nodes: Vec<_> = all.iter().filter(|(worker, _)| *worker == 0).map(|(_, op)| op.node).collect();
        // The end cuts the last one short.
        nodes.chunk_by(|a, b| a == b).rev().skip(1).map(<[_]>::len).collect()
    };
    assert_eq!(stays(None), [2].into());
    assert_eq!(stays(Some(9)), (2..=9).collect());
    assert!(Watch::build(&serde_json::json!({ "stay": 3, "stay_max": 2 })).is_err());
}
