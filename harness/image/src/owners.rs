//! The owners that the layers give to files, which an ordinary user cannot put on the disk.
//!
//! The table has a row for each path that does not belong to 0:0: its key, user and group, big-endian, sorted by key.

use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use sha2::{Digest, Sha256};

/// A user id and a group id.
pub(crate) type Owner = (u32, u32);

pub(crate) const ROOT: Owner = (0, 0);

/// Stands for a resolved relative path. Paths themselves would take too much memory in a large image.
pub(crate) fn key(path: &Path) -> u64 {
    let hash = Sha256::digest(path.as_os_str().as_bytes());
    hash[..8].iter().fold(0, |key, &byte| key << 8 | u64::from(byte))
}

pub(crate) fn row(key: u64, (uid, gid): Owner) -> [u8; 16] {
    (u128::from(key) << 64 | u128::from(uid) << 32 | u128::from(gid)).to_be_bytes()
}

pub(crate) fn look_up(table: &[u8], path: &Path) -> Owner {
    let (rows, _) = table.as_chunks::<16>();
    let key = key(path).to_be_bytes();
    rows.binary_search_by(|row| row[..8].cmp(&key)).map_or(ROOT, |index| {
        let row = u128::from_be_bytes(rows[index]);
        ((row >> 32) as u32, row as u32)
    })
}
