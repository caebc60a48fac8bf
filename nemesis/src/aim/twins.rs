//! Partitions that put twins on different sides (Bano et al., Twins: BFT Systems Made Robust, 2021).

use squall_engine::described::Role;
use squall_engine::seed::Rng;

use crate::partition::{Shape, Sides};

/// Rearranges a drawn partition of the whole cluster. Each side gets every other twin of a role. The honest nodes are mostly
/// split evenly, because a fork needs a quorum on both sides.
pub(super) fn separated(drawn: Sides, roles: &[Role], rng: &mut Rng) -> Sides {
    let of = |role: &Role| drawn.order.iter().copied().filter(|node| role.nodes.contains(node)).collect();
    let twins: Vec<Vec<usize>> = roles.iter().filter(|role| role.keys.twins).map(of).collect();
    let is_honest = |node: &usize| !twins.iter().any(|copies| copies.contains(node));
    let mut first: Vec<usize> = drawn.order.iter().copied().filter(is_honest).collect();
    let half = first.len() / 2;
    let mut second = first.split_off(if rng.chance(0.5) { half } else { rng.index(half + 1) });
    for copies in &twins {
        first.extend(copies.iter().step_by(2));
        second.extend(copies.iter().skip(1).step_by(2));
    }
    Sides { shape: Shape::Halves, size: first.len(), order: [first, second].concat(), ..drawn }
}
