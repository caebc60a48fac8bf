//! Descriptions without a client: no test code, test commands, and test templates.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;

use squall::history::{Op, Outcome};
use tempfile::TempDir;

use super::{PYTHON, Run, fixture};
use crate::support::{Done, finish, only_run, run, squall};

/// A role that counts its starts in the file `starts`.
const DB: &str = "db: {command: 'echo >> starts; exec sleep 900', ready: {command: [test, -e, starts]}}";
/// A command that passes until that role was restarted.
const NEVER_RESTARTED: &str = r#"'n=$(wc -l < starts); echo "<b>$n</b> starts"; test $n = 1'"#;
const KILL: &str = "schedule: {at: 1s, for: 1s, fault: {kill: {on: db}}}";

fn project(description: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("target.yaml"), format!("name: t\n{description}\n")).expect("a file");
    dir
}

/// Runs a project. `keys` are further lines of the campaign.
fn run_of(project: &TempDir, provider: &str, seed: u64, keys: &str) -> Run {
    let store = tempfile::tempdir().expect("a folder");
    let file = project.path().join("campaign.yaml");
    let text = format!(
        "provider: {provider}\nseed: {seed}\nwarm_up: 0s\ntime_limit: 4s\nrecovery_limit: 10s\ntargets: [target.yaml]\n{keys}\n"
    );
    std::fs::write(&file, text).expect("a file");
    Run { done: finish(run(store.path(), &[]).arg(file)), store }
}

fn simulated(description: &str, keys: &str) -> Run {
    run_of(&project(description), "simulated", 1, keys)
}

/// A simulated run of `DB` with this `test`, in which it is killed once.
fn tested(test: &str) -> Run {
    simulated(&format!("roles: {{{DB}}}\ntest: {test}"), KILL)
}

fn command(project: &TempDir, args: &str) -> Done {
    let mut command = squall();
    // The doctor keeps its logs in a temporary folder.
    command.envs(args.starts_with("doctor").then(|| ("TMPDIR", project.path())));
    finish(command.current_dir(project.path()).args(args.split(' ')).args(["--format", "json"]))
}

pub fn health_is_checked() {
    let node = |command: &str| {
        format!("programs: {{name: db, command: '{command}'}}\nready: {{command: [test, -e, up]}}")
    };
    let sound = project(&node("touch up; exec sleep 900"));
    let done = command(&sound, "run --target target.yaml --provider simulated --nodes 2 --seed 1");
    let says = "Valid: checked only that no program crashes and that every node becomes ready again";
    assert!(done.code == Some(0) && done.stderr.contains(says), "{}", done.stderr);
    assert_eq!(done.json["runs"][0]["name"], "t-health-kill+pause+partition");
    assert_eq!(command(&sound, "doctor target.yaml --provider simulated").json["ready"], true);
    let hunted = command(&sound, "hunt target.yaml --seeds 3 --seed 1");
    assert!(hunted.code == Some(0) && hunted.stderr.contains("nothing found"), "{}", hunted.stderr);

    let stale_lock = project(&node("mkdir lock || exit 3; touch up; exec sleep 900"));
    run_of(&stale_lock, "simulated", 1, "faults: [kill]\nnodes: 1").assert(1, "ended by itself with code 3");
    let hunted = command(&stale_lock, "hunt target.yaml --seeds 20 --seed 1 --no-shrink");
    assert!(hunted.code == Some(1) && hunted.json.to_string().contains("crash/code-3"), "{}", hunted.stderr);
    let stuck = node("rm up || touch up; exec sleep 900");
    simulated(&stuck, "nodes: 1\nschedule: {at: 1s, for: 1s, fault: kill}").assert(1, "did not recover");

    // The kill ends with the run, and the program fails only a second after each start.
    let late_kill = "schedule: {at: 3s, for: 1s, fault: kill}";
    let fragile = |policy: &str, repair: &str| {
        let script = format!("mkdir lock || {{ sleep 1; {repair} exit 3; }}; exec sleep 900");
        simulated(&format!("roles: {{db: {{restart: {policy}, command: '{script}'}}}}"), late_kill)
    };
    fragile("never", "").assert(1, "ended by itself with code 3");
    fragile("always", "").assert(1, "`db` keeps ending with exit code 3");
    let quits = "mkdir lock || exec sleep 1; exec sleep 900";
    simulated(&format!("roles: {{db: {{restart: always, ports: {{a: 1}}, ready: {{command: 'true'}}, command: '{quits}'}}}}"), late_kill)
        .assert(1, "`db` keeps ending with exit code 0");
    fragile("always", "rmdir lock;").assert(0, "its role restarts it");
}

