//! The entries of folders, sorted by name so that the order does not depend on the file system.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ffi::{OsStr, OsString};
use std::fs::{self, FileType};
use std::io;
use std::ops::Bound::{Excluded, Unbounded};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_cluster::stored_runs::{is_campaign, store_of};

use super::entry::{Entry, Mount, number_of};
use super::generated::{Generated, TOP};
use super::{ROOTS, View, refuse};
use crate::disk::ASIDE;

/// The names in folders, by the path under which programs see each. Names of folders end with a slash. A folder that is
/// bound into a container has its host before the path: `db1:/app`.
pub type Listings = BTreeMap<String, BTreeSet<String>>;

/// A folder of the machine that a program has listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listing {
    /// Its path on the machine.
    pub path: String,
    /// As in [`Listings`].
    pub names: BTreeSet<String>,
}

impl Listing {
    fn of(real: &Path, entries: &BTreeMap<OsString, u8>) -> Listing {
        let written = |(name, kind): (&OsString, &u8)| {
            format!("{}{}", name.display(), if *kind == libc::DT_DIR { "/" } else { "" })
        };
        Listing { path: real.display().to_string(), names: entries.iter().map(written).collect() }
    }
}

/// The entries with these names. Those that are no longer among the `real` ones cannot be opened.
fn as_fixed(names: &BTreeSet<String>, real: &BTreeMap<OsString, u8>) -> BTreeMap<OsString, u8> {
    let entry = |name: &String| match name.strip_suffix('/') {
        Some(folder) => (folder.into(), libc::DT_DIR),
        None => {
            let kind = real.get(OsStr::new(name)).filter(|kind| **kind != libc::DT_DIR);
            (name.into(), kind.copied().unwrap_or(libc::DT_REG))
        }
    };
    // A stored plan can have any text here.
    let is_name = |(name, _): &(OsString, u8)| Path::new(name).file_name() == Some(name);
    names.iter().map(entry).filter(is_name).collect()
}

/// Positions in a folder: 0 is its start, 1 and 2 follow `.` and `..`, and each later one follows a name. So a position
/// stays valid while entries are added and removed.
#[derive(Clone, Debug, Default)]
pub(super) struct Positions {
    names: Vec<OsString>,
    known: HashMap<OsString, u64>,
}

impl Positions {
    const FIRST: u64 = 3;

    fn after(&mut self, name: &OsStr) -> u64 {
        *self.known.entry(name.to_owned()).or_insert_with(|| {
            self.names.push(name.to_owned());
            self.names.len() as u64 - 1 + Positions::FIRST
        })
    }

    fn name(&self, position: u64) -> Option<&OsString> {
        self.names.get(position.checked_sub(Positions::FIRST)? as usize)
    }
}

