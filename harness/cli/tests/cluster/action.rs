//! Runs the steps of `action.yml` as GitHub would. Folders stand in for its cache and its artifacts.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};

const SQUALL: &str = env!("CARGO_BIN_EXE_squall");
/// A short run that fails with almost every seed.
const CAMPAIGN: &str = "name: short\nprovider: simulated\nnodes: 1\nconcurrency: 6\nrate: 1500\nwarm_up: 50ms\n\
    time_limit: 150ms\nfaults: [none]\ntargets: [{raftkv: {bug: cas-check-outside-log}}]\n\
    workloads: [{register: {keys: 1, reads: 0.3, cas: 0.6}}]\n";

struct GitHub {
    dir: tempfile::TempDir,
    /// Key, path and copy of each cache, oldest first.
    caches: Vec<(String, String, PathBuf)>,
    run_id: u32,
    action_ref: &'static str,
}

/// The exit code of the first step that failed, and the output of all steps.
struct Job {
    code: i32,
    log: String,
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to.parent().expect("a parent")).expect("own folder");
    assert!(Command::new("cp").arg("-aT").arg(from).arg(to).status().expect("cp").success());
}

impl GitHub {
    fn new() -> GitHub {
        let dir = tempfile::Builder::new().prefix("action ").tempdir().expect("a temporary folder");
        let github = GitHub { dir, caches: Vec::new(), run_id: 0, action_ref: "main" };
        github.write("workspace/my campaign.yaml", CAMPAIGN);
        for file in ["action.yml", ".ci/action"] {
            copy(&crate::documented::root().join(file), &github.path("action").join(file));
        }
        github
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().expect("a parent")).expect("own folder");
        std::fs::write(self.path(name), text).expect("own file");
        std::fs::set_permissions(self.path(name), std::fs::Permissions::from_mode(0o755)).expect("own file");
    }

    fn artifacts(&self) -> PathBuf {
        self.path(&format!("artifacts/{}", self.run_id))
    }

    fn artifact(&self, file: &str) -> String {
        std::fs::read_to_string(self.artifacts().join(file)).unwrap_or_else(|e| panic!("{file}: {e}"))
    }

    /// Runs the action on a new runner, and checks its exit code.
    fn job(&mut self, code: i32, inputs: Json) -> String {
        drop(std::fs::remove_dir_all(self.path("temp")));
        let text = std::fs::read_to_string(self.path("action/action.yml")).expect("the action");
        let action: Json = serde_yaml::from_str(&text).expect("YAML");
        let mut context = BTreeMap::from([("github.action_ref".to_owned(), self.action_ref.to_owned())]);
        for (name, input) in action["inputs"].as_object().expect("inputs") {
            let value = expand(inputs.get(name).unwrap_or(&input["default"]), &context);
            context.insert(format!("inputs.{name}"), value);
        }
        let mut job = Job { code: 0, log: String::new() };
        for step in action["runs"]["steps"].as_array().expect("steps") {
            let condition = step["if"].as_str().unwrap_or_default();
            let (always, wanted) =
                condition.strip_prefix("always() && ").map_or((false, condition), |c| (true, c));
            if (job.code == 0 || always) && (wanted.is_empty() || context.contains_key(wanted)) {
                match step["uses"].as_str() {
                    Some(name) => self.uses(name, |key| expand(&step["with"][key], &context)),
                    None => self.script(step, &mut context, &mut job),
                }
            }
        }
        assert_eq!(job.code, code, "{inputs}\n{}", job.log);
        job.log
    }

    fn script(&self, step: &Json, context: &mut BTreeMap<String, String>, job: &mut Job) {
        let script = step["run"].as_str().expect("a script");
        assert!(!script.contains("${{"), "an expression in a script would be read as code: {script}");
        self.write("output", "");
        let path = format!("{}:{}", self.path("bin").display(), std::env::var("PATH").expect("a PATH"));
        let mut bash = Command::new("bash");
        bash.args(["-ec", script])
            .current_dir(self.path("workspace").join(expand(&step["working-directory"], context)));
        bash.env_clear().env("PATH", path).env("GITHUB_ACTIONS", "true").env("GITHUB_RUN_ATTEMPT", "1");
        bash.env("GITHUB_RUN_ID", self.run_id.to_string()).env("GITHUB_OUTPUT", self.path("output"));
        bash.env("GITHUB_ACTION_PATH", self.path("action")).env("RUNNER_TEMP", self.path("temp"));
        bash.envs(
            step["env"].as_object().expect("env").iter().map(|(name, value)| (name, expand(value, context))),
        );
        let done = bash.output().expect("bash");
        if job.code == 0 {
            job.code = done.status.code().expect("an exit code");
        }
        job.log += &String::from_utf8_lossy(&[done.stdout, done.stderr].concat());
        for line in std::fs::read_to_string(self.path("output")).expect("own file").lines() {
            let (name, value) = line.split_once('=').expect("NAME=value");
            context.insert(
                format!("steps.{}.outputs.{name}", step["id"].as_str().expect("an id")),
                value.into(),
            );
        }
    }

    fn uses(&mut self, action: &str, with: impl Fn(&str) -> String) {
        let path = with("path");
        match action.split_once('@').expect("a version").0 {
            "actions/cache/restore" => {
                let keys = format!("{}\n{}", with("key"), with("restore-keys"));
                let newest =
                    |key| self.caches.iter().rfind(|cache| cache.0.starts_with(key) && cache.1 == path);
                if let Some((_, _, saved)) = keys.lines().filter(|key| !key.is_empty()).find_map(newest) {
                    copy(saved, path.as_ref());
                }
            }
            "actions/cache/save" => {
                assert!(self.caches.iter().all(|cache| cache.0 != with("key")), "a cache cannot be replaced");
                let saved = self.path(&format!("caches/{}", self.caches.len()));
                copy(path.as_ref(), &saved);
                self.caches.push((with("key"), path, saved));
            }
            "actions/upload-artifact" => {
                let forbidden =
                    Command::new("find").args([&path, "-name", "*[\":<>|*?]*"]).output().expect("find");
                assert_eq!(String::from_utf8_lossy(&forbidden.stdout), "", "GitHub refuses these names");
                copy(path.as_ref(), &self.artifacts().join(with("name")));
            }
            "actions/download-artifact" => {
                for artifact in self.artifacts().read_dir().into_iter().flatten().flatten() {
                    if artifact
                        .file_name()
                        .to_string_lossy()
                        .starts_with(with("pattern").trim_end_matches('*'))
                    {
                        copy(&artifact.path(), &Path::new(&path).join(artifact.file_name()));
                    }
                }
            }
            other => panic!("no stand-in for {other}"),
        }
    }
}

