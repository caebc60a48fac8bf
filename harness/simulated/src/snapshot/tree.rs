//! The files of a snapshot, and their copies for a restored run. Nothing changes the originals any more.

use std::collections::BTreeMap;
use std::ffi::{CString, OsStr};
use std::fs::{self, File, Metadata};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, SealFlag, fcntl};
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::stat::{Mode, SFlag, mknod};
use nix::unistd::{Whence, lseek};

use crate::root::key;

const PAGE: usize = 4096;
const MEMORY: &[u8] = b"/memfd:";

/// A file's device and inode.
pub(super) type Id = (u64, u64);

pub(super) fn id_of(about: &Metadata) -> Id {
    (about.dev(), about.ino())
}

/// A path as Linux shows it in `/proc`, without the mark of a removed file, and whether it had that mark.
pub(super) fn unmarked(path: &Path) -> (&Path, bool) {
    match path.as_os_str().as_bytes().strip_suffix(b" (deleted)") {
        Some(name) => (Path::new(OsStr::from_bytes(name)), true),
        None => (path, false),
    }
}

/// The parts of a file that are not holes: offset and end.
fn extents(file: &File, size: u64) -> io::Result<Vec<(u64, u64)>> {
    let (mut at, mut all) = (0, Vec::new());
    while at < size as i64 {
        let from = match lseek(file, at, Whence::SeekData) {
            Err(Errno::ENXIO) => break,
            from => from?,
        };
        at = lseek(file, from, Whence::SeekHole)?;
        all.push((from as u64, at as u64));
    }
    Ok(all)
}

/// Contents in memory, without their pages of zeros.
#[derive(Debug, Default)]
pub(super) struct Sparse {
    size: u64,
    parts: BTreeMap<u64, Vec<u8>>,
}

impl Sparse {
    pub fn of(file: &File) -> io::Result<Sparse> {
        let mut sparse = Sparse { size: file.metadata()?.len(), parts: BTreeMap::new() };
        for (from, to) in extents(file, sparse.size)? {
            sparse.read(file, from, from, to - from)?;
        }
        Ok(sparse)
    }

    /// Adds up to `len` bytes from `at` in `source` as the contents at `offset`.
    pub fn read(&mut self, source: &File, at: u64, offset: u64, len: u64) -> io::Result<()> {
        let (mut done, mut chunk) = (0, vec![0; len.min(1 << 20) as usize]);
        while done < len {
            let room = chunk.len().min((len - done) as usize);
            let read = match source.read_at(&mut chunk[..room], at + done) {
                Ok(0) => break,
                // A mapping may reach beyond its file.
                Err(e) if e.raw_os_error() == Some(libc::EIO) => break,
                read => read?,
            };
            for (page, at) in chunk[..read].chunks(PAGE).zip((offset + done..).step_by(PAGE)) {
                if page == &[0; PAGE][..page.len()] {
                    continue;
                }
                match self.parts.range_mut(..at).next_back() {
                    Some((begin, part)) if begin + part.len() as u64 == at => part.extend_from_slice(page),
                    _ => drop(self.parts.entry(at).or_insert_with(|| page.to_vec())),
                }
            }
            done += read as u64;
        }
        self.size = self.size.max(offset + done);
        Ok(())
    }

    /// Writes the contents into a file of zeros.
    pub fn write(&self, file: &File) -> io::Result<()> {
        file.set_len(self.size)?;
        self.parts.iter().try_for_each(|(at, bytes)| file.write_all_at(bytes, *at))
    }

    pub fn bytes(&self) -> u64 {
        self.parts.values().map(|part| part.len() as u64).sum()
    }
}

/// A file that is open or mapped and has no name.
#[derive(Debug)]
struct Nameless {
    /// The name that it last had, if it is a file of the run.
    path: PathBuf,
    /// Unknown for memory that is only mapped.
    about: Option<Metadata>,
    contents: Sparse,
    /// Those of a `memfd`.
    seals: Option<SealFlag>,
}

impl Nameless {
    /// Whether `O_TMPFILE` has made it, so that it can still get a name. Linux calls such a file by its inode number.
    fn is_temporary(&self) -> bool {
        let name = |about: &Metadata| format!("#{}", about.ino());
        self.about.as_ref().is_some_and(|about| self.path.ends_with(name(about)))
    }
}

