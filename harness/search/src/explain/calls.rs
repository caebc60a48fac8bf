//! Turns recorded actions into the calls of a story, and compares those of two runs.

use std::collections::BTreeSet;

use squall_facts::activity::{Action, Socket, Verb};
use squall_facts::story::{Call, Remark};
use squall_history::Op;
use squall_reports::text::shorten;

use super::exchanges::gist;
use super::tell::Teller;
use super::trails::{CLIENTS, MARK_MIN, Trail, Trails, words};
use crate::run::logs::{mix, readable, template};

/// The characters of a call's data, and of a line of a log.
const CHARS: [usize; 2] = [110, 160];
/// A message that waits so many nanoseconds for its reader is late, and a connection that rests so long is abandoned.
const LATE: u64 = 3_000_000;
const ABANDONED: u64 = 2_000_000_000;
/// The most operations that a stall names.
const MEANWHILE: usize = 3;

impl Trails {
    pub fn action(&self, index: usize) -> &Action {
        &self.activity.actions[index]
    }

    /// What an action has in common with those that do the same with other values, on any node.
    pub fn kind(&self, index: usize) -> u64 {
        let Action { verb, socket, file, amount, text, error, stack, .. } = self.action(index);
        let said = match verb {
            Verb::Log | Verb::Exception => template(text),
            Verb::Send | Verb::Receive => match text.split([' ', '{', '[']).next().unwrap_or_default() {
                first if first.starts_with("HTTP/") => {
                    mix(0, text.split(' ').nth(1).unwrap_or_default().as_bytes())
                }
                first if first.starts_with('*') => template(gist(text).split(' ').next().unwrap_or_default()),
                first => template(first),
            },
            Verb::Call | Verb::Crash => template(text),
            _ => 0,
        };
        // The lines of JavaScript are exact only until it is compiled, and its callers depend on timing.
        let frames = self.activity.stacks[*stack]
            .iter()
            .enumerate()
            .take_while(|(depth, it)| *depth == 0 || !it.file.ends_with("js"))
            .map(|(_, it)| (&it.function, it.line.filter(|_| !it.file.ends_with("js"))));
        let port = socket.map(|it| (it.serves(), it.ports[0].min(it.ports[1])));
        mix(
            said,
            format!("{:?}", (verb, port, template(file), *amount == 0, error, Vec::from_iter(frames)))
                .as_bytes(),
        )
    }

    /// The operations on which other tasks of its process work during a stall.
    pub fn meanwhile(&self, index: usize) -> BTreeSet<u32> {
        let stall = self.action(index);
        // Go switches goroutines only at the end of a stall, so it lasts until the task is seen again.
        let is_held = |it: &Action| {
            (it.process, it.task) != (stall.process, stall.task) && it.at <= stall.at + stall.amount + LATE
        };
        let during = (index + 1..self.trails.len()).take_while(|it| is_held(self.action(*it)));
        let others = during
            .filter(|it| self.action(*it).process == stall.process && self.trails[*it] != self.trails[index]);
        others.filter_map(|it| self.operation(it)).collect()
    }

    pub fn has_line(&self, index: usize) -> bool {
        self.activity.stacks[self.action(index).stack].iter().any(|it| it.line.is_some())
    }

    pub fn has(&self, index: usize, word: &str) -> bool {
        words(&self.action(index).text).any(|it| it == word)
    }

    pub fn operation(&self, index: usize) -> Option<u32> {
        if let Trail::Operation(number) = self.trails[index] { Some(number) } else { None }
    }

    /// Whether a node reads the reply to another request for this operation.
    pub fn has_stray_reply(&self, op: &Op<'_>) -> bool {
        self.along(Trail::Operation(op.index)).any(|it| {
            self.action(it).verb == Verb::Receive && matches!(self.remark(it), Some(Remark::ReplyTo(_)))
        })
    }

    /// Whether its thread does no more work after this exception.
    pub fn is_fatal(&self, index: usize) -> bool {
        let last = self.action(index);
        let mut later = self.activity.actions[index..]
            .iter()
            .filter(|it| (it.process, it.task) == (last.process, last.task));
        later.all(|it| !matches!(it.verb, Verb::Send | Verb::Receive))
    }

    /// Whether this reply is the last action on a connection whose process goes on for long.
    pub fn is_abandoned(&self, index: usize) -> bool {
        let (last, later) = (self.action(index), || self.activity.actions[index + 1..].iter());
        last.verb == Verb::Receive
            && last.host != CLIENTS
            && last.socket.is_some_and(|it| !it.serves())
            && later().all(|it| it.socket != last.socket)
            && later().any(|it| it.process == last.process && it.at > last.at + ABANDONED)
    }

