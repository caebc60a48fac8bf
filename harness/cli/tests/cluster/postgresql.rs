//! Runs the examples that use PostgreSQL on the installed version, which differs between distributions.

use std::path::{Path, PathBuf};

use crate::described;
use crate::machine::untouched;
use crate::support::{Done, finish, run};

/// The default of the examples' option `bin`.
const DEFAULT: &str = "/usr/lib/postgresql/15/bin";

fn installed() -> Option<PathBuf> {
    let versions = std::fs::read_dir("/usr/lib/postgresql").ok()?.flatten();
    versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("postgres").exists()).max()
}

pub fn missing() -> Option<String> {
    installed().is_none().then(|| "PostgreSQL is not installed (apt-get install postgresql)".to_owned())
}

/// A file of an example. If the example names another version than the installed one, it is adapted in `scratch`.
pub fn example(name: &str, file: &str, scratch: &Path) -> PathBuf {
    let bin = installed().expect("the test requires PostgreSQL");
    if bin == Path::new(DEFAULT) {
        return described::example(name, file);
    }
    for entry in std::fs::read_dir(described::example(name, "")).expect("the example").flatten() {
        let (from, to) = (entry.path(), scratch.join(entry.file_name()));
        if from.is_dir() {
            std::os::unix::fs::symlink(from, to).expect("a link");
        } else {
            let text = std::fs::read_to_string(from).expect("a text file");
            std::fs::write(to, text.replace(DEFAULT, &bin.to_string_lossy())).expect("a copy");
        }
    }
    scratch.join(file)
}

pub fn campaign(name: &str, file: &str) -> Done {
    let [scratch, store] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let path = example(name, file, scratch.path());
    untouched(|| finish(run(store.path(), &[]).arg(&path)))
}
