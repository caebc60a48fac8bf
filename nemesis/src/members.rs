//! Membership changes on a live cluster. A node is removed and rejoins with or without its data, or is
//! temporarily demoted to a non-voter. Alternatively, the leader is asked to remove all other nodes at once,
//! and should accept only one removal.

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};
use squall_cluster::Program;
use squall_engine::described::{Group, leader_of};
use squall_engine::membership::{self, Standing};
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};

use crate::errand;
use crate::held::held;
use crate::plan::Draft;
use crate::validate::{OfGroup, Reach, Validate};
use crate::variations::hunted;
use crate::victims::{Victims, aimed_at_one, draw, field, names, resolve_one};

/// What becomes of a removed node's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    /// The node returns without its data, like a new machine.
    Replace,
    /// The node returns with its data.
    Rejoin,
    /// The node keeps running as a non-voter until the fault ends.
    Demote,
    /// The leader is asked to remove every other node at once. Those nodes keep running.
    Shrink,
}

/// The fault `membership`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Membership {
    /// Changes to choose from: replace (deletes the node's data), rejoin (keeps it), demote (makes the node a
    /// non-voter for a while), shrink (removes all other nodes at once).
    kinds: Vec<Kind>,
    /// Node to change: one, leader.
    targets: Vec<Victims>,
}

/// Timeout for removing a node, allowing for concurrent faults.
const REMOVE_LIMIT: Duration = Duration::from_secs(5);
/// Timeout for adding a node.
const JOIN_LIMIT: Duration = Duration::from_secs(20);
const WIPE_LIMIT: Duration = Duration::from_secs(30);

impl Default for Membership {
    fn default() -> Self {
        Membership { kinds: vec![Kind::Replace], targets: vec![Victims::One, Victims::Leader] }
    }
}

impl Validate for Membership {
    fn validate(&self) -> Result<(), Error> {
        aimed_at_one(&self.targets, "membership", "changes one node at a time")?;
        if self.kinds.is_empty() {
            return Err(Error::Config(
                "`kinds` of `membership` is empty; list at least one, such as `replace`".into(),
            ));
        }
        Ok(())
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        if let Some(kind) = draft.read::<Kind>("kind")? {
            Membership { kinds: vec![kind], ..self.clone() }.fits(draft.target)?;
        }
        Ok(())
    }

    fn reach(&self) -> Reach {
        Reach::OneVictim
    }

    fn of_group(&self) -> Option<&dyn OfGroup> {
        Some(self)
    }
}

impl OfGroup for Membership {
    fn fits_group(&self, group: &Group<'_>, plan: &Map<String, Json>) -> Result<(), Error> {
        let name = group.name;
        let Some(members) = group.members else { return Err(unsupported(name)) };
        let kinds =
            field::<Option<Kind>>(plan, "kind")?.map_or_else(|| self.kinds.clone(), |kind| vec![kind]);
        if kinds.iter().any(|kind| *kind != Kind::Replace) && !members.keeps_data() {
            return Err(Error::Config(format!(
                "`membership`: a node that was removed from `{name}` cannot come back with its data; use `replace`"
            )));
        }
        Ok(())
    }
}

fn unsupported(name: &str) -> Error {
    Error::Config(format!("`membership`: `{name}` does not support membership changes"))
}

#[async_trait]
impl Fault for Membership {
    fn name(&self) -> &str {
        "membership"
    }

    fn seen_by(&self) -> &'static str {
        "the other members"
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        // A group that keeps its data suits every kind.
        let groups = Group::all(target).into_iter();
        match groups
            .filter_map(|group| Some((group, group.members?)))
            .max_by_key(|(_, members)| members.keeps_data())
        {
            Some((group, _)) => self.fits_group(&group, &Map::new()),
            None => Err(unsupported(target.name())),
        }
    }

    fn variations(&self) -> FaultVariations {
        hunted(
            3,
            3,
            &[],
            &[json!({ "kinds": ["shrink"] }), json!({ "kinds": ["replace", "rejoin", "demote"] })],
        )
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let kind = self.kinds[rng.index(self.kinds.len())];
        drawn.insert("kind".into(), serde_json::to_value(kind).expect("a plain enum"));
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let kind: Kind = field(plan, "kind")?;
        let node = resolve_one(plan, deployment)?;
        // A change that is pending is finished before another begins.
        let pending = deployment.roll.is_pending().then_some("an earlier membership change is still pending");
        // Removed nodes count towards the same minority limit as faulty disks. `Shrink` ignores the limit on
        // purpose.
        let too_few = || {
            let none_may = deployment.excuses.within_minority_of(&[node], peers(deployment, node)).is_empty();
            (kind != Kind::Shrink && none_may).then_some("the limit of faulty nodes (a minority) is reached")
        };
        if let Some(why) = pending.or_else(too_few) {
            let description = format!("changed nothing: {why}");
            return Ok(Box::new(Removed { node, kind, description, standing: Standing::Member }));
        }
        if kind == Kind::Shrink {
            return shrink(on, node).await;
        }
        // A node that learns that it was removed may end by itself.
        deployment.excuses.begin_for_membership(on.id, node);
        let standing = membership::remove(deployment, node, REMOVE_LIMIT).await?;
        match standing {
            Standing::Out if kind == Kind::Demote => {
                membership::follow(deployment, node, REMOVE_LIMIT).await?;
            }
            Standing::Out => {
                deployment.take_down(on.id, node).await?;
            }
            _ => {}
        }
        let who = deployment.name(node);
        let description = match standing {
            Standing::Out if kind == Kind::Demote => format!("demoted {who} to a non-voter"),
            Standing::Out => format!("removed {who} from the cluster"),
            _ => format!("asked for {who} to be removed, which is still pending"),
        };
        Ok(Box::new(Removed { node, kind, description, standing }))
    }
}

