//! Finds the errors that a server reports in JSON, as GraphQL and JSON-RPC do with status 200.

/// The longest name or value that matters.
const WORD: usize = 7;
/// Either `jsonrpc`, or both `data` and `errors`.
const BATCH: u8 = 3;
const ENCODING: &[u8] = b"content-encoding:";
/// The header has a value other than `identity`.
const ENCODED: u32 = ENCODING.len() as u32 + 1;

/// What ends the reading of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Found {
    Error,
    /// A compressed body. It may be an error in JSON, whatever its type says.
    Unreadable,
}

#[repr(u8)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Place {
    #[default]
    Done = 0,
    Headers,
    /// Before the body's first bracket.
    Start,
    /// Outside any string.
    Between,
    Text,
    Escape,
    /// Before the value of a member that matters.
    Value,
    /// After the first character of an error, which may still turn out to be an empty text, or an empty list or object.
    ErrorText,
    ErrorItems,
}

/// What the name of the current member means.
#[repr(u8)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Member {
    #[default]
    Data = 0,
    Error,
    Success,
    Status,
}

/// Reads one reply in pieces of any size. Only the object's own members count, because those further down are data. So are
/// the objects of an array, unless it is a batch of JSON-RPC or GraphQL. Further objects may follow. All zero reads nothing.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scanner {
    /// In the headers, this is how much of [`ENCODING`] the line has matched, or more if it differs.
    depth: u32,
    place: Place,
    member: Member,
    /// The start of the last string in lower case, and its length. In the headers, that counts the line ends in a row.
    word: [u8; WORD],
    length: u8,
    /// 1 after a carriage return, and 2 in the line that follows it, which may have the length of a chunk.
    framing: u8,
    is_array: bool,
    /// The names that it has seen of those that make an array a batch.
    marks: u8,
    has_error: bool,
    has_ended: bool,
}

impl Scanner {
    pub const DONE: Scanner = Scanner::at(Place::Done);
    /// For a reply of HTTP from its status on.
    pub const REPLY: Scanner = Scanner::at(Place::Headers);
    pub const BODY: Scanner = Scanner::at(Place::Start);

    const fn at(place: Place) -> Scanner {
        Scanner {
            depth: 0,
            place,
            member: Member::Data,
            word: [0; WORD],
            length: 0,
            framing: 0,
            is_array: false,
            marks: 0,
            has_error: false,
            has_ended: false,
        }
    }

    pub fn is_done(&self) -> bool {
        self.place == Place::Done
    }

    /// Whether it is not within a reply, as far as it can tell.
    pub fn is_idle(&self) -> bool {
        self.is_done() || self.has_ended && self.place == Place::Start
    }

    /// Reads the next bytes, and returns what they show. It is done then.
    pub fn read(&mut self, bytes: &[u8]) -> Option<Found> {
        for &byte in bytes {
            if self.is_done() {
                break;
            }
            if self.place == Place::Headers || !self.is_framing(byte) {
                self.step(byte);
            }
            if self.has_error && (self.marks == BATCH || !self.is_array) {
                *self = Scanner::DONE;
                return Some(Found::Error);
            }
            if self.place == Place::Headers && self.depth == ENCODED {
                *self = Scanner::DONE;
                return Some(Found::Unreadable);
            }
        }
        None
    }

    /// A chunk may end anywhere. No string has a line end, so the lines between chunks cannot be mistaken for one's text.
    fn is_framing(&mut self, byte: u8) -> bool {
        let (framing, is_framing) = match (self.framing, byte) {
            (0, b'\r') => (1, true),
            (1, b'\n') => (2, true),
            (2, b'\n') => (0, true),
            (2, _) if byte == b'\r' || byte.is_ascii_hexdigit() => (2, true),
            _ => (0, false),
        };
        self.framing = framing;
        is_framing
    }

