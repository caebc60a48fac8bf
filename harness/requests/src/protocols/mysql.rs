//! The protocol of MySQL and MariaDB after the server's greeting. A request is a `COM_QUERY` or a `COM_STMT_EXECUTE`.
//!
//! A command has the packet number 0, and its reply begins with 1. Only that first packet counts as the reply here.

use std::collections::{BTreeMap, VecDeque};

use super::{Decoded, Decoder, Piece, Refusal, sql};
use crate::request::Request;
use crate::{ErrorReply, Kind, Opaque, Protocol};

const QUIT: u8 = 0x01;
const QUERY: u8 = 0x03;
const PREPARE: u8 = 0x16;
const EXECUTE: u8 = 0x17;
const LONG_DATA: u8 = 0x18;
const CLOSE: u8 = 0x19;
const DUMPS: [u8; 2] = [0x12, 0x1e];
/// The client's flags for zlib and zstd.
const COMPRESSION: u32 = 1 << 5 | 1 << 26;
/// The empty list of query attributes, with which clients of MySQL 8 begin a query.
const NO_ATTRIBUTES: &[u8] = &[0, 1];
/// A packet of this length goes on in the next.
const PACKET_MAX: usize = 0xff_ffff;
const DEADLOCK: u16 = 1213;
const INTERRUPTED: u16 = 1317;

enum Awaited {
    /// With the error that it gets.
    Statement(Option<u16>),
    Prepare(String),
    Other,
}

#[derive(Default)]
struct Prepared {
    text: String,
    parameters: usize,
    /// The types of the parameters, which a client need send only once.
    types: Vec<u8>,
    /// Whether they may have been in a request that was refused.
    owes_types: bool,
    /// Whether the server holds a parameter for the next execution, which a refusal would leave there.
    has_long_data: bool,
}

#[derive(Default)]
pub(super) struct Mysql {
    has_logged_in: bool,
    has_attributes: bool,
    /// Whether the client uses distributed transactions, which a substitute cannot roll back.
    uses_xa: bool,
    awaited: VecDeque<Awaited>,
    prepared: BTreeMap<u32, Prepared>,
    /// The prepared statement of the latest request, if it has one.
    latest: Option<u32>,
}

/// The number and the payload of the first packet.
fn split(bytes: &[u8]) -> Decoded<(u8, &[u8])> {
    let Some((&[a, b, c, number], rest)) = bytes.split_first_chunk() else { return Ok(None) };
    match u32::from_le_bytes([a, b, c, 0]) as usize {
        PACKET_MAX => Err(Opaque::Uses("a message above 16 MiB")),
        len => Ok(rest.get(..len).map(|payload| (number, payload))),
    }
}

fn packet(number: u8, parts: &[&[u8]]) -> Vec<u8> {
    let payload = parts.concat();
    [&payload.len().to_le_bytes()[..3], &[number], &payload].concat()
}

fn number(bytes: &[u8]) -> u32 {
    bytes.first_chunk().copied().map_or(0, u32::from_le_bytes)
}

fn error_packet(code: u16) -> Vec<u8> {
    let text = match code {
        DEADLOCK => "#40001Deadlock found when trying to get lock; try restarting transaction",
        INTERRUPTED => "#70100Query execution was interrupted",
        1205 => "#HY000Lock wait timeout exceeded; try restarting transaction",
        1290 => {
            "#HY000The MySQL server is running with the --read-only option so it cannot execute this statement"
        }
        _ => "#HY000Error injected by squall",
    };
    packet(1, &[&[0xff], &code.to_le_bytes(), text.as_bytes()])
}

impl Prepared {
    /// Notes the types in an execution. Returns it with them, if it has none and the server lacks them.
    fn with_types(&mut self, payload: &[u8]) -> Option<Vec<u8>> {
        let (head, rest) = payload.split_at_checked(10 + self.parameters.div_ceil(8))?;
        let owes_types = std::mem::take(&mut self.owes_types);
        match rest.split_first()? {
            (0, values) if owes_types => return Some(packet(0, &[head, &[1], &self.types, values])),
            (1, rest) => self.types = rest.get(..2 * self.parameters)?.to_vec(),
            _ => {}
        }
        None
    }
}

impl Mysql {
    fn statement(&mut self, text: String, latest: Option<u32>) -> Request {
        self.awaited.push_back(Awaited::Statement(None));
        self.latest = latest;
        let request = sql::request(Protocol::Mysql, text);
        self.uses_xa |= request.kind.verb == "XA";
        request
    }

