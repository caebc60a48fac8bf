//! RESP2 and RESP3. Only the boundaries of values matter here, so none is built.

use std::collections::VecDeque;

use super::{Decoded, Decoder, Guess, Piece, Refusal, line};
use crate::errors::{LOADING, READONLY};
use crate::request::Request;
use crate::{ErrorReply, Kind, Opaque, Protocol};

/// Commands about the connection, which a server accepts even while it loads its data.
const INFALLIBLE: [&str; 14] = [
    "MULTI", "DISCARD", "WATCH", "UNWATCH", "HELLO", "AUTH", "SELECT", "CLIENT", "QUIT", "RESET", "INFO",
    "COMMAND", "CONFIG", "SENTINEL",
];
/// The commands to which Redis gives the flag `denyoom`, and the others that write.
const GROWING: &str = "APPEND BITFIELD BITOP BLMOVE BRPOPLPUSH COPY DECR DECRBY GEOADD GEORADIUS GEORADIUSBYMEMBER \
    GEOSEARCHSTORE GETSET HINCRBY HINCRBYFLOAT HMSET HSET HSETNX INCR INCRBY INCRBYFLOAT LINSERT LMOVE LPUSH \
    LPUSHX LSET MSET MSETNX PFADD PFDEBUG PFMERGE PSETEX RESTORE RESTORE-ASKING RPOPLPUSH RPUSH RPUSHX SADD \
    SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE SORT SUNIONSTORE XADD XSETID ZADD ZDIFFSTORE \
    ZINCRBY ZINTERSTORE ZRANGESTORE ZUNIONSTORE";
const OTHER_WRITES: &str = "BLMPOP BLPOP BRPOP BZMPOP BZPOPMAX BZPOPMIN DEL EXPIRE EXPIREAT FLUSHALL FLUSHDB GETDEL GETEX HDEL \
    HEXPIRE HEXPIREAT HGETDEL HGETEX HPERSIST HPEXPIRE HPEXPIREAT LMPOP LPOP LREM LTRIM MIGRATE MOVE PERSIST \
    PEXPIRE PEXPIREAT RENAME RENAMENX RPOP SMOVE SPOP SREM SWAPDB UNLINK XACK XAUTOCLAIM XCLAIM XDEL XGROUP \
    XREADGROUP XTRIM ZMPOP ZPOPMAX ZPOPMIN ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE";
/// How much of a command's words is searched.
const TEXT_MAX: usize = 4096;

/// How far an incomplete value has been read, so that a long one is read once.
#[derive(Default)]
struct Scan {
    at: usize,
    /// The values that follow the one at `at`.
    left: usize,
}

#[derive(Default)]
struct Redis {
    scans: [Scan; 2],
    /// For each open command, the error that replaces its reply.
    awaited: VecDeque<Option<String>>,
    /// The latest error, until the next reply. A server does not leave a state such as `READONLY` within a pipeline.
    state: Option<&'static str>,
}

fn is_write(verb: &str) -> bool {
    GROWING.split(' ').chain(OTHER_WRITES.split(' ')).any(|it| it == verb)
}

/// Whether a server gives this error for this command. `None` if that depends on what a script does.
pub(crate) fn refuses(error: &str, verb: &str) -> Option<bool> {
    match (error.split(' ').next(), verb) {
        (Some("NOSCRIPT"), _) => Some(verb.starts_with("EVALSHA")),
        (Some("TRYAGAIN"), _) | (Some("OOM"), "EXEC") => Some(true),
        (Some("READONLY" | "OOM"), "EVAL" | "EVALSHA" | "FCALL") => None,
        // The commands of modules.
        (Some("READONLY" | "OOM"), _) if verb.contains('.') => None,
        _ => Some(also_refuses(error, verb)),
    }
}

/// Whether a server that has just given this error also refuses this command.
fn also_refuses(error: &str, verb: &str) -> bool {
    match error.split(' ').next() {
        Some("READONLY") => is_write(verb) || ["EVAL", "EVALSHA", "FCALL"].contains(&verb),
        Some("OOM") => GROWING.split(' ').any(|it| it == verb),
        Some("NOSCRIPT" | "TRYAGAIN") => false,
        _ => true,
    }
}

pub(super) fn guess(bytes: &[u8]) -> Guess {
    let rest = &bytes[1 + bytes[1..].iter().take_while(|it| it.is_ascii_digit()).count()..];
    match rest {
        [b'\r', b'\n', b'$', ..] => Guess::Known(Box::<Redis>::default()),
        _ if b"\r\n".starts_with(rest) => Guess::TooShort,
        _ => Guess::Unknown,
    }
}

/// The number in the first line of a value. `None` for a null.
fn count(line: &[u8]) -> Result<Option<usize>, Opaque> {
    let number = str::from_utf8(&line[1..]).ok().and_then(|it| it.trim_end().parse::<i32>().ok());
    Ok(usize::try_from(number.ok_or(Opaque::Malformed)?).ok())
}

