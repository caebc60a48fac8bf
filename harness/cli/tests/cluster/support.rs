//! Running the binary and looking at what it did.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use serde_json::Value as Json;
pub use squall_testing::processes::{lives, tree};

/// The binary under test.
pub fn squall() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_squall"));
    // A person's environment must not change what a test means.
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("SQUALL_") {
            command.env_remove(name);
        }
    }
    command
}

/// `squall run` into this store.
pub fn run(store: &Path, args: &[&str]) -> Command {
    let mut command = squall();
    command.arg("run").arg("--store").arg(store).args(["--format", "json"]).args(args);
    command
}

/// What came of a finished command.
pub struct Done {
    pub code: Option<i32>,
    pub json: Json,
    pub stderr: String,
}

pub fn finish(command: &mut Command) -> Done {
    let output: Output = command.output().expect("the binary can be started");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    let json = serde_json::from_slice(&output.stdout).unwrap_or(Json::Null);
    Done { code: output.status.code(), json, stderr }
}

/// The folder of the only run of a store.
pub fn only_run(store: &Path) -> std::path::PathBuf {
    let runs: Vec<_> = std::fs::read_dir(store.join("latest"))
        .expect("the store has a latest campaign")
        .map(|entry| entry.expect("it can be read").path())
        .filter(|path| path.is_dir())
        .collect();
    assert_eq!(runs.len(), 1, "{runs:?}");
    runs[0].clone()
}

/// Names of this machine's interfaces, and its mounts.
pub fn machine() -> (BTreeSet<String>, String) {
    let interfaces = std::fs::read_dir("/sys/class/net")
        .expect("there is a /sys")
        .filter_map(Result::ok)
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    (interfaces, std::fs::read_to_string("/proc/self/mountinfo").expect("there is a /proc"))
}

/// Waits until something holds. The limit is generous: only a failure takes that long.
pub fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < Duration::from_secs(60), "waited a minute for: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Makes a simulated run look as if a machine unlike any had made it, with another hash.
pub fn move_to_another_machine(run: &Path) {
    let machine = serde_json::json!({"processor": "aarch64", "page_size": 256 << 10});
    for (file, key, value) in
        [("inputs.json", "machine", machine), ("simulation.json", "hash", "0".repeat(16).into())]
    {
        let text = std::fs::read(run.join(file)).expect("a file of a simulated run");
        let mut document: serde_json::Value = serde_json::from_slice(&text).expect("JSON");
        document[key] = value;
        std::fs::write(run.join(file), document.to_string()).expect("a writable run");
    }
}
