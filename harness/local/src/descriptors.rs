//! The harness's limit on open files.
//!
//! A faulty disk keeps a descriptor for each file that is open on a node or has unflushed data. With the usual soft limit of
//! 1,024, programs would get `EMFILE` for descriptors that are not theirs.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::OnceLock;

use nix::errno::Errno;

/// The limit that the user set, once it has been raised.
static ORIGINAL: OnceLock<libc::rlimit> = OnceLock::new();

fn set(limit: &libc::rlimit) -> io::Result<()> {
    // SAFETY: reads one structure of ours.
    Ok(Errno::result(unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, limit) }).map(drop)?)
}

/// Raises the soft limit of this process to its hard limit.
pub(crate) fn raise_limit() -> io::Result<()> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: writes one structure of ours.
    Errno::result(unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) })?;
    ORIGINAL.get_or_init(|| limit);
    set(&libc::rlimit { rlim_cur: limit.rlim_max, ..limit })
}

/// Gives a child the limit that the user set, so that nodes have the same one with and without disk faults.
pub(crate) fn with_original_limit(command: &mut Command) -> &mut Command {
    let Some(limit) = ORIGINAL.get() else { return command };
    // SAFETY: one system call, which allocates nothing and takes no lock.
    unsafe { command.pre_exec(|| set(limit)) }
}
