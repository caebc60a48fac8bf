//! Network partitions, as sets of cut directed links.

use std::collections::BTreeSet;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};
use squall_cluster::{Capability, Endpoint, LinkPolicy};
use squall_engine::described::{Group, leader_of};
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};

use crate::aim::{AimedLinks, aimed_nodes};
use crate::held::held;
use crate::plan::Draft;
use crate::quality::Affected;
use crate::validate::{Reach, Validate};
use crate::variations::hunted;
use crate::victims::{EXACT, Named, ORDER, field, leader_among, names};

/// Who is cut from whom.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Shape {
    /// Two random groups of any size.
    Halves,
    /// A random minority from the rest.
    Minority,
    /// One random node from all others.
    IsolateOne,
    /// The leader from all others.
    IsolateLeader,
    /// Every node sees a majority, and no two the same one.
    MajorityRing,
    /// Two groups that only one node in the middle can see.
    Bridge,
    /// What a minority sends does not arrive, but it hears the others; or the other way round.
    OneWay,
    /// Clients cannot reach some nodes; the nodes see each other.
    Client,
}

const SHAPES: [Shape; 8] = [
    Shape::Halves,
    Shape::Minority,
    Shape::IsolateOne,
    Shape::IsolateLeader,
    Shape::MajorityRing,
    Shape::Bridge,
    Shape::OneWay,
    Shape::Client,
];

/// The keys under which a plan has its sides, beside [`ORDER`].
pub(crate) const SHAPE: &str = "shape";
pub(crate) const SIZE: &str = "size";
const OUTWARDS: &str = "outwards";

/// The plan of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sides {
    pub shape: Shape,
    /// The nodes that take part. The first `size` of them are the first side.
    pub order: Vec<usize>,
    pub size: usize,
    /// Whether a one-way cut drops what the first side sends.
    pub outwards: bool,
}

impl Sides {
    pub fn of(plan: &Map<String, Json>) -> Result<Sides, Error> {
        Ok(Sides {
            shape: field(plan, SHAPE)?,
            order: field(plan, ORDER)?,
            size: field(plan, SIZE)?,
            outwards: field(plan, OUTWARDS)?,
        })
    }

    pub fn put_into(self, plan: &mut Map<String, Json>) {
        plan.insert(SHAPE.into(), json!(self.shape));
        plan.insert(ORDER.into(), self.order.into());
        plan.insert(SIZE.into(), self.size.into());
        plan.insert(OUTWARDS.into(), self.outwards.into());
    }
}

/// The fault `partition`.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Partition {
    /// Partition shapes to choose from: halves, minority, isolate-one, isolate-leader, majority-ring, bridge,
    /// one-way, client; default: all that the cluster allows.
    shapes: Option<Vec<Shape>>,
}

impl Validate for Partition {
    fn validate(&self) -> Result<(), Error> {
        match &self.shapes {
            Some(shapes) if shapes.is_empty() => Err(Error::Config(
                "`shapes` of `partition` is empty; list at least one, such as `halves`".into(),
            )),
            _ => Ok(()),
        }
    }

    fn reach(&self) -> Reach {
        Reach::Sides
    }

    fn needs_leader(&self) -> bool {
        self.shapes.as_ref().is_some_and(|shapes| shapes.contains(&Shape::IsolateLeader))
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        let (order, exact) = (draft.read_nodes(ORDER)?, draft.read_nodes(EXACT)?);
        let size = draft.read::<usize>(SIZE)?;
        let count = order.as_ref().map_or(draft.nodes, Vec::len);
        if let (Some(order), Some(exact)) = (&order, &exact)
            && !exact.iter().all(|node| order.contains(node))
        {
            return Err(draft.must_be(ORDER, "a list that includes the victim of the step"));
        }
        let shapes = self.shapes_for(draft, count, size)?;
        let drawn: Shape = field(&draft.drawn, SHAPE)?;
        if !shapes.contains(&drawn) || count < draft.nodes {
            let redrawn = Partition { shapes: Some(shapes) }.plan(draft.rng, count);
            draft.drawn.extend(redrawn.into_iter().filter(|(key, _)| key != ORDER));
        }
        if let Some(exact) = exact
            && field::<Shape>(&draft.drawn, SHAPE)?.allows(exact.len(), count)
        {
            draft.drawn.insert(SIZE.into(), exact.len().into());
        }
        Ok(())
    }
}

