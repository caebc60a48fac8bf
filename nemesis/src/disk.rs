//! Harm that stands on disks for a while: flushes that lie, calls that fail, no room, stale blocks, slowness.
//!
//! What all have in common is here; what each does is a [`DiskHarm`], in `disk_harms`. A grave harm is one over
//! which a program may give up: a node that stops is excused, and started again when the harm ends. Grave harm
//! is bounded, unless a campaign says otherwise: over the whole run never more than a minority of nodes has a
//! disk that is harmed gravely or was spoilt. Where it is not bounded and exceeds that, the log says so.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use schemars::{JsonSchema, Schema};
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value as Json, json};
use squall_cluster::{Capability, DiskCounters, DiskFault, PowerLoss};
use squall_engine::protocol::{Evidence, Fault, Injected, option_value};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection};
use squall_history::{Entry, Note};

use crate::held::held;
use crate::restarts::serves;
use crate::validate::Validate;
use crate::victims::{EVERY_KIND, Victims, aimed, draw, field, names, resolve};

/// How long a node that reads its data again may take to serve or to give up.
const REREAD_LIMIT: Duration = Duration::from_secs(2);

/// One way in which a disk is bad.
pub(crate) trait DiskHarm:
    DeserializeOwned + JsonSchema + Default + Debug + Send + Sync + 'static
{
    /// The fault's name.
    const NAME: &'static str;
    /// Whether a program may give up over it.
    const GRAVE: bool;
    /// Whether the power fails at the end: what is only lied about is not lost before.
    const POWER_FAILS: bool = false;
    /// Whether the node is restarted before the end, so that it has to read what it holds in memory.
    const REREADS: bool = false;

    /// Draws its intensity.
    fn draw(&self, rng: &mut Rng, drawn: &mut Map<String, Json>);

    /// The harm that was drawn.
    fn fault(drawn: &Map<String, Json>) -> Result<DiskFault, Error>;

    /// What it is, in a few words, before whose disk: `slowed the disk of`.
    const DOES: &'static str;

    /// Calls that it harmed.
    fn harmed(counters: &DiskCounters) -> u64;

    /// An error for options that make no sense.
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
}

/// What the provider must offer.
pub(crate) fn disks() -> BTreeSet<Capability> {
    [Capability::Nodes, Capability::Disk].into()
}

/// What the provider must offer for damage to files, which a real disk can take, too.
pub(crate) fn damage() -> BTreeSet<Capability> {
    [Capability::Nodes, Capability::Damage].into()
}

/// The nodes of a plan, no more than a minority over the whole run if the plan is `bounded`. Says in the log
/// where that is exceeded.
pub(crate) fn bounded(plan: &Map<String, Json>, on: &Injection, fault: &str) -> Result<Vec<usize>, Error> {
    let deployment = &on.deployment;
    let (wanted, all) = (resolve(plan, deployment)?, deployment.nodes.len());
    if field::<bool>(plan, "bounded")? {
        return Ok(deployment.excuses.within_minority(&wanted, all));
    }
    if deployment.excuses.exceeds_minority(&wanted, all) {
        let who = names(deployment, &wanted);
        let text = format!(
            "`{fault}` on {who}: more than a minority of disks is now faulty, so even a correct system may lose data"
        );
        deployment.recorder.note(|time| {
            let kind = "warning".to_owned();
            Entry::Note(Box::new(Note { time, kind, node: None, text, data: Default::default() }))
        });
    }
    Ok(wanted)
}

/// What was done to whom, or that there was nobody left to do it to.
pub(crate) fn done_to(does: &str, nodes: &[usize], deployment: &Deployment) -> String {
    if nodes.is_empty() {
        return "skipped: the limit of faulty nodes (a minority) is reached".into();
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

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("bounded".into(), self.bounded.into());
        self.harm.draw(rng, &mut drawn);
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        // What every system must bear on any number of disks is no matter of minorities.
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
            for (&node, &before) in nodes.iter().zip(&before) {
                let disk = deployment.disk(node)?;
                if H::POWER_FAILS {
                    deployment.hold_down(on.id, node).await?;
                    discarded += disk.power_loss(PowerLoss::default()).await?.bytes;
                }
                if H::REREADS {
                    deployment.hold_down(on.id, node).await?;
                    deployment.let_up(on.id, node).await?;
                    // Whether it serves then or gives up is its own affair: either way it has read.
                    serves(deployment, node, REREAD_LIMIT, &deployment.stop).await;
                }
                let calls = H::harmed(&disk.counters()) - before;
                harmed += calls;
                if calls > 0 && (H::POWER_FAILS || H::REREADS) {
                    // What it holds is not what it was promised: no protocol that trusts its disk can do with that.
                    deployment.excuses.spoil(node);
                }
                deployment.lift_disk(on.id, node).await?;
                if H::POWER_FAILS {
                    deployment.let_up(on.id, node).await?;
                }
                if H::GRAVE {
                    deployment.excuses.end(on.id, node);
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
            Ok(Evidence { effective: harmed > 0, description, measured })
        }))
    }
}
