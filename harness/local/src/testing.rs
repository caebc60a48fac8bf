//! A `main` for test binaries (`harness = false`) that start real clusters.
//!
//! A test whose requirement is missing is reported as ignored, with the reason; with `SQUALL_REQUIRE=all` it fails.
//! Each test runs in its own process and has a deadline.
//!
//! ```no_run
//! use squall_local::testing::{Need, Test, main};
//! fn main_of_the_test_binary() -> std::process::ExitCode {
//!     main(vec![Test::new("a cluster comes up", || { /* … */ }).needs(Need::Nodes)])
//! }
//! ```

use std::future::Future;
use std::process::ExitCode;
use std::sync::OnceLock;

use squall_cluster::{Capability, Probe, Provider};

use crate::LocalProvider;

/// Something a test cannot do without.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Need {
    /// Local clusters, however wired.
    Nodes,
    /// TUN devices.
    Tun,
    /// Another capability of the local provider.
    Can(Capability),
    /// A program on the PATH, and the Debian package that has it.
    Program(&'static str, &'static str),
    /// Like `Program`, but a missing program does not fail the test under `SQUALL_REQUIRE=all`.
    Slow(&'static str, &'static str),
    /// A program whose path is in this environment variable. Optional, like `Slow`.
    Named(&'static str),
    /// To run as root.
    Root,
}

/// A test of a binary with its own `main`.
#[derive(Debug)]
pub struct Test(squall_testing::Test);

impl From<Test> for squall_testing::Test {
    fn from(test: Test) -> Self {
        test.0
    }
}

impl Test {
    /// A test that fails by panicking.
    pub fn new(name: &str, run: impl FnOnce() + Send + 'static) -> Self {
        Test(squall_testing::Test::new(name, run))
    }

    /// A test that is a future, in a runtime of its own.
    pub fn asynchronous<F: Future<Output = ()> + 'static>(
        name: &str,
        run: impl FnOnce() -> F + Send + 'static,
    ) -> Self {
        Test::new(name, move || {
            let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
            runtime.expect("a runtime needs no more than threads").block_on(run());
        })
    }

    /// Says what the test needs.
    pub fn needs(self, need: Need) -> Self {
        Test(match need {
            Need::Named(_) | Need::Slow(..) => self.0.ignored_if(move || missing(&need)),
            _ => self.0.needs(move || missing(&need)),
        })
    }
}

/// Runs the tests that `cargo test` selects, or acts as the keeper if this process was started as one.
pub fn main(tests: Vec<Test>) -> ExitCode {
    crate::keeper::run_if_asked();
    // More clusters at a time disturb measurements of time on small machines.
    squall_testing::main(2, tests.into_iter().map(Into::into))
}

/// Why a need is not met here, if it is not.
pub fn missing(need: &Need) -> Option<String> {
    match need {
        Need::Nodes => lacks(Capability::Nodes),
        Need::Can(capability) => lacks(*capability),
        Need::Tun => {
            let tun = std::fs::OpenOptions::new().read(true).write(true).open(crate::wire::TUN_DEVICE);
            tun.err().map(|error| format!("{} cannot be opened: {error}", crate::wire::TUN_DEVICE))
        }
        Need::Program(program, package) | Need::Slow(program, package) => {
            squall_testing::missing_program(program, package)
        }
        Need::Named(variable) => match std::env::var_os(variable) {
            Some(path) if std::path::Path::new(&path).is_file() => None,
            Some(path) => Some(format!("{variable} names {path:?}, which is not a file")),
            None => Some(format!("set {variable} to the path of the program")),
        },
        Need::Root => (!nix::unistd::geteuid().is_root()).then(|| "this needs root".to_owned()),
    }
}

fn lacks(capability: Capability) -> Option<String> {
    static PROBES: OnceLock<Vec<Probe>> = OnceLock::new();
    let probes = PROBES.get_or_init(|| {
        // A thread of its own: the caller may be inside a runtime.
        let probed = std::thread::spawn(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.map(|runtime| runtime.block_on(LocalProvider::new().probe())).unwrap_or_default()
        });
        probed.join().unwrap_or_default()
    });
    match probes.iter().find(|probe| probe.capability == capability) {
        Some(probe) if probe.available => None,
        Some(probe) => Some(format!("{capability} not available: {}", probe.finding)),
        None => Some(format!("{capability} was not probed")),
    }
}
