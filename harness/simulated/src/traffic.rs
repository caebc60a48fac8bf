//! The messages and flushes of a run, for its story and its diagram of messages.

use std::collections::{BTreeMap, VecDeque};

use squall_kernel::{BEGIN, Happened, Kernel, TrafficEvent};

use crate::decoders::Decoders;
use crate::readable::{Headers, is_text, text_of};

/// The most messages, and the most bytes of their texts. A run with more has no traffic on record.
const MESSAGES_MAX: usize = 500_000;
const TEXT_MAX: usize = 64 << 20;

/// All messages between hosts and all flushes of a run. Times are nanoseconds since the start of the simulation, and hosts
/// are indexes of nodes, or 255 for the clients.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// In the order in which they were sent.
    pub messages: Vec<Sent>,
    /// In the order in which they began.
    pub flushes: Vec<Flush>,
}

/// The bytes that one system call has sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sent {
    /// When.
    pub at: u64,
    /// When the last of them reached the other host, if ever.
    pub arrived: Option<u64>,
    /// The sender and the receiver.
    pub hosts: [u8; 2],
    /// Their ports.
    pub ports: [u16; 2],
    /// Their number.
    pub bytes: u64,
    /// Whether `text` has all their printable words.
    pub is_whole: bool,
    /// The printable words of their beginning, except for binary data. The kinds of their requests come first, unless the words have them.
    pub text: String,
}

/// A call such as `fsync`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Flush {
    /// Its host.
    pub host: u8,
    /// When it began.
    pub from: u64,
    /// When it was due to return.
    pub until: u64,
}

/// Collects the [`Traffic`] from the kernel.
#[derive(Debug, Default)]
pub(crate) struct Tap {
    traffic: Traffic,
    /// For each socket, the messages on their way to it: the place of their end in its stream, and their index.
    under_way: BTreeMap<u32, VecDeque<(u64, usize)>>,
    decoders: Decoders,
    headers: Headers,
    text_bytes: usize,
    /// Whether events are missing. Stories say what did not happen, so a part of the traffic is of no use.
    has_gap: bool,
}

impl Tap {
    pub fn collect(&mut self, kernel: &mut Kernel) {
        match kernel.traffic.take() {
            Some(events) => events.iter().for_each(|event| self.add(event)),
            None => self.has_gap = true,
        }
        self.has_gap |= self.traffic.messages.len() > MESSAGES_MAX || self.text_bytes > TEXT_MAX;
        kernel.traffic.is_on = !self.has_gap;
    }

    fn add(&mut self, event: &TrafficEvent) {
        let (at, messages) = (event.time - BEGIN, &mut self.traffic.messages);
        let arrived = match event.what {
            Happened::Flush => {
                let flush = Flush { host: event.hosts[0], from: at, until: event.until - BEGIN };
                return self.traffic.flushes.push(flush);
            }
            Happened::Arrived => {
                let waiting = self.under_way.entry(event.socket).or_default();
                let count = waiting.partition_point(|(end, _)| *end <= event.until);
                return waiting.drain(..count).for_each(|(_, index)| messages[index].arrived = Some(at));
            }
            Happened::Sent => {
                self.under_way.entry(event.socket).or_default().push_back((event.until, messages.len()));
                None
            }
            Happened::Datagram => event.until.checked_sub(BEGIN),
        };
        let (head, is_cut) = (event.head(), event.head().len() < event.len);
        let is_text = is_text(head);
        let (text, is_whole) = (
            if is_text {
                text_of(self.headers.without_stray((event.hosts, event.ports), head), is_cut)
            } else {
                String::new()
            },
            is_text && !is_cut,
        );
        let text = if matches!(event.what, Happened::Sent) {
            self.decoders.name(
                [0, 1].map(|end| (event.ports[end], event.hosts[end])),
                (!is_cut).then_some(head),
                text,
            )
        } else {
            text
        };
        self.text_bytes += text.len();
        let (hosts, ports, bytes) = (event.hosts, event.ports, event.len as u64);
        messages.push(Sent { at, arrived, hosts, ports, bytes, is_whole, text });
    }

    pub fn finish(mut self, kernel: &mut Kernel) -> Option<Traffic> {
        self.collect(kernel);
        (!self.has_gap).then_some(self.traffic)
    }
}
