//! What squall's own crates need to know about plans. It is not part of the stable API.

use serde_json::{Map, Value as Json};

pub use crate::intensify::{LASTING, fails_only_once, hit_all, intensify, persist, widen};
pub use crate::own::own_fault;
use crate::partition::{SHAPE, SIZE, Shape};
pub use crate::sabotage::loss::FLUSHES;
pub use crate::sabotage::{Lies, Sabotage};
pub use crate::simplify::{Struck, simplify};
use crate::victims::{Named, Victims, field};

/// A step's plan for a cluster that has only its first `nodes` nodes left, or `None` if it cannot be adapted.
pub fn for_fewer_nodes(plan: &Map<String, Json>, nodes: usize) -> Option<Map<String, Json>> {
    let (mut plan, mut named) = (plan.clone(), Named::of(plan).ok()?);
    for places in [&mut named.nodes, &mut named.order, &mut named.exact].into_iter().flatten() {
        places.retain(|place| *place < nodes);
        if places.is_empty() {
            return None;
        }
    }
    if let (Some(Victims::Minority), Some(victims)) = (named.targets, &mut named.nodes) {
        victims.truncate((nodes.saturating_sub(1) / 2).max(1));
    }
    named.put_into(&mut plan);
    // Leave at least one node for the second side of a partition.
    if let Ok(size) = field::<usize>(&plan, SIZE) {
        if nodes < 2 || matches!(field(&plan, SHAPE), Ok(Shape::MajorityRing | Shape::Bridge)) {
            return None;
        }
        plan.insert(SIZE.into(), size.min(nodes - 1).into());
    }
    Some(plan)
}

/// A step's plan that hits all of these nodes.
pub fn hitting(nodes: &[usize]) -> Map<String, Json> {
    plan_of(Named { nodes: Some(nodes.to_vec()), ..Named::default() })
}

/// A step's plan that hits this node.
pub fn hitting_one(node: usize) -> Map<String, Json> {
    plan_of(Named { targets: Some(Victims::One), nodes: Some(vec![node]), ..Named::default() })
}

/// A step's plan for a partition that cuts the first node of `order` from the others.
pub fn isolating_first(order: Vec<usize>) -> Map<String, Json> {
    let mut plan = plan_of(Named { order: Some(order), ..Named::default() });
    plan.insert(SHAPE.into(), serde_json::json!(Shape::IsolateOne));
    plan
}

fn plan_of(named: Named) -> Map<String, Json> {
    let mut plan = Map::new();
    named.put_into(&mut plan);
    plan
}
