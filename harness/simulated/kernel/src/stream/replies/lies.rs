//! Wrong answers, with which a hunt tries whether a test can fail. A reply keeps its length, and mostly its syntax.

use super::ReplyRule;
use crate::links::{Link, Route};
use crate::{Kernel, Program};

/// How many earlier replies are remembered, and the size of the longest.
const REMEMBERED: usize = 16;
const SHORT: usize = 256;
/// Only so many bytes of a reply are looked at.
const LOOKED_AT: u64 = 4096;
const HTTP: &[u8] = b"HTTP/1.";
/// The place of the first digit of an HTTP status.
const STATUS: u64 = 9;

/// Which replies are falsified. All zero selects none.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Lies {
    rule: ReplyRule,
    /// Whether HTTP statuses, punctuation, lengths, dates and the keys of JSON stay as they are.
    only_values: bool,
    told: u64,
    /// The latest short replies with their lengths, each at the place that its length gives.
    earlier: [(usize, [u8; SHORT]); REMEMBERED],
}

impl Lies {
    pub const NONE: Lies =
        Lies { rule: ReplyRule::NONE, only_values: false, told: 0, earlier: [(0, [0; SHORT]); REMEMBERED] };

    /// Answers [`crate::own::FALSIFY_REPLIES`].
    pub fn set<P: Program>(&mut self, rule: u64, only_values: bool, program: &mut P) -> i64 {
        (self.rule, self.only_values) = (ReplyRule::read(rule, program), only_values);
        core::mem::take(&mut self.told) as i64
    }

    fn selects(&self, Route { from, to, .. }: Route) -> bool {
        let has = |set: &[u64], end: usize| set[end / 64] >> (end % 64) & 1 == 1;
        self.rule.per_million > 0 && has(&self.rule.to, from) && has(&self.rule.from, to)
    }
}

impl Kernel {
    /// May change the last `bytes` that were sent to the end `to`.
    pub(crate) fn falsify_reply(&mut self, to: usize, bytes: u64, link: Link) {
        if !link.is_some_and(|route| self.replies.lies.selects(route)) {
            return;
        }
        let first = self.files[to].end.sent - bytes;
        // A changed TLS record only ends the connection.
        if bytes > 5 && matches!([0, 1].map(|at| *self.sent_byte(to, first + at)), [0x14..=0x17, 3]) {
            return;
        }
        let is_chosen = self.streams.link(link).happens(self.replies.lies.rule.per_million as u32);
        let is_stale = is_chosen && self.streams.link(link).below(3) == 0;
        let has_lied = self.swap_with_earlier(to, first, bytes as usize, is_stale)
            || is_chosen && self.change_a_byte(to, first..first + bytes.min(LOOKED_AT), link);
        self.replies.lies.told += u64::from(has_lied);
    }

    fn sent_byte(&mut self, to: usize, at: u64) -> &mut u8 {
        &mut self.buffers.piece(&mut self.files[to].end, at, 1)[0]
    }

    /// Remembers a reply. With `replace` it becomes the last one of its length. Returns whether that has changed it.
    fn swap_with_earlier(&mut self, to: usize, first: u64, len: usize, replace: bool) -> bool {
        if len > SHORT {
            return false;
        }
        let place = len % REMEMBERED;
        let replace = core::mem::replace(&mut self.replies.lies.earlier[place].0, len) == len && replace;
        // The reply to another kind of request would break a parser.
        let is_alike = |kernel: &mut Kernel, at: usize| {
            let (old, new) =
                (kernel.replies.lies.earlier[place].1[at], *kernel.sent_byte(to, first + at as u64));
            old == new || old.is_ascii_alphanumeric() && new.is_ascii_alphanumeric()
        };
        let replace = replace && (!self.replies.lies.only_values || (0..len).all(|at| is_alike(self, at)));
        let mut has_changed = false;
        for at in 0..len {
            let new = *self.sent_byte(to, first + at as u64);
            let old = core::mem::replace(&mut self.replies.lies.earlier[place].1[at], new);
            if replace && old != new {
                (*self.sent_byte(to, first + at as u64), has_changed) = (old, true);
            }
        }
        has_changed
    }

