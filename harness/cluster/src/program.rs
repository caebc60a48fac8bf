//! A program as data: what to run on a node, and how it ended.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};

use crate::Error;

/// A program to run on a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Program {
    /// Its name on its node, unique there: names its log files, and is how it is stopped.
    pub name: String,
    /// The executable (looked up in the node's PATH unless it has a slash) and its arguments.
    pub argv: Vec<OsString>,
    /// Environment beside `PATH`, `HOME`, `LANG` and the variables of the Antithesis SDKs, which the provider sets.
    pub env: BTreeMap<String, String>,
    /// Where it runs; the node's data directory if not said.
    pub cwd: Option<PathBuf>,
    /// Files to write before each start: path on the node, contents. Relative paths are below the data directory.
    pub files: Vec<(PathBuf, Vec<u8>)>,
}

impl Program {
    /// A program with this name and command.
    pub fn new<S: Into<OsString>>(name: &str, argv: impl IntoIterator<Item = S>) -> Self {
        Program {
            name: name.to_owned(),
            argv: argv.into_iter().map(Into::into).collect(),
            ..Program::default()
        }
    }

    /// It as an ordinary process of this machine, in a group of its own, with `data` as the node's data directory. Its
    /// files are written.
    pub fn command(&self, data: &Path) -> Result<Command, Error> {
        let executable = self.argv.first();
        let executable =
            executable.ok_or_else(|| Error::Invalid(format!("the command of `{}` is empty", self.name)))?;
        for (path, contents) in &self.files {
            let path = data.join(path);
            let folder = path.parent().unwrap_or(Path::new("/"));
            let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&path, contents));
            written.map_err(|e| Error::io(format!("writing {}", path.display()), e))?;
        }
        let mut command = Command::new(executable);
        command
            .args(&self.argv[1..])
            .envs(&self.env)
            .current_dir(self.cwd.as_deref().unwrap_or(data))
            .process_group(0);
        Ok(command)
    }
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Exit {
    /// It exited with this code.
    Code(i32),
    /// This signal ended it.
    Signal(i32),
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Code(code) => write!(f, "exit code {code}"),
            Exit::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}
