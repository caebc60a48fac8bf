//! The nodes that a run's faults are aimed at: one role, or the whole cluster.
//!
//! Scenarios are made for replicas of one program. So a run of a system with several roles draws a role first, and then
//! trouble within it, as `role.clj` of Jepsen restricts any nemesis to a role.

use std::ops::Range;

use serde_json::Value as Json;
use squall_campaign::campaign::{Choice, StepPlan};
use squall_engine::described::{Group, Role, all_tasks, roles};
use squall_engine::protocol::Target;

use super::dice::{Dice, set};
use super::scenario::Scenario;

/// The name of the choice, and its value for the whole cluster. No role can have that name.
pub const ROLE: &str = "role";
pub const WHOLE: &str = "all";
/// The weights of the whole cluster and of all roles together. Many bugs of applications need faults in two roles, or
/// between them.
const WEIGHTS: (u32, u32) = (2, 3);
/// The share of the random partitions that cut a whole role from the others, instead of some of its nodes.
const WHOLE_ROLE_CUT: f64 = 0.3;
/// The option with which a partition cuts some nodes of a role from the other roles too.
const FROM_OTHERS: &str = "from_others";
/// From this many nodes on, a fault needs them for a majority, which is meant within a role.
pub(super) const QUORUM: u32 = 3;

/// Where the faults of a run strike.
#[derive(Clone, Copy)]
pub(super) struct Scope<'a> {
    target: &'a dyn Target,
    /// `None` for the whole cluster.
    pub role: Option<&'a Role>,
}

impl<'a> Scope<'a> {
    pub fn whole(target: &'a dyn Target) -> Self {
        Scope { target, role: None }
    }

    /// The whole cluster, followed by each role that faults may choose if there are several.
    pub fn all(target: &'a dyn Target) -> Vec<Self> {
        let spared = target.described().map(|described| described.spared()).unwrap_or_default();
        let several = roles(target).iter().filter(|_| roles(target).len() > 1);
        let exposed = several.filter(|role| !spared.contains(&role.nodes.start));
        [None].into_iter().chain(exposed.map(Some)).map(|role| Scope { target, role }).collect()
    }

    /// Chooses a scope; a role is as likely as it has nodes. Also returns whether scenarios other than
    /// [`Scenario::Random`] suit it.
    pub fn draw(target: &'a dyn Target, dice: &mut Dice<'_>) -> (Self, bool) {
        let (whole, all) = (Scope::whole(target), Scope::all(target));
        if roles(target).is_empty() {
            return (whole, true);
        }
        // Stored hunts may have runs from before roles were drawn, which must stay what they were.
        let is_older = dice.is_pinned_without(&[ROLE, Scenario::CHOICE]);
        let weight = |scope: &Scope<'_>| scope.weight() * u32::from(scope.role.is_none() || !is_older);
        let weights: Vec<_> = all.iter().map(|scope| (scope.name(), weight(scope))).collect();
        let name = dice.pick(ROLE, &weights);
        let scope = all.iter().copied().find(|scope| Some(scope.name()) == name).unwrap_or(whole);
        (scope, !is_older && scope.has_scenarios())
    }

    pub fn weight(self) -> u32 {
        let size = |scope: Scope<'_>| scope.role.map_or(0, |role| role.nodes.len() as u32);
        match self.role {
            None => WEIGHTS.0 * Scope::all(self.target).into_iter().map(size).sum::<u32>().max(1),
            Some(_) => WEIGHTS.1 * size(self),
        }
    }

    pub fn has_scenarios(self) -> bool {
        self.role.is_some() || roles(self.target).len() <= 1
    }

    pub fn name(self) -> &'a str {
        self.role.map_or(WHOLE, |role| &role.name)
    }

    /// Its nodes in a cluster of this size.
    pub fn nodes(self, cluster: u32) -> Range<usize> {
        self.role.map_or(0..cluster as usize, |role| role.nodes.clone())
    }

    /// Whether it has the nodes for a fault that needs `least`, in a cluster of this size.
    pub fn has_nodes(self, least: u32, cluster: u32) -> bool {
        let largest = roles(self.target).iter().max_by_key(|role| role.nodes.len());
        let replicas = self.role.or(largest).map_or(cluster, |role| role.nodes.len() as u32);
        least <= if least < QUORUM { cluster } else { replicas }
    }

    pub fn knows_leader(self) -> bool {
        self.role.map_or_else(|| self.target.status().is_some(), |role| role.has_leader)
    }

    /// Its maintenance tasks.
    pub fn tasks(self) -> Vec<String> {
        self.role
            .map_or_else(|| all_tasks(self.target), |role| Group::of(self.target, role.nodes.start).tasks())
    }

    /// Limits a fault to the role.
    pub fn aim(self, mut fault: Choice) -> Choice {
        let Some(role) = self.role else { return fault };
        set(&mut fault.options, &["on"], role.name.clone().into());
        // The nodes of a role often coordinate only through another one, such as a store of locks.
        if fault.name == "partition" && role.nodes.len() > 1 {
            fault.options[FROM_OTHERS] = true.into();
        }
        fault
    }

    /// Limits the faults of a step to the role.
    pub fn aim_step(self, step: StepPlan) -> StepPlan {
        StepPlan { faults: step.faults.into_iter().map(|fault| self.aim(fault)).collect(), ..step }
    }

    /// Like [`Scope::aim`], for a random fault.
    pub fn aim_random(self, fault: Choice, dice: &mut Dice<'_>) -> Choice {
        let has_defaults = fault.options == Json::Null;
        let mut fault = self.aim(fault);
        if let Some(options) =
            fault.options.as_object_mut().filter(|all| has_defaults && all.contains_key(FROM_OTHERS))
            && dice.chance("fault.partition.whole_role", WHOLE_ROLE_CUT)
        {
            options.remove(FROM_OTHERS);
        }
        fault
    }
}
