//! What would undo the unsynced writes of one file.
//!
//! Pure but for the file itself: entries are recorded before a write, dropped when it has become durable, and
//! played backwards by a power loss. What time it is, the caller says.

mod holes;
mod journal;
mod saving;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry::Vacant;
use std::fs::File;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Instant;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};

use crate::{Discarded, Random, Torn};
use holes::Holes;
pub use journal::journal_end;

/// As many parts as one call takes (`IOV_MAX`).
const RUN_MOST: usize = 1024;
/// Writes are reordered by sectors of at least this size, also if they are cut at smaller ones.
const SECTOR_MIN: u64 = 512;
/// What a flush saves as one.
const PAGE: u64 = 4096;
/// With more unflushed files than this on one disk the oldest become durable, because each needs a descriptor.
pub const UNFLUSHED_FILES_MAX: usize = 4096;

/// What a finding says if its power loss has undone a truncation to the middle of a page. Linux clears the rest of that page
/// like a write, apart from the change of size, and squall does both at once.
pub const CUT_WITHIN_PAGE: &str = "Linux may have cleared the rest of the page in which the file was cut";

/// Whether a file of this size ends in the middle of a page.
pub fn is_within_page(size: u64) -> bool {
    !size.is_multiple_of(PAGE)
}

/// The pages that a range touches.
pub fn whole_pages(range: Range<u64>) -> Range<u64> {
    let start = range.start - range.start % PAGE;
    start..if range.is_empty() { start } else { range.end.checked_next_multiple_of(PAGE).unwrap_or(u64::MAX) }
}

/// The pages that lie within a range.
pub fn inner_pages(range: Range<u64>) -> Range<u64> {
    let end = range.end - range.end % PAGE;
    range.start.next_multiple_of(PAGE).min(end)..end
}

/// A write or truncation as it can be undone.
#[derive(Clone, Debug)]
struct Entry {
    offset: u64,
    /// What was there before, as far as the file reached.
    old: Vec<u8>,
    /// The length of the hole after `old` that a truncation has cut off. Logs are often preallocated and mostly empty.
    hole: u64,
    /// Bytes written; 0 for a truncation.
    written: u64,
    /// The size that the file has without it and the later entries.
    size_before: u64,
    made: Instant,
    /// How many entries were recorded before it. The parts of one write have the same number.
    number: usize,
    /// For a change of size, its place among the flushes of the whole disk.
    era: u64,
    /// For a change of size, the start and the end of the pages whose blocks it has taken away.
    cleared: (u64, u64),
}

impl Entry {
    fn end(&self) -> u64 {
        self.offset + self.written
    }

    /// What a write has appended below a size that has become durable since. Without the write, that is zeros.
    fn appended(&self) -> Range<u64> {
        self.offset + self.old.len() as u64..self.end().min(self.size_before)
    }

    /// From where to where it changed the file.
    fn range(&self) -> (u64, u64) {
        (self.offset, self.end().max(self.offset + self.old.len() as u64 + self.hole))
    }
}

/// The undo log of one file.
#[derive(Debug, Default)]
pub struct Undo {
    entries: Vec<Entry>,
    /// How many entries were ever recorded. Marks count them, so that they stay right while a sync is under way.
    recorded: usize,
    /// The eras of the first and the last of the entries that are changes of size.
    resized: Option<(u64, u64)>,
    /// Those of the file on the disk, which has none of the entries.
    holes: Holes,
    /// A descriptor that can write the file, wherever its name has gone.
    file: Option<Arc<File>>,
    /// When the oldest entry was made.
    since: Option<Instant>,
    /// Whether [`Undo::metadata_changed`] was called since it was last synced.
    metadata_changed: bool,
    /// Whether any write came since it was last synced: its time of change is metadata, too.
    touched: bool,
    /// Raised by each power loss, so that a sync under way does not drop entries that came after it.
    epoch: u64,
}

/// A point in an undo log, up to which a sync makes it durable.
#[derive(Clone, Copy, Debug)]
pub struct UndoMark {
    entries: usize,
    epoch: u64,
    /// The start and the end of the range that is saved.
    pages: (u64, u64),
    /// Whether that takes new blocks, or a greater size.
    allocates: bool,
    /// The eras of the last change of size, and of the last one that did more than cut off unsynced appends.
    resized: Option<u64>,
    resized_on_disk: Option<u64>,
    /// Whether an `fdatasync` has metadata to commit.
    pub metadata_changed: bool,
    /// Whether the file was written, so that a full `fsync` may have a new time of modification to commit.
    pub touched: bool,
}

