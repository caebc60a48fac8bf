//! The fault `new-address`: a node is replaced, and its name then leads to another address.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::network::NameCommand;
use squall_engine::protocol::{Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection};

use crate::held::{held, told};
use crate::restarts::counts;
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{Chosen, Named, Victims, aimed, counted, draw, names, resolve};

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct NewAddress {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for NewAddress {
    fn default() -> Self {
        NewAddress { targets: vec![Victims::One] }
    }
}

impl Validate for NewAddress {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, self.name())
    }
}

#[async_trait]
impl Fault for NewAddress {
    fn name(&self) -> &str {
        "new-address"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel and the name server"
    }

    fn variations(&self) -> FaultVariations {
        hunted(0, 2, &["kill"], &[])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &self.targets)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (deployment, mut nodes, mut ended) = (&on.deployment, Vec::new(), 0);
        let (wanted, server) = (resolve(plan, deployment)?, deployment.links()?.connections()?);
        let instead = if Named::of(plan)?.exact.is_some() { Vec::new() } else { Chosen::of(plan)?.instead };
        // A node whose name nobody uses is spared: its restart would only make it forget the addresses that it keeps.
        for (at, &node) in wanted.iter().chain(&instead).enumerate() {
            if (at < wanted.len() || nodes.is_empty())
                && server.names(NameCommand::CountCallers(node))?.count > 0
            {
                ended += deployment.hold_down(on.id, node).await?;
                nodes.push(node);
            }
        }
        let description = match nodes[..] {
            [] => format!("spared {}", names(deployment, &wanted)),
            _ => format!("killed {}, to come back with another address", names(deployment, &nodes)),
        };
        Ok(held(nodes, description, move |nodes, on| async move {
            let gone = nodes.iter().all(|node| on.deployment.running(*node) == 0);
            for &node in &nodes {
                on.deployment.links()?.connections()?.names(NameCommand::Move(node))?;
                on.deployment.let_up(on.id, node).await?;
            }
            let description = match nodes.len() {
                0 => "no node has looked up its name; aim `on` a role that others reach by its name instead of `{ROLE.address}`".to_owned(),
                count => format!("{} came back with another address, and the old one leads nowhere", counted(count, "node")),
            };
            let measured = counts([("programs_ended", ended), ("addresses_replaced", nodes.len())]);
            Ok(told(!nodes.is_empty() && gone, description, measured))
        }))
    }
}
