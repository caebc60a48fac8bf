//! Finds the data that a node has written outside its faulty disk, where no power loss reaches it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use crate::private_folders::{PRIVATE, is_passing};

/// The file in a node's folder of the run that lists such folders. Their files are not kept if they are large or temporary.
const LIST: &str = "stray.txt";
const DEPTH_MAX: usize = 12;

/// The bytes of data in each folder below `top`, by relative path. Links are not followed.
fn sizes(top: &Path) -> BTreeMap<PathBuf, u64> {
    let mut sizes = BTreeMap::new();
    let mut waiting = Vec::from_iter((!top.is_symlink()).then(PathBuf::new));
    while let Some(folder) = waiting.pop() {
        for entry in fs::read_dir(top.join(&folder)).into_iter().flatten().flatten() {
            let (Ok(about), path) = (entry.metadata(), folder.join(entry.file_name())) else { continue };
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
    sizes(layer).into_keys().map(|folder| Path::new("/").join(folder).display().to_string())
}

/// Lists the folders with data in `layer`, which has what a node has written, before that is tidied up. `node` is its folder of the run.
/// Many programs leave something in a temporary folder, so one counts only if it has more than the data directory.
pub fn record(layer: &Path, node: &Path) -> io::Result<()> {
    let total = |folder: PathBuf| sizes(&folder).into_values().sum::<u64>();
    let temporary = PRIVATE.into_iter().chain(["/var/tmp"]).filter(|folder| {
        let bytes = total(layer.join(folder.trim_start_matches('/')));
        bytes > 0 && bytes > total(node.join("data"))
    });
    let lines = String::from_iter(lasting(layer).chain(temporary.map(str::to_owned)).map(|it| it + "\n"));
    match lines.is_empty() || node.join(LIST).symlink_metadata().is_ok() {
        true => Ok(()),
        false => File::create_new(node.join(LIST))?.write_all(lines.as_bytes()),
    }
}

/// The folders with such data, for a node's folder of the run.
pub fn folders(node: &Path) -> BTreeSet<String> {
    let list = Some(node.join(LIST)).filter(|it| it.symlink_metadata().is_ok_and(|about| about.is_file()));
    let listed = list.and_then(|it| fs::read_to_string(it).ok()).unwrap_or_default();
    listed.lines().map(str::to_owned).chain(lasting(&node.join("written"))).collect()
}
