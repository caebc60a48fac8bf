//! The membership state machine. A requested change stays pending until the cluster confirms its outcome.
//!
//! With roles, each role is a cluster of its own: only its nodes are asked, and only they count as members.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde::Serialize;
use squall_history::{Entry, Note};
use tokio::task::JoinSet;

use crate::described::{Group, leader_of};
use crate::protocol::Members;
use crate::{Deployment, Error};

/// A node's membership state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// A current member.
    #[default]
    Member,
    /// Its removal was asked for; whether it happened is not known.
    Leaving,
    /// It was removed.
    Out,
    /// Its return was asked for; whether it happened is not known.
    Joining,
}

/// Every node's standing.
#[derive(Debug)]
pub struct Standings(Mutex<Vec<Standing>>);

/// The earlier name of [`Standings`].
pub type Roll = Standings;

impl Standings {
    /// Starts with every node as a member.
    pub fn new(nodes: usize) -> Self {
        Standings(Mutex::new(vec![Standing::Member; nodes]))
    }

    /// A node's standing.
    pub fn standing(&self, node: usize) -> Standing {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)[node]
    }

    /// Whether the node's removal is confirmed.
    pub fn is_out(&self, node: usize) -> bool {
        self.standing(node) == Standing::Out
    }

    fn set(&self, node: usize, standing: Standing) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)[node] = standing;
    }

    /// Whether any change is pending.
    pub fn is_pending(&self) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().any(|s| matches!(s, Standing::Leaving | Standing::Joining))
    }
}

/// The retry interval.
const TRY_EVERY: Duration = Duration::from_millis(100);
/// How long one try may take.
const TRY_LIMIT: Duration = Duration::from_secs(3);

/// Tries to remove a node within `limit`. Returns its resulting standing, which is `Leaving` if the outcome
/// is unknown.
pub async fn remove(deployment: &Deployment, node: usize, limit: Duration) -> Result<Standing, Error> {
    deployment.roll.set(node, Standing::Leaving);
    settle(deployment, node, limit, None).await
}

/// Re-adds a removed node, releases it from fault `id` with its join configuration, and waits until it is a
/// voter. Returns `Member`, or `Joining` on timeout.
pub async fn join(deployment: &Deployment, id: u32, node: usize, limit: Duration) -> Result<Standing, Error> {
    deployment.roll.set(node, Standing::Joining);
    settle(deployment, node, limit, Some(id)).await
}

/// Adds a removed node back as a learner, without restarting it; [`join`] promotes it later. Returns whether a node
/// accepted the request in time.
pub async fn follow(deployment: &Deployment, node: usize, limit: Duration) -> Result<bool, Error> {
    let members = capability(deployment, node)?;
    deployment.roll.set(node, Standing::Joining);
    run_joining(deployment, members, node);
    let begun = Instant::now();
    while begun.elapsed() < limit {
        if ask(deployment, members, node, true).await {
            return Ok(true);
        }
        tokio::time::sleep(TRY_EVERY).await;
    }
    Ok(false)
}

/// Configures a node to join the current members on its next start.
fn run_joining(deployment: &Deployment, members: &dyn Members, node: usize) {
    let mut all = others(deployment, node);
    all.push(node);
    all.sort_unstable();
    deployment.run_instead(node, members.joining(node, &all, &deployment.layout));
}

/// Sends concurrent removal requests to `leader`, without confirming their outcome. Returns how many were
/// accepted.
pub async fn ask_removals(
    deployment: &Arc<Deployment>,
    leader: usize,
    nodes: &[usize],
) -> Result<usize, Error> {
    capability(deployment, leader)?;
    let mut asked = JoinSet::new();
    for &node in nodes {
        deployment.roll.set(node, Standing::Leaving);
        let deployment = deployment.clone();
        asked.spawn(async move {
            let Ok(members) = capability(&deployment, leader) else { return false };
            let removal = members.remove(leader, node, deployment.via());
            matches!(tokio::time::timeout(TRY_LIMIT, removal).await, Ok(Ok(())))
        });
    }
    Ok(asked.join_all().await.into_iter().filter(|agreed| *agreed).count())
}

