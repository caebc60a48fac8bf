//! Words the events of a story.

use squall_facts::activity::Location;
use squall_facts::story::{Event, Link, Request, SizeBefore, Unflushed};
use squall_history::Outcome;

use super::calls::{clauses, places};
use super::{Step, StepFields, StepKind};
use crate::text::{at, counted, duration, shorten};

/// The characters of a log line.
const LINE: usize = 220;

impl Step {
    /// The step that tells an event on a node.
    pub fn of(event: &Event, at_nanos: u64, node: Option<String>) -> Step {
        let kind = match event {
            Event::Fault { .. } | Event::Hit { .. } => StepKind::Fault,
            Event::Cut { .. } => StepKind::Cut,
            Event::Loss { .. } => StepKind::Loss,
            Event::LostReply { .. } => StepKind::Reply,
            Event::Requests { .. } | Event::MissingRequest { .. } => StepKind::Message,
            Event::Operation { .. } | Event::Refusal { .. } => StepKind::Operation,
            Event::Aftermath(_) => StepKind::Aftermath,
            Event::Logged { .. } => StepKind::Log,
            Event::Elected => StepKind::Leader,
            Event::Crash { .. } => StepKind::Crash,
            Event::Blocked { .. } | Event::Stuck { .. } => StepKind::Blocked,
            Event::Calls { .. } => StepKind::Calls,
            Event::OnlyInTwin { .. } | Event::NeverWith { .. } | Event::NeverAgain { .. } => StepKind::Twin,
        };
        let mut fields = StepFields::default();
        match event.clone() {
            Event::Hit { backtrace, .. }
            | Event::Blocked { backtrace, .. }
            | Event::Stuck { backtrace, .. } => fields.locations = backtrace,
            Event::Calls { operation, calls, .. } => (fields.operation, fields.calls) = (operation, calls),
            Event::Operation { index, .. } | Event::Refusal { index, .. } => fields.operation = Some(index),
            Event::OnlyInTwin { operation, .. } | Event::MissingRequest { operation, .. } => {
                fields.operation = Some(operation)
            }
            Event::NeverWith { operation, call, .. } => {
                (fields.operation, fields.locations) = (Some(operation), call.locations)
            }
            Event::NeverAgain { call, .. } => {
                (fields.call_at_nanos, fields.locations) = (Some(call.at_nanos), call.locations)
            }
            _ => {}
        }
        Step { text: sentence(event, node.as_deref()), at_nanos, node, kind, fields }
    }

    /// The words before and after its calls, if it has several and so reads better as a list.
    pub(crate) fn around_calls(&self) -> Option<(&str, &str)> {
        let calls = Some(&self.fields.calls).filter(|it| self.kind == StepKind::Calls && it.len() > 1)?;
        let (before, after) = self.text.split_once(&clauses(calls).join("; "))?;
        Some((before.trim_end_matches([' ', ',']), after.trim_end_matches('.')))
    }

    /// Adds to the step of an operation where its node has answered.
    pub fn add_answer(&mut self, fields: StepFields) {
        self.text += &optional(&fields.locations.first(), |_| {
            format!(" It is answered in {}.", places(&fields.locations))
        });
        self.fields = fields;
    }
}

/// The words for a value, or none.
fn optional<T>(value: &Option<T>, words: impl FnOnce(&T) -> String) -> String {
    value.as_ref().map(words).unwrap_or_default()
}

