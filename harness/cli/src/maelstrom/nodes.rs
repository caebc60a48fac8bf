//! The example nodes that come built in, one for each workload.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::Context as _;

use super::Suite;
use crate::args::Language;

macro_rules! example {
    ($file:literal) => {
        ($file, include_str!(concat!("../../../../examples/maelstrom/python/", $file)))
    };
}

/// The name and contents of each example file, starting with the shared library.
const FILES: [(&str, &str); 9] = [
    example!("node.py"),
    example!("echo.py"),
    example!("unique_ids.py"),
    example!("broadcast.py"),
    example!("g_set.py"),
    example!("counter.py"),
    example!("lin_kv.py"),
    example!("txn.py"),
    example!("kafka.py"),
];

macro_rules! begin {
    ($($file:literal),*) => {
        &[$(($file, include_str!(concat!("../../../../examples/maelstrom/", $file)))),*]
    };
}

/// The starter files for a user's node, and how to run it.
pub(crate) struct Beginning {
    files: &'static [(&'static str, &'static str)],
    /// The file name of the node's executable.
    pub bin: &'static str,
    /// Its argument, if it needs one.
    pub arg: Option<&'static str>,
    /// The build command, if one is needed.
    pub build: Option<&'static str>,
}

/// The starter files for `language`.
pub(crate) fn beginning(language: Language) -> Beginning {
    match language {
        Language::Python => Beginning {
            files: begin!("python/node.py", "python/broadcast.py"),
            bin: "broadcast.py",
            arg: None,
            build: None,
        },
        Language::Javascript => Beginning {
            files: begin!("javascript/node.js", "javascript/broadcast.js"),
            bin: "broadcast.js",
            arg: None,
            build: None,
        },
        Language::Go => Beginning {
            files: begin!("go/node.go", "go/main.go", "go/broadcast.go"),
            bin: "node",
            arg: Some("broadcast"),
            build: Some("go build -o node *.go"),
        },
    }
}

impl Beginning {
    /// Writes the starter files into an existing folder.
    pub(crate) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        self.files
            .iter()
            .try_for_each(|(path, text)| put(folder, path.rsplit('/').next().unwrap_or(path), text))
    }
}

/// Which node serves which workload.
pub(super) const SERVES: [(Suite, &str); 10] = [
    (Suite::Echo, "echo.py"),
    (Suite::UniqueIds, "unique_ids.py"),
    (Suite::Broadcast, "broadcast.py"),
    (Suite::GSet, "g_set.py"),
    (Suite::GCounter, "counter.py"),
    (Suite::PnCounter, "counter.py"),
    (Suite::LinKv, "lin_kv.py"),
    (Suite::TxnListAppend, "txn.py"),
    (Suite::TxnRwRegister, "txn.py"),
    (Suite::Kafka, "kafka.py"),
];

/// Writes all example nodes into an existing folder.
pub(super) fn write(folder: &Path) -> anyhow::Result<()> {
    FILES.iter().try_for_each(|(name, text)| put(folder, name, text))
}

/// Writes a file, and makes it executable if it starts with a shebang.
fn put(folder: &Path, name: &str, text: &str) -> anyhow::Result<()> {
    let path = folder.join(name);
    std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
    if text.starts_with("#!") {
        let mode = std::fs::Permissions::from_mode(0o755);
        std::fs::set_permissions(&path, mode).with_context(|| format!("writing {}", path.display()))?;
    }
    Ok(())
}