/// Repeats the request until the cluster confirms the change or the time limit is reached.
async fn settle(
    deployment: &Deployment,
    node: usize,
    limit: Duration,
    joins: Option<u32>,
) -> Result<Standing, Error> {
    let members = capability(deployment, node)?;
    let wanted = joins.is_some();
    let begun = Instant::now();
    loop {
        if let Some(is) = look(deployment, members, node).await
            && is == wanted
        {
            deployment.roll.set(node, if wanted { Standing::Member } else { Standing::Out });
            break;
        }
        if begun.elapsed() > limit {
            // A removal that is not seen to have happened may still happen: it stays pending.
            break;
        }
        if ask(deployment, members, node, wanted).await
            && let Some(id) = joins
        {
            run_joining(deployment, members, node);
            deployment.let_up(id, node).await?;
            deployment.revive(node).await?;
        }
        tokio::time::sleep(TRY_EVERY).await;
    }
    Ok(deployment.roll.standing(node))
}

/// How long a healed cluster may take to finish a change of members.
const FINISH_LIMIT: Duration = Duration::from_secs(15);
/// An id that no injection has. All faults have released their nodes by the time it is used.
const NO_INJECTION: u32 = u32::MAX;

/// Completes pending membership changes after healing. A leaving node is removed, and rejoins if the target
/// lets it keep its data; a joining node joins. A change that still fails is logged and shows up as a failed
/// recovery.
pub(crate) async fn finish(deployment: &Deployment) -> Result<(), Error> {
    for node in 0..deployment.nodes.len() {
        let was = deployment.roll.standing(node);
        let mut is = match was {
            Standing::Member | Standing::Out => continue,
            Standing::Leaving => remove(deployment, node, FINISH_LIMIT).await?,
            Standing::Joining => join(deployment, NO_INJECTION, node, FINISH_LIMIT).await?,
        };
        if is == Standing::Out && capability(deployment, node)?.keeps_data() {
            is = join(deployment, NO_INJECTION, node, FINISH_LIMIT).await?;
        }
        if is == Standing::Out {
            // Stop the removed node, which would otherwise keep trying to reach the cluster.
            let _ending = deployment.begin_ending(node);
            deployment.nodes[node].kill().await?;
        }
        note(deployment, node, was, is);
    }
    Ok(())
}

fn note(deployment: &Deployment, node: usize, was: Standing, is: Standing) {
    let name = deployment.name(node);
    let text = match is {
        Standing::Member => format!("the cluster reports that {name} is a member"),
        Standing::Out => format!("the cluster reports that {name} was removed"),
        Standing::Leaving | Standing::Joining => format!("the membership of {name} is unknown after healing"),
    };
    let data = [("was", was), ("is", is)].map(|(key, s)| (key.to_owned(), serde_json::json!(s))).into();
    let (kind, node) = ("membership".to_owned(), Some(name));
    deployment.recorder.note(|time| Entry::Note(Box::new(Note { time, kind, node, text, data })));
}

fn capability(deployment: &Deployment, node: usize) -> Result<&dyn Members, Error> {
    let Group { name, role, members, .. } = Group::of(&*deployment.target, node);
    let what = if role.is_some() { "role" } else { "target" };
    members.ok_or_else(|| Error::Config(format!("the {what} `{name}` does not support membership changes")))
}

/// Whether the cluster, asked through any other node, counts a node among its members.
async fn look(deployment: &Deployment, members: &dyn Members, node: usize) -> Option<bool> {
    for other in others(deployment, node) {
        let asked = tokio::time::timeout(TRY_LIMIT, members.members(other, deployment.via())).await;
        // A list without any member would confirm every removal.
        if let Ok(Ok(all)) = asked
            && !all.is_empty()
        {
            return Some(all.contains(&deployment.name(node)));
        }
    }
    None
}

/// Requests the change. Returns whether a node accepted it.
async fn ask(deployment: &Deployment, members: &dyn Members, node: usize, wanted: bool) -> bool {
    // A leader may have to remove itself.
    let itself = (!wanted).then_some(node);
    for other in others(deployment, node).into_iter().chain(itself) {
        let via = deployment.via();
        let asked = async {
            if wanted { members.add(other, node, via).await } else { members.remove(other, node, via).await }
        };
        // An error may only mean a lost reply; the member list shows whether the change happened.
        if let Ok(Ok(())) = tokio::time::timeout(TRY_LIMIT, asked).await {
            return true;
        }
    }
    false
}

/// All other nodes of a node's group, the leader first.
fn others(deployment: &Deployment, node: usize) -> Vec<usize> {
    let leader = leader_of(deployment, node).map(|(leader, _)| leader);
    let group = Group::of(&*deployment.target, node).nodes(deployment.nodes.len());
    let mut others: Vec<usize> = group.filter(|n| *n != node && !deployment.roll.is_out(*n)).collect();
    others.sort_by_key(|n| Some(*n) != leader);
    others
}
