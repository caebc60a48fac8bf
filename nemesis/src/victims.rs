//! Victim selection: drawn from the seed where possible, and resolved when the fault begins.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use squall_engine::described::leader_of;
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error};

/// Which nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Victims {
    /// One random node.
    One,
    /// Fewer than half, at least one.
    Minority,
    /// More than half, not all.
    Majority,
    /// The leader when the fault begins.
    Leader,
    /// One random node that is not the leader.
    Follower,
    /// Every node.
    All,
}

impl Victims {
    /// Whether the victim depends on which node leads.
    pub(crate) fn needs_leader(self) -> bool {
        matches!(self, Victims::Leader | Victims::Follower)
    }
}

pub(crate) const EVERY_KIND: [Victims; 5] =
    [Victims::One, Victims::Minority, Victims::Majority, Victims::Leader, Victims::All];

/// The victims in a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Chosen {
    pub targets: Victims,
    /// For `leader` the node to use if none leads, and for `follower` two candidates.
    pub nodes: Vec<usize>,
    /// Substitutes, in order. They are used if other faults make all of `nodes` unavailable.
    pub instead: Vec<usize>,
}

/// The keys under which a plan has its victims.
pub(crate) const TARGETS: &str = "targets";
pub(crate) const NODES: &str = "nodes";
pub(crate) const INSTEAD: &str = "instead";
pub(crate) const ORDER: &str = "order";
pub(crate) const EXACT: &str = "exact";

impl Chosen {
    /// Draws one of `kinds`, and such victims from the nodes `among`.
    pub fn draw(rng: &mut Rng, among: impl IntoIterator<Item = usize>, kinds: &[Victims]) -> Chosen {
        let targets = kinds[rng.index(kinds.len())];
        let mut nodes: Vec<usize> = among.into_iter().collect();
        rng.shuffle(&mut nodes);
        let all = nodes.len();
        let count = match targets {
            Victims::One | Victims::Leader => 1,
            // Draw a spare in case the first node is the leader.
            Victims::Follower => 2,
            // Between one and the largest minority.
            Victims::Minority => 1 + rng.index((all - 1) / 2),
            Victims::Majority => (all / 2 + 1) + rng.index(all - all / 2 - 1),
            Victims::All => all,
        };
        let instead = nodes.split_off(count.min(all));
        Chosen { targets, nodes, instead }
    }

    pub fn of(plan: &Map<String, Json>) -> Result<Chosen, Error> {
        let instead = field::<Option<_>>(plan, INSTEAD)?.unwrap_or_default();
        Ok(Chosen { targets: field(plan, TARGETS)?, nodes: field(plan, NODES)?, instead })
    }

    /// Replaces the victims of a plan.
    pub fn put_into(self, plan: &mut Map<String, Json>) {
        plan.insert(TARGETS.into(), serde_json::json!(self.targets));
        plan.insert(NODES.into(), self.nodes.into());
        match self.instead.is_empty() {
            true => plan.remove(INSTEAD),
            false => plan.insert(INSTEAD.into(), self.instead.into()),
        };
    }

    /// The victims while this node leads.
    pub fn under(&self, leader: Option<usize>) -> Vec<usize> {
        match (self.targets, leader) {
            (Victims::Leader, Some(leader)) => vec![leader],
            (Victims::Follower, _) => {
                // In a single-node cluster, use that node even if it leads.
                let follower = self.nodes.iter().find(|node| Some(**node) != leader);
                follower.or(self.nodes.first()).copied().into_iter().collect()
            }
            _ => self.nodes.clone(),
        }
    }
}

/// What a step or a logged plan says about its victims; any part may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Named {
    pub targets: Option<Victims>,
    pub nodes: Option<Vec<usize>>,
    /// The nodes of a partition, its first side first.
    pub order: Option<Vec<usize>>,
    /// Victims that are used whoever leads, such as those of a replayed injection.
    pub exact: Option<Vec<usize>>,
}

impl Named {
    pub fn of(plan: &Map<String, Json>) -> Result<Named, Error> {
        Ok(Named {
            targets: field(plan, TARGETS)?,
            nodes: field(plan, NODES)?,
            order: field(plan, ORDER)?,
            exact: field(plan, EXACT)?,
        })
    }

    /// Sets the parts that are present in a plan.
    pub fn put_into(self, plan: &mut Map<String, Json>) {
        plan.extend(self.targets.map(|targets| (TARGETS.into(), serde_json::json!(targets))));
        for (key, nodes) in [(NODES, self.nodes), (ORDER, self.order), (EXACT, self.exact)] {
            plan.extend(nodes.map(|nodes| (key.into(), nodes.into())));
        }
    }

    /// The nodes that it names, if it does not leave them to chance.
    pub fn fixed(&self) -> Option<&[usize]> {
        self.exact.as_deref().or(self.nodes.as_deref()).or(self.order.as_deref())
    }
}

/// Draws victims from a whole cluster, and returns a new plan that holds them.
pub(crate) fn draw(rng: &mut Rng, nodes: usize, kinds: &[Victims]) -> Map<String, Json> {
    let mut plan = Map::new();
    Chosen::draw(rng, 0..nodes, kinds).put_into(&mut plan);
    plan
}

