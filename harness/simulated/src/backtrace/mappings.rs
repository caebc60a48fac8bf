//! What a process has mapped.

use std::ops::Range;

#[derive(Debug)]
pub(super) struct Mapping {
    pub addresses: Range<u64>,
    pub offset: u64,
    /// The file's path and inode, which is 0 for generated code.
    pub file: (String, u64),
    /// Where the file's first byte is mapped.
    pub base: u64,
}

/// The executable memory of a real process.
pub(super) fn executable(process: u32) -> Vec<Mapping> {
    let (number, mut base) = (|text: &str| u64::from_str_radix(text, 16).ok(), 0);
    let mapping = |line: &str| {
        let [range, access, offset, _, inode, path] = Vec::from_iter(line.splitn(6, ' '))[..] else {
            return None;
        };
        let ((from, to), file) =
            (range.split_once('-')?, (path.trim_start().to_owned(), inode.parse().ok()?));
        let (addresses, offset) = (number(from)?..number(to)?, number(offset)?);
        if offset == 0 && file.1 != 0 {
            base = addresses.start;
        }
        access.contains('x').then_some(Mapping { addresses, offset, file, base })
    };
    let maps = std::fs::read_to_string(format!("/proc/{process}/maps")).unwrap_or_default();
    maps.lines().filter_map(mapping).collect()
}
