//! Data of files: reading, writing, resizing, syncing.

use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::time::{Duration, Instant};

use squall_cluster::Undo;
use squall_cluster::internal::{Commits, Flushed, UNFLUSHED_FILES_MAX};

use super::power::Forgotten;
use super::state::{OpenFile, Shared, lock, os};
use super::tree::FileState;

/// How long after a write the kernel is made to forget it, if it is to be read stale: by then it has been answered.
const FORGET_WRITTEN_AFTER: Duration = Duration::from_millis(1);

impl Shared {
    /// Reads up to `size` bytes.
    pub fn read(&self, open: &OpenFile, offset: u64, size: usize) -> io::Result<Vec<u8>> {
        self.rules.counts.reads.add(1);
        let mut data = vec![0; size];
        let mut done = 0;
        while done < size {
            match open.file.read_at(&mut data[done..], offset + done as u64) {
                Ok(0) => break,
                Ok(read) => done += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        data.truncate(done);
        // A store to a mapping fills a hole, and all that arrives of it at first is this read.
        lock(&open.state.room).fill(offset..offset + done as u64);
        let stale = lock(&open.state.stale);
        if !stale.is_empty() {
            self.rules.counts.stale_blocks.add(stale.overlay(offset, &mut data));
        }
        Ok(data)
    }

    /// Writes all of `data`, or nothing that a power loss would not undo.
    pub fn write(self: &Arc<Self>, open: &OpenFile, offset: u64, data: &[u8]) -> io::Result<()> {
        let length = data.len() as u64;
        self.rules.counts.writes.add(1);
        self.keep_stale(open, offset, length)?;
        lock(&open.state.room).write(open.size()?, offset..offset + length);
        self.change(
            &open.state,
            |undo| undo.record_write(&open.file, offset, length, Instant::now()),
            || open.file.write_all_at(data, offset),
        )?;
        self.rules.counts.written_bytes.add(length);
        Ok(())
    }

    /// Keeps what is about to be overwritten if it is to be read stale later.
    fn keep_stale(self: &Arc<Self>, open: &OpenFile, offset: u64, length: u64) -> io::Result<()> {
        if !self.rules.any() {
            return Ok(());
        }
        let Ok(path) = self.tree().path(open.state.ino) else { return Ok(()) };
        let Some(share) = self.rules.stale_share(path.as_os_str().as_encoded_bytes()) else { return Ok(()) };
        let chosen = || self.rules.hits(share);
        lock(&open.state.stale).keep(&open.file, offset, length, chosen)?;
        // The kernel has cached what is being written and would answer reads with it.
        let (shared, ino) = (Arc::downgrade(self), open.state.ino);
        self.invalidations.after(FORGET_WRITTEN_AFTER, move || {
            let forgotten = Forgotten { inodes: [ino].into(), ..Forgotten::default() };
            if let Some(shared) = shared.upgrade() {
                shared.let_kernel_forget(&forgotten);
            }
        });
        Ok(())
    }

    /// From now on everything reads as it was written last.
    pub fn forget_stale_blocks(&self) {
        let states = self.tree().states();
        let stale = states.iter().filter(|state| {
            let mut stale = lock(&state.stale);
            let any = !stale.is_empty();
            stale.clear();
            any
        });
        let inodes = stale.map(|state| state.ino).collect();
        self.let_kernel_forget(&Forgotten { inodes, ..Forgotten::default() });
    }

    /// Changes a file's size.
    pub fn resize(&self, ino: u64, open: Option<&OpenFile>, size: u64) -> io::Result<()> {
        let OpenFile { file, state, .. } = match open {
            Some(open) => open,
            None => &self.open(ino, libc::O_RDWR)?,
        };
        lock(&state.room).resize(file.metadata()?.len(), size);
        let era = self.journal().systems.era();
        self.change(
            state,
            |undo| undo.record_resize_in(era, file, size, Instant::now()),
            || file.set_len(size),
        )
    }

    /// Reserves room, punches holes, or whatever `fallocate` does in this mode.
    pub fn allocate(&self, open: &OpenFile, offset: u64, length: u64, mode: i32) -> io::Result<()> {
        const KNOWN: i32 =
            libc::FALLOC_FL_KEEP_SIZE | libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE;
        if mode & !KNOWN != 0 {
            // Moving what follows could not be undone in place.
            return Err(os(libc::EOPNOTSUPP));
        }
        let allocate = || {
            let (Ok(from), Ok(bytes)) = (i64::try_from(offset), i64::try_from(length)) else {
                return Err(os(libc::EINVAL));
            };
            // SAFETY: takes no memory; the descriptor is open.
            match unsafe { libc::fallocate(open.file.as_raw_fd(), mode, from, bytes) } {
                0 => Ok(()),
                _ => Err(io::Error::last_os_error()),
            }
        };
        let size = open.size()?;
        lock(&open.state.room).allocate(size, offset..offset + length, mode);
        let zeroes = mode & (libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE) != 0;
        let size = if mode & libc::FALLOC_FL_KEEP_SIZE != 0 { size } else { size.max(offset + length) };
        let era = self.journal().systems.era();
        let record = |undo: &mut Undo| match zeroes {
            true => undo.record_clearing(era, &open.file, offset..offset + length, size, Instant::now()),
            false => undo.record_resize_in(era, &open.file, size, Instant::now()),
        };
        self.change(&open.state, record, allocate)
    }

    /// Makes one change of a file and remembers how to undo it.
    fn change(
        &self,
        state: &Arc<FileState>,
        record: impl FnOnce(&mut Undo) -> io::Result<u64>,
        make: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        let (all, made) = {
            let _gate = self.enter();
            let mut undo = lock(&state.undo);
            let first = undo.is_empty();
            let remembered = record(&mut undo)?;
            if first {
                self.dirty().insert(state.ino, state.clone());
            }
            // The bytes are counted under the lock, because a flush subtracts them as soon as it gets that.
            let all = self.undo_bytes.fetch_add(remembered, Relaxed) + remembered;
            // A change that fails may have been made in part, so what undoes it stays.
            (all, make())
        };
        if all > self.options.undo_limit_bytes {
            self.write_back_until(|| self.undo_bytes.load(Relaxed) <= self.options.undo_limit_bytes / 2);
        }
        if self.dirty().len() > UNFLUSHED_FILES_MAX {
            self.write_back_until(|| self.dirty().len() <= UNFLUSHED_FILES_MAX * 7 / 8);
        }
        made
    }

    /// Makes a range of a file durable, and the changes of names and sizes that this commits.
    pub fn sync(&self, open: &OpenFile, range: Range<u64>, data_only: bool) -> io::Result<()> {
        let (mark, commits, epoch) = {
            let _gate = self.enter();
            let mut journal = self.journal();
            let mark = lock(&open.state.undo).mark_range(range);
            let flushed = if data_only { Flushed::Data } else { Flushed::File };
            (mark, journal.begin_flush(open.state.ino, flushed, Some(mark)), self.epoch.load(Relaxed))
        };
        if self.options.sync {
            // Here the program waits for the machine's disk, and nobody waits for this program.
            if data_only { open.file.sync_data()? } else { open.file.sync_all()? }
        }
        let _gate = self.enter();
        if epoch == self.epoch.load(Relaxed) {
            self.commit_with_sizes(commits);
        }
        self.make_durable(&open.state, |undo| undo.make_durable(mark, Instant::now()));
        Ok(())
    }

    /// Sets one of the two signs of `msync` on a file. They come in either order, because it writes only its own range.
    pub fn note_mapping(&self, state: &FileState, sign: &AtomicBool) {
        sign.store(true, SeqCst);
        if state.is_mapped.load(SeqCst) && state.has_data_flush.load(SeqCst) {
            self.has_flushed_mapping.store(true, Relaxed);
        }
    }

    /// Commits the journal, which holds changes of size as well as names.
    fn commit_with_sizes(&self, commits: Commits) {
        let Some(durable) = self.journal().systems.end(commits) else { return };
        self.commit(durable.names);
        let files: Vec<_> = self.dirty().values().cloned().collect();
        for state in files {
            self.make_durable(&state, |undo| undo.commit_sizes(durable.era));
        }
    }

    fn make_durable(&self, state: &FileState, durable: impl FnOnce(&mut Undo) -> u64) {
        let mut undo = lock(&state.undo);
        let freed = durable(&mut undo);
        self.undo_bytes.fetch_sub(freed, Relaxed);
        if undo.is_empty() {
            self.dirty().remove(&state.ino);
        }
    }

    /// Makes the changes of names and sizes durable that the flush of this folder commits.
    pub fn sync_folder(&self, ino: u64) -> io::Result<()> {
        let (commits, epoch) = {
            let _gate = self.enter();
            (self.journal().begin_flush(ino, Flushed::Folder, None), self.epoch.load(Relaxed))
        };
        if self.options.sync {
            self.reach(ino)?.with_path(|path| File::open(path))?.sync_all()?;
        }
        let _gate = self.enter();
        if epoch == self.epoch.load(Relaxed) {
            self.commit_with_sizes(commits);
        }
        Ok(())
    }

    /// What has waited since before this instant becomes durable, as kernels write back what is old.
    pub fn write_back_older_than(&self, instant: Instant) {
        let _gate = self.enter();
        let (files, mut journaled): (Vec<_>, _) = (self.dirty().values().cloned().collect(), None);
        for state in &files {
            let old = lock(&state.undo).since().is_some_and(|since| since < instant);
            if old {
                self.make_durable(state, |undo| {
                    journaled = journaled.max(undo.last_journaled());
                    undo.make_durable(undo.mark(), Instant::now())
                });
            }
        }
        if let Some(end) = journaled {
            files.iter().for_each(|state| self.make_durable(state, |undo| undo.commit_sizes_before(end)));
        }
        let position = self.journal().position_before(journaled.map_or(instant, |end| end.max(instant)));
        self.commit(position);
    }

    /// Like [`Shared::write_back_older_than`], but later writes to the same files stay at risk.
    pub fn write_back_as_of(&self, instant: Instant) {
        let _gate = self.enter();
        let position = self.journal().position_before(instant);
        self.commit(position);
        let files: Vec<_> = self.dirty().values().cloned().collect();
        for state in files {
            self.make_durable(&state, |undo| undo.make_durable(undo.mark_at(instant), instant));
        }
    }

    /// Makes the oldest data durable until there is enough room.
    fn write_back_until(&self, enough: impl Fn() -> bool) {
        let _gate = self.enter();
        let mut files: Vec<_> = self.dirty().values().cloned().collect();
        files.sort_by_cached_key(|state| lock(&state.undo).since());
        for state in files {
            if enough() {
                break;
            }
            self.saved_early.fetch_add(1, Relaxed);
            self.make_durable(&state, |undo| undo.make_durable(undo.mark(), Instant::now()));
        }
    }

    /// Bytes that a power loss would put at risk now.
    pub fn unsynced_bytes(&self) -> u64 {
        let files: Vec<_> = self.dirty().values().cloned().collect();
        files.iter().map(|state| lock(&state.undo).unsynced_bytes()).sum()
    }

    /// The attributes of a file.
    pub fn metadata(&self, ino: u64, open: Option<&OpenFile>) -> io::Result<Metadata> {
        open.map_or_else(|| self.reach(ino)?.metadata(), |open| open.file.metadata())
    }
}
