//! Changes of folders that are not durable yet, in their order, and how to undo them.
//!
//! As in ext4 and XFS, changes of names become durable in order: whatever makes one durable makes all before it
//! durable. Removed files are kept aside until their removal is durable.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Instant;

use squall_cluster::UndoMark;
use squall_cluster::internal::{Commits, Flushed, Journals};

use super::xattrs::Xattr;

/// A name in a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub folder: u64,
    pub name: OsString,
}

/// A change of a folder, or of an extended attribute.
#[derive(Debug)]
pub(super) enum Change {
    /// A name appeared: of something new, or one more of a file.
    Appeared { place: Place, ino: u64, is_link: bool },
    /// A name went; what it named is kept aside.
    Removed { place: Place, ino: u64, aside: PathBuf },
    /// A name moved, perhaps over another one, whose file is kept aside.
    Renamed { from: Place, to: Place, ino: u64, replaced: Option<(u64, PathBuf)> },
    /// Two names changed places.
    Exchanged { one: Place, other: Place, inos: [u64; 2] },
    /// An extended attribute changed. `path` is the file's at that time, from the root, if it had one.
    Xattr { path: Option<PathBuf>, ino: u64, before: Xattr },
}

impl Change {
    /// Whether it has changed this file or folder. For `fdatasync` of a file, only its creation counts.
    fn concerns(&self, its: u64, data_only: bool) -> bool {
        match self {
            Change::Appeared { ino, is_link, .. } if data_only => *ino == its && !is_link,
            _ if data_only => false,
            Change::Appeared { place, ino, .. } | Change::Removed { place, ino, .. } => {
                [place.folder, *ino].contains(&its)
            }
            Change::Renamed { from, to, ino, replaced } => {
                [from.folder, to.folder, *ino].contains(&its)
                    || replaced.as_ref().is_some_and(|it| it.0 == its)
            }
            Change::Exchanged { one, other, inos } => {
                [one.folder, other.folder, inos[0], inos[1]].contains(&its)
            }
            Change::Xattr { ino, .. } => *ino == its,
        }
    }

    /// What it keeps aside.
    pub fn aside(&self) -> Option<&PathBuf> {
        match self {
            Change::Removed { aside, .. } | Change::Renamed { replaced: Some((_, aside)), .. } => Some(aside),
            Change::Appeared { .. }
            | Change::Renamed { replaced: None, .. }
            | Change::Exchanged { .. }
            | Change::Xattr { .. } => None,
        }
    }
}

/// The changes that are not durable, oldest first.
#[derive(Debug, Default)]
pub(super) struct Journal {
    changes: VecDeque<(Instant, Change)>,
    /// Number of the oldest change in it: changes are counted from the beginning.
    first: u64,
    pub systems: Journals,
}

impl Journal {
    pub fn push(&mut self, change: Change) {
        self.changes.push_back((Instant::now(), change));
    }

    /// A flush of a folder begins, or of a file whose undo log is at `mark`.
    pub fn begin_flush(&mut self, ino: u64, flushed: Flushed, mark: Option<UndoMark>) -> Commits {
        let position = self.position();
        self.systems.begin(flushed, (position, 0), |since, data_only| {
            let changes = self.changes.iter().skip(since.names.saturating_sub(self.first) as usize);
            mark.is_some_and(|mark| mark.has_changed_since(since.era, data_only))
                || changes.rev().any(|(_, change)| change.concerns(ino, data_only))
        })
    }

    /// The number that the next change will have: what a commit now makes durable ends there.
    pub fn position(&self) -> u64 {
        self.first + self.changes.len() as u64
    }

    /// Changes before this number have become durable; they are returned.
    pub fn commit(&mut self, position: u64) -> Vec<Change> {
        let count = position.saturating_sub(self.first).min(self.changes.len() as u64);
        self.first += count;
        self.changes.drain(..count as usize).map(|(_, change)| change).collect()
    }

    /// The position before which all changes are older than this.
    pub fn position_before(&self, instant: Instant) -> u64 {
        self.first + self.changes.iter().take_while(|(made, _)| *made < instant).count() as u64
    }

    /// How many links of a file are kept aside.
    pub fn links_aside(&self, its: u64) -> u64 {
        let is_it = |change: &Change| matches!(change, Change::Removed { ino, .. } | Change::Renamed { replaced: Some((ino, _)), .. } if *ino == its);
        self.changes.iter().filter(|(_, change)| is_it(change)).count() as u64
    }

    /// When the changes were made.
    pub fn times(&self) -> impl Iterator<Item = Instant> {
        self.changes.iter().map(|(made, _)| *made)
    }

    /// Takes all changes but the first `kept`, latest first, as they are to be undone. The kept ones remain and
    /// are for the caller to commit.
    pub fn take_after(&mut self, kept: usize) -> Vec<Change> {
        self.systems = Journals::default();
        self.changes.drain(kept..).rev().map(|(_, change)| change).collect()
    }
}
