//! One node's disk.

mod found;

use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_cluster::internal::{
    Commits, Flushed, Journals, Room, UNFLUSHED_FILES_MAX, journal_end, short_write,
};
use squall_cluster::{
    Discarded, DiskCall, DiskDecision, DiskRules, PowerLoss, Random, Undo, UndoMark, exchange,
};
use squall_kernel::disk::{DATA_ONLY, DONE, ONLY_WRITTEN, SHORTENS, Touch, Touched};
use squall_kernel::{NEVER, errno};

use super::at_risk::AtRisk;
use super::lost::{Before, FileLoss};
use super::mapped::{Shadow, WHOLE};
use super::names::{Change, Names};
use super::program::Caller;
use crate::crash::Recorder;
use found::Found;

/// Data older than this is durable: kernels write it back by then.
const WRITE_BACK_AFTER: Duration = Duration::from_secs(30);
/// How often mapped files are searched for stores, to learn their age.
const SEARCH_EVERY: Duration = Duration::from_secs(5);
/// What becomes durable when a flush is over.
#[derive(Clone, Debug, Default)]
struct Flush {
    files: Vec<((u64, u64), UndoMark)>,
    commits: Commits,
}

#[derive(Debug)]
pub(super) struct NodeDisk {
    pub root: PathBuf,
    names: Names,
    journals: Journals,
    /// In the order in which they were first written: that of their numbers differs from run to run.
    files: Vec<AtRisk>,
    /// By thread.
    flushes: BTreeMap<u32, Flush>,
    /// When mapped files were last searched for stores.
    searched: Instant,
    pub rules: DiskRules,
    /// Present while crash states are searched.
    pub recorder: Option<Recorder>,
    /// How many bytes the call at hand may write or flush, if not all. Whoever has told of the call takes it.
    pub shortened: Option<u64>,
    /// How many files became durable to make room. Whoever warns of that takes it.
    pub saved_early: u64,
}

impl NodeDisk {
    pub fn new(folder: &Path, seed: u64, now: Instant) -> io::Result<NodeDisk> {
        raise_limit_on_open_files()?;
        let root = folder.canonicalize()?;
        let names = Names::new(root.with_file_name(super::ASIDE))?;
        let (files, flushes, rules) = (Vec::new(), BTreeMap::new(), DiskRules::new(seed));
        Ok(NodeDisk {
            root,
            names,
            journals: Journals::default(),
            files,
            flushes,
            searched: now,
            rules,
            recorder: None,
            shortened: None,
            saved_early: 0,
        })
    }

    pub fn files(&self) -> impl Iterator<Item = &File> {
        self.files.iter().map(|file| &*file.file)
    }

    /// See [`super::Disks::former_name`].
    pub fn former_name(&self, aside: &Path) -> Option<&PathBuf> {
        self.names.is_aside(aside).then(|| self.names.former(aside))?
    }

    /// See [`super::Disks::release`].
    pub fn release(&mut self, id: (u64, u64)) {
        self.files.retain(|file| file.id != id);
    }

    /// See [`super::Disks::with_files`].
    pub fn with_files(&self, open: &dyn Fn(&File) -> io::Result<File>) -> io::Result<NodeDisk> {
        let (mut files, mut flushes) = (Vec::new(), self.flushes.clone());
        for old in &self.files {
            let file = Arc::new(open(&old.file)?);
            let id = file.metadata().map(|new| (new.dev(), new.ino()))?;
            files.push(AtRisk {
                id,
                undo: old.undo.for_copy(&file),
                room: old.room.clone(),
                file,
                shadow: old.shadow.clone(),
            });
        }
        for flush in flushes.values_mut() {
            let renamed = |(id, mark): &(_, UndoMark)| {
                Some((files[self.files.iter().position(|old| old.id == *id)?].id, *mark))
            };
            flush.files = flush.files.iter().filter_map(renamed).collect();
        }
        let (root, names, rules) = (self.root.clone(), self.names.clone(), self.rules.clone());
        Ok(NodeDisk {
            root,
            names,
            journals: self.journals,
            files,
            flushes,
            searched: self.searched,
            rules,
            recorder: None,
            shortened: None,
            saved_early: self.saved_early,
        })
    }

