//! Rejects unknown names in `exclude` and `overrides`, which would silently match nothing.

use super::{ALL, Campaign, Choice, NONE, Select};
use crate::Registry;
use crate::suggest::hint;
use crate::yaml::{Complaint, Node, Place, Tree};

impl Campaign {
    /// Rejects names that are in neither the campaign nor the registry. The caller may still add a registered one.
    pub(super) fn check_selections(&self, registry: &Registry) -> Result<(), Complaint> {
        let excluded = self.exclude.iter().map(|select| ("exclude", select));
        let overridden = self.overrides.iter().map(|o| ("overrides", &o.of));
        let named = |choices: &[Choice]| choices.iter().map(|c| c.name.clone()).collect::<Vec<_>>();
        let kinds =
            |names: &mut dyn Iterator<Item = &'static str>| names.map(str::to_owned).collect::<Vec<_>>();
        let targets = [named(&self.targets), kinds(&mut registry.targets().iter().map(|k| k.name))].concat();
        let workloads =
            [named(&self.workloads), kinds(&mut registry.workloads().iter().map(|k| k.name))].concat();
        let own: Vec<Choice> = self.faults.iter().flatten().cloned().collect();
        let faults =
            [named(&own), kinds(&mut registry.faults().iter().map(|k| k.name).chain([NONE, ALL]))].concat();
        for (key, select) in excluded.chain(overridden) {
            let Select { target, workload, faults: fault } = select;
            for (what, names, known) in
                [("target", target, &targets), ("workload", workload, &workloads), ("fault", fault, &faults)]
            {
                if let Some(name) = names.iter().find(|name| !known.contains(name)) {
                    let hint = hint(name, known.iter().map(String::as_str));
                    let text = format!("no {what} is named `{name}`; {hint}");
                    return Err(Complaint::new(text, self.place_of(key, name)));
                }
            }
        }
        Ok(())
    }

    /// The position of the first value `name` under the top-level `key` of the campaign file.
    pub(super) fn place_of(&self, key: &str, name: &str) -> Option<Place> {
        let root = Node::parse(self.source.as_ref()?).ok()?;
        let Tree::Map(entries) = &root.tree else { return None };
        entries.iter().find(|(k, _)| k.name == key).and_then(|(_, below)| find(below, name))
    }
}

fn find(node: &Node, name: &str) -> Option<Place> {
    match &node.tree {
        Tree::Text(text) if text == name => Some(node.at),
        Tree::List(items) => items.iter().find_map(|item| find(item, name)),
        Tree::Map(entries) => entries.iter().find_map(|(_, value)| find(value, name)),
        _ => None,
    }
}
