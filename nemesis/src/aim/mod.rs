//! The options that aim any fault: at a role, a node or a program, or at the links between them.
//!
//! [`Aimed`] takes these options away from a fault. It redraws the victims of the fault's plan among the chosen nodes, and
//! adds the chosen links to the plan only when the fault begins. So a logged plan can be run again with the same options.

mod links;
mod options;
mod select;

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use serde_json::{Map, Value as Json, json};
use squall_cluster::Capability;
use squall_cluster::connections::LOST_REPLY;
use squall_engine::described::{client_nodes, role_of, roles};
use squall_engine::protocol::{Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection};

use crate::held::held;
use crate::process::end_program;
use crate::victims::{EXACT, INSTEAD, Victims, draw, field, resolve, seconds};
pub(crate) use links::{AimedLinks, PORT};
pub(crate) use options::{Aim, OnLinks, OnNodes, OnPartition, OnProgram};

const PARTITION: &str = "partition";

/// A fault with its aim.
#[derive(Debug)]
pub(crate) struct Aimed {
    fault: Arc<dyn Fault>,
    aim: Aim,
    /// Whether the fault's own options choose among the nodes that the aim names, with `targets` or `shapes`.
    chooses: bool,
}

impl Aimed {
    /// `fault` was built from `options`, which no longer have those of `aim`.
    pub fn new(fault: Arc<dyn Fault>, aim: Aim, options: &Json) -> Result<Self, Error> {
        let own = ["targets", "shapes", "clients"].into_iter().find(|key| options.get(key).is_some());
        if let Some(own) = own.filter(|_| aim.names_links()) {
            let name = fault.name();
            return Err(Error::Config(format!(
                "`{own}` of `{name}` cannot be combined with `between`, `from`, `to` or `groups`, which name the links"
            )));
        }
        let names_nodes = aim.on.is_some() || aim.program.is_some();
        Ok(Aimed { fault, aim, chooses: names_nodes && own.is_some_and(|own| own != "clients") })
    }

    /// Adapts the `drawn` plan to the aim and to the target's roles. `given` are the values that a step fixes.
    fn aimed(
        &self,
        mut drawn: Map<String, Json>,
        given: Option<&Map<String, Json>>,
        rng: &mut Rng,
        (nodes, target): (usize, &dyn Target),
    ) -> Result<Map<String, Json>, Error> {
        let is_given = |key: &str| given.is_some_and(|given| given.contains_key(key));
        let on = self.aim.nodes(nodes, target)?;
        if ["nodes", "order", EXACT].into_iter().any(is_given) {
            return Ok(drawn);
        }
        if self.name() == PARTITION {
            self.aim_partition(&mut drawn, on, is_given("shape"), rng, (nodes, target))?;
        } else if drawn.contains_key("nodes") {
            // A step hits every node that it names, unless it says how to choose among them.
            let whole = on.is_some() && given.is_some() && !self.chooses && !is_given("targets");
            let victims = if whole { Victims::All } else { field(&drawn, "targets")? };
            let exposed = self.exposed(nodes, target);
            let unless_all = || Some(exposed.clone()).filter(|exposed| exposed.len() < nodes);
            if let Some(among) =
                on.or_else(|| within_a_role(victims, rng, &exposed, target)).or_else(unless_all)
            {
                drawn.remove(INSTEAD);
                drawn.extend(draw(rng, among.len(), &[victims]));
                renumber(&mut drawn, &among)?;
            }
        } else if on.is_some() {
            let name = self.name();
            return Err(Error::Config(format!("`on` cannot aim `{name}`, which chooses its nodes itself")));
        }
        Ok(drawn)
    }

    /// The nodes that the fault may choose by itself. The links of a spared node are affected like those of any client.
    fn exposed(&self, nodes: usize, target: &dyn Target) -> Vec<usize> {
        let is_on_links =
            self.needs().iter().any(|need| matches!(need, Capability::Links | Capability::LinkQuality));
        let spared = target.described().filter(|_| !is_on_links).map_or(0..0, |described| described.spared());
        (0..nodes).filter(|node| !spared.contains(node)).collect()
    }

    fn aim_partition(
        &self,
        drawn: &mut Map<String, Json>,
        on: Option<Vec<usize>>,
        has_shape: bool,
        rng: &mut Rng,
        (nodes, target): (usize, &dyn Target),
    ) -> Result<(), Error> {
        let among = match on {
            Some(on) if !self.chooses && !has_shape => {
                if on.len() == nodes {
                    let text = "`on` of `partition` names every node, so there is none to cut them from; add `shapes`";
                    return Err(Error::Config(text.into()));
                }
                let order: Vec<usize> =
                    on.iter().copied().chain((0..nodes).filter(|n| !on.contains(n))).collect();
                drawn.extend(object(json!({"shape": "halves", "order": order, "size": on.len()})));
                return Ok(());
            }
            Some(on) => on,
            None if drawn["shape"] == "client" && !roles(target).is_empty() => {
                (0..client_nodes(target, nodes)).collect()
            }
            None => return Ok(()),
        };
        let kept = has_shape || drawn["shape"] == "client";
        let shape = if kept { object(json!({"shape": drawn["shape"]})) } else { Map::new() };
        *drawn = self.fault.plan_with(&shape, rng, among.len(), target)?;
        renumber(drawn, &among)
    }

