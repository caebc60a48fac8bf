//! Compose files and images, with an image that is built here from the machine's programs.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;
use squall_cluster::Capability::{Clock, Disk};
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::{can, clusters, root};
use crate::support::{Done, finish, only_run};

const NOBODY: u32 = 65534;
const PROGRAMS: &str = "sh cat chown cut find getent id rm setpriv sleep stat sync wc";
const PASSWORD: &str = "correct-horse";
const STOP_AND_CLOCK: &str = "{at: 0s, for: 200ms, fault: {stop: {on: db}}}, \
     {at: 0s, for: 2s, fault: {clock: {on: app}}, plan: {kind: jump, offset_seconds: 3600}}";
const POWER_LOSS: &str = "{at: 0s, for: 200ms, fault: {power-loss: {on: db}}}";

pub fn tests() -> Vec<Test> {
    let tests = [
        Test::new("a_compose_file_runs_in_a_simulation", || {
            let project = Project::new();
            project.runs_as_in_docker("simulated", None);
            project.loses_what_it_has_not_flushed("simulated");
        }),
        Test::new("a_compose_file_is_checked_without_its_images", is_checked_without_images),
        Test::new("a_replaced_member_loses_its_volumes_and_keeps_its_image", replaces_a_member),
        Test::new("a_compose_file_is_hunted_with_scenarios", is_hunted_with_scenarios),
        Test::new("a_simulated_image_repeats_wherever_its_cache_is", repeats_with_another_cache),
        clusters("a_compose_file_runs_on_local", || Project::new().runs_as_in_docker("local", None))
            .needs(can(Clock)),
        clusters("a_volume_lies_on_the_faulty_disk", || {
            Project::new().loses_what_it_has_not_flushed("local")
        })
        .needs(can(Disk)),
        clusters("an_ordinary_user_runs_a_compose_file", || {
            let project = Project::new();
            project.runs_as_in_docker("local", Some(NOBODY));
            project.runs_as_in_docker("simulated", Some(NOBODY));
        })
        .needs(can(Clock))
        .needs(root),
    ];
    tests.map(|test| test.needs_program("cc", "gcc").needs_program("setpriv", "util-linux")).into()
}

fn fixture(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/images").join(file)
}

fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(folder).output().expect("a shell");
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A folder with the Compose file, its image as `docker save` writes it, and files to bind.
struct Project(TempDir);

impl Project {
    fn new() -> Project {
        let project = Project(tempfile::tempdir().expect("a folder"));
        let (dir, sources) = (project.0.path(), fixture(""));
        fs::set_permissions(dir, Permissions::from_mode(0o777)).expect("its own folder");
        let layer = shell(
            dir,
            &format!(
                r#"umask 022; mkdir -p app/project root/bin root/etc root/data root/own; cp {sources:?}/compose.yaml app
                echo original > app/project/file; echo other > app/project/other
                for name in {PROGRAMS}; do cp -L "$(ls /usr/bin/$name /bin/$name 2>/dev/null | head -n 1)" root/bin; done
                ldd root/bin/* | grep -o ' /[^ ]*\|	/[^ ]*' | sort -u | xargs cp -L --parents -t root
                cp root/lib*/ld-linux-*.so.? root/own/loader
                cc -DLOADER -Wl,--dynamic-linker=/own/loader -o root/bin/loader {sources:?}/programs.c
                cc -static -o root/bin/clock {sources:?}/programs.c
                install -m 755 {sources:?}/entrypoint root/bin
                printf 'root:x:0:0::/root:/bin/sh\nserver:x:999:999::/data:/bin/sh\n' > root/etc/passwd
                printf 'root:x:0:\nserver:x:999:\n' > root/etc/group
                echo yes > root/data/seed
                tar -cf layer.tar -C root .; sha256sum < layer.tar"#
            ),
        );
        let config = json!({
            "architecture": std::env::consts::ARCH, "os": "linux",
            "rootfs": {"type": "layers", "diff_ids": [format!("sha256:{}", &layer[..64])]},
            "config": {"Entrypoint": ["entrypoint"], "Cmd": ["serve"], "Env": ["FROM_IMAGE=image"],
                       "WorkingDir": "/data", "Volumes": {"/data": {}}, "StopSignal": "SIGUSR1"},
        });
        let manifest = json!([{"Config": "config.json", "RepoTags": ["fixture:1"], "Layers": ["layer.tar"]}]);
        fs::write(dir.join("config.json"), config.to_string()).expect("a file");
        fs::write(dir.join("manifest.json"), manifest.to_string()).expect("a file");
        shell(dir, "tar -cf image.tar manifest.json config.json layer.tar; chmod a+r image.tar");
        project
    }

    /// Runs squall with a home of this name, which holds its cache and its store.
    fn squall(&self, home: &str, user: Option<u32>, args: &[&str]) -> Done {
        let (dir, mut binary) = (self.0.path(), PathBuf::from(env!("CARGO_BIN_EXE_squall")));
        // The build's own folder may be closed to others.
        if user.is_some() {
            let copy = dir.join("squall");
            if !copy.exists() {
                shell(dir, &format!("install -m 755 {binary:?} squall; chown -R {NOBODY} app"));
            }
            binary = copy;
        }
        let mut command = Command::new(binary);
        command.env_clear().envs([("PATH", "/usr/bin:/bin"), ("WORD", "word"), ("DB_PASSWORD", PASSWORD)]);
        command.env("HOME", dir.join(home)).env("SQUALL_IMAGES", dir.join("image.tar")).current_dir(dir);
        user.map(|user| command.uid(user).gid(user));
        finish(command.args(args).args(["--format", "json"]))
    }