impl UndoMark {
    /// Whether the flush has a change of size or blocks for a journal that is committed up to this era.
    #[doc(hidden)]
    pub fn has_changed_since(&self, era: u64, data_only: bool) -> bool {
        let resized = if data_only { self.resized_on_disk } else { self.resized };
        self.allocates || resized.is_some_and(|own| own >= era)
    }
}

impl Undo {
    /// Remembers what a write is about to replace. Says how many bytes that takes.
    pub fn record_write(
        &mut self,
        file: &Arc<File>,
        offset: u64,
        length: u64,
        now: Instant,
    ) -> io::Result<u64> {
        let size_before = file.metadata()?.len();
        let end = offset.saturating_add(length).min(size_before);
        let old = read(file, offset, end.saturating_sub(offset))?;
        if length == 0 {
            return Ok(0);
        }
        Ok(self.push(
            file,
            Entry {
                offset,
                old,
                hole: 0,
                written: length,
                size_before,
                made: now,
                era: 0,
                cleared: (0, 0),
                number: self.recorded,
            },
        ))
    }

    /// Remembers what a change of size is about to cut off.
    pub fn record_resize(&mut self, file: &Arc<File>, size: u64, now: Instant) -> io::Result<u64> {
        self.record_resize_in(0, file, size, now)
    }

    /// The same in an era of the disk's journals.
    #[doc(hidden)]
    pub fn record_resize_in(
        &mut self,
        era: u64,
        file: &Arc<File>,
        size: u64,
        now: Instant,
    ) -> io::Result<u64> {
        let size_before = file.metadata()?.len();
        let old = read(file, size, end_of_data(file, size, size_before) - size)?;
        let hole = size_before.saturating_sub(size + old.len() as u64);
        self.resized = Some((self.resized.map_or(era, |(first, _)| first), era));
        Ok(self.push(
            file,
            Entry {
                offset: size,
                old,
                hole,
                written: 0,
                size_before,
                made: now,
                era,
                cleared: (0, 0),
                number: self.recorded,
            },
        ))
    }

    /// Remembers what `fallocate` is about to clear, and the size that the file then has. Whole pages change in the journal, like a size.
    #[doc(hidden)]
    pub fn record_clearing(
        &mut self,
        era: u64,
        file: &Arc<File>,
        range: Range<u64>,
        size: u64,
        now: Instant,
    ) -> io::Result<u64> {
        let length = range.end.min(file.metadata()?.len()).saturating_sub(range.start);
        let bytes = self.record_write(file, range.start, length, now)?
            + self.record_resize_in(era, file, size, now)?;
        let Range { start, end } = inner_pages(range);
        self.entries.last_mut().into_iter().for_each(|entry| entry.cleared = (start, end));
        Ok(bytes)
    }

    /// A new file, or one whose name changed: its next sync commits the journal.
    pub fn metadata_changed(&mut self) {
        self.metadata_changed = true;
    }

    /// The journal has nothing of this file.
    pub fn settle(&mut self) {
        (self.metadata_changed, self.touched) = (false, false);
    }

    fn push(&mut self, file: &Arc<File>, entry: Entry) -> u64 {
        let cost = entry.old.len() as u64;
        if self.entries.is_empty() {
            self.holes.end_at(entry.size_before);
        }
        (self.recorded, self.touched) = (self.recorded + 1, true);
        self.since.get_or_insert(entry.made);
        self.file.get_or_insert_with(|| file.clone());
        self.entries.push(entry);
        cost
    }

    /// The same log for a copy of its file.
    #[doc(hidden)]
    pub fn for_copy(&self, copy: &Arc<File>) -> Undo {
        Undo {
            entries: self.entries.clone(),
            holes: self.holes.clone(),
            file: self.file.as_ref().map(|_| copy.clone()),
            ..*self
        }
    }

    /// Whether all of the file is durable.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// When the oldest write was made that is not durable.
    pub fn since(&self) -> Option<Instant> {
        self.since
    }

    /// Bytes written and not yet durable.
    pub fn unsynced_bytes(&self) -> u64 {
        self.entries.iter().map(|entry| entry.written).sum()
    }

