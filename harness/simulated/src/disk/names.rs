//! Changes of names that are not durable yet, in their order, and how to undo them.
//!
//! As in ext4 and XFS they become durable in order: whatever makes one durable makes all before it durable. They are undone
//! backwards, so each path means at its turn what it meant when the change was made.

use std::collections::VecDeque;
use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Instant;

use squall_cluster::{Discarded, exchange};

/// A change of a folder. What went is kept aside until that is durable.
#[derive(Clone, Debug)]
pub(super) enum Change {
    Appeared(PathBuf),
    Linked { from: PathBuf, to: PathBuf },
    Removed { path: PathBuf, aside: PathBuf },
    Renamed { from: PathBuf, to: PathBuf, replaced: Option<PathBuf> },
    Exchanged { one: PathBuf, other: PathBuf },
}

impl Change {
    fn undo(&self) -> io::Result<()> {
        match self {
            // The call that was to make it may have failed.
            Change::Appeared(path) | Change::Linked { to: path, .. } => remove_any(path),
            Change::Removed { path, aside } => std::fs::rename(aside, path),
            Change::Renamed { from, to, replaced } => {
                std::fs::rename(to, from)?;
                replaced.as_ref().map_or(Ok(()), |aside| std::fs::rename(aside, to))
            }
            Change::Exchanged { one, other } => exchange(one, other),
        }
    }

    fn aside(&self) -> Option<&PathBuf> {
        match self {
            Change::Removed { aside, .. } => Some(aside),
            Change::Renamed { replaced, .. } => replaced.as_ref(),
            Change::Appeared(_) | Change::Linked { .. } | Change::Exchanged { .. } => None,
        }
    }

    /// The names that it has given or taken.
    fn entries(&self) -> [Option<&PathBuf>; 2] {
        match self {
            Change::Appeared(path) | Change::Linked { to: path, .. } | Change::Removed { path, .. } => {
                [Some(path), None]
            }
            Change::Renamed { from: one, to: other, .. } | Change::Exchanged { one, other } => {
                [Some(one), Some(other)]
            }
        }
    }

    /// Where each thing that it has moved or linked is after it, and where that was before.
    fn moves(&self) -> impl Iterator<Item = (&PathBuf, &PathBuf)> {
        let moves = match self {
            Change::Appeared(_) => [None, None],
            Change::Linked { from, to } => [Some((to, from)), Some((from, from))],
            Change::Removed { path, aside } => [Some((aside, path)), None],
            Change::Renamed { from, to, replaced } => {
                [Some((to, from)), replaced.as_ref().map(|aside| (aside, to))]
            }
            Change::Exchanged { one, other } => [Some((one, other)), Some((other, one))],
        };
        moves.into_iter().flatten()
    }
}

/// The changes that are not durable, the oldest first.
#[derive(Clone, Debug)]
pub(super) struct Names {
    changes: VecDeque<(Instant, Change)>,
    /// How many have become durable.
    durable: u64,
    /// Where removed files are kept.
    aside: PathBuf,
    kept_aside: u64,
}

impl Names {
    pub fn new(aside: PathBuf) -> io::Result<Names> {
        std::fs::create_dir_all(&aside)?;
        Ok(Names { changes: VecDeque::new(), durable: 0, aside, kept_aside: 0 })
    }

    pub fn push(&mut self, change: Change, now: Instant) {
        self.changes.push_back((now, change));
    }

    /// Takes what has this name out of sight: where it is kept.
    pub fn put_aside(&mut self, path: &Path) -> io::Result<PathBuf> {
        self.kept_aside += 1;
        let aside = self.aside.join(self.kept_aside.to_string());
        std::fs::rename(path, &aside)?;
        Ok(aside)
    }

    /// Whether the file or folder at `path` has changed after the first `since` changes. With `data_only`,
    /// only its creation counts. Paths are followed back, because a snapshot does not keep the numbers of inodes.
    pub fn concern(&self, path: &Path, about: &Metadata, since: u64, data_only: bool) -> bool {
        let has_others =
            about.is_file() && (about.nlink() > 1 || self.is_aside(path) || !is_name_of(path, about));
        let is_other_name = |name: &Path| has_others && is_name_of(name, about);
        let mut then = path.to_owned();
        self.changes.iter().skip(since.saturating_sub(self.durable) as usize).rev().any(|(_, change)| {
            let is_it = |name: &PathBuf| *name == then || is_other_name(name);
            let concerns = matches!(change, Change::Appeared(new) if is_it(new))
                || change.entries().into_iter().flatten().any(|name| name.parent() == Some(&then))
                || !data_only && change.moves().any(|(after, _)| is_it(after));
            let moved = change.moves().find_map(|(after, before)| {
                Some(before.iter().chain(then.strip_prefix(after).ok()?).collect::<PathBuf>())
            });
            moved.into_iter().for_each(|before| then = before);
            concerns
        })
    }

    /// Whether this is where a removed file is or was kept.
    pub fn is_aside(&self, path: &Path) -> bool {
        path.starts_with(&self.aside)
    }

