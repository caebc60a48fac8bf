//! A data folder in memory.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::mem::discriminant;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use squall_cluster::internal::Room;
use squall_kernel::Kernel;
use squall_kernel::files::{Inode, Origin};

use crate::disk::mapped::{PAGE, WHOLE, each_page};
use crate::root::key;

const STEP: u64 = PAGE as u64;
/// The most bytes that one call writes.
const RUN: usize = 1 << 20;

/// The place of a file in [`Folder::files`].
pub(super) type FileId = usize;

/// A file's contents and attributes. Folders, links and pipes have only the latter. Copies share their pages.
#[derive(Clone, Debug, Default)]
pub(super) struct Image {
    pub size: u64,
    /// Its permissions, and what the simulation knows of it. A crash leaves these as they are at its moment.
    pub mode: u32,
    pub inode: Option<Inode>,
    /// Its reserved space, and the holes that `setup` has left if it is unchanged since.
    pub room: Room,
    /// By offset. Holes have none, and bytes beyond the size are zero.
    pages: BTreeMap<u64, Arc<[u8; PAGE]>>,
}

impl Image {
    pub fn read(file: &File) -> io::Result<Image> {
        let mut image = Image::default();
        each_page(file, WHOLE, |offset, bytes| {
            image.write(offset, bytes);
            Ok(())
        })?;
        image.size = file.metadata()?.len();
        Ok(image)
    }

    /// The bytes that it takes in memory.
    pub fn allocated(&self) -> u64 {
        self.pages.len() as u64 * STEP
    }

    /// Whether it has these bytes at the beginning of a page.
    pub fn has(&self, offset: u64, bytes: &[u8]) -> bool {
        bytes == &self.pages.get(&offset).map_or(&[0; PAGE], |page| page)[..bytes.len()]
    }

    pub fn equals(&self, other: &Image) -> bool {
        let is_within =
            |one: &Image, other: &Image| one.pages.iter().all(|(offset, page)| other.has(*offset, &**page));
        self.size == other.size && is_within(self, other) && is_within(other, self)
    }

    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        let end = offset + bytes.len() as u64;
        for part in by_page(offset..end) {
            let page =
                self.pages.entry(part.start - part.start % STEP).or_insert_with(|| Arc::new([0; PAGE]));
            let bytes = &bytes[(part.start - offset) as usize..(part.end - offset) as usize];
            Arc::make_mut(page)[(part.start % STEP) as usize..][..bytes.len()].copy_from_slice(bytes);
            self.size = self.size.max(part.end);
        }
    }

    /// The parts of a range that can be overwritten without a change of the file's size or blocks.
    pub fn allocated_parts(&self, range: Range<u64>) -> Vec<Range<u64>> {
        let parts = by_page(range.start..range.end.min(self.size));
        parts.filter(|part| self.pages.contains_key(&(part.start - part.start % STEP))).collect()
    }

    pub fn resize(&mut self, size: u64) {
        self.pages.split_off(&size);
        if let Some(page) = self.pages.get_mut(&(size - size % STEP)) {
            Arc::make_mut(page)[(size % STEP) as usize..].fill(0);
        }
        self.size = size;
    }

    /// Makes a hole of these pages.
    pub fn clear(&mut self, pages: Range<u64>) {
        self.pages.retain(|offset, _| !pages.contains(offset));
    }

    /// Changes each byte before this offset, except in holes.
    pub fn garble(&mut self, end: u64) {
        for (offset, page) in self.pages.range_mut(..end) {
            let bytes = Arc::make_mut(page).iter_mut().take((end - offset).min(STEP) as usize);
            bytes.zip(*offset..).for_each(|(byte, at)| *byte ^= 1 + (at * 89 % 251) as u8);
        }
    }

    /// Replaces the contents of a file.
    fn store(&self, path: &Path) -> io::Result<()> {
        let file = File::options().write(true).create(true).truncate(false).open(path)?;
        // ext4 writes a file back at once if it was emptied.
        file.set_len(1)?;
        file.write_all_at(&[0], 0)?;
        let (mut begin, mut run) = (0, Vec::new());
        for (offset, page) in &self.pages {
            if begin + run.len() as u64 != *offset || run.len() >= RUN {
                file.write_all_at(&run, std::mem::replace(&mut begin, *offset))?;
                run.clear();
            }
            run.extend_from_slice(&**page);
        }
        file.write_all_at(&run, begin)?;
        file.set_len(self.size)
    }
}