    fn execute(&mut self, payload: &[u8], piece: &mut Piece) -> Request {
        let (id, mut unknown) = (number(&payload[1..]), Prepared::default());
        // MariaDB's clients execute the latest statement before they know its number.
        if let Some(Awaited::Prepare(text)) = self.awaited.back() {
            unknown.text.clone_from(text);
        }
        let prepared = self.prepared.get_mut(&id).unwrap_or(&mut unknown);
        if !self.has_attributes {
            piece.edit = prepared.with_types(payload);
        }
        let (text, has_long_data) = (prepared.text.clone(), std::mem::take(&mut prepared.has_long_data));
        let request = self.statement(text, Some(id));
        Request { can_fail: request.can_fail && !has_long_data, ..request }
    }
}

impl Decoder for Mysql {
    fn request(&mut self, bytes: &[u8]) -> Decoded<(Piece, Option<Request>)> {
        let Some((place, payload)) = split(bytes)? else { return Ok(None) };
        if !std::mem::replace(&mut self.has_logged_in, true) && number(payload) & COMPRESSION != 0 {
            return Err(Opaque::Uses("compression"));
        }
        let (mut piece, text) =
            (Piece::whole(4 + payload.len()), |bytes| String::from_utf8_lossy(bytes).into_owned());
        match payload.split_first().filter(|_| place == 0) {
            Some((&QUERY, rest)) => {
                self.has_attributes |= rest.starts_with(NO_ATTRIBUTES);
                let text = text(rest.strip_prefix(NO_ATTRIBUTES).unwrap_or(rest));
                return Ok(Some((piece, Some(self.statement(text, None)))));
            }
            Some((&EXECUTE, _)) => {
                let request = self.execute(payload, &mut piece);
                return Ok(Some((piece, Some(request))));
            }
            Some((&PREPARE, rest)) => self.awaited.push_back(Awaited::Prepare(text(rest))),
            Some((&CLOSE, rest)) => _ = self.prepared.remove(&number(rest)),
            Some((&LONG_DATA, rest)) => {
                _ = self.prepared.entry(number(rest)).and_modify(|it| it.has_long_data = true)
            }
            Some((command, _)) if DUMPS.contains(command) => return Err(Opaque::Uses("replication")),
            Some((&QUIT, _)) | None => {}
            Some(_) => self.awaited.push_back(Awaited::Other),
        }
        Ok(Some((Piece::aside(piece.len), None)))
    }

    fn reply(&mut self, bytes: &[u8]) -> Decoded<Piece> {
        let Some((place, payload)) = split(bytes)? else { return Ok(None) };
        let len = 4 + payload.len();
        match ((place == 1).then(|| self.awaited.pop_front()).flatten(), payload) {
            (Some(Awaited::Statement(_)), [0xfb, ..]) => return Err(Opaque::Uses("`LOAD DATA LOCAL`")),
            (Some(Awaited::Statement(Some(code))), [0, ..]) => {
                return Ok(Some(Piece { edit: Some(error_packet(code)), ..Piece::whole(len) }));
            }
            // Without the success of its substitute, the error would not be true.
            (Some(Awaited::Statement(Some(_))), _) => return Err(Opaque::Malformed),
            (Some(Awaited::Statement(None)), _) => return Ok(Some(Piece::whole(len))),
            (Some(Awaited::Prepare(text)), &[0, _, _, _, _, _, _, low, high, ..]) => {
                let parameters = u16::from_le_bytes([low, high]).into();
                self.prepared
                    .insert(number(&payload[1..]), Prepared { text, parameters, ..Prepared::default() });
            }
            _ => {}
        }
        Ok(Some(Piece::aside(len)))
    }

    fn refuse(&mut self, kind: &Kind, error: &ErrorReply, _: Option<u64>) -> (Refusal, ErrorReply) {
        let code = match error {
            ErrorReply::Mysql(code) => *code,
            _ if kind.verb == "SELECT" || self.uses_xa => INTERRUPTED,
            _ => DEADLOCK,
        };
        self.awaited.pop_back();
        self.awaited.push_back(Awaited::Statement(Some(code)));
        if let Some(prepared) = self.latest.and_then(|id| self.prepared.get_mut(&id)) {
            prepared.owes_types = true;
        }
        // Other errors undo only their statement.
        let instead: &[u8] = if code == DEADLOCK || kind.verb == "COMMIT" { b"ROLLBACK" } else { b"DO 0" };
        let attributes = if self.has_attributes { NO_ATTRIBUTES } else { &[] };
        (Refusal::Instead(packet(0, &[&[QUERY], attributes, instead])), ErrorReply::Mysql(code))
    }
}
