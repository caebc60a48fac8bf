//! Logs that were joined, coarse clocks, mixed units and missing processes.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::Store::{Lock, Queue};
use super::{asks, each, judges, lines, take, twins};

/// The events of one process after those of the other, with their times in this field.
fn joined(field: &str) -> impl Fn(Vec<Json>) -> Vec<Json> {
    move |mut records| {
        records.sort_by_key(|it| it["process"].as_u64());
        let event = |it: &Json, (kind, value, time): (&str, &str, &str)| json!({"type": kind, "process": it["process"], "f": it["f"], "value": it[value], field: it[time]});
        records
            .iter()
            .flat_map(|it| {
                [("invoke", "input", "start"), ("ok", "output", "end")].map(|parts| event(it, parts))
            })
            .collect()
    }
}

fn divide(record: &mut Json, field: &str, by: i64) {
    record[field] = json!(record[field].as_i64().unwrap() / by);
}

#[test]
fn joined_logs_are_not_taken_in_the_order_of_their_lines() {
    asks(Queue, |records| lines(joined("time")(records)), "--clock-error 0.001us");
    judges(Queue, |records| lines(joined("time")(records)), "--clock-error 0.001us");
    asks(Queue, |records| lines(joined("wall_ns")(records)), "--field wall_ns=time");
    asks(Queue, |records| each(|it| _ = take(it, "time"))(joined("time")(records)), "one block");
}

#[test]
fn merged_logs_do_not_order_equal_times() {
    let merged = |records| {
        let mut events = joined("time")(records);
        events.iter_mut().for_each(|it| divide(it, "time", 40));
        events.sort_by_key(|it| it["time"].as_i64());
        lines(events)
    };
    asks(Lock, merged, "finer times");
}

#[test]
fn a_coarse_clock_does_not_let_a_process_reorder_its_operations() {
    let coarse = each(|it| {
        it["process"] = json!(0);
        ["start", "end"].iter().for_each(|field| divide(it, field, 10_000));
    });
    for verdicts in twins(Queue, coarse, "") {
        assert_eq!(verdicts, [Ok(Valid::Yes), Ok(Valid::Unknown)]);
    }
}

#[test]
fn durations_in_a_smaller_unit_than_it_seems_do_not_excuse_every_order() {
    let write = || {
        each(|it| {
            ["process", "end"].iter().for_each(|field| _ = take(it, field));
            it["duration_ms"] = json!(5);
        })
    };
    for verdicts in twins(Queue, write(), "") {
        assert_eq!(verdicts, [Ok(Valid::Unknown), Ok(Valid::Unknown)]);
    }
    judges(Queue, write(), "--field start=start_ms --literal");
}

/// Lets each operation of the first process begin before the one ahead of it.
fn overlap(record: &mut Json) {
    let early = if take(record, "process") == 0 { 12 } else { 0 };
    record["start"] = json!(record["start"].as_i64().unwrap() + 20 - early);
    record["end"] = json!(record["end"].as_i64().unwrap() + 20);
}

#[test]
fn durations_in_a_greater_unit_than_it_seems_do_not_convict() {
    let write = each(|it| {
        overlap(it);
        it["start_ms"] = take(it, "start");
        it["duration"] = json!(take(it, "end").as_i64().unwrap() - it["start_ms"].as_i64().unwrap());
    });
    asks(Queue, write, "--field duration=duration_ms");
}

#[test]
fn assigned_processes_own_no_locks() {
    asks(Lock, each(overlap), "its own `process`");
}

#[test]
fn the_threads_of_one_program_are_processes_of_their_own() {
    let write = |records: Vec<Json>| {
        each(|it| {
            (it["pid"], it["thread"]) = (json!(7), take(it, "process"));
            it["end"] = json!(it["end"].as_i64().unwrap() + if it["start"] == 10 { 6 } else { 0 });
            it["thread"] = if it["start"] == 10 { json!(9) } else { it["thread"].clone() };
        })(records)
    };
    judges(Queue, write, "");
}

#[test]
fn a_hold_within_one_tick_may_come_before_another() {
    let table = |at: i64| {
        format!(
            "process,f,start,end\n0,acquire,4,5\n1,acquire,{at},{at}\n1,release,{at},{at}\n0,release,9,9\n"
        )
    };
    assert_eq!(super::valid(&table(5), "--check lock"), Ok(Valid::Yes));
    assert_eq!(super::valid(&table(7), "--check lock"), Ok(Valid::No));
}

#[test]
fn all_processes_keep_their_order_within_a_tick() {
    // Each process alone could have come first.
    let table = |seen: i64| {
        format!(
            "process,f,key,value,start,end\n0,put,a,1,5,5\n0,get,a,2,5,5\n1,put,a,2,5,5\n1,get,a,{seen},5,5\n"
        )
    };
    assert_eq!(super::valid(&table(2), "--model register"), Ok(Valid::Yes));
    assert_eq!(super::valid(&table(1), "--model register"), Ok(Valid::Unknown));
}

#[test]
fn a_process_with_few_ties_is_not_overlooked() {
    let calls = |process: i64, [first, second]: [&str; 2], at: i64| {
        format!("{process},{first},{at},{at}\n{process},{second},{at},{}\n", at + 1)
    };
    let busy =
        (0..40).map(|at| calls(at % 20, [&format!("enqueue,{at}"), &format!("dequeue,{at}")], 10 * at));
    let table = format!("process,f,value,start,end\n{}", String::from_iter(busy));
    let with = |last| table.clone() + &calls(99, last, 900);
    assert_eq!(super::valid(&with(["enqueue,77", "dequeue,77"]), "--model fifo-queue"), Ok(Valid::Yes));
    assert_eq!(super::valid(&with(["dequeue,77", "enqueue,77"]), "--model fifo-queue"), Ok(Valid::Unknown));
}

