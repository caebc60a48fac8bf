//! Finds the hunts and the places of workers that `--from` and `--merge` name.

use std::fs;
use std::path::{Path, PathBuf};

use squall_campaign::{Refused, home};
use squall_share::Place;

use super::record::{MANIFEST, REPORT};

/// How deep below a given path hunts are looked for. This reaches `artifacts/NAME/store/hunt/TIME`.
const DEPTH: usize = 4;

/// What is at or below some paths.
#[derive(Debug, Default)]
pub(super) struct Sources {
    /// The folders of hunts, oldest first.
    pub hunts: Vec<PathBuf>,
    pub places: Vec<PathBuf>,
}

impl Sources {
    /// Those of `--from`. Each path must exist, but may be empty, as on the first night.
    pub fn to_continue(paths: &[PathBuf]) -> Result<Sources, Refused> {
        let mut all = Sources::default();
        paths.iter().try_for_each(|path| all.add(&home::expand(path), "--from").map(drop))?;
        Ok(all.sorted())
    }

    /// Those of `--merge`. A path without any is a place whose workers have yet to begin if the merge `waits`, and else refused.
    pub fn to_merge(paths: &[PathBuf], waits: bool) -> Result<Sources, Refused> {
        let mut all = Sources::default();
        for path in paths.iter().map(|path| home::expand(path)) {
            match all.add(&path, "--merge") {
                Ok(1..) => {}
                _ if waits => all.places.push(path),
                Ok(0) => return Err(Refused(format!("--merge: {} holds no hunt", path.display()))),
                Err(refused) => return Err(refused),
            }
        }
        Ok(all.sorted())
    }

    /// Returns how many the path has.
    fn add(&mut self, path: &Path, flag: &str) -> Result<usize, Refused> {
        let before = self.hunts.len() + self.places.len();
        if Place::is_remote(path) {
            self.places.push(path.to_owned());
        } else {
            fs::read_dir(path).map_err(|e| {
                Refused(format!(
                    "{flag}: {} cannot be read: {e}; name a store or a hunt's folder",
                    path.display()
                ))
            })?;
            self.walk(path, DEPTH);
        }
        Ok(self.hunts.len() + self.places.len() - before)
    }

    fn walk(&mut self, dir: &Path, depth: usize) {
        if dir.join(MANIFEST).is_file() || dir.join(REPORT).is_file() && dir.join("corpus.json").is_file() {
            return self.hunts.extend(dir.canonicalize());
        }
        // A store can also be a place.
        if Place::has_workers(dir) {
            self.places.push(dir.to_owned());
        }
        if depth > 0 {
            let entries = fs::read_dir(dir).into_iter().flatten().flatten();
            // A copy of a store may have a folder in place of the link `latest`.
            let entries = entries.filter(|entry| entry.file_name() != "latest");
            let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
            folders.for_each(|entry| self.walk(&entry.path(), depth - 1));
        }
    }

    fn sorted(mut self) -> Sources {
        self.hunts.sort_by(|a, b| (a.file_name(), a).cmp(&(b.file_name(), b)));
        self.hunts.dedup();
        self.places.sort();
        self.places.dedup();
        self
    }
}
