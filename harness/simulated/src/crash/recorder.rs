//! Makes a tape of what the programs of a node do to its data folder.
//!
//! The disk hears of a call before Linux carries it out. Only one thread runs at a time, so the result can be read from the
//! files when the next call comes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use squall_cluster::DiskCall;
use squall_cluster::internal::{Room, inner_pages, whole_pages};

use super::cut::Cut;
use super::image::{Entry, FileId, Folder, Image, Inodes, SeenBy, by_page, mode_of};
use super::outside::Outside;
use super::tape::{Attributes, Change, Event, NEVER, Tape, masked, quoted};
use crate::disk::Unreported;
use crate::disk::mapped::{PAGE, WHOLE, each_page};
use crate::root::key;

const EVENTS_MAX: usize = 50_000;
const BYTES_MAX: u64 = 256 << 20;
/// Mapped files are searched for stores at every call while they have no more data than this, and otherwise at flushes.
const SEARCHED_MAX: u64 = 1 << 20;

/// A call that can be made to fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Call {
    pub call: DiskCall,
    pub name: PathBuf,
    pub grows: bool,
}

impl Call {
    pub fn site(&self) -> (DiskCall, String) {
        (self.call, masked(&self.name))
    }
}

/// Makes the call fail that has `skipped` others of its site before it. A full disk stays full.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub site: (DiskCall, String),
    pub skipped: usize,
    pub is_full: bool,
}

/// A call whose result is not on the tape yet.
#[derive(Debug)]
enum Begun {
    /// A write of this range, or with an empty one a change of size.
    Change(FileId, Arc<File>, Range<u64>),
    /// The clearing of this range.
    Clear(FileId, Arc<File>, Range<u64>),
    Create,
    Attributes(File),
}

/// What a flush under way covers.
#[derive(Debug)]
struct Flush {
    name: PathBuf,
    /// The events before this index.
    end: usize,
    /// `None` for all files.
    file: Option<Option<FileId>>,
    range: Range<u64>,
}

#[derive(Debug)]
pub(crate) struct Recorder {
    root: PathBuf,
    tape: Tape,
    /// The files as the tape has left them.
    files: Vec<Image>,
    inodes: Inodes,
    mapped: BTreeMap<FileId, (Arc<File>, PathBuf)>,
    begun: Option<(Begun, PathBuf)>,
    /// The entries of the tape's `attributes` that lack what the simulation knows of their file, each with its key there.
    incomplete: Vec<(usize, u64)>,
    /// The files whose names the last call has changed, and their folders.
    restamped: Vec<PathBuf>,
    /// By thread.
    flushes: BTreeMap<u32, Flush>,
    /// The indexes of the events that are not durable.
    unflushed: Vec<usize>,
    /// The numbers of the pages that a failed flush has given up. Linux marks them as clean, so no flush saves one before it is
    /// written again.
    dropped: BTreeSet<(FileId, u64)>,
    pub unreported: Unreported,
    /// The indexes of the events that are stores to a mapping.
    stores: BTreeSet<usize>,
    bytes: u64,
    /// The command's standard output, and its length at the latest call and at the latest search for stores.
    pub(super) output: Option<File>,
    printed: u64,
    printed_when_searched: u64,
    /// The point of the first call since that search, unless every call has had one.
    unsearched_from: Option<usize>,
    pub(super) calls: Vec<Call>,
    pub(super) failure: Option<Failure>,
    /// The call that has failed first.
    pub(super) failed: Option<Call>,
    /// Present while the writer runs undisturbed.
    pub outside: Option<Outside>,
}

