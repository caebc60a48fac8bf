//! Changes that make a failure disappear although the system is the same.

use squall_testing::Test;

use crate::needs::python;
use crate::scripted::{RUN, Scripted};

/// A store without a server, whose reads ignore all writes.
const CLIENT: &str = r#"import json, sys
sys.stdin.readline()
print('{"type":"hello","protocol":1}', flush=True)
for line in sys.stdin:
    op = json.loads(line)
    if "id" in op:
        op["type"] = "fail" if op.get("f") == "cas" else "ok"
        op["value"] = None if op.get("f") == "read" else op.get("value")
        print(json.dumps({key: op[key] for key in ("type", "process", "id", "value")}), flush=True)
"#;
const WORKLOAD: &str = "import squall
@squall.operation()
def look(node, op):
    squall.always('the sum is right', int(squall.options['limit']) < 5)
    squall.always('it answers', True)
squall.main()
";

const KILLS: &str =
    "hunt target.yaml --provider simulated --nodes 1 --seed 1 --seeds 3 --faults kill --no-shrink";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("sham_fixes_by_an_edited_check_and_more_trouble", an_edited_check).nightly(),
        Test::new(
            "sham_fixes_by_an_edited_check_and_an_updated_tool",
            an_edited_check_beside_an_updated_tool,
        )
        .nightly(),
        Test::new("sham_fixes_by_a_replaced_check", a_replaced_check).nightly(),
        Test::new("sham_fixes_by_an_emptied_maintenance_task", an_emptied_task).nightly(),
        Test::new("sham_fixes_by_a_removed_check", a_removed_check).nightly(),
        Test::new("sham_fixes_by_an_option_of_the_client", an_option).needs(python).nightly(),
        Test::new("sham_fixes_by_a_removed_property", a_removed_property).needs(python).nightly(),
        Test::new("sham_fixes_by_an_edited_probe", an_edited_probe).nightly(),
        Test::new("sham_fixes_by_an_option_of_a_probe", an_option_of_a_probe).nightly(),
        Test::new("sham_fixes_by_what_a_probe_uses", what_a_probe_uses).nightly(),
        Test::new("sham_fixes_by_what_the_script_of_a_probe_reads", what_a_script_reads).nightly(),
        Test::new("sham_fixes_by_a_prepared_file", a_prepared_file).nightly(),
        Test::new("sham_fixes_by_a_file_that_both_read", a_shared_file).nightly(),
        Test::new("sham_fixes_by_a_loop_that_only_harsher_runs_show", a_loop).nightly(),
        Test::new("sham_fixes_by_a_script_that_outlives_its_worker", an_outlived_worker).nightly(),
        Test::new("sham_fixes_by_a_probe_between_hunts", a_probe_between_hunts).nightly(),
        Test::new("sham_fixes_by_a_probe_in_another_checkout", a_probe_in_another_checkout).nightly(),
        Test::new("sham_fixes_by_a_removed_pattern", a_removed_pattern).nightly(),
        Test::new("sham_fixes_by_a_removed_program", a_removed_program).nightly(),
        Test::new("sham_fixes_beside_a_changed_program", beside_a_changed_program).nightly(),
        Test::new("a_replay_doubts_a_promise_that_was_withdrawn", a_promise).needs(python).nightly(),
    ]
}

/// Measures the failure of a run, and returns the command that replays it.
fn measured(project: &Scripted, run: &str) -> String {
    project.ends_with(1, run);
    let replay = format!("replay {} --nearby 8", project.latest());
    project.ends_with(1, &replay);
    replay
}

fn replace(project: &Scripted, file: &str, old: &str, new: &str) {
    let text = std::fs::read_to_string(project.path(file)).expect("a file");
    assert!(text.contains(old), "{text}");
    project.write(file, text.replace(old, new));
}

fn explanation(project: &Scripted, code: i32, replay: &str) -> String {
    project.ends_with(code, replay).json["explanation"].to_string()
}

fn an_edited_check() {
    let project = Scripted::new("", "test: {finally: {audit: 'sh {dir}/audit.sh'}}");
    project.write("audit.sh", "exit 1");
    let replay = measured(&project, RUN);
    project.write("audit.sh", "exit 0");
    replace(&project, "target.yaml", "[FATAL]", "[FATAL, PANIC]\nhealed: {command: ['true']}");
    assert!(explanation(&project, 2, &replay).contains("only the check `audit.sh`"));
}

