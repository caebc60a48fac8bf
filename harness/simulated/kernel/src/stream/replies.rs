//! The fault `lost-reply`: a selected request arrives, and the connection is reset in place of its reply.

mod lies;

use crate::address::UNBOUND;
use crate::links::{Link, Route};
use crate::{Kernel, Program, errno};

/// How many rules can be active.
const RULES: usize = 64;
/// The words of a set of endpoints.
const WORDS: usize = UNBOUND / 64 + 1;
const PATTERN_MAX: usize = 64;
/// How many selected requests, and how many lost replies, are remembered.
const REMEMBERED: usize = 64;

/// The first bytes of a message, padded with zeros.
type Head = [u8; 96];

/// A reply that was discarded.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct LostReply {
    /// The virtual time.
    pub time: u64,
    /// The hosts of the client and of the server.
    pub hosts: [u8; 2],
    /// The beginnings of the request and of the reply.
    pub heads: [Head; 2],
}

/// Selects requests. It consists of whole words, so that a system call can pass it as numbers.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct ReplyRule {
    from: [u64; WORDS],
    to: [u64; WORDS],
    /// The server's port; 0 for the lower port of any connection.
    port: u64,
    per_million: u64,
    pattern_len: u64,
    pattern: [u64; PATTERN_MAX / 8],
}

impl ReplyRule {
    const NONE: ReplyRule = ReplyRule {
        from: [0; WORDS],
        to: [0; WORDS],
        port: 0,
        per_million: 0,
        pattern_len: 0,
        pattern: [0; PATTERN_MAX / 8],
    };

    /// A rule for requests between these endpoints. `None` if the pattern is too long or an endpoint does not exist.
    pub fn new(from: &[usize], to: &[usize], port: u16, pattern: &[u8], per_million: u32) -> Option<Self> {
        let mut rule = ReplyRule::NONE;
        (rule.port, rule.per_million, rule.pattern_len) =
            (port.into(), per_million.into(), pattern.len() as u64);
        for (set, ends) in [(&mut rule.from, from), (&mut rule.to, to)] {
            for end in ends {
                *set.get_mut(end / 64)? |= 1 << (end % 64);
            }
        }
        for (at, byte) in pattern.iter().enumerate() {
            *rule.pattern.get_mut(at / 8)? |= u64::from(*byte) << (at % 8 * 8);
        }
        Some(rule)
    }

    fn read<P: Program>(at: u64, program: &mut P) -> Self {
        let mut rule = ReplyRule::NONE;
        let ReplyRule { from, to, port, per_million, pattern_len, pattern } = &mut rule;
        let words = from.iter_mut().chain(to).chain([port, per_million, pattern_len]).chain(pattern);
        words.zip((at..).step_by(8)).for_each(|(word, at)| *word = program.u64(at));
        rule.pattern_len = rule.pattern_len.min(PATTERN_MAX as u64);
        rule
    }

    fn covers(&self, Route { from, to, ports }: Route) -> bool {
        let has = |set: &[u64; WORDS], end: usize| set[end / 64] >> (end % 64) & 1 == 1;
        let is_request = if self.port == 0 { ports[1] < ports[0] } else { self.port == u64::from(ports[1]) };
        is_request && has(&self.from, from) && has(&self.to, to)
    }

    fn pattern_byte(&self, at: u64) -> u8 {
        (self.pattern[at as usize / 8] >> (at % 8 * 8)) as u8
    }
}

#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Active {
    /// Unique within a simulation, and never 0.
    serial: u32,
    fault: u32,
    lost: u64,
    rule: ReplyRule,
}

/// The active rules. All zero has none.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Replies {
    active: [Active; RULES],
    len: usize,
    serial: u32,
    /// The latest selected requests, each with the serial number of the socket that received it.
    requests: [(u32, Head); REMEMBERED],
    /// A ring of the latest lost replies, and how many there have been.
    lost: [LostReply; REMEMBERED],
    losses: usize,
    pub lies: lies::Lies,
}

