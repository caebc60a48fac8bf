//! Tests of obtaining and unpacking images. Registries are on loopback only.

#![allow(clippy::unwrap_used)]

mod cache;
mod engines;
mod layers;
mod mock_registry;
mod process;
mod registry;
mod sources;
mod write;

use std::process::ExitCode;

fn main() -> ExitCode {
    process::serve_if_asked().unwrap_or_else(|| {
        let all = [cache::all, engines::all, layers::all, mock_registry::all, registry::all, sources::all];
        squall_testing::main(2, all.into_iter().flat_map(|tests| tests()))
    })
}
