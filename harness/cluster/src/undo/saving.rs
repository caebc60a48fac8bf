//! Takes what has become durable out of an undo log: its first entries, its changes of size, or the pages of a range.

use std::ops::Range;
use std::time::Instant;

use super::{Entry, Undo, UndoMark, whole_pages};

impl Entry {
    /// What a write has done within a range, if anything.
    fn within(&self, range: &Range<u64>) -> Option<Range<u64>> {
        Some(self.offset.max(range.start)..self.end().min(range.end)).filter(|part| !part.is_empty())
    }

    /// The same as an entry of its own.
    fn part(&self, range: Range<u64>) -> Option<Entry> {
        let part = self.within(&range)?;
        let [from, to] = [part.start, part.end].map(|at| ((at - self.offset) as usize).min(self.old.len()));
        Some(Entry {
            offset: part.start,
            old: self.old[from..to].to_vec(),
            written: part.end - part.start,
            ..*self
        })
    }
}

impl Undo {
    /// Where it stands now.
    pub fn mark(&self) -> UndoMark {
        self.mark_range(0..u64::MAX)
    }

    /// Where it stands now, for a flush that saves only the pages of a range, as `O_DSYNC` and `msync` do.
    #[doc(hidden)]
    pub fn mark_range(&self, range: Range<u64>) -> UndoMark {
        let pages = whole_pages(range);
        let allocates = self.allocates(&pages);
        UndoMark {
            entries: self.recorded,
            epoch: self.epoch,
            allocates,
            resized: self.resized.map(|(_, last)| last),
            resized_on_disk: self.resized.and_then(|_| self.resized_on_disk()),
            metadata_changed: self.metadata_changed || self.resized.is_some() || allocates,
            touched: self.touched,
            pages: (pages.start, pages.end),
        }
    }

    /// The era of the last change of size that gives the file on the disk another one, or other blocks.
    fn resized_on_disk(&self) -> Option<u64> {
        let mut size = self.entries.first()?.size_before;
        let resizes = self.entries.iter().filter(|entry| entry.written == 0);
        resizes.fold(None, |last, entry| {
            let is_same = std::mem::replace(&mut size, entry.offset) == entry.offset;
            if is_same && entry.cleared.0 == entry.cleared.1 { last } else { Some(entry.era) }
        })
    }

    /// Whether the writes to these pages need new blocks or a greater size, as far as no truncation has cut them off.
    fn allocates(&self, pages: &Range<u64>) -> bool {
        let (mut size, mut lowest) = (self.entries.first().map_or(0, |first| first.size_before), None);
        for entry in &self.entries {
            if entry.written == 0 {
                (size, lowest) = (size.min(entry.offset), lowest.filter(|at| *at < entry.offset));
            } else if let Some(part) = entry.within(pages) {
                let hole = self.holes.last_in(part.clone()).map(|hole| hole.start);
                let new = hole.into_iter().chain((part.end > size).then_some(size));
                lowest = new.map(|at| at.max(part.start)).chain(lowest).min();
            }
        }
        lowest.is_some()
    }

    /// Where it stood at this time.
    #[doc(hidden)]
    pub fn mark_at(&self, time: Instant) -> UndoMark {
        let later = self.entries.iter().find(|entry| entry.made >= time);
        UndoMark { entries: later.map_or(self.recorded, |entry| entry.number), ..self.mark() }
    }

    /// The journal is committed, and with it the changes of size before this era. Says how many bytes need not be
    /// remembered any more.
    #[doc(hidden)]
    pub fn commit_sizes(&mut self, era: u64) -> u64 {
        if self.resized.is_none_or(|(first, _)| first >= era) {
            return 0;
        }
        let later = self.entries.iter().find(|entry| entry.written == 0 && entry.era >= era);
        let before = later.map_or(self.recorded, |entry| entry.number);
        self.freeing(|undo| undo.save_sizes(before))
    }