    /// The parts of the file that differ from what is durable: offset and length, disjoint, in order.
    pub fn ranges(&self) -> Vec<(u64, u64)> {
        let mut ranges: Vec<(u64, u64)> = self.entries.iter().map(Entry::range).collect();
        ranges.sort_unstable();
        let mut merged: Vec<(u64, u64)> = Vec::new();
        for (from, to) in ranges {
            match merged.last_mut().filter(|last| from <= last.1) {
                Some(last) => last.1 = last.1.max(to),
                None => merged.push((from, to)),
            }
        }
        merged.into_iter().map(|(from, to)| (from, to - from)).collect()
    }

    /// Whether a truncation to the middle of a page is not durable.
    #[doc(hidden)]
    pub fn has_cut_within_page(&self) -> bool {
        let cuts = self.entries.iter().filter(|entry| entry.written == 0 && entry.offset < entry.size_before);
        cuts.map(|cut| cut.offset).any(is_within_page)
    }

    /// Whether it knows of holes in the file, which a new log would take for data.
    #[doc(hidden)]
    pub fn has_holes(&self, size: u64) -> bool {
        self.holes.last_in(0..size).is_some()
    }

    /// Undoes what was not made durable, or, torn, an arbitrary part of it.
    ///
    /// The kernel's cache is then wrong in the ranges that [`Undo::ranges`] named before.
    pub fn lose(&mut self, torn: Option<(Torn, &mut Random)>) -> io::Result<Discarded> {
        let mut lost = std::mem::take(self);
        (self.epoch, self.holes) = (lost.epoch + 1, std::mem::take(&mut lost.holes));
        let (Some(file), Some(first)) = (&lost.file, lost.entries.first()) else {
            return Ok(Discarded::default());
        };
        let durable_size = first.size_before;
        let modified = file.metadata()?.modified()?;
        let discarded = match torn {
            None => revert_all(file, &lost.entries, durable_size),
            Some((torn, random)) => {
                // Sectors may reach the medium in any order; many disks keep it, so both must be expected.
                // What is written after a truncation goes to new blocks, which the file gets only with the truncation.
                let shrunk =
                    lost.entries.iter().any(|entry| entry.written == 0 && entry.offset < entry.size_before);
                match shrunk || random.hits(0.5) {
                    true => keep_prefix(file, &lost.entries, torn, random),
                    false => keep_sectors(file, &lost.entries, durable_size, torn, random),
                }
            }
        }?;
        // Undoing writes to the file, but a real power loss leaves no time stamp that would warn the program.
        file.set_modified(modified)?;
        Ok(discarded)
    }
}

fn read(file: &File, offset: u64, length: u64) -> io::Result<Vec<u8>> {
    let mut old = vec![0; usize::try_from(length).map_err(|_| io::ErrorKind::OutOfMemory)?];
    file.read_exact_at(&mut old, offset)?;
    Ok(old)
}

/// The offset from which a file of this size has only a hole, or `from` if that is later.
fn end_of_data(file: &File, from: u64, size: u64) -> u64 {
    let mut end = from;
    while end < size {
        match lseek(file, end as i64, Whence::SeekData).and_then(|data| lseek(file, data, Whence::SeekHole)) {
            Ok(hole) if hole as u64 > end => end = (hole as u64).min(size),
            Err(Errno::ENXIO) => break,
            // The file system cannot tell.
            _ => return size,
        }
    }
    end
}

/// Brings back the hole that a truncation has cut off, over whatever was written there since.
fn restore_hole(file: &File, entry: &Entry) -> io::Result<()> {
    if entry.hole > 0 {
        file.set_len(entry.size_before - entry.hole)?;
        file.set_len(entry.size_before)?;
    }
    Ok(())
}

fn revert(file: &File, entry: &Entry) -> io::Result<()> {
    if entry.old.is_empty() { Ok(()) } else { file.write_all_at(&entry.old, entry.offset) }
}

fn clear(file: &File, range: Range<u64>) -> io::Result<()> {
    static ZEROS: [u8; 1 << 16] = [0; 1 << 16];
    let mut starts = range.clone().step_by(ZEROS.len());
    starts.try_for_each(|at| file.write_all_at(&ZEROS[..ZEROS.len().min((range.end - at) as usize)], at))
}

