//! Parses lines in the plainest form of their format, ahead of their reader and on a second core.
//!
//! This is only a short way. Any other line is left to the reader that knows the whole format and says what is wrong. What is taken
//! here, that reader would have taken alike.

use std::sync::mpsc::{self, Receiver};
use std::{thread, vec};

use super::window::Window;
use crate::pool::Pool;

/// Less than this is not worth a thread.
const PARALLEL_BYTES: usize = if cfg!(test) { 1 << 9 } else { 1 << 19 };
/// How many records the second thread hands over at a time.
const BATCH: usize = if cfg!(test) { 3 } else { 512 };

/// A form of lines that each hold one record.
pub(super) trait Plain: Clone + Send + 'static {
    type Record: Send;

    /// The record at the start of `bytes`, and the length of its line with the line feed. `None` if it has another form.
    fn parse(&self, bytes: &[u8], pool: &mut Pool) -> Option<(Self::Record, usize)>;
}

/// A record with the offset of its line in the stream, and its length.
struct Line<R> {
    offset: u64,
    length: usize,
    record: R,
}

pub(super) struct Ahead<R> {
    pool: Pool,
    is_parallel: bool,
    /// The offsets in the stream of the lines that the second thread has.
    shared: std::ops::Range<u64>,
    batches: Option<Receiver<Vec<Line<R>>>>,
    batch: vec::IntoIter<Line<R>>,
}

impl<R: Send + 'static> Ahead<R> {
    pub fn new(is_parallel: bool) -> Self {
        Ahead {
            pool: Pool::default(),
            is_parallel,
            shared: 0..0,
            batches: None,
            batch: vec::IntoIter::default(),
        }
    }

    /// The record on the line at `window.at`, if it is plain, and the length of that line.
    #[inline]
    pub fn next(&mut self, window: &Window<'_>, form: &impl Plain<Record = R>) -> Option<(R, usize)> {
        let (offset, rest) = (window.offset(window.at), &window.bytes[window.at..]);
        if self.is_parallel && offset >= self.shared.end && rest.len() >= PARALLEL_BYTES {
            self.share(rest, offset, form.clone());
        }
        if !self.shared.contains(&offset) {
            return form.parse(rest, &mut self.pool);
        }
        loop {
            match self.batch.as_slice().first().map(|line| line.offset.cmp(&offset)) {
                None => self.batch = self.batches.as_ref()?.recv().ok()?.into_iter(),
                Some(std::cmp::Ordering::Less) => _ = self.batch.next(),
                Some(std::cmp::Ordering::Equal) => {
                    return self.batch.next().map(|line| (line.record, line.length));
                }
                Some(std::cmp::Ordering::Greater) => return None,
            }
        }
    }

    /// Gives most of these lines to a second thread, because this one also has to store all records.
    #[cold]
    fn share(&mut self, rest: &[u8], offset: u64, form: impl Plain<Record = R>) {
        let after_last = |bytes: &[u8]| bytes.iter().rposition(|&b| b == b'\n').map_or(0, |at| at + 1);
        let (from, to) = (after_last(&rest[..rest.len() / 8]), after_last(rest));
        let (lines, start) = (rest[from..to].to_vec(), offset + from as u64);
        let (sender, batches) = mpsc::channel();
        // The thread ends by itself within a moment, also if nobody wants its records any more.
        let parse = move || parse_all(&lines, start, &form, |batch| sender.send(batch).is_ok());
        self.is_parallel = thread::Builder::new().spawn(parse).is_ok();
        let end = if self.is_parallel { offset + rest.len() as u64 } else { start };
        (self.shared, self.batches, self.batch) = (start..end, Some(batches), vec::IntoIter::default());
    }
}

/// Sends the records of the plain lines in batches, for as long as they are wanted.
fn parse_all<F: Plain>(
    mut lines: &[u8],
    mut offset: u64,
    form: &F,
    send: impl Fn(Vec<Line<F::Record>>) -> bool,
) {
    let mut pool = Pool::default();
    while !lines.is_empty() {
        let mut batch = Vec::with_capacity(BATCH);
        while !lines.is_empty() && batch.len() < BATCH {
            let length = match form.parse(lines, &mut pool) {
                Some((record, length)) => {
                    batch.push(Line { offset, length, record });
                    length
                }
                None => lines.iter().position(|&b| b == b'\n').map_or(lines.len(), |at| at + 1),
            };
            (lines, offset) = (&lines[length..], offset + length as u64);
        }
        if !send(batch) {
            return;
        }
    }
}

/// The bytes of a line that are not yet parsed.
pub(super) struct Rest<'a>(pub &'a [u8]);

impl<'a> Rest<'a> {
    /// Steps over `text` if it comes next.
    #[inline]
    pub fn skip<const N: usize>(&mut self, text: &[u8; N]) -> bool {
        let rest = self.0.split_first_chunk().filter(|(first, _)| *first == text);
        rest.map(|(_, rest)| self.0 = rest).is_some()
    }

    #[inline]
    pub fn take_while(&mut self, wanted: impl Fn(u8) -> bool) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(self.0.iter().position(|&b| !wanted(b)).unwrap_or(self.0.len()));
        self.0 = rest;
        taken
    }

    /// Up to nineteen digits, which always fit, without a leading zero.
    #[inline]
    pub fn count(&mut self) -> Option<u64> {
        let (mut count, mut digits) = (0u64, 0);
        while let Some(digit) = self.0.get(digits).map(|b| b.wrapping_sub(b'0')).filter(|&digit| digit < 10) {
            (count, digits) = (count.wrapping_mul(10).wrapping_add(u64::from(digit)), digits + 1);
        }
        let is_plain = digits == 1 || (2..=19).contains(&digits) && self.0[0] != b'0';
        self.0 = &self.0[digits..];
        is_plain.then_some(count)
    }

    #[inline]
    pub fn int(&mut self) -> Option<i64> {
        let is_negative = self.skip(b"-");
        let size = i64::try_from(self.count()?).ok().filter(|&size| size > 0 || !is_negative)?;
        Some(if is_negative { -size } else { size })
    }

    /// Two integers in brackets, if they come next.
    #[inline]
    pub fn pair(&mut self, separator: u8) -> Option<(i64, i64)> {
        let mut rest = Rest(self.0.strip_prefix(b"[")?);
        let pair = (rest.int().filter(|_| rest.skip(&[separator]))?, rest.int().filter(|_| rest.skip(b"]"))?);
        *self = rest;
        Some(pair)
    }

    /// A letter, and then letters, digits, `-` and `_`.
    #[inline]
    pub fn word(&mut self) -> Option<&'a [u8]> {
        let word = self.take_while(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_');
        word.first().is_some_and(u8::is_ascii_alphabetic).then_some(word)
    }

    #[inline]
    pub fn end_of_line(&mut self) -> bool {
        self.skip(b"\n") || self.skip(b"\r\n")
    }
}
