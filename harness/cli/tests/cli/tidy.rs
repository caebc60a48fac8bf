//! Code that is easily written again exists once.

use std::path::Path;

/// A constant that gives the code away, what to use instead, and the files that may have it.
const ONCE: [(&str, &str, &[&str]); 3] = [
    (
        "bf58476d1ce4e5b9",
        "SplitMix64 is in squall-hash",
        // The first is compiled as a single file, and a twin shares no code with what it checks.
        &["harness/hash/src/lib.rs", "harness/local/voidstar/library.rs", "harness/local/tests/disk/twin.rs"],
    ),
    ("cbf29ce484222325", "FNV-1a is in squall-hash", &["harness/hash/src/lib.rs"]),
    ("719468", "humantime formats dates", &["harness/history/src/times.rs"]),
];

fn sources(root: &Path, folder: &Path, found: &mut Vec<(String, String)>) {
    for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            sources(root, &path, found);
        } else if path.extension().is_some_and(|it| it == "rs") && !path.ends_with("tidy.rs") {
            let text = std::fs::read_to_string(&path).unwrap().replace('_', "").to_lowercase();
            found.push((path.strip_prefix(root).unwrap().display().to_string(), text));
        }
    }
}

#[test]
fn hashes_and_calendars_are_written_once() {
    let (root, mut all) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap(), Vec::new());
    for folder in ["checkers", "harness", "nemesis", "reports", "targets", "workloads"] {
        sources(&root, &root.join(folder), &mut all);
    }
    for (constant, instead, allowed) in ONCE {
        let mut with: Vec<&str> =
            all.iter().filter(|(_, text)| text.contains(constant)).map(|(file, _)| &**file).collect();
        with.sort_by_key(|file| allowed.iter().position(|it| it == file));
        assert_eq!(with, allowed, "{instead}");
    }
}
