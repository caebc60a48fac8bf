//! A node runs out of memory or of descriptors. Its programs may exit then, and are started again.

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::ProgramState;
use squall_cluster::processes::Processes;
use squall_engine::losses::MayLose;
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection, Stop};

use crate::background::{Background, sleep};
use crate::held::{held, told};
use crate::restarts::counts;
use crate::validate::Validate;
use crate::variations::restarting;
use crate::victims::{Victims, aimed, counted, draw, field, names, resolve};

const DESCRIPTORS: &str = "descriptors";
/// How often the tables of descriptors are looked at.
const LOOK_EVERY: Duration = Duration::from_millis(20);

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct OomKill {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Descriptors {
    /// Descriptors that each process may open beyond those that it has.
    room: u32,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for OomKill {
    fn default() -> Self {
        OomKill { targets: vec![Victims::One] }
    }
}

impl Default for Descriptors {
    fn default() -> Self {
        Descriptors { room: 0, targets: vec![Victims::One] }
    }
}

impl Validate for OomKill {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, self.name())
    }
}

impl Validate for Descriptors {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, self.name())
    }
}

fn processes(deployment: &Deployment, node: usize) -> Result<&dyn Processes, Error> {
    let none =
        || Error::Config("this provider does not see single processes; use `local` or `simulated`".into());
    deployment.nodes[node].processes().ok_or_else(none)
}

/// The process ids of a node's running programs.
fn programs(deployment: &Deployment, node: usize) -> Vec<u32> {
    let states =
        deployment.programs(node).into_iter().map(|program| deployment.nodes[node].state(&program.name));
    states
        .filter_map(|state| if let ProgramState::Running { pid } = state { Some(pid) } else { None })
        .collect()
}

/// Ends the node's excuse. If a program has exited, restarts the node as a service manager would, without leftover children.
async fn release(on: &Injection, node: usize) -> Result<(), Error> {
    let deployment = &on.deployment;
    deployment.excuses.end(on.id, node);
    let has_exited = deployment.is_free(node) && deployment.running(node) < deployment.programs(node).len();
    if has_exited && !deployment.give_up_on(node) {
        deployment.take_down(on.id, node).await?;
    }
    if deployment.let_up(on.id, node).await? {
        deployment.excuses.end_grace(node);
    }
    Ok(())
}

#[async_trait]
impl Fault for OomKill {
    fn name(&self) -> &str {
        "oom-kill"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        let why =
            "`may_lose` counts only the kills of whole programs, so `oom-kill` cannot be judged; use `kill`";
        MayLose::of(target).filter(|may| may.by_kill).map_or(Ok(()), |_| Err(Error::Config(why.into())))
    }

    fn variations(&self) -> FaultVariations {
        restarting()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("process".into(), rng.below(1000).into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (deployment, choice): (_, u64) = (&on.deployment, field(plan, "process")?);
        let (nodes, mut children, mut ended) = (resolve(plan, deployment)?, Vec::new(), 0);
        for &node in &nodes {
            let mut programs = programs(deployment, node);
            let first = choice as usize % programs.len().max(1);
            programs.rotate_left(first);
            deployment.excuses.begin_for_lost_process(on.id, node);
            deployment.note_killed_child(node);
            if let Some(name) = processes(deployment, node)?.kill_child(&programs, choice)? {
                children.push(format!("the child process `{name}`"));
            } else {
                ended += deployment.hold_down(on.id, node).await?.saturating_sub(deployment.running(node));
            }
        }
        let description = format!("killed a process on {} for lack of memory", names(deployment, &nodes));
        Ok(held(nodes, description, move |nodes, on| async move {
            for node in nodes {
                release(&on, node).await?;
            }
            let measured = counts([("children_killed", children.len()), ("programs_ended", ended)]);
            let effective = children.len() + ended > 0;
            let whole = (ended > 0 || !effective).then(|| counted(ended, "whole program"));
            let victims = Vec::from_iter(children.into_iter().chain(whole)).join(" and ");
            Ok(told(effective, format!("killed {victims}"), measured))
        }))
    }
}

#[async_trait]
impl Fault for Descriptors {
    fn name(&self) -> &str {
        DESCRIPTORS
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn variations(&self) -> FaultVariations {
        restarting()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &self.targets)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (on, nodes, room) = (on.clone(), resolve(plan, &on.deployment)?, self.room);
        let description =
            format!("left the processes on {} {room} free descriptors", names(&on.deployment, &nodes));
        Ok(Background::start(nodes.clone(), description, move |stop| async move {
            let each = nodes.into_iter().map(|node| limit(on.clone(), node, room, stop.clone()));
            let each = tokio::task::JoinSet::from_iter(each).join_all().await;
            let short =
                each.into_iter().map(|is_short| is_short.map(usize::from)).sum::<Result<usize, _>>()?;
            let description = format!("{} ran out of descriptors", counted(short, "node"));
            Ok(Evidence { effective: short > 0, description, measured: counts([("nodes_exhausted", short)]) })
        }))
    }
}

/// Limits the descriptors on a node until `stop`. Returns whether it ran out of them.
async fn limit(on: Injection, node: usize, room: u32, stop: Stop) -> Result<bool, Error> {
    let (deployment, mut is_short, mut goes_on) = (&on.deployment, false, true);
    let Some(_turn) = deployment.turns.take(node, DESCRIPTORS, &stop).await else { return Ok(false) };
    deployment.excuses.begin_for_sockets(on.id, node);
    processes(deployment, node)?.limit_descriptors(&programs(deployment, node), room)?;
    while goes_on && !is_short {
        goes_on = sleep(&stop, LOOK_EVERY).await;
        is_short = processes(deployment, node)?.lacks_descriptors(room)?;
    }
    stop.stopped().await;
    processes(deployment, node)?.free_descriptors(&programs(deployment, node))?;
    if is_short {
        deployment.note_failed_writes(node);
    }
    release(&on, node).await.map(|()| is_short)
}