/// Undoes entries, the last first. Those that follow each other in the file as they do in the log are disjoint, and are
/// written in one call: a tail of many small writes is mostly calls.
fn revert_each(file: &File, entries: &[Entry]) -> io::Result<()> {
    let follows = |a: &Entry, b: &Entry| {
        !a.old.is_empty()
            && !b.old.is_empty()
            && a.hole + b.hole == 0
            && a.appended().is_empty()
            && a.offset + a.old.len() as u64 == b.offset
    };
    let runs: Vec<&[Entry]> = entries.chunk_by(follows).flat_map(|run| run.chunks(RUN_MOST)).collect();
    for run in runs.into_iter().rev() {
        restore_hole(file, &run[0])?;
        clear(file, run[run.len() - 1].appended())?;
        let slices: Vec<IoSlice<'_>> = run.iter().map(|entry| IoSlice::new(&entry.old)).collect();
        let length: usize = run.iter().map(|entry| entry.old.len()).sum();
        let offset = i64::try_from(run[0].offset).map_err(io::Error::other)?;
        // A short write says why when it is tried again.
        if length > 0 && nix::sys::uio::pwritev(file, &slices, offset)? < length {
            run.iter().try_for_each(|entry| revert(file, entry))?;
        }
    }
    Ok(())
}

fn resize(file: &File, size: u64) -> io::Result<()> {
    if file.metadata()?.len() == size { Ok(()) } else { file.set_len(size) }
}

fn revert_all(file: &File, entries: &[Entry], durable_size: u64) -> io::Result<Discarded> {
    revert_each(file, entries)?;
    resize(file, durable_size)?;
    Ok(Discarded {
        bytes: entries.iter().map(|entry| entry.written).sum(),
        writes: entries.len() as u64,
        files: 1,
        ..Discarded::default()
    })
}

/// The first writes survive, and of the next one its first sectors.
fn keep_prefix(file: &File, entries: &[Entry], torn: Torn, random: &mut Random) -> io::Result<Discarded> {
    let kept = random.below(entries.len() as u64 + 1) as usize;
    let Some(cut_entry) = entries.get(kept) else {
        return Ok(Discarded { survived: kept as u64, ..Discarded::default() });
    };
    revert_each(file, &entries[kept + 1..])?;
    restore_hole(file, cut_entry)?;
    let sector = u64::from(torn.sector_bytes);
    let whole_sectors = cut_entry.end().div_ceil(sector) - cut_entry.offset / sector;
    let cut = match random.below(whole_sectors.max(1)) {
        0 => cut_entry.offset,
        sectors => (cut_entry.offset / sector + sectors) * sector,
    };
    let surviving = cut - cut_entry.offset;
    if let Some(old) = cut_entry.old.get(surviving as usize..).filter(|old| !old.is_empty()) {
        file.write_all_at(old, cut)?;
    }
    clear(file, cut_entry.appended().start.max(cut)..cut_entry.appended().end)?;
    let size = if surviving > 0 { cut_entry.size_before.max(cut) } else { cut_entry.size_before };
    resize(file, size)?;
    let later: u64 = entries[kept + 1..].iter().map(|entry| entry.written).sum();
    Ok(Discarded {
        bytes: later + cut_entry.written - surviving,
        writes: (entries.len() - kept) as u64,
        torn_writes: u64::from(surviving > 0),
        files: 1,
        survived: kept as u64,
        names: 0,
    })
}