impl Partition {
    /// The shapes that a step's plan leaves to choose from, given its number of nodes and its `size`. Fails if there are
    /// none.
    fn shapes_for(&self, draft: &Draft<'_>, nodes: usize, size: Option<usize>) -> Result<Vec<Shape>, Error> {
        let given = draft.read::<Shape>(SHAPE)?;
        let ordered = draft.given.contains_key(ORDER);
        if given == Some(Shape::IsolateLeader) && !ordered && draft.target.status().is_none() {
            let target = draft.target.name();
            return Err(draft
                .wrong(SHAPE, &format!("needs a target that reports its leader, and `{target}` does not")));
        }
        let asked = given.map(|shape| vec![shape]).or_else(|| self.shapes.clone());
        let asked = asked.unwrap_or_else(|| SHAPES.to_vec());
        let listed = asked.iter().map(|shape| format!("`{}`", shape.name())).collect::<Vec<_>>().join(" or ");
        let mut shapes: Vec<Shape> = asked.into_iter().filter(|shape| shape.fits(nodes)).collect();
        if shapes.is_empty() {
            let problem = format!("has too few nodes ({nodes}) for the shape {listed}");
            return Err(match ordered {
                true => draft.wrong(ORDER, &problem),
                false => Error::Config(format!("`partition`: the cluster {problem}")),
            });
        }
        shapes.retain(|shape| size.is_none_or(|size| shape.allows(size, nodes)));
        if shapes.is_empty() {
            return Err(
                draft.must_be(SIZE, &format!("a number of nodes that {listed} can cut off from {nodes}"))
            );
        }
        // The leader would replace the first node of the given order.
        if ordered && shapes.len() > 1 {
            shapes.retain(|shape| *shape != Shape::IsolateLeader);
        }
        Ok(shapes)
    }
}

impl Shape {
    fn name(self) -> String {
        json!(self).as_str().unwrap_or_default().to_owned()
    }

    /// Whether the first side can have `size` of the nodes.
    fn allows(self, size: usize, nodes: usize) -> bool {
        match self {
            Shape::IsolateOne | Shape::IsolateLeader => size == 1,
            Shape::Client => (1..=nodes).contains(&size),
            // One node in the middle, and at least one beyond it.
            Shape::Bridge => (1..nodes.saturating_sub(1)).contains(&size),
            // A ring has no sides, so only the drawn value is accepted.
            Shape::MajorityRing => size == nodes / 2,
            Shape::Halves | Shape::Minority | Shape::OneWay => (1..nodes).contains(&size),
        }
    }

    /// Whether the cluster is large enough for this shape to cut links and differ from the other shapes.
    fn fits(self, nodes: usize) -> bool {
        match self {
            Shape::Client => nodes >= 1,
            Shape::MajorityRing => nodes >= 4,
            Shape::Bridge => nodes >= 3,
            _ => nodes >= 2,
        }
    }
}

#[async_trait]
impl Fault for Partition {
    fn name(&self) -> &str {
        "partition"
    }

