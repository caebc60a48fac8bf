//! What waits to be sent to one side of a connection.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::board::Hit;

/// The indexes of the two sides.
pub(crate) const CLIENT: usize = 0;
pub(crate) const SERVER: usize = 1;
/// The number of parts in which a slow body arrives.
const SLICES: usize = 8;
/// A longer request is not repeated. This fits into the first window of HTTP/2.
pub(crate) const REPEATED_MAX: usize = 60_000;
/// How long a reply waits for that of its repetition. A server may serve one connection at a time.
pub(crate) const REPEAT_LIMIT: Duration = Duration::from_secs(1);
/// A server may send its headers before it acts. An error that replaces its reply waits so long for the rest.
pub(crate) const ACTING_LIMIT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) enum Out {
    Bytes(Vec<u8>),
    /// What follows waits until then.
    Wait(Instant),
    /// What follows waits until the server has answered these bytes on another connection.
    Repeat(Vec<u8>, Hit),
    Close,
    /// Closes without the farewell of TLS.
    Vanish,
    Reset,
}

#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pub queue: VecDeque<Out>,
    /// The length of its bytes.
    pub len: usize,
}

impl Outbox {
    pub fn write(&mut self, bytes: &[u8]) {
        self.len += bytes.len();
        match self.queue.back_mut() {
            Some(Out::Bytes(last)) => last.extend_from_slice(bytes),
            _ if bytes.is_empty() => {}
            _ => self.push(Out::Bytes(bytes.to_vec())),
        }
    }

    pub fn push(&mut self, out: Out) {
        self.queue.push_back(out);
    }
}

/// Parts of `bytes`, each with its time, that together take `delay` from now.
pub(crate) fn slices(bytes: &[u8], delay: Duration) -> impl Iterator<Item = (Instant, &[u8])> {
    let (now, parts) = (Instant::now(), bytes.chunks(bytes.len().div_ceil(SLICES).max(1)));
    let count = parts.len() as u32;
    parts.zip(1..).map(move |(part, number)| (now + delay * number / count, part))
}
