//! What the failures of a suite mean for the verdict, and how they are shown.

use super::{Project, expect};

/// Runs `suite.sh`, which passes except for one execution after its server was killed, in which it runs `failure`.
fn project(keys: &str, failure: &str) -> Project {
    let target = format!(
        "name: t\nroles: {{db: {{command: 'echo >> starts; exec sleep 900', ready: {{command: [test, -e, starts]}}}}}}\n\
         test: {{on: db, workload: {{suite: 'sh {{dir}}/suite.sh'}}, {keys}}}\n"
    );
    let suite = format!(
        "if [ $(wc -l < starts) = 2 ] && mkdir failed 2> /dev/null; then\n{failure}\nfi\n\
         printf 'ok 1 - ships\\nok 2 - bills\\n1..2\\n'\n"
    );
    Project::new(&[("target.yaml", &target), ("suite.sh", &suite)])
}

#[track_caller]
fn run(project: &Project, code: i32, texts: &[&str]) {
    let keys = "targets: [target.yaml]\ntime_limit: 4s\nschedule: {at: 1s, for: 1s, fault: kill}";
    expect(&mut project.campaign("simulated", keys), code, texts);
}

/// The first case fails with this comment.
fn saying(comment: &str) -> String {
    format!("printf 'not ok 1 - ships\\n# {comment}\\nok 2 - bills\\n1..2\\n'; exit 1")
}

pub fn causes_decide() {
    let wrong =
        ["`suite` failed: exit code 1 on db, with a wrong answer in “ships”", "ships: 1 wrong answer, "];
    run(&project("", &saying("expected 1 parcel, got 2")), 1, &wrong);
    run(
        &project("", &saying("connect: connection refused")),
        0,
        &["ships: 1 outage, ", "which is no violation"],
    );
    let odd = saying("the parcel is blue");
    run(&project("", &odd), 2, &["cannot tell a wrong answer from an outage", "“ships”: the parcel is blue"]);
    run(&project("wrong_answer: 'is (blue|red)'", &odd), 1, &wrong);
    run(&project("outage: [green, blue]", &odd), 0, &["ships: 1 outage, "]);
    run(&project("violations: none", &odd), 0, &["ships: 1 excused, "]);
    run(&project("", "exit 1"), 2, &["cannot tell a wrong answer from an outage (exit code 1 on db)"]);
    run(&project("outage: '(blue'", &odd), 254, &["`(blue` is no regular expression"]);
    let hunted = project("", "exit 1");
    expect(
        &mut hunted.command("hunt target.yaml --seeds 4 --seed 1 --faults kill"),
        2,
        &["a failure may be a finding"],
    );
}

pub fn reports_beyond_the_limit_decide_nothing() {
    let report = |name: &str, inside: &str| {
        format!(
            "{{ echo \"<testsuite id='$$'><testcase name='ships'>\"; {inside}; echo '</testcase></testsuite>'; }} > {name}.xml"
        )
    };
    let (large, wrong) =
        ("head -c 17000000 /dev/zero | tr '\\0' ' '", "echo \"<failure type='AssertionError'/>\"");
    let always = format!("[ -e new.xml ] && exit; {}", report("new", ":"));
    let refused = format!("{}; echo connection refused; exit 1", report("a", large));
    // The large report is first a new one, and at last an old one before a failure.
    for failure in [report("a", large), refused, format!("{}; exit", report("new", wrong))] {
        let project = project("reports: '*.xml'", &failure);
        let suite = std::fs::read_to_string(project.path().join("suite.sh")).expect("a file");
        project.write("suite.sh", &format!("{suite}{always}"));
        if !failure.contains("17000000") {
            let target = std::fs::read_to_string(project.path().join("target.yaml")).expect("a file");
            project.write("target.yaml", &target.replace("reports:", "setup: 'sh {dir}/old.sh', reports:"));
            project.write("old.sh", &report("a", large));
        }
        run(&project, 2, &["16 MiB of all `reports`"]);
    }
}