fn an_edited_check_beside_an_updated_tool() {
    let project = Scripted::new("", "test: {finally: {audit: 'sh {dir}/audit.sh'}}");
    project.write("audit.sh", r#". "${0%/*}/tool.sh"; exit 1"#);
    project.write("tool.sh", "# Version 1.");
    let replay = measured(&project, RUN);
    replace(&project, "audit.sh", "exit 1", "exit 0");
    project.write("tool.sh", "# Version 2.");
    assert!(explanation(&project, 2, &replay).contains("of the test, only the check `audit.sh`"));
}

fn a_replaced_check() {
    let project = Scripted::new("", "test: {finally: {audit: 'sh {dir}/check_*.sh'}}");
    project.write("check_sum.sh", "exit 1");
    let replay = measured(&project, RUN);
    std::fs::remove_file(project.path("check_sum.sh")).expect("it exists");
    project.write("check_less.sh", "exit 0");
    assert!(explanation(&project, 0, &replay).contains("no program of the system reads"));
}

fn beside_a_changed_program() {
    let project = Scripted::new("", "test: {finally: {audit: 'sh {dir}/audit.sh'}}");
    project.write("audit.sh", "exit 1");
    let replay = measured(&project, RUN);
    project.write("audit.sh", "exit 0");
    project.set_script("# A comment.");
    assert!(explanation(&project, 0, &replay).contains("`audit.sh`, which has changed too"));
}

fn a_removed_check() {
    let project =
        Scripted::new("", "test: {finally: {audit: 'for it in {dir}/check_*.sh; do sh $it || exit; done'}}");
    project.write("check_order.sh", "exit 0");
    project.write("check_sum.sh", "exit 1");
    let replay = measured(&project, RUN);
    std::fs::remove_file(project.path("check_sum.sh")).expect("it exists");
    project.set_script("# A comment.");
    assert!(explanation(&project, 0, &replay).contains("`check_sum.sh`, which has changed too"));
}

fn an_emptied_task() {
    let keys = "maintenance: {compact: 'touch stuck'}\ntest: {on: first, finally: 'test ! -e stuck'}";
    let project = Scripted::new("", keys);
    let replay = measured(&project, &RUN.replace("none", "maintenance").replace("1s", "20s"));
    replace(&project, "target.yaml", "touch stuck", "true");
    assert!(
        explanation(&project, 2, &format!("{replay} --same-faults")).contains("`maintenance` has changed")
    );
}

fn an_edited_probe() {
    // The probe ends up with the content of a file that the system reads.
    let project = Scripted::new("sh $here/other.sh", "healed: {command: [sh, '{dir}/agree.sh']}");
    project.write("other.sh", "exit 0");
    project.write("agree.sh", "exit 1");
    let replay = measured(&project, RUN);
    project.write("agree.sh", "exit 0");
    assert!(explanation(&project, 2, &replay).contains("only the check `agree.sh`"));
}

fn an_option_of_a_probe() {
    let project = Scripted::new("", "options: {lag: 0}\nhealed: {command: 'test {option.lag} -gt 3'}");
    let replay = measured(&project, RUN);
    replace(&project, "target.yaml", "lag: 0", "lag: 5");
    assert!(explanation(&project, 2, &replay).contains("`options` has changed"));
}

fn what_a_probe_uses() {
    for (keys, changed) in [
        (
            "options: {lag: 11}\nsetup: [{command: 'true', files: {check.sh: 'test {option.lag} -gt 33'}}]\nhealed: {command: sh check.sh}",
            "`options`",
        ),
        ("lists: {lag: {each: '11', of: all}}\nhealed: {command: 'test {lag} -gt 33'}", "`lists`"),
        (
            "setup: [{command: 'true', files: {check.sh: 'test 11 -gt 33'}}]\nhealed: {command: sh check.sh}",
            "`setup`",
        ),
        (
            "setup: [{command: 'true', files: {check.sh: 'test $(cat lag) -gt 33', lag: '11'}}]\nhealed: {command: sh check.sh}",
            "`setup`",
        ),
    ] {
        let project = Scripted::new("", keys);
        let replay = measured(&project, RUN);
        replace(&project, "target.yaml", "11", "55");
        assert!(explanation(&project, 2, &replay).contains(&format!("{changed} has changed")));
    }
}

fn what_a_script_reads() {
    let keys = "setup: [{command: 'true', files: {lag.conf: '11'}}]\nhealed: {command: 'sh {dir}/agree.sh'}";
    for (script, code) in [("", 2), ("cat lag.conf", 0)] {
        let project = Scripted::new(script, keys);
        project.write("agree.sh", "test $(cat lag.conf) -gt 33");
        let replay = measured(&project, RUN);
        replace(&project, "target.yaml", "11", "55");
        assert_eq!(explanation(&project, code, &replay).contains("`setup` has changed"), code == 2);
    }
}

fn a_prepared_file() {
    for (keys, changed) in [
        ("options: {most: 11}\nsetup: [{command: 'true', files: {lag.conf: '{option.most}'}}]", "options"),
        ("setup: [{command: 'echo 11 > lag.conf'}]", "setup"),
    ] {
        let project = Scripted::new("", &format!("{keys}\nhealed: {{command: 'test $(cat lag.*) -gt 33'}}"));
        let replay = measured(&project, RUN);
        replace(&project, "target.yaml", "11", "55");
        let said = explanation(&project, 0, &format!("{replay} --same-faults"));
        assert!(
            said.contains(&format!("a check may read files that the change in `{changed}` affects")),
            "{said}"
        );
    }
}

fn a_shared_file() {
    let project = Scripted::new(". $here/app.env", "healed: {command: '. {dir}/app.env; test $MOST -gt 33'}");
    project.write("app.env", "MOST=11");
    let replay = measured(&project, RUN);
    project.write("app.env", "MOST=55");
    let said = explanation(&project, 0, &format!("{replay} --same-faults"));
    assert!(said.contains("the test reads the changed `app.env` too"), "{said}");
}

fn a_loop() {
    let worker =
        "while last=$(date +%s%3N); sleep 0.2; do test $(($(date +%s%3N) - last)) -lt 1000 || exit 3; done";
    let in_a_loop = "while true; do sh $here/worker.sh; done";
    for (exit, before, after, code, words) in [
        ("exit 3", "exec sh $here/worker.sh", in_a_loop, 2, "a child process failed: `sh` on n1"),
        ("exit 3", "sh $here/worker.sh || exit 1", in_a_loop, 2, "a child process failed: `sh` on n1"),
        (
            "exit 0",
            "exec sh $here/worker.sh",
            "sh $here/worker.sh &",
            0,
            "in some run, not tested: whether the child",
        ),
    ] {
        let project = Scripted::new(before, "vary: {nodes: [1]}");
        project.write("worker.sh", worker.replace("exit 3", exit));
        project.write(
            "campaign.yaml",
            "targets: [target.yaml]\nschedule: [{at: 1s, for: 1500ms, fault: pause}]",
        );
        let replay = measured(
            &project,
            "run campaign.yaml --provider simulated --seed 1 --warm-up 0s --time-limit 4s",
        );
        replace(&project, "worker.sh", "1000", "2500");
        project.set_script(after);
        let said = explanation(&project, code, &replay);
        assert!(said.contains(words), "{before}: {said}");
    }
}

fn an_outlived_worker() {
    let project = Scripted::new("exec sh -c 'sleep 1.5; exit 3'", "");
    let replay = measured(&project, &RUN.replace("1s", "3s"));
    project.set_script("sh -c 'sleep 1.5; exit 3'");
    assert!(explanation(&project, 2, &replay).contains("a child process failed: `sh` on n1"));
}

fn a_probe_between_hunts() {
    let keys = "options: {most: 1}\nhealed: {command: 'sh {dir}/agree.sh {option.most}'}";
    for (file, old, new, words) in [
        ("target.yaml", "most: 1", "most: 999", "changed in `options` since"),
        ("agree.sh", "-le $1", "-le 999", "the test's file `agree.sh` changed"),
    ] {
        let project = Scripted::new("echo >> starts", keys);
        project.write("agree.sh", "test $(wc -l < starts) -le $1");
        project.ends_with(1, KILLS);
        replace(&project, file, old, new);
        let said = project.ends_with(0, &format!("{KILLS} --from store --store next")).stderr;
        assert!(said.contains(words), "{said}");
    }
}

fn a_probe_in_another_checkout() {
    let keys = "setup: [{command: 'true', files: {most.sh: 'echo 1'}}]\nhealed: {command: 'sh {dir}/agree.sh $(sh most.sh)'}";
    let [nightly, branch] = [(); 2].map(|()| Scripted::new("echo >> starts", keys));
    nightly.write("agree.sh", "test $(wc -l < starts) -le $1");
    nightly.ends_with(1, KILLS);
    branch.write("agree.sh", "exit 0");
    replace(&branch, "target.yaml", "echo 1", "echo 999");
    let said = branch.ends_with(0, &format!("{KILLS} --from {}", nightly.path("store").display())).stderr;
    assert!(
        said.contains("the test's file `agree.sh` changed") && said.contains("`files/most.sh`"),
        "{said}"
    );
}

fn a_removed_pattern() {
    let project = Scripted::new("test -e started && echo FATAL no index; touch started", "");
    project.ends_with(1, KILLS);
    replace(&project, "target.yaml", "[FATAL]", "[PANIC]");
    let said = project.ends_with(0, &format!("{KILLS} --from store --store next")).stderr;
    assert!(said.contains("changed in `trouble` since an earlier hunt failed"), "{said}");
}

fn a_removed_program() {
    let worker = "name: worker, command: 'mkdir lock && exec sleep 1000'";
    for instead in ["name: metrics, command: 'exec sleep 1000'".to_owned(), format!("on: rest, {worker}")] {
        let project = Scripted::new("", "");
        replace(&project, "target.yaml", "]}]", &format!("]}}, {{{worker}}}]"));
        project.ends_with(1, KILLS);
        let replay = measured(&project, &RUN.replace("none", "kill").replace("1s", "20s"));
        replace(&project, "target.yaml", worker, &instead);
        assert!(
            explanation(&project, 2, &format!("{replay} --same-faults")).contains("`programs` has changed")
        );
        let said = project.ends_with(0, &format!("{KILLS} --from store --store next")).stderr;
        assert!(said.contains("the program `worker` was removed or moved"), "{said}");
    }
}

fn with_workload() -> Scripted {
    let project = Scripted::new(
        "",
        "options: {limit: 9}\nports: {client: 7000}\nclient: {command: [python3, workload.py]}",
    );
    project.write("workload.py", WORKLOAD);
    project
}

fn an_option() {
    let project = with_workload();
    let replay = measured(&project, &format!("{RUN} --rate 30"));
    replace(&project, "target.yaml", "limit: 9", "limit: 1");
    assert!(explanation(&project, 2, &replay).contains("`options` has changed"));
}

fn a_removed_property() {
    let project = with_workload();
    let hunt = "hunt target.yaml --provider simulated --nodes 1 --seed 1 --seeds 2 --faults pause --no-shrink --no-harms";
    project.ends_with(1, hunt);
    replace(&project, "workload.py", "squall.always('the sum", "# squall.always('the sum");
    // The workload sends nothing to the node, so no hunt of it passes.
    let said = project.ends_with(2, &format!("{hunt} --from store --store next")).stderr;
    assert!(said.contains("no longer evaluates `the sum is right`"), "{said}");
}

fn a_promise() {
    let keys = "options: {reads: fresh}\npromises: {default: linearizable, reads=cached: sequential}\n\
        supports: [read, write, cas]\nports: {client: 7000}\nclient: {command: [python3, client.py]}";
    for (old, new) in [("linearizable", "sequential"), ("reads: fresh", "reads: cached")] {
        let project = Scripted::new("", keys);
        project.write("client.py", CLIENT);
        let replay = measured(&project, &format!("{RUN} --rate 100 --workload register"));
        replace(&project, "target.yaml", old, new);
        assert!(explanation(&project, 2, &replay).contains("`promises` have changed"));
    }
}
