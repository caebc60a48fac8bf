//! Process faults: kill, pause and full-cluster restart.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::Error as ClusterError;
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};

use crate::aim::aimed_or_all;
use crate::held::held;
use crate::validate::{Reach, Validate};
use crate::variations::{hunted, only};
use crate::victims::{EVERY_KIND, Victims, aimed, counted, draw, names, resolve};

/// Kills (SIGKILL) the programs of some nodes; they are started again when the fault ends.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(transparent)]
pub(crate) struct Kill(Aim);

/// Stops (SIGSTOP) the programs of some nodes; they go on when the fault ends.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(transparent)]
pub(crate) struct Pause(Aim);

/// Kills every node at once; all are started again when the fault ends.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RestartAll {}

/// Whom a fault may be aimed at.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Aim {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for Aim {
    fn default() -> Self {
        Aim { targets: EVERY_KIND.to_vec() }
    }
}

impl Aim {
    fn validate(&self, fault: &str) -> Result<(), Error> {
        aimed(&self.targets, fault)
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &self.targets)
    }
}

impl Validate for Kill {
    fn validate(&self) -> Result<(), Error> {
        self.0.validate("kill")
    }
}

impl Validate for Pause {
    fn validate(&self) -> Result<(), Error> {
        self.0.validate("pause")
    }
}

impl Validate for RestartAll {
    fn reach(&self) -> Reach {
        Reach::Cluster
    }
}

#[async_trait]
impl Fault for Kill {
    fn name(&self) -> &str {
        "kill"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn variations(&self) -> FaultVariations {
        hunted(16, 1, &[], &[only(Victims::One), only(Victims::Leader)])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        self.0.plan(rng, nodes)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        kill_all(resolve(plan, &on.deployment)?, on).await
    }
}

#[async_trait]
impl Fault for RestartAll {
    fn name(&self) -> &str {
        "restart-all"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn variations(&self) -> FaultVariations {
        hunted(2, 2, &["kill"], &[])
    }

    fn plan(&self, _rng: &mut Rng, _nodes: usize) -> Map<String, Json> {
        Map::new()
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        kill_all(aimed_or_all(plan, &on.deployment)?, on).await
    }
}

/// Ends every program of these nodes until the fault ends.
async fn kill_all(nodes: Vec<usize>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
    let deployment = &on.deployment;
    // Kill concurrently, so that no node has time to hand over to another.
    let mut kills = tokio::task::JoinSet::new();
    for &node in &nodes {
        let (id, deployment) = (on.id, deployment.clone());
        kills.spawn(async move { deployment.hold_down(id, node).await });
    }
    let mut ended = 0;
    while let Some(killed) = kills.join_next().await {
        ended += killed.map_err(|e| Error::Broken(format!("the task that kills a node failed: {e}")))??;
    }
    // Check that no program of these nodes is still running.
    let gone = nodes.iter().all(|&node| deployment.running(node) == 0);
    let description = format!("killed {}", names(deployment, &nodes));
    Ok(held(nodes, description, move |nodes, on| async move {
        let mut restarted = 0;
        for &node in &nodes {
            restarted += usize::from(on.deployment.let_up(on.id, node).await?);
        }
        let mut measured = Map::new();
        measured.insert("programs_ended".into(), ended.into());
        measured.insert("gone".into(), gone.into());
        measured.insert("nodes_restarted".into(), restarted.into());
        Ok(Evidence {
            effective: ended > 0 && gone,
            description: format!(
                "{} killed with SIGKILL, {} restarted",
                counted(ended, "program"),
                counted(restarted, "node")
            ),
            measured,
        })
    }))
}

/// Ends one program of these nodes until the fault ends. Without a `grace` period it is killed at once.
pub(crate) fn end_program(
    nodes: Vec<usize>,
    program: &str,
    grace: std::time::Duration,
    on: &Injection,
) -> Result<Box<dyn Injected>, Error> {
    let how = if grace.is_zero() { "killed" } else { "stopped" };
    let description = format!("{how} `{program}` on {}", names(&on.deployment, &nodes));
    let (on, program) = (on.clone(), program.to_owned());
    Ok(crate::background::Background::start(nodes.clone(), description, move |stop| async move {
        let mut ended = 0;
        for &node in &nodes {
            ended +=
                usize::from(on.deployment.hold_program_down(on.id, node, &program, grace).await?.is_some());
        }
        stop.stopped().await;
        for &node in &nodes {
            on.deployment.let_program_up(on.id, node).await?;
        }
        Ok(Evidence {
            effective: ended > 0,
            description: format!("{ended} programs {how} and restarted"),
            measured: Map::from_iter([("programs_ended".to_owned(), ended.into())]),
        })
    }))
}

/// Pauses nodes, and returns how many are seen to be stopped.
pub(crate) async fn pause_all(on: &Injection, nodes: &[usize]) -> Result<usize, Error> {
    for &node in nodes {
        match on.deployment.pause(on.id, node).await {
            // On a busy machine a process can be slow to stop.
            Ok(()) | Err(Error::Cluster(ClusterError::Timeout(_))) => {}
            Err(e) => return Err(e),
        }
    }
    stopped(&on.deployment, nodes).await
}

#[async_trait]
impl Fault for Pause {
    fn name(&self) -> &str {
        "pause"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn variations(&self) -> FaultVariations {
        hunted(12, 2, &[], &[only(Victims::Leader), only(Victims::Leader)])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        self.0.plan(rng, nodes)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let nodes = resolve(plan, deployment)?;
        // The state is checked again when the fault ends, for processes that were slow to stop.
        let before = pause_all(on, &nodes).await?;
        let description = format!("paused {}", names(deployment, &nodes));
        Ok(held(nodes, description, move |nodes, on| async move {
            let stopped = before.max(stopped(&on.deployment, &nodes).await?);
            for &node in &nodes {
                on.deployment.resume(on.id, node).await?;
            }
            let mut measured = Map::new();
            measured.insert("nodes_stopped".into(), stopped.into());
            Ok(Evidence {
                effective: stopped > 0,
                description: format!("{} paused and resumed", counted(stopped, "node")),
                measured,
            })
        }))
    }
}

/// Counts the nodes that the kernel reports as stopped, excluding nodes that are down.
async fn stopped(deployment: &Deployment, nodes: &[usize]) -> Result<usize, Error> {
    let mut stopped = 0;
    for &node in nodes {
        stopped += usize::from(deployment.running(node) > 0 && deployment.nodes[node].is_paused().await?);
    }
    Ok(stopped)
}