impl Replies {
    pub const NONE: Replies = Replies {
        active: [Active { serial: 0, fault: 0, lost: 0, rule: ReplyRule::NONE }; RULES],
        len: 0,
        serial: 0,
        requests: [(0, [0; 96]); REMEMBERED],
        lost: [LostReply { time: 0, hosts: [0; 2], heads: [[0; 96]; 2] }; REMEMBERED],
        losses: 0,
        lies: lies::Lies::NONE,
    };

    /// Answers [`crate::own::LOSE_REPLIES`].
    pub fn add<P: Program>(&mut self, fault: u32, rule: u64, program: &mut P) -> i64 {
        let Some(free) = self.active.get_mut(self.len) else { return errno::ENOSPC };
        self.serial += 1;
        *free = Active { serial: self.serial, fault, lost: 0, rule: ReplyRule::read(rule, program) };
        self.len += 1;
        0
    }

    /// Answers [`crate::own::KEEP_REPLIES`].
    pub fn remove(&mut self, fault: u32) -> i64 {
        let mut lost = 0;
        while let Some(at) = self.active[..self.len].iter().position(|active| active.fault == fault) {
            lost += self.active[at].lost;
            self.len -= 1;
            self.active.swap(at, self.len);
        }
        lost as i64
    }
}

impl Kernel {
    /// Looks at the last `bytes` that were sent to the end `to`, and returns whether they are a reply that must be lost.
    pub(super) fn is_lost_reply(&mut self, to: usize, bytes: u64, link: Link) -> bool {
        let Some(route) = link else { return false };
        for at in 0..self.replies.len {
            let Active { serial, rule, .. } = self.replies.active[at];
            let sender = &self.files[usize::from(self.files[to].end.peer)].end;
            if sender.reply_rule == serial && sender.arrived >= sender.request_end {
                self.replies.active[at].lost += 1;
                self.remember_loss(to, bytes);
                self.files[self.peer(to)].end.reply_rule = 0;
                return true;
            }
            if self.files[to].end.reply_rule != serial
                && rule.covers(route)
                && !squall_link::tls::is_handshake(&self.head(to, bytes))
                && self.has_pattern(to, bytes, &rule)
                && self.streams.link(link).happens(rule.per_million as u32)
            {
                let end = &mut self.files[to].end;
                (end.reply_rule, end.request_end) = (serial, end.sent);
                self.replies.requests[to % REMEMBERED] = (self.files[to].serial, self.head(to, bytes));
            }
        }
        false
    }

    /// The latest replies that were lost, in no order.
    pub fn lost_replies(&self) -> &[LostReply] {
        &self.replies.lost[..self.replies.losses.min(REMEMBERED)]
    }

    fn remember_loss(&mut self, client: usize, bytes: u64) {
        let server = usize::from(self.files[client].end.peer);
        let (socket, request) = self.replies.requests[server % REMEMBERED];
        let request = if socket == self.files[server].serial { request } else { [0; 96] };
        let (hosts, heads) =
            ([client, server].map(|end| self.files[end].host), [request, self.head(client, bytes)]);
        self.replies.lost[self.replies.losses % REMEMBERED] = LostReply { time: self.now, hosts, heads };
        self.replies.losses += 1;
    }

    /// The beginning of the last `bytes` that were sent to the end `to`.
    pub(super) fn head(&mut self, to: usize, bytes: u64) -> Head {
        self.first_bytes(to, bytes)
    }

    /// The same with any length. Zeros fill it up.
    pub(super) fn first_bytes<const N: usize>(&mut self, to: usize, bytes: u64) -> [u8; N] {
        let (end, mut head) = (&mut self.files[to].end, [0; N]);
        for (byte, at) in head.iter_mut().zip(end.sent - bytes..end.sent) {
            *byte = self.buffers.piece(end, at, 1)[0];
        }
        head
    }

    fn has_pattern(&mut self, to: usize, bytes: u64, rule: &ReplyRule) -> bool {
        let end = &mut self.files[to].end;
        let (first, sent) = (end.sent - bytes, end.sent);
        bytes >= rule.pattern_len
            && (first..=sent - rule.pattern_len).any(|begin| {
                (0..rule.pattern_len)
                    .all(|at| self.buffers.piece(end, begin + at, 1)[0] == rule.pattern_byte(at))
            })
    }
}