/// Replaces each `${{ name }}`. As on GitHub, an unknown name is empty.
fn expand(template: &Json, context: &BTreeMap<String, String>) -> String {
    let parts =
        template.as_str().unwrap_or_default().split("${{ ").map(|part| match part.split_once(" }}") {
            Some((name, rest)) => context.get(name).cloned().unwrap_or_default() + rest,
            None => part.to_owned(),
        });
    parts.collect()
}

pub fn a_hunt_is_carried_from_night_to_night() {
    let mut github = GitHub::new();
    let hunt = |shard: &str, args: &str| {
        let args = format!("--no-shrink --parallel 1\n{args}");
        json!({"binary": SQUALL, "command": "hunt", "file": "my campaign.yaml", "shard": shard, "args": args})
    };
    let runs = |github: &GitHub, artifact: &str| -> Vec<Json> {
        let lines = github.artifact(&format!("{artifact}/seeds.jsonl"));
        let runs = lines.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
        runs.map(|run| if run["strategy"] == "retry" { json!("retry") } else { run["seed"].clone() })
            .collect()
    };
    let merge = json!({"binary": SQUALL, "command": "merge"});
    assert!(github.job(254, merge.clone()).contains("no shard has uploaded a hunt"));
    assert!(github.job(1, hunt("1/2", "--seeds 1")).contains("::error title=raftkv/linearizable/"));
    github.job(1, hunt("2/2", "--seeds 1 --keep-going"));
    github.job(1, merge);
    let merged: Json = serde_json::from_str(&github.artifact("squall-default/findings.json")).expect("JSON");
    assert_eq!(merged["findings"][0]["runs"], 2, "{merged}");

    // A night that starts nothing uploads nothing, and loses nothing.
    github.run_id += 1;
    github.job(254, hunt("", "--no-such-flag"));
    assert!(!github.artifacts().exists());

    github.write("workspace/known.txt", "raftkv/*\n");
    for next_seed in [2, 3] {
        github.run_id += 1;
        github.job(0, hunt("", "--seeds 2 --known known.txt"));
        assert_eq!(runs(&github, "squall-default"), [json!("retry"), json!(next_seed)]);
    }
    assert_eq!(
        github.caches[4]
            .2
            .join("hunt")
            .read_dir()
            .expect("hunts")
            .flatten()
            .filter(|e| !e.path().is_symlink())
            .count(),
        1
    );

    // A shard starts from the whole hunt, not from its own older one.
    github.run_id += 1;
    github.job(0, hunt("1/2", "--seeds 2 --known known.txt"));
    assert_eq!(runs(&github, "squall-default.shard-1-of-2"), [json!("retry"), json!(4)]);
}

