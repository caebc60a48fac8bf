//! `sync` and `syncfs`. Linux does not pass them on to FUSE, so a program's supervisor tells the disk with an `ioctl`.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;

/// `_IO('q', 0x51)`, which has no argument.
pub(super) const REQUEST: u32 = 0x7151;

/// Makes everything durable on the faulty disk that is mounted on `root`.
pub(crate) fn flush_disk(root: &Path) -> io::Result<()> {
    let root = File::open(root)?;
    // SAFETY: neither call takes memory. The first one sends the disk the pages that were changed through a mapping.
    let has_failed =
        unsafe { libc::syncfs(root.as_raw_fd()) < 0 || libc::ioctl(root.as_raw_fd(), REQUEST as _, 0) < 0 };
    if has_failed { Err(io::Error::last_os_error()) } else { Ok(()) }
}
