//! Performance benchmarks. Each measurement is one [`Row`].

mod awdit;
mod checkers;
mod client;
mod cliffs;
mod engine;
mod faults;
mod images;
mod maelstrom;
mod porcupine;
mod raftkv;
mod reports;
mod requests;
mod row;
mod simulated;
mod transactions;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use squall_campaign::Refused;
use squall_campaign::run::runtime;
use squall_engine::Error;

use row::OPERATIONS_MAX;

pub use row::Row;

/// All benchmarks, in the order in which they run.
pub const NAMES: [&str; 10] = [
    "engine",
    "client",
    "faults",
    "checkers",
    "transactions",
    "raftkv",
    "reports",
    "maelstrom",
    "simulated",
    "images",
];

/// A benchmark that takes about an hour, and runs only if it is named.
#[doc(hidden)]
pub const CLIFFS: &str = "cliffs";

/// A benchmark that needs Redis, and runs only if it is named.
#[doc(hidden)]
pub const REQUESTS: &str = "requests";

/// Receives each measured row.
pub type Emit = fn(Row) -> anyhow::Result<()>;

/// Opens a store as the web server does, and returns a function that renders its list of runs.
pub type Lister = fn(PathBuf) -> Box<dyn Fn() -> String>;

/// The variant of a benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mode {
    /// Measures squall alone.
    Standard,
    /// Compares `raftkv` with etcd, `checkers` with Porcupine, or `transactions` with AWDIT.
    Versus,
    /// Measures the memory of `raftkv` for this long.
    Soak(Duration),
}

/// Some benchmarks start this executable again as their client or node. If `names` selects such a child program, runs it
/// and returns true.
pub fn run_child(names: &[String]) -> anyhow::Result<bool> {
    if names == [client::ECHO] {
        client::echo().context("answering")?;
        return Ok(true);
    }
    if names == [images::UNPACK] {
        images::unpack(Path::new(""))?;
        return Ok(true);
    }
    if let [name, count] = names
        && name == simulated::CALLS
    {
        simulated::calls(count);
        return Ok(true);
    }
    if let [node] = names
        && maelstrom::NODES.contains(&node.as_str())
    {
        // Stopping a node closes its pipes, so an I/O error is the normal end.
        let _ = maelstrom::play(node);
        return Ok(true);
    }
    Ok(false)
}

/// Runs the benchmark `name`, which is one of [`NAMES`].
pub fn run(name: &str, mode: Mode, lister: Lister, emit: Emit) -> anyhow::Result<()> {
    let rows = match (name, mode) {
        ("engine", Mode::Standard) => runtime()?.block_on(engine::rows())?,
        ("client", Mode::Standard) => runtime()?.block_on(client::rows())?,
        ("reports", Mode::Standard) => reports::rows(lister)?,
        ("images", Mode::Standard) => images::rows()?,
        ("maelstrom", Mode::Standard) => maelstrom::rows()?,
        ("simulated", Mode::Standard) => runtime()?.block_on(simulated::rows())?,
        ("raftkv", Mode::Soak(duration)) => runtime()?.block_on(raftkv::soak(duration))?,
        // The rest take long, so they emit each row as soon as it is measured.
        ("raftkv", Mode::Standard) => return runtime()?.block_on(raftkv::rows(emit)),
        ("raftkv", Mode::Versus) => return runtime()?.block_on(raftkv::versus(emit)),
        ("faults", Mode::Standard) => {
            let emit = |row| emit(row).map_err(|e| Error::Broken(format!("cannot report a result: {e}")));
            return Ok(runtime()?.block_on(faults::rows(emit))?);
        }
        ("transactions", Mode::Standard) => return transactions::rows(OPERATIONS_MAX as u64, emit),
        ("transactions", Mode::Versus) => return awdit::rows(emit),
        (REQUESTS, Mode::Standard) => return runtime()?.block_on(requests::rows(emit)),
        (CLIFFS, Mode::Standard) => return cliffs::rows(emit),
        ("checkers", Mode::Standard | Mode::Versus) => return checkers::rows(mode == Mode::Versus, emit),
        _ => return Err(Refused(format!("there is no benchmark `{name}` with the mode {mode:?}")).into()),
    };
    rows.into_iter().try_for_each(emit)
}
