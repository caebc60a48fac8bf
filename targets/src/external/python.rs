//! The Python package `squall`. Every client program gets a copy on its `PYTHONPATH`, so it can import the package however
//! squall was installed, and always in the version that matches this binary.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

macro_rules! package {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("../../../harness/python/squall/", $name)))),*]
    };
}

const FILES: [(&str, &str); 7] = package!(
    "__init__.py",
    "_errors.py",
    "_history.py",
    "_protocol.py",
    "_results.py",
    "_runner.py",
    "_workload.py"
);
const SEARCH_PATH: &str = "PYTHONPATH";

/// The files of the package below `folder`.
pub(super) fn files(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    FILES.iter().map(|(name, text)| (folder.join("squall").join(name), text.as_bytes().to_vec())).collect()
}

/// `env` with `folder` at the end of Python's search path.
pub(super) fn with_package(env: &BTreeMap<String, String>, folder: &Path) -> BTreeMap<String, String> {
    let own = env.get(SEARCH_PATH).map(|path| format!("{path}:")).unwrap_or_default();
    let mut env = env.clone();
    env.insert(SEARCH_PATH.to_owned(), format!("{own}{}", folder.display()));
    env
}