pub fn faults_excuse_failures(provider: &str) {
    let server = format!("[{PYTHON}, -S, {:?}, back, '7001']", fixture("node.py"));
    let description = format!(
        "roles: {{db: {{command: {server}, ports: {{a: 7001}}, ready: {{port: a}}}}}}\n\
         test: {{workload: [{PYTHON}, -S, connect.py, '{{address}}']}}"
    );
    let dir = project(&description);
    let connect = "import socket, sys\nsocket.create_connection((sys.argv[1], 7001))\n";
    std::fs::write(dir.path().join("connect.py"), connect).expect("a file");
    let long_kill = "schedule: {at: 0s, for: 3s, fault: kill}";
    let run = run_of(&dir, provider, 1, long_kill);
    run.assert(0, "which is no violation; the last: exit code 1: ").assert(0, "Connection refused");
    let report = std::fs::read_to_string(only_run(run.store.path()).join("report.html")).expect("a report");
    assert!(report.contains("Connection refused"));

    // The second execution lasts until its node is killed, and a shell's child dies with it.
    let waits = "{on: db, violations: any, pause: 200ms, workload: 'echo >> runs; [ $(wc -l < runs) != 2 ] || { sleep 100; exit 1; }'}";
    let run = run_of(&project(&format!("roles: {{{DB}}}\ntest: {waits}")), provider, 1, KILL);
    assert_eq!(run.assert(0, "Valid").result()["operations"]["info"], 1);
}

pub fn failures_are_violations() {
    let run = tested(&format!("{{on: db, workload: {{one start: {NEVER_RESTARTED}}}}}"));
    run.assert(1, "`one start` failed: exit code 1 on db, still 10 s after recovery (#");
    run.assert(1, "Its output ends:\n    <b>2</b> starts");
    let junit = squall().arg("export").arg(run.store.path().join("latest")).args(["--to", "junit"]).output();
    let report = std::fs::read(only_run(run.store.path()).join("report.html")).expect("a report");
    for document in [junit.expect("it runs").stdout, report] {
        let text = String::from_utf8_lossy(&document);
        assert!(text.contains("one start") && text.contains("&lt;b&gt;2&lt;/b&gt; starts"));
    }
    let three = format!("roles: {{{}}}", DB.replacen('{', "{count: 3, ", 1));
    let hangs = "{on: db, timeout: 2s, workload: '[ $(wc -l < starts) = 1 ] || sleep 9'}";
    simulated(&format!("{three}\ntest: {hangs}"), "schedule: {at: 1s, for: 1s, fault: kill, on: db2}")
        .assert(1, "on db2 after recovery, although it had passed");
    tested("{on: db, workload: mkdir once}")
        .assert(1, "`mkdir once` failed: exit code 1 on db before any fault");
    let passes_again = "{a: 'n=$(wc -l < starts); [ $n = 1 ] || ! mkdir once || exit 3'}";
    tested(&format!("{{on: db, workload: {passes_again}, violations: [4]}}")).assert(0, "is no violation");
    tested(&format!("{{on: db, workload: {passes_again}, violations: [3]}}"))
        .assert(1, "`a` failed: exit code 3 on db (#");
    tested("{on: db, violations: any, eventually: '! mkdir once'}").assert(0, "Valid");
    tested("{on: db, finally: '! mkdir once'}")
        .assert(1, "`! mkdir once` failed: exit code 1 on db after recovery");

    let dir =
        project(&format!("roles: {{{DB}}}\ntest: {{on: db, finally: {{one start: {NEVER_RESTARTED}}}}}"));
    run_of(&dir, "simulated", 1, "faults: [pause]").assert(0, "Valid");
    run_of(&dir, "simulated", 1, &format!("{KILL}\nexpect: {{invalid: [one start]}}"))
        .assert(0, "as expected");
    assert_eq!(command(&dir, "doctor target.yaml --provider simulated").json["ready"], true);
    let hunted = command(&dir, "hunt target.yaml --seeds 20 --seed 1 --time-limit 90s --no-second-opinion");
    for says in ["t/properties/one-start", "smallest.yaml"] {
        assert!(
            hunted.code == Some(1) && format!("{}{}", hunted.json, hunted.stderr).contains(says),
            "{}",
            hunted.stderr
        );
    }

    let with_client = format!(
        "roles: {{{DB}}}\nsupports: [read, write, cas]\ntest: {{on: db, finally: {NEVER_RESTARTED}}}"
    );
    let dir = project(&format!(
        "{}\nclient: {{command: [{PYTHON}, -S, client.py]}}",
        with_client.replace("db: {", "db: {clients: true, ")
    ));
    let client = "import squall\nfor f in ('read', 'write', 'cas'):\n    squall.handle(f)(lambda node, op: node.socket())\nsquall.main()\n";
    std::fs::write(dir.path().join("client.py"), client).expect("a file");
    let run = run_of(&dir, "simulated", 1, &format!("{KILL}\nrate: 5"));
    let functions = run.assert(1, "<b>2</b> starts").history().functions().to_vec();
    assert!(functions.iter().all(|f| ["read", "write", "cas"].contains(&&**f)), "{functions:?}");
}

