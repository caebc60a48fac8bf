//! A node's disk under harm, seen through ordinary file calls.
//!
//! Each test runs in a process of its own with a private mount namespace (and, for ordinary users, a user
//! namespace), so nothing of it can reach the machine or outlive the test.

#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod calls;
mod harm;
mod power;
mod stage;
mod twin;

use std::process::ExitCode;

use squall_local::faultfs::bench;
use squall_testing::Test;
use stage::Stage;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().collect();
    if let [_, role, name, rest @ ..] = arguments.as_slice()
        && role == "actor"
    {
        stage::actor(name)(rest);
        return ExitCode::SUCCESS;
    }
    bench::run_if_asked();
    if arguments.get(1).is_some_and(|word| word == "bench") {
        let place = std::env::current_exe().expect("the test binary");
        let figures = bench::measure(place.parent().expect("a folder")).expect("a measurement");
        figures.iter().for_each(|figure| println!("{}: {:.2} {}", figure.name, figure.value, figure.unit));
        return ExitCode::SUCCESS;
    }
    squall_testing::main(2, cases().into_iter().map(test))
}

/// A test: a name and what it does on its stage.
struct Case {
    name: &'static str,
    test: fn(&Stage),
}

fn cases() -> Vec<Case> {
    [calls::all(), power::all(), harm::all(), twin::all()].into_iter().flatten().collect()
}

fn test(case: Case) -> Test {
    Test::new(case.name, move || stage::play(case.test))
        .needs(|| stage::lacks().map(|what| format!("this machine lacks {what}")))
}
