//! HTTP/1.0 and HTTP/1.1, with the lengths of bodies as in RFC 9112, section 6.

use std::collections::VecDeque;
use std::mem::MaybeUninit;

use httparse::{Header, ParserConfig, Status};

use super::{Decoded, Decoder, Guess, Part, Piece, Refusal, line};
use crate::request::{Request, is_idempotency_key};
use crate::{ErrorReply, Kind, Opaque, Protocol};

const HEADERS_MAX: usize = 128;

/// What comes next in a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Next {
    #[default]
    Head,
    Bytes(u64),
    ChunkSize,
    Chunk(u64),
    ChunkEnd,
    Trailer,
    UntilClose,
}

#[derive(Default)]
struct Http1 {
    request: Next,
    reply: Next,
    /// Whether each open request is a `HEAD`, and the same for the one that is being answered.
    awaited: VecDeque<bool>,
    answers_head: bool,
    /// Whether a refusal of the latest request must end the connection.
    closes: bool,
}

pub(super) fn guess(bytes: &[u8]) -> Guess {
    let mut request = httparse::Request::new(&mut []);
    let is_partial = request.parse(bytes).is_ok();
    match request.version {
        Some(_) => Guess::Known(Box::<Http1>::default()),
        None if is_partial && bytes.iter().take(3).all(u8::is_ascii_uppercase) => Guess::TooShort,
        None => Guess::Unknown,
    }
}

fn value<'a>(headers: &[Header<'a>], name: &str) -> Option<&'a [u8]> {
    headers.iter().rfind(|it| it.name.eq_ignore_ascii_case(name)).map(|it| it.value)
}

