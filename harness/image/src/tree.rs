//! The folder into which layers are flattened.
//!
//! Nothing is written outside of it, because every operation first resolves the parent folder inside the root, and
//! then removes or creates the last part of the path without following it. Nobody else can write there meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Permissions};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, CWD, FileType, Mode, Timespec, Timestamps};

use crate::limits::Limits;
use crate::owners::{self, Owner, ROOT, key};
use crate::paths;

#[derive(Clone, Copy)]
pub(crate) struct Attributes {
    pub owner: Owner,
    pub mode: u32,
    /// Seconds since 1970.
    pub mtime: i64,
}

/// For folders that a layer uses but does not list.
const IMPLIED: Attributes = Attributes { owner: ROOT, mode: 0o755, mtime: 0 };

#[derive(Clone, Copy)]
struct Record {
    owner: Owner,
    /// The last layer that wrote this path or something below it. Whiteouts spare their own layer.
    layer: u32,
}

/// All paths that its methods take are results of [`paths::clean`].
pub(crate) struct Tree {
    root: PathBuf,
    limits: Limits,
    layer: u32,
    entries: u64,
    bytes: u64,
    records: BTreeMap<u64, Record>,
    /// Applied at the end, because each change in a folder sets its time.
    folder_mtimes: BTreeMap<u64, i64>,
    devices: BTreeSet<u64>,
    /// The last entry's folder, as named and as resolved. Most entries share it with their predecessor.
    last_parent: Option<(PathBuf, PathBuf)>,
}

impl Tree {
    pub fn create(root: PathBuf, limits: Limits) -> io::Result<Self> {
        fs::create_dir(&root)?;
        let mut tree = Tree {
            root,
            limits,
            layer: 0,
            entries: 0,
            bytes: 0,
            records: BTreeMap::new(),
            folder_mtimes: BTreeMap::new(),
            devices: BTreeSet::new(),
            last_parent: None,
        };
        tree.describe_folder(Path::new(""), IMPLIED)?;
        Ok(tree)
    }

    pub fn begin_layer(&mut self) {
        self.layer += 1;
        self.last_parent = None;
    }

    /// Counts an entry of `size` bytes against the limits.
    pub fn count(&mut self, size: u64) -> io::Result<()> {
        self.entries += 1;
        self.bytes = self.bytes.saturating_add(size);
        self.limits
            .check_entries(self.entries)
            .and(self.limits.check_bytes(self.bytes))
            .map_err(io::Error::other)
    }

    pub fn is_over_limit(&self) -> bool {
        self.entries > self.limits.entries || self.bytes > self.limits.bytes
    }

    pub fn add_folder(&mut self, name: &Path, attributes: Attributes) -> io::Result<()> {
        if name.as_os_str().is_empty() {
            return self.describe_folder(name, attributes);
        }
        let path = self.locate(name)?;
        if !fs::symlink_metadata(self.root.join(&path)).is_ok_and(|old| old.is_dir()) {
            self.replace(&path, attributes.owner, |on_host| fs::create_dir(on_host))?;
        }
        self.describe_folder(&path, attributes)
    }

    pub fn add_file(
        &mut self,
        name: &Path,
        attributes: Attributes,
        write: impl FnOnce(&mut File) -> io::Result<()>,
    ) -> io::Result<()> {
        let path = self.locate(name)?;
        let mut file = self.replace(&path, attributes.owner, |on_host| File::create_new(on_host))?;
        write(&mut file)?;
        file.set_permissions(file_permissions(attributes))?;
        Ok(rustix::fs::futimens(&file, &times(attributes.mtime))?)
    }

    pub fn add_symlink(&mut self, name: &Path, target: &Path, attributes: Attributes) -> io::Result<()> {
        let path = self.locate(name)?;
        self.replace(&path, attributes.owner, |on_host| symlink(target, on_host))?;
        self.set_mtime(&path, attributes.mtime)
    }

    pub fn add_fifo(&mut self, name: &Path, attributes: Attributes) -> io::Result<()> {
        let path = self.locate(name)?;
        self.replace(&path, attributes.owner, |on_host| {
            rustix::fs::mknodat(CWD, on_host, FileType::Fifo, Mode::RUSR, 0)?;
            fs::set_permissions(on_host, file_permissions(attributes))
        })?;
        self.set_mtime(&path, attributes.mtime)
    }

    /// A device is not created, but it still hides what was in its place.
    pub fn omit_device(&mut self, name: &Path) -> io::Result<()> {
        let path = self.locate(name)?;
        self.devices.insert(key(&path));
        self.remove(&path)
    }

    pub fn add_hard_link(&mut self, name: &Path, target: &Path) -> io::Result<()> {
        let path = self.locate(name)?;
        let absent =
            || io::Error::other(format!("it is a hard link to {target:?}, which is no file of the image"));
        let original = self.locate_existing(target).ok_or_else(absent)?;
        // `replace` may remove a folder and put a link in its place, so the original must not be below it.
        if original.starts_with(&path) {
            return if original == path { Ok(()) } else { Err(absent()) };
        }
        let on_host = self.root.join(&original);
        match fs::symlink_metadata(&on_host) {
            Ok(metadata) if !metadata.is_dir() => {}
            Err(_) if self.devices.contains(&key(&original)) => return self.omit_device(name),
            _ => return Err(absent()),
        }
        let owner = self.records.get(&key(&original)).map_or(ROOT, |record| record.owner);
        self.replace(&path, owner, |link| Ok(rustix::fs::linkat(CWD, &on_host, CWD, link, AtFlags::empty())?))
    }

