//! Checks that a run's cluster has the nodes that its description and its faults name.

use serde_json::Map;
use squall_engine::described::is_of_description;
use squall_engine::losses::{MayLose, PREFIX};
use squall_engine::protocol::Target;
use squall_engine::seed::Seed;

use super::{Campaign, Choice, RunPlan};
use crate::internal::{Descriptions, descriptions};
use crate::yaml::{Complaint, Node, Place, Tree};
use crate::{Refused, Registry};

/// A part of a run that cannot be carried out.
pub(super) enum Infeasible {
    /// The step of the schedule with this index.
    Step(usize, String),
    /// The target or a random fault, at its position in the campaign file.
    Choice(Option<Place>, String),
}

impl RunPlan {
    /// Fails if the run would not do what its description, faults and schedule say, given its number of nodes.
    pub fn check_feasible(&self, registry: &Registry) -> anyhow::Result<()> {
        let target = registry.make_target(&self.target.name, &self.target.options)?;
        match self.feasibility(registry, &*target) {
            Ok(()) => Ok(()),
            Err(Infeasible::Step(_, why) | Infeasible::Choice(_, why)) => Err(Refused(why).into()),
        }
    }

    /// The fewest nodes with which the target is still the same system, as far as its description shows.
    pub fn nodes_needed(&self) -> u32 {
        Descriptions::default().nodes_needed(&self.target)
    }

    pub(super) fn feasibility(&self, registry: &Registry, target: &dyn Target) -> Result<(), Infeasible> {
        let nodes = self.nodes as usize;
        // An attached cluster has its own node names, and nothing is started on it.
        if self.provider.name() != crate::providers::ATTACH.name {
            descriptions(registry)
                .check_nodes(&self.target, nodes)
                .map_err(|e| Infeasible::Choice(self.target.at, e.0))?;
        }
        let make = |choice: &Choice| self.provider.make_fault(registry, choice);
        let scheduled = self.schedule.iter().flat_map(|step| &step.faults);
        let lossy = MayLose::of(target)
            .filter(|_| self.workload.name != PREFIX && !is_of_description(&self.workload.name));
        for (choice, may) in self.faults.iter().chain(scheduled).filter_map(|choice| Some((choice, lossy?))) {
            let includes = make(choice)
                .is_ok_and(|fault| fault.variations().includes.iter().any(|it| it == may.fault()));
            // `rotate` names the faults that it uses in its options.
            if choice.name == may.fault()
                || includes
                || choice.options.to_string().contains(&format!("\"{}\"", may.fault()))
            {
                let (target, fault, workload) = (target.name(), &choice.name, &self.workload.name);
                let why = format!(
                    "`{target}` may lose writes by `{fault}`, which the workload `{workload}` cannot allow for; use `{PREFIX}`"
                );
                return Err(Infeasible::Choice(choice.at, why));
            }
        }
        for choice in &self.faults {
            let drawn = make(choice)
                .and_then(|fault| Ok(fault.plan_with(&Map::new(), &mut Seed(0).fault(0), nodes, target)?));
            let located = |why: String| Infeasible::Choice(place_of_option(choice, &why).or(choice.at), why);
            drawn.map_err(|e| located(format!("{e:#}")))?;
        }
        for (index, step) in self.schedule.iter().enumerate() {
            let checked = step.build(&make).and_then(|step| Ok(step.check(nodes, target)?));
            checked.map_err(|e| Infeasible::Step(index, format!("{e:#}")))?;
        }
        Ok(())
    }
}

impl Campaign {
    /// Converts the reason to an error with a position in the campaign file.
    pub(super) fn locate(&self, infeasible: Infeasible) -> Complaint {
        match infeasible {
            Infeasible::Choice(at, why) => Complaint::new(why, at),
            Infeasible::Step(index, why) => {
                let faults = &self.schedule[index].faults;
                let in_options = faults.iter().find_map(|fault| place_of_option(fault, &why));
                let at = self.place_in_plan(index, &why).or(in_options).or(faults[0].at);
                Complaint::new(why, at)
            }
        }
    }

    /// The position of the key in a step's `plan` that the error `why` begins with.
    fn place_in_plan(&self, index: usize, why: &str) -> Option<Place> {
        let root = Node::parse(self.source.as_ref()?).ok()?;
        let schedule = root.child("schedule")?;
        let step = match &schedule.tree {
            Tree::List(steps) => steps.get(index)?,
            _ => schedule,
        };
        let Tree::Map(entries) = &step.child("plan")?.tree else { return None };
        entries.iter().find(|(key, _)| why.starts_with(&format!("`{}`", key.name))).map(|(key, _)| key.at)
    }
}

/// The position of the option that the error `why` begins with.
fn place_of_option(choice: &Choice, why: &str) -> Option<Place> {
    choice.options_at.iter().find(|(key, _)| why.starts_with(&format!("`{key}`"))).map(|(_, at)| *at)
}
