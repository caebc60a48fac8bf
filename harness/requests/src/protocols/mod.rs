//! The decoders of the protocols whose replies come in the order of their requests.

mod http1;
mod mysql;
mod postgres;
pub(crate) mod redis;
mod sql;

use crate::request::Request;
use crate::{ErrorReply, Kind, Opaque};

/// What a piece is to its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// It belongs to no request, like a login or a notification.
    Aside,
    /// Headers, or the size of a chunk.
    Framing,
    Content,
    /// Content of a reply that only the end of the connection ends.
    UntilClose,
}

/// The next bytes from one side.
#[derive(Debug)]
pub(crate) struct Piece {
    pub len: usize,
    pub part: Part,
    /// Whether it ends a request or a reply.
    pub is_last: bool,
    /// What is sent in its place, because of a fault.
    pub edit: Option<Vec<u8>>,
}

impl Piece {
    fn new(len: usize, part: Part, is_last: bool) -> Piece {
        Piece { len, part, is_last, edit: None }
    }

    fn aside(len: usize) -> Piece {
        Piece::new(len, Part::Aside, false)
    }

    fn whole(len: usize) -> Piece {
        Piece::new(len, Part::Content, true)
    }

    /// What to send for it, if it is the beginning of `input`.
    pub fn bytes<'a>(&'a self, input: &'a [u8]) -> &'a [u8] {
        self.edit.as_deref().unwrap_or(&input[..self.len])
    }
}

/// How a request fails before the server has acted.
pub(crate) enum Refusal {
    /// The client gets these bytes, and then perhaps the end of the connection.
    Answer(Vec<u8>, bool),
    /// The server gets these bytes instead. The decoder edits its reply.
    Instead(Vec<u8>),
}

/// `None` if more bytes are needed. The next call then gets the same bytes and more.
pub(crate) type Decoded<T> = Result<Option<T>, Opaque>;

pub(crate) trait Decoder: Send {
    /// The first piece of what the client has sent, and the request that begins with it, if any.
    fn request(&mut self, bytes: &[u8]) -> Decoded<(Piece, Option<Request>)>;

    /// The first piece of what the server has sent.
    fn reply(&mut self, bytes: &[u8]) -> Decoded<Piece>;

    /// Makes the request fail that has just begun. Also returns the error that it gets.
    fn refuse(&mut self, kind: &Kind, error: &ErrorReply, retry_after: Option<u64>) -> (Refusal, ErrorReply);

    /// What makes the server send the replies that it holds back, before its connection is closed.
    fn flush(&self) -> Option<Vec<u8>> {
        None
    }

    /// A last reply that leaves open whether the server has acted, if the protocol has one.
    fn farewell(&self, _error: &ErrorReply, _retry_after: Option<u64>) -> Option<(Vec<u8>, ErrorReply)> {
        None
    }
}

pub(crate) enum Guess {
    Known(Box<dyn Decoder>),
    TooShort,
    Unknown,
}

/// The protocol of a client that begins with these bytes.
pub(crate) fn guess(bytes: &[u8]) -> Guess {
    match bytes {
        [b'*', ..] => redis::guess(bytes),
        [0, ..] => postgres::guess(bytes),
        _ => http1::guess(bytes),
    }
}

pub(crate) fn mysql() -> Box<dyn Decoder> {
    Box::<mysql::Mysql>::default()
}

/// The length of the first line with its end.
fn line(bytes: &[u8]) -> Option<usize> {
    bytes.iter().position(|byte| *byte == b'\n').map(|at| at + 1)
}
