//! Moves the victims of a drawn plan to the nodes of an aim, or into one of the target's roles.

use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::Error;
use squall_engine::described::{Group, Role, client_nodes, role_of, roles};
use squall_engine::protocol::{Fault, Target};
use squall_engine::seed::Rng;

use super::Aimed;
use crate::partition::{SHAPE, SIZE, Shape, Sides};
use crate::validate::Reach;
use crate::victims::{Chosen, Named, ORDER, Victims, field};

type Plan = Map<String, Json>;

/// The number of nodes, and what runs on them.
type Cluster<'a> = (usize, &'a dyn Target);

impl Aimed {
    /// Fails if the roles that `on` or the step's values name lack what the fault needs of them.
    pub(super) fn check_roles(
        &self,
        on: Option<&[usize]>,
        given: &Plan,
        target: &dyn Target,
    ) -> Result<(), Error> {
        if roles(target).is_empty() {
            return Ok(());
        }
        let (name, named) = (self.name(), Named::of(given)?);
        let groups = |nodes: &[usize]| -> Vec<Group<'_>> {
            let has = |group: &Group<'_>| nodes.iter().any(|node| group.nodes(0).contains(node));
            Group::all(target).into_iter().filter(has).collect()
        };
        let listed =
            |groups: &[Group<'_>]| groups.iter().map(|group| group.name).collect::<Vec<_>>().join("`, `");
        // A fault without victims follows its aim, whatever nodes a replay lists.
        let fixed = named.fixed().filter(|_| self.reach() != Reach::Cluster);
        if let Some((fault, nodes)) = self.fault.fault.of_group().zip(fixed.or(on)) {
            let groups = groups(nodes);
            if groups.len() > 1 {
                let (key, roles) = (if fixed.is_some() { "nodes" } else { "on" }, listed(&groups));
                return Err(Error::Config(format!(
                    "`{key}` of `{name}` has nodes of the roles `{roles}`, but the fault works within one role; name one"
                )));
            }
            groups.iter().try_for_each(|group| fault.fits_group(group, given))?;
        }
        let groups = on.filter(|_| fixed.is_none()).map(groups).unwrap_or_default();
        if self.needs_leader(given)?
            && !groups.is_empty()
            && groups.iter().all(|group| group.status.is_none())
        {
            return Err(without_leader(name, &listed(&groups)));
        }
        Ok(())
    }

    /// Whether the options or the step's values ask for a leader.
    fn needs_leader(&self, given: &Plan) -> Result<bool, Error> {
        let of_step = match self.reach() {
            Reach::Sides => field::<Option<Shape>>(given, SHAPE)?.map(|shape| shape == Shape::IsolateLeader),
            _ => Named::of(given)?.targets.map(Victims::needs_leader),
        };
        Ok(of_step.unwrap_or(self.fault.targets_need_leader || self.fault.fault.needs_leader()))
    }

    /// Adapts the `drawn` plan to the aim and to the target's roles. `given` are the values that a step fixes.
    pub(super) fn aimed(
        &self,
        mut drawn: Plan,
        given: Option<&Plan>,
        rng: &mut Rng,
        cluster: Cluster<'_>,
    ) -> Result<Plan, Error> {
        let on = self.aim.nodes(cluster.0, cluster.1)?;
        let (is_step, given) = (given.is_some(), given.cloned().unwrap_or_default());
        let named = Named::of(&given)?;
        match self.reach() {
            _ if named.fixed().is_some() => {}
            Reach::Cluster => {}
            Reach::Sides => self.aim_sides(&mut drawn, on, given, rng, cluster)?,
            reach @ (Reach::Victims | Reach::OneVictim) => {
                // A step hits every node that it names, unless it says how to choose among them.
                let is_whole = on.is_some() && is_step && !self.chooses && named.targets.is_none();
                let targets = match (is_whole, reach) {
                    (true, Reach::OneVictim) => Victims::One,
                    (true, _) => Victims::All,
                    (false, _) => Chosen::of(&drawn)?.targets,
                };
                let among = match on {
                    Some(on) => Some(on),
                    None => self.candidates(targets, (&drawn, &given), rng, cluster)?,
                };
                if let Some(among) = among {
                    Chosen::draw(rng, among, &[targets]).put_into(&mut drawn);
                }
            }
        }
        Ok(drawn)
    }

