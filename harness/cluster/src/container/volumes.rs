//! The contents of a container's volumes and folders in memory: at first, at each start, and after the run.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use super::{ContainerRoot, Mount, MountSource, Seed};
use crate::{NodeName, empty_folder, sdk};

/// The folder of a data directory that holds the copies of the user's files. They may be programs and settings, so faults
/// neither corrupt nor wipe them.
pub const COPIES: &str = ".mounted";
/// The most that is copied for a mount, because each run does it again.
const COPIED_BYTES_MAX: u64 = 256 << 20;
const COPIED_ENTRIES_MAX: usize = 10_000;

/// Whether a file or folder of this machine can be read completely, and is small enough to be copied for each run.
pub fn is_small(path: &Path) -> bool {
    let (mut open, mut bytes, mut entries) = (vec![path.to_owned()], 0, 0);
    while let Some(path) = open.pop() {
        let Ok(about) = path.symlink_metadata() else { return false };
        if about.is_dir() {
            let Ok(inside) = fs::read_dir(&path) else { return false };
            open.extend(inside.flatten().map(|entry| entry.path()));
        } else if about.is_file() && fs::File::open(&path).is_err() {
            return false;
        }
        (bytes, entries) = (bytes + about.len(), entries + 1);
        if bytes > COPIED_BYTES_MAX || entries + open.len() > COPIED_ENTRIES_MAX {
            return false;
        }
    }
    true
}

/// The volumes of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Volumes {
    /// The copies of the user's files, each with its original.
    copies: Vec<(PathBuf, PathBuf)>,
}

impl Volumes {
    /// Creates the volumes of these hosts in the folder of a run, which must be a path without links.
    pub fn create(run: &Path, hosts: &[NodeName]) -> io::Result<Volumes> {
        let mut volumes = Volumes::default();
        for host in hosts {
            let Some(root) = host.container.as_ref().map(|container| &container.root) else { continue };
            let data = run.join("nodes").join(&host.name).join("data");
            fs::create_dir_all(&data)?;
            for mount in &root.mounts {
                let Some(place) = mount.place(&data) else { continue };
                let is_known = volumes.copies.iter().any(|(copy, _)| *copy == place);
                match &mount.seed {
                    Seed::Machine(_) if is_known => continue,
                    Seed::Machine(original) => volumes.copies.push((place.clone(), original.clone())),
                    Seed::Image | Seed::Nothing => {}
                }
                root.seed(mount, &place).inspect_err(|_| volumes.tidy())?;
            }
        }
        Ok(volumes)
    }

    /// Removes the copies of the user's files that no node has changed. Runs are kept and passed on, and the files may
    /// be private.
    pub fn tidy(&self) {
        // A program may have replaced a folder on the way with a link.
        let is_in_place = |copy: &PathBuf| copy.canonicalize().is_ok_and(|real| real == *copy);
        for (copy, original) in self.copies.iter().filter(|(copy, _)| is_in_place(copy)) {
            remove_unchanged(copy, original);
        }
    }
}

fn remove_unchanged(copy: &Path, original: &Path) {
    let (Ok(ours), Ok(theirs)) = (copy.symlink_metadata(), original.symlink_metadata()) else { return };
    let has_same_bytes = || fs::read(copy).is_ok_and(|ours| fs::read(original).is_ok_and(|it| it == ours));
    if ours.is_dir() {
        for entry in fs::read_dir(copy).into_iter().flatten().flatten() {
            remove_unchanged(&entry.path(), &original.join(entry.file_name()));
        }
        // This fails if something has changed there.
        fs::remove_dir(copy).ok();
    } else if ours.is_symlink()
        || (ours.is_file() && theirs.is_file() && ours.len() == theirs.len() && has_same_bytes())
    {
        fs::remove_file(copy).ok();
    }
}

impl Mount {
    /// Where its volume is, for a node with this data directory.
    pub fn place(&self, data: &Path) -> Option<PathBuf> {
        match &self.source {
            MountSource::Volume(name) => Some(data.join(name)),
            MountSource::Shared { host, name } => {
                Some(data.parent()?.with_file_name(host).join("data").join(name))
            }
            MountSource::Machine(_) | MountSource::Empty | MountSource::Text(_) => None,
        }
    }
}

impl ContainerRoot {
    /// Creates a volume. As under Docker, the image fills it only if it is empty.
    fn seed(&self, mount: &Mount, place: &Path) -> io::Result<()> {
        let from = match &mount.seed {
            Seed::Image => self.in_image(&mount.at),
            Seed::Nothing => return fs::create_dir_all(place),
            Seed::Machine(file) if !file.is_dir() => {
                place.parent().map_or(Ok(()), fs::create_dir_all)?;
                return copy_file(file, place);
            }
            Seed::Machine(folder) => folder.clone(),
        };
        fs::create_dir_all(place)?;
        let is_folder = from.symlink_metadata().is_ok_and(|there| there.is_dir());
        if is_folder && fs::read_dir(place)?.next().is_none() { copy_folder(&from, place) } else { Ok(()) }
    }

