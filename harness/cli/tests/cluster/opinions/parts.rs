//! Neither other runs nor known findings hide a part of the test that gives no result.

use std::os::unix::fs::PermissionsExt;

use serde_json::{Value as Json, json};

use super::Project;

pub const CONNECT: &str = "bash -c ': < /dev/tcp/db/7000'";

fn templates(commands: &[(&str, &str)]) -> Project {
    let test = json!({"on": "tests", "templates": "{dir}/t", "violations": [3]});
    let project = Project::with("", json!({"roles": {"tests": {}}, "test": test}));
    for (name, script) in commands {
        let file = project.0.path().join("t").join(name);
        std::fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        std::fs::write(&file, format!("#!/bin/sh\n{script}\n")).expect("a file");
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o755)).expect("a file");
    }
    project
}

/// Runs a shell command before each start of the counter, and adds `keys` to the description.
pub fn before_start(project: &Project, command: &str, keys: &[(&str, Json)]) {
    let mut all: Json = serde_json::from_str(&project.read("target.yaml")).expect("a description");
    all["roles"]["db"]["command"] = format!("{command}; exec {{dir}}/counter").into();
    keys.iter().for_each(|(key, value)| all[key] = value.clone());
    project.write("target.yaml", &all.to_string());
}

pub fn commands_that_never_run_are_named() {
    let names = [
        "a/parallel_driver_p",
        "a/finally_1",
        "a/finally_2",
        "a/final_typo",
        "a/helper_h",
        "b/finally_alone",
        "a/below/finally_deep",
        "finally_top",
    ];
    let project = templates(&names.map(|name| (name, CONNECT)));
    let done = project.hunt(0, "--seeds 1 --no-harms");
    for named in [
        "`a/final_typo`, because",
        "`./finally_top`, `a/below/finally_deep`, `b/finally_alone`, because",
        "the command `a/finally_",
    ] {
        assert!(done.stderr.contains(&format!("not tested: {named}")), "{named}: {}", done.stderr);
    }
    assert_eq!(done.stderr.matches("the command `").count(), 1, "{}", done.stderr);
}

pub fn a_driver_or_an_option_that_never_works_is_not_green() {
    const FLAGS: &str = "--seed 1 --seeds 30 --keep-going --no-harms --no-guidance";
    let mut commands =
        ["a/anytime_x", "b/anytime_x", "c/anytime_x", "d/anytime_x"].map(|name| (name, CONNECT));
    commands[3].1 = "exit 1";
    let project = templates(&commands);
    assert!(project.hunt(2, FLAGS).stderr.contains("in none of their runs: the command `d/anytime_x`"));
    std::fs::remove_dir_all(project.0.path().join("t/d")).expect("own folder");
    project.hunt(0, "--seeds 2 --keep-going --no-harms --no-guidance --resume");

    let project = Project::with("", json!({}));
    let vary = json!({"options": {"engine": ["a", "b", "c", "d"]}});
    before_start(
        &project,
        "[ {option.engine} != d ] || exit 1",
        &[("options", json!({"engine": "a"})), ("vary", vary)],
    );
    let done = project.squall(2, &format!("hunt target.yaml --faults kill --parallel 1 {FLAGS}"));
    assert!(done.stderr.contains("in none of their runs: the option `engine: d`"), "{}", done.stderr);
}

pub fn known_findings_hide_no_check() {
    const FLAGS: &str = "--seeds 1 --known known.txt";
    let test =
        json!({"workload": CONNECT, "timeout": "1s", "finally": {"known": "exit 3", "hangs": "sleep 9"}});
    let project = Project::with("", json!({ "test": test }));
    project.write("known.txt", "counter/properties/known");
    project.shows(&project.hunt(2, FLAGS), "counter/unjudged/check/hangs");
    project.write("known.txt", "counter/properties/known\ncounter/unjudged/check/hangs");
    project.hunt(0, FLAGS);

    let db = json!({"state": {"log": r"became (?P<role>\w+) in term (?P<term>\d+)"}});
    let test = json!({"workload": CONNECT, "finally": {"known": "exit 3"}});
    let project = Project::with("", json!({"roles": {"db": db}, "test": test}));
    project.write("known.txt", "counter/properties/known");
    assert!(project.hunt(2, FLAGS).stderr.contains("in none of their runs: the check `invariants`"));

    for (checks, code) in [("nothing", 2), ("both", 0)] {
        let project = Project::new("", checks);
        before_start(&project, "echo BROKEN", &[("trouble", json!(["BROKEN"]))]);
        project.write("known.txt", "counter/crash/*");
        assert_eq!(project.hunt(code, FLAGS).stderr.contains("noticed none of the harms"), code == 2);
        project.hunt(1, "--seeds 1 --no-shrink --store unlisted");
        project.shows(
            &project.squall(2, "hunt --merge unlisted --known known.txt"),
            "no hunt has tried whether",
        );
    }
}

