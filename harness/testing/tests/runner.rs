//! The runner's results for sample tests that pass, fail, hang or cannot run, and the deadline of whole test binaries.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::process::{Command, ExitCode};
use std::time::Duration;

use squall_testing::{Test, processes, tests};

/// If this variable is set, the binary contains the samples instead of its own tests.
const SAMPLES: &str = "SQUALL_SAMPLE_TESTS";

fn main() -> ExitCode {
    if std::env::var_os(SAMPLES).is_some() {
        return squall_testing::main(1, samples());
    }
    let tests = tests![
        a_hanging_test_is_killed_and_says_what_it_waited_for,
        a_hanging_binary_is_killed_and_says_what_it_waited_for,
        a_panic_fails_with_its_output,
        a_missing_requirement_is_ignored_unless_all_are_required,
        nightly_tests_run_only_on_request,
    ];
    squall_testing::main(2, tests)
}

fn samples() -> [Test; 6] {
    let hang = || drop(Command::new("sh").args(["-c", "sleep 987; true"]).status());
    [
        Test::new("hangs", hang).deadline(Duration::from_secs(3)),
        Test::new("blocks", hang),
        Test::new("panics", || panic!("wrong value")),
        Test::new("lacks", || {}).needs_program("no-such-program", "its-package"),
        Test::new("optional", || {}).ignored_if(|| Some("no input".into())),
        Test::new("long", || {}).nightly(),
    ]
}

/// Runs samples as Cargo would, checks success and output, and returns the output.
fn expect(args: &[&str], env: &[(&str, &str)], success: bool, text: &str) -> String {
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.cargo/deadline"));
    command.arg(std::env::current_exe().unwrap()).args(args).env(SAMPLES, "1").env_remove("SQUALL_REQUIRE");
    let output = command.envs(env.iter().copied()).output().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success() == success && printed.contains(text), "{}: {printed}", output.status);
    printed
}

/// The output lists the grandchild of the hanging sample, and that process ends.
fn assert_listed_and_killed(output: &str) {
    let line = output.lines().find(|line| line.trim_end().ends_with("] sleep 987")).expect(output);
    let pid = line.split_whitespace().next().unwrap().parse().unwrap();
    let gone = (0..1000).any(|_| {
        std::thread::sleep(Duration::from_millis(20));
        !processes::lives(pid)
    });
    assert!(gone, "still running: {line}");
}

fn a_hanging_test_is_killed_and_says_what_it_waited_for() {
    assert_listed_and_killed(&expect(&["hangs"], &[], false, "timed out after 3s"));
}

fn a_hanging_binary_is_killed_and_says_what_it_waited_for() {
    assert_listed_and_killed(&expect(
        &["blocks"],
        &[("SQUALL_TEST_DEADLINE", "3")],
        false,
        "timed out after 3 s",
    ));
}

fn a_panic_fails_with_its_output() {
    expect(&["panics"], &[], false, "wrong value");
}

fn a_missing_requirement_is_ignored_unless_all_are_required() {
    let all = [("SQUALL_REQUIRE", "all")];
    assert!(expect(&["lacks"], &[], true, "0 passed; 0 failed; 1 ignored").contains("install its-package"));
    expect(&["lacks"], &all, false, "SQUALL_REQUIRE=all, but no-such-program");
    expect(&["optional"], &all, true, "0 passed; 0 failed; 1 ignored");
}

fn nightly_tests_run_only_on_request() {
    expect(&["long"], &[], true, "0 passed; 0 failed; 1 ignored");
    expect(&["--ignored"], &[], true, "1 passed; 0 failed; 0 ignored");
}
