//! Green means tested, and red means guilty: each way to describe a system and to give a workload, against each way in which
//! a system or its test can be broken. Only the sound twin may pass.

mod project;
pub mod secrets;

use squall_testing::Test;

use crate::needs::{clusters, etcd, python};
use crate::support::Done;
use project::Project;

const SYSTEMS: [&str; 4] = ["plain", "roles", "image", "compose"];
const WORKLOADS: [&str; 5] = ["client", "own", "commands", "templates", "assertions"];
/// Each sabotage with its exit code, and words of which one must give the reason. The last two break the user's test.
const SABOTAGE: [(&str, i32, &[&str]); 9] = [
    ("sound", 0, &["Valid"]),
    ("never-restarts", 1, &["ended by itself with code 1"]),
    ("crash-loop", 1, &["keeps ending with"]),
    ("hangs", 1, HANGS),
    ("endless-loop", 1, &["endless-loop"]),
    ("loses-everything", 1, &["lost"]),
    ("shard-missing", 2, &["shard"]),
    ("sends-nothing", 2, &["sent nothing to any node", "never evaluated"]),
    ("asserts-nothing", 2, &["asserted nothing", "never evaluated", "only 0 `read` were ok"]),
];
/// Sabotage that only the provider can reveal, so one description is enough.
const SUBTLE: [(&str, i32, &[&str]); 2] =
    [("stops-itself", 1, HANGS), ("ignores-refusals", 2, &["no connection of the test carried any data"])];
const HANGS: &[&str] = &["no operation succeeds", "s after recovery", "not every node has recovered"];
/// The cells that every change must pass.
const SAMPLE: [(&str, &str, &str); 10] = [
    ("plain", "client", "hangs"),
    ("plain", "own", "sends-nothing"),
    ("plain", "assertions", "crash-loop"),
    ("roles", "templates", "hangs"),
    ("roles", "commands", "shard-missing"),
    ("roles", "own", "sound"),
    ("image", "assertions", "asserts-nothing"),
    ("image", "commands", "loses-everything"),
    ("compose", "templates", "sound"),
    ("compose", "commands", "sends-nothing"),
];

pub fn tests() -> Vec<Test> {
    let described =
        SYSTEMS.into_iter().flat_map(|system| WORKLOADS.map(|workload| (system, workload, &SABOTAGE[..])));
    // Here the client and the checks are squall's own.
    let others = ["built-in", "maelstrom"].map(|system| (system, "client", &SABOTAGE[..SABOTAGE.len() - 2]));
    let mut tests = vec![
        Test::new("sabotage_stalls_have_signatures", stalls_have_signatures),
        Test::new("sabotage_what_is_left_out_is_said", what_is_left_out_is_said),
        Test::new("sabotage_a_backlog_is_no_loss", a_backlog_is_no_loss),
        Test::new("sabotage_a_refused_audit_proves_nothing", a_refused_audit_proves_nothing),
        Test::new("sabotage_a_weaker_test_is_no_fix", a_weaker_test_is_no_fix),
        Test::new("sabotage_data_beyond_the_disk_is_no_fix", data_beyond_the_disk_is_no_fix),
        Test::new("secrets_stay_out_of_simulated_runs", || secrets::stay_out("simulated")),
        clusters("secrets_stay_out_of_local_runs", || secrets::stay_out("local")),
    ];
    for (system, workload, columns) in described.chain(others) {
        for &(sabotage, code, reasons) in columns {
            let name = format!("sabotage_{system}_{workload}_{sabotage}");
            let test = Test::new(&name, move || expect(&cell(system, workload, sabotage), code, reasons));
            let test = if system == "built-in" { test.needs(etcd) } else { test };
            tests.push(if SAMPLE.contains(&(system, workload, sabotage)) { test } else { test.nightly() });
        }
    }
    // The real network has other counters and timeouts.
    for workload in WORKLOADS {
        for (sabotage, code, reasons) in
            SABOTAGE.into_iter().filter(|it| ["sound", "hangs", "sends-nothing"].contains(&it.0))
        {
            let run = move || {
                Project::new("compose", workload, sabotage).squall("run campaign.yaml --provider local")
            };
            let test = Test::new(&format!("sabotage_local_{workload}_{sabotage}"), move || {
                expect(&run(), code, reasons)
            });
            tests.push(test.needs(crate::needs::can(squall_cluster::Capability::Links)).nightly());
        }
    }
    for provider in ["simulated", "local"] {
        for (sabotage, code, reasons) in SUBTLE {
            let run = move || {
                Project::new("roles", "commands", sabotage)
                    .squall(&format!("run campaign.yaml --provider {provider}"))
            };
            let test =
                Test::new(&format!("sabotage_{provider}_{sabotage}"), move || expect(&run(), code, reasons));
            let links = crate::needs::can(squall_cluster::Capability::Links);
            tests.push(if provider == "local" { test.needs(links).nightly() } else { test });
        }
    }
    tests.into_iter().map(|test| test.needs(python).needs_program("cc", "gcc")).collect()
}

fn expect(done: &Done, code: i32, reasons: &[&str]) {
    let has_reason = reasons.iter().any(|reason| done.stderr.contains(reason));
    assert!(
        done.code == Some(code) && has_reason,
        "{:?}, expected {code} and {reasons:?}:\n{}",
        done.code,
        done.stderr
    );
}

