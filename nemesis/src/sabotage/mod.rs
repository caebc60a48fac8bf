//! Harms that no system survives. A hunt does them to see whether the test notices, so no campaign can name them.
//!
//! Each is a run's only fault, and lasts for its main phase. Its evidence says whether there was anything to notice.

mod lies;
pub(crate) mod loss;
mod repeat;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::protocol::{Evidence, Fault, Injected, Nemesis, Target};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection};

use crate::held::held;
use crate::inject::{Origin, Planned, perform};
pub use lies::Lies;

/// A harm, as the options of the fault [`Sabotage::NAME`] have it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sabotage {
    /// All nodes restart without what they wrote, twice.
    LoseData,
    /// Replies to the test are changed.
    Falsify(Lies),
    /// Writes that have succeeded are sent again, outside of the history.
    Repeat {
        /// Whether the nodes can have disks that count writes.
        has_disks: bool,
    },
    /// All programs end, and never start again.
    KeepDown,
}

impl Sabotage {
    /// Its name among the faults of a plan.
    pub const NAME: &str = squall_facts::faults::HARM;
}

#[async_trait]
impl Nemesis for Sabotage {
    fn needs(&self) -> BTreeSet<Capability> {
        let has_disks = matches!(self, Sabotage::LoseData | Sabotage::Repeat { has_disks: true });
        [Capability::Nodes].into_iter().chain(has_disks.then_some(Capability::Disk)).collect()
    }

    fn fits(&self, _: &dyn Target) -> Result<(), Error> {
        Ok(())
    }

    async fn run(self: Box<Self>, deployment: Arc<Deployment>, until: u64) -> Result<(), Error> {
        let end = until.saturating_sub(deployment.recorder.clock().now());
        let planned = Planned { id: 0, begin: 0, end, plan: Map::new(), origin: Origin::Faults(0) };
        perform(&*self, &planned, async {}, &deployment).await.map(drop)
    }
}

#[async_trait]
impl Fault for Sabotage {
    fn name(&self) -> &str {
        Sabotage::NAME
    }

    fn plan(&self, _: &mut Rng, _: usize) -> Map<String, Json> {
        Map::new()
    }

    /// A harm takes several steps, so all of it happens between the two records of its injection.
    async fn begin(&self, _: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (harm, deployment) = (*self, &on.deployment);
        let spared = deployment.target.described().map(|it| it.spared()).unwrap_or_default();
        let nodes = (0..deployment.nodes.len()).filter(|node| !spared.contains(node)).collect();
        Ok(held(nodes, "a harm that the test should notice".into(), move |nodes, on| async move {
            match harm {
                Sabotage::LoseData => loss::lose_data(&nodes, &on).await,
                Sabotage::Falsify(lies) => lies::falsify(lies, &on).await,
                Sabotage::Repeat { .. } => Ok(repeat::repeat_writes(&on).await),
                Sabotage::KeepDown => keep_down(&nodes, &on).await,
            }
        }))
    }
}

/// Ends programs instead of holding their nodes down, so that test commands can still run there.
async fn keep_down(nodes: &[usize], on: &Injection) -> Result<Evidence, Error> {
    let (deployment, mut ended) = (&on.deployment, 0);
    for &node in nodes {
        deployment.run_instead(node, Vec::new());
        ended += deployment.nodes[node].kill().await?;
    }
    pass(on.lasts, on).await;
    Ok(evidence(ended as u64, "programs_ended"))
}

/// Waits, unless the run is stopped.
async fn pass(time: Duration, on: &Injection) {
    tokio::time::timeout(time, on.deployment.stop.stopped()).await.ok();
}

fn evidence(count: u64, of: &str) -> Evidence {
    let measured = Map::from_iter([(of.to_owned(), count.into())]);
    Evidence { effective: count > 0, description: format!("{}: {count}", of.replace('_', " ")), measured }
}
