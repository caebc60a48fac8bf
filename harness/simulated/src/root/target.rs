//! The folder of a described target. Programs get its path in their arguments, so they see it at a fixed place: a run
//! is then the same wherever the project is checked out.
//!
//! The folders above that place stand for those above the real one. Their entries are links to the real entries, so
//! `{dir}/../lib` works even for programs that remove `..` from the text of a path.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use squall_cluster::private_folders::PRIVATE;

use super::generated::Generated;
use super::{Machine, View};

/// Where simulated programs see the folder of a described target.
pub const TARGET_FOLDER: &str = "/squall/_/_/_/_target";
/// The link in the run's folder that names the real folder until the simulation begins.
const NAMED: &str = ".target";
/// The link to it among the hosts' layers, through which its programs are executed.
pub(super) const LINK: &str = "target";

/// Lets the next simulation in `dir` show a folder as [`TARGET_FOLDER`]. False for a folder of the system, which stays
/// where it is.
pub fn show_target_folder(dir: &Path, folder: &Path) -> io::Result<bool> {
    let folder = folder.canonicalize()?;
    let can_move = folder.iter().count() > 2 && !PRIVATE.iter().any(|private| folder == Path::new(private));
    if can_move {
        std::os::unix::fs::symlink(folder, dir.join(NAMED))?;
    }
    Ok(can_move)
}

/// Takes over the folder that [`show_target_folder`] has named, if any.
pub(super) fn take(run: &Path) -> io::Result<Option<PathBuf>> {
    let Ok(folder) = run.join(NAMED).read_link() else { return Ok(None) };
    fs::remove_file(run.join(NAMED))?;
    Ok(Some(folder))
}

/// Creates the link through which the folder's programs are executed.
pub(super) fn prepare(run: &Path, folder: Option<&Path>) -> io::Result<()> {
    folder.map_or(Ok(()), |folder| std::os::unix::fs::symlink(folder, run.join(super::ROOTS).join(LINK)))
}

impl Machine {
    /// The real folder that a folder above [`TARGET_FOLDER`] stands for.
    pub(super) fn above_target(&self, folder: &Path) -> Option<&Path> {
        let levels = Path::new(TARGET_FOLDER).strip_prefix(folder).ok()?.iter().count();
        Some(self.around.target.as_ref()?.ancestors().nth(levels).unwrap_or(Path::new("/")))
    }
}

impl View<'_> {
    /// The entry of a generated folder that leads to [`TARGET_FOLDER`]. pytest finds its files by listing each folder on the way.
    pub(super) fn toward_target(&self, folder: &Path) -> Option<OsString> {
        self.machine.above_target(folder)?;
        Some(Path::new(TARGET_FOLDER).strip_prefix(folder).ok()?.iter().next()?.to_owned())
    }

    /// A folder above [`TARGET_FOLDER`], or an entry of one.
    pub(super) fn near_target(&self, path: &Path) -> Option<Generated> {
        if self.machine.above_target(path).is_some() {
            return Some(Generated::Folder(Vec::new()));
        }
        let real = self.machine.above_target(path.parent()?)?.join(path.file_name()?);
        real.symlink_metadata().is_ok().then_some(Generated::Link(real))
    }
}
