//! What a killed squall leaves in a store: scratch folders, and runs whose secrets are not masked yet.
//!
//! Only its owner can enter such a folder, and it has a file that the process keeps locked. The next command that uses the store
//! finds the lock free, and removes the folder or masks it.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use super::remove::remove_tree;

/// The locked file of a scratch folder, and that of a run. The latter names the folder of the run's description.
const SCRATCH: &str = ".squall-scratch";
pub(crate) const UNMASKED: &str = ".squall-unmasked";
/// Of each campaign's executions only so many of the newest are searched, so that a large store delays no command.
const NEWEST: usize = 20;
const PRIVATE: u32 = 0o700;

/// Creates a locked file. It gets its text only then, so that no other process takes it for an abandoned one.
fn claim(path: &Path, text: &[u8]) -> io::Result<File> {
    let mut file = File::create(path)?;
    if file.lock().is_ok() {
        file.write_all(text)?;
    }
    Ok(file)
}

/// The lock and the text of a file that was claimed by a process that has ended.
fn abandoned(path: &Path) -> Option<(File, String)> {
    let file = File::options().read(true).write(true).open(path).ok()?;
    file.try_lock().ok()?;
    let text = io::read_to_string(&file).ok().filter(|text| !text.is_empty())?;
    Some((file, text))
}

/// A folder for runs that are not kept. It is removed with this.
#[derive(Debug)]
pub struct Scratch {
    path: PathBuf,
    _lock: File,
}

impl Scratch {
    /// Creates the folder `path`, which must not exist.
    pub fn create(path: PathBuf) -> io::Result<Scratch> {
        DirBuilder::new().mode(PRIVATE).create(&path)?;
        Ok(Scratch { _lock: claim(&path.join(SCRATCH), b"removed when no squall uses it\n")?, path })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // What stays is a leftover for the next command.
        remove_tree(&self.path).ok();
    }
}

/// Marks the folder of a run until its secrets are masked.
pub(crate) struct Unmasked {
    dir: PathBuf,
    _lock: File,
}

impl Unmasked {
    /// `project` is the folder of the run's description.
    pub fn mark(dir: &Path, project: &Path) -> io::Result<Unmasked> {
        fs::set_permissions(dir, Permissions::from_mode(PRIVATE))?;
        Ok(Unmasked {
            _lock: claim(&dir.join(UNMASKED), project.to_string_lossy().as_bytes())?,
            dir: dir.to_owned(),
        })
    }

    /// Says that the secrets are masked, and opens the folder to those who can read its campaign.
    pub fn clear(self) -> io::Result<()> {
        fs::remove_file(self.dir.join(UNMASKED))?;
        fs::set_permissions(&self.dir, self.dir.join("..").metadata()?.permissions())
    }
}

/// The folders in a folder, without links, by name.
fn folders(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut all =
        Vec::from_iter(entries.filter(|it| it.file_type().is_ok_and(|it| it.is_dir())).map(|it| it.path()));
    all.sort();
    all
}

/// Removes the abandoned scratch folders of a store, and masks the abandoned runs of the systems that this process has read.
pub fn clear_leftovers(store: &Path) {
    for executions in folders(store).iter().map(|campaign| folders(campaign)) {
        executions.iter().for_each(|folder| clear(folder));
        executions.iter().rev().take(NEWEST).for_each(|execution| clear_within(execution));
    }
}

/// The same for the folders of one execution, and the smallest runs within them.
fn clear_within(execution: &Path) {
    for folder in folders(execution) {
        clear(&folder);
        clear(&folder.join("smallest"));
    }
}

/// A leftover that cannot be cleared stays private, and must not stop the command.
pub(super) fn clear(dir: &Path) {
    if let Some(_lock) = abandoned(&dir.join(SCRATCH)) {
        remove_tree(dir).ok();
    } else if let Some((_lock, project)) = abandoned(&dir.join(UNMASKED))
        && let Some(mask) = squall_secrets::known::mask_of(Path::new(&project))
        && crate::run::scrub::folder(dir, &mask).is_ok()
    {
        // The folder stays private, because the run may have had other secrets than the system has now.
        fs::remove_file(dir.join(UNMASKED)).ok();
    }
}

#[cfg(test)]
mod tests {
    use squall_secrets::{Mask, Secret, known};

    use super::*;

    #[test]
    fn only_what_no_process_uses_is_removed_or_masked() {
        let store = tempfile::tempdir().unwrap();
        let path = |name: &str| store.path().join("campaign/time").join(name);
        for name in ["live", "killed", ".killed"] {
            fs::create_dir_all(path(name)).unwrap();
            fs::write(path(name).join("a.log"), "Quince-55").unwrap();
        }
        let _live =
            (Scratch::create(path(".live")).unwrap(), Unmasked::mark(&path("live"), store.path()).unwrap());
        fs::write(path(".killed").join(SCRATCH), "-").unwrap();
        fs::write(path("killed").join(UNMASKED), store.path().to_str().unwrap()).unwrap();
        known::remember(store.path(), &Mask::new(&[Secret::certain("", "Quince-55")], &[]));
        clear_leftovers(store.path());
        assert_eq!([".live", ".killed"].map(|name| path(name).exists()), [true, false]);
        assert_eq!(
            ["live", "killed"].map(|name| fs::read_to_string(path(name).join("a.log")).unwrap()),
            ["Quince-55", "*********"]
        );
    }
}