    pub fn remark(&self, index: usize) -> Option<Remark> {
        let action = self.action(index);
        if action.verb == Verb::Stall {
            return Some(Remark::Meanwhile(self.meanwhile(index).into_iter().take(MEANWHILE).collect()));
        }
        let socket = action.socket.filter(|_| matches!(action.verb, Verb::Send | Verb::Receive))?;
        if action.amount == 0 {
            let sum = |end, verb| {
                self.activity.actions[..index]
                    .iter()
                    .filter(|it| (it.socket, it.verb) == (Some(end), verb))
                    .map(|it| it.amount)
                    .sum()
            };
            let (got, sent) = (sum(socket, Verb::Receive), sum(socket.other_end(), Verb::Send));
            return (action.verb == Verb::Receive && got < sent).then_some(Remark::EndsEarly(got, sent));
        }
        let sends = |trail| {
            self.along(trail)
                .take_while(|it| *it < index)
                .map(|it| self.action(it))
                .filter(|it| it.verb == Verb::Send)
        };
        if action.verb == Verb::Receive {
            let sender = *self.senders.get(&index).filter(|it| {
                self.trails[**it] != self.trails[index] && self.action(**it).text == action.text
            })?;
            let request = sends(self.trails[sender])
                .filter(|it| it.socket == Some(socket) && !it.text.is_empty())
                .last()?;
            return Some(Remark::ReplyTo(shorten(&gist(&request.text), CHARS[0])));
        }
        // Calls in a row are one action, so the reader's may have begun a moment earlier.
        let later =
            &self.activity.actions[self.activity.actions.partition_point(|it| it.at + LATE < action.at)..];
        let reads =
            |end| later.iter().any(|it| it.socket == Some(end) && it.verb == Verb::Receive && it.amount > 0);
        let is_same = |it: &&Action| {
            it.socket.is_some_and(|it| it.hosts == socket.hosts)
                && !it.text.is_empty()
                && gist(&it.text) == gist(&action.text)
        };
        if let Some(first) = sends(self.trails[index]).find(is_same).filter(|_| !socket.serves()) {
            let changed = action.text.split("  ").filter(|line| first.text.split("  ").all(|it| it != *line));
            return Some(Remark::Repeats(
                changed.filter_map(|it| Some(it.split_once(':')?.0.to_owned())).collect(),
            ));
        } else if !reads(socket.other_end()) {
            // Calls on unconnected sockets are not on record.
            let is_there = |it: Socket| (it.hosts[0], it.ports[0]) == (socket.hosts[1], socket.ports[1]);
            return self
                .activity
                .actions
                .iter()
                .any(|it| it.socket.is_some_and(is_there))
                .then_some(Remark::NeverRead);
        }
        let reader = self
            .senders
            .range(index..)
            .find(|(_, sender)| **sender == index)
            .map(|(it, _)| self.action(*it).at);
        let late = reader.filter(|at| *at > action.at + LATE).map(Remark::ReadAt);
        late.or(
            (!socket.serves() && !action.text.is_empty() && !reads(socket)).then_some(Remark::NeverAnswered)
        )
    }
}

/// Whether a text is only the bytes of binary data that happen to be letters.
fn is_residue(text: &str) -> bool {
    let words = Vec::from_iter(text.split_whitespace().take(20));
    let is_stray = |it: &&&str| it.len() == 1 && !it.starts_with(|c: char| c.is_ascii_digit());
    words.len() > 2 && 2 * words.iter().filter(is_stray).count() > words.len()
}

fn is_logger(function: &str) -> bool {
    let name = function.to_lowercase();
    name.contains("logger")
        || name
            .split(['.', '/', '-', ':'])
            .any(|it| ["log", "hclog", "logrus", "zap", "zerolog"].contains(&it))
}

impl Teller<'_> {
    /// A long value that only this operation has.
    pub(super) fn mark(&self, op: &Op<'_>) -> Option<String> {
        self.trails?
            .marks
            .iter()
            .find(|(word, of)| **of == op.index && word.len() >= MARK_MIN)
            .map(|(word, _)| word.clone())
    }

    /// An action of this run or of its twin, without a remark.
    pub(super) fn call(&self, of: &Trails, index: usize) -> Call {
        let Action { at, verb, socket, file, amount, offset, text, error, stack, .. } =
            of.action(index).clone();
        // The sender's text also names prepared statements.
        let sent = of
            .senders
            .get(&index)
            .map(|it| of.action(*it))
            .filter(|it| it.amount == amount && it.text.ends_with(&text));
        let text = match verb {
            Verb::Write if is_residue(&text) => String::new(),
            Verb::Send | Verb::Receive => shorten(&gist(sent.map_or(&text, |it| &it.text)), CHARS[0]),
            Verb::Write => shorten(&Vec::from_iter(text.split_whitespace()).join(" "), CHARS[0]),
            Verb::Log | Verb::Exception => shorten(&readable(&text), CHARS[1]),
            _ => text,
        };
        let (peer, serves) = (socket.map(|it| self.host(it.hosts[1])), socket.is_some_and(|it| it.serves()));
        let stack = &of.activity.stacks[stack];
        // Who calls the logger says more than how that works.
        let caller = stack.iter().position(|it| verb != Verb::Log || !is_logger(&it.function));
        let locations = self.code.locations(&stack[caller.unwrap_or(0)..]);
        Call {
            at_nanos: at,
            verb,
            peer,
            serves,
            file,
            amount,
            offset,
            text,
            error,
            locations,
            parts: Vec::new(),
            only_here: false,
            remark: None,
        }
    }
}
