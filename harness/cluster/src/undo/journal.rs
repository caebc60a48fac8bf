//! Keeps the undo logs of a disk in step with its journal, which saves the changes of names, sizes and blocks of all files in order.

use std::io;
use std::time::{Duration, Instant};

use super::{Entry, Undo, resize, revert_each};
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

    /// Like [`Undo::lose`] with a torn loss, where the journal has saved all before `end` and nothing later.
    #[doc(hidden)]
    pub fn tear(&mut self, end: Instant, torn: Torn, random: &mut Random) -> io::Result<Discarded> {
        let Some(file) = self.file.clone() else { return self.lose(None) };
        let saved = self.resize_times().filter(|made| *made < end).count() as u64;
        self.commit_sizes_before(end);
        let first_lost = self.entries.iter().position(|entry| entry.made >= end && self.is_journaled(entry));
        let tail = self.entries.split_off(first_lost.unwrap_or(self.entries.len()));
        if let Some(first) = tail.first() {
            let modified = file.metadata()?.modified()?;
            revert_each(&file, &tail)?;
            resize(&file, first.size_before)?;
            file.set_modified(modified)?;
        }
        let rest = self.lose(Some((torn, random)))?;
        Ok(Discarded {
            bytes: rest.bytes + tail.iter().map(|entry| entry.written).sum::<u64>(),
            writes: rest.writes + tail.len() as u64,
            files: rest.files.max(u64::from(!tail.is_empty())),
            survived: rest.survived + saved,
            ..rest
        })
    }
}
