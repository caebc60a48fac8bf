//! Words system calls, and places in the code.

use squall_facts::activity::{Location, Verb};
use squall_facts::story::{Call, Remark};

use crate::text::{at, counted, duration, shorten};

pub(super) const ONLY_HERE: &str = "†";
/// A call has its own time if it comes so many nanoseconds after the one before.
const LATER: u64 = 10_000_000;

fn line(Location { file, line, is_approximate, .. }: &Location) -> String {
    let onward = if *is_approximate { " ff." } else { "" };
    line.map_or_else(|| file.clone(), |line| format!("{file}:{line}{onward}"))
}

pub(crate) fn place(location: &Location) -> String {
    // The path of a Go package is mostly the address of its repository.
    let name = location.function.rsplit('/').next().filter(|it| !it.is_empty());
    let name = name.map(|it| format!("`{}`", shorten(it, 90))).unwrap_or_default();
    format!("{name} {}", line(location)).trim().to_owned()
}

pub(super) fn places(locations: &[Location]) -> String {
    Vec::from_iter(locations.iter().map(place)).join(", within ")
}

/// One clause for each call. Each names only the frames that the call before it did not have.
pub(crate) fn clauses(calls: &[Call]) -> Vec<String> {
    let (mut known, mut time): (&[Location], _) = (&[], None);
    let mut all = Vec::new();
    for call in calls {
        let new = &call.locations[..call.locations.iter().take_while(|it| !known.contains(it)).count()];
        let place = match new {
            [] => String::new(),
            [only] if only.line.is_some() && known.first().is_some_and(|it| it.function == only.function) => {
                format!(" [{}]", line(only))
            }
            _ => format!(" [{}]", places(new)),
        };
        let is_late = time.replace(call.at_nanos).is_some_and(|before| call.at_nanos > before + LATER);
        let when = if is_late { format!("at {} ", at(call.at_nanos)) } else { String::new() };
        all.push(format!(
            "{when}{}{}{}{place}",
            deed(call),
            remark(call),
            if call.only_here { ONLY_HERE } else { "" }
        ));
        known = &call.locations;
    }
    all
}

fn deed(Call { verb, peer, serves, file, amount, offset, text, error, .. }: &Call) -> String {
    let (peer, bytes) = (peer.as_deref().unwrap_or_default(), counted(*amount, "byte"));
    let file = if file == "." { "its data folder".to_owned() } else { format!("`{file}`") };
    let data = match text.is_empty() {
        _ if error.is_some() => String::new(),
        true => format!("{bytes} "),
        false => format!("“{text}” "),
    };
    let (word, rest) = match verb {
        Verb::Send => (if *serves { "answer" } else { "send" }, format!("{data}to {peer}")),
        Verb::Receive if *amount == 0 && error.is_none() => {
            ("find", format!("its connection with {peer} closed"))
        }
        Verb::Receive => ("receive", format!("{data}from {peer}")),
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