    /// How many links of the file that is or was at a path are kept aside.
    pub fn links_aside(&self, path: &Path, about: &Metadata) -> u64 {
        // The usual case needs no search.
        if (about.is_dir() || about.nlink() == 1) && is_name_of(path, about) {
            return self.is_aside(path).into();
        }
        self.changes
            .iter()
            .filter_map(|(_, change)| change.aside())
            .filter(|name| is_name_of(name, about))
            .count() as u64
    }

    /// The name that a file had which is kept aside at this path.
    pub fn former(&self, aside: &Path) -> Option<&PathBuf> {
        let mut moves = self.changes.iter().rev().flat_map(|(_, change)| change.moves());
        moves.find(|(after, _)| *after == aside).map(|(_, before)| before)
    }

    /// How many changes there were so far.
    pub fn count(&self) -> u64 {
        self.durable + self.changes.len() as u64
    }

    /// How many were made before this time.
    pub fn count_before(&self, time: Instant) -> u64 {
        self.durable + self.changes.iter().take_while(|(made, _)| *made < time).count() as u64
    }

    /// So many changes, from the first, are durable now.
    pub fn commit(&mut self, count: u64) -> io::Result<()> {
        let more = count.saturating_sub(self.durable).min(self.changes.len() as u64);
        self.durable += more;
        let committed: Vec<_> = self.changes.drain(..more as usize).collect();
        committed.iter().filter_map(|(_, change)| change.aside()).try_for_each(|aside| remove_any(aside))
    }

    /// When the changes were made that are not durable.
    pub fn times(&self) -> impl Iterator<Item = Instant> {
        self.changes.iter().map(|(made, _)| *made)
    }

    /// Undoes what is not durable, except what was made before `journal_end`.
    pub fn lose(&mut self, journal_end: Option<Instant>) -> io::Result<Discarded> {
        let kept = journal_end.map_or(0, |end| self.count_before(end) - self.durable);
        let undone: Vec<_> = self.changes.drain(kept as usize..).collect();
        undone.iter().rev().try_for_each(|(_, change)| change.undo())?;
        self.commit(u64::MAX)?;
        Ok(Discarded { names: undone.len() as u64, survived: kept, ..Discarded::default() })
    }
}

fn is_name_of(name: &Path, about: &Metadata) -> bool {
    name.symlink_metadata().is_ok_and(|its| (its.dev(), its.ino()) == (about.dev(), about.ino()))
}

fn remove_any(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(metadata) if metadata.is_dir() => std::fs::remove_dir_all(path),
        Ok(_) => std::fs::remove_file(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A folder with `old` and `kept`, then `new` made, `old` removed and `kept` renamed over `new`.
    fn changed(dir: &Path) -> Names {
        let now = Instant::now();
        for name in ["old", "kept"] {
            std::fs::write(dir.join(name), name).unwrap();
        }
        let mut names = Names::new(dir.join(".aside")).unwrap();
        std::fs::write(dir.join("new"), "new").unwrap();
        names.push(Change::Appeared(dir.join("new")), now);
        let aside = names.put_aside(&dir.join("old")).unwrap();
        names.push(Change::Removed { path: dir.join("old"), aside }, now);
        let replaced = Some(names.put_aside(&dir.join("new")).unwrap());
        std::fs::rename(dir.join("kept"), dir.join("new")).unwrap();
        names.push(Change::Renamed { from: dir.join("kept"), to: dir.join("new"), replaced }, now);
        names
    }

    fn contents(dir: &Path) -> Vec<String> {
        let names = ["kept", "new", "old"].into_iter();
        let read = |name: &str| Some(format!("{name}: {}", std::fs::read_to_string(dir.join(name)).ok()?));
        names.filter_map(read).collect()
    }

    #[test]
    fn what_is_not_durable_is_undone_and_the_rest_stays() {
        for (durable, left) in [
            (0, ["kept: kept", "old: old"].as_slice()),
            (1, &["kept: kept", "new: new", "old: old"]),
            (2, &["kept: kept", "new: new"]),
            (3, &["new: kept"]),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let mut names = changed(dir.path());
            let new = dir.path().join("new");
            let concern = |data_only| names.concern(&new, &new.metadata().unwrap(), 0, data_only);
            assert!(concern(false) && !concern(true), "it is an old file with a new name");
            names.commit(durable).unwrap();
            let lost = names.lose(None).unwrap();
            assert_eq!((contents(dir.path()).as_slice(), lost.names), (&left.map_strings()[..], 3 - durable));
            assert_eq!(std::fs::read_dir(dir.path().join(".aside")).unwrap().count(), 0);
            assert_eq!((names.count(), names.lose(None).unwrap().names), (durable, 0));
        }
    }

    trait MapStrings {
        fn map_strings(&self) -> Vec<String>;
    }

    impl MapStrings for &[&str] {
        fn map_strings(&self) -> Vec<String> {
            self.iter().map(ToString::to_string).collect()
        }
    }
}