pub fn campaigns_are_kept_and_inputs_stay_text() {
    let mut github = GitHub::new();
    let run = |args: &str| json!({"binary": SQUALL, "file": "my campaign.yaml", "args": args});
    for nights in [1, 2] {
        github.run_id += 1;
        github.job(1, run("--seed 1 --target '{raftkv: {bug: cas-check-outside-log}}'"));
        assert!(github.artifact("squall-default/junit.xml").contains("<failure"));
        let kept = github.caches[nights - 1].2.join("short").read_dir().expect("campaigns");
        assert_eq!(kept.flatten().filter(|entry| !entry.path().is_symlink()).count(), nights);
    }
    github.run_id += 1;
    for (input, value, message) in [
        ("args", "--seed '$(touch made); *'", "$(touch made); *"),
        ("args", "--seed 'open", "a quote that is not closed"),
        ("file", "--version", "--version"),
        ("name", "a\n::warning::b", "not `a%0A::warning::b`"),
        ("shard", "1 of 4", "`shard` must be M/N"),
        ("command", "serve", "`command` must be run, hunt or merge"),
        ("binary", "no-such-squall", "neither a file nor on the PATH"),
    ] {
        let mut inputs = run("");
        inputs[input] = value.into();
        let log = github.job(254, inputs);
        assert!(log.contains(message), "{log}");
    }
    assert!(!github.path("workspace/made").exists() && !github.artifacts().exists());
}

pub fn a_release_is_verified_and_a_build_is_cached() {
    let mut github = GitHub::new();
    // These stand-ins write a `squall` that only says where it came from.
    let squall = |origin: &str| format!("printf '#!/bin/sh\\necho {origin} squall\\n' > squall");
    let cargo = "#!/bin/bash\necho compiling; mkdir -p \"${!#}/bin\"; cd \"${!#}/bin\"";
    github.write("bin/cargo", &format!("{cargo}; {}; chmod +x squall", squall("built")));
    let gh =
        format!("#!/bin/bash\ncd \"${{@: -2:1}}\"; {}; sha256sum squall > SHA256SUMS", squall("released"));

    assert_eq!(github.job(0, json!({})), "compiling\nbuilt squall\n");
    assert_eq!(github.job(0, json!({})), "built squall\n");
    github.write("action/Cargo.lock", "changed");
    assert_eq!(github.job(0, json!({})), "compiling\nbuilt squall\n");

    let uname = |machine: &str| format!("#!/bin/sh\n[ $1 = -m ] && echo {machine} || echo Linux {machine}");
    github.action_ref = "v1.2.3";
    github.write("bin/uname", &uname("aarch64"));
    github.write(
        "bin/gh",
        &gh.replace("> squall;", "> $7;").replace("sum squall", "sum $7").replace("released", "ARM"),
    );
    assert_eq!(github.job(0, json!({})), "ARM squall\n");
    github.write("bin/uname", &uname("x86_64"));
    github.write("bin/gh", &gh);
    assert_eq!(github.job(0, json!({})), "released squall\n");
    github.write("bin/gh", &format!("{gh}; echo damaged >> squall"));
    assert!(github.job(254, json!({})).contains("does not match its SHA256SUMS"));
    github.write("bin/gh", "#!/bin/sh\nexit 1");
    assert!(github.job(0, json!({})).ends_with("built from its sources\nbuilt squall\n"));
}

pub fn a_cancelled_job_uploads_its_results() {
    let mut github = GitHub::new();
    // This stand-in for squall leaves awkward files, and then signals the step as the runner would.
    let start = "#!/bin/bash\nmkdir -p \"${!#}/latest\"; cd \"${!#}/latest\"; touch a:b; mkfifo pipe; ln -s \"$0\" link";
    let cancel =
        "trap 'echo ended > index.html; exit 130' TERM; kill $PPID; for _ in {1..300}; do sleep 0.1; done";
    github.write("bin/squall", &format!("{start}\n{cancel}"));
    github.job(130, json!({"binary": "squall", "command": "hunt"}));
    assert_eq!(github.artifact("squall-default/index.html"), "ended\n");
    assert!(github.artifact("squall-default/unportable.tar").contains("a:b"));
    assert_eq!(github.artifacts().join("squall-default").read_dir().expect("an artifact").count(), 2);
}
