//! CPU and memory limits on nodes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use squall_cluster::Capability;
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection, Stop};

use crate::background::{Background, sleep};
use crate::held::held;
use crate::plan::Draft;
use crate::size::Size;
use crate::validate::Validate;
use crate::variations::restarting;
use crate::victims::{EVERY_KIND, Victims, aimed, draw, field, names, resolve};

/// Programs run for a share of the time only.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Cpu {
    /// Share of the time in which the programs run, from 0.01 to below 1.
    share: f64,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

/// Programs get little more memory than they have.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Memory {
    /// Memory for each process beyond what it uses already.
    room: Size,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for Cpu {
    fn default() -> Self {
        Cpu { targets: EVERY_KIND.to_vec(), share: 0.2 }
    }
}

impl Default for Memory {
    fn default() -> Self {
        Memory { targets: vec![Victims::One, Victims::Minority], room: Size(1 << 20) }
    }
}

impl Validate for Cpu {
    fn validate(&self) -> Result<(), Error> {
        if !(self.share >= 0.01 && self.share < 1.0) {
            return Err(Error::Config(format!(
                "`share` of `cpu` must be at least 0.01 and below 1, not {}",
                self.share
            )));
        }
        aimed(&self.targets, "cpu")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.require("share", "at least 0.01 and below 1", |share| (0.01..1.0).contains(&share))
    }
}

impl Validate for Memory {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, "memory")
    }
}

#[async_trait]
impl Fault for Cpu {
    fn name(&self) -> &str {
        "cpu"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Nodes, Capability::CpuLimit].into()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("share".into(), self.share.into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let nodes = resolve(plan, deployment)?;
        let share: f64 = field(plan, "share")?;
        let mut before = Vec::new();
        for &node in &nodes {
            deployment.limit_cpu(on.id, node, Some(share)).await?;
            before.push(deployment.limits(node)?.usage().await?);
        }
        let since = Instant::now();
        let description = format!("limited {} to {} % of a CPU", names(deployment, &nodes), share * 100.0);
        let on = on.clone();
        Ok(Background::start(nodes.clone(), description, move |stop| async move {
            let deployment = &on.deployment;
            let throttled = seen_stopped(deployment, &nodes, &stop).await?;
            stop.stopped().await;
            let mut measured = Map::new();
            let seconds = since.elapsed().as_secs_f64();
            for (&node, before) in nodes.iter().zip(&before) {
                let used = deployment.limits(node)?.usage().await?.cpu_seconds - before.cpu_seconds;
                // A restart resets the CPU counter, so the difference may be negative.
                let share = (used / seconds).max(0.0);
                measured.insert(
                    deployment.name(node),
                    json!({ "cpu_share": share, "seen": throttled.contains(&node) }),
                );
                deployment.limit_cpu(on.id, node, None).await?;
            }
            let description = format!("{} nodes were throttled for {seconds:.1} s", throttled.len());
            Ok(Evidence { effective: !throttled.is_empty(), description, measured })
        }))
    }
}

/// The nodes that the kernel shows as stopped at some time while no other fault pauses them. Samples until it has seen
/// all of them or `stop` is signalled. Low CPU usage alone proves nothing, because an idle node has it too.
async fn seen_stopped(
    deployment: &Deployment,
    nodes: &[usize],
    stop: &Stop,
) -> Result<BTreeSet<usize>, Error> {
    /// Not a divisor of the throttle's period, so that the samples fall into all its phases.
    const SAMPLE_EVERY: Duration = Duration::from_millis(3);
    let mut seen = BTreeSet::new();
    while seen.len() < nodes.len() && sleep(stop, SAMPLE_EVERY).await {
        for &node in nodes {
            let unseen = !seen.contains(&node) && deployment.is_free(node);
            if unseen && deployment.nodes[node].is_paused().await? && deployment.is_free(node) {
                seen.insert(node);
            }
        }
    }
    Ok(seen)
}

#[async_trait]
impl Fault for Memory {
    fn name(&self) -> &str {
        "memory"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Nodes, Capability::MemoryLimit].into()
    }

    fn variations(&self) -> FaultVariations {
        restarting()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("room_bytes".into(), self.room.0.into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let nodes = resolve(plan, deployment)?;
        let room: u64 = field(plan, "room_bytes")?;
        let mut limited = 0;
        for &node in &nodes {
            deployment.excuses.begin(on.id, node);
            let limits = deployment.limits(node)?;
            let bytes = limits.usage().await?.memory_bytes.saturating_add(room);
            deployment.limit_memory(on.id, node, Some(bytes)).await?;
            let stands = limits.usage().await?.memory_limit_bytes == Some(bytes);
            limited += usize::from(stands && deployment.running(node) > 0);
        }
        let (who, mebibytes) = (names(deployment, &nodes), room as f64 / f64::from(1 << 20));
        let description = format!("limited {who} to {mebibytes:.1} MiB of additional memory");
        Ok(held(nodes, description, move |nodes, on| async move {
            let deployment = &on.deployment;
            let mut restarted = 0;
            for &node in &nodes {
                deployment.limit_memory(on.id, node, None).await?;
                deployment.excuses.end(on.id, node);
                restarted += usize::from(deployment.revive(node).await?);
            }
            let mut measured = Map::new();
            measured.insert("nodes_limited".into(), limited.into());
            measured.insert("nodes_that_gave_up".into(), restarted.into());
            Ok(Evidence {
                effective: limited > 0,
                description: format!(
                    "the kernel showed the limit on {limited} nodes; {restarted} exited and were restarted"
                ),
                measured,
            })
        }))
    }
}
