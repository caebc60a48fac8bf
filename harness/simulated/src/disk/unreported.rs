//! The error of a flush that has dropped pages. Linux reports it once through each open file description that existed then, and
//! once through `syncfs`. So a program notices the loss even if a library has ignored it.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use super::program::Caller;

/// Who has yet to hear of failed flushes.
#[derive(Debug, Default)]
pub(crate) struct Unreported {
    /// Each with its file and the error number.
    descriptors: Vec<(Descriptor, FileKey, i32)>,
    of_disk: Option<i32>,
}

/// A device and an inode.
type FileKey = (u64, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Descriptor {
    process: u32,
    number: u32,
}

impl Descriptor {
    fn file(self) -> Option<FileKey> {
        let about = PathBuf::from(format!("/proc/{}/fd/{}", self.process, self.number)).metadata().ok()?;
        Some((about.dev(), about.ino()))
    }

    /// Whether both come from one `open`. Where `kcmp` is forbidden, a duplicate hears of an error again, which convicts no store.
    fn shares_description(self, other: Descriptor) -> bool {
        const KCMP_FILE: u64 = 0;
        let [a, b, c, d] = [self.process, other.process, self.number, other.number].map(u64::from);
        // SAFETY: takes no memory.
        self == other || unsafe { libc::syscall(libc::SYS_kcmp, a, b, KCMP_FILE, c, d) } == 0
    }

    /// The descriptors that a process has for a file.
    fn all(process: u32, file: FileKey) -> impl Iterator<Item = Descriptor> {
        let entries = std::fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
        let numbers = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        numbers.map(move |number| Descriptor { process, number }).filter(move |it| it.file() == Some(file))
    }

    /// The one through which a file is flushed. A mapping does not tell which it came from, so the lowest stands for it.
    fn flushing(by: &Caller, number: Option<u64>, file: FileKey) -> Option<Descriptor> {
        let given = number.map(|number| Descriptor { process: by.process, number: number as u32 });
        given.or_else(|| Descriptor::all(by.process, file).next())
    }
}

impl Unreported {
    /// A flush through a descriptor, or without one through a mapping, has failed.
    pub(super) fn add(&mut self, error: i32, about: &Metadata, by: &Caller, descriptor: Option<u64>) {
        let file = (about.dev(), about.ino());
        let told = Descriptor::flushing(by, descriptor, file);
        let open = by.of_node.iter().flat_map(|process| Descriptor::all(*process, file));
        let others = open.filter(|it| !told.is_some_and(|told| told.shares_description(*it)));
        self.descriptors.extend(others.map(|it| (it, file, error)));
        self.of_disk = Some(error);
    }

    /// The error that such a flush must report for an earlier one.
    pub(super) fn take(&mut self, about: &Metadata, by: &Caller, descriptor: Option<u64>) -> Option<i32> {
        let file = (about.dev(), about.ino());
        self.descriptors.iter().find(|(_, its, _)| *its == file)?;
        let asking = Descriptor::flushing(by, descriptor, file)?;
        let owed =
            self.descriptors.extract_if(.., |(it, its, _)| *its == file && it.shares_description(asking));
        owed.last().map(|(.., error)| error)
    }

    /// The same for `syncfs`.
    pub(super) fn take_of_disk(&mut self) -> Option<i32> {
        self.of_disk.take()
    }

    /// Is called before each `open`, which may reuse the number of a closed descriptor.
    pub(super) fn forget_closed(&mut self) {
        self.descriptors.retain(|(it, file, _)| it.file() == Some(*file));
    }
}
