//! The `main` of squall's integration tests (`harness = false`). It adds what the standard harness lacks:
//!
//! - A test whose requirement is missing is reported as ignored, with the reason. With `SQUALL_REQUIRE=all` it fails.
//! - Each test runs in its own process. At its deadline it fails with its output and the processes that still ran.
//! - Nightly tests run only with `--ignored` or `--include-ignored`.

pub mod browser;
mod isolated;
pub mod processes;
mod runner;
mod test;

pub use runner::main;
pub use test::{Test, find_program, missing_program};
