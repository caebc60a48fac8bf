//! One node's disk.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_cluster::{
    Discarded, DiskCall, DiskDecision, DiskRules, PowerLoss, Random, Undo, UndoMark, exchange,
};
use squall_kernel::disk::{DONE, SHORTENS, Touch, Touched};
use squall_kernel::{NEVER, errno};

use super::lost::{Before, FileLoss};
use super::mapped::{Shadow, WHOLE};
use super::names::{Change, Names};
use super::program::Caller;
use crate::crash::Recorder;

/// Data older than this is durable: kernels write it back by then.
const WRITE_BACK_AFTER: Duration = Duration::from_secs(30);
/// How often mapped files are searched for stores, to learn their age.
const SEARCH_EVERY: Duration = Duration::from_secs(5);
/// With more files than this at risk the one that was written first becomes durable, because each needs a descriptor.
const FILES: usize = 4096;

/// A file of which something may be lost.
#[derive(Debug)]
struct AtRisk {
    /// Device and inode, which nobody else gets while it is open here.
    id: (u64, u64),
    file: Arc<File>,
    undo: Undo,
    /// Present once a program can write to the file through memory.
    shadow: Option<Shadow>,
}

impl AtRisk {
    /// Adds the stores to a range of a mapped file to the undo log.
    fn record_stores(&mut self, range: Range<u64>, now: Instant) -> io::Result<()> {
        self.shadow.as_mut().map_or(Ok(()), |shadow| shadow.record(&self.file, range, &mut self.undo, now))
    }

    /// A system call is about to change a range.
    fn before_change(&mut self, range: Range<u64>, now: Instant) -> io::Result<()> {
        self.record_stores(range.clone(), now)?;
        self.shadow.iter_mut().for_each(|shadow| shadow.expect(range.clone()));
        Ok(())
    }

    fn write(&mut self, offset: u64, len: u64, now: Instant) -> io::Result<()> {
        // Linux refuses a write that ends beyond the largest offset.
        let Some(end) = offset.checked_add(len).filter(|end| i64::try_from(*end).is_ok()) else {
            return Ok(());
        };
        self.before_change(offset..end, now)?;
        self.undo.record_write(&self.file, offset, len, now).map(drop)
    }

    fn resize(&mut self, size: u64, now: Instant) -> io::Result<()> {
        self.before_change(size..u64::MAX, now)?;
        self.undo.record_resize(&self.file, size, now).map(drop)
    }
}

/// What becomes durable when a flush is over.
#[derive(Clone, Debug, Default)]
struct Flush {
    files: Vec<((u64, u64), UndoMark)>,
    names: Option<u64>,
}

#[derive(Debug)]
pub(super) struct NodeDisk {
    pub root: PathBuf,
    names: Names,
    /// In the order in which they were first written: that of their numbers differs from run to run.
    files: Vec<AtRisk>,
    /// By thread.
    flushes: BTreeMap<u32, Flush>,
    /// When mapped files were last searched for stores.
    searched: Instant,
    pub rules: DiskRules,
    /// Present while crash states are searched.
    pub recorder: Option<Recorder>,
    /// How many bytes the call at hand may write, if not all. Whoever has told of the call takes it.
    pub shortened: Option<u64>,
}

impl NodeDisk {
    pub fn new(folder: &Path, seed: u64, now: Instant) -> io::Result<NodeDisk> {
        raise_limit_on_open_files()?;
        let root = folder.canonicalize()?;
        let names = Names::new(root.with_file_name(super::ASIDE))?;
        let (files, flushes, rules) = (Vec::new(), BTreeMap::new(), DiskRules::new(seed));
        Ok(NodeDisk { root, names, files, flushes, searched: now, rules, recorder: None, shortened: None })
    }

    pub fn files(&self) -> impl Iterator<Item = &File> {
        self.files.iter().map(|file| &*file.file)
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
            files.push(AtRisk { id, undo: old.undo.for_copy(&file), file, shadow: old.shadow.clone() });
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
            files,
            flushes,
            searched: self.searched,
            rules,
            recorder: None,
            shortened: None,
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
            Touch::Appear => self.appear(by.paths[0].to_owned(), now),
            Touch::Remove => self.remove(by.paths[0], touched.flags == 1, now),
            Touch::Rename => self.rename(by.paths[0].to_owned(), by.paths[1].to_owned(), touched.flags, now),
            Touch::Flush | Touch::FlushMapped => self.flush(touched, by, now),
            Touch::Flushed => self.flushed(by, now).map(|()| 0),
        }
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

    /// The file behind a descriptor, with its path, if it is one of the data folder.
    fn described(&self, descriptor: u64, by: &Caller) -> io::Result<Option<(PathBuf, PathBuf, Metadata)>> {
        let link = by.descriptor(descriptor);
        let path = link.read_link()?;
        // So Linux calls what has no name any more.
        let path = match path.as_os_str().as_bytes().strip_suffix(b" (deleted)") {
            Some(name) => PathBuf::from(OsStr::from_bytes(name)),
            None => path,
        };
        if self.name(&path).is_none() {
            return Ok(None);
        }
        let metadata = link.metadata()?;
        Ok(Some((link, path, metadata)))
    }

