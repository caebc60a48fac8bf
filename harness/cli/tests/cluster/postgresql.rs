//! Runs the examples that use PostgreSQL, whose version differs between distributions.

use crate::described;
use crate::machine::untouched;
use crate::support::{Done, finish, run};

pub fn missing() -> Option<String> {
    let mut versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let is_installed = versions.any(|version| version.path().join("bin/postgres").exists());
    (!is_installed).then(|| "PostgreSQL is not installed (apt-get install postgresql)".to_owned())
}

pub fn campaign(name: &str, file: &str) -> Done {
    let store = tempfile::tempdir().expect("a folder");
    let path = described::example(name, file);
    untouched(|| finish(run(store.path(), &[]).arg(&path)))
}