/// A range, cut at the boundaries of pages.
pub(super) fn by_page(range: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    let starts = (range.start - range.start % STEP..range.end).step_by(PAGE);
    starts
        .map(move |page| page.max(range.start)..(page + STEP).min(range.end))
        .filter(|part| !part.is_empty())
}

/// What a name leads to. Sockets are left out, as if the restart had removed them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Entry {
    Folder(FileId),
    File(FileId),
    Link(FileId, PathBuf),
    Pipe(FileId),
}

impl Entry {
    /// What is at a path.
    pub fn at(
        path: &Path,
        about: &Metadata,
        id: impl FnOnce() -> io::Result<FileId>,
    ) -> io::Result<Option<Entry>> {
        Ok(match about.file_type() {
            kind if kind.is_dir() => Some(Entry::Folder(id()?)),
            kind if kind.is_file() => Some(Entry::File(id()?)),
            kind if kind.is_symlink() => Some(Entry::Link(id()?, path.read_link()?)),
            kind if kind.is_fifo() => Some(Entry::Pipe(id()?)),
            _ => None,
        })
    }

    pub fn id(&self) -> FileId {
        let (Entry::Folder(id) | Entry::File(id) | Entry::Link(id, _) | Entry::Pipe(id)) = self;
        *id
    }
}

pub(super) fn mode_of(about: &Metadata) -> u32 {
    about.mode() & 0o7777
}

/// The simulation in which programs see a folder, if there is one.
pub(crate) type SeenBy<'a> = Option<&'a mut Kernel>;

/// The device and inode of each real file that stands for one in memory.
pub(super) type Inodes = BTreeMap<(u64, u64), FileId>;

/// A folder with all that is below it.
#[derive(Clone, Debug, Default)]
pub(super) struct Folder {
    /// By relative path, so a folder comes right before its contents.
    pub names: BTreeMap<PathBuf, Entry>,
    /// The first has the attributes of the folder itself.
    pub files: Vec<Image>,
}

impl Folder {
    pub fn read(root: &Path, mut kernel: SeenBy<'_>) -> io::Result<(Folder, Inodes)> {
        let (mut folder, mut inodes) = (Folder::default(), Inodes::new());
        let mut id_of = |path: &Path, about: &Metadata| {
            let id = *inodes.entry((about.dev(), about.ino())).or_insert(folder.files.len());
            if id == folder.files.len() {
                let inode = kernel.as_mut().and_then(|kernel| kernel.fs.inodes.known(key(about)).copied());
                let contents =
                    if about.is_file() { Image::read(&File::open(path)?)? } else { Image::default() };
                folder.files.push(Image { mode: mode_of(about), inode, ..contents });
            }
            Ok(id)
        };
        id_of(root, &root.metadata()?)?;
        for (name, about) in list(root)? {
            let path = root.join(&name);
            let entry = Entry::at(&path, &about, || id_of(&path, &about))?;
            folder.names.extend(entry.map(|entry| (name, entry)));
        }
        Ok((folder, inodes))
    }

