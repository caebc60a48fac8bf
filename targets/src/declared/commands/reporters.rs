//! Puts squall's reporters into the test runners that commands start on the clients' host.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use squall_cluster::{Exit, Node, Program};
use squall_engine::Error;
use squall_facts::UNTESTED;

use crate::declared::properties::Properties;

macro_rules! files {
    ($($name:literal),*) => {
        &[$(($name, include_str!(concat!("../../../../harness/reporters/", $name)))),*]
    };
}

const FILES: &[(&str, &str)] = files!(
    "cargo/run.sh",
    "go/exec.sh",
    "go/framed.pl",
    "go/marks.pl",
    "gradle/squall.gradle",
    "maven/mavenrc.sh",
    "node/jest.js",
    "node/lines.js",
    "node/mocha.js",
    "node/node-test.js",
    "node/package.json",
    "node/preload.js",
    "node/vitest-loader.js",
    "node/vitest.js",
    "prepare.sh",
    "python/_squall_cases/__init__.py",
    "python/_squall_cases/bodies.py",
    "python/_squall_cases/cleanup.py",
    "python/_squall_cases/for_pools.py",
    "python/_squall_cases/for_pytest.py",
    "python/_squall_cases/for_unittest.py",
    "python/_squall_cases/lines.py",
    "python/_squall_cases/replaced.py",
    "python/_squall_cases/unread.py",
    "python/_squall_cases/withheld.py",
    "python/sitecustomize.py"
);
/// They arrive in the host's data directory, and move to its private `/tmp`. The former is stored with the run, often inside the project, where
/// runners would take them for its code, and an upload would follow their links to the user's caches and passwords.
const ARRIVAL: &str = ".reporters";
const FOLDER: &str = "/tmp/.squall-reporters";
const INSTALL: &str =
    r#"command -p cp -R -- "$1" "$2" && command -p rm -r -- "$1" && exec /bin/sh "$2/prepare.sh""#;
const LIMIT: Duration = Duration::from_secs(60);

/// An error that the command has not printed, because its runner has captured it or nobody has asked a future for it.
#[derive(Clone, Debug, serde::Deserialize)]
pub(super) struct Withheld {
    #[serde(rename = "withheld")]
    pub text: String,
    /// Whether it is known to have ended a check.
    pub has_died: bool,
}

/// A line that is about no case.
#[derive(serde::Deserialize)]
#[serde(untagged)]
enum Remark {
    /// It names a runner without a reporter.
    Unknown {
        unknown: String,
    },
    /// It says why a reporter has not passed everything on.
    Incomplete {
        incomplete: String,
    },
    Withheld(Withheld),
}

#[derive(Debug)]
pub(super) struct Reporters {
    /// What `prepare.sh` has printed.
    variables: BTreeMap<String, String>,
    /// The commands that have passed without any reporter.
    silent: Mutex<BTreeSet<String>>,
    /// The warnings that were given.
    warned: Mutex<BTreeSet<String>>,
}

impl Reporters {
    /// Installs them for commands with the folder and the variables of `like`.
    pub async fn install(host: &dyn Node, like: Program) -> Result<Reporters, Error> {
        let folder = host.data_dir().join(ARRIVAL);
        let folder = std::path::absolute(&folder).unwrap_or(folder);
        let files =
            FILES.iter().map(|(name, text)| (Path::new(ARRIVAL).join(name), text.as_bytes().to_vec()));
        let argv =
            vec!["/bin/sh".into(), "-c".into(), INSTALL.into(), "sh".into(), folder.into(), FOLDER.into()];
        let output = host.run(&Program { argv, files: files.collect(), ..like }, LIMIT).await?;
        let [stdout, stderr] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
        if output.exit != Exit::Code(0) {
            return Err(Error::Broken(format!(
                "cannot prepare the test runners: {}: {}",
                output.exit,
                stderr.trim()
            )));
        }
        let pairs = stdout.lines().filter_map(|line| line.split_once('='));
        let variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Ok(Reporters { variables, silent: Mutex::default(), warned: Mutex::default() })
    }

    /// Adds them to the variables of an execution. Returns the file that it reports to, unless its command has no use for one.
    pub fn add_to(
        &self,
        env: &mut BTreeMap<String, String>,
        command: &str,
        execution: &str,
    ) -> Option<String> {
        env.extend(self.variables.clone());
        if self.silent.lock().unwrap_or_else(PoisonError::into_inner).contains(command) {
            return None;
        }
        let python = [Some(format!("{FOLDER}/python")), env.remove("PYTHONPATH")].into_iter().flatten();
        env.insert("PYTHONPATH".to_owned(), Vec::from_iter(python).join(":"));
        env.entry("NODE_OPTIONS".to_owned())
            .or_default()
            .push_str(&format!(" --require {FOLDER}/node/preload.js"));
        let file = format!("{FOLDER}/{execution}.jsonl");
        env.insert("SQUALL_CASES".to_owned(), file.clone());
        Some(file)
    }

    /// Reads and empties that file. Returns the lines about cases and what was withheld, and warns of what reporters have left out.
    pub async fn take(
        &self,
        host: &dyn Node,
        file: &str,
        command: &str,
        has_passed: bool,
        properties: &Properties,
    ) -> Result<(String, Vec<Withheld>), Error> {
        const TAKE: &str = r#"[ ! -e "$1" ] || { cat -- "$1" && : > "$1"; }"#;
        let output = host.run(&Program::new("test", ["/bin/sh", "-c", TAKE, "sh", file]), LIMIT).await?;
        let (mut cases, mut withheld) = (String::new(), Vec::new());
        for line in String::from_utf8_lossy(&output.stdout).split_inclusive('\n') {
            match serde_json::from_str(line) {
                Ok(Remark::Unknown { unknown }) => self.warn(
                    format!(
                        "failures that {unknown} retries or does not print, because squall has no reporter for that version; \
                         switch retries off, or use another version"
                    ),
                    properties,
                ),
                Ok(Remark::Incomplete { incomplete }) => self.warn(
                    format!("some failures that `{command}` retries or does not print, because {incomplete}"),
                    properties,
                ),
                Ok(Remark::Withheld(it)) => withheld.push(it),
                Err(_) => cases.push_str(line),
            }
        }
        if has_passed && cases.is_empty() && withheld.is_empty() {
            self.silent.lock().unwrap_or_else(PoisonError::into_inner).insert(command.to_owned());
        }
        Ok((cases, withheld))
    }

    fn warn(&self, untested: String, properties: &Properties) {
        if self.warned.lock().unwrap_or_else(PoisonError::into_inner).insert(untested.clone()) {
            properties.warn(format!("{UNTESTED}{untested}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_is_embedded() {
        let top = Path::new(env!("CARGO_MANIFEST_DIR")).join("../harness/reporters");
        let (mut folders, mut names) = (vec![top.clone()], BTreeSet::new());
        while let Some(folder) = folders.pop() {
            for path in std::fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()) {
                match ["tests", "README.md", "__pycache__"].iter().any(|it| path.ends_with(it)) {
                    true => {}
                    false if path.is_dir() => folders.push(path),
                    false => drop(names.insert(path.strip_prefix(&top).unwrap().to_owned())),
                }
            }
        }
        assert_eq!(names, FILES.iter().map(|(name, _)| name.into()).collect());
    }
}
