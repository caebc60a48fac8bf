//! What a power loss has changed in a data folder, file by file.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Instant;

use serde::{Deserialize, Serialize};
use squall_cluster::{Discarded, Undo};

/// How many files of one power loss are listed.
const LISTED: usize = 64;

/// One power loss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// Nanoseconds since the start of the simulation.
    pub at: u64,
    /// The node's index.
    pub node: usize,
    /// The files that it has changed, by name.
    pub files: Vec<FileLoss>,
}

/// What has become of a name in the data folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLoss {
    /// The path in the data folder.
    pub name: String,
    /// The size before the power loss; `None` if the name did not exist.
    pub before: Option<u64>,
    /// The size afterwards, likewise.
    pub after: Option<u64>,
    /// Whether the name now leads to another file, because a rename or a removal was undone.
    pub is_replaced: bool,
    /// The written bytes that were discarded.
    pub bytes: u64,
    /// The first offset that was changed and not flushed, and the end of the last such change.
    pub span: Option<(u64, u64)>,
    /// Whether a part of the unflushed writes survived.
    pub is_torn: bool,
    /// For at least so many nanoseconds the file has had changes that were not flushed.
    #[serde(default)]
    pub age: u64,
    /// Whether a truncation to the middle of a page was among the changes.
    #[serde(default)]
    pub is_cut_within_page: bool,
}

impl FileLoss {
    /// What is known before the power fails.
    pub(super) fn unflushed(undo: &Undo, now: Instant) -> FileLoss {
        let ranges = undo.ranges();
        FileLoss {
            span: ranges.first().zip(ranges.last()).map(|(first, last)| (first.0, last.0 + last.1)),
            age: now.duration_since(undo.since().unwrap_or(now)).as_nanos() as u64,
            is_cut_within_page: undo.has_cut_within_page(),
            ..FileLoss::default()
        }
    }
}

type Id = (u64, u64);

/// A data folder before a power loss, and what is discarded of each file.
pub(super) struct Before {
    files: BTreeMap<String, (Id, u64)>,
    discarded: BTreeMap<Id, FileLoss>,
}

impl Before {
    pub fn of(root: &Path) -> Before {
        Before { files: list(root), discarded: BTreeMap::new() }
    }

    /// A file has lost some of its `unflushed` changes.
    pub fn add(&mut self, id: Id, lost: &Discarded, unflushed: FileLoss) {
        if lost.writes > 0 {
            let is_torn = lost.survived + lost.torn_writes > 0;
            self.discarded.insert(id, FileLoss { bytes: lost.bytes, is_torn, ..unflushed });
        }
    }

    /// Compares with the folder as it is now.
    pub fn changes(self, root: &Path) -> Vec<FileLoss> {
        let now = list(root);
        let names = self.files.keys().chain(now.keys().filter(|name| !self.files.contains_key(*name)));
        let change = |name: &String| {
            let (old, new) = (self.files.get(name), now.get(name));
            let is_same = old.map(|old| old.0) == new.map(|new| new.0);
            let discarded = old.filter(|_| is_same).and_then(|(id, _)| self.discarded.get(id));
            (!is_same || discarded.is_some()).then(|| FileLoss {
                name: name.clone(),
                before: old.map(|old| old.1),
                after: new.map(|new| new.1),
                is_replaced: !is_same && old.is_some() && new.is_some(),
                ..discarded.cloned().unwrap_or_default()
            })
        };
        names.filter_map(change).take(LISTED).collect()
    }
}

/// The regular files below `root`, each with its identity and size.
fn list(root: &Path) -> BTreeMap<String, (Id, u64)> {
    let (mut files, mut folders) = (BTreeMap::new(), vec![root.to_owned()]);
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            let (path, Ok(about)) = (entry.path(), entry.metadata()) else { continue };
            if about.is_dir() {
                folders.push(path);
            } else if let Some(name) = path.strip_prefix(root).ok().filter(|_| about.is_file()) {
                files.insert(name.display().to_string(), ((about.dev(), about.ino()), about.len()));
            }
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_truncation_to_the_middle_of_a_page_is_marked() {
        for (size, is_marked) in [(100, true), (4096, false), (9000, false)] {
            let (file, now) = (std::sync::Arc::new(tempfile::tempfile().unwrap()), Instant::now());
            file.set_len(8192).unwrap();
            let mut undo = Undo::default();
            undo.record_write(&file, 10, 10, now).unwrap();
            undo.record_resize(&file, size, now).unwrap();
            assert_eq!(FileLoss::unflushed(&undo, now).is_cut_within_page, is_marked, "{size}");
        }
    }

    #[test]
    fn each_kind_of_change_is_told_apart() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        for name in ["cut", "gone", "kept", "replaced"] {
            std::fs::write(path(name), "12345678").unwrap();
        }
        let mut before = Before::of(dir.path());
        let lost = Discarded { bytes: 5, writes: 2, ..Discarded::default() };
        before.add(before.files["cut"].0, &lost, FileLoss { span: Some((3, 8)), ..FileLoss::default() });
        std::fs::write(path("cut"), "123").unwrap();
        std::fs::rename(path("gone"), path("replaced")).unwrap();
        let seen: Vec<_> = before
            .changes(dir.path())
            .into_iter()
            .map(|it| (it.name, it.after, it.is_replaced, it.bytes, it.span))
            .collect();
        let expected = [
            ("cut".to_owned(), Some(3), false, 5, Some((3, 8))),
            ("gone".to_owned(), None, false, 0, None),
            ("replaced".to_owned(), Some(8), true, 0, None),
        ];
        assert_eq!(seen, expected);
    }
}
