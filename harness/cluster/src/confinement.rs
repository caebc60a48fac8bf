//! Keeps the user's programs that run beside a cluster, such as a model or a `version` command, from changing this machine's files.
//!
//! That takes a launcher in squall's own executable, which `squall-local` has and registers here.

use std::ffi::OsString;
use std::sync::{Mutex, PoisonError};

/// Returns the words to put before a command.
pub type Launcher = fn() -> Vec<OsString>;

static LAUNCHER: Mutex<Option<Launcher>> = Mutex::new(None);

/// Sets the launcher for all later commands.
pub fn set_launcher(launcher: Option<Launcher>) {
    *LAUNCHER.lock().unwrap_or_else(PoisonError::into_inner) = launcher;
}

/// The command that runs `argv` confined.
pub fn confined(argv: impl IntoIterator<Item = impl Into<OsString>>) -> Vec<OsString> {
    let launcher = *LAUNCHER.lock().unwrap_or_else(PoisonError::into_inner);
    launcher.into_iter().flat_map(|words| words()).chain(argv.into_iter().map(Into::into)).collect()
}
