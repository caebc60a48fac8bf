//! Finds the data that a node has written outside its faulty disk, where no power loss reaches it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::private_folders::{PRIVATE, is_passing};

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
            } else if about.is_file() && about.len() > 0 && !is_passing(&path) && !is_of_runtime(&path) {
                *sizes.entry(folder.clone()).or_default() += about.len();
            }
        }
    }
    sizes
}

/// Runtimes put their counters, unpacked libraries and compiled code into temporary folders.
fn is_of_runtime(file: &Path) -> bool {
    const STARTS: [&str; 7] =
        ["hsperfdata_", "node-compile-cache", "v8-compile-cache", "tsx-", "go-build", "sem.", "antithesis"];
    file.extension().is_some_and(|it| it == "so" || it == "jar")
        || STARTS.iter().any(|start| file.to_string_lossy().starts_with(start))
}

fn lasting(layer: &Path) -> impl Iterator<Item = String> {
    sizes(layer, None).into_keys().map(|folder| Path::new("/").join(folder).display().to_string())
}

/// Many programs leave something in a temporary folder, so one counts only if it has more than the data directory.
fn has_more_than_data(folder: &Path, device: Option<u64>, node: &Path) -> bool {
    let bytes: u64 = sizes(folder, device).into_values().sum();
    bytes > 0 && bytes > sizes(&node.join("data"), None).into_values().sum()
}

/// Lists the folders with data in `layer`, which has what a node has written, before that is tidied up. `node` is its folder of the run.
pub fn record(layer: &Path, node: &Path) -> io::Result<()> {
    let temporary = PRIVATE
        .into_iter()
        .chain(["/var/tmp"])
        .filter(|it| has_more_than_data(&layer.join(&it[1..]), None, node));
    append(node, lasting(layer).chain(temporary.map(str::to_owned)))
}

/// The same for the file systems in memory below the `root` of a running node.
pub fn record_memory(root: &Path, node: &Path) -> io::Result<()> {
    let temporary = PRIVATE.into_iter().filter(|it| {
        let folder = root.join(&it[1..]);
        folder.metadata().is_ok_and(|about| has_more_than_data(&folder, Some(about.dev()), node))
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
    listed.lines().map(str::to_owned).chain(lasting(&node.join("written"))).collect()
}
