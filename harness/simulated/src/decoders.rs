//! Names the requests in the recorded traffic.

use std::collections::BTreeMap;

use squall_requests::{Kind, Reader};

/// Later connections are not decoded. The record does not say when one ends, so none is given back.
const CONNECTIONS_MAX: usize = 10_000;

/// The port and the host of two ends.
type Ends = [(u16, u8); 2];

/// By the server and the client. A connection has no reader once bytes of it are missing.
#[derive(Debug, Default)]
pub(crate) struct Decoders(BTreeMap<Ends, Option<Reader>>);

impl Decoders {
    /// The `text` of a message, after those of its requests that the text does not show. `bytes` is `None` if they are not all known.
    pub fn name(&mut self, [from, to]: Ends, bytes: Option<&[u8]>, text: String) -> String {
        let ends = [from.min(to), from.max(to)];
        if self.0.len() < CONNECTIONS_MAX {
            self.0.entry(ends).or_insert_with(|| Some(Reader::default()));
        }
        let Some(reader) = self.0.get_mut(&ends) else { return text };
        reader.take_if(|_| bytes.is_none());
        let kinds = reader.as_mut().zip(bytes).map(|(reader, bytes)| reader.read(from > to, bytes));
        let (kinds, capitals) = (kinds.unwrap_or_default(), text.to_ascii_uppercase());
        let hidden = kinds.iter().filter(|kind| !capitals.contains(&kind.verb)).map(Kind::to_string);
        let names = hidden.map(|name| name.replace(char::is_control, " "));
        Vec::from_iter(names.chain(Some(text).filter(|text| !text.is_empty()))).join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prepared_statement_is_named_until_bytes_are_missing() {
        let (mut decoders, client, server) = (Decoders::default(), (40_000, 0), (5432, 1));
        let execute = b"B\0\0\0\x0d\0s\0\0\0\0\0\0\0E\0\0\0\x09\0\0\0\0\0S\0\0\0\x04";
        let turns: [&[u8]; 6] = [
            b"\0\0\0\x08\x04\xd2\x16\x2f",
            b"N",
            b"\0\0\0\x10\0\x03\0\0user\0a\0\0",
            b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I",
            b"P\0\0\0\x16s\0delete from t\0\0\0S\0\0\0\x04",
            b"1\0\0\0\x04Z\0\0\0\x05I",
        ];
        for (bytes, ends) in turns.into_iter().zip([[client, server], [server, client]].into_iter().cycle()) {
            assert_eq!(decoders.name(ends, Some(bytes), String::new()), "");
        }
        assert_eq!(decoders.name([client, server], Some(execute), "7".into()), "DELETE t 7");
        decoders.name([server, client], None, String::new());
        assert_eq!(decoders.name([client, server], Some(execute), "7".into()), "7");
    }
}
