//! Decides which changes of names and sizes a flush saves: those that both ext4 and XFS have committed by then.
//!
//! Each commits its whole journal or nothing, but for different flushes. ext4 does for every folder, and for a file that has a
//! change in it; for `fdatasync` a new name is no such change. XFS does for a file or folder that has any change in it.

/// A moment in a disk's history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// How many flushes had begun. Changes of size are stamped with [`Journals::era`], and precede later eras.
    pub era: u64,
    /// How many changes of names there had been.
    pub names: u64,
    /// How many events a tape of crash states had.
    pub events: usize,
}

/// What is flushed, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flushed {
    /// A folder.
    Folder,
    /// A file, as by `fsync`.
    File,
    /// A file, as by `fdatasync`.
    Data,
}

/// How far the journals of ext4 and XFS are committed, or will be when a flush is over.
#[derive(Clone, Copy, Debug, Default)]
pub struct Commits([Moment; 2]);

/// The two journals of one disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Journals {
    era: u64,
    commits: Commits,
}

impl Journals {
    /// The stamp of a change that is made now.
    pub fn era(&self) -> u64 {
        self.era
    }

    /// A flush begins after so many changes of names and events. `has_changed` says whether what it is for has changed
    /// since a moment; if its second argument is true, in another way than by its names.
    pub fn begin(
        &mut self,
        flushed: Flushed,
        (names, events): (u64, usize),
        has_changed: impl Fn(Moment, bool) -> bool,
    ) -> Commits {
        self.era += 1;
        let (now, [ext4, xfs]) = (Moment { era: self.era, names, events }, self.commits.0);
        let on_ext4 = flushed == Flushed::Folder || has_changed(ext4, flushed == Flushed::Data);
        Commits([if on_ext4 { now } else { ext4 }, if has_changed(xfs, false) { now } else { xfs }])
    }

    /// A flush is over. Returns the moment before which all changes of names and sizes are durable, if that has moved on.
    pub fn end(&mut self, Commits(commits): Commits) -> Option<Moment> {
        let before = self.commits.0[0].min(self.commits.0[1]);
        let [ext4, xfs] = [0, 1].map(|system| self.commits.0[system].max(commits[system]));
        self.commits = Commits([ext4, xfs]);
        Some(ext4.min(xfs)).filter(|durable| *durable > before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renaming_is_durable_once_each_file_system_has_committed_it() {
        let (other_folder, its_folder) = ((Flushed::Folder, false), (Flushed::Folder, true));
        let (fsync, fdatasync, other_file) =
            ((Flushed::File, true), (Flushed::Data, true), (Flushed::File, false));
        for (flushes, is_durable) in [
            (&[its_folder][..], true),
            (&[fsync], true),
            (&[other_folder, other_file], false),
            (&[fdatasync, fdatasync], false),
            (&[other_folder, fdatasync], true),
            (&[fdatasync, other_folder], true),
        ] {
            let mut journals = Journals::default();
            let durable = flushes.iter().map(|(flushed, is_concerned)| {
                let commits = journals
                    .begin(*flushed, (1, 0), |since, data| *is_concerned && since.names == 0 && !data);
                journals.end(commits).map_or(0, |durable| durable.names)
            });
            assert_eq!(durable.max(), Some(is_durable.into()), "{flushes:?}");
        }
    }
}
