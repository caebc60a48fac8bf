//! The parts of a file that a full disk can still write: those that have blocks.

use std::ops::Range;

use nix::libc::{FALLOC_FL_KEEP_SIZE, FALLOC_FL_PUNCH_HOLE};
use rangemap::RangeSet;

use crate::undo::{inner_pages, whole_pages};

/// The unit in which a file system hands out space.
const BLOCK: u64 = 4096;

/// Where a file's blocks differ from its size. Each method takes the size that the file has before the call.
///
/// The machine's file system is not asked, because its answer would depend on its kind and on its cache.
#[derive(Clone, Debug, Default)]
pub struct Room {
    holes: RangeSet<u64>,
    /// What `fallocate` has reserved beyond the file's end.
    reserved: RangeSet<u64>,
    /// What truncations have taken of that, and a power loss may bring back.
    freed: RangeSet<u64>,
}

impl Room {
    /// Whether the size says everything.
    pub fn is_plain(&self) -> bool {
        self.holes.is_empty() && self.reserved.is_empty() && self.freed.is_empty()
    }

    /// How many bytes at the start of a range need no new block. The rest of the last block is not offered to an append:
    /// a slow log would take long to fill it, and the fault would have no effect.
    pub fn fitting(&self, size: u64, range: Range<u64>) -> u64 {
        let end = if range.start < size { size.next_multiple_of(BLOCK) } else { range.start };
        let beyond = end.min(range.end)..range.end;
        let hole = self.holes.overlapping(&range).next().map(|hole| hole.start.max(range.start));
        let lacking = hole.or_else(|| self.reserved.gaps(&beyond).next().map(|gap| gap.start));
        lacking.unwrap_or(range.end) - range.start
    }

    /// Whether `fallocate` needs a new block in this mode.
    pub fn lacks_for(&self, size: u64, range: Range<u64>, mode: i32) -> bool {
        mode & FALLOC_FL_PUNCH_HOLE == 0 && self.fitting(size, range.clone()) < range.end - range.start
    }

    /// A range is written.
    pub fn write(&mut self, size: u64, range: Range<u64>) {
        self.grow(size, range.start);
        self.fill(range);
    }

    /// The holes in a range get blocks.
    pub fn fill(&mut self, range: Range<u64>) {
        if !range.is_empty() {
            self.holes.remove(whole_pages(range));
        }
    }

    /// The size is set.
    pub fn resize(&mut self, size: u64, wanted: u64) {
        self.grow(size, wanted);
        if wanted <= size {
            self.holes.remove(wanted.next_multiple_of(BLOCK)..u64::MAX);
            self.freed.extend(std::mem::take(&mut self.reserved));
        }
    }

    /// `fallocate` is called with a range that is not empty.
    pub fn allocate(&mut self, size: u64, range: Range<u64>, mode: i32) {
        if mode & FALLOC_FL_PUNCH_HOLE != 0 {
            let freed = inner_pages(range.start..range.end.min(size));
            self.holes.extend(Some(freed).filter(|it| !it.is_empty()));
        } else if mode & FALLOC_FL_KEEP_SIZE != 0 {
            self.reserve(range);
        } else {
            self.write(size, range);
        }
    }

    /// A range that is not empty gets blocks, also beyond the file's end.
    pub fn reserve(&mut self, range: Range<u64>) {
        self.fill(range.clone());
        self.reserved.insert(whole_pages(range));
    }

    /// Changes of the file may have been undone. It gets every block that it may have then.
    pub fn lose_power(&mut self) {
        self.forget_holes();
        self.reserved.extend(std::mem::take(&mut self.freed));
    }

    /// The holes may have been filled unseen, as by stores to a mapping.
    pub fn forget_holes(&mut self) {
        self.holes.clear();
    }

    fn grow(&mut self, size: u64, wanted: u64) {
        let added = size.next_multiple_of(BLOCK)..wanted;
        if !added.is_empty() {
            self.holes.extend(self.reserved.gaps(&whole_pages(added)));
        }
    }
}

/// How many bytes of a write fit on a disk that fills up meanwhile. Linux cuts it where a block ends, and in a longer history a record can
/// lie across that place, unless records are aligned. So the cut is near the middle, and as aligned as the write.
pub fn short_write(offset: u64, len: u64) -> u64 {
    let alignment = 1 << (offset | len | BLOCK).trailing_zeros();
    len / 2 / alignment * alignment
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Random;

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

    #[test]
    fn room_agrees_with_a_table_of_blocks() {
        const BLOCKS: u64 = 12;
        for seed in 0..500 {
            let mut random = Random::new(seed);
            let (mut room, mut size, mut has_block) = (Room::default(), 0, [false; BLOCKS as usize]);
            for step in 0..12 {
                let (a, b) = (random.below(BLOCKS), random.below(BLOCKS));
                let blocks = a.min(b) as usize..a.max(b) as usize + 1;
                let range = blocks.start as u64 * BLOCK..blocks.end as u64 * BLOCK;
                let fitting = has_block[blocks.clone()].iter().take_while(|it| **it).count() as u64 * BLOCK;
                assert_eq!(room.fitting(size, range.clone()), fitting, "seed {seed}, step {step}");
                match random.below(5) {
                    0 => {
                        room.resize(size, range.start);
                        if range.start <= size {
                            has_block[blocks.start..].fill(false);
                        }
                        size = range.start;
                    }
                    1 => {
                        room.allocate(size, range, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE);
                        blocks.filter(|it| (*it as u64) < size / BLOCK).for_each(|it| has_block[it] = false);
                    }
                    2 => {
                        room.allocate(size, range, FALLOC_FL_KEEP_SIZE);
                        has_block[blocks].fill(true);
                    }
                    kind => {
                        if kind == 3 {
                            room.write(size, range.clone())
                        } else {
                            room.allocate(size, range.clone(), 0)
                        }
                        has_block[blocks].fill(true);
                        size = size.max(range.end);
                    }
                }
            }
        }
    }
}
