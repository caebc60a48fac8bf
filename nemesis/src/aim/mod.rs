//! The options that aim any fault: at a role, a node or a program, or at the links between them.
//!
//! [`Aimed`] takes these options away from a fault. It redraws the victims of the fault's plan among the chosen nodes
//! (`plans`), and adds the chosen nodes and links to the plan only when the fault begins. So a logged plan can be run again
//! with the same options.

mod links;
mod options;
mod plans;
mod select;
mod twins;

use std::collections::BTreeSet;

use async_trait::async_trait;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_cluster::connections::LOST_REPLY;
use squall_engine::described::role_of;
use squall_engine::protocol::{Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};

use crate::held::held;
use crate::process::end_program;
use crate::validate::{Reach, Validated};
use crate::victims::{Chosen, EXACT, Named, Victims, field, leader_among, resolve, seconds};
pub(crate) use links::{AimedLinks, PORT};
pub(crate) use options::{Aim, OnLinks, OnNodes, OnPartition, OnProgram};

/// The key of the nodes that a fault is aimed at, in a plan that has begun.
const NODES: &str = "aimed_nodes";

/// The nodes that a plan's fault is aimed at, unless it has all to choose from.
pub(crate) fn aimed_nodes(plan: &Map<String, Json>) -> Result<Option<Vec<usize>>, Error> {
    field(plan, NODES)
}

/// The nodes that a fault of [`Reach::Cluster`] affects.
pub(crate) fn aimed_or_all(plan: &Map<String, Json>, deployment: &Deployment) -> Result<Vec<usize>, Error> {
    Ok(aimed_nodes(plan)?.unwrap_or_else(|| (0..deployment.nodes.len()).collect()))
}

/// A fault with its aim.
#[derive(Debug)]
pub(crate) struct Aimed {
    fault: Validated,
    aim: Aim,
    /// Whether the fault's options choose among the nodes that the aim names, with `targets`, `shapes` or `from_others`.
    chooses: bool,
    /// Whether the options of a partition limit its shapes.
    has_shapes: bool,
}

impl Aimed {
    /// `fault` was built from `options`, which no longer have those of `aim`.
    pub fn new(fault: Validated, aim: Aim, options: &Json) -> Result<Self, Error> {
        let own = ["targets", "shapes", "clients"].into_iter().find(|key| options.get(key).is_some());
        if let Some(own) = own.filter(|_| aim.names_links()) {
            let name = fault.name();
            return Err(Error::Config(format!(
                "`{own}` of `{name}` cannot be combined with `between`, `from`, `to` or `groups`, which name the links"
            )));
        }
        let names_nodes = aim.on.is_some() || aim.program.is_some();
        let chooses = names_nodes && own.is_some_and(|own| own != "clients") || aim.from_others == Some(true);
        Ok(Aimed { fault, aim, chooses, has_shapes: options.get("shapes").is_some() })
    }

    fn reach(&self) -> Reach {
        self.fault.fault.reach()
    }

    /// Replaces `leader` or `follower` with a node, where the leader of the run may not be the one that is meant. `on` are
    /// the nodes of the aim.
    async fn find_leader(
        &self,
        plan: &mut Map<String, Json>,
        on: Option<Vec<usize>>,
        deployment: &Deployment,
    ) -> Result<(), Error> {
        let (target, named) = (&*deployment.target, Named::of(plan)?);
        if !named.targets.is_some_and(Victims::needs_leader) || named.exact.is_some() {
            return Ok(());
        }
        let chosen = Chosen::of(plan)?;
        let of_role = || Some(role_of(target, *chosen.nodes.first()?)?.nodes.clone().collect());
        let Some(among) = on.or_else(of_role) else { return Ok(()) };
        let mut leader = leader_among(deployment, &among).map(|(leader, _)| leader);
        for node in among {
            if let (None, Some(described)) = (leader, target.described())
                && described.leads(node, deployment.via()).await
            {
                leader = Some(node);
            }
        }
        let nodes = chosen.under(leader).into_iter().take(1).collect();
        Chosen { targets: Victims::One, nodes, ..chosen }.put_into(plan);
        Ok(())
    }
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

    fn variations(&self) -> FaultVariations {
        self.fault.variations()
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
        let (on, mut given) = (self.aim.nodes(nodes, target)?, given.clone());
        // An exact replay names the nodes that were affected, which for such a fault are those of the aim.
        if self.reach() == Reach::Cluster
            && on.is_some()
            && field(&given, EXACT).is_ok_and(|exact: Option<_>| exact == on)
        {
            given.remove(EXACT);
        }
        let drawn = self.fault.plan_with(&given, rng, nodes, target)?;
        self.check_roles(on.as_deref(), &given, target)?;
        self.aimed(drawn, Some(&given), rng, (nodes, target))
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
        let nodes = self.aim.nodes(deployment.nodes.len(), &*deployment.target)?;
        plan.extend(nodes.clone().map(|nodes| (NODES.to_owned(), nodes.into())));
        self.find_leader(&mut plan, nodes, deployment).await?;
        if let Some(program) = &self.aim.program {
            let grace =
                if self.name() == "kill" { Default::default() } else { seconds(&plan, "grace_seconds")? };
            return end_program(resolve(&plan, deployment)?, program, grace, on);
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
