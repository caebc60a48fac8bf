//! The kinds of temporary disk fault. The fault documentation says which ones a correct system must survive;
//! no system that trusts its disk survives lost fsyncs.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use squall_cluster::{DiskCall, DiskCounters, DiskError, DiskFault};
use squall_engine::help::{DurationText, Variants};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, units};

use crate::disk::DiskHarm;
use crate::variations::hunted;
use crate::victims::field;

/// Flushes say that they are done and are not; at the end the power fails, and what they promised is gone.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct LostFsync {
    /// Glob for files in the data directory.
    files: String,
}

/// Writes and flushes take long.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct SlowDisk {
    /// Mean delay of writes and flushes.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    delay: Duration,
    /// Variation of the delay.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    jitter: Duration,
}

/// A share of chosen calls on chosen files fails.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct DiskErrors {
    /// Calls that fail, chosen from: open, create, read, write, truncate, fsync, fsync-folder, rename, remove.
    #[schemars(with = "Vec<Variants<DiskCall>>")]
    calls: Vec<DiskCall>,
    /// Error returned: io, no-space or read-only.
    #[schemars(with = "Variants<DiskError>")]
    error: DiskError,
    /// Share of these calls that fail.
    share: f64,
    /// Glob for files in the data directory.
    files: String,
}

/// There is no room.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct DiskFull {}

/// Blocks that are overwritten meanwhile read as they were before.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct StaleRead {
    /// Share of overwritten blocks that return their old content.
    share: f64,
    /// Glob for files in the data directory.
    files: String,
}

const ALL_FILES: &str = "**";

impl Default for LostFsync {
    fn default() -> Self {
        LostFsync { files: ALL_FILES.into() }
    }
}

impl Default for SlowDisk {
    fn default() -> Self {
        SlowDisk { delay: Duration::from_millis(50), jitter: Duration::from_millis(20) }
    }
}

impl Default for DiskErrors {
    /// Imitates failing media: reads, writes and flushes fail occasionally.
    fn default() -> Self {
        let calls = vec![DiskCall::Read, DiskCall::Write, DiskCall::Fsync];
        DiskErrors { calls, files: ALL_FILES.into(), error: DiskError::Io, share: 0.05 }
    }
}

impl Default for StaleRead {
    fn default() -> Self {
        StaleRead { files: ALL_FILES.into(), share: 0.5 }
    }
}

impl DiskHarm for LostFsync {
    const NAME: &'static str = "lost-fsync";
    const GRAVE: bool = true;
    const POWER_FAILS: bool = true;
    const DOES: &'static str = "ignored every fsync on";

    fn draw(&self, _rng: &mut Rng, drawn: &mut Map<String, Json>) {
        drawn.insert("files".into(), self.files.clone().into());
    }

    fn fault(drawn: &Map<String, Json>) -> Result<DiskFault, Error> {
        Ok(DiskFault::LostFsync { files: field(drawn, "files")? })
    }

    fn harmed(counters: &DiskCounters) -> u64 {
        counters.lost_fsyncs
    }
}

impl DiskHarm for SlowDisk {
    const NAME: &'static str = "slow-disk";
    const GRAVE: bool = false;
    const DOES: &'static str = "slowed the disk of";

    fn variations() -> FaultVariations {
        hunted(2, 1, &[], &[json!({ "delay": "500ms", "targets": ["leader", "one"] })])
    }

    fn draw(&self, _rng: &mut Rng, drawn: &mut Map<String, Json>) {
        drawn.insert("delay_seconds".into(), self.delay.as_secs_f64().into());
        drawn.insert("jitter_seconds".into(), self.jitter.as_secs_f64().into());
    }

    fn fault(drawn: &Map<String, Json>) -> Result<DiskFault, Error> {
        let seconds = |name| {
            Duration::try_from_secs_f64(field(drawn, name)?)
                .map_err(|e| Error::Config(format!("`{name}`: {e}")))
        };
        Ok(DiskFault::Slow {
            calls: vec![DiskCall::Write, DiskCall::Fsync],
            files: ALL_FILES.into(),
            delay: seconds("delay_seconds")?,
            jitter: seconds("jitter_seconds")?,
        })
    }

    fn harmed(counters: &DiskCounters) -> u64 {
        counters.delayed
    }
}

impl DiskHarm for DiskErrors {
    const NAME: &'static str = "disk-error";
    const GRAVE: bool = true;
    const DOES: &'static str = "injected disk errors on";

    fn variations() -> FaultVariations {
        hunted(1, 3, &["kill"], &[])
    }

    fn draw(&self, _rng: &mut Rng, drawn: &mut Map<String, Json>) {
        drawn.insert("calls".into(), serde_json::to_value(&self.calls).expect("plain enums"));
        drawn.insert("files".into(), self.files.clone().into());
        drawn.insert("error".into(), serde_json::to_value(self.error).expect("a plain enum"));
        drawn.insert("share".into(), self.share.into());
    }

    fn fault(drawn: &Map<String, Json>) -> Result<DiskFault, Error> {
        Ok(DiskFault::Refuse {
            calls: field(drawn, "calls")?,
            files: field(drawn, "files")?,
            error: field(drawn, "error")?,
            share: field(drawn, "share")?,
        })
    }

    fn harmed(counters: &DiskCounters) -> u64 {
        counters.io_errors + counters.no_space_errors + counters.read_only_errors
    }

    fn validate(&self) -> Result<(), Error> {
        if self.calls.is_empty() {
            return Err(Error::Config(
                "`calls` of `disk-error` is empty; list at least one, such as `fsync`".into(),
            ));
        }
        a_share(Self::NAME, self.share)
    }
}

impl DiskHarm for DiskFull {
    const NAME: &'static str = "disk-full";
    const GRAVE: bool = true;
    const DOES: &'static str = "filled the disk of";

    fn variations() -> FaultVariations {
        hunted(1, 3, &["kill"], &[])
    }

    fn draw(&self, _rng: &mut Rng, _drawn: &mut Map<String, Json>) {}

    fn fault(_drawn: &Map<String, Json>) -> Result<DiskFault, Error> {
        Ok(DiskFault::Full)
    }

    fn harmed(counters: &DiskCounters) -> u64 {
        counters.no_space_errors
    }
}

impl DiskHarm for StaleRead {
    const NAME: &'static str = "stale-read";
    const GRAVE: bool = true;
    const REREADS: bool = true;
    const DOES: &'static str = "injected stale disk reads on";

    fn draw(&self, _rng: &mut Rng, drawn: &mut Map<String, Json>) {
        drawn.insert("files".into(), self.files.clone().into());
        drawn.insert("share".into(), self.share.into());
    }

    fn fault(drawn: &Map<String, Json>) -> Result<DiskFault, Error> {
        Ok(DiskFault::StaleReads { files: field(drawn, "files")?, share: field(drawn, "share")? })
    }

    fn harmed(counters: &DiskCounters) -> u64 {
        counters.stale_blocks
    }

    fn validate(&self) -> Result<(), Error> {
        a_share(Self::NAME, self.share)
    }
}

fn a_share(fault: &str, share: f64) -> Result<(), Error> {
    if share > 0.0 && share <= 1.0 {
        return Ok(());
    }
    Err(Error::Config(format!("`share` of `{fault}` must be above 0 and at most 1, not {share}")))
}
