//! The roles of one run, by the names that draws and reports have for them.

use std::collections::BTreeSet;
use std::ops::Range;

use squall_campaign::campaign::RunPlan;
use squall_cluster::connections::LOST_REPLY;
use squall_engine::described::{Group, roles};
use squall_facts::faults::Trait;

use super::space::{Space, WHOLE};

/// A role, or a whole system that has none.
#[derive(Clone, Debug)]
pub(super) struct Part {
    /// Its name in a track.
    pub scope: String,
    /// Its name in the report.
    pub label: String,
    pub nodes: Range<usize>,
    /// The faults that a hunt can aim at it.
    pub faults: BTreeSet<&'static str>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Layout {
    pub target: String,
    pub parts: Vec<Part>,
    /// The faults that its description defines, and all that the sweep may use.
    pub own_faults: BTreeSet<String>,
    pub swept: BTreeSet<String>,
    /// The nodes that only host the test.
    pub spared: Vec<usize>,
}

impl Layout {
    pub fn of(space: &Space<'_>, plan: &RunPlan) -> Layout {
        let Ok(target) = space.registry.make_target(&plan.target.name, &plan.target.options) else {
            return Layout::default();
        };
        let part = |scope: &str, label: String, nodes: Range<usize>| Part {
            scope: scope.to_owned(),
            label,
            faults: space.drawable(&*target, plan, scope, nodes.len()),
            nodes,
        };
        let prefix = if space.has_several_targets() { format!("{}/", target.name()) } else { String::new() };
        let parts = match roles(&*target) {
            [] => vec![part(WHOLE, target.name().to_owned(), 0..plan.nodes as usize)],
            [only] => vec![part(WHOLE, format!("{prefix}{}", only.name), only.nodes.clone())],
            all => all
                .iter()
                .map(|it| part(&it.name, format!("{prefix}{}", it.name), it.nodes.clone()))
                .collect(),
        };
        let own_faults: BTreeSet<_> = Group::all(&*target).iter().flat_map(Group::own_faults).collect();
        let built_in =
            Trait::OfApplications.faults().chain(Trait::ConnectionAge.faults()).chain([LOST_REPLY]);
        let swept = built_in
            .map(str::to_owned)
            .chain(own_faults.clone())
            .filter(|fault| space.may_sweep(plan, fault))
            .collect();
        let spared = target.described().map(|it| it.spared()).unwrap_or_default();
        Layout { target: target.name().to_owned(), parts, own_faults, swept, spared }
    }

    /// The roles of two nodes, if one role calls another. No proxy stands between replicas, and a test is not what is tested.
    pub fn caller_and_server(&self, from: Option<usize>, to: usize) -> Option<[&Part; 2]> {
        let both = [self.part_of(from.filter(|node| !self.spared.contains(node))?)?, self.part_of(to)?];
        (both[0].nodes != both[1].nodes).then_some(both)
    }

    pub fn part_of(&self, node: usize) -> Option<&Part> {
        self.parts.iter().find(|part| part.nodes.contains(&node))
    }
}
