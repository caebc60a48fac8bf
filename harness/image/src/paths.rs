//! Paths inside an image. No function here returns a path that leads out of the root.

use std::ffi::OsString;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

/// Linux's limit.
const MAX_SYMLINKS: usize = 40;

/// Makes the name of a tar entry relative and removes `.` and `..`. Returns `None` if it climbs above the root.
pub(crate) fn clean(name: &Path) -> Option<PathBuf> {
    let mut clean = PathBuf::new();
    for component in name.components() {
        match component {
            Component::Normal(part) => clean.push(part),
            Component::ParentDir if !clean.pop() => return None,
            _ => {}
        }
    }
    Some(clean)
}

/// Follows symbolic links as a process would whose root is `root`. The result is relative to `root` and has no link
/// in it. `missing` is called with each part that does not exist, and either creates a folder there or fails.
pub fn resolve(
    root: &Path,
    path: &Path,
    mut missing: impl FnMut(&Path) -> io::Result<()>,
) -> io::Result<PathBuf> {
    let mut resolved = PathBuf::new();
    let mut pending: Vec<OsString> = parts_reversed(path).collect();
    let mut links = 0;
    while let Some(part) = pending.pop() {
        if part == ".." {
            resolved.pop();
            continue;
        }
        resolved.push(part);
        let on_host = root.join(&resolved);
        match fs::symlink_metadata(&on_host) {
            Ok(metadata) if metadata.is_symlink() => {
                links += 1;
                if links > MAX_SYMLINKS {
                    return Err(rustix::io::Errno::LOOP.into());
                }
                let target = fs::read_link(&on_host)?;
                resolved.pop();
                if target.is_absolute() {
                    resolved.clear();
                }
                pending.extend(parts_reversed(&target));
            }
            Ok(metadata) if !metadata.is_dir() && !pending.is_empty() => {
                return Err(ErrorKind::NotADirectory.into());
            }
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => missing(&resolved)?,
            Err(error) => return Err(error),
        }
    }
    Ok(resolved)
}

/// Like [`resolve`], for a path that must exist.
pub(crate) fn resolve_existing(root: &Path, path: &Path) -> io::Result<PathBuf> {
    resolve(root, path, |_| Err(ErrorKind::NotFound.into()))
}

fn parts_reversed(path: &Path) -> impl Iterator<Item = OsString> {
    let parts = path.components().filter(|part| matches!(part, Component::Normal(_) | Component::ParentDir));
    parts.rev().map(|part| part.as_os_str().to_owned())
}