    /// Replaces `leader` or `follower` with a node, where the leader of the run may not be the one that is meant.
    async fn find_leader(&self, plan: &mut Map<String, Json>, deployment: &Deployment) -> Result<(), Error> {
        let target = &*deployment.target;
        let victims = field::<Victims>(plan, "targets").ok().filter(|victims| victims.is_role());
        let Some(victims) = victims.filter(|_| !plan.contains_key(EXACT)) else { return Ok(()) };
        let drawn: Vec<usize> = field(plan, "nodes")?;
        let of_role = || Some(role_of(target, *drawn.first()?)?.nodes.clone().collect());
        let Some(among) = self.aim.nodes(deployment.nodes.len(), target)?.or_else(of_role) else {
            return Ok(());
        };
        let mut leader =
            deployment.leader.now().map(|(leader, _)| leader).filter(|leader| among.contains(leader));
        for node in among {
            if let (None, Some(described)) = (leader, target.described())
                && described.leads(node, deployment.via()).await
            {
                leader = Some(node);
            }
        }
        let chosen = match victims {
            Victims::Leader => leader,
            _ => drawn.iter().copied().find(|node| Some(*node) != leader),
        };
        let nodes: Vec<usize> = chosen.or(drawn.first().copied()).into_iter().collect();
        plan.extend(object(json!({"targets": "one", "nodes": nodes})));
        Ok(())
    }
}

/// The nodes of the role within which a minority, a majority or a leader is meant; `None` for the whole cluster.
fn within_a_role(
    victims: Victims,
    rng: &mut Rng,
    among: &[usize],
    target: &dyn Target,
) -> Option<Vec<usize>> {
    let with_leader: Vec<_> = roles(target).iter().filter(|role| role.has_leader).collect();
    let role = match victims {
        Victims::One | Victims::All => return None,
        _ if roles(target).is_empty() => return None,
        Victims::Leader | Victims::Follower if !with_leader.is_empty() => {
            with_leader[rng.index(with_leader.len())]
        }
        _ => role_of(target, among[rng.index(among.len())])?,
    };
    Some(role.nodes.clone().collect())
}

/// Turns the places within `among` that a plan names into nodes of the cluster.
fn renumber(plan: &mut Map<String, Json>, among: &[usize]) -> Result<(), Error> {
    for key in ["nodes", INSTEAD, "order"] {
        if plan.contains_key(key) {
            let nodes: Vec<usize> =
                field::<Vec<usize>>(plan, key)?.into_iter().map(|place| among[place]).collect();
            plan.insert(key.to_owned(), nodes.into());
        }
    }
    Ok(())
}

fn object(json: Json) -> Map<String, Json> {
    json.as_object().cloned().unwrap_or_default()
}

#[async_trait]
impl Fault for Aimed {
    fn name(&self) -> &str {
        self.fault.name()
    }

    fn seen_by(&self) -> &'static str {
        self.fault.seen_by()
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.fault.needs()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.fault.fits(target)
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        self.fault.plan(rng, nodes)
    }

    fn plan_for(&self, rng: &mut Rng, nodes: usize, target: &dyn Target) -> Map<String, Json> {
        let drawn = self.fault.plan(rng, nodes);
        // `plan_with` has refused a wrong aim before the run. An empty plan makes `begin` fail, rather than hit other nodes.
        self.aimed(drawn, None, rng, (nodes, target)).unwrap_or_default()
    }

    fn plan_with(
        &self,
        given: &Map<String, Json>,
        rng: &mut Rng,
        nodes: usize,
        target: &dyn Target,
    ) -> Result<Map<String, Json>, Error> {
        self.aim.check(nodes, target)?;
        let drawn = self.fault.plan_with(given, rng, nodes, target)?;
        self.aimed(drawn, Some(given), rng, (nodes, target))
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let injected = self.inject(plan, on).await?;
        let aim = &self.aim;
        if !aim.names_links() && aim.port.is_none() && aim.program.is_none() && self.name() != LOST_REPLY {
            return Ok(injected);
        }
        // Results have only a fault's nodes and evidence, and the nodes do not show such an aim.
        let description = injected.description();
        Ok(held(injected.nodes(), description.clone(), move |_, on| async move {
            let mut evidence = injected.end(&on).await?;
            evidence.measured.insert("aim".into(), description.into());
            Ok(evidence)
        }))
    }
}

impl Aimed {
    async fn inject(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (deployment, mut plan) = (&on.deployment, plan.clone());
        self.find_leader(&mut plan, deployment).await?;
        if let Some(program) = &self.aim.program {
            let grace =
                if self.name() == "kill" { Default::default() } else { seconds(&plan, "grace_seconds")? };
            return end_program(resolve(&plan, deployment)?, program, grace, on).await;
        }
        if let Some(links) = self.aim.links(deployment)? {
            links.add_to(&mut plan);
        }
        if let Some(port) = self.aim.port(deployment.nodes.len(), &*deployment.target)? {
            deployment.links()?.limit_to_port(on.id, port);
            plan.insert(PORT.into(), port.into());
        }
        self.fault.begin(&plan, on).await
    }
}