    /// Runs the Compose file with these steps, and returns the folder of the valid run.
    fn run(&self, provider: &str, user: Option<u32>, steps: &str) -> PathBuf {
        let campaign = format!(
            "provider: {provider}\nseed: 1\ntargets: [app/compose.yaml]\nwarm_up: 0s\ntime_limit: 3s\nschedule: [{steps}]"
        );
        fs::write(self.0.path().join("campaign.yaml"), campaign).expect("a file");
        let store = format!("{provider}/store");
        let done = self.squall(provider, user, &["run", "campaign.yaml", "--store", &store]);
        assert_eq!(done.code, Some(0), "{}", done.stderr);
        only_run(&self.0.path().join(store))
    }

    fn runs_as_in_docker(&self, provider: &str, user: Option<u32>) {
        let run = self.run(provider, user, STOP_AND_CLOCK);
        let start = "user server, owner 999, serve in /data on database, image word {name}\n\
                     seeded yes, setting original, password of 13\nthe setting is read-only\n";
        let again = "again: flushed kept, unflushed volatile, project changed\n";
        let db = log(&run, "db");
        assert!(db.starts_with(&format!("{start}stopped by SIGUSR1\n{start}{again}")), "{db}");
        assert_eq!(log(&run, "prepare"), "prepared for 10.\n");
        assert_eq!(log(&run, "app"), "app 7:8 in /new/folder\nloaded /bin/loader\nthe clock jumped\n");
        assert_eq!(shell(self.0.path(), "cd app/project; grep -r . | sort"), "file:original\nother:other\n");
        assert_eq!(shell(&run, &format!("grep -rl {PASSWORD} .. || true")), "");
        let images = fs::read_to_string(run.join("images.json")).expect("the record of the images");
        assert!(images.contains(&shell(self.0.path(), "sha256sum < config.json")[..64]), "{images}");
    }

    fn loses_what_it_has_not_flushed(&self, provider: &str) {
        let db = log(&self.run(provider, None, POWER_LOSS), "db");
        assert!(db.contains("again: flushed kept, unflushed , project \n"), "{db}");
    }
}

fn log(run: &Path, node: &str) -> String {
    fs::read_to_string(run.join(format!("nodes/{node}/{node}.log"))).expect("a log")
}

fn is_checked_without_images() {
    let mut command = crate::support::squall();
    command.arg("run").arg(fixture("compose.yaml")).arg("--check").env("DB_PASSWORD", PASSWORD);
    let refused = finish(command.env_remove("WORD"));
    assert!(refused.code == Some(254) && refused.stderr.contains("WORD"), "{}", refused.stderr);
    let output = command.env("WORD", "word").output().expect("the binary can be started");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        text.contains("2 nodes") && text.contains("prepare (completed)") && !text.contains(PASSWORD),
        "{text}"
    );
}

fn repeats_with_another_cache() {
    let project = Project::new();
    // The project is then named after its folder, and later found in the working directory.
    shell(project.0.path(), "sed -i /^name:/d app/compose.yaml");
    let run = project.run("simulated", None, STOP_AND_CLOCK);
    shell(project.0.path(), "mv app/* .; rmdir app");
    let done = project.squall(
        "a-home-with-a-longer-name",
        None,
        &["replay", &run.to_string_lossy(), "--times", "2"],
    );
    assert!(done.stderr.contains("same run, 2 of 2"), "{}", done.stderr);
}

fn replaces_a_member() {
    let project = Project::new();
    let target = "name: t\nroles:\n  db:\n    count: 3\n    image: 'fixture:1'\n    working_dir: /etc\n    \
        entrypoint: [sh, -c, 'echo /data/x* /etc/passw*; : > /data/x1; exec sleep 900']\n    members:\n      \
        {list: 'echo db1 db2; test -e /data/out || echo db3', remove: ': > /data/out', add: 'rm /data/out'}\n";
    let campaign = "provider: simulated\ntargets: [t.yaml]\nwarm_up: 1s\ntime_limit: 2s\n\
        schedule: [{at: 0s, for: 1s, fault: membership, plan: {nodes: [2]}}]";
    fs::write(project.0.path().join("t.yaml"), target).expect("a file");
    fs::write(project.0.path().join("campaign.yaml"), campaign).expect("a file");
    let done = project.squall("home", None, &["run", "campaign.yaml", "--store", "store"]);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let log = fs::read_to_string(only_run(&project.0.path().join("store")).join("nodes/db3/db.log"));
    assert_eq!(log.expect("a log"), "/data/x* /etc/passwd\n".repeat(2));
}

fn is_hunted_with_scenarios() {
    let project = Project::new();
    let service = "image: 'fixture:1', entrypoint: [sleep, '900']";
    let compose = format!("services:\n  db: {{{service}, deploy: {{replicas: 3}}}}\n  web: {{{service}}}\n");
    fs::write(project.0.path().join("compose.yaml"), compose).expect("a file");
    let hunt = "hunt compose.yaml --seed 10 --seeds 2 --parallel 1 --no-guidance --store store";
    let done = project.squall("home", None, &Vec::from_iter(hunt.split(' ')));
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let lines = fs::read_to_string(project.0.path().join("store/latest/seeds.jsonl")).expect("the runs");
    let runs = lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let runs = runs.map(|run| json!([run["choices"]["role"], run["choices"]["scenario"], run["outcome"]]));
    assert_eq!(Vec::from_iter(runs), [json!(["db", "crashes", "pass"]), json!(["db", "rotation", "pass"])]);
}
