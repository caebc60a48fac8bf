//! The fault `rotate` and steps that repeat without a pause, in simulations of Raft KV.

use std::collections::BTreeSet;

use squall_history::{FaultPhase, History, Note};
use squall_testing::Test;

use crate::support::{finish, only_run, run};

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("a_rotation_keeps_a_minority_out_and_harms_no_sound_store", keeps_a_minority_out),
        Test::new("a_rotation_crashes_nodes_that_catch_up", crashes_nodes_that_catch_up).nightly(),
        Test::new("a_step_as_long_as_its_period_skips_no_repetition", skips_no_repetition),
    ]
}

/// Simulates a valid run of 20 s with this step.
fn simulate(nodes: usize, step: &str) -> History {
    let dir = tempfile::tempdir().expect("a folder");
    let (file, store) = (dir.path().join("campaign.yaml"), dir.path().join("store"));
    let text = format!(
        "provider: simulated\nseed: 1\nnodes: {nodes}\nrate: 30\nwarm_up: 500ms\ntime_limit: 20s\nschedule: [{step}]\n"
    );
    std::fs::write(&file, text).expect("a campaign");
    let done = finish(run(&store, &[]).arg(&file));
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    squall_history::runlog::read_log_file(&only_run(&store).join("history.jsonl.zst")).expect("a whole log").0
}

fn notes<'a>(history: &'a History, kind: &'a str) -> impl Iterator<Item = &'a Note> {
    history.notes.iter().filter(move |note| note.kind == kind)
}

fn keeps_a_minority_out() {
    let options = "{by: [partition, pause, kill, stop, power-loss], hold: 500ms, interrupt: 0, restart: 0}";
    let history = simulate(5, &format!("{{at: 0s, for: 18s, fault: {{rotate: {options}}}}}"));
    let (mut out, mut sizes, mut ways, mut victims) =
        (BTreeSet::new(), Vec::new(), BTreeSet::new(), BTreeSet::new());
    for note in notes(&history, "rotation") {
        let (node, what) = note.text.split_once(' ').expect("a node and a verb");
        assert!(if what == "returns" { out.remove(node) } else { out.insert(node) }, "{note:?}");
        sizes.push(out.len());
        ways.insert(what);
        victims.insert(node);
    }
    assert_eq!((ways.len(), victims.len(), out.len()), (6, 5, 0), "{ways:?}");
    // Two of five are out, apart from the moments within a turn.
    let between: BTreeSet<_> = sizes[2..sizes.len() - 2].iter().copied().collect();
    assert_eq!(between, [1, 2, 3].into());
    assert!(notes(&history, "failpoint").next().is_none());
}

fn crashes_nodes_that_catch_up() {
    for crash in ["kill", "stop", "power-loss"] {
        let options = format!("{{by: [partition], hold: 500ms, interrupt: 1, restart: 0, crash: {crash}}}");
        let history = simulate(3, &format!("{{at: 0s, for: 18s, fault: {{rotate: {options}}}}}"));
        let hits: Vec<_> = notes(&history, "failpoint").collect();
        assert!(hits.len() >= 3, "{crash}: {hits:?}");
        for hit in hits {
            let last =
                notes(&history, "rotation").filter(|note| note.time < hit.time).last().expect("a turn");
            assert!(last.node == hit.node && last.text.ends_with("returns"), "{last:?} {hit:?}");
            let ended = |exit: &Note| exit.node == hit.node && exit.time.abs_diff(hit.time) < 500_000_000;
            assert!(notes(&history, "exit").any(ended), "{crash}: no program ended at {hit:?}");
        }
    }
}

fn skips_no_repetition() {
    let history = simulate(3, "{at: 0s, every: 2s, for: 2s, fault: {kill: {targets: [one]}}}");
    assert_eq!(history.faults.iter().filter(|fault| fault.phase == FaultPhase::Begin).count(), 10);
}
