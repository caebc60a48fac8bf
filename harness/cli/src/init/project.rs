//! The files of a user's project.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};

/// The most entries that are looked at, from the top down, and the largest file that is read.
const ENTRIES_MAX: usize = 20_000;
const BYTES_MAX: u64 = 1 << 20;
/// Folders with the code of others, or with what tools write.
const FOREIGN: [&str; 10] = [
    "node_modules",
    "vendor",
    "venv",
    "target",
    "build",
    "dist",
    "coverage",
    "store",
    "site-packages",
    super::workload::FOLDER,
];
/// The hidden folders that say how tests run.
const OF_CI: [&str; 2] = [".github", ".circleci"];

pub(super) struct Files {
    pub dir: PathBuf,
    /// Relative to `dir`, those at the top first.
    pub paths: Vec<String>,
}

pub(super) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Files {
    pub fn of(dir: &Path) -> Files {
        let (mut paths, mut folders, mut seen) = (Vec::new(), VecDeque::from([String::new()]), 0);
        while let Some(folder) = folders.pop_front().filter(|_| seen < ENTRIES_MAX) {
            let mut entries = Vec::from_iter(fs::read_dir(dir.join(&folder)).into_iter().flatten().flatten());
            entries.sort_by_key(fs::DirEntry::file_name);
            seen += entries.len();
            for entry in entries {
                let name = entry.file_name().to_string_lossy().into_owned();
                // Below the top, `store` is a common name of a package.
                let is_foreign = FOREIGN.contains(&&*name) && (name != "store" || folder.is_empty());
                match entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    true if is_foreign || name.starts_with('.') && !OF_CI.contains(&&*name) => {}
                    true => folders.push_back(format!("{folder}{name}/")),
                    false => paths.push(format!("{folder}{name}")),
                }
            }
        }
        Files { dir: dir.to_owned(), paths }
    }

    pub fn has(&self, path: &str) -> bool {
        self.dir.join(path).is_file()
    }

    /// Whether any file's name fits.
    pub fn any(&self, fits: impl Fn(&str) -> bool) -> bool {
        self.paths.iter().any(|path| fits(file_name(path)))
    }

    /// Empty if it is missing, too large, or no regular file.
    pub fn text(&self, path: &str) -> String {
        let path = self.dir.join(path);
        let is_readable = path.metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX);
        let bytes = is_readable.then(|| fs::read(path).ok()).flatten().unwrap_or_default();
        String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned()
    }
}