    /// Removes what lower layers put at `name`.
    pub fn white_out(&mut self, name: &Path) -> io::Result<()> {
        self.locate_existing(name).map_or(Ok(()), |path| self.remove_lower(vec![path]))
    }

    /// Removes what lower layers put into the folder `name`.
    pub fn make_opaque(&mut self, name: &Path) -> io::Result<()> {
        let folder = self.enter(name)?;
        let children = self.children(&folder)?.map(|child| Ok(child?.0)).collect::<io::Result<_>>()?;
        self.remove_lower(children)
    }

    /// Sets the times of folders, and writes the table of owners.
    pub fn finish(self, table: &Path) -> io::Result<()> {
        let mut pending = vec![PathBuf::new()];
        while let Some(folder) = pending.pop() {
            for child in self.children(&folder)? {
                let (path, is_folder) = child?;
                pending.extend(is_folder.then_some(path));
            }
            self.set_mtime(&folder, self.folder_mtimes.get(&key(&folder)).copied().unwrap_or_default())?;
        }
        let mut table = BufWriter::new(File::create_new(table)?);
        for (&key, record) in self.records.iter().filter(|(_, record)| record.owner != ROOT) {
            table.write_all(&owners::row(key, record.owner))?;
        }
        table.flush()
    }

    /// Resolves all of `name` but its last part, and creates the missing folders.
    fn locate(&mut self, name: &Path) -> io::Result<PathBuf> {
        match name.parent().zip(name.file_name()) {
            Some((parent, last)) => Ok(self.enter(parent)?.join(last)),
            None => Err(io::Error::other("the root must be a folder")),
        }
    }

    fn locate_existing(&self, name: &Path) -> Option<PathBuf> {
        Some(paths::resolve_existing(&self.root, name.parent()?).ok()?.join(name.file_name()?))
    }

    /// Resolves or creates a folder, and marks it as used by this layer.
    fn enter(&mut self, name: &Path) -> io::Result<PathBuf> {
        if let Some((_, resolved)) = self.last_parent.as_ref().filter(|(last, _)| last.as_os_str() == name) {
            return Ok(resolved.clone());
        }
        let root = self.root.clone();
        let resolved = paths::resolve(&root, name, |missing| {
            self.count(0)?;
            fs::create_dir(root.join(missing))?;
            self.describe_folder(missing, IMPLIED)
        })?;
        for folder in resolved.ancestors() {
            self.records.entry(key(folder)).and_modify(|record| record.layer = self.layer);
        }
        self.last_parent = Some((name.to_owned(), resolved.clone()));
        Ok(resolved)
    }

    /// Calls `create`, which must fail if its path exists, and again after removing what was there. An old file is
    /// never written to, because it may have other hard links.
    fn replace<T>(
        &mut self,
        path: &Path,
        owner: Owner,
        create: impl Fn(&Path) -> io::Result<T>,
    ) -> io::Result<T> {
        let on_host = self.root.join(path);
        self.records.insert(key(path), Record { owner, layer: self.layer });
        match create(&on_host) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                self.remove(path)?;
                create(&on_host)
            }
            result => result,
        }
    }

    fn describe_folder(&mut self, path: &Path, attributes: Attributes) -> io::Result<()> {
        let key = key(path);
        self.records.insert(key, Record { owner: attributes.owner, layer: self.layer });
        self.folder_mtimes.insert(key, attributes.mtime);
        fs::set_permissions(self.root.join(path), Permissions::from_mode(attributes.mode & 0o3777 | 0o700))
    }

    fn remove(&mut self, path: &Path) -> io::Result<()> {
        self.last_parent = None;
        let on_host = self.root.join(path);
        match fs::symlink_metadata(&on_host) {
            Ok(old) if old.is_dir() => fs::remove_dir_all(on_host),
            Ok(_) => fs::remove_file(on_host),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(()),
            Err(error) => Err(error),
        }
    }

    fn remove_lower(&mut self, mut pending: Vec<PathBuf>) -> io::Result<()> {
        while let Some(path) = pending.pop() {
            if self.records.get(&key(&path)).is_none_or(|record| record.layer != self.layer) {
                self.remove(&path)?;
            } else if fs::symlink_metadata(self.root.join(&path)).is_ok_and(|kept| kept.is_dir()) {
                for child in self.children(&path)? {
                    pending.push(child?.0);
                }
            }
        }
        Ok(())
    }

    /// The paths in a folder, and whether each is a folder itself.
    fn children(&self, folder: &Path) -> io::Result<impl Iterator<Item = io::Result<(PathBuf, bool)>>> {
        Ok(fs::read_dir(self.root.join(folder))?.map(move |child| {
            let child = child?;
            Ok((folder.join(child.file_name()), child.file_type()?.is_dir()))
        }))
    }

    fn set_mtime(&self, path: &Path, mtime: i64) -> io::Result<()> {
        Ok(rustix::fs::utimensat(CWD, self.root.join(path), &times(mtime), AtFlags::SYMLINK_NOFOLLOW)?)
    }
}

/// Readable by the user, and without set-user-id or set-group-id.
fn file_permissions(attributes: Attributes) -> Permissions {
    Permissions::from_mode(attributes.mode & 0o777 | 0o400)
}

fn times(seconds: i64) -> Timestamps {
    let time = Timespec { tv_sec: seconds, tv_nsec: 0 };
    Timestamps { last_access: time, last_modification: time }
}
