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

/// Writes the library into a layer that lies above the node's files.
pub(crate) fn add_library(layer: &Path) -> io::Result<()> {
    if LIBRARY.is_empty() {
        return Ok(());
    }
    let path = layer.join(PATH.trim_start_matches('/'));
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, LIBRARY)
}
