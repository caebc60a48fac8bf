//! What a node offers to the Antithesis SDKs: a folder for their output, and the library that they load.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use squall_cluster::sdk::FOLDER;
use squall_voidstar::{LIBRARY, PATH};

/// Creates the folder inside a node, for all its users, and opens it.
pub(crate) fn open_folder() -> io::Result<OwnedFd> {
    fs::create_dir_all(FOLDER)?;
    fs::set_permissions(FOLDER, Permissions::from_mode(0o777))?;
    Ok(File::open(FOLDER)?.into())
}

/// Writes the library into `layer`, which lies above `base` in the node's overlay.
pub(crate) fn add_library(layer: &Path, base: &Path) -> io::Result<()> {
    let path = Path::new(PATH.trim_start_matches('/'));
    // A folder in the layer would hide a link in the base, and with it all other libraries.
    let has_link = path.ancestors().skip(1).any(|folder| base.join(folder).is_symlink());
    if LIBRARY.is_empty() || has_link {
        return Ok(());
    }
    layer.join(path).parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(layer.join(path), LIBRARY)
}