pub fn a_final_command_convicts_only_of_a_lasting_outage() {
    for (tries, exit, code, says) in
        [(2, 1, 2, "an outage that ended by itself"), (99, 1, 1, "after recovery"), (2, 3, 1, "exit code 3")]
    {
        let check = format!(
            "echo looking for missing rows | tee -a tries; [ $(wc -l < tries) -gt {tries} ] || {{ echo HTTP 503; exit {exit}; }}"
        );
        let project = templates(&[("a/parallel_driver_p", CONNECT), ("a/finally_f", &check)]);
        let done = project.squall(code, "run campaign.yaml --provider simulated");
        assert!(done.json.to_string().contains(says), "{}", done.json);
    }
}

pub fn an_edited_final_check_is_no_fix() {
    let project = Project::with("", json!({"test": {"workload": CONNECT, "finally": "sh check.sh"}}));
    project.write("check.sh", "exit $(cat answer)");
    project.write("answer", "3");
    project.squall(1, "run campaign.yaml --provider simulated --store found");
    project.squall(1, "replay found/latest --nearby 8");
    let verify = |code| project.squall(code, "replay found/latest --nearby 8 --same-faults").json.to_string();
    project.write("check.sh", "grep . answer");
    assert!(verify(2).contains("only the check `check.sh` has changed"));
    project.write("answer", "0");
    assert!(verify(0).contains("no program of the system reads the changed files"));
}

pub fn a_check_below_main_is_refused() {
    let project = Project::new("", "both");
    project.write(
        "workload.py",
        &(project.read("workload.py") + "if True:\n  @squall.final\n  def late(node, history): pass\n"),
    );
    let done = project.squall(255, "run campaign.yaml --provider simulated");
    assert!(done.json.to_string().contains("move `squall.main()` below it"), "{}", done.json);
}

pub fn a_known_invariant_passes_and_hides_no_source() {
    let sources =
        json!([{"log": r"(?P<role>leader) in term (?P<term>\d+)"}, {"log": r"comitted (?P<commit>\d+)"}]);
    let project = Project::with("", json!({"roles": {"db": {"count": 2, "state": sources}}}));
    before_start(&project, "echo leader in term 1", &[]);
    project.write("known.txt", "counter/invariants/two-leaders*");
    project.shows(&project.hunt(0, "--seeds 1 --known known.txt"), "other violations may be hidden");
}

pub fn a_verifier_cannot_swallow_a_segmentation_fault() {
    let project = Project::with("", json!({}));
    let test = json!({
        "write": "echo 1 > count; echo 1",
        "verify": "if [ -e count ] && [ ! -s count ]; then sh -c 'kill -SEGV $$'; fi 2>/dev/null; ! read line || grep 1 count",
        "crashes": ["kill"],
    });
    project.write("target.yaml", &json!({"name": "store", "test": test}).to_string());
    let done = project.squall(1, "run target.yaml");
    assert!(done.json.to_string().contains("exit code 0, but `sh` died of SIGSEGV"), "{}", done.json);
}

pub fn a_slow_probe_gets_its_limit() {
    for probe in [json!({"command": "sleep 12", "limit": "20s"}), json!({"command": "sleep 6"})] {
        let project = Project::with("", json!({"roles": {"db": {"healed": probe}}}));
        project.squall(0, "run campaign.yaml --provider simulated");
    }
    let sleep = |seconds: u32| json!({"command": format!("sleep {seconds}")});
    for (key, probes, code) in [
        ("healed", vec![sleep(15)], 2),
        ("healed", vec![sleep(9); 3], 2),
        ("ready", vec![sleep(9)], 0),
        ("healed", vec![sleep(1000)], 1),
    ] {
        let project = Project::with("", json!({}));
        let mut target: serde_json::Value = serde_json::from_str(&project.read("target.yaml")).expect("JSON");
        target["roles"]["db"][key] = probes.into();
        project.write("target.yaml", &target.to_string());
        project
            .write("campaign.yaml", &super::CAMPAIGN.replace("recovery_limit: 10s", "recovery_limit: 60s"));
        project.squall(code, "run campaign.yaml --provider simulated");
    }
    // The probe is quick once the system serves.
    let probe = json!({"command": ["{dir}/counter", "127.0.0.1", "get 0"]});
    let project = Project::with("serves-late", json!({"roles": {"db": {"healed": probe}}}));
    project.write("campaign.yaml", &super::CAMPAIGN.replace("recovery_limit: 10s", "recovery_limit: 60s"));
    project.squall(1, "run campaign.yaml --provider simulated");
}
