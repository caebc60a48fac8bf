//! What one command has done to a data folder, in order.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use squall_cluster::internal::is_within_page;
use squall_kernel::files::Inode;

use super::image::{Entry, FileId, Folder, by_page};

/// [`Event::durable_from`] of a change that no flush has covered.
pub(super) const NEVER: usize = usize::MAX;

#[derive(Clone, Debug)]
pub(super) enum Change {
    Write {
        file: FileId,
        offset: u64,
        bytes: Vec<u8>,
    },
    Resize {
        file: FileId,
        size: u64,
    },
    /// Whole pages lose their blocks, by `fallocate`.
    Clear {
        file: FileId,
        pages: Range<u64>,
    },
    /// A call that sets the mode, the owner or the times. No crash undoes it; [`Tape::attributes`] has its result.
    Attributes(FileId),
    Create(Entry),
    Remove,
    Rename {
        to: PathBuf,
    },
    Exchange {
        with: PathBuf,
    },
    /// The end of a flush, with its range unless it is for all.
    Flush(Option<Range<u64>>),
}

#[derive(Clone, Debug)]
pub(super) struct Event {
    pub change: Change,
    /// What its file was called then, relative to the data folder.
    pub name: PathBuf,
    /// How many bytes the command had printed before it.
    pub printed: u64,
    /// The first point at which it is durable. Point *p* is the moment after *p* events.
    pub durable_from: usize,
    /// The same for the pages of a write that were saved before the rest, by the offset at which its part of each begins.
    pub saved_from: BTreeMap<u64, usize>,
}

impl Event {
    /// The file whose contents or size it changes.
    pub fn file(&self) -> Option<FileId> {
        match self.change {
            Change::Write { file, .. } | Change::Resize { file, .. } | Change::Clear { file, .. } => {
                Some(file)
            }
            _ => None,
        }
    }

    /// The file and the range of a write.
    pub fn written(&self) -> Option<(FileId, Range<u64>)> {
        match &self.change {
            Change::Write { file, offset, bytes } => Some((*file, *offset..offset + bytes.len() as u64)),
            _ => None,
        }
    }

    /// The parts of a write that are durable at a point, although not all of it is.
    pub fn saved_parts(&self, point: usize) -> impl Iterator<Item = Range<u64>> {
        let range = self.written().filter(|_| !self.saved_from.is_empty()).unwrap_or_default().1;
        by_page(range).filter(move |part| self.saved_from.get(&part.start).is_some_and(|from| *from <= point))
    }

    /// Saves the pages of a write that `saves` picks by an offset in each. Returns whether all of it is durable then.
    pub fn save_pages(&mut self, saves: impl Fn(u64) -> bool, point: usize) -> bool {
        let starts = by_page(self.written().unwrap_or_default().1).map(|part| part.start);
        let (saved, left): (Vec<u64>, Vec<u64>) =
            starts.filter(|at| !self.saved_from.contains_key(at)).partition(|at| saves(*at));
        if !left.is_empty() {
            self.saved_from.extend(saved.into_iter().map(|at| (at, point)));
        }
        left.is_empty()
    }

    pub fn is_flush(&self) -> bool {
        matches!(self.change, Change::Flush(_))
    }

    /// Whether a power loss can undo it.
    pub fn can_be_lost(&self) -> bool {
        !matches!(self.change, Change::Flush(_) | Change::Attributes(_))
    }

    /// Whether it changes names or a size. The file system's journal saves such changes in order.
    pub fn is_journaled(&self) -> bool {
        self.can_be_lost() && !matches!(self.change, Change::Write { .. })
    }

    /// What it has in common with the same step of the program's next transaction, such as `write *.log`.
    pub fn site(&self) -> String {
        let verb = match self.change {
            Change::Write { .. } => "write",
            Change::Resize { .. } | Change::Clear { .. } => "truncate",
            Change::Attributes(_) => "setattr",
            Change::Create(_) => "create",
            Change::Remove => "unlink",
            Change::Rename { .. } | Change::Exchange { .. } => "rename",
            Change::Flush(_) => "flush",
        };
        format!("{verb} {}", masked(&self.name))
    }

