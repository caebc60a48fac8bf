//! Selects, runs and reports the tests of one binary.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};

use libtest_mimic::{Arguments, Completion, Trial};

use crate::{Test, isolated};

/// Tests that take at least this long are listed with their duration.
const SLOW: Duration = Duration::from_secs(5);

/// Runs the tests in their order, `threads` at a time unless `--test-threads` is given.
pub fn main(threads: usize, tests: impl IntoIterator<Item = Test>) -> ExitCode {
    let mut tests = tests.into_iter();
    if let Some(name) = isolated::requested_test() {
        (tests.find(|test| test.name == name).expect("the runner names one of its tests").body)();
        return ExitCode::SUCCESS;
    }
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(threads);
    let (durations, measured) = channel();
    let mut names = BTreeSet::new();
    let trials = tests
        .inspect(|test| assert!(names.insert(test.name.clone()), "two tests are named {}", test.name))
        .map(|test| trial(test, !arguments.nocapture, durations.clone()));
    let conclusion = libtest_mimic::run(&arguments, trials.collect());
    let slow: BTreeSet<_> = measured.try_iter().filter(|(duration, ..)| *duration >= SLOW).collect();
    for (duration, used, name) in slow.iter().rev() {
        eprintln!("{:>5} s, {:>3} s of processor time  {name}", duration.as_secs(), used.as_secs());
    }
    conclusion.exit_code()
}

fn trial(test: Test, capture: bool, durations: Sender<(Duration, Duration, String)>) -> Trial {
    let nightly = test.nightly;
    let trial = Trial::ignorable_test(test.name.clone(), move || {
        if let Some(reason) = test.optional.iter().find_map(|missing| missing()) {
            return Ok(Completion::ignored_with(reason));
        }
        if let Some(reason) = test.required.iter().find_map(|missing| missing()) {
            if std::env::var("SQUALL_REQUIRE").is_ok_and(|value| value == "all") {
                return Err(format!("SQUALL_REQUIRE=all, but {reason}").into());
            }
            return Ok(Completion::ignored_with(reason));
        }
        let start = Instant::now();
        let result = isolated::run(&test.name, test.deadline, capture);
        durations.send((start.elapsed(), result.clone().unwrap_or_default(), test.name))?;
        result.map(|_| Completion::Completed)
    });
    if nightly { trial.with_ignored_flag(true).with_kind("nightly") } else { trial }
}
