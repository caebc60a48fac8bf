//! What a decoder knows about a request.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A longer segment of a path is taken for an identifier.
const SEGMENT_MAX: usize = 24;
/// The segments that name a kind of request.
const SEGMENTS_MAX: usize = 8;

/// `http` is HTTP/1 or HTTP/2 without gRPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    Http,
    Grpc,
    Redis,
    Postgresql,
    Mysql,
}

impl Protocol {
    /// Whether its requests have a method and a route, instead of a command.
    pub fn has_routes(self) -> bool {
        matches!(self, Protocol::Http | Protocol::Grpc)
    }
}

/// What similar requests have in common, such as `POST /orders/*` or `INSERT orders`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Kind {
    pub protocol: Protocol,
    /// The method or the command, in capitals.
    pub verb: String,
    /// The route or the table. It may be empty.
    pub object: String,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.verb, if self.object.is_empty() { "" } else { " " }, self.object)
    }
}

#[derive(Debug)]
pub(crate) struct Request {
    pub kind: Kind,
    /// The path with its query, the statement, or the command with its arguments. It is never stored.
    pub text: String,
    /// Whether a healthy server may refuse it. None refuses a `ROLLBACK`.
    pub can_fail: bool,
    pub has_idempotency_key: bool,
}

impl Request {
    pub fn of_route(protocol: Protocol, method: &str, target: &str) -> Request {
        // A request to a proxy has the whole URL.
        let absolute =
            target.strip_prefix("http://").map(|rest| rest.find('/').map_or("/", |at| &rest[at..]));
        let target = absolute.unwrap_or(target);
        let object = if protocol == Protocol::Grpc { target.to_owned() } else { route(path_of(target)) };
        let kind = Kind { protocol, verb: method.to_ascii_uppercase(), object };
        Request { kind, text: target.to_owned(), can_fail: true, has_idempotency_key: false }
    }
}

pub(crate) fn path_of(target: &str) -> &str {
    target.split_once('?').map_or(target, |(path, _)| path)
}

pub(crate) fn is_idempotency_key(header: &[u8]) -> bool {
    header.eq_ignore_ascii_case(b"idempotency-key") || header.eq_ignore_ascii_case(b"x-idempotency-key")
}

/// A path with `*` for each segment that looks like an identifier.
fn route(path: &str) -> String {
    let is_word = |segment: &str| {
        let is_version = matches!(segment.as_bytes(), [b'v', b'0'..=b'9']);
        is_version
            || segment.len() <= SEGMENT_MAX
                && segment.bytes().all(|c| c.is_ascii_alphabetic() || b"-_.".contains(&c))
    };
    let mut segments = Vec::from_iter(path.split('/').map(|it| if is_word(it) { it } else { "*" }));
    if segments.len() > SEGMENTS_MAX {
        segments.truncate(SEGMENTS_MAX);
        segments.push("**");
    }
    segments.join("/")
}
