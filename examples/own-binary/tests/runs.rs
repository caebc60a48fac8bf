//! The stranger's binary has every command, its target, its workload, its model, its fault and its check.

use std::process::{Command, Output};

use serde_json::Value as Json;
use squall_local::testing::{Need, Test};

fn main() -> std::process::ExitCode {
    squall_local::testing::main(vec![
        Test::new("it_lists_its_own_beside_the_built_in_ones", it_lists_its_own_beside_the_built_in_ones),
        Test::new(
            "a_true_toy_is_valid_by_its_own_model_and_check",
            a_true_toy_is_valid_by_its_own_model_and_check,
        )
        .needs(Need::Nodes),
        Test::new("a_forgetful_toy_is_found_out_by_the_model", a_forgetful_toy_is_found_out_by_the_model)
            .needs(Need::Nodes),
        Test::new("a_hunt_draws_its_own_fault", a_hunt_draws_its_own_fault),
    ])
}

/// Cargo builds examples in a folder beside its binaries, and only with `cargo test` as a whole.
fn own_binary() -> Command {
    let built = std::path::Path::new(env!("CARGO_BIN_EXE_squall")).with_file_name("examples/own-binary");
    assert!(built.exists(), "build it first: cargo build -p squall --example own-binary");
    Command::new(built)
}

fn it_lists_its_own_beside_the_built_in_ones() {
    for (list, own, built_in) in [("targets", "toy", "etcd"), ("workloads", "raises", "register")] {
        let output =
            own_binary().args(["list", list, "--format", "json"]).output().expect("the example starts");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains(&format!("\"{own}\"")) && text.contains(&format!("\"{built_in}\"")), "{text}");
    }
}

/// A run of the toy.
fn run(target: &str) -> (Output, Json) {
    let store = tempfile::tempdir().expect("a folder for the run");
    let output = own_binary()
        .args(["run", "--target", target, "--workload", "raises", "--faults", "{pause: {targets: [one]}}"])
        .args(["--nodes", "3", "--time-limit", "4s", "--seed", "7", "--format", "json", "--store"])
        .arg(store.path())
        .output()
        .expect("the example, built");
    let said = String::from_utf8_lossy(&output.stderr);
    let json = serde_json::from_slice(&output.stdout).unwrap_or_else(|e| panic!("{e}: {said}"));
    (output, json)
}

fn a_true_toy_is_valid_by_its_own_model_and_check() {
    let (output, json) = run("toy");
    assert_eq!(output.status.code(), Some(0), "{json}");
    let checks = &json["runs"][0]["checks"];
    assert_eq!(checks["no-negative"]["valid"], true, "{json}");
    assert_eq!(checks["linearizable"]["valid"], true, "{json}");
    // Code 0 says that enough of them were answered, too: a vacuous run is unknown.
    assert_eq!(checks["vacuity"]["valid"], true, "{json}");
}

fn a_forgetful_toy_is_found_out_by_the_model() {
    let (output, json) = run("{toy: {forgetful: true}}");
    assert_eq!(output.status.code(), Some(1), "{json}");
    let checks = &json["runs"][0]["checks"];
    assert_eq!(checks["linearizable"]["valid"], false, "{json}");
    assert_eq!(checks["no-negative"]["valid"], true, "{json}");
}

fn a_hunt_draws_its_own_fault() {
    let dir = tempfile::tempdir().expect("a folder for the hunt");
    let campaign = "targets: [toy]\nnodes: 1\ntime_limit: 2s\nrate: 100\nconcurrency: 2\n";
    std::fs::write(dir.path().join("toy.yaml"), campaign).expect("own file");
    let hunt = "hunt toy.yaml --provider simulated --seed 1 --seeds 4 --parallel 1 --no-guidance";
    let output =
        own_binary().current_dir(dir.path()).args(hunt.split(' ')).output().expect("the example, built");
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    let lines =
        std::fs::read_to_string(dir.path().join("store/latest/seeds.jsonl")).expect("the hunt's runs");
    let mut runs = lines.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
    // A run passes only if its faults are proven to have taken effect.
    assert!(runs.any(|run| run["choices"]["fault1"] == "flood" && run["outcome"] == "pass"), "{lines}");
}
