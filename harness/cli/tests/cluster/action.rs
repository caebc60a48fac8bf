//! Starts the tests of `action.yml` and of the runner that executes its steps. They are in `.ci/runner/tests`.

use std::process::Command;

/// The distribution's own interpreter, which has its package of PyYAML.
const PYTHON: &str = "/usr/bin/python3";

pub fn missing() -> Option<String> {
    let has_yaml = Command::new(PYTHON).args(["-c", "import yaml"]).output();
    let has_yaml = has_yaml.is_ok_and(|output| output.status.success());
    let no_yaml = (!has_yaml).then(|| "PyYAML is not installed (apt-get install python3-yaml)".to_owned());
    no_yaml.or_else(|| squall_testing::missing_program("git", "git"))
}

/// Runs a module or a class of tests.
pub fn passes(tests: &str) {
    let done = Command::new(PYTHON)
        .args(["-B", "-m", "unittest", &format!("runner.tests.{tests}")])
        .current_dir(crate::documented::root().join(".ci"))
        .env("SQUALL", env!("CARGO_BIN_EXE_squall"))
        .output()
        .expect("Python");
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success() && !said.contains("Ran 0 tests"), "{said}");
}
