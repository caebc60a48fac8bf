//! The few kinds of mounts that a view is made of.

use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, open};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::stat::Mode;

use crate::sys;

/// A path to what a descriptor refers to, whatever covers it, without characters that mount options give a meaning.
pub(super) fn by_descriptor(fd: &impl AsFd) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", fd.as_fd().as_raw_fd()))
}

/// Opens a path only to refer to it.
pub(super) fn refer(path: &Path) -> nix::Result<OwnedFd> {
    open(path, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty())
}

/// Mounts an empty file system in memory.
pub(super) fn memory(on: &Path, options: &str) -> nix::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount::<str, Path, str, str>(Some("tmpfs"), on, Some("tmpfs"), flags, Some(options))
}

/// Shows `from` at `on`, writable as it is.
pub(super) fn bind(from: &Path, on: &Path) -> nix::Result<()> {
    let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
    mount::<Path, Path, str, str>(Some(from), on, None, flags, None)
}

/// Shows `from`, with what is mounted below it, at `on`, so that nothing can be written there. Where that cannot be
/// had nothing is shown.
pub(super) fn show_read_only(from: &Path, on: &Path) -> nix::Result<()> {
    bind(from, on)?;
    sys::set_read_only(on, true).inspect_err(|_| {
        // Nothing of it is in use, and what could not be removed ends the node below.
        umount2(on, MntFlags::MNT_DETACH).ok();
    })
}

/// Where something is mounted in this namespace.
pub(super) fn points() -> io::Result<Vec<PathBuf>> {
    let table = std::fs::read("/proc/self/mountinfo")?;
    Ok(parse(&table))
}

/// The fifth field of each line, in which blanks and the like are written as octal numbers.
fn parse(table: &[u8]) -> Vec<PathBuf> {
    let point = |line: &[u8]| line.split(|byte| *byte == b' ').nth(4).map(unescaped);
    table.split(|byte| *byte == b'\n').filter_map(point).collect()
}

fn unescaped(field: &[u8]) -> PathBuf {
    let mut path = Vec::with_capacity(field.len());
    let mut rest = field;
    while let Some((first, after)) = rest.split_first() {
        let octal = after.get(..3).filter(|_| *first == b'\\');
        let byte = octal.and_then(|digits| u8::from_str_radix(std::str::from_utf8(digits).ok()?, 8).ok());
        path.push(byte.unwrap_or(*first));
        rest = if byte.is_some() { &after[3..] } else { after };
    }
    PathBuf::from(std::ffi::OsString::from_vec(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_points_are_read_with_their_blanks() {
        let table = b"28 1 254:0 / / rw - ext4 /dev/vda rw\n29 28 0:26 /a /mnt/my\\040disk\\134x ro shared:1 - tmpfs t ro\n";
        assert_eq!(parse(table), [PathBuf::from("/"), PathBuf::from("/mnt/my disk\\x")]);
    }
}
