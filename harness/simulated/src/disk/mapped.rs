//! Finds the stores that programs have made to a mapped file, by comparing it with a copy.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use std::time::Instant;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};
use squall_cluster::Undo;

pub(crate) const PAGE: usize = 4096;
const ZEROS: [u8; PAGE] = [0; PAGE];
/// How much of a file is read at once.
const CHUNK: u64 = 64 * PAGE as u64;
/// All of a file.
pub(crate) const WHOLE: Range<u64> = 0..u64::MAX;

/// A file's contents as far as its undo log knows them.
#[derive(Clone, Debug, Default)]
pub(super) struct Shadow {
    /// The pages that are not all zero, by offset.
    pages: BTreeMap<u64, Box<[u8; PAGE]>>,
    /// Bytes that a system call has changed since. The undo log has those already.
    stale: Option<Range<u64>>,
}

impl Shadow {
    pub fn of(file: &File) -> io::Result<Shadow> {
        let mut shadow = Shadow { stale: Some(WHOLE), ..Shadow::default() };
        shadow.refresh(file)?;
        Ok(shadow)
    }

    /// A system call is about to change these bytes. [`Shadow::record`] must have seen them first.
    pub fn expect(&mut self, range: Range<u64>) {
        self.stale = Some(range);
    }

    /// Adds the stores to the pages of a range to the undo log.
    pub fn record(
        &mut self,
        file: &Arc<File>,
        range: Range<u64>,
        undo: &mut Undo,
        now: Instant,
    ) -> io::Result<()> {
        self.refresh(file)?;
        each_page(file, range, |offset, new| {
            let old = &self.pages.get(&offset).map_or(&ZEROS, |page| page)[..new.len()];
            if old != new {
                // The undo log reads the old contents from the file. No program runs meanwhile.
                file.write_all_at(old, offset)?;
                undo.record_write(file, offset, new.len() as u64, now)?;
                file.write_all_at(new, offset)?;
                self.store(offset, 0, new);
            }
            Ok(())
        })
    }

    fn refresh(&mut self, file: &File) -> io::Result<()> {
        let Some(stale) = self.stale.take() else { return Ok(()) };
        let inside = |offset: u64| {
            let [from, to] =
                [stale.start, stale.end].map(|at| at.saturating_sub(offset).min(PAGE as u64) as usize);
            from..to
        };
        for (offset, page) in self.pages.range_mut(page_of(stale.start)..stale.end) {
            page[inside(*offset)].fill(0);
        }
        each_page(file, stale.clone(), |offset, new| {
            let part = inside(offset);
            self.store(offset, part.start, new.get(part.start..part.end.min(new.len())).unwrap_or_default());
            Ok(())
        })
    }

    fn store(&mut self, offset: u64, from: usize, bytes: &[u8]) {
        if self.pages.contains_key(&offset) || bytes != &ZEROS[..bytes.len()] {
            self.pages.entry(offset).or_insert_with(|| Box::new(ZEROS))[from..][..bytes.len()]
                .copy_from_slice(bytes);
        }
    }
}

fn page_of(offset: u64) -> u64 {
    offset - offset % PAGE as u64
}

/// Visits the pages of a range, except for those in holes. Mapped files are often large and sparse.
pub(crate) fn each_page(
    file: &File,
    range: Range<u64>,
    mut visit: impl FnMut(u64, &[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let size = file.metadata()?.len();
    let end = range.end.min(size).next_multiple_of(PAGE as u64).min(size);
    let (mut at, mut chunk) = (page_of(range.start), Vec::new());
    while at < end {
        at = match lseek(file, at as i64, Whence::SeekData) {
            Ok(data) => page_of(data as u64),
            Err(Errno::ENXIO) => break,
            Err(e) => return Err(e.into()),
        };
        chunk.resize(end.saturating_sub(at).min(CHUNK) as usize, 0);
        file.read_exact_at(&mut chunk, at)?;
        (at..).step_by(PAGE).zip(chunk.chunks(PAGE)).try_for_each(|(offset, page)| visit(offset, page))?;
        at += CHUNK;
    }
    Ok(())
}
