//! A file of a node's disk that programs have changed.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use squall_cluster::Undo;
use squall_cluster::internal::Room;

use super::mapped::Shadow;

/// A file of which something may be lost.
#[derive(Debug)]
pub(super) struct AtRisk {
    /// Device and inode, which nobody else gets while it is open here.
    pub id: (u64, u64),
    pub file: Arc<File>,
    pub undo: Undo,
    pub room: Room,
    /// Present once a program can write to the file through memory.
    pub shadow: Option<Shadow>,
}

impl AtRisk {
    /// Whether a flush or a full disk needs to know of it even if all of it is durable.
    pub fn is_sparse(&self) -> bool {
        !self.room.is_plain() || self.file.metadata().is_ok_and(|about| self.undo.has_holes(about.len()))
    }

    /// Adds the stores to a range of a mapped file to the undo log.
    pub fn record_stores(&mut self, range: Range<u64>, now: Instant) -> io::Result<()> {
        self.shadow.as_mut().map_or(Ok(()), |shadow| shadow.record(&self.file, range, &mut self.undo, now))
    }

    /// A system call is about to change a range.
    fn before_change(&mut self, range: Range<u64>, now: Instant) -> io::Result<()> {
        self.record_stores(range.clone(), now)?;
        self.shadow.iter_mut().for_each(|shadow| shadow.expect(range.clone()));
        Ok(())
    }

    /// Where the file has blocks. Stores to a mapping fill holes unseen.
    pub fn room(&mut self) -> &mut Room {
        if self.shadow.is_some() {
            self.room.forget_holes();
        }
        &mut self.room
    }

    pub fn write(&mut self, offset: u64, len: u64, now: Instant) -> io::Result<()> {
        // Linux refuses a write that ends beyond the largest offset.
        let Some(end) = offset.checked_add(len).filter(|end| i64::try_from(*end).is_ok()) else {
            return Ok(());
        };
        self.before_change(offset..end, now)?;
        self.undo.record_write(&self.file, offset, len, now).map(drop)
    }

    pub fn clear(&mut self, range: Range<u64>, size: u64, era: u64, now: Instant) -> io::Result<()> {
        self.before_change(range.clone(), now)?;
        self.undo.record_clearing(era, &self.file, range, size, now).map(drop)
    }

    pub fn resize(&mut self, size: u64, era: u64, now: Instant) -> io::Result<()> {
        self.before_change(size..u64::MAX, now)?;
        self.undo.record_resize_in(era, &self.file, size, now).map(drop)
    }
}
