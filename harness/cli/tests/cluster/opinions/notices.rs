//! What runs show without being findings reaches the hunt's result.

use std::process::Command;

use serde_json::{Value as Json, json};

use super::{CAMPAIGN, Project};
use crate::support::{Done, finish};

/// Kind and runs of the notice that has this text. It must have an example.
fn notice(project: &Project, done: &Done, text: &str) -> Json {
    let mut all = done.json["notices"].as_array().expect("a list").iter();
    let notice = all.find(|it| it["text"].as_str().is_some_and(|its| its.contains(text)));
    let notice = notice.unwrap_or_else(|| panic!("no notice has `{text}`: {}", done.stderr));
    let example = project.0.path().join(notice["run"].as_str().expect("an example"));
    assert!(example.join("report.html").exists());
    project.shows(done, text);
    json!([notice["kind"], notice["runs"]])
}

fn restarted(flaws: &str) -> Project {
    Project::with(flaws, json!({"roles": {"db": {"restart": "always"}}}))
}

pub fn a_crash_under_restart_is_not_green() {
    let project = restarted("segfaults");
    for shard in ["1/2", "2/2"] {
        project.hunt(2, &format!("--seeds 1 --keep-going --shard {shard}"));
    }
    let resumed = project.hunt(2, "--seeds 1 --keep-going --shard 2/2 --resume");
    assert_eq!(notice(&project, &resumed, "SIGSEGV"), json!(["crash", 2]));
    let merged = project.squall(2, "hunt --merge store");
    assert_eq!(notice(&project, &merged, "SIGSEGV"), json!(["crash", 3]));
    project.write("known.txt", merged.json["notices"][0]["signature"].as_str().expect("a signature"));
    project.squall(0, "hunt --merge store --known known.txt");
}

/// Hunts until a notice has this text, and returns its kind. The same hunt must pass once that is listed as known.
fn doubted_until_known(project: &Project, seeds: u64, text: &str) -> Json {
    let done = project
        .hunt(2, &format!("--keep-going --seeds {seeds} --no-guidance --no-harms --known k --update-known"));
    assert!(done.json["passed"].as_u64() >= Some(seeds.div_ceil(2)), "{}", done.stderr);
    let kind = notice(project, &done, text)[0].clone();
    project.squall(0, "hunt --merge store --known k");
    kind
}

pub fn a_crashed_worker_is_not_green() {
    assert_eq!(doubted_until_known(&Project::new("worker", "losses"), 1, "child process"), "crash");
}

pub fn only_a_fault_at_that_time_excuses_a_worker() {
    // Its only node gets the disk error without `bounded: false`, or the run would have no verdict.
    for (flaws, fault) in
        [("late-worker", "{disk-error: {share: 1}}"), ("worker", "{bit-flip: {bounded: false}}")]
    {
        let project = Project::new(flaws, "losses");
        project.write("campaign.yaml", &CAMPAIGN.replace("kill", fault).replace("1s\n", "8s\n"));
        assert_eq!(doubted_until_known(&project, 1, "child process"), "crash");
    }
}