/// The files that a simulation can change.
#[derive(Debug)]
pub(super) struct Tree {
    /// The run's folder.
    run: PathBuf,
    /// Its entries, each folder before its contents.
    entries: Vec<(PathBuf, Metadata)>,
    /// The first name of each of them.
    names: BTreeMap<Id, PathBuf>,
    nameless: BTreeMap<Id, Nameless>,
}

impl Tree {
    pub fn of(run: &Path) -> io::Result<Tree> {
        let (mut entries, mut folders) = (Vec::new(), vec![PathBuf::new()]);
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(run.join(&folder))? {
                let entry = entry?;
                let (name, about) = (folder.join(entry.file_name()), entry.metadata()?);
                folders.extend(about.is_dir().then(|| name.clone()));
                entries.push((name, about));
            }
        }
        let names = entries.iter().rev().map(|(name, about)| (id_of(about), name.clone())).collect();
        Ok(Tree { run: run.to_owned(), entries, names, nameless: BTreeMap::new() })
    }

    /// Adds the file behind a link in `/proc`. Returns its identity if a restored run gets a copy of it.
    pub fn add(&mut self, link: &Path) -> io::Result<Option<Id>> {
        let about = link.metadata()?;
        let id = id_of(&about);
        if self.names.contains_key(&id) || self.nameless.contains_key(&id) {
            return Ok(Some(id));
        }
        let path = link.read_link()?;
        let (path, is_removed) = unmarked(&path);
        if !is_removed || !(path.starts_with(&self.run) || path.as_os_str().as_bytes().starts_with(MEMORY)) {
            return Ok(None);
        }
        if !about.is_file() {
            return Err(io::Error::other(format!("{} is in use although it was removed", path.display())));
        }
        let file = File::open(link)?;
        let seals = fcntl(&file, FcntlArg::F_GET_SEALS).ok().filter(|_| !path.starts_with(&self.run));
        let (contents, seals) = (Sparse::of(&file)?, seals.map(SealFlag::from_bits_retain));
        self.nameless.insert(id, Nameless { path: path.to_owned(), about: Some(about), contents, seals });
        Ok(Some(id))
    }

    /// Adds a shared mapping of the file that `/proc/PID/maps` calls `path` and `inode`; `read` adds what is mapped. Call
    /// it after [`Tree::add`], which has whole files. Returns like that.
    pub fn add_mapped(
        &mut self,
        path: &Path,
        inode: u64,
        read: impl FnOnce(&mut Sparse) -> io::Result<()>,
    ) -> io::Result<Option<Id>> {
        let (path, is_removed) = unmarked(path);
        if !is_removed {
            return Ok(Some(id_of(&path.metadata()?)).filter(|id| self.names.contains_key(id)));
        }
        // On some file systems `maps` has another device than `stat`.
        let known = self.nameless.iter().find(|(id, file)| id.1 == inode && file.path == path);
        let id = known.map_or((u64::from(path.starts_with(&self.run)), inode), |(id, _)| *id);
        let new =
            || Nameless { path: path.to_owned(), about: None, contents: Sparse::default(), seals: None };
        let file = self.nameless.entry(id).or_insert_with(new);
        if file.about.is_none() {
            read(&mut file.contents)?;
        }
        Ok(Some(id))
    }

    /// The bytes in memory and on disk.
    pub fn bytes(&self) -> u64 {
        let on_disk = self.entries.iter().map(|(_, about)| about.len().min(about.blocks() * 512));
        self.nameless.values().map(|file| file.contents.bytes()).chain(on_disk).sum()
    }

    /// Fills the run's empty folder from `frozen`, to which its entries were moved.
    pub fn copy(&self, frozen: &Path) -> io::Result<Copies<'_>> {
        let mut copies = Copies { tree: self, nameless: BTreeMap::new(), keys: Vec::new() };
        let (folders, others): (Vec<_>, Vec<_>) = self.entries.iter().partition(|(_, about)| about.is_dir());
        folders.iter().try_for_each(|(name, _)| fs::create_dir(self.run.join(name)))?;
        // These come first, because another file may have the name that they had.
        for (id, file) in &self.nameless {
            let copy = self.create_nameless(file)?;
            file.contents.write(&copy)?;
            if let Some(about) = &file.about {
                copy.set_permissions(about.permissions())?;
                copies.keys.push([key(about), key(&copy.metadata()?)]);
            }
            if let Some(seals) = file.seals {
                fcntl(&copy, FcntlArg::F_ADD_SEALS(seals))?;
            }
            copies.nameless.insert(*id, copy);
        }
        for (name, about) in others {
            let (from, to, first) = (frozen.join(name), self.run.join(name), &self.names[&id_of(about)]);
            if first != name {
                fs::hard_link(self.run.join(first), to)?;
            } else if about.is_symlink() {
                std::os::unix::fs::symlink(from.read_link()?, to)?;
            } else if about.is_file() {
                copy_file(&from, &to, about)?;
            } else {
                mknod(
                    &to,
                    SFlag::from_bits_truncate(about.mode() & libc::S_IFMT),
                    Mode::S_IRWXU,
                    about.rdev(),
                )?;
            }
        }
        for (name, about) in self.entries.iter().rev() {
            let path = self.run.join(name);
            let copy = path.symlink_metadata()?;
            if copy.mode() != about.mode() && !about.is_symlink() {
                fs::set_permissions(&path, about.permissions())?;
            }
            copies.keys.push([key(about), key(&copy)]);
        }
        Ok(copies)
    }

    /// An empty file that Linux shows like `original`, with the mark of a removed one.
    fn create_nameless(&self, original: &Nameless) -> io::Result<File> {
        let path = &original.path;
        if !path.starts_with(&self.run) {
            let name = path.as_os_str().as_bytes().strip_prefix(MEMORY).unwrap_or(b"shared");
            let flags = MFdFlags::MFD_CLOEXEC | MFdFlags::MFD_ALLOW_SEALING;
            return Ok(memfd_create(CString::new(name)?.as_c_str(), flags)?.into());
        }
        if let Some(folder) = path.parent().filter(|folder| original.is_temporary() && folder.is_dir()) {
            return File::options().read(true).write(true).custom_flags(libc::O_TMPFILE).open(folder);
        }
        let missing = path.ancestors().skip(1).take_while(|folder| !folder.exists()).last();
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let file = File::options().read(true).write(true).create_new(true).open(path)?;
        missing.map_or_else(|| fs::remove_file(path), fs::remove_dir_all)?;
        Ok(file)
    }
}

