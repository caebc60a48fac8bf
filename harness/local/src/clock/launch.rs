//! Starting a program with the clock of its node.
//!
//! This is the interface; `start.rs` does it.

use std::ffi::{CStr, CString};
use std::io;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::path::Path;

/// A program to start with a clock.
#[derive(Debug)]
pub struct Launch<'a> {
    /// The clock: the descriptor of a [`ClockPage`](super::ClockPage).
    pub page: BorrowedFd<'a>,
    /// A close-on-exec pipe that is told how the program's own `exec` went: it is closed without a word once
    /// the program runs with its clock, and holds a text if that was refused and the program killed.
    pub report: Option<BorrowedFd<'a>>,
    /// The executable; it is not looked up in any PATH.
    pub path: &'a CStr,
    /// Its arguments, the first being its name.
    pub argv: &'a [CString],
    /// Its environment, `NAME=value` each.
    pub env: &'a [CString],
}

/// Like [`Launch`], for a program that needs a supervisor for its clock, its users or its disk.
#[derive(Debug)]
pub(crate) struct Supervised<'a> {
    pub page: Option<BorrowedFd<'a>>,
    /// Where the node's faulty disk is mounted.
    pub disk: Option<&'a Path>,
    /// The user and group that it starts as, if it runs in a container.
    pub user: Option<[u32; 2]>,
    /// Whether this process is in that user's namespace already.
    pub has_user: bool,
    /// What [`start_supervisor`] has returned. Without it, a supervisor is started.
    pub supervisor: Option<BorrowedFd<'a>>,
    pub report: Option<BorrowedFd<'a>>,
    pub path: &'a CStr,
    pub argv: &'a [CString],
    pub env: &'a [CString],
}

/// Why a program did not start.
#[derive(Debug, thiserror::Error)]
pub enum LaunchError {
    /// This machine cannot do it.
    #[error("clock faults need {0}")]
    Unsupported(&'static str),
    /// A step before `execve` failed.
    #[error("{what}: {source}")]
    Prepare {
        /// What was being done.
        what: &'static str,
        /// The OS error.
        source: io::Error,
    },
    /// `execve` itself failed: most often there is no such program.
    #[error("executing {path}: {source}")]
    Execute {
        /// The executable.
        path: String,
        /// The OS error.
        source: io::Error,
    },
}

/// Whether this machine can give programs a clock; if not, the error says what that needs.
pub fn supported() -> Result<(), LaunchError> {
    super::start::supported().map_err(LaunchError::Unsupported)
}

/// Becomes a program that reads the clock of its node, as does everything that it starts. Returns only if
/// that failed; the process should then say so and end.
///
/// To be called in a freshly forked process with one thread. Needs Linux 5.9. Without a capability over its
/// user namespace the process gives up gaining privileges (`no_new_privs`).
pub fn exec_with_clock(launch: &Launch<'_>) -> LaunchError {
    let Launch { page, report, path, argv, env } = *launch;
    exec_supervised(&Supervised {
        page: Some(page),
        disk: None,
        user: None,
        has_user: false,
        supervisor: None,
        report,
        path,
        argv,
        env,
    })
}

/// Starts the supervisor of a program with this clock and report, and returns the socket on which it waits for the
/// program. This process must have one thread.
pub(crate) fn start_supervisor(
    page: Option<BorrowedFd<'_>>,
    report: Option<BorrowedFd<'_>>,
    disk: Option<&Path>,
) -> Result<OwnedFd, LaunchError> {
    supported()?;
    super::start::start_supervisor(page, report, disk)
}

pub(crate) fn exec_supervised(launch: &Supervised<'_>) -> LaunchError {
    if let Err(error) = supported() {
        return error;
    }
    match super::start::start(launch) {
        Ok(never) => match never {},
        Err(error) => error,
    }
}
