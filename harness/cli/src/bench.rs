//! `squall bench`: prints one JSON object per measurement.

use squall_bench::benchmarks::{self, CLIFFS, Lister, Mode, NAMES, REQUESTS};

use crate::args::{BenchArgs, VersusPeer};
use crate::output::print_json;
use crate::suggest::hint;
use crate::{Exit, Refused, serve};

pub use squall_bench::benchmarks::Row;

/// Runs the named benchmarks, or all of them.
pub fn bench(args: &BenchArgs) -> anyhow::Result<Exit> {
    bench_with(args, false)
}

/// The same with `--vs awdit`, which `args` cannot hold.
pub(crate) fn bench_with(args: &BenchArgs, is_versus_awdit: bool) -> anyhow::Result<Exit> {
    if benchmarks::run_child(&args.names)? {
        return Ok(Exit::Valid);
    }
    let known = || NAMES.into_iter().chain([REQUESTS, CLIFFS]);
    if let Some(unknown) = args.names.iter().find(|n| !known().any(|name| name == *n)) {
        return Err(
            Refused::new(format!("no benchmark is named `{unknown}`; {}", hint(unknown, known()))).into()
        );
    }
    let wanted = match (args.vs, args.soak) {
        (None, None) => None,
        _ if is_versus_awdit => Some(("--vs awdit", "transactions")),
        (Some(VersusPeer::Porcupine), _) => Some(("--vs porcupine", "checkers")),
        (Some(VersusPeer::Etcd), _) => Some(("--vs etcd", "raftkv")),
        (None, Some(_)) => Some(("--soak", "raftkv")),
    };
    if let Some((flag, name)) = wanted.filter(|(_, name)| args.names != [*name]) {
        return Err(Refused::new(format!("{flag} can only be used with `squall bench {name}`")).into());
    }
    let mode = match (args.vs, args.soak) {
        (Some(_), _) => Mode::Versus,
        (None, Some(duration)) => Mode::Soak(duration.into()),
        (None, None) => Mode::Standard,
    };
    let lister: Lister = |store| Box::new(serve::lister(store));
    for name in known() {
        if args.names.is_empty() && NAMES.contains(&name) || args.names.iter().any(|n| n == name) {
            benchmarks::run(name, mode, lister, |row| Ok(print_json(&row)?))?;
        }
    }
    Ok(Exit::Valid)
}
