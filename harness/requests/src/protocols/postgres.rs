//! Version 3 of PostgreSQL's protocol. A request is a `Query` or an `Execute`.
//!
//! A refused statement is replaced by one that the server rejects, so that it aborts the transaction itself.

use std::collections::{BTreeMap, VecDeque};

use super::{Decoded, Decoder, Guess, Part, Piece, Refusal, sql};
use crate::request::Request;
use crate::{ErrorReply, Kind, Opaque, Protocol};

/// Neither a statement nor the name of a portal. The server's error quotes it.
const MARK: &str = "squall_request_error";
/// The most statements, and the most portals, whose texts are kept.
const NAMES_MAX: usize = 10_000;

/// What the server has yet to answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Query,
    Execute,
    /// The start, a `Sync` or a function call.
    Ready,
    /// A `Sync` after which squall has sent a `ROLLBACK`, and then that.
    HiddenSync,
    Rollback,
}

#[derive(Default)]
struct Postgres {
    has_started: bool,
    /// Each with the SQLSTATE that it gets.
    awaited: VecDeque<(Awaited, Option<String>)>,
    /// The texts of prepared statements and of portals, by their names.
    statements: BTreeMap<Vec<u8>, String>,
    portals: BTreeMap<Vec<u8>, String>,
    /// Whether the client has asked for an isolation level that has serialization failures.
    is_strict: bool,
    /// Whether a `COMMIT` was refused since the last `Sync`. A failed commit ends its transaction.
    owes_rollback: bool,
}

pub(super) fn guess(bytes: &[u8]) -> Guess {
    match bytes {
        // A start, or a cancellation.
        [0, 0, _, _, 0, 3, 0, 0..=2, b'A'..=b'z', ..] | [0, 0, _, _, 0x04, 0xd2, 0x16, 0x2e, ..] => {
            Guess::Known(Box::<Postgres>::default())
        }
        _ => Guess::Unknown,
    }
}

/// The content of a message whose length stands at `at`.
fn content(bytes: &[u8], at: usize) -> Decoded<&[u8]> {
    let Some((length, rest)) = bytes[at..].split_first_chunk() else { return Ok(None) };
    Ok(rest.get(..u32::from_be_bytes(*length).checked_sub(4).ok_or(Opaque::Malformed)? as usize))
}

fn message(tag: u8, content: &str) -> Vec<u8> {
    [&[tag][..], &(content.len() as u32 + 4).to_be_bytes(), content.as_bytes()].concat()
}

fn error_response(state: &str) -> Vec<u8> {
    let text = match state {
        "40001" => "could not serialize access due to concurrent update",
        "40P01" => "deadlock detected",
        "57014" => "canceling statement due to statement timeout",
        "55P03" => "canceling statement due to lock timeout",
        "25006" => "cannot execute this statement in a read-only transaction",
        "53100" => "could not extend file: No space left on device",
        "57P01" => "terminating connection due to administrator command",
        "08P01" => "server conn crashed?",
        _ => "error injected by squall",
    };
    let severity = if is_fatal(state) { "FATAL" } else { "ERROR" };
    message(b'E', &format!("S{severity}\0V{severity}\0C{state}\0M{text}\0\0"))
}

/// Whether the server closes the connection after this error.
fn is_fatal(state: &str) -> bool {
    state.starts_with("08") || state.starts_with("57P")
}

fn remember(texts: &mut BTreeMap<Vec<u8>, String>, name: &[u8], text: String) {
    if texts.len() >= NAMES_MAX {
        texts.pop_last();
    }
    texts.insert(name.to_vec(), text);
}

impl Postgres {
    fn statement(&mut self, awaited: Awaited, text: String) -> Request {
        self.awaited.push_back((awaited, None));
        let request = sql::request(Protocol::Postgresql, text);
        if ["BEGIN", "SET"].contains(&&*request.kind.verb) {
            let text = request.text.to_ascii_uppercase();
            self.is_strict |= text.contains("SERIALIZABLE") || text.contains("REPEATABLE READ");
        }
        request
    }
}

