//! What a description can say, each tried on the skeleton of `new-target`.

use std::path::PathBuf;

use crate::described::{as_expected, refused};
use crate::support::{Done, finish, only_run, run, squall};

const PROGRAM: &str = r#"[python3, "{dir}/server.py", "{address}", "{port.client}"]"#;

struct Skeleton(tempfile::TempDir);

impl Skeleton {
    /// With more keys in its description, and a line for the shell that runs before each start of its server.
    fn new(keys: &str, before: &str) -> Self {
        let skeleton = Skeleton(tempfile::tempdir().expect("a folder"));
        finish(squall().current_dir(skeleton.0.path()).args(["new-target", "mydb"]));
        let line = serde_json::json!(format!(
            "{before}; exec python3 {{dir}}/server.py {{address}} {{port.client}}"
        ));
        skeleton.change("target.yaml", PROGRAM, &line.to_string()).change(
            "target.yaml",
            "\nports:",
            &format!("\n{keys}\nports:"),
        )
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("mydb").join(name)
    }

    fn change(self, file: &str, from: &str, to: &str) -> Self {
        let text = std::fs::read_to_string(self.path(file)).expect("the skeleton");
        assert!(text.contains(from), "{file} has no {from}");
        std::fs::write(self.path(file), text.replace(from, to)).expect("own file");
        self
    }

    fn run(&self, keys: &str) -> Done {
        let text = format!(
            "seed: 3\nnodes: 3\nwarm_up: 0s\nrate: 200\ntargets: [./target.yaml]\nfaults: [none]\n{keys}\n"
        );
        std::fs::write(self.path("campaign.yaml"), text).expect("own file");
        finish(run(&self.0.path().join("store"), &[]).arg(self.path("campaign.yaml")))
    }

    fn log(&self, node: &str) -> String {
        let run = only_run(&self.0.path().join("store"));
        std::fs::read_to_string(run.join("nodes").join(node).join("mydb.log")).expect("its log")
    }
}

const SHORT: &str = "time_limit: 3s";

pub fn tokens_and_files_reach_other_nodes() {
    let keys = "unprivileged: true
shared:
  sum: {command: 'mkdir tls; head -c 999 /dev/urandom > tls/key; chmod 600 tls/key; cksum < tls/key', copy: tls}
  token: {after: {port: client}, command: [cat, made]}";
    let before = r#"echo by-{name} > made; [ "$(cksum < tls/key)" = "{shared.sum}" ] && echo $(id -u) $(stat -c %a tls/key) {shared.token}"#;
    let skeleton = Skeleton::new(keys, before);
    as_expected(&skeleton.run(SHORT));
    assert_eq!([skeleton.log("n1"), skeleton.log("n3")], ["65534 600\n", "65534 600 by-n1\n"]);
    refused(&Skeleton::new("shared: {key: {copy: absent.pem}}", "true").run(SHORT), &["on n1", "absent.pem"]);
}

pub fn healed_is_asked_only_after_the_faults() {
    let skeleton = Skeleton::new("healed: {command: 'echo {name} lags', contains: in sync}", "true");
    let done = skeleton.run("time_limit: 3s\nrecovery_limit: 11s\nexpect: {invalid: [not-recovered]}");
    as_expected(&done);
    assert!(done.json.to_string().contains("n2 lags"), "{}", done.json);
    assert!(done.stderr.contains("waiting for n1, n2, n3"), "{}", done.stderr);
}

pub fn an_upgrade_changes_options_and_keeps_the_rest() {
    let keys = "options: {version: old, colour: red}\nshared: {token: {command: echo secret}}";
    let skeleton = Skeleton::new(keys, "echo {option.version} {option.colour} {shared.token}");
    // The stand-in forgets everything when it restarts, so the verdict says nothing here.
    let done =
        skeleton.run("time_limit: 4s\nschedule: [{at: 1s, fault: {upgrade: {to: {version: new}}}, for: 3s}]");
    assert_eq!(done.json["runs"][0]["faults"][0]["effective"], true, "{}\n{}", done.json, done.stderr);
    let logs = ["n1", "n2", "n3"].map(|node| skeleton.log(node));
    assert!(logs.iter().any(|log| log == "old red secret\nnew red secret\n"), "{logs:?}");
    let done = skeleton.run("schedule: [{at: 1s, fault: {upgrade: {to: {release: new}}}, for: 3s}]");
    assert_eq!(done.code, Some(254), "{}", done.stderr);
    assert!(done.stderr.contains("no option `release`"), "{}", done.stderr);
}

