//! Recognizes the replies of HTTP/1 by the first bytes of a segment, so that a server's outage is seen even if a test does not print it.

use crate::json::{Found, Scanner};

/// So many bytes of a segment have its status.
pub const HEAD: usize = 12;

/// What one directed link has carried. All zero is nothing.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statuses {
    /// Replies with 502, 503 or 504, by which a server says that it cannot reach what is behind it.
    pub outages: u64,
    /// Other replies from 500 on, which may mean the same, or a full disk, and 408 and 429, which ask for another try. 501 and
    /// 505 are about the request. Also those `in_json`.
    pub errors: u64,
    /// Errors in JSON that no status explains. They may as well be answers, such as “not found”.
    pub in_json: u64,
    /// Segments with data that belong to none of the `outages`.
    pub others: u64,
    /// Signs that statuses go uncounted: handshakes of TLS, apart from those of a database, compressed replies, and [errors in HTTP/2](crate::http2).
    pub hidden: u64,
    /// The ports of the last outage, whose body may come in further segments.
    ports: [u16; 2],
    /// The same for the last reply with a status other than 2xx.
    explained: [u16; 2],
    /// The sender's port if it has spoken the protocol of PostgreSQL or MySQL, which agree on TLS in plain text.
    database: u16,
    /// The replies that may be JSON and have not ended, each with its ports. The latest is the first.
    bodies: [([u16; 2], Scanner); 2],
}

/// Whether these digits begin with a status of the kinds `outages` or `errors`.
pub fn asks_to_wait(status: &[u8]) -> bool {
    status.starts_with(b"5") && !matches!(status, [_, b'0', b'1' | b'5', ..])
        || status.starts_with(b"408")
        || status.starts_with(b"429")
}

impl Statuses {
    /// Nothing so far.
    pub const NONE: Statuses = Statuses::of([0; 5]);

    /// The reverse of [`Statuses::numbers`].
    pub const fn of([outages, errors, others, hidden, in_json]: [u64; 5]) -> Statuses {
        let bodies = [([0; 2], Scanner::DONE); 2];
        Statuses {
            outages,
            errors,
            in_json,
            others,
            hidden,
            ports: [0; 2],
            explained: [0; 2],
            database: 0,
            bodies,
        }
    }

    /// The counts, as the result of a system call.
    pub fn numbers(&self) -> [u64; 5] {
        [self.outages, self.errors, self.others, self.hidden, self.in_json]
    }

    /// Counts a segment from the first of these ports that begins with `head`.
    pub fn add(&mut self, ports: [u16; 2], head: &[u8]) {
        match head {
            [b'S'] | [b'S', 0, 0, 0, ..] | [_, 0, 0, 0, 10, b'0'..=b'9', ..] => self.database = ports[0],
            [22, 3, _, _, _, 2, ..] => self.hidden += u64::from(ports[0] != self.database),
            _ => {}
        }
        match head {
            [] => {}
            [b'H', b'T', b'T', b'P', b'/', b'1', b'.', _, b' ', status @ ..] => {
                let is_outage = matches!(status, [b'5', b'0', b'2'..=b'4', ..]);
                self.ports = if is_outage { ports } else { [0; 2] };
                if !status.starts_with(b"2") {
                    self.explained = ports;
                } else if self.explained == ports {
                    self.explained = [0; 2];
                }
                self.outages += u64::from(is_outage);
                self.errors += u64::from(asks_to_wait(status) && !is_outage);
                self.others += u64::from(!is_outage);
                self.scan(ports, if status.starts_with(b"2") { Scanner::REPLY } else { Scanner::DONE });
            }
            _ => {
                self.others += u64::from(ports != self.ports);
                // Other protocols send JSON too. Binary data must not displace a reply that is being read.
                let mut body = Scanner::BODY;
                if ports != self.explained
                    && !self.wants_data(ports)
                    && (body.read(head).is_some() || !body.is_done())
                {
                    self.scan(ports, Scanner::BODY);
                }
            }
        }
    }

    fn scan(&mut self, ports: [u16; 2], scanner: Scanner) {
        let [latest, earlier] = &mut self.bodies;
        if earlier.0 == ports {
            earlier.1 = Scanner::DONE;
        }
        if latest.0 != ports && !latest.1.is_idle() {
            if scanner.is_done() {
                return;
            }
            *earlier = *latest;
        }
        *latest = (ports, scanner);
    }

    /// Whether [`Statuses::add_data`] would read more of this connection.
    pub fn wants_data(&self, ports: [u16; 2]) -> bool {
        self.bodies.iter().any(|(of, scanner)| *of == ports && !scanner.is_done())
    }

    /// Reads the segment that was added last from its first byte on, whole or in pieces.
    pub fn add_data(&mut self, ports: [u16; 2], bytes: &[u8]) {
        for (_, scanner) in self.bodies.iter_mut().filter(|(of, _)| *of == ports) {
            match scanner.read(bytes) {
                Some(Found::Error) => (self.errors, self.in_json) = (self.errors + 1, self.in_json + 1),
                Some(Found::Unreadable) => self.hidden += 1,
                None => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_body_of_an_outage_is_no_answer_but_data_of_another_connection_is() {
        let mut seen = Statuses::NONE;
        for (port, head, expected) in [
            (1, "HTTP/1.1 503 Service Unavailable", [1, 0, 0]),
            (1, "try later", [1, 0, 0]),
            (2, "+OK", [1, 0, 1]),
            (1, "HTTP/1.0 500", [1, 1, 2]),
            (1, "HTTP 503", [1, 1, 3]),
            (1, "", [1, 1, 3]),
            (1, "HTTP/1.1 507", [1, 2, 4]),
            (1, "HTTP/1.1 501", [1, 2, 5]),
            (1, "HTTP/1.1 429", [1, 3, 6]),
            (1, "HTTP/1.1 409", [1, 3, 7]),
        ] {
            seen.add([80, port], head.as_bytes());
            assert_eq!(seen.numbers()[..3], expected, "{head}");
        }
    }

    #[test]
    fn an_error_in_a_later_segment_counts_unless_its_own_status_was_one() {
        let mut seen = Statuses::NONE;
        for (heads, expected) in [([400, 200], 0), ([200, 200], 1), ([200, 400], 2)] {
            for (port, status) in (1..).zip(heads) {
                seen.add([80, port], format!("HTTP/1.1 {status}").as_bytes());
                seen.add_data([80, port], format!("HTTP/1.1 {status} -\r\n\r\n").as_bytes());
            }
            seen.add([80, 1], br#"{"err":1}"#);
            seen.add_data([80, 1], br#"{"err":1}"#);
            assert_eq!(seen.errors, expected, "{heads:?}");
        }
    }

    #[test]
    fn tls_hides_statuses_unless_a_database_has_offered_it() {
        const HELLO: &[u8] = &[22, 3, 3, 0, 122, 2, 0];
        for (before, port, expected) in [
            (&b""[..], 443, 1),
            (b"HTTP/1.1 200", 443, 1),
            (b"S", 443, 0),
            (b"S\0\0\0\0\0", 443, 0),
            (b"J\0\0\0\n8.4.0", 443, 0),
            (b"S", 5432, 1),
        ] {
            let mut seen = Statuses::NONE;
            seen.add([port, 1], before);
            seen.add([443, 2], &[23, 3, 3, 0, 122, 2]);
            seen.add([443, 3], HELLO);
            assert_eq!(seen.hidden, expected, "{before:?} from {port}");
        }
    }
}