impl View<'_> {
    /// The names in a folder. Those that only the base has come with their type.
    pub fn names(&mut self, folder: &Entry) -> io::Result<BTreeMap<OsString, Option<u8>>> {
        let mut names = BTreeMap::new();
        if let Some(real) = self
            .machine
            .above_target(&folder.path)
            .filter(|_| folder.generated.is_some() && folder.path.starts_with("/squall/_"))
        {
            let real = real.to_owned();
            let real = self.walk(libc::AT_FDCWD, &real, true)?.entry;
            let names = self.names(&real)?.into_keys().chain(self.toward_target(&folder.path));
            return Ok(names.map(|name| (name, None)).collect());
        }
        if let Some(Generated::Folder(generated)) = &folder.generated {
            let names = generated.iter().map(OsString::from).chain(self.toward_target(&folder.path));
            return Ok(names.map(|name| (name, None)).collect());
        }
        // The machine's temporary files come and go, so they are never listed unless the target names them.
        let is_private_top = matches!(folder.mount(), Mount::Private(_)) && folder.is_mount_point();
        if let Some(base) = folder.base.as_ref().filter(|base| base.metadata.is_dir()) {
            let mut entries = BTreeMap::new();
            for entry in fs::read_dir(&base.real)? {
                let entry = entry?;
                entries.insert(entry.file_name(), type_of(entry.file_type()?));
            }
            if store_of(&self.machine.run) == Some(&base.real) {
                let is_link = |name: &OsString, kind: u8| kind == libc::DT_LNK && name == "latest";
                entries.retain(|name, kind| !is_link(name, *kind) && !is_campaign(&base.real.join(name)));
            }
            if let Some(key) = self.key(folder).filter(|_| !is_private_top) {
                let around = &mut self.machine.around;
                entries = around.fixed.get(&key).map(|fixed| as_fixed(fixed, &entries)).unwrap_or(entries);
                around.listed.entry(key).or_insert_with(|| Listing::of(&base.real, &entries));
            }
            for (name, kind) in entries {
                let path = folder.path.join(&name);
                if self.shows(&path)
                    && (!is_private_top || self.root.container.is_some() || self.machine.shows(&path))
                {
                    names.insert(name, Some(kind));
                }
            }
        }
        if let Some(own) = &folder.own {
            for entry in fs::read_dir(&own.real)? {
                names.insert(entry?.file_name(), None);
            }
        }
        if let Some(container) = &self.root.container {
            names.extend(container.mount_points(&folder.path).map(|name| (name.to_owned(), None)));
        }
        if folder.path.as_os_str() == "/" {
            names.extend(TOP.map(|path| (path[1..].into(), None)));
        }
        if folder.mount() == Mount::Run {
            names.retain(|name, _| name != ROOTS && name != ASIDE);
        }
        Ok(names)
    }

    /// What stands for a folder in [`Listings`]. None for a folder of an image, which never changes.
    fn key(&self, folder: &Entry) -> Option<String> {
        match (&self.root.container, folder.mounted) {
            (None, _) => Some(folder.path.display().to_string()),
            (Some(_), mounted) => mounted.map(|_| format!("{}:{}", self.root.name, folder.path.display())),
        }
    }

    /// Answers `getdents64` with the records after a position that fit into `room` bytes.
    pub fn list(&mut self, descriptor: i32, room: usize, mut position: u64) -> io::Result<()> {
        let walk = self.descriptor(descriptor)?;
        let folder = &walk.entry;
        if !folder.is_folder() {
            return refuse(libc::ENOTDIR);
        }
        if !folder.path.is_absolute() {
            return refuse(libc::ENOENT);
        }
        let names = self.names(folder)?;
        let after = self.machine.positions.name(position).map_or(Unbounded, |name| Excluded(name.clone()));
        let dots = [(".", folder), ("..", walk.above.last().unwrap_or(folder))];
        let dots = dots
            .into_iter()
            .skip(position.min(2) as usize)
            .map(|(name, entry)| (name.as_ref(), Some(entry), None));
        let rest = names.range((after, Unbounded)).map(|(name, kind)| (name.as_os_str(), None, *kind));
        let mut records = Vec::new();
        for (name, dot, kind) in dots.chain(rest) {
            let length = (name.len() + 20).next_multiple_of(8);
            if records.len() + length > room {
                if records.is_empty() {
                    return refuse(libc::EINVAL);
                }
                break;
            }
            let (number, kind) = match (dot, kind) {
                (Some(entry), _) => self.describe(entry),
                (_, Some(kind)) => (number_of(&folder.path.join(name)), kind),
                _ => self.child(folder, name).map(|entry| self.describe(&entry))?,
            };
            position = if dot.is_some() { name.len() as u64 } else { self.machine.positions.after(name) };
            let end = records.len() + length;
            records.extend([number, position].into_iter().flat_map(u64::to_le_bytes));
            records.extend((length as u16).to_le_bytes());
            records.push(kind);
            records.extend(name.as_bytes());
            records.resize(end, 0);
        }
        self.kernel.fs.request.value = position;
        self.reply_data(&records)
    }

    /// An entry's inode number and type.
    fn describe(&mut self, entry: &Entry) -> (u64, u8) {
        let kind = match (&entry.generated, entry.stored()) {
            (Some(Generated::Folder(_)), _) => libc::DT_DIR,
            (Some(Generated::Text(_)), _) => libc::DT_REG,
            (Some(_), _) => libc::DT_LNK,
            (None, Some(file)) => type_of(file.metadata.file_type()),
            (None, None) => libc::DT_UNKNOWN,
        };
        (self.inode(entry).map_or_else(|| number_of(&entry.path), |inode| inode.number), kind)
    }
}

fn type_of(kind: FileType) -> u8 {
    let kinds = [
        (kind.is_file(), libc::DT_REG),
        (kind.is_dir(), libc::DT_DIR),
        (kind.is_symlink(), libc::DT_LNK),
        (kind.is_fifo(), libc::DT_FIFO),
        (kind.is_socket(), libc::DT_SOCK),
        (kind.is_char_device(), libc::DT_CHR),
    ];
    kinds.into_iter().find(|(is, _)| *is).map_or(libc::DT_BLK, |(_, number)| number)
}
