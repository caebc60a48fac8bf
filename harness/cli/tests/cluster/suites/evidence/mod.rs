//! Failures of a real runner are judged by their connections and by experiment.

use std::process::Command;

use super::{PYTHON, Project, expect};

const KILL: &str = "time_limit: 3s\nschedule: {at: 500ms, for: 1s, fault: kill}";

/// Runs a class of `test_list.py` against a server with this bug. `keys` go under `test`.
#[track_caller]
fn run(provider: &str, [class, bug, keys]: [&str; 3], faults: &str, code: i32, texts: &[&str]) -> String {
    // A name in lower case is a function, which runs as a script.
    let arguments = match class.starts_with(char::is_lowercase) {
        true => format!("-c, 'import test_list; test_list.{class}()'"),
        false => format!("-m, unittest, test_list.{class}"),
    };
    let target = format!(
        "name: t\ntest: {{workload: {{suite: [{PYTHON}, {arguments}]}}, pause: 200ms, {keys}}}\n\
         roles:\n  db:\n    command: [{PYTHON}, -S, '{{dir}}/server.py', {bug}]\n    ports: {{a: 7000}}\n    \
         publish: {{a: 7777}}\n    ready: {{port: a}}\n"
    );
    let files = [
        ("target.yaml", &*target),
        ("server.py", include_str!("server.py")),
        ("test_list.py", include_str!("test_list.py")),
    ];
    let project = Project::new(&files);
    let done =
        expect(&mut project.campaign(provider, &format!("targets: [target.yaml]\n{faults}")), code, texts);
    assert!(
        !project.last_run().join("nodes/clients/data/.reporters").exists(),
        "its links lead into the user's home"
    );
    done.stderr
}

pub fn outages_alone_convict_nobody() {
    for class in ["Swallows", "Leaves", "CleansQuietly"] {
        let warning = format!("not tested: an assertion of “test_list.{class}.test_adds” around outages");
        run("simulated", [class, "none", ""], KILL, 0, &[&warning]);
    }
    run("simulated", ["Swallows", "none", "wrong_answer: None !="], KILL, 1, &["with a wrong answer"]);
}

pub fn a_case_that_survives_outages_convicts(provider: &str) {
    let faults =
        "time_limit: 3s\nschedule: {at: 0s, for: 3s, fault: {lost-reply: {share: 0.6, contains: '+'}}}";
    run(
        provider,
        ["Retries", "repeats", ""],
        faults,
        1,
        &["a wrong answer in “test_list.Retries.test_adds”"],
    );
    run(provider, ["Retries", "none", ""], faults, 0, &[]);
}

pub fn the_source_tells_an_assertion_in_rust() {
    let target = |case: &str, bug: &str| {
        format!(
            "name: t\ntest: {{workload: ['{{dir}}/list', --show-output, {case}], pause: 200ms}}\nroles:\n  db:\n    \
             command: [{PYTHON}, -S, '{{dir}}/server.py', {bug}]\n    ports: {{a: 7000}}\n    publish: {{a: 7777}}\n    \
             ready: {{port: a}}\n"
        )
    };
    let project =
        Project::new(&[("server.py", include_str!("server.py")), ("list.rs", include_str!("list.rs"))]);
    let mut compiler = Command::new("rustc");
    let built = compiler.args(["--edition=2024", "--test", "list.rs"]).current_dir(project.path()).output();
    assert!(built.as_ref().is_ok_and(|it| it.status.success()), "{built:?}");
    for (case, bug, code, text) in [
        ("asserts", "forgets", 1, "a wrong answer in “asserts”"),
        ("asserts", "none", 0, ""),
        ("panics", "forgets", 2, "the list has shrunk"),
        ("swallows", "none", 0, ""),
        ("polls", "forgets", 2, "timed out waiting"),
        ("waits", "none", 2, "still pending"),
    ] {
        project.write("target.yaml", &target(case, bug));
        expect(&mut project.campaign("simulated", &format!("targets: [target.yaml]\n{KILL}")), code, &[text]);
    }
}