    fn seen_by(&self) -> &'static str {
        "the network that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Links].into()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        if self.needs_leader() && target.status().is_none() {
            let target = target.name();
            return Err(Error::Config(format!(
                "`isolate-leader` needs a target that reports its leader, and `{target}` does not"
            )));
        }
        Ok(())
    }

    fn variations(&self) -> FaultVariations {
        hunted(
            12,
            2,
            &[],
            &[Shape::IsolateLeader, Shape::IsolateOne].map(|shape| json!({ "shapes": [shape] })),
        )
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let allowed: Vec<Shape> =
            self.shapes.as_deref().unwrap_or(&SHAPES).iter().copied().filter(|s| s.fits(nodes)).collect();
        let shape = if allowed.is_empty() { Shape::Client } else { allowed[rng.index(allowed.len())] };
        let mut order: Vec<usize> = (0..nodes).collect();
        rng.shuffle(&mut order);
        let minority = 1 + rng.index((nodes.saturating_sub(1) / 2).max(1));
        let size = match shape {
            Shape::Halves => 1 + rng.index(nodes - 1),
            Shape::Minority | Shape::OneWay | Shape::Client => minority,
            Shape::IsolateOne | Shape::IsolateLeader => 1,
            Shape::MajorityRing | Shape::Bridge => nodes / 2,
        };
        let mut plan = Map::new();
        Sides { shape, order, size, outwards: rng.chance(0.5) }.put_into(&mut plan);
        plan
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let (cut, victims, description) = match AimedLinks::of(plan)? {
            Some(aimed) => (aimed.each(), aimed.nodes, format!("cut the links {}", aimed.description)),
            None => resolve(plan, deployment)?,
        };
        let description = description + &AimedLinks::on_port(plan);
        let links = deployment.links()?;
        let before: Vec<u64> = cut.iter().map(|(a, b)| links.counters(*a, *b).cut).collect();
        let aimed = aimed_nodes(plan)?.and_then(|nodes| nodes.first().copied());
        let led = observed_leader(aimed, deployment);
        links.lay(on.id, cut.iter().map(|(a, b)| (*a, *b, LinkPolicy::cut())).collect()).await?;
        Ok(held(victims, description, move |_, on| async move {
            let links = on.deployment.links()?;
            let dropped: u64 =
                cut.iter().zip(&before).map(|((a, b), before)| links.counters(*a, *b).cut - before).sum();
            let leader = observed_leader(aimed, &on.deployment);
            links.lift(on.id).await?;
            let changed = leader.is_some() && leader != led;
            let mut measured = Map::new();
            measured.insert("links_cut".into(), cut.len().into());
            measured.insert("packets_dropped".into(), dropped.into());
            if leader.or(led).is_some() {
                measured.insert("leader_changed".into(), changed.into());
            }
            let note = if changed { "; the leader changed" } else { "" };
            Ok(Evidence {
                effective: dropped > 0,
                description: format!("{dropped} packets dropped on {} directed links{note}", cut.len()),
                measured,
            })
        }))
    }
}

/// The leader whose change is evidence: that of the aimed role if it has one, or else that of the run.
fn observed_leader(aimed: Option<usize>, deployment: &Deployment) -> Option<(usize, u64)> {
    match aimed.filter(|node| Group::of(&*deployment.target, *node).status.is_some()) {
        Some(node) => leader_of(deployment, node),
        None => deployment.leader.now(),
    }
}

fn resolve(plan: &Map<String, Json>, deployment: &Deployment) -> Result<Affected, Error> {
    let Sides { shape, mut order, size, outwards } = Sides::of(plan)?;
    let aimed = aimed_nodes(plan)?;
    let leader = aimed.map_or_else(|| deployment.leader.now(), |nodes| leader_among(deployment, &nodes));
    let leader = leader.map(|(leader, _)| leader);
    let first = match Named::of(plan)?.exact {
        Some(exact) => exact,
        None => leader
            .filter(|leader| shape == Shape::IsolateLeader && order.contains(leader))
            .into_iter()
            .collect(),
    };
    order.retain(|node| !first.contains(node));
    order.splice(..0, first);
    if order.iter().any(|n| *n >= deployment.nodes.len()) {
        return Err(Error::Config("the planned partition names nodes that are not in the cluster".into()));
    }
    if !shape.allows(size, order.len()) {
        let (shape, nodes) = (shape.name(), order.len());
        return Err(Error::Config(format!(
            "the planned partition `{shape}` cannot cut off {size} of {nodes} nodes"
        )));
    }
    let cut = links(shape, &order, size, outwards, &deployment.clients());
    let (inside, outside) = (names(deployment, &order[..size]), names(deployment, &order[size..]));
    let description = match shape {
        Shape::Halves | Shape::Minority => format!("cut {inside} from {outside}"),
        Shape::IsolateOne | Shape::IsolateLeader => {
            let leads = shape == Shape::IsolateLeader && leader == Some(order[0]);
            let outside = if order.len() == deployment.nodes.len() { "everyone" } else { &outside };
            format!("cut {}{inside} from {outside}", if leads { "the leader " } else { "" })
        }
        Shape::MajorityRing => {
            let ring: Vec<_> = order.iter().map(|n| deployment.name(*n)).collect();
            format!("left each node only its neighbours in the ring {}", ring.join(", "))
        }
        Shape::Bridge => {
            let middle = deployment.name(order[size]);
            format!("cut {inside} from {}, with {middle} seeing both", names(deployment, &order[size + 1..]))
        }
        Shape::OneWay if outwards => format!("dropped packets from {inside} to {outside} (one way)"),
        Shape::OneWay => format!("dropped packets from {outside} to {inside} (one way)"),
        Shape::Client => format!("cut clients from {inside}"),
    };
    let victims = match shape {
        Shape::MajorityRing => order,
        _ => order[..size].to_vec(),
    };
    Ok((cut, victims, description))
}

