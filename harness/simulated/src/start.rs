//! A program to be started in a simulation.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

pub use squall_simulated_kernel::FOLDER;

/// Where programs are looked for if the user has no PATH.
const STANDARD: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// How long a simulated PATH is.
const PATH_LEN: usize = 3072;

/// Where simulated programs look for others: the user's PATH, made as long as any. Where a program's stack begins depends on the
/// length, and so would the hash of a run that needs nothing from there.
pub(crate) fn search_path(own: Option<OsString>) -> OsString {
    let own = own.filter(|path| !path.is_empty()).unwrap_or_else(|| STANDARD.into());
    let mut path = own.into_vec();
    // Folders that do not exist, none with a longer name than one can have.
    path.extend(b":/".iter().chain(&[b'-'; 98]).cycle().take(PATH_LEN.saturating_sub(path.len())));
    // An empty name would be the folder where a program runs.
    if path.last() == Some(&b':') {
        path.pop();
        path.push(b'-');
    }
    OsString::from_vec(path)
}

/// What to start, where. Paths are as simulated programs see them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The host: a node's place, or [`squall_simulated_kernel::address::HARNESS`].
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

/// A path below the run's folder, as the launcher sees it.
pub(crate) fn outside(path: &Path, dir: &Path) -> PathBuf {
    path.strip_prefix(FOLDER).map_or_else(|_| path.to_owned(), |rest| dir.join(rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_is_equally_long_and_begins_with_the_users() {
        for own in [None, Some(""), Some("/opt/it/bin:/usr/bin"), Some(&*"/bin:".repeat(194))] {
            let path = search_path(own.map(OsString::from));
            assert_eq!(path.len(), PATH_LEN);
            let folders: Vec<PathBuf> = std::env::split_paths(&path).collect();
            let wanted = own.filter(|own| !own.is_empty()).unwrap_or(STANDARD);
            assert_eq!(folders[0], std::env::split_paths(wanted).next().unwrap());
            assert!(folders.last().unwrap().is_absolute(), "{folders:?}");
        }
    }

    #[test]
    fn the_runs_folder_has_two_names() {
        let at = |path: &str| outside(Path::new(path), Path::new("/store/run"));
        assert_eq!(at("/squall/run/nodes/n1"), Path::new("/store/run/nodes/n1"));
        assert_eq!(at("/usr/bin"), Path::new("/usr/bin"));
    }
}
