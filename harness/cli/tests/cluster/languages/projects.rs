//! What `new-target` writes for each language, and the examples with job queues.

use squall_testing::Test;

use super::typed;
use crate::documented::root;
use crate::needs::clusters;

pub fn tests() -> Vec<Test> {
    let with_its_runner = |language: &'static str, program: &'static str, package: &'static str| {
        Test::new(&format!("the_test_of_the_{language}_skeleton_tells_a_broken_server"), move || {
            own_test(language)
        })
        .needs_program(program, package)
        .nightly()
    };
    let queues = [
        clusters("bullmq_workers_send_twice_or_lose_and_their_twin_is_sound", || {
            queue("bullmq", "npm install", &["twice", "lost"]);
        })
        .needs_program("npm", "npm"),
        clusters("asynq_workers_send_twice_and_their_twin_is_sound", || {
            queue(
                "asynq",
                "go vet . && go vet worker.go && go build -o bin/ worker.go && go build -o bin/ workload.go",
                &["twice"],
            );
        })
        .needs_program("go", "golang-go"),
    ];
    let others = [
        clusters("the_javascript_skeleton_needs_no_installation", without_installation)
            .needs_program("node", "nodejs"),
        Test::new("the_workloads_of_examples_are_short", workloads_are_short),
        Test::new("java_skips_no_assert_of_a_workload", assertions_of_java)
            .needs_program("javac", "default-jdk-headless")
            .nightly(),
        with_its_runner("javascript", "npm", "npm"),
        with_its_runner("typescript", "npm", "npm"),
        with_its_runner("go", "go", "golang-go"),
        with_its_runner("java", "mvn", "maven"),
    ];
    queues
        .map(|test| test.needs_program("redis-server", "redis-server").nightly())
        .into_iter()
        .chain(others)
        .collect()
}

fn without_installation() {
    let home = tempfile::tempdir().expect("a folder");
    typed(home.path(), "squall new-target db --client javascript && rm -r db/squall").assert(0, "npm test");
    // The store's path becomes a part of NODE_OPTIONS.
    let run = r#"squall run db/campaign.yaml --faults none --warm-up 0s --time-limit 2s --rate 100 --store 'a "b#%20'"#;
    typed(home.path(), run).assert(0, "Valid");
}

fn assertions_of_java() {
    const REQUESTS: &str = r#"{"type":"hello","protocol":1,"options":{},"nodes":[{"name":"n1","address":"127.0.0.1","ports":{"client":1}}]}
{"type":"open","process":1,"id":1,"node":"n1","host":"127.0.0.1","port":1}
{"type":"invoke","process":1,"id":2,"on":"own","f":"act","key":null,"value":null}
"#;
    let home = tempfile::tempdir().expect("a folder");
    let package = root().join("harness/java");
    for (operation, flag, code, says) in [
        ("assert op == null", "", 1, "`assert` in Helper.class; add `-ea`"),
        ("assert op == null", "-ea", 0, "AssertionError"),
        ("throw new AssertionError()", "", 0, "AssertionError"),
    ] {
        let source = format!(
            r#"class Helper {{ static void check(Object op) {{ {operation}; }} }}
            public class Main {{ public static void main(String[] words) {{
              var test = squall.Workload.create();
              test.operation("act", (node, op) -> {{ Helper.check(op); return null; }});
              test.serve();
            }} }}"#
        );
        std::fs::write(home.path().join("Main.java"), source).expect("a file");
        let compile = format!("javac -d . -sourcepath '{}' Main.java", package.display());
        let run = format!(
            "{compile} && : >said && (cat requests; until grep -q .:.error said; do sleep 0.1; done) | java {flag} Main >said 2>&1; code=$?; cat said; exit $code"
        );
        std::fs::write(home.path().join("requests"), REQUESTS).expect("a file");
        typed(home.path(), &run).assert(code, says);
    }
}

/// Types the test command that `new-target` prints.
fn own_test(language: &str) {
    let home = tempfile::tempdir().expect("a folder");
    let made = typed(home.path(), &format!("squall new-target db --client {language}"));
    let lines: Vec<&str> = made.assert(0, "").0.stderr.lines().map(str::trim).collect();
    let test =
        lines.iter().filter(|line| line.starts_with("(cd db")).copied().collect::<Vec<_>>().join(" && ");
    // With a list of packages, Go reuses a result unless it knows of a change.
    let test = test.replace("go test", "go test .");
    typed(home.path(), &format!("sed -i s/15s/5s/ db/campaign.yaml && {test} && {test}")).assert(0, "");
    let breaks = r#"sed -i 's/^    store\[key\] = .*/    pass/' db/server.py"#;
    typed(home.path(), &format!("{breaks} && {test}")).assert(1, "INVALID");
}

fn queue(name: &str, build: &str, bugs: &[&str]) {
    let home = tempfile::tempdir().expect("a folder");
    typed(home.path(), &format!("squall new-target mail --from {name} && cd mail && {build}")).assert(0, "");
    for provider in ["simulated", "local"] {
        let run =
            |campaign| typed(home.path(), &format!("squall run mail/{campaign}.yaml --provider {provider}"));
        run("sound").assert(0, "Valid");
        for bug in bugs {
            run(bug).assert(0, "INVALID (as expected)");
        }
    }
}

fn workloads_are_short() {
    for (file, limit) in
        [("bullmq/workload.js", 25), ("asynq/workload.go", 40), ("spring/Transfers.java", 45)]
    {
        let text = std::fs::read_to_string(root().join("examples").join(file)).expect("an example");
        assert!(text.lines().count() <= limit, "{file} has {} lines", text.lines().count());
    }
}
