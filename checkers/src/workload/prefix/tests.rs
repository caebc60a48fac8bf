use serde_json::json;
use squall_history::{Builder, Event, EventKind, Fault, FaultPhase, History, Note, Order, Value};

use super::Prefix;
use crate::txn::random::Random;
use crate::{Budget, Check, Valid};

#[derive(Clone, Copy, Debug)]
struct Call {
    writes: bool,
    key: usize,
    /// 0 is nil.
    value: i64,
    start: u64,
    end: u64,
    outcome: EventKind,
}

#[derive(Clone, Debug, Default)]
struct Case {
    calls: Vec<Call>,
    crashes: Vec<u64>,
    /// Those of them that keep the files.
    kills: Vec<u64>,
    within: Option<u64>,
    paused: Option<(u64, u64)>,
    /// How long the store is down before each crash is noted.
    down: u64,
    /// Whether each crash hits another node.
    apart: bool,
}

impl Case {
    fn history(&self) -> History {
        let mut events = Vec::new();
        for (process, call) in (0..).zip(&self.calls) {
            let value = if call.value == 0 { Value::Nil } else { Value::Int(call.value) };
            let argument = if call.writes { value.clone() } else { Value::Nil };
            for (kind, time, value) in
                [(EventKind::Invoke, call.start, argument), (call.outcome, call.end, value)]
            {
                let (f, key) = (if call.writes { "write" } else { "read" }.into(), (call.key as i64).into());
                events.push(Event { kind, process, time, intended: time, f, key, value, meta: None });
            }
        }
        let mut builder = Builder::new(Order::ByTime);
        events.into_iter().for_each(|event| builder.push(event).unwrap());
        let mut history = builder.finish().unwrap();
        for &time in &self.crashes {
            let cuts = self.crashes.iter().filter(|at| **at <= time && !self.kills.contains(at)).count();
            let data = [
                ("within_nanos", json!(self.within)),
                ("down_since_nanos", json!(time - self.down)),
                ("power_losses", json!(cuts)),
            ];
            let data = data.map(|(key, value)| (key.to_owned(), value)).into();
            let node = self.apart.then(|| format!("n{time}"));
            history.notes.push(Note { time, kind: Prefix::CRASH.into(), node, data, ..Note::default() });
        }
        for (time, phase) in
            self.paused.iter().flat_map(|it| [(it.0, FaultPhase::Begin), (it.1, FaultPhase::End)])
        {
            let fault = json!({"time": time, "phase": phase, "id": 1, "kind": "pause", "nodes": [], "description": ""});
            history.faults.push(serde_json::from_value::<Fault>(fault).unwrap());
        }
        history
    }

    fn kinds(&self) -> Vec<String> {
        Prefix.check(&self.history(), &Budget::default()).anomalies.into_iter().map(|it| it.kind).collect()
    }
}

/// The twin by definition: a store that goes through every tick, and may do anything there that the promise allows.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Store {
    now: u64,
    values: [i64; 2],
    on_disk: [i64; 2],
    /// When the disk was last brought up to date.
    flushed: u64,
    /// The same for what outlives a kill.
    in_files: [i64; 2],
    written: u64,
    done: u32,
}

fn is_possible(case: &Case) -> bool {
    let alone = |at: &u64| is_possible_if_each_crash_hits(&Case { crashes: vec![*at], ..case.clone() });
    is_possible_if_each_crash_hits(case) || case.apart && case.crashes.iter().any(alone)
}