pub fn no_verdict_without_proof() {
    tested("{workload: 'echo no config >&2; exit 2'}")
        .assert(255, "fails before any fault: exit code 2: no config");
    tested("{finally: [no-such-program]}").assert(255, "`no-such-program` cannot be started");
    tested("{on: db, violations: any, workload: no-such-program}")
        .assert(255, "cannot be started on db: exit code 127");
    // The timeout also kills the child, which would otherwise fail the last check.
    let slow =
        "{a: 'echo slow; (sleep 2; touch late) & wait', b: 'sleep 0.9', c: 'sleep 0.9', d: '! test -e late'}";
    tested(&format!("{{on: db, timeout: 1s, finally: {slow}}}"))
        .assert(2, "`a` never passed: no exit within the `timeout` of 1s on db: slow");
    tested("{on: db}").assert(255, "cannot list the test templates in /opt/antithesis/test/v1");
    let broken = project(&format!("roles: {{{DB}}}\ntest: {{workload: {{good: 'true', bad: 'false'}}}}"));
    let problems = command(&broken, "doctor target.yaml --provider simulated").json["problems"].to_string();
    assert!(problems.contains("`bad` fails before any fault"), "{problems}");
}

/// A project whose role `tests` has these commands in its templates.
fn templates(keys: &str, commands: &[(&str, &str)]) -> TempDir {
    let server = format!("[{PYTHON}, -S, {:?}, back, '7001']", fixture("node.py"));
    let db = format!("db: {{command: {server}, ports: {{a: 7001}}, ready: {{port: a}}}}");
    let dir = project(&format!(
        "roles: {{{db}, tests: {{env: {{WORD: hello}}}}}}\ntest: {{on: tests, templates: '{{dir}}/v1', pause: 50ms, {keys}}}"
    ));
    for (name, script) in commands {
        let file = dir.path().join("v1").join(name);
        std::fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        std::fs::write(&file, format!("#!/bin/sh\n{script}\n")).expect("a file");
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o755)).expect("a file");
    }
    dir
}

