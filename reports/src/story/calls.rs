//! Words system calls, and places in the code.

use squall_facts::activity::{Location, Verb};
use squall_facts::story::{Call, Remark};

use crate::text::{at, counted, duration, shorten};

pub(super) const ONLY_HERE: &str = "†";
/// A call has its own time if it comes so many nanoseconds after the one before.
const LATER: u64 = 10_000_000;
/// The number of reads in a row that are named.
const PARTS: usize = 16;
/// The innermost and the outermost frames that are named, and the bytes of a path that is named whole.
const FRAMES: (usize, usize) = (5, 2);
const PATH: usize = 50;

fn line(Location { file, line, is_approximate, .. }: &Location) -> String {
    let onward = if *is_approximate { " ff." } else { "" };
    let folder = file.rmatch_indices('/').nth(1).filter(|_| file.len() > PATH);
    let file = folder.map_or_else(|| file.clone(), |(at, _)| format!("…{}", &file[at..]));
    line.map_or_else(|| file.clone(), |line| format!("{file}:{line}{onward}"))
}

pub(crate) fn place(location: &Location) -> String {
    // The path of a Go package is mostly the address of its repository.
    let function = &*location.function;
    let is_version =
        |rest: &str| rest.strip_prefix('v').is_some_and(|it| it.starts_with(|c: char| c.is_ascii_digit()));
    let name = function.rmatch_indices('/').map(|(at, _)| &function[at + 1..]).find(|it| !is_version(it));
    let name = name.or(Some(function)).filter(|it| !it.is_empty());
    let name = name.map(|it| format!("`{}`", shorten(it, 90))).unwrap_or_default();
    format!("{name} {}", line(location)).trim().to_owned()
}

pub(super) fn places(locations: &[Location]) -> String {
    new_places(locations, &[])
}

/// The innermost frame and those that are not `known`. Of many, both ends.
fn new_places(locations: &[Location], known: &[&Location]) -> String {
    let is_new = |at: &usize| {
        *at == 0 || !known.contains(&&locations[*at]) && !locations[..*at].contains(&locations[*at])
    };
    let mut shown = Vec::from_iter((0..locations.len()).filter(is_new));
    if shown.len() > FRAMES.0 + FRAMES.1 {
        shown.drain(FRAMES.0..shown.len() - FRAMES.1);
    }
    let run = |run: &[usize]| Vec::from_iter(run.iter().map(|at| place(&locations[*at]))).join(" ← ");
    Vec::from_iter(shown.chunk_by(|a, b| a + 1 == *b).map(run)).join(" ← … ← ")
}

/// For each call, what it does and where. A place lacks the callers that an earlier call has had.
pub(crate) fn rows(calls: &[Call]) -> Vec<(String, String)> {
    let (mut known, mut time) = (Vec::new(), None);
    let mut all = Vec::new();
    for call @ Call { locations, .. } in calls {
        let is_late = time.replace(call.at_nanos).is_some_and(|before| call.at_nanos > before + LATER);
        let when = if is_late { format!("at {} ", at(call.at_nanos)) } else { String::new() };
        let mark = if call.only_here { ONLY_HERE } else { "" };
        all.push((format!("{when}{}{}{mark}", deed(call), remark(call)), new_places(locations, &known)));
        known.extend(locations);
    }
    all
}

pub(crate) fn clauses(calls: &[Call]) -> Vec<String> {
    rows(calls)
        .into_iter()
        .map(|(deed, place)| if place.is_empty() { deed } else { format!("{deed} [{place}]") })
        .collect()
}

fn listed(parts: &[String], [open, close]: [char; 2]) -> String {
    let named = parts.iter().take(PARTS).map(|it| format!("{open}{}{close}", shorten(it, 40)));
    Vec::from_iter(named.chain((parts.len() > PARTS).then(|| "…".to_owned()))).join(", ")
}

