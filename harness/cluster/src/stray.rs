//! Finds the data that a node has written outside its faulty disk, where no power loss reaches it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::memory::Memory;
use crate::private_folders::{PRIVATE, is_covered, is_passing};

/// The file in a node's folder of the run that lists such folders. Their files are not kept if they are large or temporary.
const LIST: &str = "stray.txt";
const DEPTH_MAX: usize = 12;

/// The bytes of data in each folder below `top`, by relative path. Links are not followed, nor mounts if a `device` is given.
fn sizes(top: &Path, device: Option<u64>) -> BTreeMap<PathBuf, u64> {
    let mut sizes = BTreeMap::new();
    let mut waiting = Vec::from_iter((!top.is_symlink()).then(PathBuf::new));
    while let Some(folder) = waiting.pop() {
        for entry in fs::read_dir(top.join(&folder)).into_iter().flatten().flatten() {
            let (Ok(about), path) = (entry.metadata(), folder.join(entry.file_name())) else { continue };
            if device.is_some_and(|it| it != about.dev()) {
                continue;
            }
            if about.is_dir() && path.iter().count() < DEPTH_MAX {
                waiting.push(path);
            } else if about.is_file() && about.len() > 0 && may_be_data(&path) {
                *sizes.entry(folder.clone()).or_default() += size(&about);
            }
        }
    }
    sizes
}

/// The length of a file without most of its holes.
fn size(about: &fs::Metadata) -> u64 {
    about.len().min(about.blocks() * 512).max(1)
}

/// A folder with any name may hold data, such as the numbered segments of a write-ahead log in `log`.
fn may_be_data(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let is_segment = ["0", "wal", "journal", "commit"].iter().any(|start| name.starts_with(start));
    let is_text = file.starts_with("var/log") && name.contains("log") && !is_segment;
    !is_passing(Path::new(&*name)) && !is_of_runtime(file) && !is_text
}

/// The bytes in a node's data directory, without the files that its description lists as `logs`.
fn data_bytes(node: &Path) -> u64 {
    let links = fs::read_dir(node).into_iter().flatten().flatten().map(|it| it.path());
    let logs = links.filter(|it| it.is_symlink() && it.extension().is_some_and(|it| it == "log"));
    // In a simulation the links have the run's folder at another place.
    let own = Path::new(node.file_name().unwrap_or_default()).join("data");
    let logged = logs.filter_map(|link| {
        let file = link.read_link().ok()?;
        let below = file.strip_prefix(file.ancestors().find(|it| it.ends_with(&own))?).ok()?;
        Some(size(&node.join("data").join(below).symlink_metadata().ok()?))
    });
    sizes(&node.join("data"), None).into_values().sum::<u64>().saturating_sub(logged.sum())
}

/// Runtimes put their counters, unpacked libraries and compiled code into temporary folders.
fn is_of_runtime(file: &Path) -> bool {
    const STARTS: [&str; 7] =
        ["hsperfdata_", "node-compile-cache", "v8-compile-cache", "tsx-", "go-build", "sem.", "antithesis"];
    file.extension().is_some_and(|it| it == "so" || it == "jar")
        || STARTS.iter().any(|start| file.iter().any(|part| part.to_string_lossy().starts_with(start)))
}

/// A folder with a name such as `log` or `cache` counts only if it has more than the data directory.
fn lasting(layer: &Path, node: &Path) -> impl Iterator<Item = String> {
    let all = sizes(layer, None)
        .into_iter()
        .filter(|(folder, bytes)| !is_passing(&folder.join("file")) || *bytes > data_bytes(node));
    let all = all.map(|(folder, _)| Path::new("/").join(folder));
    all.filter(|it| !is_covered(it) && !it.starts_with("/var/tmp") && !it.starts_with("/dev"))
        .map(|it| it.display().to_string())
}

/// Many programs leave a little in `/tmp`, and much in shared memory. That counts only if the data directory has less.
fn has_data(folder: &Path, device: Option<u64>, node: &Path) -> bool {
    const LITTLE: u64 = 4096;
    let bytes: u64 = sizes(folder, device).into_values().sum();
    bytes > LITTLE && folder.ends_with("tmp") || bytes > 0 && bytes > data_bytes(node)
}

fn unreached(memory: Option<&Memory>) -> impl Iterator<Item = &'static str> {
    PRIVATE.into_iter().filter(move |folder| !memory.is_some_and(|it| it.empties(folder)))
}

/// Lists the folders with data in `layer`, which has what a node has written, before that is tidied up. `node` is its folder of the run.
pub fn record(layer: &Path, node: &Path, memory: Option<&Memory>) -> io::Result<()> {
    let temporary =
        unreached(memory).chain(["/var/tmp"]).filter(|it| has_data(&layer.join(&it[1..]), None, node));
    append(node, lasting(layer, node).chain(temporary.map(str::to_owned)))
}

/// The same for the file systems in memory below the `root` of a running node.
pub fn record_memory(root: &Path, node: &Path, memory: Option<&Memory>) -> io::Result<()> {
    let temporary = unreached(memory).filter(|it| {
        let folder = root.join(&it[1..]);
        folder.metadata().is_ok_and(|about| has_data(&folder, Some(about.dev()), node))
    });
    append(node, temporary.map(str::to_owned))
}

fn append(node: &Path, folders: impl Iterator<Item = String>) -> io::Result<()> {
    let (lines, list) = (String::from_iter(folders.map(|it| it + "\n")), node.join(LIST));
    // A program may have put a link there.
    match lines.is_empty() || list.symlink_metadata().is_ok_and(|it| !it.is_file() || it.nlink() > 1) {
        true => Ok(()),
        false => File::options().create(true).append(true).open(list)?.write_all(lines.as_bytes()),
    }
}

/// The folders with such data, for a node's folder of the run.
pub fn folders(node: &Path) -> BTreeSet<String> {
    let list = Some(node.join(LIST)).filter(|it| it.symlink_metadata().is_ok_and(|about| about.is_file()));
    let listed = list.and_then(|it| fs::read_to_string(it).ok()).unwrap_or_default();
    listed.lines().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_and_holes_hide_no_data() {
        for (stored, expected) in [(1, &["/srv", "/tmp", "/var/lib/app/log"][..]), (900, &["/srv"])] {
            let dir = tempfile::tempdir().unwrap();
            let (node, layer) = (dir.path(), dir.path().join("layer"));
            let outside = ["srv/a", "tmp/raft/log/1", "var/lib/app/log/1", "var/log/app.log", "run/app.pid"]
                .map(|it| (layer.join(it), 99));
            for (file, bytes) in
                outside.into_iter().chain([(node.join("data/out"), 900), (node.join("data/db"), stored)])
            {
                fs::create_dir_all(file.parent().unwrap()).unwrap();
                fs::write(&file, "x".repeat(bytes)).unwrap();
                File::open(file).unwrap().sync_all().unwrap();
            }
            File::create(node.join("data/sparse")).unwrap().set_len(1 << 20).unwrap();
            std::os::unix::fs::symlink(node.join("data/out"), node.join("out.log")).unwrap();
            record(&layer, node, None).unwrap();
            assert_eq!(Vec::from_iter(folders(node)), expected);
        }
    }
}
