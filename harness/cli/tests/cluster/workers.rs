//! One hunt of several workers that meet in a folder. `.ci/engines` has buckets, Slurm and Kubernetes.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use serde_json::{Value as Json, json};
use squall_testing::Test;
use tempfile::TempDir;

use crate::support::{Done, finish, squall, wait_until};

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("workers_explain_a_finding_once", a_finding_is_explained_once_and_verified),
        Test::new("workers_may_be_lost", a_merge_tells_running_workers_from_lost_ones),
        Test::new("workers_lose_no_finding_to_a_careless_merge", no_finding_is_lost_in_a_merge),
        Test::new("workers_owe_retries_and_harms", a_merge_asks_for_retries_and_harms),
        Test::new("workers_keep_two_causes_apart", two_causes_of_one_symptom_stay_apart).nightly(),
        Test::new("workers_report_what_others_have_found", a_worker_is_not_green_beside_a_finding),
    ]
}

const WORKER: &str = "c.yaml --share place --no-harms --no-second-opinion";

/// A system whose only program is the script `db`. Workers draw their seeds, so it fails with all or with none.
struct Project(TempDir);

impl Project {
    fn new(first_line: &str) -> Project {
        let project = Project(tempfile::tempdir().expect("a folder"));
        let target =
            json!({"name": "t", "roles": {"db": {"command": ["/bin/sh", "{dir}/db"]}}, "trouble": ["FATAL"]});
        project.write("t.yaml", &target.to_string());
        project.write("c.yaml", "warm_up: 50ms\ntime_limit: 200ms\nfaults: none\ntargets: [./t.yaml]\n");
        project.script(first_line);
        project
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).expect("a file");
    }

    fn script(&self, first_line: &str) {
        self.write("db", &format!("{first_line}\nexec sleep 900\n"));
    }

    fn command(&self, args: &str) -> Command {
        let mut command = squall();
        command
            .current_dir(self.0.path())
            .args(["hunt", "--format", "json", "--parallel", "1"])
            .args(args.split(' '));
        command
    }

    fn hunt(&self, code: i32, args: &str, says: &str) -> Done {
        let done = finish(&mut self.command(args));
        assert!(
            done.code == Some(code) && done.stderr.contains(says),
            "{args}: {:?}: {}",
            done.code,
            done.stderr
        );
        done
    }

    fn reports(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.0.path().join("place/workers")).into_iter().flatten().flatten();
        entries.filter(|it| !it.file_name().to_string_lossy().starts_with('.')).map(|it| it.path()).collect()
    }

    fn let_time_pass(&self, time: Duration) {
        for report in self.reports() {
            File::open(report).and_then(|it| it.set_modified(SystemTime::now() - time)).expect("own file");
        }
    }
}

fn column(done: &Done, table: &str, field: &str) -> Json {
    done.json[table].as_array().expect("a list").iter().map(|row| row[field].clone()).collect()
}

fn a_finding_is_explained_once_and_verified() {
    let project = Project::new("echo FATAL");
    let finder = project.hunt(1, &format!("{WORKER} --seeds 1 --no-shrink --store parts/a"), "NEW finding");
    let signature = &finder.json["findings"][0]["signature"];
    project.hunt(1, "--merge place --verify=false", "1 finding not shrunk yet");
    // The second worker makes the example again from its recipe, and the third has nothing left to do.
    let second = project.hunt(1, &format!("{WORKER} --seeds 1 --store parts/b"), "explaining");
    let third = project.hunt(1, &format!("{WORKER} --seeds 1 --store parts/c"), "one worker's part");
    assert_eq!(second.json["workers"][0]["explained"], json!([signature]));
    assert_eq!(
        [&third.json["workers"][0]["explained"], &third.json["findings"][0]["run"]],
        [&json!([]), &Json::Null]
    );

    for paths in ["parts", "place", "place parts store"] {
        let merged = project.hunt(1, &format!("--merge {paths}"), "3 workers: 3 ended");
        let finding = &merged.json["findings"][0];
        assert_eq!(column(&merged, "findings", "runs"), json!([4]), "{paths}");
        assert_eq!(finding["verification"]["result"], "identical", "{paths}");
        assert!(finding["story"].is_object(), "{finding}");
        assert!(project.0.path().join(finding["smallest"].as_str().expect("a file")).is_file());
        fs::remove_dir_all(project.0.path().join("store")).ok();
        project.hunt(1, "--merge place --verify=false", "");
    }

    project.script("");
    project.hunt(1, "--merge place", "not repeated where it was merged: ");
    let next =
        project.hunt(0, "c.yaml --from place --keep-going --seeds 1 --no-harms --store next", "absent");
    assert_eq!(column(&next, "findings", "signature"), json!([signature]));
}

