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
const ETCD: &str = "{ports: {rpc: 2379}, ready: {port: rpc}, env: {ETCD_UNSUPPORTED_ARCH: arm64}, \
                    command: 'etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://server:2379'}";
const GRPC: &[&str] = &[
    "{request-error: {method: Put, error: RESOURCE_EXHAUSTED, nth: 1}}",
    "{request-error: {method: Put, when: after, nth: 2}}",
    "{cut-reply: {method: Put, nth: 3}}",
    "{repeat-request: {method: Put, nth: 4}}",
    "{request-error: {route: /etcdserverpb.KV/Range, first: 2}}",
    "{slow-request: {method: Range, when: body, delay: 100ms, nth: 3}}",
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
        Test::new("a_simulated_kill_for_memory_spares_small_processes", || spares_small("simulated")),
        clusters("a_local_kill_for_memory_spares_small_processes", || spares_small("local")),
        clusters("an_idle_process_lacks_no_descriptors", idle_is_not_short),
        Test::new("an_upgrade_migrates_first_and_must_change_something", migrates_first),
        Test::new("a_stop_does_not_prolong_a_pause", stop_within_pause),
        Test::new("a_date_that_a_certificate_does_not_fit_is_named", wrong_date),
        Test::new("requests_that_tls_hides_are_named", hidden_by_tls),
        simulated("grpc").needs(etcd).needs_program("etcdctl", "etcd-client"),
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
        "grpc" => (ETCD.to_owned(), GRPC),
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

fn spares_small(provider: &str) {
    let server = "{ports: {http: 9000}, ready: {port: http}, command: [/bin/sh, -c, \
                  'while :; do /usr/bin/python3 {dir}/api.py | cat | cat | cat | cat | cat | cat | tee out; done']}";
    let run = call(provider, "nothing", server, &["{oom-kill: {on: server}}"]);
    let faults = run.result()["faults"].to_string();
    assert!(faults.contains("killed the child process `python3`"), "{faults}");
}

fn idle_is_not_short() {
    let server = "{ready: {command: 'true'}, command: [/bin/sh, -c, 'sleep 99 | cat']}";
    let run = call("local", "nothing", server, &["{descriptors: {on: server}}"]);
    assert_eq!(effective(run.result()), 1, "only `own-go` has an effect: {}", run.done.stderr);
}

fn migrates_first() {
    let roles = format!(
        "{{{API}]}}\n  migration: {{once: true, command: 'test {{option.schema}} != bad'}}\noptions: {{schema: old}}"
    );
    let proven = |schema| {
        effective(
            call(
                "simulated",
                "nothing",
                &roles,
                &[&format!("{{upgrade: {{on: server, to: {{schema: {schema}}}}}}}")],
            )
            .result(),
        )
    };
    assert_eq!(["old", "new", "bad"].map(proven), [1, 2, 1]);
    // The server refuses to start with the new `b` and the old `a`.
    let run = call(
        "simulated",
        "nothing",
        "{ready: {command: 'true'}, command: 'test {option.a}{option.b} != 12 && exec sleep 99'}\noptions: {a: '1', b: '1'}",
        &[
            "{upgrade: {on: server, to: {a: '2'}}}}, {at: 2s, for: 1s, fault: {upgrade: {on: server, to: {b: '2'}}}",
        ],
    );
    assert_eq!(effective(run.assert(0, "Valid").result()), 3);
}

fn stop_within_pause() {
    let run = call(
        "simulated",
        "nothing",
        &format!("{{{API}]}}"),
        &["{pause: {on: server}}}, {at: 2s, for: 100ms, fault: {stop: {on: server}}"],
    );
    let pause = &run.result()["faults"][0];
    assert!(pause["kind"] == "pause" && pause["end_seconds"].as_f64().is_some_and(|it| it < 4.0), "{pause}");
}

fn hidden_by_tls() {
    let run = call("simulated", "tls", &format!("{{{API}, tls], {CERTIFY}}}"), &WEB[..1]);
    assert_eq!(effective(run.assert(1, "from caller to server:9000 that use TLS").result()), 0);
    let wrong = format!("{{{API}, tls], {CERTIFY}, tls: {{certificate: '{{data}}/both.pem', key: api.py}}}}");
    let done = call("simulated", "tls", &wrong, &WEB[..1]).done;
    assert!(done.code > Some(2) && done.stderr.contains("there is no unencrypted key"), "{}", done.stderr);
}

fn wrong_date() {
    let store = tempfile::tempdir().expect("a folder");
    let make = "req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout a.key -out a.crt".split(' ');
    assert!(
        std::process::Command::new("openssl")
            .args(make)
            .current_dir(&store)
            .output()
            .expect("openssl")
            .status
            .success()
    );
    let target = "name: dated\nroles: {app: {command: 'openssl verify -CAfile {dir}/a.crt {dir}/a.crt && touch ok && sleep 99', \
                  ready: {command: test -e ok}}}";
    std::fs::write(store.path().join("target.yaml"), target).expect("a file");
    for (date, is_named) in [("", false), ("start_time: 2001-01-01", true)] {
        let file = store.path().join("campaign.yaml");
        let campaign =
            format!("provider: simulated\ntime_limit: 1s\nfaults: [none]\ntargets: [./target.yaml]\n{date}");
        std::fs::write(&file, campaign).expect("a file");
        let done = finish(run(&store.path().join("store"), &[]).arg(file));
        assert_eq!(
            [done.code != Some(0), done.stderr.contains("a.crt is valid from")],
            [is_named; 2],
            "{}",
            done.stderr
        );
    }
}