    /// Puts the node's data directory into its first state, except for the copies of the user's files. The volumes' own
    /// folders stay, because they may be mounted. No program of the node may be running.
    pub fn reset_data(&self, data: &Path) -> io::Result<()> {
        let is_own = |mount: &&Mount| {
            matches!((&mount.source, &mount.seed), (MountSource::Volume(_), Seed::Image | Seed::Nothing))
        };
        let volumes: Vec<(PathBuf, &Mount)> =
            self.mounts.iter().filter(is_own).filter_map(|mount| Some((mount.place(data)?, mount))).collect();
        fs::create_dir_all(data)?;
        for entry in fs::read_dir(data)? {
            let entry = entry?;
            match (entry.file_type()?.is_dir(), volumes.iter().any(|(place, _)| *place == entry.path())) {
                (true, _) if entry.file_name() == COPIES => {}
                (true, true) => empty_folder(&entry.path())?,
                (true, false) => fs::remove_dir_all(entry.path())?,
                (false, _) => fs::remove_file(entry.path())?,
            }
        }
        volumes.iter().try_for_each(|(place, mount)| self.seed(mount, place))
    }

    /// Empties the folders in memory, as a container's start does. The node's root is at `root`, a path without links.
    /// Mounts stay, and so does `data`, which is where the node sees its data directory.
    pub fn empty_memory(&self, root: &Path, data: &Path) -> io::Result<()> {
        let real = |path: &Path| root.join(path.strip_prefix("/").unwrap_or(path));
        let points = self.mounts.iter().map(|mount| &*mount.at).chain(self.shown.iter().map(|path| &**path));
        let points: Vec<PathBuf> = points.chain([Path::new(sdk::FOLDER), data]).map(real).collect();
        let folders: Vec<PathBuf> = self.folders.iter().map(|folder| real(folder)).collect();
        let shm = Path::new("/dev/shm");
        let in_memory =
            self.mounts.iter().filter(|mount| mount.source == MountSource::Empty).map(|it| &*it.at);
        let shm = self.mounts.iter().all(|mount| mount.at != shm).then_some(shm);
        let is_in_place = |folder: &PathBuf| folder.canonicalize().is_ok_and(|it| it == *folder);
        let mut all = in_memory.chain(shm).map(real).filter(is_in_place);
        all.try_for_each(|folder| empty_around(&folder, &points, &folders))
    }
}

/// Removes everything in a folder except the mount `points`, the `folders`, and the ways to them.
fn empty_around(folder: &Path, points: &[PathBuf], folders: &[PathBuf]) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = entry.path();
        if points.contains(&path) {
            continue;
        } else if !entry.file_type()?.is_dir() {
            fs::remove_file(path)?;
        } else if points.iter().chain(folders).any(|kept| kept.starts_with(&path)) {
            empty_around(&path, points, folders)?;
        } else {
            fs::remove_dir_all(path)?;
        }
    }
    Ok(())
}

/// Copies the files, folders and links of `from` into the empty folder `to`.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::set_permissions(to, Permissions::from_mode(from.metadata()?.mode() & 0o1777 | 0o700))?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (kind, copy) = (entry.file_type()?, to.join(entry.file_name()));
        if kind.is_dir() && to.starts_with(entry.path()) {
            let text =
                format!("the store lies in the mounted folder {}; move it with `--store`", from.display());
            return Err(io::Error::other(text));
        } else if kind.is_dir() {
            fs::create_dir(&copy)?;
            copy_folder(&entry.path(), &copy)?;
        } else if kind.is_symlink() {
            symlink(entry.path().read_link()?, &copy)?;
        } else if kind.is_file() {
            copy_file(&entry.path(), &copy)?;
        }
    }
    Ok(())
}

fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let copied = fs::copy(from, to);
    copied.map_err(|e| io::Error::new(e.kind(), format!("copying {}: {e}", from.display())))?;
    // The copy belongs to this user, whose right to read the original may have been that of a group.
    fs::set_permissions(to, Permissions::from_mode(to.metadata()?.mode() & 0o777 | 0o400))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reset_restores_the_images_files_and_keeps_the_volumes_folder() {
        let dir = tempfile::tempdir().unwrap();
        let (image, data) = (dir.path().join("image"), dir.path().join("data"));
        fs::create_dir_all(image.join("var/db/sub")).unwrap();
        fs::write(image.join("var/db/sub/first"), "seed").unwrap();
        let mount = Mount::new("/var/db", MountSource::Volume("db".into()), false);
        let root = ContainerRoot { image, mounts: vec![mount], ..ContainerRoot::default() };
        root.reset_data(&data).unwrap();
        let open = fs::File::open(data.join("db")).unwrap();
        for path in ["db/sub/first", "db/later", "beside"] {
            fs::write(data.join(path), "changed").unwrap();
        }
        root.reset_data(&data).unwrap();
        assert_eq!(fs::read_to_string(data.join("db/sub/first")).unwrap(), "seed");
        assert!(!data.join("db/later").exists() && !data.join("beside").exists());
        assert_ne!(open.metadata().unwrap().nlink(), 0, "the mounted folder was removed");
    }
}