fn deed(Call { verb, peer, serves, file, amount, offset, text, parts, error, .. }: &Call) -> String {
    let (peer, bytes) = (peer.as_deref().unwrap_or_default(), counted(*amount, "byte"));
    let file = if file == "." { "its data folder".to_owned() } else { format!("`{file}`") };
    let data = match text.is_empty() {
        _ if error.is_some() => String::new(),
        true => format!("{bytes} "),
        false => format!("“{text}” "),
    };
    let (word, rest) = match verb {
        Verb::Read if !parts.is_empty() => ("read", format!("in this order {}", listed(parts, ['`', '`']))),
        Verb::Receive if !parts.is_empty() => {
            ("receive", format!("from {peer} in {} pieces: {}", parts.len(), listed(parts, ['“', '”'])))
        }
        Verb::Close if *amount > 0 => (
            "close",
            format!("descriptor {amount} a second time, which by now is another connection, with {peer}"),
        ),
        Verb::Crash if !peer.is_empty() => ("crash", format!("with {text} in a write to {peer}")),
        Verb::Wait if text.contains("sleep") => return format!("has slept for {}", duration(*amount)),
        Verb::Wait => return format!("has waited for {} in `{text}`", duration(*amount)),
        Verb::Call => return format!("gets {} from `{text}`", error.as_deref().unwrap_or_default()),
        Verb::Open if error.is_none() => ("create", format!("{file} with O_EXCL")),
        Verb::Send => (if *serves { "answer" } else { "send" }, format!("{data}to {peer}")),
        Verb::Receive if *amount == 0 && error.is_none() => {
            ("find", format!("its connection with {peer} closed"))
        }
        Verb::Receive => ("receive", format!("{data}from {peer}")),
        Verb::Exception => ("report", format!("{data}with the stack")),
        Verb::Connect if error.is_none() => ("begin", format!("to connect to {peer}")),
        Verb::Connect => ("connect", format!("to port {amount}")),
        Verb::Close => ("close", format!("its connection with {peer}")),
        Verb::TimeOut => ("time", format!("out waiting for {peer}")),
        Verb::Open => ("open", file),
        Verb::Create => ("open", format!("{file} with O_TRUNC")),
        Verb::Read => ("read", format!("{data}from {file}")),
        Verb::Write => (
            "write",
            format!("{data}to {file}{}", offset.map(|it| format!(" at offset {it}")).unwrap_or_default()),
        ),
        Verb::Flush => ("flush", file),
        Verb::Rename => ("rename", format!("{file} to `{text}`")),
        Verb::Remove => ("remove", file),
        Verb::Truncate => ("set", format!("the size of {file} to {bytes}")),
        Verb::Log => ("log", data.trim_end().to_owned()),
        Verb::Stall => return format!("is preempted for {}", duration(*amount)),
        Verb::Exit => ("exit", format!("with {amount}")),
        Verb::Crash => ("crash", format!("with {text}")),
    };
    match error {
        Some(error) => format!("fails with {error} to {word} {rest}"),
        None => format!("{word}{} {rest}", if word.ends_with("sh") { "es" } else { "s" }),
    }
}

fn remark(call: &Call) -> String {
    let words = match &call.remark {
        None => return String::new(),
        Some(Remark::Abandoned(1)) => "this connection is never used again, nor closed".to_owned(),
        Some(Remark::Abandoned(count)) => {
            format!("this connection is never used again, nor closed; {count} end like that")
        }
        Some(Remark::GoesBack { number, earlier, at_nanos }) => format!(
            "{number} comes after “{earlier}” of {}; in the passing twin this number only rises",
            at(*at_nanos)
        ),
        Some(Remark::NeverRead) => "never read there".to_owned(),
        Some(Remark::ReadAt(time)) => format!("read there at {}", at(*time)),
        Some(Remark::NeverAnswered) => "no reply is ever read".to_owned(),
        Some(Remark::EndsEarly(got, sent)) => format!("after {got} of the {sent} bytes that were sent"),
        Some(Remark::ReplyTo(request)) => format!("the reply to the earlier “{request}” on this connection"),
        Some(Remark::Repeats(headers)) if headers.is_empty() => "the same again".to_owned(),
        Some(Remark::Repeats(headers)) => format!("again, with another `{}`", headers.join("`, `")),
        Some(Remark::Meanwhile(all)) => {
            format!(
                "meanwhile its process works on {}",
                Vec::from_iter(all.iter().map(|it| format!("#{it}"))).join(", ")
            )
        }
    };
    format!(" ({words})")
}
