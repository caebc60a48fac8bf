//! The frames of HTTP/2 (RFC 9113), as far as a relay must read and write them.

use crate::Opaque;
use crate::protocols::Decoded;

pub(crate) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
pub(crate) const DATA: u8 = 0;
pub(crate) const HEADERS: u8 = 1;
pub(crate) const RST_STREAM: u8 = 3;
pub(crate) const SETTINGS: u8 = 4;
pub(crate) const PUSH_PROMISE: u8 = 5;
const PING: u8 = 6;
pub(crate) const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;
pub(crate) const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 0x20;
/// The length of a frame's header, and of the longest payload that every peer accepts.
pub(crate) const HEAD: usize = 9;
const PAYLOAD_MAX: usize = 16_384;

pub(crate) type Headers = Vec<(Vec<u8>, Vec<u8>)>;

#[derive(Clone, Copy)]
pub(crate) struct Frame<'a> {
    pub kind: u8,
    flags: u8,
    pub stream: u32,
    pub payload: &'a [u8],
}

impl<'a> Frame<'a> {
    pub fn first(bytes: &'a [u8]) -> Option<Frame<'a>> {
        let (&[a, b, c, kind, flags, stream @ ..], rest) = bytes.split_first_chunk::<HEAD>()?;
        let payload = rest.get(..u32::from_be_bytes([0, a, b, c]) as usize)?;
        Some(Frame { kind, flags, stream: u32::from_be_bytes(stream) & 0x7fff_ffff, payload })
    }

    pub fn ends_stream(self) -> bool {
        matches!(self.kind, DATA | HEADERS) && self.flags & END_STREAM != 0
    }

    /// The limit on concurrent streams that it sets, if any.
    pub fn streams_max(self) -> Option<u32> {
        let mut settings = (self.kind == SETTINGS).then_some(self.payload)?.as_chunks::<6>().0.iter();
        settings.find_map(|it| it.strip_prefix(&[0, 3])?.try_into().ok()).map(u32::from_be_bytes)
    }

    /// The acknowledgement that it asks for, if any.
    pub fn acknowledgement(self) -> Option<Vec<u8>> {
        let echo = if self.kind == PING { self.payload } else { &[] };
        (matches!(self.kind, SETTINGS | PING) && self.flags & ACK == 0)
            .then(|| frame(self.kind, ACK, 0, echo))
    }

    /// The payload of `DATA` or `HEADERS` without padding and priority.
    pub fn content(self) -> Option<&'a [u8]> {
        let (padding, rest) =
            if self.flags & PADDED != 0 { self.payload.split_first()? } else { (&0, self.payload) };
        let skip = if self.kind == HEADERS && self.flags & PRIORITY != 0 { 5 } else { 0 };
        rest.get(skip..rest.len().checked_sub((*padding).into())?)
    }

    /// The block of headers that this frame at the start of `bytes` begins, and the length of all its frames.
    pub fn block(self, bytes: &[u8]) -> Decoded<(Vec<u8>, usize)> {
        let mut block = self.content().ok_or(Opaque::Malformed)?.to_vec();
        let (mut flags, mut len) = (self.flags, HEAD + self.payload.len());
        while flags & END_HEADERS == 0 {
            let Some(next) = Frame::first(&bytes[len..]) else { return Ok(None) };
            if next.kind != CONTINUATION {
                return Err(Opaque::Malformed);
            }
            block.extend_from_slice(next.payload);
            (flags, len) = (next.flags, len + HEAD + next.payload.len());
        }
        Ok(Some((block, len)))
    }
}

pub(crate) fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Frames with these headers as literals, which mean the same whatever blocks the peer has had before.
pub(crate) fn headers(stream: u32, all: &Headers, ends_stream: bool) -> Vec<u8> {
    // Sets the size of the dynamic table to 0, which satisfies any limit of the peer's.
    let mut block = vec![0x20];
    for (name, value) in all {
        block.push(0);
        for text in [name, value] {
            block.extend(loona_hpack::encoder::encode_integer(text.len(), 7));
            block.extend_from_slice(text);
        }
    }
    let last = (block.len() - 1) / PAYLOAD_MAX;
    let frames = block.chunks(PAYLOAD_MAX).enumerate().map(|(at, part)| {
        let (kind, flags) = if at == 0 { (HEADERS, u8::from(ends_stream)) } else { (CONTINUATION, 0) };
        frame(kind, flags | if at == last { END_HEADERS } else { 0 }, stream, part)
    });
    frames.flatten().collect()
}