fn cell(system: &str, workload: &str, sabotage: &str) -> Done {
    let project = Project::new(system, workload, sabotage);
    if sabotage != "shard-missing" {
        return project.squall("run campaign.yaml");
    }
    for shard in 1..=2 {
        let hunt = format!("hunt campaign.yaml --keep-going --seeds 1 --shard {shard}/2 --store {shard}");
        expect(&project.squall(&hunt), 0, &["nothing found"]);
    }
    expect(&project.squall("hunt --merge 1 2 --store both"), 0, &["nothing found"]);
    project.squall("hunt --merge 1 --store half")
}

fn stalls_have_signatures() {
    for (workload, sabotage, cause) in
        [("own", "hangs", "no-progress"), ("commands", "crash-loop", "crash-loop")]
    {
        let done = Project::new("roles", workload, sabotage)
            .squall("hunt campaign.yaml --seeds 1 --keep-going --no-shrink");
        expect(&done, 1, &[&format!("store/recovery/not-recovered/{cause}")]);
    }
}

fn what_is_left_out_is_said() {
    let project = Project::new("compose", "templates", "sound");
    project.write(
        "target.yaml",
        "services: {db: {image: 'store:1', command: store serve, networks: {own: {ipv4_address: 192.0.2.7}}}}\n\
         networks: {own: {}}",
    );
    for command in ["run campaign.yaml --workload health", "hunt campaign.yaml --workload health --seeds 1"] {
        let done = project.squall(command);
        expect(&done, 0, &["of `db` are not run"]);
    }
    project.write(
        "target.yaml",
        "name: q\nroles: {db: {command: [sleep, '900']}}\ntest: {on: db, workload: 'true'}",
    );
    expect(
        &project.squall("run campaign.yaml"),
        0,
        &["not tested: whether the test commands use the system"],
    );
    project.write("target.yaml", "name: q\nroles: {db: {command: [sleep, '900'], ports: {client: 1}}}");
    expect(&project.squall("run campaign.yaml"), 0, &["not tested: whether `db` serves its ports"]);
}

/// A description whose audit connects to `port`, and passes if it cannot.
fn audited(port: u16) -> String {
    let audit = format!("if exec 3<>/dev/tcp/$HOST/{port}; then echo 0 >&3; grep -q ^1 <&3; fi");
    let store = "'{dir}/root/bin/store'";
    format!(
        "name: store\nroles: {{db: {{command: [{store}, serve], ports: {{client: 7000}}, ready: {{port: client}}}}}}\n\
         test: {{env: {{HOST: '{{db.address}}'}}, workload: [{store}], finally: {{audit: [bash, -c, '{audit}']}}}}"
    )
}

fn a_refused_audit_proves_nothing() {
    let project = Project::new("roles", "commands", "sound");
    for (port, code, reason) in [(7000, 0, "Valid"), (7001, 2, "none of its connections carried any data")] {
        project.write("target.yaml", &audited(port));
        expect(&project.squall("run campaign.yaml"), code, &[reason]);
    }
}

fn a_weaker_test_is_no_fix() {
    let project = Project::new("roles", "commands", "sound");
    let describe = |check: &str| {
        let text = format!(
            "name: q\nroles: {{db: {{command: [sleep, '900']}}}}\ntest: {{on: db, finally: {{audit: '{check}'}}}}"
        );
        project.write("target.yaml", &text);
    };
    describe("false");
    expect(&project.squall("run campaign.yaml --store old"), 1, &["audit"]);
    expect(&project.squall("replay old/latest --nearby 8"), 1, &["8 of 8"]);
    describe("true");
    expect(&project.squall("replay old/latest --nearby 8"), 2, &["`test` has changed"]);
}

fn data_beyond_the_disk_is_no_fix() {
    let project = Project::new("roles", "commands", "sound");
    // The first life writes a file without a flush, and a later one ends if that is gone.
    let describe = |file: &str, more: &str| {
        let life = format!(
            "if [ -e flag ]; then [ -s {file} ] || exit 1; else touch flag; sync; echo 1 > {file}; fi; sleep 900"
        );
        project
            .write("target.yaml", &format!("name: q\nroles: {{db: {{command: [sh, -c, '{life}']}}{more}}}"));
    };
    project.write(
        "c.yaml",
        "provider: simulated\ntargets: [./target.yaml]\ntime_limit: 1s\nschedule: {at: 0s, fault: power-loss, on: db, for: 100ms}",
    );
    describe("value", "");
    expect(&project.squall("run c.yaml --store old"), 1, &["ended by itself"]);
    expect(&project.squall("replay old/latest --nearby 8"), 1, &["8 of 8"]);
    // A replay also follows a description that has gained a role.
    describe("/var/lib/value", ", idle: {command: [sleep, \"900\"]}");
    expect(
        &project.squall("run c.yaml"),
        0,
        &["not tested: a power loss does not reach the files in /var/lib:"],
    );
    expect(&project.squall("replay old/latest --nearby 8"), 2, &["less is tested than before"]);
}

fn a_backlog_is_no_loss() {
    let project = Project::new("roles", "commands", "sound");
    // One job is done at each try, and about 30 tries fit into the limit.
    for (jobs, lost, code, reason) in
        [(33, 0, 0, "became true only"), (900, 0, 2, "still making progress"), (33, 1, 1, "1 jobs wait")]
    {
        let check = format!(
            "echo >> done; n=$(({jobs} - $(wc -l < done))); n=$((n > {lost} ? n : {lost})); echo $n jobs wait; [ $n = 0 ]"
        );
        let roles = "roles: {db: {command: [sleep, '900']}}";
        let test = format!("{{on: db, eventually: '{check}', finally: 'test $(wc -l < done) -ge {jobs}'}}");
        project.write("target.yaml", &format!("name: q\n{roles}\ntest: {test}"));
        expect(&project.squall("run campaign.yaml"), code, &[reason]);
    }
}