pub fn a_late_request_convicts_nobody() {
    for (class, pause, limit, partition) in [
        ("CountsInRedis", "100ms", "9s", "at: 400ms, for: 3500ms"),
        ("TidiesRedis", "2s", "20s", "at: 2400ms, for: 7s"),
    ] {
        let target = format!(
            "name: t\nroles: {{db: redis}}\ntest: {{workload: [{PYTHON}, -m, unittest, test_list.{class}], pause: {pause}}}"
        );
        let project =
            Project::new(&[("target.yaml", &target), ("test_list.py", include_str!("test_list.py"))]);
        let keys = format!(
            "targets: [target.yaml]\ntime_limit: {limit}\nschedule: {{{partition}, fault: partition}}"
        );
        expect(&mut project.campaign("simulated", &keys), 2, &["had timed out earlier"]);
    }
}

pub fn a_quiet_clean_up_convicts_nobody() {
    for (case, code) in [
        ("test_asks_before_the_kill", 0),
        ("test_asks_after_the_kill", 0),
        ("test_asks_before_the_kill, test_list.PingsRedis", 2),
    ] {
        let target = format!(
            "name: t\nroles: {{db: redis}}\ntest: {{workload: [{PYTHON}, -m, unittest, test_list.ClearsRedisQuietly.{case}], pause: 10ms}}"
        );
        let project =
            Project::new(&[("target.yaml", &target), ("test_list.py", include_str!("test_list.py"))]);
        let keys = "targets: [target.yaml]\ntime_limit: 5s\nschedule: {at: 500ms, for: 200ms, fault: kill}";
        expect(&mut project.campaign("simulated", keys), code, &["2 != 1"]);
    }
}

pub fn the_traffic_of_another_function_leaves_a_refusal_certain() {
    let target = format!(
        "name: t\nroles: {{db: {{system: redis, clients: true}}, web: redis}}\nclient: {{command: [{PYTHON}, two_ways.py]}}"
    );
    let project = Project::new(&[("target.yaml", &target), ("two_ways.py", include_str!("two_ways.py"))]);
    let keys = "targets: [target.yaml]\nrate: 100\nconcurrency: 30\ntime_limit: 4s\nschedule: {at: 1s, for: 2s, fault: kill, on: db}";
    expect(&mut project.campaign("simulated", keys), 0, &[]);
}

pub fn lost_data_never_passes() {
    run(
        "simulated",
        ["IsNotAtomic", "none", ""],
        KILL,
        2,
        &["fails alike if only its own requests are interrupted"],
    );
    run("simulated", ["Raises", "forgets", ""], KILL, 2, &["cannot tell", "InvoiceNotFound"]);
    run(
        "simulated",
        ["Hangs", "forgets", "timeout: 5s"],
        KILL,
        1,
        &["a wrong answer in “test_list.Hangs.test_1_keeps”"],
    );
}

pub fn a_clean_up_hides_no_failure() {
    let kills = "time_limit: 5s\nschedule:\n  - {at: 500ms, for: 200ms, fault: kill}\n  - {at: 3s, for: 1s, fault: kill}";
    for (class, failure) in [
        ("CannotCleanUp", "0 not greater than 0"),
        ("CannotCleanUpAfterLookUp", "KeyError"),
        ("look_up", "KeyError"),
    ] {
        run("simulated", [class, "forgets", ""], kills, 2, &[failure]);
        run("simulated", [class, "none", ""], kills, 0, &[]);
    }
    run("simulated", ["CleansUpQuietly", "forgets", ""], kills, 0, &["but got answers too", "KeyError"]);
}

pub fn a_dead_session_excuses_nothing() {
    let kill = "time_limit: 6s\nschedule: {at: 700ms, for: 300ms, every: 2700ms, fault: kill}";
    run("local", ["ClosesADeadSession", "forgets", ""], kill, 2, &["cannot tell", "KeyError"]);
    run("local", ["ClosesADeadSession", "none", ""], kill, 0, &[]);
    let beside = "time_limit: 6s\nschedule:\n  - {at: 700ms, for: 300ms, every: 2700ms, fault: kill}\n  - {at: 0s, for: 6s, fault: clock}";
    run("simulated", ["ClosesADeadSession", "forgets", ""], beside, 2, &["cannot tell", "KeyError"]);
}