    /// The nodes among which a fault without an aim takes these victims; `None` for the whole cluster. A minority, a
    /// majority and a leader are meant within one role.
    fn candidates(
        &self,
        targets: Victims,
        (drawn, given): (&Plan, &Plan),
        rng: &mut Rng,
        (nodes, target): Cluster<'_>,
    ) -> Result<Option<Vec<usize>>, Error> {
        let (of_group, exposed) = (self.fault.fault.of_group(), self.exposed(nodes, target));
        let suits = |role: &&Role| {
            of_group.is_none_or(|fault| fault.fits_group(&Group::of(target, role.nodes.start), drawn).is_ok())
        };
        let suited: Vec<&Role> = roles(target).iter().filter(suits).collect();
        let with_leader: Vec<&Role> = suited.iter().copied().filter(|role| role.has_leader).collect();
        let role = match suited.first() {
            None => None,
            Some(_) if targets.needs_leader() && !with_leader.is_empty() => {
                Some(with_leader[rng.index(with_leader.len())])
            }
            Some(first) if of_group.is_some() && self.needs_leader(given)? => {
                return Err(without_leader(self.name(), &first.name));
            }
            Some(_) if of_group.is_some() => Some(suited[rng.index(suited.len())]),
            Some(_) if matches!(targets, Victims::One | Victims::All) => None,
            Some(_) => role_of(target, exposed[rng.index(exposed.len())]),
        };
        Ok(role.map(|role| role.nodes.clone().collect()).or(Some(exposed).filter(|some| some.len() < nodes)))
    }

    /// The nodes that the fault may choose by itself. The links of a spared node are affected like those of any client.
    fn exposed(&self, nodes: usize, target: &dyn Target) -> Vec<usize> {
        let is_on_links =
            self.needs().iter().any(|need| matches!(need, Capability::Links | Capability::LinkQuality));
        let spared = target
            .described()
            .filter(|_| !is_on_links)
            .map(|described| described.spared())
            .unwrap_or_default();
        (0..nodes).filter(|node| !spared.contains(node)).collect()
    }

    /// Twins contradict each other best when they are apart, so half of the free partitions and all free `halves` do that.
    fn separates_twins(&self, drawn: Shape, given: &Plan, rng: &mut Rng, target: &dyn Target) -> bool {
        let may_change_shape = !self.has_shapes && !given.contains_key(SHAPE);
        roles(target).iter().any(|role| role.keys.twins)
            && !(self.aim.names_links() || given.contains_key(SIZE) || given.contains_key(ORDER))
            && (drawn == Shape::Halves || may_change_shape && rng.chance(0.5))
    }

    fn aim_sides(
        &self,
        drawn: &mut Plan,
        on: Option<Vec<usize>>,
        mut given: Plan,
        rng: &mut Rng,
        (nodes, target): Cluster<'_>,
    ) -> Result<(), Error> {
        let sides = Sides::of(drawn)?;
        let others = |of: &[usize]| -> Vec<usize> { (0..nodes).filter(|node| !of.contains(node)).collect() };
        let among = match on {
            Some(on) if !self.chooses && !given.contains_key(SHAPE) && !given.contains_key(SIZE) => {
                if on.len() == nodes {
                    let text = "`on` of `partition` names every node, so there is none to cut them from; add `shapes`";
                    return Err(Error::Config(text.into()));
                }
                let (size, order) = (on.len(), [on.clone(), others(&on)].concat());
                Sides { shape: Shape::Halves, order, size, ..sides }.put_into(drawn);
                return Ok(());
            }
            Some(on) => on,
            None if self.separates_twins(sides.shape, &given, rng, target) => {
                super::twins::separated(sides, roles(target), rng).put_into(drawn);
                return Ok(());
            }
            None if sides.shape == Shape::Client && !roles(target).is_empty() => {
                (0..client_nodes(target, nodes)).collect()
            }
            None => return Ok(()),
        };
        if sides.shape == Shape::Client {
            given.insert(SHAPE.into(), serde_json::json!(Shape::Client));
        }
        let mut sides = Sides::of(&self.fault.plan_with(&given, rng, among.len(), target)?)?;
        sides.order.iter_mut().for_each(|place| *place = among[*place]);
        // A ring has no second side.
        if self.aim.from_others == Some(true) && sides.shape != Shape::MajorityRing {
            sides.order.extend(others(&among));
        }
        sides.put_into(drawn);
        Ok(())
    }
}

fn without_leader(fault: &str, roles: &str) -> Error {
    Error::Config(format!(
        "`{fault}` is aimed at a leader or follower, but `{roles}` reports no leader; give the role a `leader` probe"
    ))
}