fn copy_file(from: &Path, to: &Path, about: &Metadata) -> io::Result<()> {
    let (mut from, mut to) = (File::open(from)?, File::create_new(to)?);
    for (begin, end) in extents(&from, about.len())? {
        from.seek(SeekFrom::Start(begin))?;
        to.seek(SeekFrom::Start(begin))?;
        io::copy(&mut (&from).take(end - begin), &mut to)?;
    }
    to.set_len(about.len())?;
    to.set_modified(about.modified()?)
}

/// The copies of a tree's files.
pub(super) struct Copies<'a> {
    tree: &'a Tree,
    nameless: BTreeMap<Id, File>,
    /// The simulated kernel's keys of each original and its copy.
    pub keys: Vec<[u64; 2]>,
}

impl Copies<'_> {
    /// Opens the copy of a file, with the flags that `/proc/PID/fdinfo` shows.
    pub fn open(&self, original: Id, flags: i32) -> io::Result<File> {
        // These flags were only about finding or creating the file.
        let flags =
            flags & !(libc::O_CREAT | libc::O_EXCL | libc::O_TRUNC | libc::O_NOFOLLOW | libc::O_TMPFILE);
        let (path, flags) = match (self.tree.names.get(&original), self.nameless.get(&original)) {
            (Some(name), _) => (self.tree.run.join(name), flags | libc::O_NOFOLLOW),
            (_, Some(file)) => (format!("/proc/self/fd/{}", file.as_raw_fd()).into(), flags),
            _ => return Err(io::Error::other("a file is not part of the snapshot")),
        };
        let flags = nix::fcntl::OFlag::from_bits_retain(flags | libc::O_CLOEXEC);
        Ok(nix::fcntl::open(&path, flags, Mode::empty())?.into())
    }
}