pub fn templates_follow_their_rules(provider: &str, seeds: u64) {
    const FAULTS: &str = "faults: [kill]\ntiming: {on: 300ms, off: 300ms}";
    let commands = [
        ("main/first_a", "mkdir $WORD"),
        ("main/first_b", "mkdir $WORD"),
        ("main/parallel_driver_p {x}.sh", "bash -c ': < /dev/tcp/db/7001'; sleep 0.3; test -d hello"),
        ("main/serial_driver_s", "bash -c ': < /dev/tcp/db/7001'; sleep 0.2"),
        ("main/anytime_a", "sleep 0.1"),
        // On a busy machine the server may never listen between two kills, and a test that is only refused has no verdict.
        ("main/eventually_e", "bash -c ': < /dev/tcp/db/7001' && rmdir hello"),
        ("main/finally_f", "bash -c ': < /dev/tcp/db/7001' && rmdir hello"),
        ("main/helper_h", "exit 1"),
        ("other/singleton_driver_s", "echo wrong sum; exit 1"),
    ];
    let (dir, mut seen) = (templates("template: main", &commands), BTreeSet::new());
    for seed in 1..=seeds {
        let run = run_of(&dir, provider, seed, FAULTS);
        let history = run.assert(0, "Valid").history();
        assert!(history.faults.iter().all(|fault| fault.nodes == ["db"]), "{:?}", history.faults);
        let ops: Vec<Op<'_>> = history.ops().collect();
        let kind = |op: &Op<'_>| op.f["main/".len()..].split('_').next().expect("a prefix").to_owned();
        let (first, last) = (&ops[0], &ops[ops.len() - 1]);
        assert!(kind(first) == "first" && first.end < history.faults[0].time);
        assert!(last.start > history.phase_start("recovered").expect("a phase"));
        assert!(kind(last) == "eventually" || ops.iter().all(|op| op.outcome == Outcome::Ok));
        for (at, one) in ops.iter().enumerate() {
            seen.insert(kind(one));
            let beside = ops[at + 1..].iter().filter(|later| later.start < one.end);
            for mut pair in beside.map(|later| [kind(one), kind(later)]) {
                pair.sort();
                seen.insert(pair.join("+"));
            }
        }
    }
    let allowed =
        "anytime anytime+parallel anytime+serial eventually finally first parallel parallel+parallel serial";
    let allowed: BTreeSet<String> = allowed.split(' ').map(str::to_owned).collect();
    assert!(seen.is_subset(&allowed) && (seeds == 1 || seen == allowed), "{seen:?}");
    if provider == "local" {
        return;
    }
    let hash = || run_of(&dir, provider, 1, FAULTS).result()["hash"].as_str().expect("a hash").to_owned();
    assert_eq!(hash(), hash());
    let run = run_of(&templates("template: other", &commands), provider, 1, FAULTS);
    run.assert(
        1,
        "`other/singleton_driver_s` failed: exit code 1 on tests (#0). Its output ends:\n    wrong sum",
    );
    assert_eq!(run.history().len(), 1);
    let hangs = [("t/serial_driver_s", "! mkdir once || sleep 9"), ("t/finally_f", "exit 1")];
    run_of(&templates("timeout: 1s", &hangs), provider, 1, FAULTS).assert(2, "no finally_ command may run");
    let unprepared = [("t/first_f", "echo no module; exit 1"), ("t/anytime_a", "true")];
    run_of(&templates("", &unprepared), provider, 1, FAULTS).assert(255, "no module");
}

pub fn each_driver_must_work_again() {
    const FAULT: &str = "schedule: {at: 1s, fault: kill, for: 3s}";
    // The file `down` stands for what an outage has left behind.
    let after_outage = |then: &str| {
        format!(
            "bash -c ': < /dev/tcp/db/7001' || {{ touch down; rm -f item; exit 1; }}; [ -e down ] || exit 0; {then}"
        )
    };
    let run = |faults: &str, first: &str, second: &str| {
        let [first, second, last] = [first, second, "true"].map(after_outage);
        let commands =
            [("t/parallel_driver_a", &*first), ("t/parallel_driver_b", &*second), ("t/eventually_e", &*last)];
        run_of(&templates("violations: [3]", &commands), "simulated", 1, faults)
    };
    run(FAULT, "rm item", "touch item").assert(0, "Valid");
    run(FAULT, "true", "echo Connection refused; exit 1").assert(2, "`t/parallel_driver_b`");
    run(FAULT, "rm -f item; sleep 1; rm item", "touch item").assert(0, "Valid");
    run(FAULT, "echo sold out; exit 1", "true").assert(2, "no longer passes after the faults");
    let early = "schedule: {at: 500ms, fault: kill, for: 500ms}";
    for faults in [early, FAULT] {
        run(faults, "until rm item; do sleep 10; done", "touch item").assert(0, "Valid");
    }
    run(early, "mkdir turn || { rmdir turn; sleep 999; }", "true")
        .assert(2, "no longer passes after the faults");
    let hangs = [
        ("t/parallel_driver_a", "bash -c ': < /dev/tcp/db/7001' || touch down; [ ! -e down ] || sleep 999"),
        ("t/eventually_e", "bash -c ': < /dev/tcp/db/7001'"),
    ];
    run_of(&templates("", &hangs), "simulated", 1, FAULT).assert(1, "although it had passed");
    let every_other = hangs[0].1.replace("sleep 999", "mkdir turn || { rmdir turn; sleep 999; }");
    run_of(&templates("timeout: 2s", &[(hangs[0].0, &every_other), hangs[1]]), "simulated", 1, early)
        .assert(2, "some of its executions time out");
}