impl Decoder for Postgres {
    fn request(&mut self, bytes: &[u8]) -> Decoded<(Piece, Option<Request>)> {
        let tagged = usize::from(self.has_started);
        let Some(content) = content(bytes, tagged)? else { return Ok(None) };
        let mut piece = Piece::aside(tagged + 4 + content.len());
        let mut strings = content.split(|byte| *byte == 0);
        let [first, second] = [(); 2].map(|()| strings.next().unwrap_or_default());
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        match bytes[0] {
            _ if !std::mem::replace(&mut self.has_started, true) => {
                self.awaited.push_back((Awaited::Ready, None))
            }
            b'Q' => {
                return Ok(Some((
                    Piece::whole(piece.len),
                    Some(self.statement(Awaited::Query, text(first))),
                )));
            }
            b'E' => {
                let text = self.portals.get(first).cloned().unwrap_or_default();
                return Ok(Some((Piece::whole(piece.len), Some(self.statement(Awaited::Execute, text)))));
            }
            b'P' => remember(&mut self.statements, first, text(second)),
            b'B' => {
                remember(&mut self.portals, first, self.statements.get(second).cloned().unwrap_or_default())
            }
            b'C' => _ = first.strip_prefix(b"S").map(|name| self.statements.remove(name)),
            b'S' if std::mem::take(&mut self.owes_rollback) => {
                piece.edit = Some([message(b'S', ""), message(b'Q', "ROLLBACK\0")].concat());
                self.awaited.extend([(Awaited::HiddenSync, None), (Awaited::Rollback, None)]);
            }
            b'S' | b'F' => self.awaited.push_back((Awaited::Ready, None)),
            _ => {}
        }
        Ok(Some((piece, None)))
    }

    fn reply(&mut self, bytes: &[u8]) -> Decoded<Piece> {
        let Some(content) = content(bytes, 1)? else { return Ok(None) };
        let (tag, len) = (bytes[0], 5 + content.len());
        let Some((awaited, state)) = self.awaited.front() else { return Ok(Some(Piece::aside(len))) };
        let hidden = Piece { edit: Some(Vec::new()), ..Piece::aside(len) };
        let mut piece = match (awaited, tag) {
            (_, b'W') => return Err(Opaque::Uses("replication")),
            // The server ignores the `Sync` that has followed.
            (Awaited::Execute, b'G') => return Err(Opaque::Uses("a prepared `COPY`")),
            (Awaited::HiddenSync, b'Z') | (Awaited::Rollback, b'C' | b'N') => hidden,
            (Awaited::Query, b'C' | b'N') if state.is_some() => hidden,
            (Awaited::Query, b'Z') | (Awaited::Execute, b'C' | b'I' | b's' | b'E') => Piece::whole(len),
            // After an error the server skips all up to the `Sync`, which this answers.
            (Awaited::Execute, b'Z') => Piece::whole(0),
            (Awaited::Query, b'T' | b'C' | b'I' | b'E')
            | (Awaited::Query | Awaited::Execute, b'D' | b'd') => Piece::new(len, Part::Content, false),
            _ => Piece::aside(len),
        };
        if tag == b'E' && content.windows(MARK.len()).any(|it| it == MARK.as_bytes()) {
            piece.edit = state.as_deref().map(error_response);
        }
        if tag == b'Z' || piece.is_last {
            self.awaited.pop_front();
        }
        Ok(Some(piece))
    }

    fn refuse(&mut self, kind: &Kind, error: &ErrorReply, _: Option<u64>) -> (Refusal, ErrorReply) {
        let state = match error {
            ErrorReply::SqlState(state) => state.clone(),
            _ => if self.is_strict { "40001" } else { "57014" }.to_owned(),
        };
        let (awaited, _) = self.awaited.pop_back().unwrap_or((Awaited::Query, None));
        if is_fatal(&state) {
            return (Refusal::Answer(error_response(&state), true), ErrorReply::SqlState(state));
        }
        self.awaited.push_back((awaited, Some(state.clone())));
        let instead = match (awaited, kind.verb == "COMMIT") {
            (Awaited::Query, true) => message(b'Q', &format!("ROLLBACK; SELECT {MARK}\0")),
            (Awaited::Query, false) => message(b'Q', &format!("SELECT {MARK}\0")),
            (_, is_commit) => {
                self.owes_rollback |= is_commit;
                message(b'E', &format!("{MARK}\0\0\0\0\0"))
            }
        };
        (Refusal::Instead(instead), ErrorReply::SqlState(state))
    }

    fn flush(&self) -> Option<Vec<u8>> {
        Some(message(b'H', ""))
    }

    /// What PgBouncer says when it has lost the server.
    fn farewell(&self, _: &ErrorReply, _: Option<u64>) -> Option<(Vec<u8>, ErrorReply)> {
        Some((error_response("08P01"), ErrorReply::SqlState("08P01".to_owned())))
    }
}
