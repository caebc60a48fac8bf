//! Finds the statuses of unencrypted HTTP/2 that may report an outage.
//!
//! HPACK spells a status out only once on a connection, and later refers to a table that a link does not keep. So this can tell that
//! such a status has come, but not how often.

/// The bytes before the payload of a frame.
const FRAME_HEAD: usize = 9;
/// The walk ends here, because other binary protocols can look like a row of empty frames.
const FRAMES_MAX: usize = 32;
const HEADERS: u8 = 1;
const LAST_KIND: u8 = 9;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

/// Whether a segment of `len` bytes begins with frames of which one has a status that [`asks_to_wait`](crate::http::asks_to_wait).
pub fn has_error(len: usize, mut byte: impl FnMut(usize) -> u8) -> bool {
    let mut at = 0;
    for _ in 0..FRAMES_MAX {
        if at + FRAME_HEAD >= len || byte(at) != 0 || byte(at + 3) > LAST_KIND {
            return false;
        }
        let size = usize::from(u16::from_be_bytes([byte(at + 1), byte(at + 2)]));
        let (kind, flags, is_of_client) = (byte(at + 3), byte(at + 4), byte(at + 8) % 2 == 1);
        let (start, end) = (at + FRAME_HEAD, at + FRAME_HEAD + size);
        if kind == HEADERS && is_of_client {
            let skipped = usize::from(flags & PADDED != 0) + 5 * usize::from(flags & PRIORITY != 0);
            let mut block = (start + skipped..end.min(len)).map(&mut byte);
            if status(&mut block).is_some_and(|it| crate::http::asks_to_wait(&it)) {
                return true;
            }
        }
        at = end;
    }
    false
}

/// The digits of the status with which a block of headers begins (RFC 7541), if it is 500 or spelled out.
fn status(block: &mut impl Iterator<Item = u8>) -> Option<[u8; 3]> {
    loop {
        match block.next()? {
            // A new size of the table, which may continue in further bytes.
            0x20..=0x3e => {}
            0x3f => _ = block.find(|it| it & 0x80 == 0)?,
            0x8e => return Some(*b"500"),
            // The entries 8 to 14 of the static table have the name `:status`.
            0x08..=0x0e | 0x18..=0x1e | 0x48..=0x4e => break,
            _ => return None,
        }
    }
    match block.next()? {
        3 => Some([block.next()?, block.next()?, block.next()?]),
        0x82 => huffman([block.next()?, block.next()?, 0, 0]),
        0x83 => huffman([block.next()?, block.next()?, block.next()?, 0]),
        _ => None,
    }
}

/// The digits 0 to 2 are themselves in five bits, and 3 to 9 are 25 to 31 in six.
fn huffman(bytes: [u8; 4]) -> Option<[u8; 3]> {
    let mut bits = u32::from_be_bytes(bytes);
    let mut next = || {
        let (digit, width) = match (bits >> 27, bits >> 26) {
            (short @ 0..=2, _) => (short, 5),
            (_, long @ 25..=31) => (long - 22, 6),
            _ => return None,
        };
        bits <<= width;
        Some(b'0' + digit as u8)
    };
    Some([next()?, next()?, next()?])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
        [&[0, 0, payload.len() as u8, kind, flags, 0, 0, 0, stream], payload].concat()
    }

    fn is_found(segment: &[u8]) -> bool {
        has_error(segment.len(), |at| segment[at])
    }

    #[test]
    fn every_spelling_of_a_status_is_read() {
        // The codes of RFC 7541, appendix B.
        let codes =
            ["00000", "00001", "00010", "011001", "011010", "011011", "011100", "011101", "011110", "011111"];
        for number in 100..600 {
            let digits = number.to_string().into_bytes();
            let bits = String::from_iter(digits.iter().map(|it| codes[usize::from(it - b'0')]));
            let bits = format!("{bits:1<width$}", width = bits.len().next_multiple_of(8));
            let packed = Vec::from_iter(
                (0..bits.len()).step_by(8).map(|at| u8::from_str_radix(&bits[at..at + 8], 2).unwrap()),
            );
            let expected = [408, 429].contains(&number) || number >= 500 && ![501, 505].contains(&number);
            for block in [
                [&[0x48, 3][..], &digits].concat(),
                [&[0x3f, 0xe1, 0x1f, 0x0e, 0x80 + packed.len() as u8][..], &packed].concat(),
            ] {
                assert_eq!(is_found(&frame(HEADERS, 4, 1, &block)), expected, "{number} as {block:?}");
            }
        }
    }

    #[test]
    fn only_the_headers_of_a_reply_count_wherever_the_segment_ends() {
        let before = [frame(4, 1, 0, &[]), frame(HEADERS, 4, 1, &[0x88]), frame(0, 1, 1, &[0x8e])].concat();
        let padded = frame(HEADERS, 5 | PADDED | PRIORITY, 3, &[0, 0, 0, 0, 0, 0, 0x8e]);
        let segment = [before, padded].concat();
        for end in 0..=segment.len() {
            assert_eq!(is_found(&segment[..end]), end == segment.len(), "{end}");
        }
        assert!(!is_found(&[0; 1000]) && !is_found(b"HTTP/1.1 500 Internal Server Error"));
    }
}