    /// The same for the changes of size before this time.
    #[doc(hidden)]
    pub fn commit_sizes_before(&mut self, time: Instant) -> u64 {
        if self.resized.is_none() {
            return 0;
        }
        let before = self.mark_at(time).entries;
        self.freeing(|undo| undo.save_sizes(before))
    }

    /// Everything before the mark has become durable. Says how many bytes need not be remembered any more.
    pub fn make_durable(&mut self, mark: UndoMark, now: Instant) -> u64 {
        if mark.epoch != self.epoch {
            return 0;
        }
        let freed = self.freeing(|undo| match mark.pages {
            (0, u64::MAX) => {
                undo.save_first(mark.entries);
                undo.since = Some(now);
            }
            (start, end) => {
                undo.save_sizes(mark.entries);
                undo.save_pages(mark.entries, start..end);
            }
        });
        if self.entries.is_empty() {
            self.settle();
        }
        freed
    }

    /// Returns by how many bytes `save` has shrunk the log.
    fn freeing(&mut self, save: impl FnOnce(&mut Undo)) -> u64 {
        let bytes = |undo: &Undo| undo.entries.iter().map(|entry| entry.old.len() as u64).sum::<u64>();
        let before = bytes(self);
        save(self);
        let mut eras = self.entries.iter().filter(|entry| entry.written == 0).map(|entry| entry.era);
        self.resized = eras.next().map(|first| (first, eras.next_back().unwrap_or(first)));
        if self.entries.is_empty() {
            (self.since, self.file) = (None, None);
        }
        before - bytes(self)
    }

    /// Removes and returns the entries that were recorded before the one with this number.
    fn take_before(&mut self, number: usize) -> Vec<Entry> {
        let later = self.entries.split_off(self.entries.partition_point(|entry| entry.number < number));
        std::mem::replace(&mut self.entries, later)
    }

    fn save_first(&mut self, before: usize) {
        for entry in self.take_before(before) {
            match entry.written {
                0 => self.holes.end_at(entry.offset),
                _ => self.holes.fill(entry.offset..entry.end()),
            }
        }
    }

    /// Earlier writes stay at risk as far as the file still reaches, but losing them no longer changes its size.
    fn save_sizes(&mut self, before: usize) {
        let (mut writes, mut size, mut least) = (Vec::new(), None, u64::MAX);
        let entries = self.take_before(before);
        entries.iter().filter(|entry| entry.written == 0).for_each(|entry| self.holes.end_at(entry.offset));
        let clearings = entries.iter().map(|entry| (entry.number, entry.cleared.0..entry.cleared.1));
        let clearings = Vec::from_iter(clearings.filter(|(_, pages)| !pages.is_empty()));
        for entry in entries.into_iter().rev() {
            if entry.written == 0 {
                (size, least) = (size.or(Some(entry.offset)), least.min(entry.offset));
                continue;
            }
            let left = if entry.end() <= least { Some(entry) } else { entry.part(0..least) };
            writes.extend(left.map(|it| Entry { size_before: size.unwrap_or(it.size_before), ..it }));
        }
        self.entries.splice(..0, writes.into_iter().rev());
        clearings.into_iter().for_each(|(number, pages)| self.save_pages(number, pages));
    }

