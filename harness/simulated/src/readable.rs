//! The readable part of a message in any protocol.

use std::collections::BTreeSet;

/// A byte after a zero is taken for a length if it exceeds that of the text after it by at most this much.
const FRAME: usize = 5;
/// A message is text if this share of it is printable.
const PRINTABLE: f64 = 0.4;

/// Whether a message is worth quoting. Random bytes are printable nearly as often, but are not UTF-8.
pub(crate) fn is_text(head: &[u8]) -> bool {
    let characters = head.utf8_chunks().flat_map(|it| it.valid().chars());
    let printable: usize = characters.filter(|it| !it.is_control()).map(char::len_utf8).sum();
    let invalid: usize = head.utf8_chunks().map(|it| it.invalid().len()).sum();
    let is_tls = matches!(head, [20..=23, 3, 1..=4, ..]);
    printable as f64 >= PRINTABLE * head.len() as f64 && 4 * invalid <= head.len() && !is_tls
}

/// The streams, by their hosts and ports, that are within the headers of HTTP.
#[derive(Debug, Default)]
pub(crate) struct Headers(BTreeSet<([u8; 2], [u16; 2])>);

impl Headers {
    /// The next bytes of a stream without headers that come apart from their first line. A story would not know them, and quote them.
    pub fn without_stray<'a>(&mut self, stream: ([u8; 2], [u16; 2]), bytes: &'a [u8]) -> &'a [u8] {
        let end = bytes.windows(4).position(|it| it == b"\r\n\r\n").map(|at| at + 4);
        let begins = bytes
            .split(|it| *it == b'\n')
            .next()
            .is_some_and(|line| line.windows(7).any(|it| it == b"HTTP/1."));
        let is_stray = self.0.remove(&stream) && !begins;
        self.0.extend((end.is_none() && (begins || is_stray)).then_some(stream));
        if is_stray { &bytes[end.unwrap_or(bytes.len())..] } else { bytes }
    }
}

/// The text in the beginning of a message, with a space for each other byte. Characters stay as they are, so that a secret
/// can be masked. For the same reason the last word is left out if the message `is_cut`.
pub(crate) fn text_of(head: &[u8], is_cut: bool) -> String {
    let mut bytes = head.to_vec();
    for at in (1..head.len()).filter(|at| head[at - 1] == 0 && head[*at] != 0) {
        let text = head[at + 1..].iter().take_while(|byte| **byte != 0).count();
        if usize::from(head[at]).checked_sub(text).is_some_and(|more| more <= FRAME) {
            bytes[at] = 0;
        }
    }
    let is_other = |c: char| c.is_control() || c == char::REPLACEMENT_CHARACTER;
    let text = String::from_utf8_lossy(&bytes).replace(is_other, " ");
    if is_cut { text.rsplit_once(' ').unwrap_or_default().0 } else { &text }.trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::text_of;

    #[test]
    fn headers_that_come_late_are_left_out() {
        let mut headers = super::Headers::default();
        let parts = ["GET / HTTP/1.1\r\n", "Cookie: a\r\n", "Authorization: b\r\n\r\nbody", "Note: c"];
        let kept = parts.map(|it| text_of(headers.without_stray(([0; 2], [0; 2]), it.as_bytes()), false));
        assert_eq!(kept, ["GET / HTTP/1.1", "", "body", "Note: c"]);
    }

    #[test]
    fn a_length_is_no_letter() {
        let query = "select id, key from outbox order by id limit 100";
        assert_eq!(text_of(format!("Q\0\0\x005{query}\0").as_bytes(), false), format!("Q    {query}"));
        assert_eq!(text_of(b"\0select 1\0", false), "select 1");
    }

    #[test]
    fn a_secret_stays_whole_or_is_left_out() {
        assert_eq!(text_of("AUTH pä  ss\r\n".as_bytes(), false), "AUTH pä  ss");
        assert_eq!(text_of(b"AUTH hunter", true), "AUTH");
    }
}
