//! Keeps the undo logs of a disk in step with its journal, which saves the changes of names, sizes and blocks of all files in order.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::time::{Duration, Instant};

use super::{Entry, Undo, read, resize, revert_each};
use crate::{Discarded, Random, Torn};

/// Draws how far the journal has come in a torn power loss, given the times of the unsaved changes of names and sizes. The changes
/// from the result on are lost. Half of the time it has saved all, because only then can the latest appends be torn.
pub fn journal_end(mut changes: Vec<Instant>, now: Instant, random: &mut Random) -> Instant {
    changes.sort_unstable();
    match changes.is_empty() || random.hits(0.5) {
        true => now + Duration::from_nanos(1),
        false => changes[random.below(changes.len() as u64) as usize],
    }
}

impl Undo {
    /// Whether the disk has an entry only once the journal has it: a change of size, an append, or a write into a hole.
    fn is_journaled(&self, entry: &Entry) -> bool {
        entry.written == 0
            || entry.end() > entry.size_before
            || self.holes.last_in(entry.offset..entry.end()).is_some()
    }

    /// The times of its unsaved changes of size, without appends.
    #[doc(hidden)]
    pub fn resize_times(&self) -> impl Iterator<Item = Instant> {
        self.entries.iter().filter(|entry| entry.written == 0).map(|entry| entry.made)
    }

    /// How far the journal must have come before all of the file can be durable.
    #[doc(hidden)]
    pub fn last_journaled(&self) -> Option<Instant> {
        self.entries.iter().rfind(|entry| self.is_journaled(entry)).map(|entry| entry.made)
    }

    /// Draws the sectors that survive of the entries behind the journal's end, with their content. An overwrite in place does not wait
    /// for the journal.
    fn draw_overwrites(
        &self,
        file: &File,
        tail: &[Entry],
        torn: Torn,
        random: &mut Random,
    ) -> io::Result<Vec<(u64, Vec<u8>)>> {
        let (resizes, writes): (Vec<&Entry>, Vec<&Entry>) = tail.iter().partition(|entry| entry.written == 0);
        let sizes =
            tail.first().map(|first| first.size_before).into_iter().chain(resizes.iter().map(|it| it.offset));
        let (in_place, sector) = (sizes.min().unwrap_or(0), u64::from(torn.sector_bytes));
        let touched = writes.iter().filter(|it| it.offset < in_place);
        let touched = touched.flat_map(|it| it.offset / sector..it.end().min(in_place).div_ceil(sector));
        let ranges =
            BTreeSet::from_iter(touched).into_iter().map(|it| it * sector..((it + 1) * sector).min(in_place));
        let kept = ranges.filter(|it| self.holes.last_in(it.clone()).is_none() && random.hits(0.5));
        kept.map(|it| Ok((it.start, read(file, it.start, it.end - it.start)?))).collect()
    }

    /// Like [`Undo::lose`] with a torn loss, where the journal has saved all before `end` and nothing later.
    #[doc(hidden)]
    pub fn tear(&mut self, end: Instant, torn: Torn, random: &mut Random) -> io::Result<Discarded> {
        let Some(file) = self.file.clone() else { return self.lose(None) };
        let saved = self.resize_times().filter(|made| *made < end).count() as u64;
        self.commit_sizes_before(end);
        let first_lost = self.entries.iter().position(|entry| entry.made >= end && self.is_journaled(entry));
        let tail = self.entries.split_off(first_lost.unwrap_or(self.entries.len()));
        let overwritten = self.draw_overwrites(&file, &tail, torn, random)?;
        let modified = file.metadata()?.modified()?;
        if let Some(first) = tail.first() {
            revert_each(&file, &tail)?;
            resize(&file, first.size_before)?;
        }
        let rest = self.lose(Some((torn, random)))?;
        let size = file.metadata()?.len();
        for (at, bytes) in overwritten.iter().filter(|(at, _)| *at < size) {
            file.write_all_at(&bytes[..bytes.len().min((size - at) as usize)], *at)?;
        }
        file.set_modified(modified)?;
        Ok(Discarded {
            bytes: rest.bytes + tail.iter().map(|entry| entry.written).sum::<u64>(),
            writes: rest.writes + tail.len() as u64,
            files: rest.files.max(u64::from(!tail.is_empty())),
            survived: rest.survived + saved + overwritten.len() as u64,
            ..rest
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn an_overwrite_can_survive_the_growth_before_it() {
        let states = BTreeSet::from_iter((0..40).map(|seed| {
            let (file, mut undo, now) =
                (Arc::new(tempfile::tempfile().unwrap()), Undo::default(), Instant::now());
            file.write_all_at(&[1; 512], 0).unwrap();
            undo.record_resize(&file, 8192, now).unwrap();
            file.set_len(8192).unwrap();
            undo.record_write(&file, 0, 1, now).unwrap();
            file.write_all_at(&[2], 0).unwrap();
            let mut random = Random::new(seed);
            let end = journal_end(undo.resize_times().collect(), now, &mut random);
            undo.tear(end, Torn { sector_bytes: 512, seed }, &mut random).unwrap();
            (file.metadata().unwrap().len(), read(&file, 0, 1).unwrap()[0])
        }));
        assert_eq!(Vec::from_iter(states), [(512, 1), (512, 2), (8192, 1), (8192, 2)]);
    }
}
