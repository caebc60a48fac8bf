//! The links that an aim names, as they reach a fault in its plan.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use squall_cluster::Endpoint;
use squall_engine::{Deployment, Error};

use super::options::{Aim, Selector};
use super::select::Selected;
use crate::victims::field;

/// The keys of a plan that has begun: the links, and the port to which the fault is limited.
const LINKS: &str = "aimed_links";
pub(crate) const PORT: &str = "aimed_port";

/// Directed links, in groups.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AimedLinks {
    /// Senders and receivers; each sender has a link to each receiver other than itself.
    pub sides: Vec<(Vec<Endpoint>, Vec<Endpoint>)>,
    /// The nodes that the report shows as affected.
    pub nodes: Vec<usize>,
    /// Such as `from app to db`.
    pub description: String,
}

impl AimedLinks {
    /// The links of a plan, if its fault is aimed at links.
    pub fn of(plan: &Map<String, Json>) -> Result<Option<AimedLinks>, Error> {
        field(plan, LINKS)
    }

    pub(super) fn add_to(&self, plan: &mut Map<String, Json>) {
        plan.insert(LINKS.into(), serde_json::json!(self));
    }

    /// Each directed link once. There are none between clients.
    pub fn each(&self) -> Vec<(Endpoint, Endpoint)> {
        let pairs = self
            .sides
            .iter()
            .flat_map(|(from, to)| from.iter().flat_map(move |a| to.iter().map(move |b| (*a, *b))));
        let exists = |link: &(Endpoint, Endpoint)| {
            link.0 != link.1 && !matches!(link, (Endpoint::Client(_), Endpoint::Client(_)))
        };
        pairs.filter(exists).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The end of a description that names the plan's port, or nothing.
    pub fn on_port(plan: &Map<String, Json>) -> String {
        plan.get(PORT).map(|port| format!(" on port {port}")).unwrap_or_default()
    }
}

impl Aim {
    pub(super) fn links(&self, deployment: &Deployment) -> Result<Option<AimedLinks>, Error> {
        let sides = self.sides(deployment.nodes.len(), &*deployment.target)?;
        let Some((from, to)) = sides.first() else { return Ok(None) };
        let ends = |side: &Selected| -> Vec<Endpoint> {
            let clients = deployment.clients().into_iter().filter(|_| side.clients);
            side.nodes.iter().copied().map(Endpoint::Node).chain(clients).collect()
        };
        let words = |selector: &Selector| selector.names().join(", ");
        let (nodes, description): (BTreeSet<usize>, _) = match self.between.as_ref().or(self.groups.as_ref())
        {
            Some(groups) => {
                let groups: Vec<String> = groups.iter().map(words).collect();
                (
                    sides.iter().flat_map(|(side, _)| side.nodes.clone()).collect(),
                    format!("between {}", groups.join(" and ")),
                )
            }
            None => {
                let named = [("from", &self.from, from), ("to", &self.to, to)];
                let named =
                    named.iter().filter_map(|(key, selector, side)| Some((key, selector.as_ref()?, side)));
                let parts: Vec<String> =
                    named.clone().map(|(key, selector, _)| format!("{key} {}", words(selector))).collect();
                (named.flat_map(|(.., side)| side.nodes.clone()).collect(), parts.join(" "))
            }
        };
        let sides = sides.iter().map(|(from, to)| (ends(from), ends(to))).collect();
        Ok(Some(AimedLinks { sides, nodes: nodes.into_iter().collect(), description }))
    }
}