fn a_merge_tells_running_workers_from_lost_ones() {
    let project = Project::new("");
    project.hunt(254, "--merge place --wait 1s", "no worker has written to place");
    let mut victim = project.command(&format!("{WORKER} --shard 1/2 --store a"));
    let mut victim = victim.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("squall starts");
    wait_until("the first report", || !project.reports().is_empty());
    victim.kill().and_then(|()| victim.wait()).expect("a child");
    project.hunt(2, "--merge place", "1 worker still running");
    project.let_time_pass(Duration::from_secs(600));
    project.hunt(2, "--merge place", "only 0 of 2 workers reached the end");
    project.hunt(0, &format!("{WORKER} --seeds 1 --shard 2/2 --store b"), "");
    let merged = project.hunt(0, "--merge place --wait 1h", "warning: lost workers");
    project.hunt(0, "--merge a b place", "1 ended, 0 running, 1 lost");
    assert_eq!(column(&merged, "workers", "state").as_array().map(Vec::len), Some(2));

    project.hunt(254, &format!("{WORKER} --seeds 1 --faults kill --store c"), "a place of its own");
    project.let_time_pass(Duration::from_secs(24 * 3600));
    project.hunt(254, &format!("{WORKER} --seeds 1 --store c"), "name a new place");
    project.hunt(254, &format!("{WORKER} --seeds 1 --shard 2/2 --store b --resume"), "name a new place");
    project.hunt(2, "--merge place --wait 1h", "for 24 hours");
    // Yesterday's runs do not make up for a night without any. This start outlasts the time limit on any machine.
    project.script("head -c 10000000000 /dev/zero | cksum");
    project.hunt(2, "c.yaml --share today --no-harms --time-limit 1ms --shard 2/2 --store b --resume", "");
    project.hunt(2, "--merge today", "since the hunt was resumed");
    assert_eq!(project.reports().len(), 2);
    project.hunt(254, "--merge c", "holds no hunt");
}

fn a_worker_is_not_green_beside_a_finding() {
    let project = Project::new("echo FATAL");
    let finder = project.hunt(1, &format!("{WORKER} --seeds 1 --no-shrink"), "");
    project.script("");
    project.hunt(2, &format!("{WORKER} --seeds 1 --no-shrink"), "other workers have 1 new finding");
    project.write("known.txt", finder.json["findings"][0]["signature"].as_str().expect("a signature"));
    project.hunt(0, &format!("{WORKER} --seeds 1 --known known.txt"), "nothing found");
}

fn no_finding_is_lost_in_a_merge() {
    let project = Project::new("");
    let worker = format!("{WORKER} --seeds 1 --no-shrink");
    project.hunt(0, &format!("{worker} --store a"), "");
    for copy in ["b", "old"] {
        assert!(
            Command::new("cp")
                .current_dir(project.0.path())
                .args(["-a", "a", copy])
                .status()
                .expect("cp runs")
                .success()
        );
    }
    // Two copies of one worker are resumed, and only the first meets the bug.
    project.script("echo FATAL");
    let finder = project.hunt(1, &format!("{worker} --store a --resume"), "");
    project.script("");
    project.hunt(2, &format!("{worker} --store b --resume"), "other workers have");
    project.hunt(1, "--merge place --verify=false --store merged", "2 workers");
    project.hunt(1, "--merge merged old --verify=false", "");
    project.hunt(2, "--merge b", "whose report is not among these");

    fs::rename(project.0.path().join("place"), project.0.path().join("old/place")).expect("own folder");
    project.hunt(1, "--merge old --verify=false", "");
    let report = format!("old/place/workers/{}", finder.json["workers"][0]["id"].as_str().expect("an id"));
    fs::remove_file(project.0.path().join(report)).expect("own file");
    project.hunt(2, "--merge old/place", "whose report is not among these");
}

fn a_merge_asks_for_retries_and_harms() {
    let project = Project::new("echo FATAL");
    let finder = project.hunt(1, "c.yaml --share first --seeds 1 --no-shrink", "");
    project.write("known.txt", finder.json["findings"][0]["signature"].as_str().expect("a signature"));
    project.hunt(2, "--merge first --known known.txt", "whether the test can fail");
    project.script("");
    project.hunt(0, &format!("{WORKER} --from first --seeds 1 --shard 2/2"), "");
    project.hunt(2, "--merge place", "no worker has retried 1 finding");
    project.hunt(0, &format!("{WORKER} --from first --seeds 1 --shard 1/2"), "");
    project.hunt(0, "--merge place", "absent");
}

fn two_causes_of_one_symptom_stay_apart() {
    let project = Project::new(
        "[ ! -e started ] || echo FATAL; touch started; while :; do a=$(date +%s); sleep 0.2; [ $(($(date +%s) - a)) -lt 2 ] || echo FATAL; done",
    );
    let campaign =
        "warm_up: 50ms\ntime_limit: 5s\ntargets: [./t.yaml]\nschedule: [{at: 1s, for: 3s, fault: FAULT}]\n";
    // Two places stand for two workers that have not seen each other's note yet.
    for (fault, flags) in [("pause", "--store a"), ("kill", "--store b --no-shrink")] {
        project.write("c.yaml", &campaign.replace("FAULT", fault));
        project.hunt(
            1,
            &format!("c.yaml --share {fault} --no-harms --no-second-opinion --seeds 1 {flags}"),
            "",
        );
    }
    let merged = project.hunt(1, "--merge pause kill --verify=false", "2 new findings");
    assert!(column(&merged, "findings", "signature").to_string().contains("@needs:pause"), "{}", merged.json);
    // The next hunt retries the example of each.
    for from in ["store", "pause --from kill"] {
        let next = project.hunt(
            1,
            &format!("c.yaml --from {from} --keep-going --seeds 2 --no-shrink --store next"),
            "",
        );
        let lines = fs::read_to_string(project.0.path().join("next/latest/seeds.jsonl")).expect("a file");
        assert_eq!(lines.matches(r#""strategy":"retry""#).count(), 2, "{from}: {lines}{}", next.stderr);
    }
}
