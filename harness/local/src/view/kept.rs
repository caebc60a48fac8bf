//! What stays of a node's writes when its cluster is gone: the files that it wrote outside its data directory, in
//! `written` below its folder of the run, by the machine's paths.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::layers::{SCRATCH, WRITTEN};

/// The most data that is kept. A recursive chmod of /usr, for example, copies every file into the overlay.
const KEPT_MAX: u64 = 64 << 20;

/// Removes overlay internals and empty folders from the nodes' folders.
pub(crate) fn tidy_all(folders: &[PathBuf]) {
    for own in folders {
        if let Err(error) = tidy(own) {
            tracing::warn!("tidying up {}: {error}", own.display());
        }
    }
}

fn tidy(own: &Path) -> io::Result<()> {
    let written = own.join(WRITTEN);
    let too_much = prune(&written)? > KEPT_MAX;
    // A container writes into the layer above its image.
    let image = written.join("image");
    squall_cluster::internal::stray::record(if is_folder(&image) { &image } else { &written }, own, None)?;
    if too_much {
        tracing::warn!(
            "a node wrote more than {} MiB outside its data directory; these files are not kept: {}",
            KEPT_MAX >> 20,
            written.display()
        );
        remove(&written)?;
    }
    remove(&own.join(SCRATCH))
}

/// Removes whiteouts and empty folders. Returns the remaining size.
fn prune(folder: &Path) -> io::Result<u64> {
    if !is_folder(folder) {
        return Ok(0);
    }
    open_up(folder)?;
    let mut bytes = 0;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        if kind.is_dir() {
            bytes += prune(&entry.path())?;
        } else if kind.is_char_device() {
            fs::remove_file(entry.path())?;
        } else {
            bytes += entry.metadata()?.len();
        }
    }
    // Fails where something is left.
    fs::remove_dir(folder).ok();
    Ok(bytes)
}

/// Removes a folder, whatever rights its folders have.
fn remove(folder: &Path) -> io::Result<()> {
    if !is_folder(folder) {
        return Ok(());
    }
    open_up(folder)?;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        // The entry itself: a node may have made a link to anywhere.
        if entry.file_type()?.is_dir() { remove(&entry.path())? } else { fs::remove_file(entry.path())? }
    }
    fs::remove_dir(folder)
}

fn is_folder(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|there| there.is_dir())
}

/// Makes one of this user's folders accessible.
fn open_up(folder: &Path) -> io::Result<()> {
    let mode = fs::symlink_metadata(folder)?.permissions().mode();
    if mode & 0o700 == 0o700 {
        Ok(())
    } else {
        fs::set_permissions(folder, Permissions::from_mode(mode | 0o700))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_stay_and_the_rest_goes_and_links_are_not_followed() {
        let dir = tempfile::tempdir().unwrap();
        let (own, elsewhere) = (dir.path().join("n1"), dir.path().join("elsewhere"));
        let (logs, scratch) = (own.join("written/var/log"), own.join("scratch/1/work"));
        for folder in [&logs, &scratch, &own.join("written/usr/lib"), &elsewhere] {
            fs::create_dir_all(folder).unwrap();
        }
        fs::write(logs.join("server.log"), "said").unwrap();
        fs::write(elsewhere.join("file"), "machine's").unwrap();
        std::os::unix::fs::symlink(&elsewhere, scratch.join("link")).unwrap();
        std::os::unix::fs::symlink(&elsewhere, logs.join("link")).unwrap();
        fs::set_permissions(&scratch, Permissions::from_mode(0o000)).unwrap();
        tidy(&own).unwrap();
        assert_eq!(fs::read_to_string(logs.join("server.log")).unwrap(), "said");
        assert_eq!(fs::read_to_string(elsewhere.join("file")).unwrap(), "machine's");
        assert!(!own.join("written/usr").exists() && !own.join("scratch").exists());
        let large = fs::File::create(logs.join("large")).unwrap();
        large.set_len(KEPT_MAX).unwrap();
        tidy(&own).unwrap();
        assert!(!own.join("written").exists(), "too much is not kept");
        assert_eq!(fs::read_to_string(elsewhere.join("file")).unwrap(), "machine's");
        tidy(&own).unwrap();
    }
}
