//! Green means tested, and red means guilty: each way to describe a system and to give a workload, against each way in which
//! a system or its test can be broken. Only the sound twin may pass.

mod project;
mod secrets;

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
    ("hangs", 1, &["no operation succeeds", "s after recovery", "not every node has recovered"]),
    ("endless-loop", 1, &["endless-loop"]),
    ("loses-everything", 1, &["lost"]),
    ("shard-missing", 2, &["shard"]),
    ("sends-nothing", 2, &["sent nothing to any node", "never evaluated"]),
    ("asserts-nothing", 2, &["asserted nothing", "never evaluated", "only 0 `read` were ok"]),
];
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
    let project = Project::new("compose", "assertions", "sound");
    project.write(
        "target.yaml",
        "services: {db: {image: 'store:1', command: store serve, networks: {own: {ipv4_address: 192.0.2.7}}}}\n\
         networks: {own: {}}",
    );
    for command in ["run campaign.yaml", "hunt campaign.yaml --seeds 1"] {
        let done = project.squall(command);
        expect(&done, 0, &["of `db` are not run"]);
        expect(&done, 0, &["192.0.2.7 reaches nothing"]);
    }
}

fn a_backlog_is_no_loss() {
    let project = Project::new("roles", "commands", "sound");
    // One job is done at each try, and about 30 tries fit into the limit.
    for (jobs, lost, code, reason) in
        [(33, 0, 0, "Valid"), (900, 0, 2, "still making progress"), (33, 1, 1, "1 jobs wait")]
    {
        let check = format!(
            "echo >> done; n=$(({jobs} - $(wc -l < done))); n=$((n > {lost} ? n : {lost})); echo $n jobs wait; [ $n = 0 ]"
        );
        let roles = "roles: {db: {command: [sleep, '900']}}";
        project.write("target.yaml", &format!("name: q\n{roles}\ntest: {{on: db, eventually: '{check}'}}"));
        expect(&project.squall("run campaign.yaml"), code, &[reason]);
    }
}