/// Resolves a plan's victims to node indices. `leader` means the current leader, or the drawn node if there
/// is none. If no victim is available, the plan's substitutes are used.
pub(crate) fn resolve(plan: &Map<String, Json>, deployment: &Deployment) -> Result<Vec<usize>, Error> {
    let exists = |node: &usize| *node < deployment.nodes.len();
    let checked = |nodes: Vec<usize>| match nodes.iter().all(exists) {
        true => Ok(nodes),
        false => Err(Error::Config("the planned fault names nodes that are not in the cluster".into())),
    };
    if let Some(exact) = Named::of(plan)?.exact {
        return checked(exact);
    }
    let chosen = Chosen::of(plan)?;
    let wanted = checked(chosen.under(deployment.leader.now().map(|(leader, _)| leader)))?;
    if wanted.iter().any(|node| deployment.is_free(*node)) {
        return Ok(wanted);
    }
    let candidates = chosen.nodes.into_iter().chain(chosen.instead);
    let free = candidates.filter(|node| exists(node) && deployment.is_free(*node));
    let free: Vec<usize> = free.take(wanted.len()).collect();
    Ok(if free.is_empty() { wanted } else { free })
}

/// The first of `nodes` that leads its role or the cluster, and its term.
pub(crate) fn leader_among(deployment: &Deployment, nodes: &[usize]) -> Option<(usize, u64)> {
    nodes.iter().find_map(|node| leader_of(deployment, *node).filter(|(leader, _)| leader == node))
}

/// Like `resolve`, but returns only the first victim.
pub(crate) fn resolve_one(plan: &Map<String, Json>, deployment: &Deployment) -> Result<usize, Error> {
    let none = || Error::Config("the planned fault names no node".into());
    resolve(plan, deployment)?.first().copied().ok_or_else(none)
}

/// Decodes a field of a plan. This can fail, because the plan may come from an edited file.
pub(crate) fn field<T: serde::de::DeserializeOwned>(
    plan: &Map<String, Json>,
    name: &str,
) -> Result<T, Error> {
    let value = plan.get(name).cloned().unwrap_or(Json::Null);
    serde_json::from_value(value).map_err(|e| Error::Config(format!("`{name}` of a planned fault: {e}")))
}

/// A duration of a plan, in seconds.
pub(crate) fn seconds(plan: &Map<String, Json>, name: &str) -> Result<Duration, Error> {
    Duration::try_from_secs_f64(field(plan, name)?)
        .map_err(|e| Error::Config(format!("`{name}` of a planned fault: {e}")))
}

/// Rejects an empty `targets` list.
pub(crate) fn aimed(targets: &[Victims], fault: &str) -> Result<(), Error> {
    if targets.is_empty() {
        return Err(Error::Config(format!(
            "`targets` of `{fault}` is empty; list at least one, such as `one` or `leader`"
        )));
    }
    Ok(())
}

/// Checks that `targets` selects a single node. `why` gives the reason in the error message.
pub(crate) fn aimed_at_one(targets: &[Victims], fault: &str, why: &str) -> Result<(), Error> {
    if targets.iter().any(|victims| !matches!(victims, Victims::One | Victims::Leader)) {
        return Err(Error::Config(format!("`{fault}` {why}: its `targets` must be `one` or `leader`")));
    }
    aimed(targets, fault)
}

/// The node names, comma-separated for display.
pub(crate) fn names(deployment: &Deployment, nodes: &[usize]) -> String {
    let mut nodes = nodes.to_vec();
    nodes.sort_unstable();
    nodes.iter().map(|n| deployment.name(*n)).collect::<Vec<_>>().join(", ")
}

/// `1 node`, `2 nodes`.
pub(crate) fn counted(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use squall_engine::seed::Seed;

    use super::*;

    #[test]
    fn victims_keep_their_form_in_plans() {
        let logged = serde_json::json!({"targets": "follower", "nodes": [2, 0], "instead": [1], "seed": 7});
        let mut plan = logged.as_object().unwrap().clone();
        let chosen = Chosen::of(&plan).unwrap();
        assert_eq!((chosen.under(Some(2)), chosen.under(None)), (vec![0], vec![2]));
        chosen.put_into(&mut plan);
        assert_eq!(Json::from(plan.clone()), logged);
        Chosen { targets: Victims::All, nodes: vec![1], instead: Vec::new() }.put_into(&mut plan);
        assert_eq!(Json::from(plan), serde_json::json!({"targets": "all", "nodes": [1], "seed": 7}));
    }

    #[test]
    fn minorities_and_majorities_are_what_they_say() {
        for nodes in 1..=9usize {
            for k in 0..200 {
                for among in EVERY_KIND.into_iter().chain([Victims::Follower]) {
                    let count = Chosen::draw(&mut Seed(3).fault(k), 0..nodes, &[among]).nodes.len();
                    match among {
                        Victims::One | Victims::Leader => assert_eq!(count, 1),
                        Victims::Follower => assert_eq!(count, 2.min(nodes)),
                        Victims::Minority => {
                            assert!(count >= 1 && (nodes == 1 || 2 * count < nodes || nodes == 2))
                        }
                        Victims::Majority => assert!(2 * count > nodes && (count < nodes || nodes <= 2)),
                        Victims::All => assert_eq!(count, nodes),
                    }
                }
            }
        }
    }
}
