//! The messages of a name server that knows only addresses and their names, as in RFC 1035.

use std::net::{IpAddr, Ipv4Addr};

const HEADER: usize = 12;
/// Types of records.
const A: u16 = 1;
const PTR: u16 = 12;
const AAAA: u16 = 28;
/// The code for a name that does not exist.
const NO_SUCH_NAME: u8 = 3;
const SERVER_FAILURE: u8 = 2;
/// Docker's lifetime of an answer, in seconds.
const TTL: u32 = 600;
/// What every resolver accepts over UDP. There is no TCP, so further records are left out.
const LENGTH_MAX: usize = 512;
const LABEL_MAX: usize = 63;

/// A standard query with one question.
pub(super) struct Query<'a> {
    /// The header and the question.
    bytes: &'a [u8],
    /// In lowercase, without a final dot.
    pub name: String,
    kind: u16,
    /// The lifetime of its answer.
    pub ttl: u32,
}

impl<'a> Query<'a> {
    pub fn parse(bytes: &'a [u8]) -> Option<Query<'a>> {
        let header = bytes.get(..HEADER)?;
        // The flag of a reply, the operation, and the number of questions.
        if header[2] & 0xf8 != 0 || header[4..6] != [0, 1] {
            return None;
        }
        let (mut labels, mut at) = (Vec::new(), HEADER);
        loop {
            let length = Some(usize::from(*bytes.get(at)?)).filter(|length| *length <= LABEL_MAX)?;
            let label = bytes.get(at + 1..at + 1 + length)?;
            at += 1 + length;
            if label.is_empty() {
                break;
            }
            labels.push(String::from_utf8_lossy(label).to_ascii_lowercase());
        }
        let bytes = bytes.get(..at + 4).filter(|question| question.len() <= LENGTH_MAX)?;
        Some(Query {
            bytes,
            ttl: TTL,
            name: labels.join("."),
            kind: u16::from_be_bytes([bytes[at], bytes[at + 1]]),
        })
    }

    /// The address whose name is asked for.
    pub fn reversed_address(&self) -> Option<IpAddr> {
        let reversed = self.name.strip_suffix(".in-addr.arpa").filter(|_| self.kind == PTR)?;
        Some(Ipv4Addr::from_bits(reversed.parse::<Ipv4Addr>().ok()?.to_bits().swap_bytes()).into())
    }

    pub fn reply_with_name(&self, name: Option<&str>) -> Vec<u8> {
        let encoded = |name: &str| {
            let labels = name.split('.').filter(|label| (1..=LABEL_MAX).contains(&label.len()));
            labels.flat_map(|label| [label.len() as u8].into_iter().chain(label.bytes())).chain([0]).collect()
        };
        self.reply(name.is_some(), name.map(encoded).into_iter().collect())
    }

    pub fn reply_with_failure(&self) -> Vec<u8> {
        let mut reply = self.reply(true, Vec::new());
        reply[3] |= SERVER_FAILURE;
        reply
    }

    /// Changes the order of addresses from query to query, which spreads connections.
    pub fn rotate(&self, addresses: &mut [IpAddr]) {
        addresses.rotate_left(usize::from(self.bytes[0] ^ self.bytes[1]) % addresses.len().max(1));
    }

    /// For a name with these addresses.
    pub fn reply_with_addresses(&self, addresses: &[IpAddr]) -> Vec<u8> {
        let record = |address: &IpAddr| match (address, self.kind) {
            (IpAddr::V4(address), A) => Some(address.octets().to_vec()),
            (IpAddr::V6(address), AAAA) => Some(address.octets().to_vec()),
            _ => None,
        };
        self.reply(!addresses.is_empty(), addresses.iter().filter_map(record).collect())
    }

    fn reply(&self, exists: bool, records: Vec<Vec<u8>>) -> Vec<u8> {
        /// A pointer to the question's name.
        const SAME_NAME: [u8; 2] = [0xc0, HEADER as u8];
        const INTERNET: [u8; 2] = [0, 1];
        let mut reply = self.bytes.to_vec();
        // A reply with authority, from a server that recurses.
        reply[2] = 0x84 | reply[2] & 1;
        reply[3] = 0x80 | if exists { 0 } else { NO_SUCH_NAME };
        reply[6..HEADER].fill(0);
        for data in records {
            let (kind, length) = (self.kind.to_be_bytes(), (data.len() as u16).to_be_bytes());
            let record = [&SAME_NAME[..], &kind, &INTERNET, &self.ttl.to_be_bytes(), &length, &data].concat();
            if reply.len() + record.len() <= LENGTH_MAX {
                reply.extend(record);
                reply[7] += 1;
            }
        }
        reply
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUERY: &[u8] = b"\0\0\x01\0\0\x01\0\0\0\0\0\0\x02Db\x03net\0\0\x01\0\x01";

    #[test]
    fn only_whole_queries_are_answered_and_replies_fit_into_a_datagram() {
        assert!((0..QUERY.len()).all(|length| Query::parse(&QUERY[..length]).is_none()));
        let query = Query::parse(QUERY).unwrap();
        assert_eq!(query.name, "db.net");
        let many: Vec<IpAddr> = (0..100).map(|n| Ipv4Addr::new(10, 0, 0, n).into()).collect();
        let reply = query.reply_with_addresses(&many);
        assert_eq!((reply.len(), reply[7]), (QUERY.len() + 30 * 16, 30));
        assert!(Query::parse(&reply).is_none(), "a reply is no query");
        assert_eq!(query.reply_with_addresses(&[])[3] & 15, NO_SUCH_NAME);
    }
}