pub fn commands_must_be_served_steadily() {
    const FAULT: &str = "schedule: {at: 200ms, fault: kill, for: 500ms}";
    const CONNECT: &str = "bash -c ': < /dev/tcp/db/7001'";
    let after_outage =
        |then: &str| format!("{CONNECT} || {{ touch down; exit 1; }}; [ -e down ] || exit 0; {then}");
    // Every other execution stands for a write, which fails this many times.
    for (failures, code, says) in [(9999, 2, "in some executions: exit code 1"), (25, 0, "Valid")] {
        let driver = after_outage(&format!(
            "mkdir turn 2>/dev/null && exit; rmdir turn; echo >> failed; [ $(wc -l < failed) -gt {failures} ] || ! echo HTTP 503"
        ));
        let commands = [("t/serial_driver_a", &*driver), ("t/eventually_e", CONNECT)];
        for faults in
            [FAULT, "schedule: [{at: 200ms, fault: kill, for: 500ms}, {at: 0s, fault: clock, for: 4s}]"]
        {
            run_of(&templates("violations: [3]", &commands), "simulated", 1, faults).assert(code, says);
        }
    }
    // Three writes after the last fault would cover up what it has lost.
    let (write, check) = (after_outage("echo >> written"), "[ $(cat written | wc -l) -gt 2 ] || exit 3");
    let loses = templates("violations: [3]", &[("t/serial_driver_a", &write), ("t/finally_f", check)]);
    run_of(&loses, "simulated", 1, "schedule: {at: 3s, fault: kill, for: 1s}").assert(1, "`t/finally_f`");
    for (then, code, says) in [
        ("sleep 999", 2, "`t/anytime_a`"),
        ("! echo HTTP 503", 2, "`t/anytime_a`"),
        ("! echo nothing new", 0, "Valid"),
    ] {
        let anytime = after_outage(then);
        let commands =
            [("t/singleton_driver_s", "true"), ("t/anytime_a", &anytime), ("t/eventually_e", CONNECT)];
        run_of(&templates("violations: [3]", &commands), "simulated", 1, FAULT).assert(code, says);
    }
}

pub fn repeated_drivers_keep_the_rules() {
    const FAULT: &str = "schedule: {at: 1s, fault: kill, for: 3s}";
    let driver = "bash -c ': < /dev/tcp/db/7001' || exit 1; mkdir alone || exit 3; sleep 0.3; rmdir alone";
    let commands = [("t/parallel_driver_a", driver), ("t/parallel_driver_b", driver)];
    run_of(&templates("violations: [3], concurrency: 1", &commands), "simulated", 1, FAULT)
        .assert(0, "Valid");

    // The probe stands for an index that catches up with the writes.
    let commands = [
        ("t/parallel_driver_a", "bash -c ': < /dev/tcp/db/7001' && touch unindexed"),
        ("t/finally_f", "bash -c ': < /dev/tcp/db/7001' && test ! -e unindexed"),
    ];
    let dir = templates("violations: [3]", &commands);
    let file = dir.path().join("target.yaml");
    let text = std::fs::read_to_string(&file).expect("a file");
    let probed = "tests: {command: [sleep, infinity], healed: {command: [rm, -f, unindexed]}, ";
    std::fs::write(&file, text.replace("tests: {", probed)).expect("a file");
    run_of(&dir, "simulated", 1, FAULT).assert(0, "Valid");
    let stuck =
        probed.replace("rm, -f, unindexed", "sh, -c, 'mkdir once && rm unindexed; test ! -e unindexed'");
    std::fs::write(&file, text.replace("tests: {", &stuck)).expect("a file");
    run_of(&dir, "simulated", 1, FAULT).assert(2, "the probes fail after the test's last writes");
    std::fs::remove_file(dir.path().join("v1/t/finally_f")).expect("own file");
    run_of(&dir, "simulated", 1, "schedule: {at: 1s, fault: kill, for: 1s}\nliveness: warn")
        .assert(0, "the probes fail after");
}
