//! A node's `/run` and `/dev/shm`, which a power loss empties.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// `/tmp` is not among them, because many machines have it on a disk.
const FOLDERS: [&str; 2] = ["run", "dev/shm"];
/// The most bytes of installed files that are remembered.
const BYTES_MAX: u64 = 64 << 20;

/// What a node's set-up has left in these folders. It stays, because a real machine would create it again when it boots.
#[derive(Clone, Debug)]
pub struct Memory {
    /// By their paths relative to the node's root, with the contents of files.
    installed: BTreeMap<PathBuf, Option<Arc<[u8]>>>,
    /// The folders with files that were too large for that, and so keep their changes.
    with_files: BTreeSet<&'static str>,
}

/// The entries below a folder, each after its own entries. Links are not followed, and mounts of the machine's files are left out.
fn entries(root: &Path, top: &str) -> io::Result<Vec<(PathBuf, Metadata)>> {
    let is_folder = |path: &Path| root.join(path).symlink_metadata().is_ok_and(|about| about.is_dir());
    if !Path::new(top).ancestors().filter(|it| it.iter().count() > 0).all(is_folder) {
        return Ok(Vec::new());
    }
    let device = root.join(top).metadata()?.dev();
    let (mut found, mut waiting) = (Vec::new(), vec![PathBuf::from(top)]);
    while let Some(folder) = waiting.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let path = folder.join(entry.file_name());
            let Some(about) = entry.metadata().ok().filter(|it| it.dev() == device) else { continue };
            // The Antithesis SDKs report to squall through that folder.
            if Path::new("/").join(&path) != Path::new(crate::sdk::FOLDER) {
                waiting.extend(about.is_dir().then(|| path.clone()));
                found.push((path, about));
            }
        }
    }
    found.reverse();
    Ok(found)
}

impl Memory {
    /// For the node with this root folder, before its first program starts.
    pub fn installed(root: &Path) -> io::Result<Memory> {
        let mut memory = Memory { installed: BTreeMap::new(), with_files: BTreeSet::new() };
        let mut left = BYTES_MAX;
        for top in FOLDERS {
            for (path, about) in entries(root, top)? {
                let fits = about.is_file() && about.len() <= left;
                let contents = fits.then(|| fs::read(root.join(&path)).ok()).flatten();
                left -= if fits { about.len() } else { 0 };
                memory.with_files.extend((about.is_file() && contents.is_none()).then_some(top));
                memory.installed.insert(path, contents.map(Arc::from));
            }
        }
        Ok(memory)
    }

    /// Removes all that has come since, and restores the installed files that remain. The node's programs must be down.
    pub fn lose(&self, root: &Path) -> io::Result<()> {
        for top in FOLDERS {
            for (path, about) in entries(root, top)? {
                let real = root.join(&path);
                let undone = match self.installed.get(&path) {
                    None if about.is_dir() => fs::remove_dir(real),
                    None => fs::remove_file(real),
                    Some(Some(first))
                        if about.is_file() && !fs::read(&real).is_ok_and(|now| now == **first) =>
                    {
                        fs::write(real, first)
                    }
                    Some(_) => Ok(()),
                };
                // A probe may be at work there.
                let is_raced = |e: &io::Error| {
                    matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::DirectoryNotEmpty)
                };
                undone.or_else(|e| if is_raced(&e) { Ok(()) } else { Err(e) })?;
            }
        }
        Ok(())
    }

    /// Whether a power loss leaves no data of a program in this folder, such as `/run`.
    pub(crate) fn empties(&self, folder: &str) -> bool {
        let folder = folder.trim_start_matches('/');
        FOLDERS.contains(&folder) && !self.with_files.contains(folder)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_programs_have_put_there_is_lost() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        let make = |file: &str| {
            fs::create_dir_all(root.join(file).parent().unwrap()).unwrap();
            fs::write(root.join(file), "x").unwrap();
        };
        make("run/app/key");
        make("dev/shm/large");
        fs::File::create(root.join("dev/shm/large")).unwrap().set_len(BYTES_MAX + 1).unwrap();
        let memory = Memory::installed(root).unwrap();
        let (lost, kept) =
            (["run/app/pid", "run/lock/a/b", "dev/shm/a"], ["tmp/a", "run/antithesis/sdk.jsonl"]);
        lost.into_iter().chain(kept).for_each(make);
        std::os::unix::fs::symlink(root.join("tmp"), root.join("run/link")).unwrap();
        fs::write(root.join("run/app/key"), "changed").unwrap();
        memory.lose(root).unwrap();
        assert_eq!(fs::read_to_string(root.join("run/app/key")).unwrap(), "x");
        let exists = |path: &str| root.join(path).exists();
        assert!(kept.into_iter().chain(["run/app/key"]).all(exists));
        assert!(!lost.into_iter().chain(["run/lock", "run/link"]).any(exists));
        assert_eq!(["/run", "/dev/shm", "/tmp"].map(|it| memory.empties(it)), [true, false, false]);
    }
}
