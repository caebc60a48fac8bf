//! A system is read once, whatever describes it, and is stored with its runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value as Json;
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::{clusters, etcd, python};
use crate::support::{Done, finish, only_run, squall, wait_until};

const IDLE: &str =
    "name: idle\nprograms: [{name: p, command: [sleep, infinity]}]\nready: {command: ['true']}\n";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("a_hunt_ignores_a_description_that_is_saved_meanwhile", saving_changes_nothing),
        Test::new("raft_kv_is_a_role_that_changes_its_members", || {
            built_in_role(
                "simulated",
                "{system: raftkv, count: 3, options: {snapshot_entries: '{option.n}'}}",
                "membership",
            )
        }),
        clusters("etcd_is_a_role_with_maintenance", || {
            built_in_role(
                "local",
                "{system: etcd, count: 3, options: {flags: ['--max-txn-ops=64']}}",
                "maintenance",
            )
        })
        .needs(etcd),
        Test::new("a_role_has_its_own_maintenance_tasks", tasks_of_a_role),
        Test::new("no_task_of_maintenance_begins_after_its_fault", a_slow_task),
        Test::new("a_snapshot_of_etcd_ends_after_a_read_error", an_endless_snapshot).needs(etcd).nightly(),
        Test::new("a_run_keeps_its_system_without_secrets", stored_without_secrets),
        Test::new("a_shipped_system_repeats_with_another_cache", another_cache).needs(python),
        Test::new("check_refuses_what_a_run_refuses", check_refuses),
    ]
}

struct Project(TempDir);