struct Removed {
    node: usize,
    kind: Kind,
    description: String,
    standing: Standing,
}

#[async_trait]
impl Injected for Removed {
    fn nodes(&self) -> Vec<usize> {
        vec![self.node]
    }

    fn description(&self) -> String {
        self.description.clone()
    }

    async fn end(self: Box<Self>, on: &Injection) -> Result<Evidence, Error> {
        let (deployment, node) = (&on.deployment, self.node);
        if self.standing == Standing::Member {
            let description = "no membership change was started".into();
            return Ok(Evidence { effective: false, description, ..Evidence::default() });
        }
        let mut standing = self.standing;
        if standing == Standing::Leaving {
            standing = membership::remove(deployment, node, REMOVE_LIMIT).await?;
        }
        let removed = standing == Standing::Out;
        if removed {
            if self.kind != Kind::Demote {
                deployment.take_down(on.id, node).await?;
            }
            if self.kind == Kind::Replace {
                wipe(on, node).await?;
            }
            standing = membership::join(deployment, on.id, node, JOIN_LIMIT).await?;
        }
        deployment.excuses.end(on.id, node);
        let mut measured = Map::new();
        measured.insert("removed".into(), removed.into());
        measured.insert("standing".into(), json!(standing));
        let description = match (removed, standing) {
            (true, Standing::Member) => "removed and added back as a voter, confirmed by the cluster",
            (true, _) => "removed; its return is still pending",
            (false, _) => "the removal was not confirmed",
        };
        Ok(Evidence { effective: removed, description: description.into(), measured })
    }
}

/// The nodes that form a cluster with `node`, including itself.
fn peers(deployment: &Deployment, node: usize) -> Range<usize> {
    Group::of(&*deployment.target, node).nodes(deployment.nodes.len())
}

/// Asks the leader (or `drawn`, if there is none) to remove all other members at once.
async fn shrink(on: &Injection, drawn: usize) -> Result<Box<dyn Injected>, Error> {
    let deployment = &on.deployment;
    let leader = leader_of(deployment, drawn).map_or(drawn, |(leader, _)| leader);
    let others: Vec<usize> = peers(deployment, drawn)
        .filter(|node| *node != leader && deployment.roll.standing(*node) == Standing::Member)
        .collect();
    for &node in &others {
        deployment.excuses.begin_for_membership(on.id, node);
    }
    let agreed = membership::ask_removals(deployment, leader, &others).await?;
    let (who, all) = (deployment.name(leader), names(deployment, &others));
    let description = format!("asked {who} to remove {all} at once; it accepted {agreed}");
    let nodes = others.iter().copied().chain([leader]).collect();
    Ok(held(nodes, description, move |_, on| async move {
        let deployment = &on.deployment;
        // Each removal may be lost, pending or done. To reach a known state, remove and re-add the nodes one
        // by one.
        let (mut removed, mut back) = (0, 0);
        for &node in &others {
            if membership::remove(deployment, node, REMOVE_LIMIT).await? == Standing::Out {
                removed += 1;
                back += usize::from(
                    membership::join(deployment, on.id, node, JOIN_LIMIT).await? == Standing::Member,
                );
            }
            deployment.excuses.end(on.id, node);
        }
        let mut measured = Map::new();
        measured.insert("agreed".into(), agreed.into());
        measured.insert("back".into(), back.into());
        let asked = others.len();
        Ok(Evidence {
            effective: agreed > 0 && removed > 0,
            description: format!(
                "{agreed} of {asked} removals were accepted; {back} nodes were removed and added back"
            ),
            measured,
        })
    }))
}

/// Empties a node's data directory as its programs see it.
async fn wipe(on: &Injection, node: usize) -> Result<(), Error> {
    let deployment = &on.deployment;
    let hosts = deployment.target.described().map(|described| described.hosts()).unwrap_or_default();
    // In an image, programs start elsewhere, and the folders of the data directory are mounted as its volumes.
    // `.mounted` has the copies of the user's files.
    let (cwd, delete) = match hosts.get(node).is_some_and(|host| host.container.is_some()) {
        true => (
            Some(deployment.layout.nodes[node].data_dir.clone()),
            "find . -mindepth 2 ! -path './.mounted/*' -delete && find . -maxdepth 1 ! -type d -delete",
        ),
        false => (None, "find . -mindepth 1 -delete"),
    };
    // Without the flush, a power loss would bring the old data back. It may fail under a disk fault.
    let script = format!("{delete} && {{ sync . || true; }}");
    let program = Program { cwd, ..Program::new("wipe", ["sh", "-c", &script]) };
    errand::run(deployment, node, &program, WIPE_LIMIT, "could not be wiped").await
}
