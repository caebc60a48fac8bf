//! Services of Compose files behave as under Docker.

mod project;

use std::fs;
use std::path::PathBuf;

use serde_json::Value as Json;
use squall_cluster::Capability::{Clock, Disk};
use squall_testing::Test;

use crate::needs::{can, clusters, root};
use project::{PHRASE, Project, facts, fixture, shell};

/// The Compose files that the tests below run.
const FILES: [&str; 4] = ["compose.yaml", "published.yaml", "slow.yaml", "built.yaml"];
const SHORT: &str = "warm_up: 1s\ntime_limit: 4s\nrecovery_limit: 10s\n";

pub fn tests() -> Vec<Test> {
    let on_local = |name, test: fn()| clusters(name, test).needs(can(Clock)).needs(can(Disk));
    let tests = [
        Test::new("services_behave_as_under_docker_in_a_simulation", behave_and_repeat),
        on_local("services_behave_as_under_docker_on_local", || {
            drop(behave_and_lose_power(&Project::new(), "local"))
        }),
        on_local("services_behave_as_under_docker_for_an_ordinary_user", behave_for_an_ordinary_user)
            .needs(root),
        Test::new("services_get_the_time_that_their_checks_and_ports_need", get_their_time).nightly(),
        Test::new("services_do_not_start_with_the_temporary_server_of_a_dependency", await_the_real_server),
        Test::new("services_that_end_are_judged_by_their_keys", are_judged_when_they_end),
        Test::new("services_publish_ports_in_a_simulation", || publish_ports("simulated")),
        clusters("services_publish_ports_on_local", || publish_ports("local")),
        Test::new("services_are_built", are_built).needs_program("buildah", "buildah").needs(root).nightly(),
        Test::new("services_run_every_honoured_key", use_every_honoured_key),
    ];
    tests.map(|test| test.needs_program("perl", "perl-base").needs_program("flock", "util-linux")).into()
}

/// Runs the main file, and ends `owner` with the fault `crash`. Returns what squall has said, and the run's folder.
fn behave(project: &Project, provider: &str, crash: &str) -> (String, PathBuf) {
    let step = |fault: &str, on: &str| format!("{{at: 0s, for: 200ms, fault: {{{fault}: {{on: {on}}}}}}}");
    let (crash, stop) = (step(crash, "owner"), step("stop", "stopped"));
    let keys = format!("warm_up: 0s\ntime_limit: 1s\nschedule: [{crash}, {stop}]");
    let (done, run) = project.run("compose.yaml", provider, &keys);
    // The prompt of the interactive shell depends on its version, and what survives depends on the fault.
    let is_fixed = |line: &&str| !line.starts_with("shell: ") && !line.starts_with("owner: again");
    let facts: String = facts(&run).split_inclusive('\n').filter(is_fixed).collect();
    assert_eq!(done.code, Some(0), "{}\n{facts}", done.stderr);
    assert!(facts == fs::read_to_string(fixture("expected.txt")).expect("a file"), "{facts}");
    assert!(done.stderr.contains("`set-up` ended with exit code 0 before any fault"), "{}", done.stderr);
    shell(project.path(), &format!("diff -r project {:?} >&2", fixture("project")));
    assert_eq!(shell(&run, &format!("grep -rlE '{PHRASE}|left alone|key of the file' .. || true")), "");
    (done.stderr, run)
}

fn behave_and_lose_power(project: &Project, provider: &str) -> PathBuf {
    let (said, run) = behave(project, provider, "power-loss");
    assert!(facts(&run).contains("owner: again: flushed original original public\n"), "{}", facts(&run));
    assert!(said.contains("disk faults do not reach /exchange on `reader`"), "{said}");
    assert!(!said.contains("/keys") && !said.contains("/scratch"), "{said}");
    // Of the user's files, the run keeps only what has changed.
    assert_eq!(shell(&run, "cat nodes/owner/data/.mounted/data/*"), "flushed\n");
    run
}

/// Ordinary users of some machines cannot open `/dev/fuse`, which a power loss on `local` needs.
fn behave_for_an_ordinary_user() {
    let project = Project::new().of_nobody();
    let facts = facts(&behave(&project, "local", "kill").1);
    assert!(
        facts.contains("again: flushed original unflushed original unflushed public unflushed\n"),
        "{facts}"
    );
    behave_and_lose_power(&project, "simulated");
}

fn behave_and_repeat() {
    let project = Project::new();
    let run = behave_and_lose_power(&project, "simulated");
    let replay = || project.squall(&["replay", &run.to_string_lossy(), "--times", "1"]).stderr;
    let same = replay();
    assert!(same.contains("same run, 1 of 1"), "{same}");
    fs::write(project.path().join("project/data/file"), "edited\n").expect("a file");
    let changed = replay();
    assert!(changed.contains("data/file changed"), "{changed}");
}