    fn step(&mut self, byte: u8) {
        match (self.place, byte) {
            (Place::Done, _) | (Place::Headers, b'\r') => {}
            (Place::Headers, b'\n') if self.length == 1 => *self = Scanner::BODY,
            (Place::Headers, _) => self.header(byte),
            (Place::Text, b'"') => {
                self.has_error |=
                    core::mem::take(&mut self.member) == Member::Status && self.word() == b"error";
                self.place = Place::Between;
            }
            (Place::Text | Place::Escape, _) => {
                if let Some(next) = self.word.get_mut(usize::from(self.length)) {
                    *next = byte.to_ascii_lowercase();
                }
                self.length = self.length.saturating_add(1);
                self.place =
                    if self.place == Place::Text && byte == b'\\' { Place::Escape } else { Place::Text };
            }
            (Place::ErrorText, _) => {
                (self.has_error, self.place) = (self.has_error || byte != b'"', Place::Text);
                self.step(byte);
            }
            _ if byte.is_ascii_whitespace() => {}
            (Place::Start, b'{' | b'[') => {
                (self.place, self.depth, self.is_array) = (Place::Between, 1, byte == b'[')
            }
            // The length of the first chunk, or a byte order mark.
            (Place::Start, _) if byte.is_ascii_hexdigit() || "\u{feff}".as_bytes().contains(&byte) => {}
            (Place::Start, _) => self.place = Place::Done,
            (Place::Between, _) => self.punctuation(byte),
            (Place::Value, _) => self.value(byte),
            (Place::ErrorItems, _) => {
                (self.has_error, self.place) = (self.has_error || !b"]}".contains(&byte), Place::Between);
                self.punctuation(byte);
            }
        }
    }

    fn header(&mut self, byte: u8) {
        self.length = u8::from(byte == b'\n');
        self.depth = match ENCODING.get(self.depth as usize) {
            _ if byte == b'\n' => 0,
            Some(next) if *next == byte.to_ascii_lowercase() => self.depth + 1,
            None if self.depth + 1 == ENCODED && byte == b' ' => self.depth,
            None if self.depth + 1 == ENCODED && !b"iI\r".contains(&byte) => ENCODED,
            _ => ENCODED + 1,
        };
    }

    fn word(&self) -> &[u8] {
        self.word.get(..usize::from(self.length)).unwrap_or_default()
    }

    fn punctuation(&mut self, byte: u8) {
        match byte {
            b'"' => (self.place, self.length) = (Place::Text, 0),
            b'{' | b'[' => self.depth = self.depth.saturating_add(1),
            b'}' | b']' if self.depth <= 1 => *self = Scanner { has_ended: true, ..Scanner::BODY },
            b'}' | b']' => self.depth -= 1,
            b':' if self.depth == 1 + u32::from(self.is_array) => {
                self.marks |= match self.word() {
                    b"jsonrpc" => BATCH,
                    b"data" => 1,
                    b"errors" => 2,
                    _ => 0,
                };
                self.place = Place::Value;
                self.member = match self.word() {
                    b"error" | b"errors" | b"err" => Member::Error,
                    b"ok" | b"success" => Member::Success,
                    b"status" => Member::Status,
                    _ => Member::Data,
                };
            }
            _ => {}
        }
    }

    /// Reads the first character of a member's value.
    fn value(&mut self, byte: u8) {
        self.place = Place::Between;
        self.punctuation(byte);
        match (core::mem::take(&mut self.member), byte) {
            (Member::Status, b'"') => self.member = Member::Status,
            (Member::Error, b'"') => self.place = Place::ErrorText,
            (Member::Error, b'[' | b'{') => self.place = Place::ErrorItems,
            (Member::Error, b'n' | b'f' | b'0') => {}
            (Member::Error, _) | (Member::Success, b'f') => self.has_error = true,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::http::Statuses;

    /// The errors in JSON among these segments, each with its client's port.
    fn count<'a>(segments: impl IntoIterator<Item = (u16, &'a [u8])>) -> u64 {
        let mut seen = Statuses::NONE;
        for (port, segment) in segments {
            seen.add([80, port], &segment[..segment.len().min(crate::http::HEAD)]);
            seen.add_data([80, port], segment);
        }
        seen.in_json
    }

