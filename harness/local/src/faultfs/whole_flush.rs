//! `sync` and `syncfs`. Linux does not pass them on to FUSE, so a program's supervisor tells the disk with an `ioctl`.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;

/// `_IO('q', 0x51)`, which has no argument.
pub(super) const REQUEST: u32 = 0x7151;

/// Makes everything durable on the faulty disk that is mounted on `root`.
pub(crate) fn flush_disk(root: &Path) -> io::Result<()> {
    let root = File::open(root)?;
    // SAFETY: takes no memory.
    Errno::result(unsafe { libc::syncfs(root.as_raw_fd()) })?;
    // That sends the disk the pages that were changed through a mapping, but does not wait for them.
    mapped_files(root.metadata()?.dev()).try_for_each(|file| file.sync_all())?;
    // SAFETY: takes no memory.
    Errno::result(unsafe { libc::ioctl(root.as_raw_fd(), REQUEST as _, 0) })?;
    Ok(())
}

/// The files of a device that the node's processes have mapped shared. The end of a mapping sends its pages by itself.
fn mapped_files(device: u64) -> impl Iterator<Item = File> {
    let number = format!("{:02x}:{:02x}", libc::major(device), libc::minor(device));
    let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut paths = BTreeSet::new();
    for process in processes.map(|entry| entry.path()) {
        let maps = std::fs::read(process.join("maps")).unwrap_or_default();
        for line in String::from_utf8_lossy(&maps).lines() {
            if let [_, access, _, its, _, path] = line.splitn(6, ' ').collect::<Vec<_>>()[..]
                && access.ends_with('s')
                && its == number
            {
                paths.insert(PathBuf::from(path.trim_start()));
            }
        }
    }
    paths.into_iter().filter_map(|path| File::open(path).ok())
}
