//! Aimed faults, as the programs on both sides of a link see them.

use std::collections::BTreeSet;

use squall::checkers::run::windows;
use squall::history::Outcome;

use super::Run;

/// A step, and the paths that work during it: a front alone, and through it to the ports A and B of `back`.
const STEPS: [(&str, &str); 8] = [
    ("{partition: {between: [front1, back]}}", "front1 front2 front2A front2B"),
    ("{reset: {from: front, to: back, port: a}}", "front1 front1B front2 front2B"),
    ("{partition: {to: back, port: 7002}}", "front1 front1A front2 front2A"),
    ("{kill: {on: back, program: b}}", "front1 front1A front2 front2A"),
    ("{reset: {between: [clients, front2]}}", "front1 front1A front1B"),
    ("{partition: {groups: [front2, [front1, back]]}}", "front1 front1A front1B front2"),
    ("kill, on: back", "front1 front2"),
    ("{kill: {targets: leader}}, on: front", "front1 front1A front1B"),
];

pub fn hit_only_their_aim(provider: &str) {
    // The pause after a step lets programs start again on a busy machine.
    let (lasts, period) = if provider == "local" { (4, 7) } else { (2, 3) };
    let step = |(n, (fault, _)): (usize, &(&str, &str))| {
        format!("  - {{at: {}s, for: {lasts}s, fault: {fault}}}\n", 1 + n * period)
    };
    let schedule: String = STEPS.iter().enumerate().map(step).collect();
    let run = Run::of(
        provider,
        "mode: paths",
        &format!("time_limit: {}s\nschedule:\n{schedule}", STEPS.len() * period),
    );
    let history = run.assert(0, "Valid").history();
    let windows = windows(&history);
    assert_eq!(windows.len(), STEPS.len());
    for (window, (step, expected)) in windows.iter().zip(STEPS) {
        // A fault ends some time before its end is recorded.
        let (from, to) = (window.begin.time, window.begin.time + lasts as u64 * 750_000_000);
        let within = history.ops().filter(|op| op.outcome == Outcome::Ok && from < op.start && op.end < to);
        let mut paths = BTreeSet::new();
        for reached in within.filter_map(|op| op.output.as_list()) {
            let names: Vec<&str> = reached.iter().filter_map(|name| name.as_str()).collect();
            paths.extend([""].iter().chain(&names[1..]).map(|port| format!("{}{port}", names[0])));
        }
        assert_eq!(Vec::from_iter(paths).join(" "), expected, "{step}");
    }
}

pub fn replies_are_lost(provider: &str) {
    let step = "time_limit: 4s\nschedule: [{at: 0s, for: 3s, fault: {lost-reply: {to: back, contains: COMMIT, share: 0.5}}}]";
    let run = Run::of(provider, "mode: COMMIT", step);
    run.assert(1, "`applied once` was violated");
    let lost = run.result()["faults"][0]["evidence"]["replies_lost"].as_u64().expect("evidence");
    let history = run.history();
    let repeated: i64 = history.ops().filter_map(|op| op.output.as_int()).map(|times| times - 1).sum();
    let tries = |index: usize| {
        history.meta(index).and_then(|meta| meta.more["attempts"].as_array()).map_or(1, Vec::len)
    };
    let retries: usize = (0..history.len()).map(|index| tries(index) - 1).sum();
    assert!(lost > 0 && repeated > 0, "{lost} {repeated}");
    // In real time a request can also time out.
    if provider == "simulated" {
        assert_eq!((repeated as u64, retries as u64), (lost, lost));
        Run::of(provider, "mode: add", step).assert(2, "none of 1 `lost-reply` faults is proven");
    }
}

pub fn random_faults_keep_within_roles() {
    let keys = "time_limit: 12s\ntiming: {on: 200ms, off: 200ms, min: 100ms, max: 1s}\n\
                faults: [[{pause: {targets: [majority]}}, {delay: {on: back}}, {loss: {targets: [leader]}}]]";
    let history = Run::of("simulated", "mode: paths", keys).assert(0, "Valid").history();
    let victims = |kind: &str| -> Vec<String> {
        let sorted = |nodes: &[String]| Vec::from_iter(BTreeSet::from_iter(nodes.to_vec())).join(" ");
        Vec::from_iter(
            history
                .faults
                .iter()
                .filter(|f| f.kind == kind)
                .map(|f| sorted(&f.nodes))
                .collect::<BTreeSet<_>>(),
        )
    };
    assert_eq!(victims("pause"), ["back", "front1 front2"]);
    assert_eq!(victims("delay"), ["back"]);
    assert!(victims("loss").contains(&"front2".to_owned()) && !victims("loss").contains(&"back".to_owned()));
}

pub fn nodes_come_back() {
    let crashed = Run::of("simulated", "mode: crash", "time_limit: 4s");
    let history = crashed.assert(0, "Valid").history();
    assert!(history.notes.iter().any(|note| note.text == "`a` on back ended by itself: exit code 3"));
    let stop = "schedule: [{at: 500ms, for: 500ms, on: back, fault: {stop: {grace: 100ms}}}]";
    let history = Run::of("simulated", "back: stubborn", stop).assert(0, "Valid").history();
    assert!(
        !history.notes.iter().any(|note| note.text.contains("ended by itself")),
        "its child held the port"
    );
    let error =
        "schedule: [{at: 500ms, for: 500ms, on: back, fault: {disk-error: {share: 1, bounded: false}}}]";
    Run::of("simulated", "back: fail-stop", error).assert(0, "restarting back");
}
