//! Workloads that a client defines.

use std::process::Command;

use super::{PYTHON, Run, fixture};
use crate::documented::root;
use crate::support::{finish, only_run, squall};

fn simulated(mode: &str) -> Run {
    Run::of("simulated", &format!("mode: {mode}"), "")
}

pub fn properties_decide() {
    simulated("stuck").assert(1, "`it settles` did not become true: still stuck after True");
    simulated("stuck-jobs").assert(1, "`it settles` did not become true: two are stuck (#1, #2)");
    simulated("unreached").assert(2, "`reached` was never true");
    let run = simulated("audit");
    run.assert(1, "`the first is blamed` was violated: on purpose (#0)");
    let latest = run.store.path().join("latest");
    let junit = squall().arg("export").arg(&latest).args(["--to", "junit"]).output().expect("it runs");
    let report = std::fs::read(only_run(run.store.path()).join("report.html")).expect("a report");
    for document in [junit.stdout, report] {
        assert!(String::from_utf8_lossy(&document).contains("the first is blamed"));
    }
    Run::of("simulated", "mode: audit", "expect: {invalid: [the first is blamed]}").assert(0, "as expected");
}

pub fn a_model_checks_linearizability() {
    simulated("shared").assert(0, "Valid");
    let run = simulated("split");
    assert_eq!(run.assert(1, "INVALID").result()["checks"]["linearizable"]["valid"], false);
    let dir = only_run(run.store.path());
    let analyze = || finish(squall().arg("analyze").arg(&dir)).code;
    assert_eq!(analyze(), Some(1));
    std::fs::remove_file(dir.join("model.json")).expect("the stored verdict");
    assert_eq!(analyze(), Some(1), "the log has the verdict too");
}

pub fn errors_in_test_code_are_no_verdicts() {
    simulated("typo").assert(255, "KeyError: 'missing'").assert(255, "workload.py\", line");
    simulated("bad-model").assert(255, "AttributeError");
}

pub fn the_package_runs_and_checks() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut python = Command::new(PYTHON);
    python.arg("-B").arg(fixture("library.py")).arg(fixture("target.yaml")).current_dir(dir.path());
    python
        .env("PYTHONPATH", root().join("harness/python"))
        .env("SQUALL_BINARY", env!("CARGO_BIN_EXE_squall"));
    let done = finish(&mut python);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
}
