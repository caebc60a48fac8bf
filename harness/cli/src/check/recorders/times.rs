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
