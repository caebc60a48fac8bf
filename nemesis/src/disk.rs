//! Temporary disk faults: lost fsyncs, I/O errors, a full disk, stale reads and delays.
//!
//! This module has the shared logic; each fault is a [`DiskHarm`] in `disk_harms`. A program may legitimately
//! exit under a grave fault, and is restarted when the fault ends. By default, grave faults and file damage
//! together affect at most a minority of nodes over the whole run. If an unbounded fault exceeds that limit,
//! a note is logged.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use schemars::{JsonSchema, Schema};
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value as Json, json};
use squall_cluster::{Capability, DiskCall, DiskCounters, DiskError, DiskFault, PowerLoss};
use squall_engine::described::{Group, roles};
use squall_engine::protocol::{Evidence, Fault, Injected, option_value};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};

use crate::held::held;
use crate::inject::warn;
use crate::plan::Draft;
use crate::validate::Validate;
use crate::victims::{EVERY_KIND, Victims, aimed, draw, field, names, resolve};

/// How long to wait for a restarted node to become ready or exit.
const REREAD_LIMIT: Duration = Duration::from_secs(2);

/// A kind of disk fault.
pub(crate) trait DiskHarm:
    DeserializeOwned + JsonSchema + Default + Debug + Send + Sync + 'static
{
    /// The fault's name.
    const NAME: &'static str;
    /// Whether a program may legitimately exit because of this fault.
    const GRAVE: bool;
    /// Whether the fault ends with a power loss. A dropped fsync loses no data without one.
    const POWER_FAILS: bool = false;
    /// Whether the node is restarted before the fault ends, to force it to read from disk.
    const REREADS: bool = false;

    /// Draws its intensity.
    fn draw(&self, rng: &mut Rng, drawn: &mut Map<String, Json>);

    /// Builds the disk fault from the drawn plan.
    fn fault(drawn: &Map<String, Json>) -> Result<DiskFault, Error>;

    /// The words before the node names in the description, such as `slowed the disk of`.
    const DOES: &'static str;

    /// The number of calls that the fault affected.
    fn harmed(counters: &DiskCounters) -> u64;

    /// How a hunt uses the fault.
    fn variations() -> FaultVariations {
        FaultVariations::default()
    }

    /// Rejects invalid options.
    fn validate(&self) -> Result<(), Error> {
        Ok(())
    }
}

/// A fault that stands on disks. Options beside those of the harm: `targets`, and `bounded` of grave ones.
#[derive(Debug, JsonSchema)]
#[schemars(default, bound = "H: DiskHarm", transform = hide_bounded::<H>)]
pub(crate) struct OnDisk<H> {
    #[schemars(flatten)]
    harm: H,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Affects at most a minority of nodes during the whole run.
    bounded: bool,
}

/// Removes `bounded` from the schema of the faults that do not accept it.
fn hide_bounded<H: DiskHarm>(schema: &mut Schema) {
    if !H::GRAVE
        && let Some(Json::Object(options)) = schema.get_mut("properties")
    {
        options.remove("bounded");
    }
}

fn default_targets(grave: bool) -> Vec<Victims> {
    if grave { vec![Victims::One, Victims::Minority] } else { EVERY_KIND.to_vec() }
}

/// The common options are removed by hand, because serde cannot combine `flatten` with `deny_unknown_fields`.
impl<'de, H: DiskHarm> Deserialize<'de> for OnDisk<H> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut given = Map::deserialize(deserializer)?;
        let targets = given.remove("targets").as_ref().map(option_value).transpose();
        let bounded = if H::GRAVE { given.remove("bounded") } else { None };
        let bounded = bounded.as_ref().map(option_value).transpose();
        Ok(OnDisk {
            targets: targets.map_err(de::Error::custom)?.unwrap_or_else(|| default_targets(H::GRAVE)),
            bounded: bounded.map_err(de::Error::custom)?.unwrap_or(H::GRAVE),
            harm: option_value(&Json::Object(given)).map_err(de::Error::custom)?,
        })
    }
}

impl<H: DiskHarm> Default for OnDisk<H> {
    fn default() -> Self {
        OnDisk { targets: default_targets(H::GRAVE), bounded: H::GRAVE, harm: H::default() }
    }
}

impl<H: DiskHarm> Validate for OnDisk<H> {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, H::NAME)?;
        self.harm.validate()
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.read::<DiskError>("error")?;
        if draft.read::<Vec<DiskCall>>("calls")?.is_some_and(|calls| calls.is_empty()) {
            return Err(draft.must_be("calls", "a list of at least one call, such as `fsync`"));
        }
        if !H::GRAVE && draft.read("bounded")? == Some(true) {
            return Err(draft.must_be("bounded", "false, because this fault has no limit"));
        }
        Ok(())
    }
}

/// The faults that tell a program of an error.
pub(crate) const DISK_ERRORS: [&str; 3] = ["disk-error", "disk-full", "failpoint-error"];

/// The provider capabilities that disk faults need.
pub(crate) fn disks() -> BTreeSet<Capability> {
    [Capability::Nodes, Capability::Disk].into()
}

/// The provider capabilities needed to damage files, which also works on a real disk.
pub(crate) fn damage() -> BTreeSet<Capability> {
    [Capability::Nodes, Capability::Damage].into()
}