/// The body that these headers announce, if any.
fn body(headers: &[Header<'_>]) -> Decoded<Next> {
    if let Some(codings) = value(headers, "transfer-encoding") {
        let is_chunked = codings.to_ascii_lowercase().ends_with(b"chunked");
        return is_chunked.then_some(Some(Next::ChunkSize)).ok_or(Opaque::Malformed);
    }
    let Some(length) = value(headers, "content-length") else { return Ok(None) };
    match str::from_utf8(length).ok().and_then(|it| it.parse().ok()).ok_or(Opaque::Malformed)? {
        0 => Ok(Some(Next::Head)),
        length => Ok(Some(Next::Bytes(length))),
    }
}

impl Next {
    /// Takes a piece of a body.
    fn take(&mut self, bytes: &[u8]) -> Decoded<Piece> {
        let all = bytes.len() as u64;
        let (len, part, next) = match *self {
            Next::Head | Next::UntilClose => (bytes.len(), Part::UntilClose, *self),
            Next::Bytes(left) if left > all => (bytes.len(), Part::Content, Next::Bytes(left - all)),
            Next::Chunk(left) if left > all => (bytes.len(), Part::Content, Next::Chunk(left - all)),
            Next::Bytes(left) => (left as usize, Part::Content, Next::Head),
            Next::Chunk(left) => (left as usize, Part::Content, Next::ChunkEnd),
            Next::ChunkSize => match httparse::parse_chunk_size(bytes).map_err(|_| Opaque::Malformed)? {
                Status::Partial => return Ok(None),
                Status::Complete((len, 0)) => (len, Part::Framing, Next::Trailer),
                Status::Complete((len, size)) => (len, Part::Framing, Next::Chunk(size)),
            },
            Next::ChunkEnd | Next::Trailer => match line(bytes) {
                None => return Ok(None),
                Some(len) if *self == Next::ChunkEnd => (len, Part::Framing, Next::ChunkSize),
                Some(len) => (len, Part::Framing, if len <= 2 { Next::Head } else { Next::Trailer }),
            },
        };
        *self = next;
        Ok(Some(Piece::new(len, part, next == Next::Head)))
    }
}

/// A reply such as a proxy gives: plain text, whatever the server's own errors look like.
fn error_reply(status: u16, retry_after: Option<u64>, is_head: bool, closes: bool) -> Vec<u8> {
    let reason =
        http::StatusCode::from_u16(status).ok().and_then(|it| it.canonical_reason()).unwrap_or("Error");
    let retry = retry_after.map(|seconds| format!("Retry-After: {seconds}\r\n")).unwrap_or_default();
    let (close, body) =
        (if closes { "Connection: close\r\n" } else { "" }, if is_head { "" } else { reason });
    let length = reason.len();
    format!("HTTP/1.1 {status} {reason}\r\nContent-Type: text/plain\r\nContent-Length: {length}\r\n{retry}{close}\r\n{body}").into()
}

impl Decoder for Http1 {
    fn request(&mut self, bytes: &[u8]) -> Decoded<(Piece, Option<Request>)> {
        if self.request != Next::Head {
            return Ok(self.request.take(bytes)?.map(|piece| (piece, None)));
        }
        let (mut room, mut head) = ([MaybeUninit::uninit(); HEADERS_MAX], httparse::Request::new(&mut []));
        let parsed = head.parse_with_uninit_headers(bytes, &mut room).map_err(|_| Opaque::Malformed)?;
        let (Status::Complete(len), Some(method), Some(target)) = (parsed, head.method, head.path) else {
            return Ok(None);
        };
        if method == "CONNECT" {
            return Err(Opaque::Uses("a tunnel"));
        }
        self.request = body(head.headers)?.unwrap_or_default();
        self.awaited.push_back(method == "HEAD");
        // After `Expect`, the body may or may not follow.
        self.closes = head.version == Some(0)
            || value(head.headers, "expect").is_some()
            || value(head.headers, "connection").is_some_and(|it| it.eq_ignore_ascii_case(b"close"));
        let has_idempotency_key = head.headers.iter().any(|it| is_idempotency_key(it.name.as_bytes()));
        let request = Request { has_idempotency_key, ..Request::of_route(Protocol::Http, method, target) };
        Ok(Some((Piece::new(len, Part::Framing, self.request == Next::Head), Some(request))))
    }

    fn reply(&mut self, bytes: &[u8]) -> Decoded<Piece> {
        if self.reply != Next::Head {
            return self.reply.take(bytes);
        }
        // Such as a 408 on an idle connection.
        let Some(&is_head) = self.awaited.front() else { return Ok(Some(Piece::aside(bytes.len()))) };
        let (mut room, mut head) = ([MaybeUninit::uninit(); HEADERS_MAX], httparse::Response::new(&mut []));
        let parsed = ParserConfig::default().parse_response_with_uninit_headers(&mut head, bytes, &mut room);
        let Status::Complete(len) = parsed.map_err(|_| Opaque::Malformed)? else { return Ok(None) };
        self.reply = match head.code {
            Some(101) => return Err(Opaque::Uses("an upgrade such as WebSocket")),
            Some(100..200) => return Ok(Some(Piece::aside(len))),
            Some(204 | 304) => Next::Head,
            _ if is_head => Next::Head,
            _ => body(head.headers)?.unwrap_or(Next::UntilClose),
        };
        self.awaited.pop_front();
        self.answers_head = is_head;
        Ok(Some(Piece::new(len, Part::Framing, self.reply == Next::Head)))
    }

    fn refuse(&mut self, _: &Kind, error: &ErrorReply, retry_after: Option<u64>) -> (Refusal, ErrorReply) {
        let (status, is_head) = (error.status(false), self.awaited.pop_back() == Some(true));
        (
            Refusal::Answer(error_reply(status, retry_after, is_head, self.closes), self.closes),
            ErrorReply::Status(status),
        )
    }

    fn farewell(&self, error: &ErrorReply, retry_after: Option<u64>) -> Option<(Vec<u8>, ErrorReply)> {
        let status = error.status(true);
        Some((error_reply(status, retry_after, self.answers_head, true), ErrorReply::Status(status)))
    }
}