    #[test]
    fn only_a_compressed_body_is_hidden() {
        for (headers, expected) in [
            ("Content-Type: application/json\r\nContent-Encoding: gzip", 1),
            ("content-encoding: br\r\ncontent-type: application/graphql-response+JSON", 1),
            ("Content-Encoding: identity", 0),
            ("Content-Type: text/html\r\nContent-Encoding: gzip", 1),
            ("Content-Type: application/json\r\nTransfer-Encoding: chunked\r\nVary: Content-Encoding", 0),
        ] {
            let reply = format!("HTTP/1.1 200 OK\r\n{headers}\r\n\r\nContent-Encoding: json");
            for (first, second) in (crate::http::HEAD..reply.len()).map(|at| reply.as_bytes().split_at(at)) {
                let mut seen = Statuses::NONE;
                seen.add([80, 1], &first[..crate::http::HEAD]);
                seen.add_data([80, 1], first);
                seen.add_data([80, 1], second);
                assert_eq!(seen.hidden, expected, "{headers}");
            }
        }
    }

    #[test]
    fn an_error_is_found_in_every_framing_unless_a_status_explains_it() {
        let late = format!(r#"{{"data":"{}","errors":[1]}}"#, "x".repeat(300));
        for (body, expected) in [
            (r#"{"errors":[{"message":"no database"}],"data":null}"#, 1),
            (r#"{"data":{"a":["}",{"b":"\""}]}, "errors" : [ {"message""#, 1),
            (r#"{"jsonrpc":"2.0","id":1,"error":{"code":-32000}}"#, 1),
            (r#"[{"id":1,"result":1},{"error":{"code":-32000},"jsonrpc":"2.0"}]"#, 1),
            ("\u{feff}\n {\r\n  \"Error\": \"timeout\"\r\n}", 1),
            (r#"[{"data":1},{"errors":[1]}]"#, 1),
            ("{\"ok\":true}\n{\"error\":\"later\"}\n", 1),
            (r#"{"ok":false}"#, 1),
            (r#"{"status":"error"}"#, 1),
            (&late, 1),
            (r#"{"result":1,"error":null,"errors":[ ],"err":""}"#, 0),
            (r#"{"errors":false,"error":0,"ok":true,"status":"paid","errors_seen":1}"#, 0),
            (r#"{"job":{"error":"boom"},"kind":"error"}"#, 0),
            (r#"{"text":"\"error\":1"} "error":1"#, 0),
            (r#"[{"error":"boom","data":1}]"#, 0),
            (r#"[{"id":1,"errors":["no name"]}]"#, 0),
        ] {
            let (body, head) =
                (body.as_bytes(), |status| format!("HTTP/1.1 {status} -\r\nServer: x\r\n\r\n"));
            assert_eq!(count([(1, body)]), expected, "{}", body.escape_ascii());
            let chunk = |part: &[u8]| [format!("{:x}\r\n", part.len()).as_bytes(), part, b"\r\n"].concat();
            for (first, second) in (1..body.len()).map(|at| body.split_at(at)) {
                for (first, second) in [(first.to_vec(), second.to_vec()), (chunk(first), chunk(second))] {
                    for (status, expected) in [(200, expected), (400, 0)] {
                        let head = head(status);
                        // Another connection has a reply meanwhile.
                        let other = (2, &b"HTTP/1.1 200 OK\r\n\r\n{\"a\":"[..]);
                        let found = count([(1, head.as_bytes()), (1, &first), other, (1, &second)]);
                        assert_eq!(found, expected, "{} | {}", first.escape_ascii(), second.escape_ascii());
                        let whole = [head.as_bytes(), &first, &second].concat();
                        assert_eq!(count([(1, &whole[..])]), expected, "{}", whole.escape_ascii());
                    }
                }
            }
        }
    }
}
