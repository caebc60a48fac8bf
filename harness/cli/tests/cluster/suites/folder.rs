//! How a test sees its project's folder.

use std::os::unix::fs::{PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use super::{Project, expect};

const KEYS: &str = "targets: [target.yaml]\ntime_limit: 100ms";

fn target(test: &str) -> String {
    format!("name: t\nroles: {{db: {{command: [sleep, infinity]}}}}\ntest: {{finally: '{test}'}}\n")
}

pub fn hides_runs(provider: &str) {
    let walk = target("found=$(find store -type f 2>&1); echo $found; test \"$found\" = store/orders/own.go");
    let project = Project::new(&[("target.yaml", &walk), ("store/orders/own.go", "")]);
    let [first, second] = [0, 1].map(|_| expect(&mut project.campaign(provider, KEYS), 0, &[]));
    assert_eq!(first.json["runs"][0]["hash"], second.json["runs"][0]["hash"]);
}

/// As pytest does from the folder that its arguments share with its working directory.
pub fn is_found_by_listing() {
    let walk = "d={dir}; while [ $d != / ]; do ls $(dirname $d) | grep -qx $(basename $d) || exit 1; d=$(dirname $d); done";
    let project = Project::new(&[("target.yaml", &target(walk))]);
    expect(&mut project.campaign("simulated", KEYS), 0, &[]);
}

pub fn is_writable() {
    const NOBODY: u32 = 65534;
    // Nodes get folders of their own below /var in any case.
    let top = tempfile::tempdir_in("/opt").expect("a folder");
    let (project, binary) = (top.path().join("project"), top.path().join("squall"));
    std::fs::set_permissions(top.path(), std::fs::Permissions::from_mode(0o755)).expect("its own folder");
    std::fs::create_dir_all(project.join("tests")).expect("a folder");
    std::fs::write(project.join("target.yaml"), target("echo 1 > coverage && echo 1 > tests/cache"))
        .expect("a file");
    [project.join("tests"), project.clone()]
        .iter()
        .for_each(|it| chown(it, Some(NOBODY), Some(0)).expect("root may"));
    // The build's own folder may be closed to others. A child copies it, so that no other test inherits the open file.
    assert!(
        Command::new("cp").arg(env!("CARGO_BIN_EXE_squall")).arg(&binary).status().expect("cp").success()
    );
    let mut command = Command::new(binary);
    command.current_dir(&project).uid(NOBODY).gid(NOBODY).env("HOME", &project);
    expect(command.args("run target.yaml --faults none --warm-up 0s --time-limit 100ms".split(' ')), 0, &[]);
    assert!(!project.join("coverage").exists());
}
