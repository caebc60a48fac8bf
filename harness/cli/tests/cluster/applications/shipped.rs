//! The systems that ship inside the binary, and the example applications.

use std::path::Path;
use std::process::Command;

use squall_testing::Test;

use super::PYTHON;
use crate::documented::{commands, root};
use crate::needs::clusters;
use crate::support::{Done, finish, squall};

/// The applications that have the campaigns `bug` and `sound`.
const EXAMPLES: [&str; 6] = ["checkout", "two-phase", "saga", "redis-lock", "stale-cache", "clock-ids"];
const BUGS_OF_THE_SHOP: [(&str, &str); 6] = [
    ("key-after-commit", "no-order-is-charged-twice"),
    ("blind-retry", "no-order-is-charged-twice"),
    ("oversell", "stock-is-not-negative"),
    ("dual-write", "every-charge-has-its-event"),
    ("delete-first", "every-charge-has-its-event"),
    ("no-reconnect", "every-charge-has-its-event"),
];

pub(super) fn missing_systems() -> Option<String> {
    let drivers = Command::new(PYTHON).args(["-c", "import psycopg2, redis"]).output();
    let servers = [crate::postgresql::missing(), squall_testing::missing_program("redis-server", "redis")];
    let present = drivers.is_ok_and(|output| output.status.success()) && servers.iter().all(Option::is_none);
    (!present)
        .then(|| "needs apt-get install postgresql redis-server python3-psycopg2 python3-redis".to_owned())
}

pub fn gate() -> Vec<Test> {
    let example = |name: &'static str| {
        Test::new(&format!("example_{}_has_a_bug_and_a_sound_twin", name.replace('-', "_")), move || {
            let home = tempfile::tempdir().expect("a folder");
            assert_says(&typed(home.path(), &format!("squall run {name}")), 0, "INVALID (as expected)");
            assert_says(&typed(home.path(), &format!("squall run {name}/sound")), 0, "Valid");
        })
    };
    let applications = [
        clusters("the_tutorial_finds_a_double_charge", || tutorial("squall doctor")).nightly(),
        Test::new("the_tutorial_works_in_a_simulation", || tutorial("squall doctor --provider simulated")),
        Test::new("a_job_beside_a_system_has_the_options_of_its_own_description", job_beside_a_system),
        Test::new("postgresql_restarts_after_a_kill_that_leaves_its_lock_file_empty", empty_lock_file),
    ];
    // Most start PostgreSQL at least twice, so the gate has only a sample.
    let sampled = |name| {
        if name == "clock-ids" { example(name) } else { example(name).nightly() }
    };
    let applications = applications.into_iter().chain(EXAMPLES.map(sampled));
    let others = [
        Test::new("every_example_ships_and_can_be_copied", every_example_ships),
        clusters("the_go_skeleton_works", || skeleton("go", "go build client.go"))
            .needs_program("go", "golang-go"),
    ];
    applications.map(|test| test.needs(missing_systems)).chain(others).collect()
}

pub fn nightly() -> Vec<Test> {
    let hunt = |(bug, signature): (&'static str, &'static str)| {
        let test = Test::new(&format!("a_hunt_finds_the_shop_bug_{}", bug.replace('-', "_")), move || {
            let home = tempfile::tempdir().expect("a folder");
            let command = format!(
                "squall new-target shop --from shop && squall hunt shop/campaign.yaml --seed 1 --seeds 60 --no-shrink \
                 --format json --target '{{shop/target.yaml: {{bug: {bug}}}}}'"
            );
            assert_says(&typed(home.path(), &command), 1, signature);
        });
        test.needs(missing_systems)
    };
    let typescript =
        clusters("the_typescript_skeleton_works", || skeleton("typescript", "npm install && npm run build"));
    BUGS_OF_THE_SHOP.map(hunt).into_iter().chain([typescript.needs_program("npm", "npm")]).collect()
}

/// Runs a command line in an empty folder, with a cache of its own.
fn typed(folder: &Path, line: &str) -> Done {
    let bin = Path::new(squall().get_program()).parent().expect("a folder").display().to_string();
    let path = format!("{bin}:{}", std::env::var("PATH").expect("a PATH"));
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("exec >&2; {line}")]).current_dir(folder).env("PATH", path);
    if line.contains("squall") {
        shell.env("XDG_CACHE_HOME", folder.join("cache"));
    }
    // The doctor keeps its logs in a temporary folder.
    finish(shell.envs(line.contains("squall doctor").then_some(("TMPDIR", folder))))
}

#[track_caller]
fn assert_says(done: &Done, code: i32, text: &str) {
    assert!(
        done.code == Some(code) && done.stderr.contains(text),
        "{:?}, not {code} with `{text}`:\n{}",
        done.code,
        done.stderr
    );
}

