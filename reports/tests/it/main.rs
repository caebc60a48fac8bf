//! Pages of whole runs: what they say, that nothing in them acts, and that nothing in them leaves the file.

// Helpers of tests are tests, too.
#![allow(clippy::unwrap_used)]

mod any;
mod browser;
mod campaign;
mod demo;
mod hostile;
mod page;

fn main() -> std::process::ExitCode {
    let tests = [any::tests(), browser::tests(), campaign::tests(), hostile::tests(), page::tests()];
    squall_testing::main(2, tests.into_iter().flatten())
}