fn is_possible_if_each_crash_hits(case: &Case) -> bool {
    let is_answered = |call: &Call| {
        call.outcome == EventKind::Ok && !case.crashes.iter().any(|at| (call.start..=call.end).contains(at))
    };
    let is_calm =
        |from: u64, to: u64| from == to || case.paused.is_none_or(|(begin, end)| end <= from || to <= begin);
    let mut open = vec![Store {
        now: 0,
        values: [0; 2],
        on_disk: [0; 2],
        flushed: 0,
        in_files: [0; 2],
        written: 0,
        done: 0,
    }];
    let mut seen = std::collections::HashSet::new();
    while let Some(store) = open.pop() {
        let is_left = |at: usize| store.done >> at & 1 == 0;
        let waiting = || case.calls.iter().enumerate().filter(|(at, call)| is_left(*at) && is_answered(call));
        if waiting().count() == 0 {
            return true;
        } else if waiting().any(|(_, call)| call.end < store.now) || !seen.insert(store.clone()) {
            continue;
        }
        open.push(Store { on_disk: store.values, flushed: store.now, ..store.clone() });
        let next_crash = case.crashes.iter().find(|at| **at >= store.now);
        let is_kill = next_crash.is_some_and(|at| case.kills.contains(at));
        open.extend(is_kill.then(|| Store { in_files: store.values, written: store.now, ..store.clone() }));
        for (at, call) in
            case.calls.iter().enumerate().filter(|(at, call)| is_left(*at) && call.start <= store.now)
        {
            let mut next = Store { done: store.done | 1 << at, ..store.clone() };
            next.values[call.key] = call.value;
            if call.writes && call.outcome != EventKind::Fail || next.values == store.values {
                open.push(next);
            }
        }
        let was_up = |tick: u64| {
            let is_later = |call: &Call| call.writes && call.outcome == EventKind::Ok && tick <= call.start;
            tick + case.down <= store.now || case.calls.iter().any(|it| is_later(it) && it.end < store.now)
        };
        let is_overdue = |since: u64| {
            case.within.is_some_and(|within| {
                (since + 1..=store.now).any(|from| was_up(from + within) && is_calm(from, from + within))
            })
        };
        if !case.crashes.contains(&store.now) {
            open.push(Store { now: store.now + 1, ..store });
        } else if !(is_overdue(store.flushed) || is_kill && is_overdue(store.written)) {
            let (now, values) = (store.now, if is_kill { store.in_files } else { store.on_disk });
            open.push(Store { now: now + 1, values, in_files: values, flushed: now, written: now, ..store });
        }
    }
    false
}

fn draw(random: &mut Random) -> Case {
    let mut case = Case { within: [None, Some(0), Some(6)][random.below(3) as usize], ..Case::default() };
    case.crashes = [12, 22].into_iter().filter(|_| random.below(4) > 0).collect();
    case.paused = (random.below(4) == 0).then(|| (random.below(10), 10 + random.below(10)));
    case.down = random.below(2) * random.below(6);
    case.apart = random.below(3) == 0;
    if !case.apart && random.below(3) == 0 {
        case.crashes = [8, 12, 17, 22].into_iter().filter(|_| random.below(3) > 0).collect();
        case.kills = case.crashes.iter().copied().filter(|at| random.below(26) > *at).collect();
    }
    let mut starts: Vec<u64> = (0..4 + random.below(6)).map(|_| 1 + random.below(30)).collect();
    starts.sort_unstable();
    for (number, start) in (1..).zip(starts) {
        let (writes, key) = (random.below(30) > start, random.below(2) as usize);
        let written = case.calls.iter().filter(|call| call.writes && call.key == key);
        let values: Vec<i64> = [0].into_iter().chain(written.map(|call| call.value)).collect();
        let back = random.below(values.len() as u64).min(random.below(3)) as usize;
        let value =
            if writes { number } else { values[values.len() - 1 - back] + i64::from(random.below(40) == 0) };
        let outcome =
            *[EventKind::Info, EventKind::Fail].get(random.below(12) as usize).unwrap_or(&EventKind::Ok);
        let end = start + random.below(3) * random.below(4);
        case.calls.push(Call { writes, key, value, start, end, outcome });
    }
    case
}

#[test]
fn random_histories_get_the_verdict_of_the_definition() {
    let rounds = std::env::var("SQUALL_HISTORIES").map_or(6000, |text| text.parse().unwrap());
    let (mut random, mut kinds) = (Random::new(7), std::collections::BTreeMap::new());
    for _ in 0..rounds {
        let case = draw(&mut random);
        let verdict = Prefix.check(&case.history(), &Budget::default());
        assert_eq!(verdict.valid != Valid::No, is_possible(&case), "{case:#?}\n{verdict:?}");
        *kinds.entry(verdict.anomalies.first().map(|it| it.kind.clone())).or_insert(0) += 1;
    }
    assert!(kinds.len() == 6 && kinds.values().all(|count| *count >= 3), "{kinds:?}");
}

