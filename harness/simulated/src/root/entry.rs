//! What a host has at a path.

use std::fs::Metadata;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use squall_cluster::private_folders::PRIVATE;
use squall_kernel::files::inode_key;

use super::generated::Generated;
use crate::FOLDER;

/// A file on the machine.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub real: PathBuf,
    pub metadata: Metadata,
}

impl Stored {
    /// What is at a path, without following a link there.
    pub fn at(real: PathBuf) -> io::Result<Option<Stored>> {
        match real.symlink_metadata() {
            Ok(metadata) => Ok(Some(Stored { real, metadata })),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(e) => Err(e),
        }
    }

    /// What must be at a path.
    pub fn existing(real: PathBuf) -> io::Result<Stored> {
        Ok(Stored { metadata: real.symlink_metadata()?, real })
    }

    /// What identifies it in the simulated kernel.
    pub fn key(&self) -> u64 {
        key(&self.metadata)
    }
}

/// What identifies a file in the simulated kernel.
pub(crate) fn key(metadata: &Metadata) -> u64 {
    let born =
        metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default();
    let device = [libc::major(metadata.dev()), libc::minor(metadata.dev())];
    inode_key(device, metadata.ino(), [born.as_secs(), born.subsec_nanos().into()])
}

/// What a host has at a path. With no part set, nothing is there.
#[derive(Clone, Debug, Default)]
pub(super) struct Entry {
    /// The path as programs see it, without links. Empty for an open file that has no name.
    pub path: PathBuf,
    /// The file in the run's folder. It hides `base`, unless both are folders.
    pub own: Option<Stored>,
    /// The file in the base.
    pub base: Option<Stored>,
    pub generated: Option<Generated>,
    pub mounted: Option<Mounted>,
}

/// The mount of a container that an entry lies in.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mounted {
    pub number: usize,
    pub is_top: bool,
    pub read_only: bool,
}

impl Entry {
    pub fn exists(&self) -> bool {
        self.stored().is_some() || self.generated.is_some()
    }

    /// The file that programs see.
    pub fn stored(&self) -> Option<&Stored> {
        self.own.as_ref().or(self.base.as_ref())
    }

    pub fn is_folder(&self) -> bool {
        match &self.generated {
            Some(generated) => matches!(generated, Generated::Folder(_)),
            None => self.stored().is_some_and(|file| file.metadata.is_dir()),
        }
    }

    /// Where it leads, if it is a link.
    pub fn target(&self) -> io::Result<Option<PathBuf>> {
        match (&self.generated, self.stored()) {
            (Some(Generated::Link(target) | Generated::DescriptorLink(_, target)), _) => {
                Ok(Some(target.clone()))
            }
            (None, Some(file)) if file.metadata.is_symlink() => file.real.read_link().map(Some),
            _ => Ok(None),
        }
    }

    pub fn mount(&self) -> Mount {
        self.mounted.map_or_else(|| Mount::of(&self.path), |mounted| Mount::Container(mounted.number))
    }

    /// The minor number that `mountinfo` shows for its file system, or 0 on the disk. MariaDB, for one, does not flush files on the device of `/dev/shm`.
    pub fn virtual_device(&self) -> u8 {
        match self.mount() {
            Mount::Private(_) | Mount::Generated => super::generated::virtual_device(&self.path),
            _ => 0,
        }
    }

    pub fn is_read_only(&self) -> bool {
        self.mounted.is_some_and(|mounted| mounted.read_only)
    }

    /// Whether it is the top of a file system, which cannot be removed or renamed.
    pub fn is_mount_point(&self) -> bool {
        match self.mounted {
            Some(mounted) => mounted.is_top,
            None => self.path.parent().is_none_or(|parent| Mount::of(parent) != self.mount()),
        }
    }
}

/// The file systems of a host. As on `local`, files cannot be renamed or linked from one to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mount {
    Overlay,
    Private(&'static str),
    Generated,
    Run,
    /// A node's data directory.
    Data,
    /// A mount of a container, by its number.
    Container(usize),
}

impl Mount {
    pub fn of(path: &Path) -> Mount {
        let path = path.as_os_str().as_bytes();
        // Paths here are normalised, and comparing bytes is much faster than comparing components.
        let inside = |folder: &str| {
            path.strip_prefix(folder.as_bytes()).filter(|rest| matches!(rest, [] | [b'/', ..]))
        };
        if let Some(rest) = inside(FOLDER) {
            let mut names = rest.split(|byte| *byte == b'/').skip(1);
            let is_data = names.next() == Some(b"nodes") && names.nth(1) == Some(b"data");
            return if is_data { Mount::Data } else { Mount::Run };
        }
        match PRIVATE.into_iter().find(|folder| inside(folder).is_some()) {
            Some(folder) => Mount::Private(folder),
            None if inside(super::TARGET_FOLDER).or_else(|| inside(super::SYSTEMS_FOLDER)).is_some() => {
                Mount::Overlay
            }
            None if super::generated::TOP.iter().any(|folder| inside(folder).is_some()) => Mount::Generated,
            None => Mount::Overlay,
        }
    }
}

/// The inode number of a file of the base. It depends on nothing but the path, and is above those of the run's files.
pub(super) fn number_of(path: &Path) -> u64 {
    let hash = squall_hash::fnv(squall_hash::FNV_START, path.as_os_str().as_bytes());
    (hash ^ hash >> 46) & ((1 << 46) - 1) | 1 << 46
}