    /// Saves what the writes have put into these pages. The file then reaches at least to the end of that.
    fn save_pages(&mut self, before: usize, pages: Range<u64>) {
        let (mut writes, mut saved_end) = (Vec::new(), 0);
        for entry in self.take_before(before) {
            let Some(saved) = entry.within(&pages) else {
                writes.push(entry);
                continue;
            };
            writes.extend(
                [0..pages.start, pages.end..u64::MAX].into_iter().filter_map(|rest| entry.part(rest)),
            );
            saved_end = saved_end.max(saved.end);
            self.holes.fill(saved);
        }
        writes.iter_mut().for_each(|entry| entry.size_before = entry.size_before.max(saved_end));
        self.entries.splice(..0, writes);
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt as _;
    use std::sync::Arc;

    use super::super::PAGE;
    use super::*;
    use crate::{Random, Torn};

    const MOST: u64 = 5 * PAGE;

    /// The twin keeps whole copies: the file as it is, as it is on the disk, and the latter after a commit.
    #[derive(Default)]
    struct Twin {
        now: Vec<u8>,
        durable: Vec<u8>,
        resized: Option<Vec<u8>>,
        dirty: Vec<bool>,
    }

    impl Twin {
        fn commit(&mut self) {
            self.durable = self.resized.take().unwrap_or_else(|| self.durable.clone());
        }

        fn flush(&mut self, range: Range<u64>) {
            self.commit();
            let pages = whole_pages(range);
            for at in pages.start as usize..self.now.len().min(pages.end as usize) {
                if std::mem::take(&mut self.dirty[at]) {
                    self.durable.resize(self.durable.len().max(at + 1), 0);
                    self.durable[at] = self.now[at];
                }
            }
        }
    }

    #[test]
    fn ranges_and_sizes_are_saved_as_in_a_twin_with_whole_copies() {
        for seed in 0..400 {
            let (file, mut random) = (Arc::new(tempfile::tempfile().unwrap()), Random::new(seed));
            let (mut undo, mut twin, mut remembered, now) =
                (Undo::default(), Twin::default(), 0, Instant::now());
            for value in 1..=12 {
                let (at, length) = (random.below(MOST), 1 + random.below(2 * PAGE));
                let bytes = at as usize..(at + length) as usize;
                match random.below(8) {
                    0 => {
                        remembered += undo.record_resize(&file, at, now).unwrap();
                        file.set_len(at).unwrap();
                        twin.now.resize(bytes.start, 0);
                        twin.resized.get_or_insert_with(|| twin.durable.clone()).resize(bytes.start, 0);
                    }
                    1 => {
                        remembered -= undo.commit_sizes(1);
                        twin.commit();
                    }
                    2 | 3 => {
                        remembered -= undo.make_durable(undo.mark_range(at..at + length), now);
                        twin.flush(at..at + length);
                    }
                    _ => {
                        remembered += undo.record_write(&file, at, length, now).unwrap();
                        file.write_all_at(&vec![value; bytes.len()], at).unwrap();
                        twin.now.resize(twin.now.len().max(bytes.end), 0);
                        twin.dirty.resize(twin.now.len(), false);
                        twin.now[bytes.clone()].fill(value);
                        twin.dirty[bytes].fill(true);
                    }
                }
                twin.dirty.resize(twin.now.len(), false);
            }
            assert_eq!(remembered, undo.entries.iter().map(|entry| entry.old.len() as u64).sum::<u64>());
            let is_torn = seed % 2 == 1 && twin.resized.is_none();
            undo.lose(is_torn.then_some((Torn { sector_bytes: 512, seed }, &mut random))).unwrap();
            let left = super::super::read(&file, 0, file.metadata().unwrap().len()).unwrap();
            let is_kept = |at: usize| twin.dirty[at] || left.get(at) == Some(&twin.durable[at]);
            assert!(
                if is_torn { (0..twin.durable.len()).all(is_kept) } else { left == twin.durable },
                "seed {seed}"
            );
        }
    }

    #[test]
    fn only_the_first_write_to_a_hole_changes_the_journal() {
        let (file, mut undo, now) =
            (Arc::new(tempfile::tempfile().unwrap()), Undo::default(), Instant::now());
        undo.record_resize(&file, MOST, now).unwrap();
        file.set_len(MOST).unwrap();
        undo.commit_sizes(1);
        for (at, allocates) in [(PAGE, true), (PAGE + 9, false), (0, true), (3 * PAGE, true), (5, false)] {
            undo.record_write(&file, at, 1, now).unwrap();
            assert!(!undo.mark_range(4 * PAGE..MOST).metadata_changed);
            assert_eq!(undo.mark().metadata_changed, allocates, "{at}");
            undo.make_durable(undo.mark(), now);
        }
    }
}
