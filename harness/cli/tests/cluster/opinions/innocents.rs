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
    let (mut target, mut campaign) = (target, campaign);
    target["test"] = json!({
        "workload": "/usr/bin/python3 -S replica.py add",
        "finally": "sleep 2; /usr/bin/python3 -S replica.py audit",
    });
    target.as_object_mut().expect("a map").retain(|key, _| ["name", "roles", "test"].contains(&&**key));
    campaign["workloads"] = json!(["commands"]);
    project.write("target.yaml", &target.to_string());
    project.write("campaign.yaml", &campaign.to_string());
    project.squall(0, &run);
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
    project.squall(255, "run campaign.yaml --provider simulated --seed 1");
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