/// Resolves the victims. A `bounded` plan is limited to a minority of nodes over the whole run, or errors on a single one; any other
/// plan logs a note if it exceeds that limit.
pub(crate) fn bounded(plan: &Map<String, Json>, on: &Injection, fault: &str) -> Result<Vec<usize>, Error> {
    let deployment = &on.deployment;
    let (wanted, all) = (resolve(plan, deployment)?, deployment.nodes.len());
    let target = &*deployment.target;
    let may = |group: &Group<'_>| deployment.excuses.within_minority_of(&wanted, group.nodes(all));
    let may: Vec<usize> = Group::all(target).iter().flat_map(may).collect();
    // A single node that is told of each error must not acknowledge what it has not stored.
    let must_survive =
        |node: &usize| Group::of(target, *node).nodes(all).len() == 1 && DISK_ERRORS.contains(&fault);
    if field::<bool>(plan, "bounded")? {
        let single = wanted.iter().filter(|node| must_survive(node) && !may.contains(node));
        return Ok(may.iter().chain(single).copied().collect());
    }
    let is_told = wanted.iter().all(must_survive);
    if !is_told
        && (deployment.excuses.exceeds_minority(&wanted, all)
            || !roles(target).is_empty() && may.len() < wanted.len())
    {
        let who = names(deployment, &wanted);
        let text = format!(
            "`{fault}` on {who}: more than a minority of disks is now faulty, so even a correct system may lose data"
        );
        warn(deployment, text);
    }
    Ok(wanted)
}

/// Describes the action and its victims, or says that it was skipped if there are none.
pub(crate) fn done_to(does: &str, nodes: &[usize], deployment: &Deployment) -> String {
    if nodes.is_empty() {
        return "skipped: the limit of faulty nodes (a minority) is reached; `bounded: false` lifts it"
            .into();
    }
    format!("{does} {}", names(deployment, nodes))
}

#[async_trait]
impl<H: DiskHarm> Fault for OnDisk<H> {
    fn name(&self) -> &str {
        H::NAME
    }

    fn seen_by(&self) -> &'static str {
        "the disk that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        disks()
    }

    fn variations(&self) -> FaultVariations {
        H::variations()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("bounded".into(), self.bounded.into());
        self.harm.draw(rng, &mut drawn);
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        // Only grave faults are limited to a minority: a system must tolerate the others on all nodes.
        let nodes = if H::GRAVE { bounded(plan, on, H::NAME)? } else { resolve(plan, deployment)? };
        let fault = H::fault(plan)?;
        let mut before = Vec::new();
        for &node in &nodes {
            before.push(H::harmed(&deployment.disk(node)?.counters()));
            if H::GRAVE {
                deployment.excuses.begin(on.id, node);
            }
            deployment.lay_disk(on.id, node, vec![fault.clone()]).await?;
        }
        let description = done_to(H::DOES, &nodes, deployment);
        Ok(held(nodes, description, move |nodes, on| async move {
            let deployment = &on.deployment;
            let (mut harmed, mut discarded, mut restarted) = (0, 0, 0);
            let mut power_failed = false;
            for (&node, &before) in nodes.iter().zip(&before) {
                let disk = deployment.disk(node)?;
                if H::POWER_FAILS {
                    deployment.hold_down(on.id, node).await?;
                    let losses = disk.counters().power_losses;
                    discarded += deployment.lose_power(node, PowerLoss::default(), None).await?.bytes;
                    power_failed |= disk.counters().power_losses > losses;
                }
                if H::REREADS {
                    deployment.hold_down(on.id, node).await?;
                    deployment.let_up(on.id, node).await?;
                    // Ignore the result: the node has read its data whether it serves or exits.
                    deployment.serves(node, REREAD_LIMIT, &deployment.stop).await;
                }
                let calls = H::harmed(&disk.counters()) - before;
                harmed += calls;
                if calls > 0 && (H::POWER_FAILS || H::REREADS) {
                    // The node's data may now be corrupt, which a protocol that trusts its disk cannot
                    // tolerate.
                    deployment.excuses.spoil(node);
                }
                deployment.lift_disk(on.id, node).await?;
                if H::POWER_FAILS {
                    deployment.let_up(on.id, node).await?;
                }
                if H::GRAVE {
                    deployment.excuses.end(on.id, node);
                    if H::harmed(&disk.counters()) == before {
                        deployment.excuses.note_no_effect(on.id, node);
                    } else {
                        deployment.note_failed_writes(node);
                    }
                    restarted += usize::from(deployment.revive(node).await?);
                }
            }
            let mut measured = Map::new();
            measured.insert("calls_harmed".into(), harmed.into());
            if H::POWER_FAILS {
                measured.insert("discarded_bytes".into(), json!(discarded));
            }
            let mut description = format!("{harmed} disk operations affected");
            if H::GRAVE {
                measured.insert("nodes_that_gave_up".into(), restarted.into());
                if restarted > 0 {
                    description += &format!("; {restarted} nodes exited and were restarted");
                }
            }
            Ok(Evidence { effective: harmed > 0 && (power_failed || !H::POWER_FAILS), description, measured })
        }))
    }
}
