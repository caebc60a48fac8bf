//! Compresses reports, and packs the folders of runs.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

/// The largest file of a place. Each passes through memory as a whole.
pub(crate) const PACKED_MAX: usize = 512 << 20;
const LEVEL: i32 = 3;

pub(crate) fn compress(bytes: &[u8]) -> io::Result<Vec<u8>> {
    zstd::encode_all(bytes, LEVEL)
}

pub(crate) fn expand(packed: &[u8]) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    zstd::Decoder::new(packed)?.take(PACKED_MAX as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Packs the folders and regular files below a folder. A link may lead to any file of this machine, so it stays behind.
pub(crate) fn pack(dir: &Path) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(zstd::Encoder::new(Vec::new(), LEVEL)?);
    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let (path, kind) = entry.and_then(|it| Ok((it.path(), it.file_type()?)))?;
            let name = path.strip_prefix(dir).unwrap_or(&path);
            if kind.is_dir() {
                // Its own mode might keep its files from being unpacked.
                let mut header = tar::Header::new_gnu();
                header.set_entry_type(tar::EntryType::Directory);
                header.set_mode(0o755);
                header.set_size(0);
                archive.append_data(&mut header, name, io::empty())?;
                folders.push(path);
            } else if kind.is_file() {
                archive.append_file(name, &mut File::open(&path)?)?;
            }
            if archive.get_ref().get_ref().len() > PACKED_MAX {
                return Err(io::Error::other(format!(
                    "it has more than {} MiB when packed",
                    PACKED_MAX >> 20
                )));
            }
        }
    }
    archive.into_inner()?.finish()
}

/// Unpacks folders and regular files, and none outside of `to`.
pub(crate) fn unpack(packed: &[u8], to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in tar::Archive::new(zstd::Decoder::new(packed)?).entries()? {
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        if kind.is_file() || kind.is_gnu_sparse() || kind.is_dir() {
            entry.unpack_in(to)?;
        }
    }
    Ok(())
}
