//! A custom binary with every command of squall. It adds a gRPC target and its client, a workload with a new
//! operation, a model for that workload, a fault, and a check of every run.
//!
//! The target is a toy, a store with a single server on the first node, which is this same binary.

mod check;
mod client;
mod fault;
mod model;
mod server;
mod target;
mod wire;
mod workload;

use std::process::ExitCode;
use std::sync::Arc;

use squall::Registry;
use squall::engine::protocol::{FaultKind, TargetKind, WorkloadKind};

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if let [command, address, how] = &args[..]
        && command == "toy-server"
    {
        return server::serve(address, how == "forgetful");
    }
    let toy = TargetKind {
        name: "toy",
        summary: "a store with one server, on the first node",
        needs: "nothing",
        build: Box::new(target::Toy::build),
    };
    let raises = WorkloadKind {
        name: "raises",
        summary: "numbers that only grow",
        needs: "",
        build: Box::new(|_options| Ok(Arc::new(workload::Raises))),
    };
    let flood = FaultKind {
        name: "flood",
        summary: "holds idle connections to the toy",
        needs: "the target `toy`",
        build: Box::new(|options| Ok(Arc::new(fault::Flood::new(options)?))),
    };
    let check = Arc::new(check::NoNegative);
    squall::main(Registry::default().target(toy).workload(raises).fault(flood).check(check))
}
