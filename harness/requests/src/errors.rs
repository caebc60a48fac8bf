//! The errors that a request can get, by the names that their protocols have for them.

use std::fmt;
use std::str::FromStr;

use crate::Protocol;
use crate::protocols::redis;
use crate::request::Request;

/// gRPC's status codes from 1 on.
const GRPC: [&str; 16] = [
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];
pub(crate) const UNAVAILABLE: usize = 14;
/// Some clients recognize these by their whole text.
pub(crate) const READONLY: &str = "READONLY You can't write against a read only replica.";
pub(crate) const LOADING: &str = "LOADING Redis is loading the dataset in memory";
const REDIS: [&str; 8] = [
    READONLY,
    LOADING,
    "OOM command not allowed when used memory > 'maxmemory'.",
    "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    "CLUSTERDOWN The cluster is down",
    "TRYAGAIN Multiple keys request during rehashing of slot",
    "NOSCRIPT No matching script. Please use EVAL.",
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ErrorReply {
    /// The commonest transient error of the request's protocol.
    Usual,
    /// No reply, and a reset of the connection.
    Reset,
    Status(u16),
    Grpc(usize),
    SqlState(String),
    Mysql(u16),
    /// The whole message.
    Redis(&'static str),
}

fn first_word(text: &str) -> &str {
    text.split_once(' ').map_or(text, |(word, _)| word)
}

impl ErrorReply {
    pub fn fits(&self, protocol: Protocol) -> bool {
        match self {
            ErrorReply::Usual | ErrorReply::Reset => true,
            ErrorReply::Status(_) => protocol.has_routes(),
            ErrorReply::Grpc(_) => protocol == Protocol::Grpc,
            ErrorReply::SqlState(_) => protocol == Protocol::Postgresql,
            ErrorReply::Mysql(_) => protocol == Protocol::Mysql,
            ErrorReply::Redis(_) => protocol == Protocol::Redis,
        }
    }

    /// Whether a real server could refuse this request with it. One that is read-only or full still answers reads. `None` for a
    /// script or a function, which may be either.
    pub(crate) fn can_refuse(&self, Request { kind, text, can_fail, .. }: &Request) -> Option<bool> {
        let writes = || {
            let is_change =
                |word: &str| ["INSERT", "UPDATE", "DELETE"].iter().any(|it| word.eq_ignore_ascii_case(it));
            !["SELECT", "WITH", "COMMIT"].contains(&&*kind.verb)
                || text.split(|c: char| c.is_whitespace() || "();".contains(c)).any(is_change)
        };
        let is_call = || text.to_ascii_lowercase().contains(&format!("{}(", kind.object));
        let writes = || Some(writes()).filter(|writes| *writes || !is_call());
        Some(match self {
            ErrorReply::Reset => true,
            _ if !can_fail => false,
            ErrorReply::Redis(message) => redis::refuses(message, &kind.verb)?,
            ErrorReply::SqlState(state) if state == "25006" => writes()?,
            // Constraints can be deferred.
            ErrorReply::SqlState(state) if state.starts_with("23") => writes()? || kind.verb == "COMMIT",
            ErrorReply::Mysql(1062 | 1290 | 1451 | 1452 | 1792 | 1836) => writes()?,
            _ => true,
        })
    }

    /// Whether a client may conclude from it that the server has not acted.
    pub fn is_definite(&self) -> bool {
        match self {
            ErrorReply::Usual | ErrorReply::Reset => false,
            ErrorReply::Status(status) => *status < 500,
            ErrorReply::Grpc(code) => ![1, 2, 4, 8, 13, UNAVAILABLE, 15].contains(code),
            ErrorReply::SqlState(_) | ErrorReply::Mysql(_) | ErrorReply::Redis(_) => true,
        }
    }

    /// Its HTTP status. A proxy says 503 if it has found no server, and 502 if the server has not answered.
    pub(crate) fn status(&self, has_acted: bool) -> u16 {
        match self {
            ErrorReply::Status(status) => *status,
            _ if has_acted => 502,
            _ => 503,
        }
    }
}

impl FromStr for ErrorReply {
    type Err = String;

    fn from_str(given: &str) -> Result<Self, String> {
        let text = given.to_ascii_uppercase();
        let is_state = text.len() == 5
            && text.bytes().all(|c| c.is_ascii_alphanumeric())
            && text.bytes().any(|c| c.is_ascii_digit());
        let known = match text.parse() {
            _ if is_state => Some(ErrorReply::SqlState(text.clone())),
            _ if text == "RESET" => Some(ErrorReply::Reset),
            Ok(status @ 400..=599) => Some(ErrorReply::Status(status)),
            Ok(number @ (1000..=1999 | 3000..=4999)) => Some(ErrorReply::Mysql(number)),
            _ => GRPC.iter().position(|name| *name == text).map(|at| ErrorReply::Grpc(at + 1)),
        };
        known.or_else(|| REDIS.into_iter().find(|it| first_word(it) == text).map(ErrorReply::Redis)).ok_or_else(|| {
            format!(
                "`{given}` is no known error; use an HTTP status from 400 to 599, a gRPC code such as `UNAVAILABLE`, a SQLSTATE of \
                 PostgreSQL such as \"40001\", a number of MySQL such as 1213, `reset`, or one of Redis: {}",
                REDIS.map(first_word).join(", ")
            )
        })
    }
}

impl fmt::Display for ErrorReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ErrorReply::Usual => f.write_str("an error"),
            ErrorReply::Reset => f.write_str("a reset"),
            ErrorReply::Status(number) | ErrorReply::Mysql(number) => write!(f, "{number}"),
            ErrorReply::Grpc(code) => f.write_str(GRPC[code - 1]),
            ErrorReply::SqlState(state) => f.write_str(state),
            ErrorReply::Redis(message) => f.write_str(first_word(message)),
        }
    }
}
