//! Reads a file that may be a log, or else a store's data under a similar name.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use squall_facts::without_colours;

/// A file is read in pieces of this size, and so is a longer line.
const PIECE_BYTES: usize = 1 << 20;
/// A power loss or a rotation leaves zeros in a log. A file with more than these is no log, and may be huge.
const BINARY_BYTES_MAX: usize = 16 << 20;

/// The lines that are text, without colours. A file that is gone has none.
pub fn text_lines(path: &Path) -> impl Iterator<Item = String> + use<> {
    let (mut reader, mut binary) =
        (File::open(path).ok().map(|it| BufReader::with_capacity(PIECE_BYTES, it)), 0);
    std::iter::from_fn(move || {
        while binary <= BINARY_BYTES_MAX {
            let mut line = Vec::new();
            reader
                .as_mut()?
                .take(PIECE_BYTES as u64)
                .read_until(b'\n', &mut line)
                .ok()
                .filter(|it| *it > 0)?;
            if !line.contains(&0) {
                let text = String::from_utf8_lossy(&line);
                return Some(if line.contains(&0x1b) { without_colours(&text) } else { text.into_owned() });
            }
            binary += line.len();
        }
        None
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_is_read_to_its_end_and_a_hole_is_not() {
        let log = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&log, "\0".repeat(9 << 20) + "\n\u{1b}[31mfatal\u{1b}[0m\n").unwrap();
        log.as_file().set_len(1 << 40).unwrap();
        assert_eq!(Vec::from_iter(text_lines(log.path())), ["\n", "fatal\n"]);
    }
}
