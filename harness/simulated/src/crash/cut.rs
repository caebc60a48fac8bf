//! Which changes a crash has left, by the rules of ext4 and XFS.
//!
//! Changes of names and sizes reach the disk in order, through the journal. Each sector holds one of the versions that it has
//! had since its last flush, whatever became of other sectors. But data beyond a file's end, or in a hole, is visible only if
//! the journal has reached its write.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::Range;

use super::image::{Entry, FileId, Folder};
use super::tape::{Change, Event, Tape};

/// The changes that survive, beside those that are durable. Each number stands for the events before that index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cut {
    /// The events that have happened.
    pub point: usize,
    /// Those that the journal has reached.
    pub journal: usize,
    /// The writes that have reached the disk.
    pub data: usize,
    /// Ranges of files with another number than `data`. Where they overlap, the lowest counts.
    pub except: Vec<(FileId, Range<u64>, usize)>,
}

impl Cut {
    /// All that happened before `end` survives a crash at `point`.
    pub fn prefix(point: usize, end: usize) -> Cut {
        Cut { point, journal: end, data: end, except: Vec::new() }
    }

    /// The parts of the write with this index that survive.
    fn surviving(&self, index: usize, file: FileId, range: Range<u64>) -> Vec<Range<u64>> {
        let except = || self.except.iter().filter(|it| it.0 == file);
        let edges = except().flat_map(|it| [it.1.start, it.1.end]).filter(|edge| range.contains(edge));
        let edges = Vec::from_iter(edges.chain([range.start, range.end]).collect::<BTreeSet<u64>>());
        let end_at =
            |at: u64| except().filter(|it| it.1.contains(&at)).map(|it| it.2).min().unwrap_or(self.data);
        edges.windows(2).filter(|part| index < end_at(part[0])).map(|part| part[0]..part[1]).collect()
    }

    /// The folder that the crash leaves, and a digest that is equal if the same changes have survived.
    pub fn apply(&self, tape: &Tape) -> (Folder, u64) {
        let events = &tape.events[..self.point];
        let is_journaled =
            |index: usize, event: &Event| index < self.journal || event.durable_from <= self.point;
        let mut folder = tape.base.clone();
        for new in tape.attributes.iter().take_while(|it| it.from <= self.point) {
            (folder.files[new.file].mode, folder.files[new.file].inode) = (new.mode, new.inode);
        }
        for (_, file, range) in tape.reservations.iter().take_while(|(from, ..)| *from <= self.point) {
            folder.files[*file].room.reserve(range.clone());
        }
        for (_, event) in events.iter().enumerate().filter(|(index, event)| is_journaled(*index, event)) {
            rename(&mut folder, event);
        }
        let named = folder
            .names
            .values()
            .filter_map(|entry| if let Entry::File(id) = entry { Some(*id) } else { None });
        let (mut open, mut digest): (BTreeSet<FileId>, _) = (named.collect(), DefaultHasher::new());
        folder.names.hash(&mut digest);
        let present = BTreeSet::from_iter(folder.names.values().map(Entry::id).chain([0]));
        for (index, event) in events.iter().enumerate() {
            if matches!(event.change, Change::Attributes(id) if present.contains(&id)) {
                index.hash(&mut digest);
            }
            let Some(file) = event.file().filter(|file| open.contains(file)) else { continue };
            let image = &mut folder.files[file];
            image.room.forget_holes();
            match &event.change {
                Change::Resize { size, .. } if is_journaled(index, event) => {
                    image.resize(*size);
                    index.hash(&mut digest);
                }
                Change::Clear { pages, .. } if is_journaled(index, event) => {
                    image.clear(pages.clone());
                    index.hash(&mut digest);
                }
                // Later writes went to new blocks, which the file does not get.
                Change::Resize { size, .. } if *size < image.size => _ = open.remove(&file),
                Change::Write { offset, bytes, .. } => {
                    let range = *offset..offset + bytes.len() as u64;
                    let mut parts = if event.durable_from <= self.point {
                        vec![range]
                    } else {
                        self.surviving(index, file, range)
                    };
                    if !is_journaled(index, event) {
                        parts = parts.into_iter().flat_map(|part| image.allocated_parts(part)).collect();
                    }
                    parts.extend(event.saved_parts(self.point));
                    for part in joined(parts) {
                        image.write(
                            part.start,
                            &bytes[(part.start - offset) as usize..(part.end - offset) as usize],
                        );
                        (index, part).hash(&mut digest);
                    }
                }
                _ => {}
            }
        }
        (folder, digest.finish())
    }
}

/// Applies an event that changes names.
fn rename(folder: &mut Folder, event: &Event) {
    match &event.change {
        Change::Create(entry) => _ = folder.names.insert(event.name.clone(), entry.clone()),
        Change::Remove => _ = folder.take(&event.name),
        Change::Rename { to } => {
            let moved = folder.take(&event.name);
            folder.take(to);
            folder.put(to, moved);
        }
        Change::Exchange { with } => {
            let (one, other) = (folder.take(&event.name), folder.take(with));
            folder.put(with, one);
            folder.put(&event.name, other);
        }
        Change::Write { .. }
        | Change::Resize { .. }
        | Change::Clear { .. }
        | Change::Attributes(_)
        | Change::Flush(_) => {}
    }
}

/// The ranges in order, with those that touch or overlap made one.
fn joined(mut parts: Vec<Range<u64>>) -> Vec<Range<u64>> {
    parts.sort_by_key(|part| part.start);
    parts.dedup_by(|next, last| {
        let touches = last.end >= next.start;
        last.end = if touches { last.end.max(next.end) } else { last.end };
        touches
    });
    parts
}