impl Scan {
    /// The length of the first value.
    fn value(&mut self, bytes: &[u8]) -> Decoded<usize> {
        loop {
            let Some(len) = line(&bytes[self.at..]) else { return Ok(None) };
            let first = &bytes[self.at..self.at + len];
            let (more, inner) = match first[0] {
                b'+' | b'-' | b':' | b'_' | b'#' | b',' | b'(' => (0, 0),
                b'$' | b'=' | b'!' => (count(first)?.map_or(0, |length| length + 2), 0),
                b'*' | b'~' | b'>' => (0, count(first)?.unwrap_or(0)),
                b'%' => (0, 2 * count(first)?.unwrap_or(0)),
                b'|' => (0, 2 * count(first)?.unwrap_or(0) + 1),
                _ => return Err(Opaque::Malformed),
            };
            if bytes.len() < self.at + len + more {
                return Ok(None);
            }
            self.at += len + more;
            let Some(left) = (self.left + inner).checked_sub(1) else {
                return Ok(Some(std::mem::take(self).at));
            };
            self.left = left;
        }
    }
}

/// The first words of a whole command, separated by spaces.
fn words(command: &[u8]) -> Option<String> {
    let (mut rest, mut text) = (command.strip_prefix(b"*")?, Vec::new());
    rest = &rest[line(rest)?..];
    while rest.starts_with(b"$") && text.len() < TEXT_MAX {
        let (head, tail) = rest.split_at(line(rest)?);
        let len = count(head).ok()??;
        text.extend_from_slice(tail.get(..len.min(TEXT_MAX))?);
        text.push(b' ');
        rest = tail.get(len + 2..)?;
    }
    text.pop().map(|_| String::from_utf8_lossy(&text).into_owned())
}

impl Decoder for Redis {
    fn request(&mut self, bytes: &[u8]) -> Decoded<(Piece, Option<Request>)> {
        let Some(len) = self.scans[0].value(bytes)? else { return Ok(None) };
        let text = words(&bytes[..len]).ok_or(Opaque::Malformed)?;
        let mut names = text.split(' ').map(str::to_ascii_uppercase);
        let verb = names.next().unwrap_or_default();
        match &*verb {
            "PSYNC" | "SYNC" | "REPLCONF" | "MONITOR" => return Err(Opaque::Uses("replication")),
            "CLIENT" if names.next().is_some_and(|it| it == "REPLY") => {
                return Err(Opaque::Uses("`CLIENT REPLY`"));
            }
            _ if verb.ends_with("SUBSCRIBE") => return Err(Opaque::Uses("subscriptions")),
            _ => self.awaited.push_back(None),
        }
        let can_fail = !INFALLIBLE.contains(&&*verb);
        let kind = Kind { protocol: Protocol::Redis, verb, object: String::new() };
        let mut piece = Piece::whole(len);
        if let Some(error) = self.state.filter(|error| can_fail && also_refuses(error, &kind.verb))
            && let (Refusal::Instead(bytes), _) = self.refuse(&kind, &ErrorReply::Redis(error), None)
        {
            piece.edit = Some(bytes);
        }
        Ok(Some((piece, Some(Request { kind, text, can_fail, has_idempotency_key: false }))))
    }

    fn reply(&mut self, bytes: &[u8]) -> Decoded<Piece> {
        let Some(len) = self.scans[1].value(bytes)? else { return Ok(None) };
        self.state = None;
        Ok(Some(match (bytes[0] != b'>').then(|| self.awaited.pop_front()).flatten() {
            Some(error) => Piece { edit: error.map(String::into_bytes), ..Piece::whole(len) },
            None => Piece::aside(len),
        }))
    }

    fn refuse(&mut self, kind: &Kind, error: &ErrorReply, _: Option<u64>) -> (Refusal, ErrorReply) {
        let message = match error {
            ErrorReply::Redis(message) => message,
            _ if is_write(&kind.verb) => READONLY,
            _ => LOADING,
        };
        // Within a transaction, only `EXEC` reports a missing script, and the other commands take effect.
        if message.starts_with("NOSCRIPT") && kind.verb.starts_with("EVALSHA") {
            let missing = format!("*3\r\n$7\r\nEVALSHA\r\n$40\r\n{:040}\r\n$1\r\n0\r\n", 0);
            return (Refusal::Instead(missing.into()), ErrorReply::Redis(message));
        }
        // Like a refused command, an unknown one makes a transaction fail.
        let (instead, prefix): (&[u8], _) = match &*kind.verb {
            "EXEC" => (b"*1\r\n$7\r\nDISCARD\r\n", "EXECABORT Transaction discarded because of: "),
            _ => (b"*1\r\n$12\r\nSQUALL.FAULT\r\n", ""),
        };
        self.state = Some(message);
        self.awaited.pop_back();
        self.awaited.push_back(Some(format!("-{prefix}{message}\r\n")));
        (Refusal::Instead(instead.to_vec()), ErrorReply::Redis(message))
    }
}
