//! Sound systems that a run must not convict for what the network or their test does.

use serde_json::json;

use super::Project;
use super::threads::REQUEST;

/// The partition ends just after a retransmission, and the next one comes 12 s later.
pub fn a_replica_may_wait_for_tcp(provider: &str) {
    let project = Project::with("", json!({}));
    let role = |argument| {
        let command = ["/usr/bin/python3", "-S", "{dir}/replica.py", argument];
        json!({"command": command, "ports": {"client": 7000}, "ready": {"port": "client"}})
    };
    let (mut primary, mut replica) = (role("primary"), role("{primary.address}"));
    (primary["clients"], replica["depends_on"]) = (true.into(), json!(["primary"]));
    let target = json!({
        "name": "pair", "promises": "sequential", "supports": ["set.add", "set.read"],
        "roles": {"primary": primary, "replica": replica},
        "client": {"command": ["/usr/bin/python3", "-S", "replica.py", "client"]},
    });
    let cut = json!({"partition": {"between": ["primary", "replica"]}});
    let campaign = json!({
        "targets": ["./target.yaml"], "workloads": [{"set": {"settle": "2s"}}], "warm_up": "1s", "time_limit": "15s",
        "rate": 10, "schedule": [{"at": "500ms", "for": "14500ms", "fault": cut}],
    });
    project.write("replica.py", include_str!("replica.py"));
    project.write("target.yaml", &target.to_string());
    project.write("campaign.yaml", &campaign.to_string());
    let run = format!("run campaign.yaml --provider {provider} --seed 1");
    project.squall(0, &run);
    // A run under the strong model does not wait, so it cannot show a loss under the weak one.
    let strong = project.squall(1, &format!("{run} --consistency linearizable --store strong"));
    let name = strong.json["runs"][0]["name"].as_str().expect("a name");
    let done = project.squall(2, &format!("analyze strong/latest/{name} --consistency sequential"));
    assert!(done.json.to_string().contains("no time to catch up"), "{}", done.json);
    let (mut target, mut campaign) = (target, campaign);
    target["test"] = json!({
        "workload": "/usr/bin/python3 -S replica.py add",
        // The retransmissions count from the first addition after the cut. After a late one, TCP would retry just at the healing.
        "pause": "100ms",
        "finally": "sleep 2; /usr/bin/python3 -S replica.py audit",
    });
    target.as_object_mut().expect("a map").retain(|key, _| ["name", "roles", "test"].contains(&&**key));
    campaign["workloads"] = json!(["commands"]);
    project.write("target.yaml", &target.to_string());
    project.write("campaign.yaml", &campaign.to_string());
    project.squall(0, &run);
    // A limit on the recovery holds all the same, and the summary names what may be its cause.
    (target["roles"]["replica"]["healed"], campaign["recovery_limit"]) =
        (json!({"command": ["false"]}), "1s".into());
    project.write("target.yaml", &target.to_string());
    project.write("campaign.yaml", &campaign.to_string());
    let done = project.squall(1, &run);
    assert!(done.stderr.contains("still waited for TCP"), "{}", done.stderr);
}

pub fn a_check_that_cannot_be_loaded_is_no_violation() {
    for (key, script, code, says) in [
        ("finally", "import no_such_module", 255, "No module named"),
        ("eventually", "import no_such_module", 255, "No module named"),
        ("finally", "raise Exception('ids repeat')", 1, "ids repeat"),
        ("finally", "import os; os.system('echo | jqq'); raise SystemExit(1)", 2, "jqq: not found"),
        (
            "finally",
            "import unittest\nclass Audit(unittest.TestCase):\n    def test(self): lost\nunittest.main()",
            2,
            "error of its own: NameError",
        ),
        (
            "finally",
            "import site; site.main()\nimport unittest\nclass Audit(unittest.TestCase):\n    async def test(self): pass\nunittest.main()",
            2,
            "error of its own: TypeError: the body",
        ),
        ("finally", "import os; os.system('[ 7 == 7 ]')", 2, "unexpected operator"),
        ("finally", "raise SystemExit('after a crash: order 7: not found')", 1, "order 7"),
        (
            "finally",
            "import os; raise SystemExit(os.system('[ $(true) = 7 ]') > 0)",
            1,
            "unexpected operator",
        ),
        ("finally", "import os; raise SystemExit(os.system('[ 7 == 7 ]') > 0)", 2, "error of its own"),
        (
            "finally",
            "import socket; socket.create_connection(('db', 7000)).send(b'get 0\\n'); import nil",
            2,
            "error of its own",
        ),
        ("finally", "def audit(:", 255, "SyntaxError"),
        ("finally", "raise SystemExit('2 files differ')", 1, "2 files differ"),
        (
            "finally",
            "import socket; socket.create_connection(('db', 7000)).send(b'get 0\\n'); lost",
            2,
            "error of its own",
        ),
        ("finally", "import os; os.environ['URL']", 2, "error of its own"),
        (
            "finally",
            "import socket; socket.create_connection(('db', 7000)).send(b'get 0\\n'); {}[7]",
            1,
            "KeyError",
        ),
    ] {
        let mut test = json!({"workload": REQUEST, "pause": "50ms"});
        test[key] = "/usr/bin/python3 -S check.py".into();
        let project = Project::with("", json!({ "test": test }));
        project.write("check.py", script);
        let done = project.squall(code, "run campaign.yaml --provider simulated --seed 1");
        assert!(done.stderr.contains(says), "{}", done.stderr);
    }
    // Exit codes decide, so squall does not watch the traffic.
    let test = json!({"workload": REQUEST, "finally": "/usr/bin/python3 -S check.py", "violations": [3]});
    let project = Project::with("", json!({ "test": test }));
    project.write("check.py", "def audit(:");
    let run = "run campaign.yaml --provider simulated --seed 1";
    project.squall(255, run);
    for command in ["[ 7 == 7 ]", "jqq"] {
        project.write("check.py", &format!("import os; os.system('{command}'); raise SystemExit(3)"));
        project.squall(2, run);
    }
    // The quoted error may be a helper's or the server's, and a pattern settles that.
    for (pattern, code) in [("lost", 2), ("^NameError", 1)] {
        let test =
            json!({"workload": REQUEST, "finally": "/usr/bin/python3 -S check.py", "wrong_answer": pattern});
        let project = Project::with("", json!({ "test": test }));
        let case = "def test(self): self.assertEqual(1, 2, 'page:\\nNameError: lost')";
        project.write(
            "check.py",
            &format!("import unittest\nclass Audit(unittest.TestCase):\n    {case}\nunittest.main()"),
        );
        project.squall(code, run);
    }
}

pub fn a_hunt_passes_no_check_that_sometimes_has_an_error() {
    let test = json!({"workload": REQUEST, "pause": "50ms", "eventually": format!("{REQUEST}; /usr/bin/python3 -S check.py")});
    let project = Project::with("", json!({ "test": test }));
    let script = "import os\nif not os.path.exists('/tmp/die'):\n    open('/tmp/die', 'wb').write(os.urandom(1))\n\
                  if open('/tmp/die', 'rb').read()[0] % 4 == 0:\n    sys.exit(1)\n";
    project.write("check.py", script);
    project.shows(&project.hunt(2, "--seed 1 --seeds 12 --no-harms --keep-going"), "NameError");
}

pub fn a_client_that_never_connects_again_leaves_no_verdict() {
    let project = Project::new("", "gives-up");
    let done = project.squall(2, "run campaign.yaml --provider simulated --seed 1");
    assert!(done.stderr.contains("let it connect again"), "{}", done.stderr);
}