pub fn nodes_with_ipv6_are_cut_off() {
    let skeleton = Skeleton::new("ipv6: true", "echo {address}")
        .change("server.py", r#"rsplit(".", 1)[0] + ".1""#, r#"rsplit(":", 1)[0] + ":1""#)
        .change("server.py", "    allow_reuse", "    address_family = socket.AF_INET6\n    allow_reuse");
    let done = skeleton
        .run("time_limit: 5s\nschedule: [{at: 2s, fault: {partition: {shapes: [isolate-one]}}, for: 2s}]");
    as_expected(&done);
    assert_eq!(done.json["runs"][0]["faults"][0]["effective"], true, "{}", done.json);
    assert_eq!(skeleton.log("n2"), "fd53:7175:616c:6c00::2\n");
}

pub fn the_node_that_answered_is_blamed() {
    let lie = r#"op.meta["node"] = "the-leader""#;
    let skeleton = Skeleton::new("", "true").change(
        "client.py",
        r#"return None if answer == "none" else int(answer)"#,
        lie,
    );
    let done = skeleton.run(SHORT);
    assert_eq!(done.code, Some(1), "{}", done.stderr);
    assert!(done.json.to_string().contains("Stale read: the-leader returned null"), "{}", done.json);
}

/// The first node only waits. The cause is on another one, far above the end of its log.
pub fn the_first_error_of_any_node_is_quoted() {
    let cause = format!("ERROR {}the end", "long ".repeat(100));
    let fails = |then: &str| {
        Skeleton::new("", &format!("[ {{name}} = n3 ] && echo {cause} && seq 50 && {then}; sleep 600"))
    };
    refused(&fails("true").run("ready_limit: 3s"), &["n1 did not become ready", "first error on n3", &cause]);
    refused(&fails("exit 3").run(""), &["on n3 ended while starting", &cause]);
}

pub fn an_option_names_a_file_beside_the_description() {
    let keys = "options: {file: '{dir}/server.py', tag: '{name}'}";
    let skeleton = Skeleton::new(keys, "test -e {option.file} && echo {option.tag}");
    as_expected(&skeleton.run(SHORT));
    assert_eq!(skeleton.log("n1"), "{name}\n");
}

pub fn the_doctor_finds_a_cluster_that_only_reads() {
    let skeleton = Skeleton::new("", "sleep 12").change(
        "client.py",
        r#"request(connection, "set", f"r{op.key}", op.value)"#,
        r#"raise squall.Fail("no volume yet")"#,
    );
    let done = finish(
        squall()
            .env("TMPDIR", skeleton.0.path())
            .args(["doctor", "--format", "json"])
            .arg(skeleton.path("target.yaml")),
    );
    let problem = done.json["problems"][0].as_str().unwrap_or_default();
    assert!(problem.contains("`write` was ok") && problem.ends_with("no volume yet"), "{}", done.json);
    assert_eq!(done.code, Some(1));
    assert!(done.stderr.contains("waiting for n1"), "{}", done.stderr);
}

pub fn logged_errors_only_warn() {
    let trace =
        "printf 'org.db.ProtocolException: no handshake\\n\\tat org.db.Server.accept(Server.java:1)\\n'";
    let project = crate::scripted::Scripted::new(trace, "vary: {nodes: [1]}");
    let done = project.ends_with(0, "doctor target.yaml --provider simulated");
    assert!(done.json["warnings"].to_string().contains("no handshake"), "{}", done.json);
}