fn sentence(event: &Event, node: Option<&str>) -> String {
    let (on, node) = (optional(&node, |node| format!(" on {node}")), node.unwrap_or("a node"));
    match event {
        Event::Fault { kind, description, ended, leader } => {
            let lasts = optional(ended, |(lasts, _)| format!(" for {}", duration(*lasts)));
            let effect = optional(ended, |(_, effect)| format!(" ({})", shorten(effect, 120)));
            let leader = optional(leader, |node| format!(" {node} was last seen to lead."));
            let reset = if kind == "clock" && ended.is_some() {
                " At its end, the clock jumps to the right time."
            } else {
                ""
            };
            format!("The fault {kind}{lasts}: {description}{effect}.{reset}{leader}")
        }
        Event::Hit { description, was_leader, backtrace } => {
            let led = if *was_leader { "; it was last seen to lead" } else { "" };
            format!("{description}{led}.{}", backtrace_sentence(backtrace))
        }
        Event::Cut { file, size, before } => {
            let had = match before {
                SizeBefore::LeftByPowerLoss(left) => format!("the power loss had left {left}"),
                SizeBefore::Written { size, at: time } => {
                    format!("it had {size} after the last write, at {}", at(*time))
                }
            };
            format!("After its restart, {node} itself cuts `{file}` to {size} bytes; {had}.")
        }
        Event::Loss { files, more, unflushed, caveat } => {
            let more = if *more > 0 {
                format!("; and {} changed", counted(*more, "more file"))
            } else {
                String::new()
            };
            let after = optional(unflushed, unflushed_sentence) + &optional(caveat, |it| format!(" {it}."));
            format!("On the disk of {node}, {}{more}.{after}", files.join("; "))
        }
        Event::LostReply { client, request, reply, sent_again } => {
            let parts =
                [("request", request), ("reply", reply)].into_iter().filter(|(_, text)| !text.is_empty());
            let quotes: String = parts.map(|(what, text)| format!(" The {what} begins “{text}”.")).collect();
            let again =
                optional(sent_again, |time| format!(" The same request is sent again at {}.", at(*time)));
            format!("{node} has handled a request from {client}, but its reply is lost.{quotes}{again}")
        }
        Event::Requests { server, value, requests } => {
            let all = Vec::from_iter(requests.iter().map(|it| request(it, value)));
            format!("{node} sends to {server} on one connection: {}.", all.join(", "))
        }
        Event::MissingRequest { example, hosts: [client, server], operation, value, usual: (count, of) } => {
            format!(
                "No node ever sends a request like “{example}” ({client} to {server}) with {value}, the value of \
             #{operation}. There is one for {count} of the {} before it.",
                counted(*of as u64, "successful operation"),
            )
        }
        Event::Operation { index, process, what, outcome, end, error, remarks } => {
            let error = optional(error, |error| format!(": {}", shorten(error, 100)));
            let end = match outcome {
                Outcome::Ok => format!("succeeds at {}", at(*end)),
                Outcome::Fail => format!("fails at {}{error}", at(*end)),
                Outcome::Info => format!("has no known outcome{error}"),
            };
            format!("#{index} of client {process}{on}: {what}; it {end}.{remarks}")
        }
        Event::Refusal { index, what, error } => {
            format!("#{index}{on}, {what}, is the first operation to fail like this: {error}")
        }
        Event::Aftermath(text) => text.clone(),
        Event::Logged { lines, passing_runs } => logged(node, lines, *passing_runs),
        Event::Elected => format!("{node} is seen to have been elected leader."),
        Event::Crash { description, last_line } => {
            let last = optional(last_line, |line| format!(" Its log ends: {}", shorten(line, LINE)));
            format!("{}.{last}", shorten(description, LINE))
        }
        Event::Stuck { call, count, timeout, waited, backtrace } => format!(
            "From now on, {}{on} is seen to wait in `{call}`{}, for the remaining {} of the run. It is in {}.{}",
            if timeout.is_some() { "a thread" } else { "a goroutine" },
            optional(timeout, |it| format!(" with a timeout of {}", duration(*it))),
            duration(*waited),
            places(backtrace),
            optional(&(*count > 1).then_some(count), |count| format!(" In the end, {count} wait there.")),
        ),
        Event::Blocked { program, call, peer, waited, passing_runs, backtrace } => format!(
            "A thread of `{program}`{on} blocks in `{call}`{}, without a timeout, and still waits {} later. No thread \
             ends like that in {passing_runs} passing runs.{}",
            optional(peer, |(host, port)| format!(" on its connection to {host}:{port}")),
            duration(*waited),
            backtrace_sentence(backtrace),
        ),
        Event::Calls { operation, is_after, calls, more, link } => {
            let more = optional(&(*more > 0).then_some(*more), |more| {
                format!(" ({} not shown)", counted(*more, "call"))
            });
            let link = optional(link, |link| match link {
                Link::Thread(it) => format!(", on the thread that later serves #{it},"),
                Link::Key(it) => format!(", with the key of #{it},"),
                Link::Connection(it) => format!(", on a connection that it later uses for #{it},"),
            });
            let during = optional(operation, |it| {
                format!(
                    "{} #{it}, ",
                    ["During", "During and after", "After"][is_after.iter().filter(|it| **it).count()]
                )
            });
            format!("{during}{node}{link} {}{more}.", clauses(calls).join("; "))
        }
        Event::NeverWith { operation, value, call } => format!(
            "In the passing twin, {node} now {}. Here no such call ever has {value}, the value of #{operation}.",
            clauses(std::slice::from_ref(call)).concat()
        ),
        Event::NeverAgain { call, in_twin } => format!(
            "This is the last time that {node} {}. The passing twin has {} like it after this time.",
            clauses(std::slice::from_ref(call)).concat(),
            counted(*in_twin, "call")
        ),
        Event::OnlyInTwin { operation, calls } => format!(
            "In the passing twin, {node} also {}. Here it does not during #{operation}.",
            clauses(calls).join("; ")
        ),
    }
}

fn backtrace_sentence(locations: &[Location]) -> String {
    optional(&locations.first(), |_| format!(" The thread was in {}.", places(locations)))
}

fn unflushed_sentence(Unflushed { file, since, confirmed }: &Unflushed) -> String {
    let writes = (*confirmed > 0).then(|| counted(*confirmed, "write"));
    let meanwhile = optional(&writes, |writes| format!("; clients got {writes} confirmed meanwhile"));
    format!(" `{file}` had unflushed data since {}{meanwhile}.", at(*since))
}

fn request(Request { text, is_lost, reply_has_value, is_reply_lost }: &Request, value: &str) -> String {
    let contains = format!("the reply contains {value}");
    let remarks = [
        (is_lost, "it never arrives"),
        (reply_has_value, &contains),
        (is_reply_lost, "the reply never arrives"),
    ];
    let remarks = Vec::from_iter(remarks.into_iter().filter(|it| *it.0).map(|it| it.1)).join("; ");
    if remarks.is_empty() { format!("“{text}”") } else { format!("“{text}” ({remarks})") }
}

fn logged(node: &str, lines: &[(String, bool)], passing_runs: u32) -> String {
    let lacking = format!(" (no such line in {passing_runs} passing runs)");
    let note = |applies: bool| if applies { &*lacking } else { "" };
    let are_special = lines.iter().all(|(_, is_special)| *is_special);
    let quoted = lines
        .iter()
        .map(|(line, is_special)| format!("“{}”{}", shorten(line, LINE), note(*is_special && !are_special)));
    format!("{node} logs{}: {}", note(are_special), Vec::from_iter(quoted).join(", "))
}
