//! The result of a hunt.

use std::path::PathBuf;

use serde::Serialize;
use squall_campaign::Exit;
use squall_history::SCHEMA_VERSION;
use squall_reports::RunResult;

use super::search::{Found, Search, Tally};

/// The result of a hunt.
#[derive(Debug, Serialize)]
pub struct HuntSummary {
    schema_version: u32,
    /// The hunt's folder.
    pub store: String,
    /// The number of seeds tried.
    pub seeds: u64,
    /// The seeds by outcome.
    #[serde(flatten)]
    pub tally: Tally,
    /// The outcome of the whole hunt.
    #[serde(skip)]
    pub exit: Exit,
    /// Elapsed time, including shrinking.
    pub seconds: f64,
    /// The run that failed, as `run` has it; null if none did.
    pub run: Option<RunResult>,
    /// Whether it was the same run twice.
    same: Option<bool>,
    /// The smallest campaign that still fails.
    smallest: Option<String>,
}

pub(super) fn summarize(
    search: &Search<'_>,
    found: Option<Found>,
    smallest: Option<PathBuf>,
    exit: Exit,
) -> HuntSummary {
    let tally = search.tally;
    let (run, same) = found.map(|f| (f.run, f.same)).unzip();
    HuntSummary {
        schema_version: SCHEMA_VERSION,
        store: search.record.dir.to_string_lossy().into_owned(),
        seeds: tally.seeds(),
        tally,
        exit,
        seconds: search.begun.elapsed().as_secs_f64(),
        run,
        same,
        smallest: smallest.map(|file| file.to_string_lossy().into_owned()),
    }
}