#[test]
fn a_tail_may_be_lost_but_no_hole_and_nothing_old() {
    let call = |writes, key, value, start| Call {
        writes,
        key,
        value,
        start,
        end: start + 1,
        outcome: EventKind::Ok,
    };
    let after = |first, second, within| Case {
        calls: vec![
            call(true, 0, 1, 10),
            call(true, 1, 2, 20),
            call(false, 0, first, 40),
            call(false, 1, second, 40),
        ],
        crashes: vec![30],
        within,
        ..Case::default()
    };
    for (first, second) in [(0, 0), (1, 0), (1, 2)] {
        assert_eq!(after(first, second, None).kinds(), [""; 0]);
    }
    assert_eq!(after(0, 2, None).kinds(), ["not-a-prefix"]);
    assert_eq!(after(1, 0, Some(15)).kinds(), [""; 0]);
    assert_eq!(after(0, 0, Some(15)).kinds(), ["lost"]);
    assert_eq!(Case { paused: Some((15, 28)), ..after(0, 0, Some(15)) }.kinds(), [""; 0]);
    let verdict = |case: Case| Prefix.check(&case.history(), &Budget::default());
    assert_eq!(
        [after(0, 0, None), after(1, 0, None)].map(|it| verdict(it).valid),
        [Valid::Unknown, Valid::Yes]
    );
    assert_eq!(
        [None, Some(15), Some(35)].map(|within| verdict(after(1, 2, within)).warnings.len()),
        [0, 0, 1]
    );
    for (kind, warnings) in [("pause", 0), ("kill", 1)] {
        let mut history = Case { paused: Some((27, 29)), ..after(1, 2, Some(15)) }.history();
        history.faults.iter_mut().for_each(|fault| fault.kind = kind.into());
        assert_eq!(Prefix.check(&history, &Budget::default()).warnings.len(), warnings, "{kind}");
    }
    let kill_and =
        |kills: &[u64]| Case { crashes: vec![30, 32], kills: kills.into(), ..after(1, 2, Some(15)) };
    assert_eq!([&[30, 32][..], &[30]].map(|kills| verdict(kill_and(kills)).warnings.len()), [0, 1]);
    assert_eq!(Case { crashes: Vec::new(), ..after(1, 0, None) }.kinds(), ["stale-read"]);
}

#[test]
fn a_write_does_not_age_while_its_store_is_down() {
    let call =
        |writes, value, start| Call { writes, key: 0, value, start, end: start + 1, outcome: EventKind::Ok };
    let case = Case {
        calls: vec![call(true, 1, 10), call(false, 0, 110)],
        crashes: vec![100],
        within: Some(20),
        ..Case::default()
    };
    assert_eq!(Case { down: 10, ..case.clone() }.kinds(), ["lost"]);
    assert_eq!(Case { down: 85, ..case.clone() }.kinds(), [""; 0]);
    // An older log has only exits. The one at 5 precedes an answer, so it is that of an earlier crash.
    for (exit, is_lost) in [(15, false), (90, true), (5, true)] {
        let mut history = case.history();
        history.notes[0].data.remove("down_since_nanos");
        history.notes.insert(0, Note { time: exit, kind: "exit".into(), ..Note::default() });
        let anomalies = Prefix.check(&history, &Budget::default()).anomalies;
        assert_eq!(anomalies.iter().any(|it| it.kind == "lost"), is_lost, "{exit}");
    }
}

#[test]
fn the_crash_of_another_node_makes_nothing_durable() {
    let call =
        |writes, value, start| Call { writes, key: 0, value, start, end: start + 1, outcome: EventKind::Ok };
    let calls = vec![call(true, 1, 10), call(true, 2, 20), call(false, 2, 40), call(false, 1, 60)];
    let case = Case { calls, crashes: vec![30, 50], ..Case::default() };
    assert_eq!(case.kinds(), ["changed-after-crash"]);
    assert_eq!(Case { apart: true, ..case }.kinds(), [""; 0]);
}

#[test]
fn a_kill_makes_nothing_durable() {
    let call =
        |writes, value, start| Call { writes, key: 0, value, start, end: start + 1, outcome: EventKind::Ok };
    let calls = vec![call(true, 1, 10), call(true, 2, 20), call(false, 2, 40), call(false, 1, 60)];
    let kinds = |kills: &[u64], within| {
        Case { calls: calls.clone(), crashes: vec![30, 50], kills: kills.to_vec(), within, ..Case::default() }
            .kinds()
    };
    assert_eq!([kinds(&[30], None), kinds(&[30], Some(25))], [[""; 0]; 2]);
    for (kills, within) in [(&[30][..], Some(15)), (&[30, 50], None), (&[50], None)] {
        assert_eq!(kinds(kills, within), ["changed-after-crash"], "{kills:?}");
    }
}
