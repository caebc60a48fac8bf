//! A resumed campaign keeps only the results that still hold.

use squall_testing::Test;

use crate::scripted::Scripted;
use crate::support::{finish, squall};

const RUN: &str = "run campaign.yaml --nodes 1 --warm-up 0s --time-limit 1s --seed 1";
const CAMPAIGN: &str = "targets: [target.yaml]\nfaults: [none]\n";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("resumed_runs_are_repeated_after_an_edit_of_their_files", edited_files),
        Test::new("resumed_runs_are_repeated_after_an_edit_of_their_description", an_edited_description),
        Test::new("resumed_runs_are_repeated_when_a_file_is_gone", a_file_beside_the_description),
    ]
}

/// Runs a campaign that passes, sees that resuming repeats nothing, and returns the command for that.
fn finished(project: &Scripted, provider: &str) -> String {
    project.write("campaign.yaml", CAMPAIGN);
    project.ends_with(0, &format!("{RUN} --provider {provider}"));
    let resume = format!("{RUN} --provider {provider} --resume");
    assert!(project.ends_with(0, &resume).stderr.contains("may be older than your latest change"));
    assert!(!project.path("store/latest/interrupted").exists(), "a run was repeated");
    resume
}

fn edited_files() {
    for (file, text) in [
        ("app.sh", "echo FATAL; exec sleep 1000"),
        ("audit.sh", "exit 1"),
        ("campaign.yaml", &format!("{CAMPAIGN}expect: {{invalid: [not-recovered]}}")),
    ] {
        let project = Scripted::new("", "test: {finally: {audit: 'sh {dir}/audit.sh'}}");
        project.write("audit.sh", "exit 0");
        let resume = finished(&project, "simulated");
        project.write(file, text);
        project.ends_with(1, &resume);
    }
}

fn a_file_beside_the_description() {
    for (moved, has_copy) in [("sources/check.sh", false), ("sources", false), ("sources/check.sh", true)] {
        // Each node has a `/tmp` of its own, in which it sees only the description's folder.
        let root = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a folder");
        let at = |path: &str| root.path().join(path);
        let description = "name: app\nroles: {app: {command: 'exec sleep 1000'}}\ntest: {on: app, finally: 'sh {dir}/../sources/check.sh'}";
        for (file, text) in [("sources/check.sh", "exit 0"), ("deploy/target.yaml", description)] {
            std::fs::create_dir(at(file).with_file_name("")).expect("a folder");
            std::fs::write(at(file), text).expect("a file");
        }
        if has_copy {
            std::fs::write(at("deploy/check.sh"), "exit 0").expect("a file");
        }
        let run = |flags: &str| {
            let words = format!(
                "run deploy/target.yaml --provider simulated --faults none --time-limit 1s --seed 1{flags}"
            );
            finish(squall().current_dir(root.path()).args(words.split(' ')).args(["--format", "json"]))
        };
        let first = run("");
        assert_eq!(first.code, Some(0), "{}", first.stderr);
        std::fs::rename(at(moved), at("elsewhere")).expect("it exists");
        let resumed = run(" --resume");
        assert!(resumed.code == Some(255) && resumed.stderr.contains("cannot open"), "{}", resumed.stderr);
    }
}

fn an_edited_description() {
    let project = Scripted::new("echo PANIC", "");
    let resume = finished(&project, "local");
    let text = std::fs::read_to_string(project.path("target.yaml")).expect("it exists");
    project.write("target.yaml", text.replace("FATAL", "PANIC"));
    project.ends_with(1, &resume);

    let project = Scripted::new("", "");
    let resume = finished(&project, "simulated");
    project.write("target.yaml", format!("{text}vary: {{leave_out: [crashes]}}"));
    project.ends_with(0, &resume);
    assert!(project.path("store/latest/interrupted").exists(), "no run was repeated");
}