/// The directed links that a shape cuts: the first `size` nodes of `order` are inside.
fn links(
    shape: Shape,
    order: &[usize],
    size: usize,
    outwards: bool,
    clients: &[Endpoint],
) -> Vec<(Endpoint, Endpoint)> {
    let nodes = order.len();
    let mut cut = Vec::new();
    for (i, &a) in order.iter().enumerate() {
        if shape == Shape::Client && i < size {
            for &client in clients {
                cut.push((client, Endpoint::Node(a)));
                cut.push((Endpoint::Node(a), client));
            }
        }
        for (j, &b) in order.iter().enumerate() {
            let crosses = (i < size) != (j < size);
            let is_cut = i != j
                && match shape {
                    Shape::Client => false,
                    Shape::MajorityRing => {
                        let apart = i.abs_diff(j).min(nodes - i.abs_diff(j));
                        // A node and its `reach` neighbours on each side form a majority.
                        let reach = (nodes / 2).div_ceil(2);
                        apart > reach
                    }
                    Shape::Bridge => crosses && i != size && j != size,
                    Shape::OneWay => crosses && (i < size) == outwards,
                    Shape::Halves | Shape::Minority | Shape::IsolateOne | Shape::IsolateLeader => crosses,
                };
            if is_cut {
                cut.push((Endpoint::Node(a), Endpoint::Node(b)));
            }
        }
    }
    cut
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sees(cut: &[(Endpoint, Endpoint)], nodes: usize, from: usize) -> BTreeSet<usize> {
        (0..nodes).filter(|&to| !cut.contains(&(Endpoint::Node(from), Endpoint::Node(to)))).collect()
    }

    #[test]
    fn in_a_majority_ring_each_sees_a_majority_and_no_two_the_same() {
        for nodes in 4..=9 {
            let order: Vec<usize> = (0..nodes).collect();
            let cut = links(Shape::MajorityRing, &order, nodes / 2, true, &[]);
            let views: BTreeSet<_> = (0..nodes).map(|n| sees(&cut, nodes, n)).collect();
            assert!(views.iter().all(|v| 2 * v.len() > nodes && v.len() < nodes), "{nodes}: {views:?}");
            assert_eq!(views.len(), nodes, "{nodes}");
        }
    }

    #[test]
    fn a_bridge_is_seen_by_both_sides_which_do_not_see_each_other() {
        let cut = links(Shape::Bridge, &[4, 3, 2, 1, 0], 2, true, &[]);
        assert_eq!(sees(&cut, 5, 2), (0..5).collect());
        assert_eq!(sees(&cut, 5, 4), [2, 3, 4].into());
        assert_eq!(sees(&cut, 5, 0), [0, 1, 2].into());
    }

    #[test]
    fn one_way_is_one_way() {
        let out = links(Shape::OneWay, &[0, 1, 2], 1, true, &[]);
        assert_eq!(out, [(Endpoint::Node(0), Endpoint::Node(1)), (Endpoint::Node(0), Endpoint::Node(2))]);
        let inwards = links(Shape::OneWay, &[0, 1, 2], 1, false, &[]);
        assert_eq!(inwards, [(Endpoint::Node(1), Endpoint::Node(0)), (Endpoint::Node(2), Endpoint::Node(0))]);
    }

    #[test]
    fn client_cuts_leave_nodes_and_the_harness_alone() {
        let cut = links(Shape::Client, &[2, 0, 1], 1, true, &[0, 1].map(Endpoint::Client));
        assert_eq!(cut.len(), 4);
        assert!(cut.iter().all(|(a, b)| matches!(
            (a, b),
            (Endpoint::Client(_), Endpoint::Node(2)) | (Endpoint::Node(2), Endpoint::Client(_))
        )));
    }
}