    /// Such as "the write of 8 bytes at 4096 of `db`".
    pub fn words(&self) -> String {
        let name = quoted(&self.name);
        match &self.change {
            Change::Write { offset, bytes, .. } => {
                format!("the write of {} at {offset} of {name}", in_bytes(bytes.len() as u64))
            }
            Change::Resize { size, .. } => format!("the resizing of {name} to {}", in_bytes(*size)),
            Change::Clear { pages, .. } => {
                format!("the clearing of {} at {} of {name}", in_bytes(pages.end - pages.start), pages.start)
            }
            Change::Attributes(_) => format!("the change of the mode, owner or times of {name}"),
            Change::Create(_) => format!("the creation of {name}"),
            Change::Remove => format!("the removal of {name}"),
            Change::Rename { to } => format!("the renaming of {name} to {}", quoted(to)),
            Change::Exchange { with } => format!("the exchange of {name} and {}", quoted(with)),
            Change::Flush(None) => format!("the flush of {name}"),
            Change::Flush(Some(range)) => {
                format!(
                    "the flush of only {} at {} of {name}",
                    in_bytes(range.end - range.start),
                    range.start
                )
            }
        }
    }
}

/// Such as "1 byte" or "8 bytes".
pub(super) fn in_bytes(count: u64) -> String {
    format!("{count} byte{}", if count == 1 { "" } else { "s" })
}

/// A name for a sentence.
pub(super) fn quoted(name: &Path) -> String {
    if name.as_os_str().is_empty() {
        "the data directory".to_owned()
    } else {
        format!("`{}`", shortened(name))
    }
}

/// Long names lose their beginning, because they must fit into a message to the engine.
pub(super) fn shortened(name: &Path) -> String {
    const CHARS_MAX: usize = 80;
    let name = name.to_string_lossy();
    name.char_indices()
        .nth_back(CHARS_MAX)
        .map_or_else(|| name.to_string(), |(at, _)| format!("…{}", &name[at..]))
}

/// A path with `*` for each word that has a digit, or mixes cases as the names of temporary files do.
pub(super) fn masked(name: &Path) -> String {
    let name = name.to_string_lossy();
    let mask = |piece: &str| {
        let word = piece.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        let mixes = word.chars().skip(1).any(|c| c.is_ascii_uppercase())
            && word.chars().any(|c| c.is_ascii_lowercase());
        let varies = mixes || word.chars().any(|c| c.is_ascii_digit());
        format!("{}{}", if varies { "*" } else { word }, &piece[word.len()..])
    };
    name.split_inclusive(|c: char| !c.is_ascii_alphanumeric()).map(mask).collect()
}

/// What a call has made of the mode, the owner and the times of something.
#[derive(Clone, Debug)]
pub(super) struct Attributes {
    /// The first point at which they hold.
    pub from: usize,
    pub file: FileId,
    pub mode: u32,
    pub inode: Option<Inode>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tape {
    /// The folder at the beginning, all of it durable. Files that were created later are empty here.
    pub base: Folder,
    pub events: Vec<Event>,
    pub attributes: Vec<Attributes>,
    /// The ranges that `fallocate` has reserved, each with its point. No crash takes them back.
    pub reservations: Vec<(usize, FileId, Range<u64>)>,
    /// What the command has printed.
    pub output: Vec<u8>,
    /// For each call that has printed: its point, and the length of the output after it.
    pub prints: Vec<(usize, u64)>,
    /// The point at which a call was first made to fail.
    pub failed_at: Option<usize>,
    /// How many bytes that call has written all the same.
    pub short_write: Option<u64>,
    /// Whether some events are stores to mapped files.
    pub has_stores: bool,
    /// The points that programs may never have seen, because the order of stores is unknown. No kill is tried there.
    pub unreal: BTreeSet<usize>,
}

impl Tape {
    /// Whether a truncation to the middle of a page is not durable at a point.
    pub fn has_unflushed_cut_within_page(&self, point: usize) -> bool {
        let mut sizes: Vec<u64> = self.base.files.iter().map(|image| image.size).collect();
        self.events[..point].iter().any(|event| match &event.change {
            Change::Write { file, offset, bytes } => {
                sizes[*file] = sizes[*file].max(offset + bytes.len() as u64);
                false
            }
            Change::Resize { file, size } => {
                let before = std::mem::replace(&mut sizes[*file], *size);
                *size < before && is_within_page(*size) && event.durable_from > point
            }
            _ => false,
        })
    }

    /// The whole lines that were printed by the last moment of a point.
    pub fn printed_at(&self, point: usize) -> &[u8] {
        let Some(next) = self.events.get(point) else { return &self.output };
        let printed = &self.output[..self.output.len().min(next.printed as usize)];
        &printed[..printed.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1)]
    }
}