/// The messages do not show the status, so only the traffic tells of the outage behind the front.
pub fn an_outage_behind_a_server_convicts_nobody(provider: &str) {
    for (class, status, bug, code, text) in [
        ("AsksAFront", 503, "none", 0, "around outages"),
        ("AsksAFront", 500, "none", 2, "a status from 500 on"),
        ("AsksAFront", 507, "none", 2, "a status from 500 on"),
        ("AsksAFront", 429, "none", 2, "408 or 429"),
        ("AsksAFront", 200, "none", 2, "an error in JSON"),
        ("PollsAFront", 503, "forgets", 0, "TimeoutError: the list stays short"),
        ("ExpectsAnError", 503, "starts-slowly", 0, "around outages"),
        ("ExpectsMaintenance", 503, "starts-slowly", 2, "a status from 500 on"),
        ("IgnoresAFixture", 500, "starts-slowly", 2, "may have ignored"),
        ("IgnoresAFixture, -f", 500, "starts-slowly", 2, "may have ignored"),
        ("AsksTwice", 503, "none", 0, "outage"),
        ("Reconnects", 503, "none", 2, "a status from 500 on"),
        ("IgnoresItsCleanUp", 503, "none", 2, "KeyError"),
        ("AsksOften", 503, "none", 2, "may have ignored"),
        ("IgnoresAStatus", 503, "none", 2, "may have ignored"),
        ("RetriesAtAFront", 503, "forgets", 2, "may have ignored"),
        ("RetriesAtAFront", 503, "none", 0, ""),
    ] {
        let keys = "time_limit: 5s\nschedule: {at: 500ms, for: 2s, fault: kill, on: db}";
        expect(
            &mut behind_a_front(class, status, bug)
                .campaign(provider, &format!("targets: [target.yaml]\n{keys}")),
            code,
            &[text],
        );
    }
}

/// A 404 is an answer like any other, unless squall has made it up.
pub fn an_injected_status_convicts_nobody(provider: &str) {
    let keys = "targets: [target.yaml]\ntime_limit: 3s\n\
                schedule: {at: 500ms, for: 2s, fault: {request-error: {to: app, error: 404, share: 1}}}";
    expect(&mut behind_a_front("AsksAFront", 503, "none").campaign(provider, keys), 2, &["`request-error`"]);
}

/// The first fault gives the error to a case without any answer, and the second loses an item.
pub fn a_status_excuses_no_later_error() {
    let keys = "targets: [target.yaml]\ntime_limit: 8s\nschedule:\n  - {at: 0s, for: 3s, fault: {partition: {between: [app, db]}}}\n  \
                - {at: 5500ms, for: 1500ms, fault: kill, on: db}";
    for (bug, code) in [("forgets", 2), ("none", 0)] {
        expect(&mut behind_a_front("LooksUpAtAFront", 503, bug).campaign("simulated", keys), code, &[]);
    }
    let kills = "time_limit: 8s\nschedule:\n  - {at: 0s, for: 3s, fault: kill}\n  - {at: 5500ms, for: 1500ms, fault: kill}";
    run("simulated", ["LooksUpQuietly", "forgets", ""], kills, 0, &["but got answers too"]);
}

const SHORT_KILL: &str =
    "targets: [target.yaml]\ntime_limit: 3s\nschedule: {at: 500ms, for: 1s, fault: kill, on: db}";

pub fn a_final_command_may_meet_a_stale_pool() {
    for keys in ["", "violations: none,"] {
        let class = format!("AsksAFront], {keys} finally: [{PYTHON}, -m, unittest, test_list.Audits");
        expect(
            &mut behind_a_front(&class, 503, "none").campaign("simulated", SHORT_KILL),
            2,
            &["an outage that ended by itself"],
        );
    }
}

pub fn unseen_traffic_convicts_nobody() {
    let class = "AsksAFront], on: app, env: {PYTHONPATH: '{dir}'}, outage: [unused";
    expect(&mut behind_a_front(class, 503, "none").campaign("simulated", SHORT_KILL), 2, &["cannot tell"]);
    // The outage behind the front lasts for 7 s longer than the fault.
    let keys = SHORT_KILL.replace("3s", "11s");
    expect(
        &mut behind_a_front(class, 503, "restarts-slowly").campaign("simulated", &keys),
        2,
        &["cannot tell"],
    );
}

