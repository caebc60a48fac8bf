//! Faults that a description defines must really end, also beside other faults.

use squall_testing::Test;

use crate::scripted::Scripted;

const CAMPAIGN: &str =
    "run campaign.yaml --provider simulated --nodes 1 --seed 1 --warm-up 0s --time-limit 30s";
/// It is `closed` from the first `request` until its next start.
const LATCH: &str = "rm -f closed; while sleep 0.5; do [ -e request ] && touch closed; done";
const FAULT: &str = "faults: {own-closed: {begin: touch request, end: rm -f request, prove: test -e closed}}";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("an_own_fault_lasts_until_its_node_is_back", lasts_until_its_node_is_back),
        Test::new("a_restart_hides_no_own_fault_that_never_ends", a_restart_hides_nothing),
        Test::new("a_hunt_fails_if_an_own_fault_never_ends", a_hunt_fails).nightly(),
    ]
}

fn project(script: &str, faults: &str, kill_at: &str) -> Scripted {
    let project = Scripted::new("", "");
    project.write("app.sh", script);
    let role = format!("command: [sh, '{{dir}}/app.sh'], ready: {{command: ['true']}}, {faults}");
    project.write("target.yaml", format!("name: app\nroles:\n  app: {{{role}}}"));
    let steps = format!("{{at: 1s, for: 2s, fault: own-closed}}, {{at: {kill_at}, for: 4s, fault: kill}}");
    project.write("campaign.yaml", format!("targets: [target.yaml]\nschedule: [{steps}]"));
    project
}

fn lasts_until_its_node_is_back() {
    let faults = "faults: {own-closed: {begin: touch closed, end: 'kill -0 $(cat pid) && rm -f closed', prove: test -e closed}}";
    let said = project("echo $$ > pid; exec sleep 1000", faults, "2s").ends_with(0, CAMPAIGN).stderr;
    let line = said.lines().find(|line| line.contains("own-closed on app")).expect("its line");
    let end = line.split(['–', ' ']).filter_map(|word| word.parse::<f64>().ok()).nth(1);
    assert!(end >= Some(6.0), "{said}");
}

fn a_restart_hides_nothing() {
    assert!(
        project(LATCH, FAULT, "20s").ends_with(255, CAMPAIGN).stderr.contains("still succeeds after `end`")
    );
    assert!(project(LATCH, FAULT, "6s").ends_with(0, CAMPAIGN).stderr.contains("without a restart"));
}

fn a_hunt_fails() {
    let hunt = "hunt target.yaml --provider simulated --seed 1 --seeds 12 --no-shrink --keep-going";
    assert!(project(LATCH, FAULT, "20s").ends_with(255, hunt).stderr.contains("still succeeds after `end`"));
}