impl Project {
    fn with(description: &str) -> Project {
        let project = Project(tempfile::tempdir().expect("a folder"));
        fs::create_dir(project.path("app")).expect("a folder");
        project.save(description);
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn save(&self, description: &str) {
        fs::write(self.path("app/target.yaml"), description).expect("a file");
    }

    fn squall(&self, words: &str) -> Command {
        let mut command = squall();
        command.current_dir(self.0.path()).args(words.split(' '));
        command
    }

    #[track_caller]
    fn ends_with(&self, code: i32, words: &str) -> Done {
        let done = finish(&mut self.squall(words));
        assert_eq!(done.code, Some(code), "{words}: {}", done.stderr);
        done
    }

    fn run(&self) -> PathBuf {
        only_run(&self.path("store")).canonicalize().expect("a run")
    }
}

fn effective<'a>(done: &'a Done, kind: &'a str) -> impl Iterator<Item = &'a Json> {
    let faults = done.json["runs"][0]["faults"].as_array().expect("faults");
    faults.iter().filter(move |fault| fault["kind"] == kind && fault["effective"] == true)
}

fn saving_changes_nothing() {
    let project = Project::with(IDLE);
    let mut hunt =
        project.squall("hunt app --faults kill --keep-going --no-shrink --parallel 1 --seeds 12 --seed 1");
    let hunt = hunt.stderr(Stdio::piped()).spawn().expect("squall starts");
    let runs =
        || fs::read_to_string(project.path("store/latest/seeds.jsonl")).unwrap_or_default().lines().count();
    wait_until("the first run", || runs() > 0);
    project.save(&IDLE.replace("infinity", "'0'"));
    let before = runs();
    let ended = hunt.wait_with_output().expect("the hunt ends");
    assert!(
        ended.status.success() && runs() == 12,
        "after {before}: {}",
        String::from_utf8_lossy(&ended.stderr)
    );
}

fn built_in_role(provider: &str, role: &str, fault: &str) {
    let project = Project::with(&format!(
        "name: app\noptions: {{n: 50}}\nroles:\n  app: {{depends_on: store, command: 'echo {{store.endpoints.client}}; exec sleep 999'}}\n  \
         store: {role}\n"
    ));
    let campaign = format!(
        "targets: [app/target.yaml]\nwarm_up: 0s\ntime_limit: 2s\nschedule: [{{at: 500ms, for: 1s, fault: {fault}}}]"
    );
    fs::write(project.path("campaign.yaml"), campaign).expect("a file");
    let done = project.ends_with(0, &format!("run . --provider {provider} --seed 1 --format json"));
    let nodes = &effective(&done, fault).next().expect("a fault with an effect")["nodes"];
    assert!(nodes[0].as_str().expect("a node").starts_with("store"), "{nodes}");
    let endpoints = fs::read_to_string(project.run().join("nodes/app/app.log")).expect("a log");
    assert_eq!(endpoints.matches(',').count(), 2, "{endpoints}");
}

fn tasks_of_a_role() {
    let project = Project::with(
        "name: app\nroles:\n  web: {command: [sleep, infinity]}\n  \
         db: {count: 2, command: [sleep, infinity], maintenance: {vacuum: 'test {name}:{id} = db2:2'}}\n",
    );
    let campaign = "targets: [app/target.yaml]\ntime_limit: 2s\nschedule: [{at: 0s, for: 1s, fault: maintenance, on: db2}]";
    fs::write(project.path("campaign.yaml"), campaign).expect("a file");
    let done = project.ends_with(0, "run campaign.yaml --provider simulated --seed 1 --format json");
    let task = effective(&done, "maintenance").next().expect("a task that succeeded");
    assert_eq!((&task["nodes"][0], &task["evidence"]["done"]), (&"db2".into(), &1.into()));
}

fn a_slow_task() {
    let project = Project::with(
        "name: app\nroles:\n  db: {count: 2, command: [sleep, infinity], maintenance: {vacuum: sleep 8}}\n",
    );
    let campaign = "targets: [app/target.yaml]\ntime_limit: 2s\nschedule: [{at: 0s, for: 1s, fault: maintenance, on: db}]";
    fs::write(project.path("campaign.yaml"), campaign).expect("a file");
    let done = project.ends_with(0, "run campaign.yaml --provider simulated --seed 1 --format json");
    let task = effective(&done, "maintenance").next().expect("a task that succeeded");
    assert_eq!((task["nodes"].as_array().map(Vec::len), &task["evidence"]["done"]), (Some(2), &1.into()));
    assert_eq!(task["evidence"]["not_done"], 1);
}

fn an_endless_snapshot() {
    let project = Project::with(IDLE);
    let campaign = "targets: [etcd]\nnodes: 1\nworkloads: [register]\ntime_limit: 2s\nrate: 50\nschedule:\n\
                    - {at: 0s, for: 1s, fault: {failpoint-error: {before: read db, times: 1, bounded: false, targets: [all]}}}\n\
                    - {at: 100ms, for: 1s, fault: {maintenance: {kinds: [snapshot], every: 300ms}}}";
    fs::write(project.path("campaign.yaml"), campaign).expect("a file");
    project.ends_with(0, "run campaign.yaml --provider simulated --seed 1");
    let (history, _) =
        squall::history::runlog::read_log_file(&project.run().join("history.jsonl.zst")).expect("a log");
    assert!(format!("{:?}", history.faults).contains("only empty parts"), "{:?}", history.faults);
}

fn contains_anywhere(folder: &Path, text: &str) -> String {
    let found = Command::new("grep").arg("-rl").arg(text).arg(folder).output().expect("grep runs");
    String::from_utf8_lossy(&found.stdout).into_owned()
}

fn stored_without_secrets() {
    let description = "name: app\nroles:\n  web:\n    env: {API_TOKEN: open-sesame, DB: 'pg://me:hunter-two@db/x'}\n    \
                       command: 'echo ${#API_TOKEN} ${#DB}; exec sleep 999'\n";
    let project = Project::with(description);
    project.ends_with(0, "run app/target.yaml --provider simulated --faults none --time-limit 1s --seed 1");
    let run = project.run();
    assert_eq!(fs::read_to_string(run.join("nodes/web/web.log")).expect("a log"), "11 23\n");
    let system = fs::read_to_string(run.join("system.json")).expect("the system");
    assert!(system.contains("exec sleep 999") && system.contains("<secret API_TOKEN>"), "{system}");
    assert_eq!(["open-sesame", "hunter-two"].map(|secret| contains_anywhere(&run, secret)), ["", ""]);

    project.save(&description.replace("999", "998"));
    let again = finish(project.squall("replay --store again").arg(&run));
    assert!(again.stderr.contains("roles.web.programs"), "{}", again.stderr);
}

fn another_cache() {
    let project = Project::with(IDLE);
    let with_cache =
        |cache: &str, words: &str| finish(project.squall(words).env("XDG_CACHE_HOME", project.path(cache)));
    let first = with_cache("runner", "run toy-retry/duplication --provider simulated");
    assert_eq!(first.code, Some(0), "{}", first.stderr);
    fs::remove_dir_all(project.path("runner")).expect("the first cache");
    let again = with_cache("my/laptop", "replay store/latest --store again");
    assert!(again.stderr.contains("same run, 1 of 1"), "{}", again.stderr);
}

fn check_refuses() {
    let project = Project::with(&format!("ipv6: true\n{IDLE}"));
    for (words, says) in [
        ("run raftkv --faults failpoint-kill", "does not intercept system calls"),
        ("run raftkv --faults cpu --provider simulated", "cannot limit"),
        ("run app --provider simulated", "no IPv6 addresses"),
        ("run app --provider maelstrom", "only the target `maelstrom`"),
    ] {
        for words in [words.to_owned(), format!("{words} --check")] {
            let said = project.ends_with(254, &words).stderr;
            assert!(said.contains(says) && !project.path("store").exists(), "{words}: {said}");
        }
    }
}