/// Each sector survives or not, whatever became of its neighbours. The first growths of the file survive, and nothing
/// beyond the size at which a later one began.
fn keep_sectors(
    file: &File,
    entries: &[Entry],
    durable_size: u64,
    torn: Torn,
    random: &mut Random,
) -> io::Result<Discarded> {
    let sector = u64::from(torn.sector_bytes).max(SECTOR_MIN);
    let (growths, writes): (Vec<&Entry>, Vec<&Entry>) = entries.iter().partition(|entry| entry.written == 0);
    let grown = if growths.is_empty() { 0 } else { random.below(growths.len() as u64 + 1) as usize };
    let size = growths.get(grown).map_or(file.metadata()?.len(), |lost| lost.size_before);
    let mut surviving = BTreeMap::new();
    for entry in &writes {
        for at in entry.offset / sector..entry.end().div_ceil(sector) {
            if let Vacant(place) = surviving.entry(at) {
                let end = ((at + 1) * sector).min(size);
                let kept = (random.hits(0.5) && at * sector < end)
                    .then(|| read(file, at * sector, end - at * sector));
                place.insert(kept.transpose()?);
            }
        }
    }
    let mut discarded = revert_all(file, entries, durable_size)?;
    growths[..grown].last().map_or(Ok(()), |growth| resize(file, growth.offset))?;
    for (at, bytes) in &surviving {
        if let Some(bytes) = bytes {
            file.write_all_at(bytes, at * sector)?;
        }
    }
    let kept = |entry: &Entry| -> Vec<bool> {
        let sectors = entry.offset / sector..entry.end().div_ceil(sector);
        sectors.map(|at| surviving.get(&at).is_some_and(Option::is_some)).collect()
    };
    (discarded.bytes, discarded.survived) = (0, grown as u64);
    discarded.writes -= grown as u64;
    for entry in writes {
        let kept = kept(entry);
        let (some, all) = (kept.contains(&true), !kept.contains(&false));
        let lost = kept.iter().filter(|kept| !**kept).count() as u64;
        discarded.bytes += (lost * sector).min(entry.written);
        discarded.torn_writes += u64::from(some && !all);
        discarded.survived += u64::from(all);
        discarded.writes -= u64::from(all);
    }
    discarded.files = u64::from(discarded.writes > 0);
    Ok(discarded)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file_with(contents: &[u8]) -> Arc<File> {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(contents, 0).unwrap();
        Arc::new(file)
    }

    fn contents(file: &File) -> Vec<u8> {
        read(file, 0, file.metadata().unwrap().len()).unwrap()
    }

    fn write(undo: &mut Undo, file: &Arc<File>, offset: u64, bytes: &[u8]) {
        undo.record_write(file, offset, bytes.len() as u64, Instant::now()).unwrap();
        file.write_all_at(bytes, offset).unwrap();
    }

    fn resize(undo: &mut Undo, file: &Arc<File>, size: u64) {
        undo.record_resize(file, size, Instant::now()).unwrap();
        file.set_len(size).unwrap();
    }

    #[test]
    fn a_power_loss_brings_back_what_was_durable() {
        let file = file_with(b"0123456789");
        let mut undo = Undo::default();
        write(&mut undo, &file, 2, b"abc");
        let mark = undo.mark();
        write(&mut undo, &file, 8, b"defgh");
        resize(&mut undo, &file, 3);
        write(&mut undo, &file, 0, b"XYZUVW");
        undo.make_durable(mark, Instant::now());
        assert_eq!(undo.unsynced_bytes(), 11);
        assert_eq!(undo.ranges(), [(0, 13)]);
        let discarded = undo.lose(None).unwrap();
        assert_eq!(contents(&file), b"01abc56789");
        assert_eq!((discarded.bytes, discarded.writes, discarded.files), (11, 3, 1));
        assert!(undo.is_empty());
    }

    #[test]
    fn a_hole_that_was_cut_off_is_not_kept_in_memory_and_comes_back_empty() {
        const SIZE: u64 = 1 << 20;
        let torn = Torn { sector_bytes: 512, seed: 0 };
        for seed in 0..20 {
            let file = file_with(b"0123456789");
            file.set_len(SIZE).unwrap();
            let mut undo = Undo::default();
            assert!(undo.record_resize(&file, 4, Instant::now()).unwrap() < SIZE / 8);
            assert_eq!(undo.ranges(), [(4, SIZE - 4)]);
            file.set_len(4).unwrap();
            write(&mut undo, &file, SIZE / 2, b"later");
            let lost = undo.lose((seed > 0).then_some((torn, &mut Random::new(seed)))).unwrap();
            let mut before = b"0123456789".to_vec();
            before.resize(SIZE as usize, 0);
            assert_eq!(contents(&file) == before, lost.survived == 0, "seed {seed}");
        }
    }

    #[test]
    fn a_long_tail_of_small_writes_is_undone_in_any_pattern() {
        let before: Vec<u8> = (0..24_000_u32).map(|at| at as u8).collect();
        let file = file_with(&before);
        let mut undo = Undo::default();
        // One after the other, more than one call takes; then backwards, each over half of its neighbour; then past the end.
        for at in 0..3000 {
            write(&mut undo, &file, at * 8, &[1; 8]);
        }
        for at in (0..1000).rev() {
            write(&mut undo, &file, at * 4, &[2; 8]);
        }
        for at in 0..10 {
            write(&mut undo, &file, 23_996 + at * 8, &[3; 8]);
        }
        let discarded = undo.lose(None).unwrap();
        assert_eq!((contents(&file), discarded.writes), (before, 4010));
    }

    #[test]
    fn a_sync_that_a_power_loss_overtakes_makes_nothing_durable() {
        let file = file_with(b"old");
        let mut undo = Undo::default();
        write(&mut undo, &file, 0, b"new");
        let mark = undo.mark();
        undo.lose(None).unwrap();
        write(&mut undo, &file, 0, b"NEW");
        assert_eq!(undo.make_durable(mark, Instant::now()), 0);
        undo.lose(None).unwrap();
        assert_eq!(contents(&file), b"old");
    }

    #[test]
    fn an_overwrite_in_place_leaves_nothing_for_the_journal() {
        let file = file_with(&[0; 100]);
        let mut undo = Undo::default();
        write(&mut undo, &file, 0, &[1; 50]);
        assert!(!undo.mark().metadata_changed && undo.mark().touched);
        write(&mut undo, &file, 90, &[1; 50]);
        assert!(undo.mark().metadata_changed);
    }

    /// Whatever survives a torn loss, each sector is as it was before one of the writes or after it.
    #[test]
    fn torn_losses_split_writes_at_sectors_only() {
        for sector_bytes in [512u32, 4096] {
            let (mut torn_writes, mut intact) = (0, 0);
            for seed in 0..200 {
                let file = file_with(&[b'.'; 20_000]);
                let mut undo = Undo::default();
                write(&mut undo, &file, 100, &[b'a'; 9_000]);
                write(&mut undo, &file, 5_000, &[b'b'; 20_000]);
                write(&mut undo, &file, 25_000, &[b'c'; 300]);
                let mut random = Random::new(seed);
                let torn = Torn { sector_bytes, seed };
                let discarded = undo.lose(Some((torn, &mut random))).unwrap();
                torn_writes += discarded.torn_writes;
                intact += u64::from(discarded.writes == 0);
                let after = contents(&file);
                assert!(after.len() >= 20_000 && after.len() <= 25_300);
                for (at, sector) in after.chunks(sector_bytes as usize).enumerate() {
                    assert_sector(sector, at * sector_bytes as usize);
                }
            }
            assert!(torn_writes > 50 && intact > 0, "{torn_writes} {intact}");
        }
    }

    /// What torn losses leave of a file of 600 dots after `change`.
    fn torn_states(sector_bytes: u32, change: impl Fn(&mut Undo, &Arc<File>)) -> Vec<Vec<u8>> {
        let state = |seed| {
            let (file, mut undo) = (file_with(&[b'.'; 600]), Undo::default());
            change(&mut undo, &file);
            undo.lose(Some((Torn { sector_bytes, seed }, &mut Random::new(seed)))).unwrap();
            contents(&file)
        };
        (0..100).map(state).collect()
    }

    #[test]
    fn an_overwrite_can_survive_an_earlier_growth_but_no_earlier_truncation() {
        for (size, can) in [(2000, true), (100, false)] {
            let states = torn_states(512, |undo, file| {
                resize(undo, file, size);
                write(undo, file, 0, b"new");
            });
            assert_eq!(states.iter().any(|state| state.starts_with(b"new") && state.len() == 600), can);
            assert!(states.iter().all(|state| [600, size as usize].contains(&state.len())));
        }
    }

    #[test]
    fn a_write_is_cut_inside_a_sector_only_on_request() {
        let is_cut = |sector| {
            torn_states(sector, |undo, file| write(undo, file, 0, &[1; 256]))
                .iter()
                .any(|it| it[0] != it[255])
        };
        assert!(is_cut(1) && !is_cut(512));
    }

    #[test]
    fn old_writes_can_be_made_durable_without_the_recent_ones() {
        let (file, mut undo) = (file_with(b""), Undo::default());
        write(&mut undo, &file, 0, b"old");
        let between = Instant::now() + std::time::Duration::from_secs(1);
        undo.record_write(&file, 3, 3, between).unwrap();
        file.write_all_at(b"new", 3).unwrap();
        undo.make_durable(undo.mark_at(between), between);
        undo.lose(None).unwrap();
        assert_eq!(contents(&file), b"old");
    }

    /// A sector's contents are those of one of the four versions of the file.
    fn assert_sector(sector: &[u8], at: usize) {
        let version = |stage: usize, at: usize| match at {
            25_000..25_300 if stage >= 3 => b'c',
            5_000..25_000 if stage >= 2 => b'b',
            100..9_100 if stage >= 1 => b'a',
            0..20_000 => b'.',
            _ => 0,
        };
        let is_of = |stage: usize| sector.iter().enumerate().all(|(k, byte)| *byte == version(stage, at + k));
        assert!((0..4).any(is_of), "the sector at {at} mixes versions");
    }
}
