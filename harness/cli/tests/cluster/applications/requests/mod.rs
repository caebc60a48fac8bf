//! Faults on requests, as real drivers and servers see them. The generated systems have a bug for each of the other faults of
//! applications.

use serde_json::Value as Json;
use squall_cluster::Capability::LinkQuality;
use squall_testing::Test;

use super::shipped::missing_systems;
use super::{Run, fixture};
use crate::needs::{can, clusters, etcd};
use crate::support::{finish, run};

const API: &str = "ports: {http: 9000}, ready: {port: http}, command: [/usr/bin/python3, '{dir}/api.py'";
const CERTIFY: &str =
    "setup: {command: 'openssl req -x509 -newkey ed25519 -nodes -subj /CN=server -keyout - >both.pem'}";
const KEYS: &str = "tls: {certificate: '{data}/both.pem', key: '{data}/both.pem'}";
const WEB: &[&str] = &[
    "{request-error: {route: /first, error: 429, first: 2}}",
    "{request-error: {route: /n*, method: post, nth: 2}}",
    "{request-error: {route: /after, when: after, first: 1}}",
    "{repeat-request: {route: /twice, first: 1}}",
    "{slow-request: {route: /slow, when: before, delay: 200ms}}",
    "{slow-request: {route: /body, when: body, delay: 200ms}}",
    "{cut-reply: {contains: cut}}",
];
const REDIS: &[&str] = &[
    "{request-error: {command: INCRBY, first: 1}}",
    "{request-error: {command: SADD, error: OOM}}",
    "{request-error: {command: EXEC, nth: 2}}",
    "{request-error: {command: DECRBY, when: after, first: 1}}",
];
const SQL: &[&str] = &[
    "{request-error: {command: COMMIT, first: 1}}",
    "{request-error: {command: UPDATE t}}",
    "{request-error: {command: COMMIT, when: after, nth: 3}}",
];

pub fn tests() -> Vec<Test> {
    let simulated = |protocol: &'static str| {
        Test::new(&format!("simulated_requests_of_{protocol}_fail_as_asked"), move || {
            fail_as_asked("simulated", protocol)
        })
    };
    let tests = ["http", "tls", "redis", "postgresql"].map(simulated).into_iter().chain([
        simulated("mariadb").nightly().needs_program("mariadbd", "mariadb-server"),
        clusters("local_requests_fail_as_asked", || fail_as_asked("local", "tls")).needs(can(LinkQuality)),
        Test::new("faults_that_meet_no_requests_or_lookups_say_so", without_traffic),
        Test::new("requests_that_tls_hides_are_named", hidden_by_tls),
        Test::new("etcd_survives_faults_on_its_requests", over_grpc).needs(etcd),
    ]);
    tests.map(|test| test.needs(missing_systems).needs_program("openssl", "openssl")).collect()
}

/// Runs the caller of a protocol against a server, with all these faults at once.
fn call(provider: &str, protocol: &str, server: &str, faults: &[&str]) -> Run {
    let (store, folder) = (tempfile::tempdir().expect("a folder"), fixture("requests"));
    for program in ["api.py", "caller.py"] {
        std::fs::copy(folder.join(program), store.path().join(program)).expect("a program");
    }
    let target = format!("{}  server: {server}\n", include_str!("target.yaml"));
    let target = target.replace("PROTOCOL", protocol);
    let seconds = if provider == "local" { 10 } else { 3 };
    let steps =
        Vec::from_iter(faults.iter().map(|fault| format!("{{at: 0s, for: {seconds}s, fault: {fault}}}")))
            .join(", ");
    let campaign = format!(
        "provider: {provider}\nseed: 1\nwarm_up: 0s\ntime_limit: {seconds}s\ntargets: [./target.yaml]\n\
         schedule: [{steps}, {{at: 500ms, for: {}s, fault: own-go}}]",
        seconds - 1
    );
    for (file, text) in [("target.yaml", target), ("campaign.yaml", campaign)] {
        std::fs::write(store.path().join(file), text).expect("a file");
    }
    Run { done: finish(run(&store.path().join("store"), &[]).arg(store.path().join("campaign.yaml"))), store }
}

fn effective(result: &Json) -> usize {
    result["faults"].as_array().expect("faults").iter().filter(|fault| fault["effective"] == true).count()
}

fn fail_as_asked(provider: &str, protocol: &str) {
    let (server, faults) = match protocol {
        "http" => (format!("{{{API}]}}"), WEB),
        "tls" => (format!("{{{API}, tls], {CERTIFY}, {KEYS}}}"), WEB),
        "redis" => (protocol.to_owned(), REDIS),
        _ => (protocol.to_owned(), SQL),
    };
    let run = call(provider, protocol, &server, faults);
    assert_eq!(effective(run.assert(0, "Valid").result()), faults.len() + 1, "{}", run.done.stderr);
}

fn without_traffic() {
    let faults = [
        "request-error",
        "slow-request",
        "cut-reply",
        "repeat-request",
        "idle-timeout",
        "dns",
        "new-address",
        "{descriptors: {on: caller}}",
    ];
    let run = call("simulated", "nothing", &format!("{{{API}]}}"), &faults);
    assert_eq!(
        run.result()["faults"].as_array().map(Vec::len),
        Some(faults.len() + 1),
        "{}",
        run.done.stderr
    );
    assert_eq!(effective(run.result()), 1, "only `own-go` has an effect: {}", run.done.stderr);
}

fn hidden_by_tls() {
    let run = call("simulated", "tls", &format!("{{{API}, tls], {CERTIFY}}}"), &WEB[..1]);
    assert_eq!(effective(run.assert(1, "from caller to server:9000 that use TLS").result()), 0);
    let wrong = format!("{{{API}, tls], {CERTIFY}, tls: {{certificate: '{{data}}/both.pem', key: api.py}}}}");
    let done = call("simulated", "tls", &wrong, &WEB[..1]).done;
    assert!(done.code > Some(2) && done.stderr.contains("there is no unencrypted key"), "{}", done.stderr);
}

fn over_grpc() {
    let store = tempfile::tempdir().expect("a folder");
    let faults = [
        "request-error: {",
        "request-error: {when: after,",
        "cut-reply: {",
        "repeat-request: {method: Range,",
    ]
    .map(str::to_owned);
    let delays =
        ["before", "after", "body"].map(|when| format!("slow-request: {{delay: 30ms, when: {when},"));
    let steps = Vec::from_iter(
        faults
            .iter()
            .chain(&delays)
            .map(|it| format!("{{at: 0s, for: 3s, fault: {{{it} protocol: grpc, share: 0.1}}}}}}")),
    );
    let keys = "provider: simulated\nseed: 1\nnodes: 1\nrate: 100\nconcurrency: 4\nwarm_up: 500ms\ntime_limit: 3s\ntargets: [etcd]";
    let file = store.path().join("campaign.yaml");
    std::fs::write(&file, format!("{keys}\nschedule: [{}]", steps.join(", "))).expect("a file");
    let run = Run { done: finish(run(store.path(), &[]).arg(file)), store };
    assert_eq!(effective(run.assert(0, "got UNAVAILABLE").result()), steps.len(), "{}", run.done.stderr);
}
