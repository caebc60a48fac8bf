//! Text as editors, spreadsheets and other systems save it, brought to UTF-8 with line feeds.

use std::io::{self, Cursor, Read};

use super::{ImportError, foreign};

/// Number of bytes inspected to detect the encoding.
const PEEK: u64 = 1 << 12;

/// Bytes that are decoded at a time.
const CHUNK: usize = 1 << 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16 {
        big: bool,
    },
    /// Line ends are single carriage returns.
    CarriageReturns,
}

/// The same text in UTF-8, whatever it is in.
pub(super) fn as_utf8<'r>(mut input: Box<dyn Read + 'r>) -> Result<Box<dyn Read + 'r>, ImportError> {
    let mut start = Vec::new();
    input.by_ref().take(PEEK).read_to_end(&mut start)?;
    foreign::refuse(&start)?;
    let encoding = tell(&start);
    let input = Cursor::new(start).chain(input);
    Ok(match encoding {
        Encoding::Utf8 => Box::new(input),
        encoding => {
            Box::new(Decoder { input, encoding, raw: Vec::new(), text: Vec::new(), at: 0, ended: false })
        }
    })
}

fn tell(start: &[u8]) -> Encoding {
    match start {
        // The mark of UTF-32 begins as that of UTF-16 does, but no history begins with a zero character.
        [0xff, 0xfe, ..] => Encoding::Utf16 { big: false },
        [0xfe, 0xff, ..] => Encoding::Utf16 { big: true },
        [a, 0, b, 0, ..] if *a > 0 && *b > 0 => Encoding::Utf16 { big: false },
        [0, a, 0, b, ..] if *a > 0 && *b > 0 => Encoding::Utf16 { big: true },
        _ if start.contains(&b'\r') && !start.contains(&b'\n') => Encoding::CarriageReturns,
        _ => Encoding::Utf8,
    }
}

struct Decoder<R> {
    input: R,
    encoding: Encoding,
    // Bytes that wait for the rest of their character.
    raw: Vec<u8>,
    text: Vec<u8>,
    at: usize,
    ended: bool,
}

impl<R: Read> Read for Decoder<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.at == self.text.len() {
            if self.ended {
                return Ok(0);
            }
            self.refill()?;
        }
        let read = (&self.text[self.at..]).read(out)?;
        self.at += read;
        Ok(read)
    }
}

impl<R: Read> Decoder<R> {
    fn refill(&mut self) -> io::Result<()> {
        let read = self.input.by_ref().take(CHUNK as u64).read_to_end(&mut self.raw)?;
        self.ended = read == 0;
        self.text.clear();
        self.at = 0;
        match self.encoding {
            Encoding::Utf16 { big } => self.utf16(big),
            Encoding::CarriageReturns => {
                self.text.extend(self.raw.drain(..).map(|b| if b == b'\r' { b'\n' } else { b }));
                Ok(())
            }
            Encoding::Utf8 => {
                self.text.append(&mut self.raw);
                Ok(())
            }
        }
    }

    fn utf16(&mut self, big: bool) -> io::Result<()> {
        let unit = if big { u16::from_be_bytes } else { u16::from_le_bytes };
        let mut units: Vec<u16> = self.raw.as_chunks().0.iter().copied().map(unit).collect();
        // The first half of a pair waits for the second.
        if !self.ended && units.last().is_some_and(|u| (0xd800..0xdc00).contains(u)) {
            units.pop();
        }
        self.raw.drain(..2 * units.len());
        if self.ended && !self.raw.is_empty() {
            return Err(bad("it ends in the middle of a character"));
        }
        let mut bytes = [0; 4];
        for c in char::decode_utf16(units) {
            let c = c.map_err(|e| bad(&format!("unpaired surrogate {:04x}", e.unpaired_surrogate())))?;
            self.text.extend_from_slice(c.encode_utf8(&mut bytes).as_bytes());
        }
        Ok(())
    }
}

fn bad(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("invalid UTF-16: {what}"))
}