/// With the longer pause, no request meets the outage, and all statuses are 200.
pub fn a_status_of_http_2_convicts_nobody(provider: &str) {
    for (pause, bug, code, text) in
        [(0, "none", 2, "over HTTP/2"), (3000, "none", 0, ""), (3000, "forgets", 1, "items are gone")]
    {
        let target = format!(
            "name: t\ntest: {{workload: node front.js ask {pause}, pause: 10ms}}\nroles:\n  \
             db: {{command: [{PYTHON}, -S, '{{dir}}/server.py', {bug}], ports: {{a: 7000}}, ready: {{port: a}}}}\n  \
             app: {{command: [node, '{{dir}}/front.js'], ports: {{a: 8000}}, ready: {{port: a}}}}"
        );
        let files = [
            ("target.yaml", &*target),
            ("server.py", include_str!("server.py")),
            ("front.js", include_str!("front.js")),
        ];
        let keys =
            "targets: [target.yaml]\ntime_limit: 3s\nschedule: {at: 1500ms, for: 500ms, fault: kill, on: db}";
        expect(&mut Project::new(&files).campaign(provider, keys), code, &[text]);
    }
}

pub fn an_encrypted_status_convicts_nobody(provider: &str) {
    let audit = format!("RetriesOverTls], finally: [{PYTHON}, -m, unittest, test_list.AuditsOverTls");
    for (class, bug, code, text) in [
        ("AsksOverTls", "none", 2, "came over TLS"),
        (&audit, "none", 2, "TLS hides"),
        ("RetriesOverTls", "none", 0, ""),
        ("RetriesOverTls", "forgets", 2, "items are gone"),
        ("RetriesOverTls], wrong_answer: [are gone", "forgets", 1, "items are gone"),
    ] {
        let project = behind_a_front(class, 503, bug);
        let make = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=app -keyout - >both.pem";
        let made =
            Command::new("sh").args(["-c", make]).current_dir(project.path()).output().expect("a shell");
        assert!(made.status.success(), "{made:?}");
        let keys = "targets: [target.yaml]\ntime_limit: 7s\nschedule: {at: 2s, for: 2s, fault: kill, on: db}";
        expect(&mut project.campaign(provider, keys), code, &[text]);
    }
}

pub fn a_last_status_hides_no_other() {
    expect(
        &mut behind_a_front("ListsStatuses", 503, "none").campaign("simulated", SHORT_KILL),
        0,
        &["but got answers too"],
    );
}

fn behind_a_front(class: &str, status: u16, bug: &str) -> Project {
    let role = |port, file: &str, argument: &str| {
        format!(
            "{{command: [{PYTHON}, -S, '{{dir}}/{file}', '{argument}'], ports: {{a: {port}}}, ready: {{port: a}}}}"
        )
    };
    let target = format!(
        "name: t\ntest: {{workload: [{PYTHON}, -m, unittest, test_list.{class}], pause: 200ms}}\nroles: {{db: {}, app: {}}}",
        role(7000, "server.py", bug),
        role(8000, "front.py", &status.to_string()),
    );
    Project::new(&[
        ("target.yaml", &target),
        ("server.py", include_str!("server.py")),
        ("front.py", include_str!("front.py")),
        ("test_list.py", include_str!("test_list.py")),
    ])
}

pub fn a_coroutine_that_never_ran_is_told() {
    let warning = "coroutine 'ForgetsToAwait.check' was never awaited";
    run("simulated", ["ForgetsToAwait", "none", ""], KILL, 0, &[warning]);
    run(
        "simulated",
        ["IsDecorated", "none", ""],
        KILL,
        2,
        &["IsDecorated.test_keeps", "decorators await it"],
    );
    run("simulated", ["IsDecorated", "none", "outage: never awaited"], KILL, 0, &[]);
}

pub fn the_first_execution_is_judged_at_once() {
    let first =
        |class, keys, code, texts: &[&str]| run("simulated", [class, "none", keys], KILL, code, texts);
    first("Alone", "", 255, &["passes without sending anything", "an embedded database"]);
    first("Missing", "", 255, &["fails before any fault", "no attribute 'Missing'", "It reached no node"]);
    first("NeedsData", "", 255, &["fails before any fault", "0 != 1", "`env` and `setup`"]);
    let setup = format!("setup: [{PYTHON}, -c, 'import test_list as t; t.ask(t.item())']");
    first("NeedsData", &setup, 0, &[]);
    first("NeedsData", "setup: 'echo no schema; false'", 255, &["the test's set-up", "no schema"]);
}

pub fn faults_wait_for_a_slow_fixture() {
    let faults = "time_limit: 30s\nfaults: [kill]\ntiming: {on: 500ms, off: 2s, min: 500ms, max: 3s}";
    let said = run("simulated", ["StartsSlowly", "none", ""], faults, 0, &[]);
    assert!(
        said.lines().any(|line| line.contains("test_2_adds_more: ") && line.contains("outage")),
        "{said}"
    );
}
