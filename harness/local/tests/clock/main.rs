//! The clock of a node, seen from inside real programs: each test starts programs with a clock page and
//! compares what they read with what the kernel says by raw system call at the same moment.
//!
//! The test binary is its own target program (`guest.rs`), so it starts itself.

mod cases;
mod guest;
mod host;
mod programs;

use std::process::ExitCode;

use squall_local::clock::bench;
use squall_testing::Test;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().collect();
    if let Some((role, rest)) = arguments.get(1).and_then(|word| guest::role(word)).zip(arguments.get(2..)) {
        role(rest);
        return ExitCode::SUCCESS;
    }
    bench::run_if_asked();
    if arguments.get(1).is_some_and(|word| word == "bench") {
        let figures = bench::measure(1000).expect("a measurement");
        figures.iter().for_each(|figure| println!("{}: {:.2} {}", figure.name, figure.value, figure.unit));
        return ExitCode::SUCCESS;
    }
    // Many tests run busy programs, which would disturb each other with more threads.
    squall_testing::main(2, cases::all().into_iter().chain(programs::all()).map(test))
}

/// A test: a name and what it does; what the machine lacks is found out before.
struct Case {
    name: &'static str,
    lacks: fn() -> Option<String>,
    test: fn(),
}

fn test(case: Case) -> Test {
    Test::new(case.name, case.test).needs(move || {
        let lacks = (case.lacks)();
        lacks.map(|what| format!("this machine lacks {what}"))
    })
}