/// `doctor` replaces the only command that needs a real cluster.
fn tutorial(doctor: &str) {
    let home = tempfile::tempdir().expect("a folder");
    let expected = [
        (0, "is a copy of `shop`"),
        (0, "Ready to be tested"),
        (1, "`no order is charged twice` was violated"),
        (0, "Valid"),
    ];
    let mut typed_in = commands(&root().join("docs/tutorial.md"));
    // A hunt needs luck, so it is tested every night.
    typed_in.retain(|command| command.starts_with("squall") && !command.starts_with("squall hunt"));
    assert_eq!(typed_in.len(), expected.len(), "{typed_in:?}");
    for (command, (code, text)) in typed_in.iter().zip(expected) {
        assert_says(&typed(home.path(), &command.replace("squall doctor", doctor)), code, text);
    }
}

/// PostgreSQL has an option `isolation` too, and none named `word`.
fn job_beside_a_system() {
    let home = tempfile::tempdir().expect("a folder");
    let description = "name: app\noptions: {isolation: mine, word: too}\nroles:\n  db:\n    system: postgresql\n    \
        jobs: {command: 'echo got {option.isolation} {option.word} >&2; exit 1'}\nclient: {command: [cat]}\n";
    std::fs::write(home.path().join("target.yaml"), description).expect("a file");
    let done = typed(home.path(), "TMPDIR=. squall doctor ./target.yaml --provider simulated");
    assert_says(&done, 1, "got mine too");
}

fn empty_lock_file() {
    let home = tempfile::tempdir().expect("a folder");
    let campaign = "name: lock\nprovider: simulated\ntargets: [postgresql]\nworkloads: [append]\nnodes: 1\n\
        concurrency: 2\nrate: 20\nwarm_up: 500ms\ntime_limit: 5s\nschedule:\n\
        - {at: 500ms, for: 4s, fault: {failpoint-kill: {after: create postmaster.pid, stall: 0s, times: 1}}}\n\
        - {at: 1s, for: 500ms, fault: kill}\n";
    std::fs::write(home.path().join("lock.yaml"), campaign).expect("a file");
    let done = typed(home.path(), "squall run lock.yaml --seed 1");
    assert_says(&done, 0, "failpoint-kill on n1: hits 1");
    assert_says(&done, 0, "Valid");
}

fn every_example_ships() {
    let home = tempfile::tempdir().expect("a folder");
    let listed = typed(home.path(), "squall list targets").stderr;
    let examples =
        std::fs::read_dir(root().join("examples")).expect("a folder").flatten().map(|entry| entry.path());
    for example in examples.filter(|example| example.join("target.yaml").exists()) {
        let name = example.file_name().expect("a name").to_string_lossy().into_owned();
        assert!(listed.contains(&format!("\n{name} ")), "add {name} to examples/systems.txt");
        let copy = format!("copy-of-{name}");
        let line = format!("squall run {name} --check && squall new-target {copy} --from {name}");
        assert_says(&typed(home.path(), &line), 0, "is a copy of");
        for file in
            std::fs::read_dir(&example).expect("a folder").flatten().filter(|file| file.path().is_file())
        {
            let copied = std::fs::read(home.path().join(&copy).join(file.file_name())).ok();
            assert!(
                copied == std::fs::read(file.path()).ok(),
                "{:?} differs; touch examples/systems.txt",
                file.path()
            );
        }
    }
    for (line, text) in [
        ("squall run redis-sentinal", "did you mean `redis-sentinel`?"),
        ("squall run postgresql/serialisable", "did you mean `serializable`?"),
        ("squall run -t postgresq", "did you mean `postgresql`?"),
        ("squall new-target x --from shoop", "did you mean `shop`?"),
    ] {
        assert_says(&typed(home.path(), line), 254, text);
    }
    let advice = typed(home.path(), "squall doctor copy-of-controller/target.yaml --provider simulated");
    assert_says(&advice, 1, "/copy-of-controller' && CGO_ENABLED=0 go build");
    let missing = typed(home.path(), "squall run -t '{postgresql: {bin: /missing}}' -f none");
    assert!(
        missing.code != Some(0) && missing.stderr.contains("apt-get install postgresql"),
        "{}",
        missing.stderr
    );
}

fn skeleton(language: &str, build: &str) {
    let home = tempfile::tempdir().expect("a folder");
    assert_says(&typed(home.path(), &format!("squall new-target db --client {language}")), 0, build);
    assert_says(&typed(&home.path().join("db"), build), 0, "");
    let run = "squall run db/campaign.yaml --faults none --warm-up 0s --time-limit 3s --rate 100";
    assert_says(&typed(home.path(), run), 0, "Valid");
}