    /// A program is about to change something. Returns what [`squall_kernel::Kernel::at_disk`] wants.
    pub fn touched(&mut self, touched: &Touched, by: &Caller, now: Instant) -> io::Result<i64> {
        self.record(|recorder| recorder.catch_up(matches!(touched.how, Touch::Flush | Touch::FlushMapped)))?;
        match touched.how {
            Touch::Not => Ok(0),
            Touch::Write => self.write(touched, by, now),
            Touch::Resize | Touch::Allocate => self.resize(touched, by, now),
            Touch::Empty => self.empty(by.paths[0], now),
            Touch::Appear => self.appear(by.paths[0].to_owned(), by.paths[1], now),
            Touch::Remove => self.remove(by.paths[0], touched.flags == 1, now),
            Touch::Rename => self.rename(by.paths[0].to_owned(), by.paths[1].to_owned(), touched.flags, now),
            Touch::Flush | Touch::FlushMapped => self.flush(touched, by, now),
            Touch::Flushed => self.flushed(by, now).map(|()| 0),
        }
    }

    /// The mode or the times of a file are about to change.
    pub fn change_attributes(&mut self, file: &Path) -> io::Result<()> {
        if self.recorder.is_none() {
            return Ok(());
        }
        let Some((real, Found { path, .. })) = self.at_path(file)? else { return Ok(()) };
        self.record(|recorder| recorder.catch_up(false).map(|()| recorder.changes_attributes(real, &path)))
    }

    fn record(&mut self, tell: impl FnOnce(&mut Recorder) -> io::Result<()>) -> io::Result<()> {
        self.recorder.as_mut().map_or(Ok(()), tell)
    }

