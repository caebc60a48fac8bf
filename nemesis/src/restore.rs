//! Disaster recovery: a snapshot of one node is saved when the fault begins. When it ends, every node is
//! killed and restored from that snapshot.
//!
//! Writes acknowledged in between are lost by design, so a sound run must not check them. The fault tests
//! that all nodes come back with the same state, and that this state includes the saved data.

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_engine::membership::Standing;
use squall_engine::protocol::{self, Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::{Error, Injection};

use crate::errand;
use crate::held::held;
use crate::restarts::counts;
use crate::validate::{Reach, Validate};
use crate::victims::{Victims, aimed_at_one, draw, resolve_one};

/// The fault `restore`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Restore {
    /// Node that provides the snapshot: one, leader.
    targets: Vec<Victims>,
}

/// Timeout for saving a snapshot, and for restoring a node from it.
const LIMIT: Duration = Duration::from_secs(30);
/// How long the new cluster may take until each node serves.
const READY_LIMIT: Duration = Duration::from_secs(20);

impl Default for Restore {
    fn default() -> Self {
        Restore { targets: vec![Victims::One, Victims::Leader] }
    }
}

impl Validate for Restore {
    fn validate(&self) -> Result<(), Error> {
        aimed_at_one(&self.targets, "restore", "takes the snapshot of one node")
    }

    fn reach(&self) -> Reach {
        Reach::OneVictim
    }
}

#[async_trait]
impl Fault for Restore {
    fn name(&self) -> &str {
        "restore"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel and the target"
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        offered(target)?.possible()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &self.targets)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let from = resolve_one(plan, deployment)?;
        let restore = offered(&*deployment.target)?;
        let saving = restore.save(from, deployment.via());
        let saved = match tokio::time::timeout(LIMIT, saving).await {
            Ok(saved) => saved.map_err(|e| e.to_string()),
            Err(_) => Err(format!("no snapshot within {} s", LIMIT.as_secs())),
        };
        let who = deployment.name(from);
        let description = match &saved {
            Ok(bytes) => format!("saved a snapshot of {who}, {} bytes", bytes.len()),
            // Not an error: another fault may have killed or isolated the node.
            Err(why) => format!("could not save a snapshot of {who}: {why}"),
        };
        Ok(held((0..deployment.nodes.len()).collect(), description, move |nodes, on| async move {
            let deployment = &on.deployment;
            let nobody = |why: &str| Evidence {
                effective: false,
                description: format!("nothing restored: {why}"),
                ..Evidence::default()
            };
            let Ok(saved) = saved else { return Ok(nobody("nothing was saved")) };
            if nodes.iter().any(|&node| deployment.roll.standing(node) != Standing::Member) {
                return Ok(nobody("not every node is a member"));
            }
            let restore = offered(&*deployment.target)?;
            let mut killed = 0;
            for &node in &nodes {
                let ran = deployment.hold_down(on.id, node).await?;
                killed += ran.saturating_sub(deployment.running(node));
            }
            for &node in &nodes {
                let program = restore.restoring(node, &saved, &deployment.layout)?;
                errand::run(deployment, node, &program, LIMIT, "could not be restored from the snapshot")
                    .await?;
            }
            let mut served = 0;
            for &node in &nodes {
                deployment.let_up(on.id, node).await?;
            }
            for &node in &nodes {
                served += usize::from(deployment.serves(node, READY_LIMIT, &deployment.stop).await);
            }
            let all = nodes.len();
            Ok(Evidence {
                effective: killed > 0 && served > 0,
                description: format!(
                    "{all} nodes were restored from the snapshot, of which {served} became ready"
                ),
                measured: counts([
                    ("programs_ended", killed),
                    ("bytes_of_snapshot", saved.len()),
                    ("nodes_set_back", all),
                    ("served_again", served),
                ]),
            })
        }))
    }
}

fn offered(target: &dyn Target) -> Result<&dyn protocol::Restore, Error> {
    let none = || Error::Config(format!("`restore`: `{}` cannot be restored from a snapshot", target.name()));
    target.restore().ok_or_else(none)
}