pub fn a_start_that_never_serves_is_retried() {
    let project = Project::new("sometimes-refuses from-the-start", "losses");
    assert_eq!(doubted_until_known(&project, 8, "no operation has succeeded"), "stall");
    let next = project.hunt(2, "--seeds 1 --no-harms --from store --store next");
    assert_eq!(next.json["notices"][0]["signature"], "counter/stall/never-served");
    assert!(project.read("next/latest/seeds.jsonl").contains(r#""strategy":"retry""#));
}

pub fn no_later_hunt_forgets_a_crash() {
    let project = restarted("sometimes-crashes");
    let is_retried = |flags: &str| {
        let done = project.hunt(2, &format!("--seeds 1 --no-guidance {flags}"));
        assert!(done.stderr.contains("a program crashed"), "{flags}: {}", done.stderr);
    };
    project.hunt(2, "--seeds 8 --no-guidance --shard 2/2");
    is_retried("--shard 2/2 --from store --store own");
    is_retried("--shard 2/2 --resume");
    for milder in [
        CAMPAIGN.replace("kill", "pause"),
        CAMPAIGN.replace("1s\n", "900ms\n"),
        CAMPAIGN.replace("rate: 40", "rate: 35"),
    ] {
        project.write("campaign.yaml", &milder);
        let faulty = project.read("target.yaml");
        project.write("target.yaml", &faulty.replace("sometimes-crashes", ""));
        project.shows(&project.hunt(0, "--seeds 1 --shard 2/2 --from store"), "cannot be retried");
        project.write("target.yaml", &faulty);
    }
    project.write("campaign.yaml", CAMPAIGN);
    is_retried("--from store --store later");
    project.write("target.yaml", &project.read("target.yaml").replace("sometimes-crashes", ""));
    project.hunt(0, "--seeds 1 --from later --store fixed");
}

pub fn a_known_loss_hides_no_stall() {
    let project = Project::new("forgets sometimes-refuses", "losses");
    project.write("k", "counter/properties/*");
    let done = project.hunt(2, "--seeds 8 --no-guidance --no-harms --known k");
    assert_eq!(notice(&project, &done, "is refused now")[0], "stall");
    assert_eq!(done.json["notices"][0]["signature"], "counter/stall/refusing/add");
}

pub fn a_role_that_never_lost_power_is_named() {
    let (project, warning) = (Project::new("", "losses"), "survive a power loss");
    let hunt =
        |flags: &str| project.squall(0, &format!("hunt target.yaml --seeds 1 --seed 1 --no-harms{flags}"));
    let short = hunt("");
    project.shows(&short, warning);
    let untried = short.stderr.lines().find(|line| line.starts_with("faults still to try"));
    assert!(untried.is_some_and(|line| line.contains("disk-full")), "{}", short.stderr);
    assert!(!hunt(" --faults power-loss").stderr.contains(warning));
    project.write("target.yaml", &project.read("target.yaml").replacen('{', r#"{"may_lose": "any", "#, 1));
    assert!(!hunt("").stderr.contains(warning), "it has promised nothing");
}

pub fn the_role_with_files_loses_power_first() {
    let client = json!({"command": ["/usr/bin/python3", "-S", "workload.py", "losses"]});
    let idle = json!({"command": ["/bin/sleep", "1000"]});
    let keys = json!({"client": client, "roles": {"a": idle, "b": idle}});
    let hunt = "hunt target.yaml --seeds 2 --seed 1 --parallel 1 --no-harms --no-shrink";
    let done = Project::with("never-flushes", keys.clone()).squall(1, hunt);
    assert_eq!(done.json["findings"][0]["choices"]["scenario"], "blackout", "{}", done.stderr);
    Project::with("", keys).squall(0, hunt);
}

pub fn a_default_run_ends_with_what_it_has_not_tested() {
    let project = Project::new("never-flushes", "losses");
    let run = "run target.yaml --provider simulated --seed 1 --rate 20";
    let said = project.squall(0, run).stderr;
    assert!(said.lines().last().is_some_and(|it| it.contains("not tested: durability")), "{said}");
    project.squall(1, &format!("{run} --faults kill,power-loss"));
}

pub fn a_failed_recovery_names_its_failpoints() {
    let project = Project::new("cannot-restart", "losses");
    project.write(
        "campaign.yaml",
        &CAMPAIGN.replace("kill, for: 100ms", "{failpoint-kill: {before: flush}}, for: 500ms"),
    );
    let done = project.squall(1, "run campaign.yaml --provider simulated --seed 1");
    assert!(done.stderr.contains("Latest failpoints: at "), "{}", done.stderr);
}

pub fn real_nodes_lose_power_early() {
    let hunt = "hunt target.yaml --provider local --seed 1 --no-harms --no-shrink --seeds";
    let project = Project::new("never-flushes", "losses");
    project.shows(&project.squall(0, &format!("{hunt} 1")), "survive a power loss");
    project.squall(1, &format!("{hunt} 2"));
}

pub fn another_option_closes_no_crash() {
    let project = Project::with("{option.flaw}", json!({"options": {"flaw": "none"}}));
    let hunt = |code, flaw: &str, flags: &str| {
        let target = format!("{{./target.yaml: {{flaw: {flaw}}}}}");
        project.write("campaign.yaml", &CAMPAIGN.replace("./target.yaml", &target));
        project.hunt(code, &format!("--no-guidance --no-harms {flags}"))
    };
    hunt(2, "sometimes-crashes", "--seeds 8");
    project.shows(&hunt(0, "none", "--seeds 1 --from store"), "no longer has the same options");
    hunt(2, "sometimes-crashes", "--seeds 1 --from store");
}

pub fn the_replay_of_a_crash_passes_only_after_its_fix() {
    let client = json!({"command": ["/usr/bin/python3", "-S", "workload.py", "losses"]});
    let project =
        Project::with("segfaults", json!({"client": client, "roles": {"db": {"restart": "always"}}}));
    // The counter renames nothing, so this fault has no effect.
    let idle = "}, {at: 700ms, fault: {failpoint-stall: {before: rename}}, for: 100ms}]\n";
    project.write("campaign.yaml", &project.read("campaign.yaml").replace("}]\n", idle));
    let hunt = project.hunt(2, "--seeds 1 --no-harms");
    let replay = format!("replay {}", hunt.json["notices"][0]["run"].as_str().expect("an example"));
    assert!(project.squall(2, &replay).stderr.contains("not fixed"));
    project.write("target.yaml", &project.read("target.yaml").replace("segfaults", ""));
    assert!(project.squall(0, &replay).stderr.contains("did not come again"));
}

pub fn other_ends_of_children_are_no_crashes() {
    Project::new("kills-worker probes-the-processor", "losses").hunt(0, "--seeds 1 --no-harms");
    let done = Project::new("wraps", "losses").hunt(1, "--seeds 1 --no-shrink");
    assert!(!done.stderr.contains("child process"), "{}", done.stderr);
}

pub fn a_crash_at_a_stop_is_not_green() {
    let project = Project::with("aborts-at-a-stop", json!({}));
    project.write("campaign.yaml", &CAMPAIGN.replace("kill", "stop"));
    assert_eq!(doubted_until_known(&project, 1, "while it was being stopped"), "crash");
}

pub fn a_rare_stall_is_not_green() {
    assert_eq!(
        doubted_until_known(&Project::new("sometimes-refuses", "losses"), 12, "is refused now"),
        "stall"
    );
    let client = json!({"command": ["/usr/bin/python3", "-S", "workload.py", "built-in"]});
    let keys =
        json!({"client": client, "supports": ["counter.add", "counter.read"], "promises": "linearizable"});
    let project = Project::with("sometimes-unreadable", keys);
    project.write(
        "campaign.yaml",
        &format!("{}workloads: [{{counter: {{keys: 1}}}}]", CAMPAIGN.replace("1s\n", "3s\n")),
    );
    assert_eq!(doubted_until_known(&project, 12, "final reads did not finish"), "stall");
}

pub fn a_rare_unsupported_call_is_not_green() {
    let project = Project::with("sometimes-needs-more", json!({}));
    assert_eq!(doubted_until_known(&project, 12, "mq_unlink"), "unjudged");
}

pub fn an_unsupported_call_in_each_run_ends_a_hunt() {
    let done = Project::new("always-needs-more", "losses").hunt(2, "--seeds 12");
    assert!(done.stderr.contains("gave up") && done.stderr.contains("mq_unlink"), "{}", done.stderr);
    assert_eq!(done.json["seeds"], 5);
}

pub fn an_ordinary_exit_is_a_warning() {
    let project = restarted("exits-once");
    let done = project.hunt(0, "--seeds 2");
    assert_eq!(notice(&project, &done, "code 3"), json!(["warning", 2]));
    assert_eq!(done.stderr.matches("code 3").count(), 1, "{}", done.stderr);
}

pub fn errors_in_checks_are_not_green() {
    for checks in ["assert", "raise"] {
        let project = Project::new("sometimes-empties", checks);
        let mut hunt = crate::support::squall();
        let words =
            "hunt campaign.yaml --keep-going --seeds 12 --no-guidance --no-harms --no-shrink --format json";
        let done = finish(hunt.current_dir(project.0.path()).args(words.split(' ')));
        assert!(done.code != Some(0) && done.json["passed"].as_u64() >= Some(6), "{}", done.stderr);
        assert!(done.stderr.contains("an addition is lost"), "{}", done.stderr);
    }
}

pub fn a_final_command_that_hangs_is_not_green() {
    let test = json!({"test": {
        "env": {"DB": "{db.address}"}, "pause": "100ms", "timeout": "5s", "workload": "./counter $DB 'add 1'",
        "finally": {"audit": "[ $(od -An -N1 -tu1 /dev/urandom) -gt 63 ] || sleep 100; ./counter $DB 'get 0'"},
    }});
    let project = Project::with("", test);
    let done = project.hunt(2, "--keep-going --seeds 12 --no-guidance --no-harms");
    assert!(done.json["passed"].as_u64() >= Some(6), "{}", done.stderr);
    assert_eq!(notice(&project, &done, "gave no result")[0], "failed-check");
}

pub fn a_shared_start_hides_no_failed_one() {
    let project =
        Project::with("sometimes-exits", json!({"roles": {"db": {"setup": {"command": ["/bin/true"]}}}}));
    let done = project.hunt(255, "--keep-going --seeds 10 --no-guidance --provider simulated");
    assert!(done.json["passed"].as_u64() >= Some(5), "{}", done.stderr);
    project.shows(&done, "although it did in others with the same settings");
}

pub fn a_fixed_start_is_forgiven() {
    let project = Project::new("sometimes-exits", "losses");
    let hunt = "--no-guidance --no-harms --provider simulated";
    project.hunt(255, &format!("{hunt} --seeds 10 --keep-going"));
    let next = project.hunt(255, "--no-guidance --no-harms --seeds 1 --from store --store next");
    assert!(project.read("next/latest/findings.json").contains("retry/failed-start"), "{}", next.stderr);
    // The same description now starts a program that does not know this flaw.
    let mut program = std::fs::read(project.0.path().join("counter")).expect("the program");
    let flaw = program.windows(15).position(|it| it == b"sometimes-exits").expect("the flaw");
    program[flaw] = b'X';
    std::fs::write(project.0.path().join("counter"), program).expect("own folder");
    project.hunt(0, &format!("{hunt} --seeds 10 --resume"));
}

/// A register that flushes its file every so many seconds.
const REGISTERS: &str = r#"
import json, os, socket, sys, time
file, values, flushed = open("log", "a+"), {}, 0
os.fsync(os.open(".", os.O_RDONLY))
file.seek(0)
values.update(json.loads(line) for line in file if line.endswith("\n"))
door = socket.create_server(("0.0.0.0", 7000))
door.settimeout(0.2)
while True:
    if time.time() > flushed + float(sys.argv[1]):
        os.fsync(file.fileno())
        flushed = time.time()
    try:
        with door.accept()[0] as link:
            link.settimeout(0.2)
            key, *value = json.loads(link.recv(99))
            if value:
                values[key] = value[0]
                print(json.dumps([key, value[0]]), file=file, flush=True)
            link.sendall(json.dumps(values.get(key)).encode())
    except (OSError, ValueError):
        pass
"#;
const CLIENT: &str = r#"
import json, squall
def ask(node, *words):
    with node.socket(2) as link:
        link.sendall(json.dumps(words).encode())
        return json.loads(link.recv(99))
squall.handle("read")(lambda node, op: ask(node, op.key))
squall.handle("write")(lambda node, op: ask(node, op.key, op.value) and None)
squall.main()
"#;

pub fn the_age_of_lost_writes_is_tested_or_named() {
    let project = Project::with("", json!({}));
    project.write("server.py", REGISTERS);
    project.write("client.py", CLIENT);
    let describe = |every: &str| {
        let target = json!({
            "name": "lazy", "ports": {"client": 7000}, "ready": {"port": "client"}, "supports": ["read", "write"],
            "programs": [{"name": "db", "command": ["/usr/bin/python3", "-S", "{dir}/server.py", every]}],
            "client": {"command": ["/usr/bin/python3", "-S", "client.py"]}, "may_lose": "10s",
        });
        project.write("target.yaml", &target.to_string());
    };
    describe("1e6");
    let hunt = "hunt target.yaml --nodes 1 --workload prefix --parallel 1 --no-shrink --no-harms --seeds 12";
    let done = project.squall(1, hunt);
    assert_eq!(done.json["findings"][0]["choices"]["crash_after_calm"], "true", "{}", done.stderr);
    describe("0.1");
    let short = CAMPAIGN.replace("fault: kill", "fault: power-loss").replace("at: 400ms", "at: 800ms");
    project.write(
        "campaign.yaml",
        &format!("{short}nodes: 1\nworkloads: [prefix]\n").replace("rate: 40", "rate: 200"),
    );
    project.shows(&project.hunt(0, "--seeds 1 --no-harms"), "not tested: the age in");
}

/// Fills the store as soon as the hunt repeats its failing run.
const FILL: &str = r#"
    mount -t tmpfs -o size=64m tmpfs small
    "$0" hunt campaign.yaml --no-shrink --parallel 1 --seeds 1 --store small/store &
    until ls small/store/hunt/*/*-seed1/nodes > /dev/null 2>&1; do kill -0 $!; sleep 0.01; done
    head -c 40000000 /dev/zero > small/filler
    wait $!
"#;

pub fn a_full_store_loses_no_finding() {
    let project = Project::with("", json!({}));
    let db = json!({"command": "echo FATAL; while sleep 0.1; do :; done"});
    project.write(
        "target.yaml",
        &json!({"name": "loud", "roles": {"db": db}, "trouble": ["FATAL"]}).to_string(),
    );
    project.write("campaign.yaml", "targets: [./target.yaml]\nfaults: none\nwarm_up: 0s\ntime_limit: 20s\n");
    std::fs::create_dir(project.0.path().join("small")).expect("a folder");
    let mut fill = Command::new("unshare");
    fill.args(["-rm", "sh", "-ec", FILL, env!("CARGO_BIN_EXE_squall")]).current_dir(project.0.path());
    let Done { code, stderr, .. } = finish(&mut fill);
    assert!(
        stderr.contains("could not be kept")
            && stderr.contains("full")
            && stderr.contains("loud/crash/fatal"),
        "{stderr}"
    );
    assert!(code == Some(1) && !stderr.contains("bug in the provider"), "{stderr}");
}

/// One of the first states fails, and the hunt has a third of the time that all of them take.
pub fn the_time_limit_drops_no_failure() {
    let project = Project::with("", json!({}));
    let test = json!({
        "write": "for i in $(seq 400); do echo $i > count; echo $i; done",
        "verify": "! read line || grep . count",
        "crashes": ["kill"],
    });
    project.write("target.yaml", &json!({"name": "store", "test": test}).to_string());
    let begun = std::time::Instant::now();
    project.squall(1, "run target.yaml --seed 1");
    let limit = begun.elapsed().as_millis() / 3;
    project.squall(1, &format!("hunt target.yaml --seed 1 --parallel 1 --no-shrink --time-limit {limit}ms"));
}

pub fn the_time_limit_drops_no_crash_on_local() {
    let project = restarted("segfaults");
    project.write("campaign.yaml", &CAMPAIGN.replace("time_limit: 1s", "time_limit: 10m"));
    let done = project.hunt(2, "--provider local --seed 1 --time-limit 20s");
    assert_eq!(notice(&project, &done, "SIGSEGV"), json!(["crash", 1]));
}
