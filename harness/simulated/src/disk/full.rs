//! Where a full disk cuts a write short.

/// The unit in which a file system hands out room.
const BLOCK: u64 = 4096;

/// How many bytes of a write still fit. Linux cuts it where a block ends, and in a longer history a record can lie across that
/// place, unless records are aligned. So the cut is near the middle, and as aligned as the write.
pub(super) fn short_write(offset: u64, len: u64) -> u64 {
    let alignment = 1 << (offset | len | BLOCK).trailing_zeros();
    len / 2 / alignment * alignment
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_cut_only_where_a_block_could_end() {
        for (offset, len, fits) in [
            (1024, 512, 0),
            (36864, 4096, 0),
            (8192, 12288, 4096),
            (32, 4096, 2048),
            (100, 100, 48),
            (7, 9, 4),
        ] {
            assert_eq!(short_write(offset, len), fits, "{len} bytes at {offset}");
        }
    }
}