    /// The first name at which two folders differ, apart from permissions.
    pub fn difference<'a>(&'a self, other: &'a Folder) -> Option<&'a PathBuf> {
        let differs = |name: &&PathBuf| match (self.names.get(*name), other.names.get(*name)) {
            (Some(Entry::File(own)), Some(Entry::File(its))) => !self.files[*own].equals(&other.files[*its]),
            (Some(Entry::Link(_, own)), Some(Entry::Link(_, its))) => own != its,
            (own, its) => own.map(discriminant) != its.map(discriminant),
        };
        self.names.keys().chain(other.names.keys()).find(differs)
    }

    /// Takes out a name and all below it, with paths relative to that name.
    pub fn take(&mut self, name: &Path) -> Vec<(PathBuf, Entry)> {
        let below = self
            .names
            .range(name.to_owned()..)
            .map(|(path, _)| path)
            .take_while(|path| path.starts_with(name));
        let below: Vec<PathBuf> = below.cloned().collect();
        below
            .iter()
            .filter_map(|path| Some((path.strip_prefix(name).ok()?.to_owned(), self.names.remove(path)?)))
            .collect()
    }

    /// Puts back what [`Folder::take`] gave, under any name.
    pub fn put(&mut self, name: &Path, taken: Vec<(PathBuf, Entry)>) {
        self.names
            .extend(taken.into_iter().map(|(below, entry)| (name.iter().chain(&below).collect(), entry)));
    }

    /// Makes a real folder equal to this one. Files are overwritten in place where that is
    /// possible, because a simulation has room for only so many.
    pub fn store(&self, root: &Path, mut kernel: SeenBy<'_>) -> io::Result<Inodes> {
        for (name, about) in list(root)?.into_iter().rev() {
            match self.names.get(&name) {
                Some(Entry::Folder(_)) if about.is_dir() => {}
                Some(Entry::Pipe(_)) if about.file_type().is_fifo() => {}
                Some(Entry::File(..)) if about.is_file() && about.nlink() == 1 => {}
                _ if about.is_dir() => fs::remove_dir_all(root.join(name))?,
                _ => fs::remove_file(root.join(name))?,
            }
        }
        let (mut inodes, mut firsts) = (Inodes::new(), BTreeMap::new());
        for (name, entry) in [(&PathBuf::new(), &Entry::Folder(0))].into_iter().chain(&self.names) {
            let path = root.join(name);
            match entry {
                Entry::Folder(_) => fs::create_dir_all(&path)?,
                Entry::Pipe(_) if path.exists() => {}
                Entry::Pipe(_) => nix::unistd::mkfifo(&path, nix::sys::stat::Mode::S_IRWXU)?,
                Entry::Link(_, target) => std::os::unix::fs::symlink(target, &path)?,
                Entry::File(id) => match firsts.get(id) {
                    Some(first) => {
                        fs::remove_file(&path).or(Ok(())).and_then(|()| fs::hard_link(first, &path))?
                    }
                    None => self.files[*id].store(firsts.entry(id).or_insert(path.clone()))?,
                },
            }
            let about = path.symlink_metadata()?;
            let Image { mode, inode, .. } = self.files[entry.id()];
            inodes.insert((about.dev(), about.ino()), entry.id());
            if mode_of(&about) != mode && !about.is_symlink() {
                fs::set_permissions(&path, Permissions::from_mode(mode))?;
            }
            match (&mut kernel, inode) {
                (Some(kernel), Some(inode)) => kernel.fs.inodes.restore(key(&about), inode),
                (Some(kernel), None) => {
                    let now = kernel.file_time();
                    kernel.fs.inodes.create(key(&about), Origin::Run, None, now);
                }
                (None, _) => {}
            }
        }
        Ok(inodes)
    }
}

/// All that is below a real folder, by relative path.
fn list(root: &Path) -> io::Result<BTreeMap<PathBuf, Metadata>> {
    let (mut all, mut folders) = (BTreeMap::new(), vec![PathBuf::new()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let (name, about) = (folder.join(entry.file_name()), entry.metadata()?);
            folders.extend(about.is_dir().then(|| name.clone()));
            all.insert(name, about);
        }
    }
    Ok(all)
}