    /// Whether the `rest` of a reply begins within a key of JSON.
    fn is_in_key(&mut self, to: usize, rest: core::ops::Range<u64>) -> bool {
        let bytes = rest.take(SHORT).map(|at| *self.sent_byte(to, at));
        bytes.skip_while(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte)).take(2).eq(*b"\":")
    }

    /// Whether a byte is in a line that only gives the length of what follows, as for a chunk of HTTP or a string of Redis.
    fn is_in_length(&mut self, to: usize, at: u64, reply: &core::ops::Range<u64>) -> bool {
        let is_digit = |kernel: &mut Kernel, at: u64| kernel.sent_byte(to, at).is_ascii_hexdigit();
        let before = (reply.start..at).rev().take(SHORT).find(|at| !is_digit(self, *at));
        let after = (at..reply.end).take(SHORT).find(|at| !is_digit(self, *at));
        before.is_none_or(|at| b"\n$*".contains(self.sent_byte(to, at)))
            && after.is_some_and(|at| at + 2 < reply.end && *self.sent_byte(to, at) == b'\r')
    }

    /// Whether a byte is in a date or a time of day, which another digit or letter can make impossible.
    fn is_in_date(&mut self, to: usize, at: u64, reply: &core::ops::Range<u64>) -> bool {
        const LONGEST: usize = 40;
        let is_part = |kernel: &mut Kernel, at: u64| b"0123456789-:.+/TZ".contains(kernel.sent_byte(to, at));
        if !is_part(self, at) {
            return false;
        }
        let start =
            (reply.start..at).rev().take(LONGEST).take_while(|at| is_part(self, *at)).last().unwrap_or(at);
        let end = (at..reply.end).take(LONGEST).take_while(|at| is_part(self, *at)).last().unwrap_or(at) + 1;
        [&b"0000-00-00"[..], b"00/00/00", b"00:00:00"].into_iter().any(|form| {
            (start..(end + 1).saturating_sub(form.len() as u64)).any(|first| {
                form.iter().zip(first..).all(|(wanted, at)| match *self.sent_byte(to, at) {
                    b'0'..=b'9' => *wanted == b'0',
                    other => other == *wanted,
                })
            })
        })
    }

    /// Replaces the literal of JSON that a byte is in, if there is one.
    fn change_literal(&mut self, to: usize, at: u64, reply: &core::ops::Range<u64>) -> bool {
        for (old, new) in [(&b"true"[..], &b"null"[..]), (b"null", b"true"), (b"false", b"true ")] {
            let len = old.len() as u64;
            let mut starts =
                ((at + 1).saturating_sub(len).max(reply.start)..=at).filter(|start| start + len <= reply.end);
            if let Some(start) =
                starts.find(|start| old.iter().zip(*start..).all(|(byte, at)| self.sent_byte(to, at) == byte))
            {
                new.iter().zip(start..).for_each(|(byte, at)| *self.sent_byte(to, at) = *byte);
                return true;
            }
        }
        false
    }

    /// Changes a digit of a reply, or else a letter, or else any byte. Of an HTTP head only the status is changed.
    fn change_a_byte(&mut self, to: usize, mut reply: core::ops::Range<u64>, link: Link) -> bool {
        let has = |kernel: &mut Kernel, at: u64, text: &[u8]| {
            text.iter().zip(at..).all(|(byte, at)| kernel.sent_byte(to, at) == byte)
        };
        let only_values = self.replies.lies.only_values;
        if reply.end - reply.start > STATUS && has(self, reply.start, HTTP) {
            if !only_values && self.streams.link(link).below(4) == 0 {
                let class = self.sent_byte(to, reply.start + STATUS);
                *class = if *class == b'2' { b'4' } else { b'2' };
                return true;
            }
            let head = (reply.start..reply.end - 3).find(|at| has(self, *at, b"\r\n\r\n"));
            reply.start = head.map_or(reply.end, |at| at + 4);
        }
        let classes: [fn(&u8) -> bool; 3] = [u8::is_ascii_digit, u8::is_ascii_alphabetic, |_| true];
        // Numbers of a binary protocol are no digits, and its letters are often types of messages.
        let is_binary = reply.clone().any(|at| *self.sent_byte(to, at) < b'\t');
        let skipped = if is_binary { 2 * self.streams.link(link).below(2) as usize } else { 0 };
        let tried = if only_values && !is_binary { 2 } else { classes.len() };
        for is_of_class in classes.into_iter().take(tried).skip(skipped) {
            let fits = |kernel: &mut Kernel, at: u64| {
                is_of_class(kernel.sent_byte(to, at))
                    && !(only_values
                        && (kernel.is_in_key(to, at..reply.end)
                            || kernel.is_in_length(to, at, &reply)
                            || kernel.is_in_date(to, at, &reply)))
            };
            let count = reply.clone().filter(|at| fits(self, *at)).count() as u64;
            let chosen = self.streams.link(link).below(count.max(1)) as usize;
            if let Some(at) = reply.clone().filter(|at| fits(self, *at)).nth(chosen) {
                if !self.change_literal(to, at, &reply) {
                    let byte = self.sent_byte(to, at);
                    *byte = next(*byte);
                }
                return true;
            }
        }
        false
    }
}

/// Another byte of the same class. It is never the digit 0, with which a number of JSON must not begin.
fn next(byte: u8) -> u8 {
    match byte {
        b'9' | b'z' | b'Z' => byte - 1,
        _ if byte.is_ascii_alphanumeric() => byte + 1,
        _ => byte ^ 1,
    }
}
