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
