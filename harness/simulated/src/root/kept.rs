//! What stays of a host's own layer after the run: as on `local`, the files that it wrote outside its data directory
//! and private folders, in `nodes/NAME/written`.

use std::fs;
use std::io;
use std::path::Path;

use squall_cluster::internal::{Memory, stray};
use squall_cluster::private_folders::PRIVATE;

use super::below;
use super::generated::TOP;

/// The files that squall writes into `/etc`.
pub(super) const NAMES: [&str; 3] = ["hosts", "hostname", "resolv.conf"];
/// A larger layer is not kept. A recursive `chmod` of `/usr`, for example, copies every file.
const KEPT_MAX: u64 = 64 << 20;

/// Moves what is worth keeping of the layer `own` into the host's folder of the run.
pub(super) fn keep(own: &Path, folder: &Path, memory: Option<&Memory>) -> io::Result<()> {
    let remove_own = |path: &str| remove(&below(own, Path::new(path)));
    TOP.into_iter().filter(|top| PRIVATE.iter().all(|it| !it.starts_with(top))).try_for_each(remove_own)?;
    if is_folder(&own.join("etc")) {
        NAMES.iter().try_for_each(|name| remove(&own.join("etc").join(name)))?;
    }
    // Programs can write in the run's folder, so they may have made a link of the host's.
    let is_in_place = folder.canonicalize().is_ok_and(|real| real == folder);
    if is_in_place {
        stray::record(own, folder, memory)?;
    }
    TOP.into_iter().chain(PRIVATE).try_for_each(remove_own)?;
    if prune(own)? <= KEPT_MAX && own.exists() && is_in_place {
        fs::rename(own, folder.join("written"))?;
    }
    Ok(())
}

/// Removes empty folders. Returns the size of the files.
fn prune(folder: &Path) -> io::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        bytes += if entry.file_type()?.is_dir() { prune(&entry.path())? } else { entry.metadata()?.len() };
    }
    // This fails if the folder is not empty.
    let _ = fs::remove_dir(folder);
    Ok(bytes)
}

fn is_folder(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|metadata| metadata.is_dir())
}

/// Removes whatever is at a path, without following links.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match if is_folder(path) { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