pub fn output_is_kept() {
    let xml = "<testsuite><testcase classname='Shop' name='ships'><failure type='AssertionError' message='2 parcels'>\
               &lt;b&gt; for Tiger&amp;55abc</failure><system-out>only in the report</system-out></testcase></testsuite>";
    let failure =
        format!("echo the first line with $DB_PASSWORD; seq 5000; echo \"{xml}\" > TEST-shop.xml; exit 1");
    let project = project("reports: 'TEST-*.xml', env: {DB_PASSWORD: Tiger&55abc}", &failure);
    run(&project, 255, &["`reports` matches no file"]);
    let suite = std::fs::read_to_string(project.path().join("suite.sh")).expect("a file");
    project.write("suite.sh", &format!("{suite}echo \"<testsuite id='$$'><testcase classname='Shop' name='ships'/></testsuite>\" > TEST-shop.xml"));
    run(&project, 1, &["Shop.ships:\n      AssertionError: 2 parcels", "Shop.ships: 1 wrong answer, "]);
    for (file, markup) in [("tests.log", "<b> for ***********"), ("report.html", "&lt;b&gt; for ***********")]
    {
        let text = project.stored(file);
        for part in ["the first line with ***********\n1\n2\n", "\n5000", "only in the report", markup] {
            assert!(text.contains(part) && !text.contains("Tiger"), "`{part}` in {file}");
        }
    }
    let results = project.stored("results.json");
    assert!(results.contains("\"wrong_answer\": 1") && !results.contains("Tiger"), "{results}");
}

pub fn exits_do_not_decide_alone() {
    let wrong = "printf 'not ok 1 - ships\\n# expected 1, got 2\\n'";
    run(&project("", &format!("{wrong}; exit 0")), 1, &["exit code 0, with a wrong answer in “ships”"]);
    run(
        &project("timeout: 1s", &format!("{wrong}; echo noise >&2; sleep 9")),
        1,
        &["with a wrong answer in “ships”"],
    );
    let skips = "rmdir failed; printf 'ok 1 - ships # SKIP no server\\nok 2 - bills\\n1..2\\n'; exit 0";
    run(&project("", skips), 2, &["never passed after the faults: it skipped 1 test case"]);
    let target = "name: t\nroles: {db: {command: [sleep, '900']}}\n\
                  test: {on: db, workload: {suite: 'echo \"ok 1 - ships # SKIP\"; echo ok 2 - bills; echo 1..2'}}\n";
    run(&Project::new(&[("target.yaml", target)]), 0, &["not tested: `suite` skips the test case `ships`"]);
}

/// One execution begins before the only fault, and ends after the healing.
pub fn one_long_execution_must_have_a_result() {
    let outage = "printf 'not ok 1 - ships\\n# connection refused\\n'; exit 1";
    for (keys, end, code) in [
        ("", "exit 0", 0),
        ("", outage, 2),
        ("", "sleep 99", 2),
        ("", &format!("echo ok 2 - bills; {outage}"), 0),
        ("finally: 'true'", outage, 0),
    ] {
        let target = format!(
            "name: t\nroles: {{db: {{command: [sleep, '900']}}}}\n\
             test: {{on: db, pause: 10ms, timeout: 9s, workload: {{suite: 'sh {{dir}}/suite.sh'}}, {keys}}}\n"
        );
        let suite = format!("echo >> runs; if [ $(wc -l < runs) = 2 ]; then sleep 6; {end}; fi");
        let says = ["`suite` never passed during the faults: no test case had a result"];
        let project = Project::new(&[("target.yaml", &target), ("suite.sh", &suite)]);
        let keys = "targets: [target.yaml]\ntime_limit: 4s\nschedule: {at: 1s, for: 1s, fault: pause}";
        expect(&mut project.campaign("simulated", keys), code, &says[..usize::from(code == 2)]);
    }
}