    /// Its name in the data folder, if it is there.
    fn name<'a>(&self, path: &'a Path) -> Option<&'a Path> {
        path.strip_prefix(&self.root).ok()
    }

    fn decide(&mut self, call: DiskCall, path: &Path, bytes: u64, grows: bool, now: Instant) -> DiskDecision {
        match (self.name(path), &mut self.recorder) {
            (Some(_), Some(recorder)) => {
                DiskDecision { refuse: recorder.refuses(call, path, grows), ..DiskDecision::default() }
            }
            (Some(name), None) if self.rules.any() => {
                self.rules.decide(call, name.as_os_str().as_bytes(), bytes, grows, now)
            }
            _ => DiskDecision::default(),
        }
    }

    /// The file at a path that can be opened, and what would undo its changes.
    fn at_risk(&mut self, at: &Path, metadata: &Metadata) -> io::Result<&mut AtRisk> {
        let id = (metadata.dev(), metadata.ino());
        let place = match self.files.iter().position(|file| file.id == id) {
            Some(place) => place,
            None => {
                self.make_room();
                let file = Arc::new(File::options().read(true).write(true).open(at)?);
                self.files.push(AtRisk {
                    id,
                    file,
                    undo: Undo::default(),
                    room: self.first_room(metadata),
                    shadow: None,
                });
                self.files.len() - 1
            }
        };
        Ok(&mut self.files[place])
    }

    /// Asks where a file has blocks.
    fn ask_room<T>(&mut self, metadata: &Metadata, ask: impl FnOnce(&Room) -> T) -> T {
        match self.files.iter_mut().find(|file| file.id == (metadata.dev(), metadata.ino())) {
            Some(file) => ask(file.room()),
            None => ask(&self.first_room(metadata)),
        }
    }

    fn first_room(&self, metadata: &Metadata) -> Room {
        self.recorder.as_ref().map(|recorder| recorder.room_of(metadata)).unwrap_or_default()
    }

    /// Makes all durable, and returns where the files have blocks, by device and inode.
    pub fn into_rooms(mut self) -> io::Result<Vec<((u64, u64), Room)>> {
        self.settle()?;
        Ok(self.files.iter_mut().map(|file| (file.id, file.room().clone())).collect())
    }

    fn make_room(&mut self) {
        if self.files.len() < UNFLUSHED_FILES_MAX {
            return;
        }
        let is_plain = |file: &AtRisk| file.shadow.is_none() && file.room.is_plain();
        self.files.retain(|file| !file.undo.is_empty() || !is_plain(file));
        if self.files.len() >= UNFLUSHED_FILES_MAX {
            let unmapped = || self.files.iter().position(|file| file.shadow.is_none());
            let dropped =
                self.files.remove(self.files.iter().position(is_plain).or_else(unmapped).unwrap_or(0));
            self.saved_early += u64::from(!dropped.undo.is_empty() || dropped.shadow.is_some());
        }
    }

    /// A program can change the file behind a descriptor, which may lie outside the data folder.
    fn note_outside(&mut self, descriptor: u64, by: &Caller) {
        if let Some(outside) = self.recorder.as_mut().and_then(|recorder| recorder.outside.as_mut()) {
            let link = by.descriptor(descriptor);
            link.read_link().iter().for_each(|real| outside.written(&link, real));
        }
    }

    fn write(&mut self, touched: &Touched, by: &Caller, now: Instant) -> io::Result<i64> {
        self.note_outside(touched.at[0], by);
        let Some(Found { link, path, metadata, .. }) = self.described(touched.at[0], by)? else {
            return Ok(0);
        };
        let offset = if touched.offset == NEVER { metadata.len() } else { touched.offset };
        let range = offset..offset.saturating_add(touched.len);
        let fitting = self.ask_room(&metadata, |room| room.fitting(metadata.len(), range.clone()));
        let has_some_room = self.recorder.as_ref().is_some_and(Recorder::has_some_room);
        let mut decision = self.decide(DiskCall::Write, &path, touched.len, fitting < touched.len, now);
        if touched.at[1] == SHORTENS && decision.refuse.is_some() {
            self.shortened = match has_some_room {
                true => Some(short_write(offset, touched.len).max(fitting)).filter(|bytes| *bytes > 0),
                false => self.rules.shorten(&decision, path.as_os_str().as_bytes(), range, fitting),
            };
        }
        if let Some(bytes) = self.shortened {
            decision.refuse = None;
            self.recorder.iter_mut().for_each(|recorder| recorder.wrote_short(bytes));
        }
        let touched = &Touched { len: self.shortened.unwrap_or(touched.len), ..*touched };
        if decision.refuse.is_none() && metadata.is_file() {
            self.rules.counts.writes.add(1);
            self.rules.counts.written_bytes.add(touched.len);
            let at_risk = self.at_risk(&link, &metadata)?;
            let file = at_risk.file.clone();
            at_risk.write(offset, touched.len, now)?;
            at_risk.room.write(metadata.len(), offset..offset.saturating_add(touched.len));
            self.record(|recorder| {
                recorder.changes(&file, &path, offset..offset.saturating_add(touched.len))
            })?;
        }
        Ok(answer(&decision))
    }

    /// Changes of size and of room, of an open file or of one at a path.
    fn resize(&mut self, touched: &Touched, by: &Caller, now: Instant) -> io::Result<i64> {
        const KEEP_SIZE: u64 = 1;
        const CLEARS: u64 = 2 | 16;
        let by_path = touched.how == Touch::Resize && touched.flags == 1;
        let found = if by_path {
            let path = by.paths[0].to_owned();
            path.metadata().ok().and_then(|metadata| self.found(path.clone(), path, metadata))
        } else {
            self.described(touched.at[0], by)?
        };
        let Some(Found { link, path, metadata, .. }) = found.filter(|found| found.metadata.is_file()) else {
            return Ok(0);
        };
        if touched.how == Touch::Allocate && touched.flags & !(KEEP_SIZE | CLEARS) != 0 {
            // Moving what follows could not be undone in place.
            return Ok(errno::EOPNOTSUPP);
        }
        let (size, end) = (metadata.len(), touched.offset.saturating_add(touched.len));
        let wanted = match touched.how {
            Touch::Resize => touched.len,
            _ if touched.flags & KEEP_SIZE != 0 => size,
            _ => size.max(end),
        };
        let (allocates, mode) = (touched.how == Touch::Allocate, touched.flags as i32);
        let grows =
            allocates && self.ask_room(&metadata, |room| room.lacks_for(size, touched.offset..end, mode));
        let decision = self.decide(DiskCall::Truncate, &path, 0, grows, now);
        if decision.refuse.is_none() {
            let era = self.journals.era();
            let at_risk = self.at_risk(&link, &metadata)?;
            let (file, clears) = (at_risk.file.clone(), allocates && touched.flags & CLEARS != 0);
            match allocates {
                true => at_risk.room.allocate(size, touched.offset..end, mode),
                false => at_risk.room.resize(size, wanted),
            }
            match clears {
                true => at_risk.clear(touched.offset..end, wanted, era, now)?,
                false => at_risk.resize(wanted, era, now)?,
            }
            self.record(|recorder| match clears {
                true => recorder.clears(&file, &path, touched.offset..end),
                false => recorder.changes(&file, &path, 0..0),
            })?;
            if allocates && mode & libc::FALLOC_FL_PUNCH_HOLE == 0 {
                self.recorder.iter_mut().for_each(|recorder| recorder.reserves(touched.offset..end));
            }
        }
        Ok(answer(&decision))
    }

    /// An existing file is opened. The search for crash states fails only changes.
    pub fn open(&mut self, path: &Path, now: Instant) -> i64 {
        let Some(recorder) = &mut self.recorder else {
            return answer(&self.decide(DiskCall::Open, path, 0, false, now));
        };
        recorder.unreported.forget_closed();
        0
    }

    /// A file that is opened is emptied, if there is one.
    fn empty(&mut self, path: &Path, now: Instant) -> io::Result<i64> {
        let Ok(metadata) = path.metadata() else { return Ok(0) };
        if self.name(path).is_none() || !metadata.is_file() {
            return Ok(0);
        }
        if metadata.len() == 0 {
            return self.change_attributes(path).map(|()| 0);
        }
        let decision = self.decide(DiskCall::Truncate, path, 0, false, now);
        if decision.refuse.is_none() {
            let era = self.journals.era();
            let at_risk = self.at_risk(path, &metadata)?;
            let file = at_risk.file.clone();
            at_risk.resize(0, era, now)?;
            at_risk.room.resize(metadata.len(), 0);
            self.record(|recorder| recorder.changes(&file, path, 0..0))?;
        }
        Ok(answer(&decision))
    }

    /// Something gets a name that is free: the file at `linked`, unless that is empty.
    fn appear(&mut self, path: PathBuf, linked: &Path, now: Instant) -> io::Result<i64> {
        let decision = self.decide(DiskCall::Create, &path, 0, true, now);
        if decision.refuse.is_none() && self.name(&path).is_some() {
            self.recorder.iter_mut().for_each(|recorder| recorder.creates(&path));
            let change = match linked.as_os_str().is_empty() {
                true => Change::Appeared(path),
                false => Change::Linked { from: linked.to_owned(), to: path },
            };
            self.names.push(change, now);
        }
        Ok(answer(&decision))
    }

    /// Linux says what is wrong with a removal that cannot be. The others are made here, so that they can be undone.
    fn remove(&mut self, path: &Path, folder: bool, now: Instant) -> io::Result<i64> {
        let fits = path.symlink_metadata().is_ok_and(|metadata| metadata.is_dir() == folder);
        if self.name(path).is_none() || !fits || (folder && !is_empty(path)) {
            return Ok(0);
        }
        let decision = self.decide(DiskCall::Remove, path, 0, false, now);
        if decision.refuse.is_some() {
            return Ok(answer(&decision));
        }
        let aside = self.names.put_aside(path)?;
        self.recorder.iter_mut().for_each(|recorder| recorder.removed(path, &aside));
        self.names.push(Change::Removed { path: path.to_owned(), aside }, now);
        Ok(answer(&decision) | DONE)
    }

    /// As [`NodeDisk::remove`].
    fn rename(&mut self, from: PathBuf, to: PathBuf, flags: u64, now: Instant) -> io::Result<i64> {
        const NO_REPLACE: u64 = 1;
        const EXCHANGE: u64 = 2;
        let Ok(old) = from.symlink_metadata() else { return Ok(0) };
        let new = to.symlink_metadata().ok();
        if self.name(&from).is_none() || self.name(&to).is_none() || to.starts_with(&from) {
            return Ok(0);
        }
        let replaces = match &new {
            None if flags == EXCHANGE => return Ok(0),
            None => false,
            Some(_) if flags == EXCHANGE => false,
            Some(new) => {
                let same = (new.dev(), new.ino()) == (old.dev(), old.ino());
                let fits = new.is_dir() == old.is_dir() && (!new.is_dir() || is_empty(&to));
                if flags == NO_REPLACE || same || !fits {
                    return Ok(0);
                }
                true
            }
        };
        let decision = self.decide(DiskCall::Rename, &from, 0, false, now);
        if decision.refuse.is_some() {
            return Ok(answer(&decision));
        }
        self.recorder.iter_mut().for_each(|recorder| recorder.renamed(&from, &to, flags == EXCHANGE));
        if flags == EXCHANGE {
            exchange(&from, &to)?;
            self.names.push(Change::Exchanged { one: from, other: to }, now);
        } else {
            let replaced = if replaces { Some(self.names.put_aside(&to)?) } else { None };
            std::fs::rename(&from, &to)?;
            self.names.push(Change::Renamed { from, to, replaced }, now);
        }
        Ok(answer(&decision) | DONE)
    }

    /// A flush begins: what was written until now becomes durable when it is over.
    fn flush(&mut self, touched: &Touched, by: &Caller, now: Instant) -> io::Result<i64> {
        self.flushes.remove(&by.thread);
        let found = match touched.how {
            Touch::FlushMapped => {
                let mapping = by.mapping(touched.at[1])?;
                self.shortened = mapping.as_ref().map(|it| touched.len.min(it.rest));
                mapping.and_then(|it| self.mapped(it))
            }
            _ => self.described(touched.at[0], by)?.map(|found| (found, touched.at[1])),
        };
        let Some((Found { real, path, metadata, .. }, offset)) = found else { return Ok(0) };
        let range = match offset {
            _ if touched.how == Touch::Flush && touched.flags & ONLY_WRITTEN == 0 => WHOLE,
            NEVER => metadata.len().saturating_sub(touched.len)..metadata.len(),
            _ => offset..offset.saturating_add(self.shortened.unwrap_or(touched.len)),
        };
        let call = if metadata.is_dir() { DiskCall::FsyncFolder } else { DiskCall::Fsync };
        let descriptor = (touched.how == Touch::Flush).then_some(touched.at[0]);
        let refuse = self.recorder.as_mut().and_then(|it| it.unreported.take(&metadata, by, descriptor));
        if refuse.is_some() {
            return Ok(answer(&DiskDecision { refuse, ..DiskDecision::default() }));
        }
        let decision = self.decide(call, &path, 0, false, now);
        if let Some(error) = decision.refuse {
            if let Some(recorder) = self.recorder.as_mut().filter(|_| metadata.is_file()) {
                recorder.flush_fails(&metadata, range);
                recorder.unreported.add(error, &metadata, by, descriptor);
            }
            return Ok(answer(&decision));
        }
        self.rules.counts.fsyncs.add(1);
        if decision.lost {
            return Ok(answer(&decision));
        }
        let id = (metadata.dev(), metadata.ino());
        let file = self.files.iter_mut().find(|file| file.id == id);
        let mark = file
            .map(|file| file.record_stores(range.clone(), now).map(|()| file.undo.mark_range(range.clone())))
            .transpose()?;
        let flushed = match touched.flags & DATA_ONLY {
            _ if metadata.is_dir() => Flushed::Folder,
            0 => Flushed::File,
            _ => Flushed::Data,
        };
        let commits = self.journals.begin(flushed, self.position(), |since, data_only| {
            mark.is_some_and(|mark| mark.has_changed_since(since.era, data_only))
                || self.names.concern(&real, &metadata, since.names, data_only)
        });
        if let Some(recorder) = &mut self.recorder {
            recorder.flushes(by.thread, &path, Some((&metadata, range)));
        }
        self.flushes.insert(by.thread, Flush { files: Vec::from_iter(mark.map(|mark| (id, mark))), commits });
        Ok(answer(&decision))
    }

    /// How many changes of names, and how many events on the tape, there have been.
    fn position(&self) -> (u64, usize) {
        (self.names.count(), self.recorder.as_ref().map_or(0, Recorder::events))
    }

    /// A flush of the whole disk begins. Returns the nanoseconds by which it is delayed, or the bits of a negative error.
    pub fn sync(&mut self, by: &Caller, can_fail: bool, now: Instant) -> io::Result<u64> {
        let root = self.root.clone();
        self.record(|recorder| recorder.catch_up(true).map(|()| recorder.flushes(by.thread, &root, None)))?;
        // Programs cannot see a failure of `sync`, so none is tried.
        let decision = if let Some(recorder) = &mut self.recorder {
            let refuse = can_fail.then(|| recorder.unreported.take_of_disk()).flatten();
            DiskDecision { refuse, ..DiskDecision::default() }
        } else {
            self.decide(DiskCall::Fsync, &root, 0, false, now)
        };
        self.rules.counts.fsyncs.add(1);
        self.flushes.remove(&by.thread);
        if decision.refuse.is_none() && !decision.lost {
            self.record_stores(now)?;
            let files = self.files.iter().map(|file| (file.id, file.undo.mark())).collect();
            let commits = self.journals.begin(Flushed::Folder, self.position(), |_, _| true);
            self.flushes.insert(by.thread, Flush { files, commits });
        }
        Ok(answer(&decision) as u64)
    }

    /// See [`super::Disks::map`].
    pub fn map(&mut self, descriptor: i32, address: u64, by: &Caller) -> io::Result<()> {
        let found = match u64::try_from(descriptor) {
            Ok(descriptor) => {
                self.note_outside(descriptor, by);
                self.described(descriptor, by)?
            }
            Err(_) => by.mapping(address)?.and_then(|it| self.mapped(it)).map(|(found, _)| found),
        };
        let Some(Found { link, path, metadata, .. }) = found else { return Ok(()) };
        let file = self.at_risk(&link, &metadata)?;
        if file.shadow.is_none() {
            file.shadow = Some(Shadow::of(&file.file)?);
        }
        let file = file.file.clone();
        self.record(|recorder| recorder.catch_up(false).and_then(|()| recorder.maps(&file, &path)))
    }

    /// Adds the stores to all mapped files to their undo logs. They may be as old as the last search.
    fn record_stores(&mut self, now: Instant) -> io::Result<()> {
        let since =
            std::mem::replace(&mut self.searched, now).max(now.checked_sub(SEARCH_EVERY).unwrap_or(now));
        self.files.iter_mut().try_for_each(|file| file.record_stores(WHOLE, since))
    }

    fn flushed(&mut self, by: &Caller, now: Instant) -> io::Result<()> {
        let Some(flush) = self.flushes.remove(&by.thread) else { return Ok(()) };
        let durable = self.journals.end(flush.commits);
        self.recorder
            .iter_mut()
            .for_each(|recorder| recorder.flushed(by.thread, durable.unwrap_or_default().events));
        for (id, mark) in flush.files {
            if let Some(file) = self.files.iter_mut().find(|file| file.id == id) {
                file.undo.make_durable(mark, now);
            }
        }
        let Some(durable) = durable else { return Ok(()) };
        for file in &mut self.files {
            file.undo.commit_sizes(durable.era);
        }
        self.names.commit(durable.names)
    }

    /// What is older than `age` becomes durable, and later writes to the same files stay at risk.
    pub fn write_back_as_of(&mut self, age: Duration, now: Instant) -> io::Result<()> {
        let Some(limit) = now.checked_sub(age) else { return Ok(()) };
        self.files.iter_mut().for_each(|file| _ = file.undo.make_durable(file.undo.mark_at(limit), limit));
        self.names.commit(self.names.count_before(limit))
    }

    /// The node's programs are gone, and the folder is about to be replaced.
    pub fn forget(&mut self) -> io::Result<()> {
        self.files.clear();
        self.journals = Journals::default();
        self.settle()
    }

    /// What is old becomes durable. Crash states do not rely on that.
    pub fn write_back(&mut self, now: Instant) -> io::Result<()> {
        if self.recorder.is_some() {
            return Ok(());
        }
        if now - self.searched >= SEARCH_EVERY {
            // A removed file cannot come back once it has no link left.
            self.files.retain(|file| file.file.metadata().is_ok_and(|metadata| metadata.nlink() > 0));
            self.record_stores(now)?;
        }
        let Some(limit) = now.checked_sub(WRITE_BACK_AFTER) else { return Ok(()) };
        let mut journaled = None;
        for file in self.files.iter_mut().filter(|file| file.undo.since().is_some_and(|since| since < limit))
        {
            journaled = journaled.max(file.undo.last_journaled());
            file.undo.make_durable(file.undo.mark(), now);
        }
        if let Some(end) = journaled {
            self.files.iter_mut().for_each(|file| _ = file.undo.commit_sizes_before(end));
        }
        self.names.commit(self.names.count_before(journaled.map_or(limit, |end| end.max(limit))))
    }

    /// All that is there is durable.
    pub fn settle(&mut self) -> io::Result<()> {
        for file in &mut self.files {
            file.undo.make_durable(file.undo.mark(), self.searched);
            // Programs may still have it mapped. The caller may change it next, which is durable too.
            file.shadow.iter_mut().for_each(|shadow| shadow.expect(WHOLE));
        }
        self.files.retain(|file| file.shadow.is_some() || file.is_sparse());
        self.saved_early = 0;
        self.flushes.clear();
        self.names.commit(u64::MAX)
    }

    /// The power fails. The node's programs are gone. Returns the totals, and the files that have changed.
    pub fn lose(&mut self, loss: PowerLoss, now: Instant) -> io::Result<(Discarded, Vec<FileLoss>)> {
        self.write_back(now)?;
        self.record_stores(now)?;
        self.flushes.clear();
        self.journals = Journals::default();
        let mut random = Random::new(loss.torn.map_or(0, |torn| torn.seed));
        let (mut sum, mut before) = (Discarded::default(), Before::of(&self.root));
        let torn = loss.torn.map(|torn| {
            let resizes = self.files.iter().flat_map(|file| file.undo.resize_times());
            (torn, journal_end(self.names.times().chain(resizes).collect(), now, &mut random))
        });
        for mut file in std::mem::take(&mut self.files) {
            if !file.undo.is_empty() || file.shadow.is_some() {
                file.room.lose_power();
            }
            let unflushed = FileLoss::unflushed(&file.undo, now);
            let lost = match torn {
                Some((torn, end)) => file.undo.tear(end, torn, &mut random)?,
                None => file.undo.lose(None)?,
            };
            before.add(file.id, &lost, unflushed);
            sum.bytes += lost.bytes;
            sum.writes += lost.writes;
            sum.torn_writes += lost.torn_writes;
            sum.files += lost.files;
            sum.survived += lost.survived;
            self.files.extend(file.is_sparse().then_some(AtRisk { shadow: None, ..file }));
        }
        let names = self.names.lose(torn.map(|(_, end)| end))?;
        let lost = Discarded { names: names.names, survived: sum.survived + names.survived, ..sum };
        let counts = &self.rules.counts;
        counts.power_losses.add(1);
        counts.discarded_bytes.add(lost.bytes);
        counts.discarded_names.add(lost.names);
        Ok((lost, before.changes(&self.root)))
    }

    /// Bytes that a power loss would take now.
    pub fn unsynced_bytes(&self) -> u64 {
        self.files.iter().map(|file| file.undo.unsynced_bytes()).sum()
    }
}

/// The usual soft limit of 1,024 is less than [`UNFLUSHED_FILES_MAX`]. Simulated programs get limits of their own.
fn raise_limit_on_open_files() -> io::Result<()> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: each call gets a valid `rlimit`.
    let raised = unsafe {
        libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) == 0
            && libc::setrlimit(libc::RLIMIT_NOFILE, &libc::rlimit { rlim_cur: limit.rlim_max, ..limit }) == 0
    };
    if raised { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// An error number, or how late the answer is to come.
fn answer(decision: &DiskDecision) -> i64 {
    match decision.refuse {
        Some(error) => -i64::from(error),
        None => i64::try_from(decision.delay.as_nanos()).map_or(DONE - 1, |nanos| nanos.min(DONE - 1)),
    }
}

fn is_empty(folder: &Path) -> bool {
    std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_none())
}