impl Recorder {
    /// `base` is what the folder `root` has now.
    pub(super) fn new(root: &Path, base: Folder, inodes: Inodes) -> Recorder {
        Recorder {
            root: root.to_owned(),
            files: base.files.clone(),
            tape: Tape { base, ..Tape::default() },
            inodes,
            mapped: BTreeMap::new(),
            begun: None,
            restamped: Vec::new(),
            incomplete: Vec::new(),
            flushes: BTreeMap::new(),
            unflushed: Vec::new(),
            dropped: BTreeSet::new(),
            unreported: Unreported::default(),
            stores: BTreeSet::new(),
            bytes: 0,
            output: None,
            printed: 0,
            printed_when_searched: 0,
            unsearched_from: None,
            calls: Vec::new(),
            failure: None,
            failed: None,
            outside: None,
        }
    }

    fn relative(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.root).unwrap_or(path).to_owned()
    }

    fn is_full(&self) -> bool {
        self.tape.events.len() > EVENTS_MAX || self.bytes > BYTES_MAX
    }

    fn push(&mut self, change: Change, name: PathBuf, printed: u64) {
        match &change {
            _ if self.is_full() => return,
            Change::Write { file, offset, bytes } => {
                self.files[*file].write(*offset, bytes);
                self.bytes += bytes.len() as u64;
                for part in by_page(*offset..offset + bytes.len() as u64) {
                    self.dropped.remove(&(*file, part.start / PAGE as u64));
                }
            }
            Change::Resize { file, size } => self.files[*file].resize(*size),
            Change::Clear { file, pages } => self.files[*file].clear(pages.clone()),
            _ => {}
        }
        let mut event = Event { change, name, printed, durable_from: 0, saved_from: BTreeMap::new() };
        if event.can_be_lost() {
            event.durable_from = NEVER;
            self.unflushed.push(self.tape.events.len());
        }
        self.tape.events.push(event);
    }

    /// Linux reuses the numbers of removed files, so a folder, or something without contents and with no more than `links` names, counts as new.
    fn id(&mut self, about: &Metadata, links: u64) -> FileId {
        let (key, is_blank) = ((about.dev(), about.ino()), about.len() == 0 || !about.is_file());
        if !self.inodes.contains_key(&key) || about.is_dir() || is_blank && about.nlink() <= links {
            self.inodes.insert(key, self.files.len());
            self.files.push(Image::default());
            self.tape.base.files.push(Image::default());
        }
        self.inodes[&key]
    }

    /// Puts on the tape the mode that a call has left. [`Recorder::note_attributes`] adds the times.
    fn push_attributes(&mut self, about: &Metadata) {
        if let Some(&file) = self.inodes.get(&(about.dev(), about.ino())).filter(|_| !self.is_full()) {
            self.incomplete.push((self.tape.attributes.len(), key(about)));
            self.tape.attributes.push(Attributes {
                from: self.tape.events.len(),
                file,
                mode: mode_of(about),
                inode: None,
            });
        }
    }

    /// To be called after [`Recorder::catch_up`], before the next call changes a file's time.
    pub fn note_attributes(&mut self, mut kernel: SeenBy<'_>) {
        for (place, key) in self.incomplete.drain(..) {
            self.tape.attributes[place].inode =
                kernel.as_mut().and_then(|kernel| kernel.fs.inodes.known(key).copied());
        }
    }

    /// Puts on the tape what a file now has in a range, or with nothing there its new size.
    fn push_contents(&mut self, file: FileId, real: &File, range: Range<u64>, name: &Path) -> io::Result<()> {
        let (size, name) = (real.metadata()?.len(), name.to_owned());
        let mut bytes = vec![0; range.end.min(size).saturating_sub(range.start).min(BYTES_MAX + 1) as usize];
        real.read_exact_at(&mut bytes, range.start)?;
        if !bytes.is_empty() {
            self.push(Change::Write { file, offset: range.start, bytes }, name, self.printed);
        } else if size != self.files[file].size {
            self.push(Change::Resize { file, size }, name, self.printed);
        }
        Ok(())
    }

    /// The journal takes the size and the whole pages, and the rest of the range is written.
    fn push_clearing(&mut self, file: FileId, real: &File, range: Range<u64>, name: &Path) -> io::Result<()> {
        let (pages, mut has_failed) = (inner_pages(range.clone()), false);
        each_page(real, pages.clone(), |_, bytes| {
            has_failed |= bytes.iter().any(|byte| *byte != 0);
            Ok(())
        })?;
        self.push_contents(file, real, 0..0, name)?;
        if pages.is_empty() || has_failed {
            return self.push_contents(file, real, range, name);
        }
        self.push(Change::Clear { file, pages: pages.clone() }, name.to_owned(), self.printed);
        [range.start..pages.start, pages.end..range.end]
            .into_iter()
            .try_for_each(|edge| self.push_contents(file, real, edge, name))
    }

    /// Puts on the tape what has happened since the last call. With `all`, large mapped files are searched too.
    pub fn catch_up(&mut self, all: bool) -> io::Result<()> {
        if let Some((begun, name)) = self.begun.take() {
            let about = match begun {
                Begun::Change(file, real, range) => {
                    self.push_contents(file, &real, range, &name)?;
                    Some(real.metadata()?)
                }
                Begun::Clear(file, real, range) => {
                    self.push_clearing(file, &real, range, &name)?;
                    Some(real.metadata()?)
                }
                Begun::Create => {
                    // The call may have failed.
                    let path = self.root.join(&name);
                    let about = path.symlink_metadata().ok();
                    if let Some(about) = &about
                        && let Some(entry) = Entry::at(&path, about, || Ok(self.id(about, 1)))?
                    {
                        self.push(Change::Create(entry), name, self.printed);
                    }
                    about
                }
                Begun::Attributes(real) => {
                    let about = real.metadata()?;
                    if let Some(&id) = self.inodes.get(&(about.dev(), about.ino())) {
                        self.push(Change::Attributes(id), name, self.printed);
                    }
                    Some(about)
                }
            };
            about.iter().for_each(|about| self.push_attributes(about));
        }
        for path in std::mem::take(&mut self.restamped) {
            path.symlink_metadata().iter().for_each(|about| self.push_attributes(about));
        }
        let printed = self.output.as_ref().map_or(Ok(0), |file| file.metadata().map(|about| about.len()))?;
        if std::mem::replace(&mut self.printed, printed) < printed {
            self.tape.prints.push((self.tape.events.len(), printed));
        }
        if all || self.mapped.keys().map(|file| self.files[*file].allocated()).sum::<u64>() <= SEARCHED_MAX {
            self.search_stores()?;
        } else {
            self.unsearched_from.get_or_insert(self.tape.events.len());
        }
        Ok(())
    }

    /// Stores have come since the last search, in an order that is unknown. Printing is a call too, so if every call has had
    /// a search, they follow all that is printed.
    fn search_stores(&mut self) -> io::Result<()> {
        let (unsearched_from, first) = (self.unsearched_from.take(), self.tape.events.len());
        let printed = if unsearched_from.is_some() { self.printed_when_searched } else { self.printed };
        for (file, (real, name)) in self.mapped.clone() {
            each_page(&real, WHOLE, |offset, bytes| {
                if !self.files[file].has(offset, bytes) {
                    self.push(Change::Write { file, offset, bytes: bytes.to_vec() }, name.clone(), printed);
                }
                Ok(())
            })?;
        }
        if self.tape.events.len() > first {
            self.tape.has_stores = true;
            self.stores.extend(first..self.tape.events.len());
            self.tape.unreal.extend(unsearched_from.unwrap_or(first + 1)..self.tape.events.len());
        }
        self.printed_when_searched = self.printed;
        Ok(())
    }

    /// Where a file that the command has not changed yet has blocks.
    pub fn room_of(&self, about: &Metadata) -> Room {
        let known = self.inodes.get(&(about.dev(), about.ino())).map(|id| &self.files[*id]);
        // Linux may have given the number of a removed file to a new one.
        known.filter(|image| image.size == about.len()).map(|image| image.room.clone()).unwrap_or_default()
    }

    /// Counts a call, and returns the error number if it is to fail.
    pub fn refuses(&mut self, call: DiskCall, path: &Path, grows: bool) -> Option<i32> {
        let call = Call { call, name: self.relative(path), grows };
        let Some(failure) = &mut self.failure else {
            self.calls.extend((!self.is_full()).then_some(call));
            return None;
        };
        let error = if failure.is_full { libc::ENOSPC } else { libc::EIO };
        if self.failed.is_some() {
            return (failure.is_full && grows).then_some(error);
        } else if call.site() != failure.site {
            return None;
        } else if failure.skipped > 0 {
            failure.skipped -= 1;
            return None;
        }
        (self.failed, self.tape.failed_at) = (Some(call), Some(self.tape.events.len()));
        Some(error)
    }

    /// Whether the disk has room for a part of the next write that is refused, which is so for the first.
    pub fn has_some_room(&self) -> bool {
        self.failed.is_none() && self.failure.as_ref().is_some_and(|failure| failure.is_full)
    }

    /// Whether calls fail by now because the disk is full.
    pub fn has_filled_disk(&self) -> bool {
        self.failed.is_some() && self.failure.as_ref().is_some_and(|failure| failure.is_full)
    }

    /// The first write that is refused has room for so many bytes.
    pub fn wrote_short(&mut self, bytes: u64) {
        self.tape.short_write = Some(bytes);
    }

    /// The flush of a range of a file is refused. Stores to a mapping are kept, because a program that stores the same bytes again is not seen.
    pub fn flush_fails(&mut self, about: &Metadata, range: Range<u64>) {
        let (own, pages) = (self.inodes.get(&(about.dev(), about.ino())), whole_pages(range));
        let calls = self.unflushed.iter().filter(|at| !self.stores.contains(at));
        let writes = calls.filter_map(|at| self.tape.events[*at].written());
        for (file, written) in writes.filter(|(file, _)| Some(file) == own) {
            let parts = by_page(written).filter(|part| pages.contains(&part.start));
            self.dropped.extend(parts.map(|part| (file, part.start / PAGE as u64)));
        }
    }

    /// A range of a file is about to be written, or with an empty range its size to be changed.
    pub fn changes(&mut self, file: &Arc<File>, path: &Path, range: Range<u64>) -> io::Result<()> {
        let id = self.id(&file.metadata()?, 0);
        self.begun = Some((Begun::Change(id, file.clone(), range), self.relative(path)));
        Ok(())
    }

    /// The call that has just begun reserves space for a range of its file.
    pub fn reserves(&mut self, range: Range<u64>) {
        if let Some((Begun::Change(id, ..) | Begun::Clear(id, ..), _)) = self.begun {
            self.tape.reservations.push((self.tape.events.len(), id, range));
        }
    }

    /// A range of a file is about to be cleared by `fallocate`.
    pub fn clears(&mut self, file: &Arc<File>, path: &Path, range: Range<u64>) -> io::Result<()> {
        let id = self.id(&file.metadata()?, 0);
        self.begun = Some((Begun::Clear(id, file.clone(), range), self.relative(path)));
        Ok(())
    }

    /// The mode, the owner or the times of a file are about to change.
    pub fn changes_attributes(&mut self, file: File, path: &Path) {
        self.begun = Some((Begun::Attributes(file), self.relative(path)));
    }

    /// Programs can now write to a file through memory.
    pub fn maps(&mut self, file: &Arc<File>, path: &Path) -> io::Result<()> {
        let id = self.id(&file.metadata()?, 0);
        self.mapped.insert(id, (file.clone(), self.relative(path)));
        Ok(())
    }

    /// Something is about to get this name.
    pub fn creates(&mut self, path: &Path) {
        self.restamped.extend(path.parent().map(Path::to_owned));
        self.begun = Some((Begun::Create, self.relative(path)));
    }

    /// What had this name is now kept `aside`.
    pub fn removed(&mut self, path: &Path, aside: &Path) {
        self.restamped.extend(path.parent().into_iter().chain([aside]).map(Path::to_owned));
        self.push(Change::Remove, self.relative(path), self.printed);
    }

    pub fn renamed(&mut self, from: &Path, to: &Path, exchanges: bool) {
        self.restamped
            .extend([from, to].into_iter().flat_map(|path| path.ancestors().take(2)).map(Path::to_owned));
        let to = self.relative(to);
        let change = if exchanges { Change::Exchange { with: to } } else { Change::Rename { to } };
        self.push(change, self.relative(from), self.printed);
    }

    /// A thread begins to flush a folder or a range of a file, or without `what` the whole disk.
    pub fn flushes(&mut self, thread: u32, path: &Path, what: Option<(&Metadata, Range<u64>)>) {
        let (about, range) = what.map_or((None, WHOLE), |(about, range)| (Some(about), range));
        let file = about
            .map(|about| self.inodes.get(&(about.dev(), about.ino())).copied().filter(|_| about.is_file()));
        self.flushes
            .insert(thread, Flush { name: self.relative(path), end: self.tape.events.len(), file, range });
    }

    /// How many events the tape has.
    pub fn events(&self) -> usize {
        self.tape.events.len()
    }

    /// The flush of a thread is over, and the journal is committed for the first `committed` events.
    pub fn flushed(&mut self, thread: u32, committed: usize) {
        let Some(Flush { name, end, file, range }) = self.flushes.remove(&thread) else {
            return;
        };
        let events = &mut self.tape.events;
        let is_own = |event: &Event| file.is_none_or(|file| file.is_some() && event.file() == file);
        let (point, pages) = (events.len() + 1, whole_pages(range.clone()));
        self.unflushed.retain(|at| {
            let event = &mut events[*at];
            let is_covered = match event.written() {
                None => *at < committed || *at < end && is_own(event),
                Some(_) if *at >= end => false,
                Some((file, _)) => {
                    let saves =
                        |at: u64| pages.contains(&at) && !self.dropped.contains(&(file, at / PAGE as u64));
                    is_own(event) && event.save_pages(saves, point)
                }
            };
            event.durable_from = if is_covered { point } else { NEVER };
            !is_covered
        });
        self.push(Change::Flush((range != WHOLE).then_some(range)), name, self.printed);
    }

    /// The tape, once the programs have ended. It is compared with the folder, in case they wrote in a way that is unknown here.
    pub(super) fn finish(mut self, kernel: SeenBy<'_>) -> io::Result<Tape> {
        self.catch_up(true)?;
        self.note_attributes(kernel);
        if self.is_full() {
            let most = BYTES_MAX >> 20;
            return Err(io::Error::other(format!(
                "the command made over {EVENTS_MAX} changes, or wrote over {most} MiB; let it write less"
            )));
        }
        if let Some(output) = &self.output {
            self.tape.output = vec![0; self.printed.min(BYTES_MAX) as usize];
            output.read_exact_at(&mut self.tape.output, 0)?;
        }
        let end = self.tape.events.len();
        let (recorded, real) = (Cut::prefix(end, end).apply(&self.tape).0, Folder::read(&self.root, None)?.0);
        if let Some(name) = recorded.difference(&real) {
            return Err(io::Error::other(format!(
                "the command changed {} in a way that squall cannot record",
                quoted(name)
            )));
        }
        Ok(self.tape)
    }

    /// Whether the programs have changed anything.
    pub(super) fn has_changes(&mut self) -> io::Result<bool> {
        self.catch_up(true)?;
        Ok(self.tape.events.iter().any(|event| !event.is_flush()))
    }

    /// The sites of the changes so far, without repetitions in a row.
    pub(super) fn course(&self) -> Vec<String> {
        let mut sites: Vec<String> = self.tape.events.iter().map(Event::site).collect();
        sites.dedup();
        sites
    }
}
