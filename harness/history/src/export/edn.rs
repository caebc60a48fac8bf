//! Jepsen's EDN, one operation map a line, as Elle and Knossos read it.
//!
//! Keys become `[key value]` tuples, as `jepsen.independent` has them, unless there are transactions without a key, or
//! some operation acts on a range, whose bounds would read as such a tuple: then they stand under `:key`. Text is text, except the names of
//! functions and of micro-operations, which are keywords. Faults become `:info` operations of `:nemesis`. A cas
//! that did not match is an observation to squall and a `:fail` to Jepsen, so it becomes one, with
//! `:error :mismatch` and a mark for squall.

use std::io::{self, Write};

use super::steps::{EventStep, Step, steps};
use crate::names::{is_ranged, meant};
use crate::reply::UNMATCHED;
use crate::value::{write_int, write_json_str};
use crate::{EventKind, Fault, FaultPhase, History, Op, Outcome, Value};

/// Writes a history as EDN.
pub fn edn(history: &History, mut out: impl Write) -> io::Result<()> {
    let mut line = Vec::new();
    let has_transactions =
        history.function("txn").is_some_and(|txn| history.ops().any(|op| op.f_id == txn && op.key.is_nil()));
    let as_tuples =
        history.is_keyed() && !has_transactions && !history.functions().iter().any(|f| is_ranged(f));
    // To Knossos, and so to a reader of EDN, a read of nil may say nothing.
    let finds_nil =
        |op: &Op<'_>| op.outcome == Outcome::Ok && op.output.is_nil() && meant(op.f) == Some("read");
    let marked =
        history.ops().find(finds_nil).filter(|_| !history.nil_reads_may_be_unknown).map(|op| op.index);
    for (index, step) in steps(history).enumerate() {
        match step {
            Step::Event(event) => {
                let is_marked = event.kind == EventKind::Ok && Some(event.index) == marked;
                write_event(history, index, event, as_tuples, &mut line);
                line.extend_from_slice(if is_marked { b", :squall/nil-is-seen true}\n" } else { b"}\n" });
            }
            Step::Fault(fault) => write_fault(index, fault, &mut line),
        }
        out.write_all(&line)?;
        line.clear();
    }
    Ok(())
}

/// Everything but the closing brace.
fn write_event(history: &History, index: usize, step: EventStep, as_tuples: bool, line: &mut Vec<u8>) {
    let event = history.event(step.kind, step.index);
    let mismatch =
        event.kind == EventKind::Ok && &*event.f == "cas" && event.value.as_str() == Some("mismatch");
    let kind = match event.kind {
        EventKind::Invoke => "invoke",
        EventKind::Ok if mismatch => "fail",
        EventKind::Ok => "ok",
        EventKind::Fail => "fail",
        EventKind::Info => "info",
    };
    begin(index, event.time, kind, &step.process.to_string(), &event.f, line);
    let value = if mismatch { history.op(step.index as usize).input } else { &event.value };
    if as_tuples {
        line.push(b'[');
        write_value(&event.key, line);
        line.push(b' ');
        write_value(value, line);
        line.push(b']');
    } else {
        write_value(value, line);
    }
    if !as_tuples && !event.key.is_nil() {
        line.extend_from_slice(b", :key ");
        write_value(&event.key, line);
    }
    if let Some(session) = step.session {
        line.extend_from_slice(format!(", :squall/session {session}").as_bytes());
    }
    if step.initial {
        line.extend_from_slice(b", :squall/initial true");
    }
    let meta = event.meta.as_deref();
    if let Some(node) = meta.and_then(|m| m.node.as_deref()) {
        line.extend_from_slice(b", :node ");
        write_json_str(node, line);
    }
    if let Some(revision) = meta.and_then(|m| m.revision) {
        line.extend_from_slice(b", :commit-ts ");
        write_int(revision, line);
    }
    if let Some(error) = meta.and_then(|m| m.error.as_deref()).filter(|it| !mismatch || *it == UNMATCHED) {
        line.extend_from_slice(b", :error ");
        write_json_str(error, line);
    } else if mismatch {
        line.extend_from_slice(b", :error :mismatch");
    }
    if mismatch {
        line.extend_from_slice(b", :squall/mismatch true");
    }
}

fn write_fault(index: usize, fault: &Fault, line: &mut Vec<u8>) {
    let verb = if fault.phase == FaultPhase::Begin { "start" } else { "stop" };
    begin(index, fault.time, "info", ":nemesis", &format!("{verb}-{}", fault.kind), line);
    write_json_str(&fault.description, line);
    line.extend_from_slice(b"}\n");
}

/// Everything up to the value.
fn begin(index: usize, time: u64, kind: &str, process: &str, f: &str, line: &mut Vec<u8>) {
    let head = format!("{{:index {index}, :time {time}, :type :{kind}, :process {process}, :f ");
    line.extend_from_slice(head.as_bytes());
    keyword(f, line);
    line.extend_from_slice(b", :value ");
}

/// A keyword where the name can be one, else a text.
fn keyword(name: &str, out: &mut Vec<u8>) {
    let is_part = |b: u8| b.is_ascii_alphanumeric() || b"*+!-_'?<>=./".contains(&b);
    let begins_well =
        name.as_bytes().first().is_some_and(|b| !b.is_ascii_digit() && *b != b'/' && *b != b'.');
    if begins_well && name.bytes().all(is_part) {
        out.push(b':');
        out.extend_from_slice(name.as_bytes());
    } else {
        // The escapes that JSON needs are among those that EDN has.
        write_json_str(name, out);
    }
}

fn write_value(value: &Value, out: &mut Vec<u8>) {
    match value {
        Value::Nil => out.extend_from_slice(b"nil"),
        Value::Bool(b) => out.extend_from_slice(if *b { b"true" } else { b"false" }),
        Value::Int(i) => write_int(*i, out),
        Value::Str(_) => value.write_json(out),
        Value::List(items) => {
            let is_txn = crate::import::is_transaction(value);
            seq(b'[', items.iter(), b']', out, |item, out| match item.as_list() {
                Some([Value::Str(name), rest @ ..]) if is_txn => {
                    out.push(b'[');
                    keyword(name, out);
                    for part in rest {
                        out.push(b' ');
                        write_value(part, out);
                    }
                    out.push(b']');
                }
                _ => write_value(item, out),
            });
        }
        Value::Map(pairs) => seq(b'{', pairs.iter(), b'}', out, |(key, value), out| {
            write_value(key, out);
            out.push(b' ');
            write_value(value, out);
        }),
    }
}

fn seq<T>(
    open: u8,
    items: impl Iterator<Item = T>,
    close: u8,
    out: &mut Vec<u8>,
    write: impl Fn(T, &mut Vec<u8>),
) {
    out.push(open);
    for (i, item) in items.enumerate() {
        if i > 0 {
            out.push(b' ');
        }
        write(item, out);
    }
    out.push(close);
}
