//! Recognises compression by content: `docker save` records no media types, and those of other tools are often wrong.

use std::io::{BufReader, Cursor, Read};

use crate::error::{Context, Result, bail};

pub(crate) const BUFFER_BYTES: usize = 128 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compression {
    None,
    Gzip,
    Zstd,
}

/// Returns the compression that was found and the plain content.
pub(crate) fn decompress<'a>(mut reader: impl Read + 'a) -> Result<(Compression, Box<dyn Read + 'a>)> {
    let mut start = Vec::new();
    reader.by_ref().take(10).read_to_end(&mut start).context(|| "cannot read it")?;
    let compression = match start[..] {
        [0x1f, 0x8b, ..] => Compression::Gzip,
        // The second pattern is a skippable frame.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Compression::Zstd,
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => {
            bail!("xz is not supported; use gzip, zstd or no compression")
        }
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', b'&', b'S', b'Y'] => {
            bail!("bzip2 is not supported; use gzip, zstd or no compression")
        }
        _ => Compression::None,
    };
    let whole = BufReader::with_capacity(BUFFER_BYTES, Cursor::new(start).chain(reader));
    let plain: Box<dyn Read> = match compression {
        Compression::None => Box::new(whole),
        Compression::Gzip => Box::new(flate2::bufread::MultiGzDecoder::new(whole)),
        Compression::Zstd => Box::new(zstd::Decoder::with_buffer(whole).context(|| "cannot start zstd")?),
    };
    Ok((compression, plain))
}