fn get_their_time() {
    let step = |fault: &str, on: &str| format!("{{at: 0s, for: 1s, fault: {{{fault}: {{on: {on}}}}}}}");
    let kill = format!("{SHORT}schedule: [{}, {}]", step("kill", "slow-start"), step("stop", "slow-stop"));
    let project = Project::new();
    let (done, run) = project.run("slow.yaml", "simulated", &kill);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    assert_eq!(facts(&run), "after-exposing: exposing says\nslow-stop: saved\n");
    assert!(!done.stderr.contains("too short for a first start"), "{}", done.stderr);
    let unused: Vec<_> =
        done.stderr.lines().filter(|line| line.contains("opened none of its ports")).collect();
    let has = |node: &str, ports: &str| unused.iter().any(|line| line.contains(node) && line.contains(ports));
    assert!(unused.len() == 2 && has("`worker`", "(9000)") && has("`debugged`", "(5678)"), "{}", done.stderr);
    let compose = "services: {app: {image: box, command: late 70, healthcheck: {interval: 30s, retries: 3}}}";
    fs::write(project.path().join("project/late.yaml"), compose).expect("a file");
    let (done, _) =
        project.run("late.yaml", "simulated", &format!("{SHORT}schedule: [{}]", step("kill", "app")));
    assert!(
        done.code == Some(0) && done.stderr.contains("too short for a first start of 7"),
        "{}",
        done.stderr
    );
}

fn await_the_real_server() {
    let project = Project::new();
    let compose = "services:
  db:
    image: box
    entrypoint: [sh, -c, ': > /dev/shm/done; sleep 0.5; mv /dev/shm/done /dev/shm/set-up; exec facts listen 3 9000']
  app: {image: box, command: connect db 9000, depends_on: {db: {condition: service_healthy}}}
";
    fs::write(project.path().join("project/settles.yaml"), compose).expect("a file");
    let (done, run) = project.run("settles.yaml", "simulated", SHORT);
    assert_eq!((done.code, &*facts(&run)), (Some(0), "app: db says\n"), "{}", done.stderr);
}

fn are_judged_when_they_end() {
    let project = Project::new();
    let ends = |script: &str, keys: &str| {
        format!("entrypoint: [sh, -c, '{script}'], healthcheck: {{disable: true}}, {keys}")
    };
    let limited = "deploy: {restart_policy: {max_attempts: 2}}";
    for (service, is_violation, message, starts) in [
        (ends("echo; sleep 0.5; exit 3", limited), true, "`max_attempts` is 2", 3),
        (
            ends("echo; exit 3", &format!("ports: [80], {limited}")),
            false,
            "ended while starting (exit code 3",
            3,
        ),
        (
            ends("echo; exit 3", "restart: 'on-failure:1', x-squall: {once: true}"),
            false,
            "which runs once",
            2,
        ),
        (ends("echo; sleep 3", ""), true, "after the faults began; if it is a set-up", 1),
        (ends("echo", "ports: [80]"), false, "if it is a set-up, give it `once: true`", 1),
        (
            "post_start: [{command: cat /nothing}]".to_owned(),
            false,
            "post_start hook 1 `cat /nothing` on app",
            0,
        ),
    ] {
        let compose = format!("services:\n  db: {{image: box}}\n  app: {{image: box, {service}}}\n");
        fs::write(project.path().join("project/ends.yaml"), compose).expect("a file");
        let pause = format!("{SHORT}schedule: [{{at: 0s, for: 1s, fault: {{pause: {{on: db}}}}}}]");
        let (done, run) = project.run("ends.yaml", "simulated", &pause);
        assert!(done.code != Some(0) && (done.code == Some(1)) == is_violation, "{service}: {}", done.stderr);
        assert!(done.stderr.contains(message), "{service}: {}", done.stderr);
        assert_eq!(shell(&run, "wc -l < nodes/app/app.log").trim(), starts.to_string(), "{service}");
    }
}

fn publish_ports(provider: &str) {
    let pause = "warm_up: 1s\ntime_limit: 2s\nschedule: [{at: 0s, for: 500ms, fault: pause}]";
    let (done, _) = Project::new().run("published.yaml", provider, pause);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    for warning in [
        "`localhost:80` leads to `short:8080`, not to `many:9000`; reach",
        "only 64 of the 73 ports of `many` are published, so not those from 9062 on",
    ] {
        assert!(done.stderr.contains(warning), "{}", done.stderr);
    }
}

fn are_built() {
    let project = Project::new();
    let (graph, run) = (project.path().join("graph"), project.path().join("run"));
    let storage = format!("[storage]\ndriver = \"vfs\"\ngraphroot = {graph:?}\nrunroot = {run:?}\n");
    fs::write(project.path().join("storage.conf"), storage).expect("a file");
    shell(project.path(), "mv root project/built");
    let (done, run) = project.run("built.yaml", "simulated", SHORT);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    assert_eq!(
        facts(&run),
        "from-file: in / with argument and 0 raw characters\ninline: in / with inline and 0 raw characters\n"
    );
}

/// Whether a value has the key at this path, in which `*` stands for any name. Lists are looked through.
fn has_key(value: &Json, path: &[&str]) -> bool {
    let Some((first, rest)) = path.split_first() else { return true };
    match value {
        Json::Array(items) => items.iter().any(|item| has_key(item, path)),
        Json::Object(entries) => {
            entries.iter().any(|(key, value)| (*first == "*" || key == first) && has_key(value, rest))
        }
        _ => false,
    }
}

fn use_every_honoured_key() {
    let read = |name| fs::read_to_string(fixture("project").join(name)).expect("a file");
    let files = Json::Array(FILES.map(|name| serde_yaml::from_str(&read(name)).expect("YAML")).into());
    let mut keys = squall_compose::internal::honoured_keys();
    assert!(keys.iter().any(|key| key == "services.*.healthcheck.timeout"), "{keys:?}");
    keys.retain(|key| !has_key(&files, &Vec::from_iter(key.split('.'))));
    assert!(
        keys.is_empty(),
        "use these keys in one of {FILES:?}, and print a fact that depends on each: {keys:?}"
    );
}
