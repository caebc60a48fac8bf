//! Requirements of tests. Each returns the reason why it is not met, or `None`.

use squall_cluster::Capability;
use squall_local::testing::{Need, missing};
use squall_testing::{Test, find_program, missing_program};

/// A test that starts clusters with the provider `local`.
pub fn clusters(name: &str, run: fn()) -> Test {
    Test::new(name, run).needs(can(Capability::Nodes)).needs(can(Capability::Links))
}

pub fn asynchronous<F: Future<Output = ()> + 'static>(name: &str, run: fn() -> F) -> Test {
    squall_local::testing::Test::asynchronous(name, run).into()
}

/// A test that injects faults into a cluster itself, without the binary.
pub fn measured<F: Future<Output = ()> + 'static>(name: &str, run: fn() -> F) -> Test {
    asynchronous(name, run).needs(can(Capability::Nodes)).needs(can(Capability::Links))
}

pub fn can(capability: Capability) -> impl Fn() -> Option<String> {
    move || missing(&Need::Can(capability))
}

pub fn root() -> Option<String> {
    missing(&Need::Root)
}

pub fn etcd() -> Option<String> {
    missing_program("etcd", "etcd-server")
}

pub fn python() -> Option<String> {
    missing_program("python3", "python3")
}

/// A program whose path is in an environment variable.
pub fn named(variable: &'static str) -> impl Fn() -> Option<String> {
    move || missing(&Need::Named(variable))
}

/// A file that `.ci/systems` installs for an example.
pub fn installed(file: &'static str, example: &'static str) -> impl Fn() -> Option<String> {
    move || find_program(file).is_none().then(|| format!("{file} is missing (bash .ci/systems {example})"))
}
