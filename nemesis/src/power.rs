//! Power loss, with and without torn writes.
//!
//! A power loss kills the node's programs, discards unflushed data, and restarts the programs later. A system
//! that flushes before it acknowledges must survive this, even on all nodes at once. The fault also applies
//! to nodes that are already down or fully flushed; the disk reports how much was lost.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::{Capability, PowerLoss as Loss, Torn};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection, units};

use crate::held::held;
use crate::plan::Draft;
use crate::validate::Validate;
use crate::variations::{hunted, only};
use crate::victims::{EVERY_KIND, Victims, aimed, counted, draw, field, names, resolve};

const SECTORS: [u32; 2] = [512, 4096];
const NOTHING_WRITTEN: &str =
    ": nothing was ever written to the faulty disk; keep the data in the data directory or in a volume";

const SECTOR_SIZES: &str = "a power of two up to 65536, such as 512 or 4096";

fn is_sector(bytes: u32) -> bool {
    bytes.is_power_of_two() && bytes <= 1 << 16
}

/// Refuses an option `sector` that no disk could have.
pub(crate) fn check_sector(sector: Option<u32>, fault: &str) -> Result<(), Error> {
    let wrong = sector.filter(|bytes| !is_sector(*bytes));
    wrong.map_or(Ok(()), |bytes| {
        Err(Error::Config(format!("`sector` of `{fault}` must be {SECTOR_SIZES}, not {bytes}")))
    })
}

/// How one power loss tears writes, with the given size of a sector or a usual one.
pub(crate) fn tear(sector: Option<u32>, rng: &mut Rng) -> Torn {
    Torn { sector_bytes: sector.unwrap_or(SECTORS[rng.index(SECTORS.len())]), seed: rng.next() >> 11 }
}

fn disks() -> BTreeSet<Capability> {
    [Capability::Nodes, Capability::Disk].into()
}

/// Power fails on some nodes: what was not durable is gone.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct PowerLoss {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Age from which unflushed data has been written back; 30 s unless this is less.
    #[serde(with = "units::duration::option")]
    #[schemars(with = "Option<DurationText>")]
    write_back: Option<Duration>,
}

/// Power fails on some nodes: what was not durable is gone, and writes that were under way are there in part.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct TornWrite {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Age from which unflushed data has been written back; 30 s unless this is less.
    #[serde(with = "units::duration::option")]
    #[schemars(with = "Option<DurationText>")]
    write_back: Option<Duration>,
    /// Bytes that the disk writes as one; by default 512 or 4096. With 1, writes are cut at any byte.
    sector: Option<u32>,
}

impl Default for PowerLoss {
    fn default() -> Self {
        PowerLoss { targets: EVERY_KIND.to_vec(), write_back: None }
    }
}

impl Default for TornWrite {
    fn default() -> Self {
        TornWrite { targets: EVERY_KIND.to_vec(), write_back: None, sector: None }
    }
}

impl Validate for PowerLoss {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, "power-loss")
    }
}

impl Validate for TornWrite {
    fn validate(&self) -> Result<(), Error> {
        check_sector(self.sector, "torn-write")?;
        aimed(&self.targets, "torn-write")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.require("sector_bytes", SECTOR_SIZES, |bytes| bytes.fract() == 0.0 && is_sector(bytes as u32))
    }
}

#[async_trait]
impl Fault for PowerLoss {
    fn name(&self) -> &str {
        "power-loss"
    }

    fn seen_by(&self) -> &'static str {
        "the disk that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        disks()
    }

    fn variations(&self) -> FaultVariations {
        hunted(6, 1, &["kill"], &[only(Victims::All)])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &self.targets)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        cut_power(plan, on, None, self.write_back).await
    }
}

#[async_trait]
impl Fault for TornWrite {
    fn name(&self) -> &str {
        "torn-write"
    }

    fn seen_by(&self) -> &'static str {
        "the disk that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        disks()
    }

    fn variations(&self) -> FaultVariations {
        hunted(4, 1, &["kill", "power-loss"], &[only(Victims::All)])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let Torn { sector_bytes, seed } = tear(self.sector, rng);
        drawn.insert("sector_bytes".into(), sector_bytes.into());
        drawn.insert("seed".into(), seed.into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let torn = Torn { sector_bytes: field(plan, "sector_bytes")?, seed: field(plan, "seed")? };
        cut_power(plan, on, Some(torn), self.write_back).await
    }
}

/// Keeps nodes without power until the fault ends.
async fn cut_power(
    plan: &Map<String, Json>,
    on: &Injection,
    torn: Option<Torn>,
    write_back: Option<Duration>,
) -> Result<Box<dyn Injected>, Error> {
    let deployment = &on.deployment;
    let nodes = resolve(plan, deployment)?;
    let mut ended = 0;
    for &node in &nodes {
        ended += deployment.hold_down(on.id, node).await?;
    }
    let (mut bytes, mut names_lost, mut torn_writes, mut without_power) = (0, 0, 0, 0);
    let mut used = false;
    for &node in &nodes {
        let disk = deployment.disk(node)?;
        let before = disk.counters().power_losses;
        let lost = deployment.lose_power(node, Loss { torn }, write_back).await?;
        let after = disk.counters();
        used |=
            after.writes + after.fsyncs + after.discarded_bytes + after.discarded_names + lost.survived > 0;
        without_power += usize::from(after.power_losses > before && deployment.running(node) == 0);
        bytes += lost.bytes;
        names_lost += lost.names;
        torn_writes += lost.torn_writes;
    }
    let mut measured = Map::new();
    measured.insert("programs_ended".into(), ended.into());
    measured.insert("discarded_bytes".into(), bytes.into());
    measured.insert("discarded_names".into(), names_lost.into());
    measured.insert("torn_writes".into(), torn_writes.into());
    let why = if used { "" } else { NOTHING_WRITTEN };
    let description = format!("cut the power of {}{why}", names(deployment, &nodes));
    Ok(held(nodes, description, move |nodes, on| async move {
        for &node in &nodes {
            on.deployment.let_up(on.id, node).await?;
        }
        let bytes = &measured["discarded_bytes"];
        Ok(Evidence {
            effective: without_power > 0 && used,
            description: format!("{} killed, {bytes} unsynced bytes discarded", counted(ended, "program")),
            measured,
        })
    }))
}
