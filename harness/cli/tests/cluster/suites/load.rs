//! What `squall run target.yaml` chooses for an application.

use super::{PYTHON, Project, expect};

/// A queue that accepts any number of jobs, and does five a second. It keeps its work in a file.
const SERVER: &str = r#"import os, socket, time
listener = socket.create_server(("0.0.0.0", 7000))
while True:
    peer, _ = listener.accept()
    now = time.monotonic()
    busy = float(os.readlink("busy")) if os.path.islink("busy") else 0
    try:
        peer.settimeout(0.2)
        if peer.recv(9) == b"add":
            busy = max(busy, now) + 0.2
            os.symlink(str(busy), str(now))
            os.rename(str(now), "busy")
        peer.sendall(b"%d" % max(0, (busy - now) * 5))
    except OSError:
        pass
    peer.close()
"#;
const WORKLOAD: &str = r#"import squall

def ask(node, text):
    with node.socket(1) as peer:
        peer.sendall(text)
        return int(peer.recv(99) or 99)

@squall.operation()
def add(node, op):
    ask(node, b"add")

@squall.eventually("every job is done")
def done(node, history):
    return ask(node, b"count") == 0

squall.main()
"#;

pub fn is_sustained() {
    let target = format!(
        "name: jobs\nroles: {{db: {{ports: {{client: 7000}}, command: [{PYTHON}, -S, '{{dir}}/server.py'], ready: {{port: client}}}}}}\n\
         client: {{command: [{PYTHON}, -S, workload.py]}}\n"
    );
    let project = Project::new(&[("target.yaml", &target), ("server.py", SERVER), ("workload.py", WORKLOAD)]);
    let run = "run target.yaml --provider simulated --seed 1";
    let says = [
        "load: 2 operations per second",
        "`every job is done` became true after ",
        " kill on db",
        " lost-reply (lost the replies to 50 %",
    ];
    expect(&mut project.command(run), 0, &says);
    assert!(project.stored("run.yaml").contains("rate: 2"));
    assert_eq!(project.path().join("store/built-in").read_dir().expect("a store").count(), 1);
    let resumed = expect(&mut project.command(&format!("{run} --resume")), 0, &[]);
    assert!(!resumed.stderr.contains("load:"), "{}", resumed.stderr);
    // A campaign's file keeps its own defaults.
    project.write("campaign.yaml", "targets: [target.yaml]\n");
    let planned = expect(&mut project.command("run campaign.yaml --check"), 0, &[]).json;
    assert_eq!(
        (planned["runs"][0]["rate"].as_f64(), &planned["runs"][0]["name"]),
        (Some(1000.0), &"jobs-own-none".into())
    );
}

pub fn suites_lose_replies_everywhere() {
    let target = "name: t\nroles: {db: {command: [sleep, '900']}}\ntest: {workload: 'true'}\n";
    let project = Project::new(&[("target.yaml", target)]);
    let planned = expect(&mut project.command("run target.yaml --provider simulated --check"), 0, &[]).json;
    let lost_reply = serde_json::json!({"name": "lost-reply", "options": {"to": "all", "share": 0.2}});
    assert_eq!(planned["runs"][0]["faults"][3], lost_reply, "{planned}");
}

/// The second execution waits, as a test does for something that a fault has lost.
pub fn stalls_are_made_up_for() {
    for (limit, waits, ends) in [(50, 0, 45.0..=50.5), (50, 25, 65.0..=72.5), (30, 25, 25.0..=30.5)] {
        let target = format!(
            "name: t\nroles: {{db: {{command: [sleep, '900']}}}}\n\
             test: {{on: db, pause: 1s, workload: 'echo >> runs; [ $(wc -l < runs) != 2 ] || sleep {waits}'}}\n"
        );
        let project = Project::new(&[("target.yaml", &target)]);
        let timing = "timing: {on: 500ms, off: 500ms, min: 500ms, max: 1s}";
        let keys = format!("targets: [target.yaml]\nfaults: [pause]\n{timing}\ntime_limit: {limit}s");
        let done = expect(&mut project.campaign("simulated", &keys), 0, &[]);
        let last =
            done.json["runs"][0]["faults"].as_array().and_then(|all| all.last()?["end_seconds"].as_f64());
        assert!(last.is_some_and(|last| ends.contains(&last)), "{limit} s, {waits} s: {last:?}");
    }
}
