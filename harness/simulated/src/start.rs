//! A program to be started in a simulation.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use squall_cluster::container::Main;

pub use squall_kernel::FOLDER;

/// What to start, where. Paths are as simulated programs see them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The host: a node's place, or [`squall_kernel::address::HARNESS`].
    pub host: u8,
    /// The executable and its arguments.
    pub argv: Vec<OsString>,
    /// The whole environment.
    pub env: BTreeMap<OsString, OsString>,
    /// Where it runs.
    pub folder: PathBuf,
    /// What its standard output is appended to.
    pub output: PathBuf,
    /// What its standard error is appended to.
    pub errors: PathBuf,
    /// Descriptors of who starts it, both of pipes, that become its standard input and output in place of `output`.
    pub pipes: Option<[i32; 2]>,
}

/// What a program of a container needs beside its [`Start`], which it follows in the message.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct InContainer {
    pub main: Option<Main>,
    /// Its user and group, if they are not the container's.
    pub user: Option<[u32; 2]>,
    /// A descriptor of who starts it, of a pipe, that becomes its standard input.
    pub input: Option<i32>,
    /// Whether it is a program of its node, as opposed to a probe or another command.
    pub is_program: bool,
    /// Whether the crashes of its children are noted.
    pub is_watched: bool,
}

/// A path below the run's folder, as the launcher sees it.
pub(crate) fn outside(path: &Path, dir: &Path) -> PathBuf {
    path.strip_prefix(FOLDER).map_or_else(|_| path.to_owned(), |rest| dir.join(rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_runs_folder_has_two_names() {
        let at = |path: &str| outside(Path::new(path), Path::new("/store/run"));
        assert_eq!(at("/squall/run/nodes/n1"), Path::new("/store/run/nodes/n1"));
        assert_eq!(at("/usr/bin"), Path::new("/usr/bin"));
    }
}
