//! Workloads in Python, JavaScript, Go and Java, and the projects that squall sets up for them.

mod conformance;
mod projects;
mod talk;

use std::path::Path;
use std::process::Command;

use squall_testing::Test;
use tempfile::TempDir;

use crate::documented::root;
use crate::support::{Done, finish, squall};

const PYTHON: &str = "/usr/bin/python3";

/// A package, and the shell commands for its files in `fixture`.
#[derive(Clone, Copy)]
struct Language {
    name: &'static str,
    /// Its toolchain, and the Debian package of that.
    program: (&'static str, &'static str),
    build: &'static str,
    client: &'static str,
    /// Runs its tests with the ecosystem's runner, and what that prints if they pass.
    test: (&'static str, &'static str),
}

const LANGUAGES: [Language; 4] = [
    Language {
        name: "python",
        program: (PYTHON, "python3"),
        build: "true",
        client: r#"env PYTHONPATH="$PACKAGES/python" /usr/bin/python3 -B -S workload.py"#,
        test: (r#"PYTHONPATH="$PACKAGES/python" /usr/bin/python3 -B -m unittest"#, "Ran 5 tests"),
    },
    Language {
        name: "javascript",
        program: ("node", "nodejs"),
        build: "true",
        client: r#"env NODE_PATH="$PWD/lib" node --require ./lib/squall/preload.js workload.mjs"#,
        test: ("node --require ./lib/squall/preload.js --test library.test.mjs", "fail 0"),
    },
    Language {
        name: "go",
        program: ("go", "golang-go"),
        build: "go build -o workload .",
        client: "./workload",
        test: ("go test -vet=off", "PASS"),
    },
    Language {
        name: "java",
        program: ("javac", "default-jdk-headless"),
        build: r#"javac -J-XX:TieredStopAtLevel=1 -d classes -sourcepath "$PACKAGES/java" java/*.java"#,
        client: "java -ea -XX:TieredStopAtLevel=1 -XX:-UsePerfData -cp classes workload.Client",
        test: ("java -ea -cp classes workload.LibraryTest", "all passed"),
    },
];

pub fn tests() -> Vec<Test> {
    let conforms = |language: Language| {
        Test::new(&format!("the_{}_package_conforms", language.name), move || {
            let folder = fixture();
            typed(folder.path(), language.build).assert(0, "");
            conformance::all(language, folder.path());
            typed(folder.path(), language.test.0).assert(0, language.test.1);
        })
        .needs_program(PYTHON, "python3")
        .needs_program(language.program.0, language.program.1)
    };
    LANGUAGES.map(conforms).into_iter().chain(projects::tests()).collect()
}

/// A copy of the fixture. The Go package is in `squall`, and the JavaScript package where only a search path finds it.
fn fixture() -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let copy = r#"cp -rL "$PACKAGES"/cli/tests/cluster/languages/fixture/. . && mkdir lib &&
        cp -r "$PACKAGES/javascript" lib/squall"#;
    typed(folder.path(), copy).assert(0, "");
    folder
}

/// A shell in `folder` with the binary under test on its `PATH`.
fn shell(folder: &Path, line: &str) -> Command {
    let binary = squall();
    let bin = Path::new(binary.get_program()).parent().expect("a folder").display();
    let path = format!("{bin}:{}", std::env::var("PATH").expect("a PATH"));
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).current_dir(folder).env("PATH", path).env("PACKAGES", root().join("harness"));
    for (removed, _) in binary.get_envs() {
        shell.env_remove(removed);
    }
    shell
}

struct Typed(Done);

fn typed(folder: &Path, line: &str) -> Typed {
    Typed(finish(&mut shell(folder, &format!("exec >&2; {line}"))))
}

impl Typed {
    #[track_caller]
    fn assert(&self, code: i32, says: &str) -> &Self {
        let Done { code: found, stderr, .. } = &self.0;
        assert!(
            *found == Some(code) && stderr.contains(says),
            "{found:?}, not {code} with `{says}`:\n{stderr}"
        );
        self
    }
}