#[test]
fn an_error_of_clocks_needs_the_unit_of_short_times() {
    let slower =
        || each(|it| ["start", "end"].iter().for_each(|at| it[at] = json!(it[at].as_i64().unwrap() * 40)));
    for verdicts in twins(Queue, slower(), "--clock-error 5us") {
        assert!(verdicts[0] == Ok(Valid::Unknown) && verdicts[1] != Ok(Valid::Yes), "{verdicts:?}");
    }
    judges(Queue, slower(), "--clock-error 5us --field start=start_us --field end=end_us");
}

#[test]
fn a_table_keeps_the_order_of_events_with_equal_times() {
    let event = |(kind, process, f, value)| json!({"type": kind, "process": process, "f": f, "value": value, "time": 7});
    let events = [
        ("invoke", 0, "write", 1),
        ("ok", 0, "write", 1),
        ("invoke", 0, "write", 2),
        ("ok", 0, "write", 2),
        ("invoke", 1, "read", 1),
        ("ok", 1, "read", 1),
    ];
    let (text, mut table) = (lines(events.map(event).to_vec()), Vec::new());
    let history = crate::check::notation_tests::read(&text, &Default::default());
    squall_history::export::csv(&squall_history::internal::with_separate_times(history).unwrap(), &mut table)
        .unwrap();
    assert_eq!(super::valid(&text, ""), Ok(Valid::No));
    assert_eq!(super::valid(&String::from_utf8(table).unwrap(), ""), Ok(Valid::No));
}

#[test]
fn no_error_of_clocks_excuses_a_process_that_misses_its_own_change() {
    let table = |calls: [&str; 3]| {
        let row = |(call, at): (&str, i64)| format!("0,{call},{at},{}\n", at + 1);
        format!(
            "process,f,value,start_us,end_us\n{}",
            String::from_iter(calls.into_iter().zip([10, 20, 30]).map(row))
        )
    };
    for (model, add, take) in [("register", "put", "get"), ("stack", "push", "pop")] {
        let judged = |seen: i64| {
            let calls = [format!("{add},1"), format!("{add},2"), format!("{take},{seen}")];
            super::valid(
                &table(calls.each_ref().map(String::as_str)),
                &format!("--model {model} --clock-error 1ms"),
            )
        };
        assert_eq!([judged(2), judged(1)], [Ok(Valid::Yes), Ok(Valid::Unknown)]);
    }
}

#[test]
fn a_violation_may_need_the_orders_of_two_processes() {
    let table = |[first, second]: [i64; 2]| {
        format!(
            "process,f,value,start,end\n0,enqueue,1,5,5\n0,enqueue,2,5,5\n1,dequeue,{first},5,5\n1,dequeue,{second},5,5\n"
        )
    };
    assert_eq!(super::valid(&table([1, 2]), "--model fifo-queue"), Ok(Valid::Yes));
    assert_eq!(super::valid(&table([2, 1]), "--model fifo-queue"), Ok(Valid::Unknown));
}

#[test]
fn a_sound_lock_is_valid_although_clocks_differ() {
    let skewed = each(|it| {
        let skew = 25 * it["process"].as_i64().unwrap();
        for at in ["start", "end"] {
            let time = take(it, at).as_i64().unwrap();
            it[format!("{at}_us")] = json!(time + skew);
        }
    });
    for verdicts in twins(Lock, skewed, "--clock-error 25us") {
        assert_eq!(verdicts[0], Ok(Valid::Yes));
    }
}

#[test]
fn an_unanswered_write_follows_the_one_before_it_within_a_tick() {
    let table = |[first, second]: [i64; 2]| {
        format!("process,f,value,start,end\n0,put,1,4,5\n0,put,2,5,\n1,get,{first},4,5\n2,get,{second},8,9\n")
    };
    assert_eq!(super::valid(&table([1, 2]), "--model register"), Ok(Valid::Yes));
    assert_eq!(super::valid(&table([2, 1]), "--model register"), Ok(Valid::Unknown));
}

#[test]
fn equal_times_do_not_hide_what_an_error_says() {
    let table = "process,f,key,value,type,error,start,end\n1,get,0,,ok,,0,1\n".to_owned()
        + &String::from_iter((1..30).map(|at| {
            let (start, end) = (10 * at, 10 * at + 4);
            format!("0,put,{at},5,ok,,{start},{end}\n0,cas,{at},\"[5,6]\",fail,mismatch,{end},{}\n", end + 1)
        }));
    assert_eq!(super::valid(&table, "--model cas-register"), Ok(Valid::Unknown));
    assert_eq!(super::valid(&table, "--model cas-register --status mismatch=fail"), Ok(Valid::Yes));
}

#[test]
fn an_exported_table_does_not_vouch_for_the_unit_of_its_times() {
    let exported = |records| {
        let (history, mut table) =
            (crate::check::notation_tests::read(&lines(records), &Default::default()), Vec::new());
        squall_history::export::csv(&history, &mut table).unwrap();
        String::from_utf8(table).unwrap()
    };
    for verdicts in twins(super::Store::Map("get"), exported, "--clock-error 5us") {
        assert_eq!(verdicts[0], Ok(Valid::Unknown));
    }
    judges(
        Queue,
        exported,
        "--clock-error 1us --field start_nanos=start_us --field end_nanos=end_us --field intended_nanos=intended_us",
    );
}
