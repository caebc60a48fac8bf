//! What differs on other people's machines: a container's seccomp profile, a closed home, and a trimmed cache.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::process::Command;

use serde_json::json;
use squall_testing::Test;

use crate::needs::{clusters, root};
use crate::support::{Done, finish, only_run, squall};

pub fn tests() -> Vec<Test> {
    let x86_64 =
        || (!cfg!(target_arch = "x86_64")).then(|| "squall moves programs only on x86-64".to_owned());
    vec![
        Test::new("a_container_gives_the_same_run_again", addresses_repeat_without_personality).needs(x86_64),
        Test::new("doctor_tries_a_simulation", doctor_notices_a_refused_call),
        clusters("a_closed_home_lets_a_program_without_root_pass", a_closed_home_is_passed).needs(root),
        Test::new("a_trimmed_cache_is_filled_again", a_trimmed_cache_is_filled_again),
    ]
}

fn compile(dir: &Path, source: &str, program: &str, flags: &[&str]) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/platforms").join(source);
    let mut cc = Command::new("cc");
    let built = finish(
        cc.args(["-Wall", "-Wextra", "-Werror"]).args(flags).arg("-o").arg(dir.join(program)).arg(source),
    );
    assert_eq!(built.code, Some(0), "{}", built.stderr);
}

/// Runs squall in `dir` while the system call `refused` fails, unless that is empty.
fn run(dir: &Path, refused: &str, code: i32, args: &str) -> Done {
    let mut command = squall();
    if !refused.is_empty() {
        command = Command::new(dir.join("refuse"));
        command.args([refused, env!("CARGO_BIN_EXE_squall")]);
    }
    command.current_dir(dir).env("XDG_CACHE_HOME", dir.join("cache"));
    let done = finish(command.args(args.split(' ')).args(["--format", "json"]));
    assert_eq!(done.code, Some(code), "{args}: {}", done.stderr);
    done
}

fn addresses_repeat_without_personality() {
    let dir = tempfile::tempdir().expect("a folder");
    let dir = dir.path();
    compile(dir, "refuse.c", "refuse", &[]);
    for (program, flags) in
        [("pie", ["-fPIE", "-pie"]), ("fixed", ["-fno-PIE", "-no-pie"]), ("static", ["-fPIE", "-static-pie"])]
    {
        compile(dir, "addresses.c", program, &flags);
    }
    let command = "for it in pie fixed static; do {dir}/$it argument; done; exec sleep 900";
    let target = json!({"name": "t", "roles": {"db": {"command": command, "env": {"WORD": "variable"}}}});
    fs::write(dir.join("t.yaml"), target.to_string()).expect("a file");
    let log = |refused: &str, store: &str| {
        run(
            dir,
            refused,
            0,
            &format!(
                "run t.yaml --provider simulated --faults none --time-limit 200ms --seed 1 --store {store}"
            ),
        );
        let node = fs::read_dir(only_run(&dir.join(store)).join("nodes")).expect("nodes").flatten();
        let logs = node.flat_map(|it| fs::read_dir(it.path()).into_iter().flatten().flatten());
        logs.filter_map(|it| fs::read_to_string(it.path()).ok()).collect::<String>()
    };
    let [first, second, outside] =
        [("personality", "a"), ("personality", "b"), ("", "c")].map(|(refused, store)| log(refused, store));
    assert_eq!(first.matches("started with argument variable x86_64 1\n").count(), 3, "{first}");
    assert!(first == second && first != outside, "{first}{second}{outside}");

    assert_eq!(run(dir, "", 0, "replay a/latest --store again").json["same"], 1);
    let inside = run(dir, "personality", 0, "replay c/latest --store again");
    assert!(inside.stderr.contains("this container's seccomp profile"), "{}", inside.stderr);
}

fn doctor_notices_a_refused_call() {
    let dir = tempfile::tempdir().expect("a folder");
    compile(dir.path(), "refuse.c", "refuse", &[]);
    assert_eq!(run(dir.path(), "", 0, "doctor --provider simulated").json["trials"][0]["error"], json!(null));
    let refused = run(dir.path(), "ptrace", 1, "doctor --provider simulated").json;
    assert!(refused["trials"][0]["error"].as_str().is_some_and(|it| it.contains("ptrace")), "{refused}");
}

fn a_closed_home_is_passed() {
    let dir = tempfile::tempdir().expect("a folder");
    let home = dir.path().join("home");
    fs::create_dir(&home).expect("a folder");
    for (owner, keys) in [
        (1001, "unprivileged: true\nsetup: {command: 'cp {dir}/t.yaml {data}'}"),
        (0, "setup: {command: 'setpriv --reuid 1000 ls {data}'}"),
    ] {
        let target =
            "name: t\nready: {command: ['true']}\nprograms: [{name: idle, command: [sleep, '900']}]\n";
        fs::write(home.join("t.yaml"), target.to_owned() + keys).expect("a file");
        chown(&home, Some(owner), Some(owner))
            .and_then(|()| fs::set_permissions(&home, Permissions::from_mode(0o700)))
            .expect("root");
        run(&home, "", 0, "run t.yaml --nodes 1 --faults none --time-limit 200ms");
        assert_eq!(home.metadata().expect("a folder").mode() & 0o777, 0o700);
    }
}

fn a_trimmed_cache_is_filled_again() {
    let dir = tempfile::tempdir().expect("a folder");
    let files = |more: &[&str]| {
        let listed =
            Command::new("find").current_dir(dir.path()).args(["cache", "-type", "f"]).args(more).output();
        String::from_utf8_lossy(&listed.expect("find runs").stdout).lines().count()
    };
    run(dir.path(), "", 0, "run toy-retry/sound --check");
    let whole = files(&[]);
    for trimmed in ["*", "*.py"] {
        assert!(files(&["-name", trimmed, "-print", "-delete"]) > 0);
        run(dir.path(), "", 0, "run toy-retry/sound --check");
        assert_eq!(files(&[]), whole);
    }
}