    /// The file at a path that can be opened, and what would undo its changes.
    fn at_risk(&mut self, at: &Path, metadata: &Metadata, now: Instant) -> io::Result<&mut AtRisk> {
        let id = (metadata.dev(), metadata.ino());
        let place = match self.files.iter().position(|file| file.id == id) {
            Some(place) => place,
            None => {
                self.make_room(now);
                let file = Arc::new(File::options().read(true).write(true).open(at)?);
                self.files.push(AtRisk { id, file, undo: Undo::default(), shadow: None });
                self.files.len() - 1
            }
        };
        Ok(&mut self.files[place])
    }

    fn make_room(&mut self, now: Instant) {
        if self.files.len() < FILES {
            return;
        }
        self.files.retain(|file| !file.undo.is_empty() || file.shadow.is_some());
        let unmapped = self.files.iter().position(|file| file.shadow.is_none());
        if self.files.len() >= FILES {
            let mut oldest = self.files.remove(unmapped.unwrap_or(0));
            oldest.undo.make_durable(oldest.undo.mark(), now);
        }
    }

    fn write(&mut self, touched: &Touched, by: &Caller, now: Instant) -> io::Result<i64> {
        let Some((link, path, metadata)) = self.described(touched.at[0], by)? else { return Ok(0) };
        let offset = if touched.offset == NEVER { metadata.len() } else { touched.offset };
        let grows = offset.saturating_add(touched.len) > metadata.len();
        let fitting = (touched.len / 2).max(metadata.len().saturating_sub(offset));
        let can_fit = touched.at[1] == SHORTENS
            && fitting > 0
            && self.recorder.as_ref().is_some_and(Recorder::has_some_room);
        let mut decision = self.decide(DiskCall::Write, &path, touched.len, grows, now);
        if can_fit && decision.refuse.take().is_some() {
            self.shortened = Some(fitting);
        }
        let touched = &Touched { len: self.shortened.unwrap_or(touched.len), ..*touched };
        if decision.refuse.is_none() && metadata.is_file() {
            self.rules.counts.writes.add(1);
            self.rules.counts.written_bytes.add(touched.len);
            let at_risk = self.at_risk(&link, &metadata, now)?;
            let file = at_risk.file.clone();
            at_risk.write(offset, touched.len, now)?;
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
            let metadata = path.metadata().ok().filter(|_| self.name(&path).is_some());
            metadata.map(|metadata| (path.clone(), path, metadata))
        } else {
            self.described(touched.at[0], by)?
        };
        let Some((link, path, metadata)) = found.filter(|(.., metadata)| metadata.is_file()) else {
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
        let decision = self.decide(DiskCall::Truncate, &path, 0, wanted > size, now);
        if decision.refuse.is_none() {
            let at_risk = self.at_risk(&link, &metadata, now)?;
            let (file, clears) =
                (at_risk.file.clone(), touched.how == Touch::Allocate && touched.flags & CLEARS != 0);
            match clears {
                true => at_risk.write(touched.offset, touched.len, now)?,
                false => at_risk.resize(wanted, now)?,
            }
            self.record(|recorder| {
                recorder.changes(&file, &path, if clears { touched.offset..end } else { 0..0 })
            })?;
        }
        Ok(answer(&decision))
    }

    /// A file that is opened is emptied, if there is one.
    fn empty(&mut self, path: &Path, now: Instant) -> io::Result<i64> {
        let Ok(metadata) = path.metadata() else { return Ok(0) };
        if self.name(path).is_none() || !metadata.is_file() || metadata.len() == 0 {
            return Ok(0);
        }
        let decision = self.decide(DiskCall::Truncate, path, 0, false, now);
        if decision.refuse.is_none() {
            let at_risk = self.at_risk(path, &metadata, now)?;
            let file = at_risk.file.clone();
            at_risk.resize(0, now)?;
            self.record(|recorder| recorder.changes(&file, path, 0..0))?;
        }
        Ok(answer(&decision))
    }

    /// Something gets a name that is free.
    fn appear(&mut self, path: PathBuf, now: Instant) -> io::Result<i64> {
        let decision = self.decide(DiskCall::Create, &path, 0, true, now);
        if decision.refuse.is_none() && self.name(&path).is_some() {
            self.recorder.iter_mut().for_each(|recorder| recorder.creates(&path));
            self.names.push(Change::Appeared(path), now);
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
        self.recorder.iter_mut().for_each(|recorder| recorder.removed(path));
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
            Touch::FlushMapped => self
                .mapped(touched.at[1], by)?
                .map(|(path, metadata, offset)| (path, metadata, offset..offset.saturating_add(touched.len))),
            _ => self.described(touched.at[0], by)?.map(|(_, path, metadata)| (path, metadata, WHOLE)),
        };
        let Some((path, metadata, range)) = found else { return Ok(0) };
        let call = if metadata.is_dir() { DiskCall::FsyncFolder } else { DiskCall::Fsync };
        let decision = self.decide(call, &path, 0, false, now);
        if decision.refuse.is_some() {
            return Ok(answer(&decision));
        }
        self.rules.counts.fsyncs.add(1);
        if decision.lost {
            return Ok(answer(&decision));
        }
        let id = (metadata.dev(), metadata.ino());
        let file = self.files.iter_mut().find(|file| file.id == id);
        let mark = file.map(|file| file.record_stores(range, now).map(|()| file.undo.mark())).transpose()?;
        let changed = mark.is_some_and(|m| m.metadata_changed || (m.touched && touched.flags == 0));
        let commits = metadata.is_dir() || changed || self.names.is_new(&path);
        self.recorder
            .iter_mut()
            .for_each(|recorder| recorder.flushes(by.thread, &path, Some(&metadata), commits));
        let names = commits.then(|| self.names.count());
        self.flushes
            .insert(by.thread, Flush { files: mark.map(|mark| (id, mark)).into_iter().collect(), names });
        Ok(answer(&decision))
    }

    /// A flush of the whole disk begins. Returns the nanoseconds by which it is delayed.
    pub fn sync(&mut self, by: &Caller, now: Instant) -> io::Result<u64> {
        let root = self.root.clone();
        self.record(|recorder| {
            recorder.catch_up(true).map(|()| recorder.flushes(by.thread, &root, None, true))
        })?;
        // Programs cannot see a failure of `sync`, so none is tried.
        let decision = if self.recorder.is_some() {
            DiskDecision::default()
        } else {
            self.decide(DiskCall::Fsync, &root, 0, false, now)
        };
        self.rules.counts.fsyncs.add(1);
        self.flushes.remove(&by.thread);
        if decision.refuse.is_none() && !decision.lost {
            self.record_stores(now)?;
            let files = self.files.iter().map(|file| (file.id, file.undo.mark())).collect();
            self.flushes.insert(by.thread, Flush { files, names: Some(self.names.count()) });
        }
        Ok(answer(&decision).max(0) as u64)
    }

    /// The file of the data folder that is mapped at an address, with the address's offset in it.
    fn mapped(&self, address: u64, by: &Caller) -> io::Result<Option<(PathBuf, Metadata, u64)>> {
        let found = by.mapped(address)?.filter(|(path, _)| self.name(path).is_some());
        Ok(found.and_then(|(path, offset)| path.metadata().ok().map(|metadata| (path, metadata, offset))))
    }

    /// See [`super::Disks::map`].
    pub fn map(&mut self, descriptor: i32, address: u64, by: &Caller, now: Instant) -> io::Result<()> {
        let found = match u64::try_from(descriptor) {
            Ok(descriptor) => self.described(descriptor, by)?,
            Err(_) => self.mapped(address, by)?.map(|(path, metadata, _)| (path.clone(), path, metadata)),
        };
        let Some((at, path, metadata)) = found else { return Ok(()) };
        let file = self.at_risk(&at, &metadata, now)?;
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
        self.recorder.iter_mut().for_each(|recorder| recorder.flushed(by.thread));
        for (id, mark) in flush.files {
            if let Some(file) = self.files.iter_mut().find(|file| file.id == id) {
                file.undo.make_durable(mark, now);
            }
        }
        let Some(count) = flush.names else { return Ok(()) };
        for file in &mut self.files {
            file.undo.commit_sizes();
        }
        self.names.commit(count)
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
        for file in self.files.iter_mut().filter(|file| file.undo.since().is_some_and(|since| since < limit))
        {
            file.undo.make_durable(file.undo.mark(), now);
        }
        self.names.commit(self.names.count_before(limit))
    }

    /// All that is there is durable.
    pub fn settle(&mut self) -> io::Result<()> {
        self.files.retain(|file| file.shadow.is_some());
        for file in &mut self.files {
            // Programs may still have it mapped. The caller may change it next, which is durable too.
            file.undo = Undo::default();
            file.shadow.iter_mut().for_each(|shadow| shadow.expect(WHOLE));
        }
        self.flushes.clear();
        self.names.commit(u64::MAX)
    }

    /// The power fails. The node's programs are gone. Returns the totals, and the files that have changed.
    pub fn lose(&mut self, loss: PowerLoss, now: Instant) -> io::Result<(Discarded, Vec<FileLoss>)> {
        self.write_back(now)?;
        self.record_stores(now)?;
        self.flushes.clear();
        let mut random = Random::new(loss.torn.map_or(0, |torn| torn.seed));
        let (mut sum, mut before) = (Discarded::default(), Before::of(&self.root));
        for mut file in std::mem::take(&mut self.files) {
            let (ranges, age) = (file.undo.ranges(), now.duration_since(file.undo.since().unwrap_or(now)));
            let lost = file.undo.lose(loss.torn.map(|torn| (torn, &mut random)))?;
            before.add(file.id, &lost, &ranges, age);
            sum.bytes += lost.bytes;
            sum.writes += lost.writes;
            sum.torn_writes += lost.torn_writes;
            sum.files += lost.files;
            sum.survived += lost.survived;
        }
        let names = self.names.lose(loss.torn.map(|_| &mut random))?;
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

/// The usual soft limit of 1,024 is less than [`FILES`]. Simulated programs get limits of their own.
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
