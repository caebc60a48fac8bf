//! The packages for workloads in Python, JavaScript, Go and Java, always in the version that matches this binary.
//!
//! Every client program gets a copy of the first two on its search paths, so it can import them however squall was
//! installed. Go and Java are compiled before squall starts, so their packages lie in the user's project.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The files of a package, by their names.
type Package = &'static [(&'static str, &'static str)];

macro_rules! package {
    ($folder:literal: $($name:literal),*) => {
        &[$(($name, include_str!(concat!("../../../harness/", $folder, "/", $name)))),*]
    };
}

const PYTHON: Package = package!("python/squall":
    "__init__.py", "_attempt.py", "_cleanup.py", "_errors.py", "_history.py", "_late.py", "_protocol.py", "_results.py",
    "_runner.py", "_strays.py", "_unread.py", "_workload.py"
);
const JAVASCRIPT: Package = package!("javascript":
    "assertions.js", "context.js", "draw.js", "errors.js", "history.js", "index.d.ts", "index.js", "json.js",
    "model.js", "node.js", "output.js", "package.json", "preload.js", "process.js", "protocol.js", "resolve.mjs",
    "runner.js", "spawns.js", "workload.js"
);
const GO: Package = package!("go":
    "assertions.go", "draw.go", "errors.go", "go.mod", "history.go", "model.go", "node.go", "output_linux.go",
    "output_other.go", "process.go", "protocol.go", "refusals.go", "runner.go", "value.go", "workload.go"
);
const JAVA: Package = package!("java/squall":
    "AssertStatements.java", "Assertions.java", "Call.java", "ClientProcess.java", "Command.java", "Conversion.java", "Draw.java",
    "Drivers.java", "Errors.java", "Fail.java", "History.java", "Http.java", "Info.java", "JsonReader.java", "JsonWriter.java",
    "Mistake.java", "Model.java", "Node.java", "Op.java", "Operation.java", "Origin.java", "Outcome.java",
    "Output.java", "Progress.java", "Protocol.java", "Result.java", "Runner.java", "Span.java", "Squall.java",
    "SquallException.java", "Value.java", "VerdictError.java", "Workload.java"
);

/// The name of each package, and of its folder.
const NAME: &str = "squall";
/// Test runners and linters skip folders with this name, so they ignore the copies in a store.
const NODE_MODULES: &str = "node_modules";
/// The variables that [`with_packages`] extends.
pub(super) const VARIABLES: [&str; 3] = ["PYTHONPATH", "NODE_PATH", "NODE_OPTIONS"];

fn files_of(package: Package, folder: PathBuf) -> impl Iterator<Item = (PathBuf, Vec<u8>)> {
    package.iter().map(move |(name, text)| (folder.join(NAME).join(name), text.as_bytes().to_vec()))
}

/// The files of the packages that a client gets below `folder`.
pub(super) fn files(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    files_of(PYTHON, folder.join("python")).chain(files_of(JAVASCRIPT, folder.join(NODE_MODULES))).collect()
}

/// `env` with the packages in `folder` at the end of the search paths.
pub(super) fn with_packages(env: &BTreeMap<String, String>, folder: &Path) -> BTreeMap<String, String> {
    let path = |below: &str| folder.join(below).display().to_string();
    let preload =
        path(&format!("{NODE_MODULES}/{NAME}/preload.js")).replace('\\', r"\\").replace('"', r#"\""#);
    let additions =
        [(':', path("python")), (':', path(NODE_MODULES)), (' ', format!(r#"--require "{preload}""#))];
    let mut env = env.clone();
    for (variable, (separator, addition)) in VARIABLES.into_iter().zip(additions) {
        let own = env.get(variable).map(|own| format!("{own}{separator}")).unwrap_or_default();
        env.insert(variable.to_owned(), own + &addition);
    }
    env
}

/// The package that a new project needs beside its own `files`, because one of them refers to the folder `squall`.
#[doc(hidden)]
pub fn package_for(files: &[(&str, &str)]) -> Package {
    let needed = files.iter().find_map(|(name, text)| match *name {
        "go.mod" if text.contains("=> ./squall") => Some(GO),
        "package.json" if text.contains("file:squall") => Some(JAVASCRIPT),
        _ if name.ends_with(".java") && text.contains("\nimport squall.") => Some(JAVA),
        _ => None,
    });
    needed.unwrap_or_default()
}

/// Writes a project's `files` and the package that they need into an existing folder.
#[doc(hidden)]
pub fn write_project(folder: &Path, files: &[(&str, &str)]) -> std::io::Result<()> {
    let package = package_for(files);
    if !package.is_empty() {
        std::fs::create_dir_all(folder.join(NAME))?;
    }
    files_of(package, folder.to_owned()).try_for_each(|(path, bytes)| std::fs::write(path, bytes))?;
    files.iter().try_for_each(|(name, text)| std::fs::write(folder.join(name), text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_a_package_is_embedded() {
        for (folder, package) in [("javascript", JAVASCRIPT), ("go", GO), ("java/squall", JAVA)] {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../harness").join(folder);
            let mut names: Vec<_> =
                std::fs::read_dir(folder).unwrap().map(|it| it.unwrap().file_name()).collect();
            names.sort();
            assert_eq!(names, package.iter().map(|(name, _)| *name).collect::<Vec<_>>());
        }
        let manifest = JAVASCRIPT.iter().find(|(name, _)| *name == "package.json").unwrap().1;
        assert!(manifest.contains(concat!(r#""version": ""#, env!("CARGO_PKG_VERSION"), '"')), "{manifest}");
        let pom = include_str!("../../../harness/java/pom.xml");
        assert!(pom.contains(concat!("<version>", env!("CARGO_PKG_VERSION"), "</version>")), "{pom}");
    }
}
