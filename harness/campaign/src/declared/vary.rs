//! The key `vary` of a description: what a hunt may change.

use std::collections::BTreeMap;

use serde_json::Value as Json;
use squall_engine::vary::{LeftOut, TargetVariations, Varied};
use squall_targets::declared::Definition;
use squall_targets::declared::internal::System;

use super::load::Descriptions;
use super::nodes::nodes_needed;
use super::values::entries;
use crate::Refused;
use crate::campaign::{Choice, MAX_NODES};
use crate::suggest::{hint, nearest};
use crate::yaml::{Complaint, Fields, Key, Node, Tree, list, positive_duration, text, whole};

/// What a hunt may vary about a described target, or `None` if the target has no description.
pub fn variations(target: &Choice) -> Result<Option<TargetVariations>, Refused> {
    Descriptions::default().variations(target)
}

impl Descriptions {
    /// See [`variations`].
    pub fn variations(&self, target: &Choice) -> Result<Option<TargetVariations>, Refused> {
        Ok(self.of(target)?.map(|loaded| with_defaults(&loaded.system, target)))
    }
}

fn with_defaults(system: &System, target: &Choice) -> TargetVariations {
    let (definition, mut variations) = (&system.whole, system.variations.clone());
    let needed = nodes_needed(system, &target.options);
    if !system.named_roles().is_empty() {
        variations.nodes = vec![needed];
    } else if variations.nodes.is_empty() {
        variations.nodes = match needed {
            1 if system.keys.may_lose.is_some() => vec![1],
            1 => Vec::new(),
            2 => vec![3, 3, 3, 5],
            // A description that names this many nodes may list all of them.
            named => vec![named],
        };
    }
    // A hunt sees only the options that the user gave or that it drew, so conditions on defaults are decided here.
    for left_out in &mut variations.left_out {
        let Some((option, value)) = &left_out.when else { continue };
        let is_set =
            target.options.get(option).is_some() || variations.options.iter().any(|o| o.name() == option);
        let plain = |default: &Json| default.as_str().map_or_else(|| default.to_string(), str::to_owned);
        if !is_set && definition.options.get(option).is_some_and(|default| plain(default) == *value) {
            left_out.when = None;
        }
    }
    variations
}

pub(super) fn decode(node: &Node, system: &System) -> Result<TargetVariations, Complaint> {
    if let Some(nodes) = node.child("nodes").filter(|_| !system.named_roles().is_empty()) {
        return Err(nodes.complain("the roles decide the number of nodes; remove `nodes` from `vary`"));
    }
    let definition = &system.whole;
    let mut fields = Fields::of(node, "a map such as `{nodes: [3, 5], options: {batch: [1, 100]}}`")?;
    let (f, mut all) = (&mut fields, TargetVariations::default());
    f.set("nodes", &mut all.nodes, |n| list(n, |n| Ok(whole(n, 1, MAX_NODES as u64)? as u32)))?;
    f.set("options", &mut all.options, |n| target_options(n, definition))?;
    f.set("workloads", &mut all.workloads, workload_options)?;
    f.set("leave_out", &mut all.left_out, |n| left_out(n, definition))?;
    let time = |node: &Node| positive_duration(node).map(Some);
    f.set("ready_limit", &mut all.patience.ready_limit, time)?;
    f.set("warm_up", &mut all.patience.warm_up, time)?;
    f.set("op_timeout", &mut all.patience.op_timeout, time)?;
    f.set("recovery_limit", &mut all.patience.recovery_limit, time)?;
    fields.finish()?;
    Ok(all)
}

fn check_option(name: &str, key: &Key, definition: &Definition) -> Result<(), Complaint> {
    if definition.options.contains_key(name) {
        return Ok(());
    }
    let hint = match definition.options.is_empty() {
        true => "add it to `options`".to_owned(),
        false => hint(name, definition.options.keys().map(String::as_str)),
    };
    Err(Complaint::new(format!("no option is named `{name}`; {hint}"), Some(key.at)))
}

fn target_options(node: &Node, definition: &Definition) -> Result<Vec<Varied>, Complaint> {
    let value = |node: &Node| match node.tree {
        Tree::Text(_) | Tree::Number(_) | Tree::Bool(_) => Ok(node.to_json_as_written()),
        _ => Err(node.complain(format!("an option's value must be a single value, found {}", node.kind()))),
    };
    let option = |(key, values): &(Key, Node)| {
        check_option(&key.name, key, definition)?;
        Ok(Varied::new(&key.name, 1.0, list(values, value)?))
    };
    entries(node)?.iter().map(option).collect()
}

fn workload_options(node: &Node) -> Result<BTreeMap<String, Vec<Varied>>, Complaint> {
    let kinds = squall_workloads::workloads();
    let mut all = BTreeMap::new();
    for (workload, options) in entries(node)? {
        let names = kinds.iter().map(|kind| kind.name);
        check_spelling(&workload.name, names).map_err(|text| Complaint::new(text, Some(workload.at)))?;
        let kind = kinds.iter().find(|kind| kind.name == workload.name);
        let mut varied = Vec::new();
        for (key, values) in entries(options)? {
            let value = |node: &Node| {
                let alone = serde_json::json!({ &key.name: node.to_json() });
                // Other errors may depend on the remaining options.
                match kind.and_then(|kind| (kind.build)(&alone).err()).map(|e| e.to_string()) {
                    Some(error) if error.starts_with("options of") => Err(node.complain(error)),
                    _ => Ok(node.to_json()),
                }
            };
            varied.push(Varied::new(&key.name, 1.0, list(values, value)?));
        }
        all.insert(workload.name.clone(), varied);
    }
    Ok(all)
}

fn left_out(node: &Node, definition: &Definition) -> Result<Vec<LeftOut>, Complaint> {
    let faults =
        squall_nemesis::faults().into_iter().map(|kind| kind.name).chain([squall_facts::faults::CRASHES]);
    let known: Vec<&str> =
        faults.chain(squall_workloads::workloads().into_iter().map(|kind| kind.name)).collect();
    let name = |node: &Node| {
        let name = text(node)?;
        check_spelling(&name, known.iter().copied()).map_err(|text| node.complain(text))?;
        Ok(name)
    };
    let Tree::Map(conditions) = &node.tree else {
        return Ok(list(node, name)?.iter().map(|name| LeftOut::always(name)).collect());
    };
    let mut all = Vec::new();
    for (key, names) in conditions {
        let names = list(names, name)?;
        match key.name.split_once('=') {
            Some((option, value)) => {
                check_option(option, key, definition)?;
                all.extend(names.iter().map(|name| LeftOut::when(name, option, value)));
            }
            None if key.name == "always" => all.extend(names.iter().map(|name| LeftOut::always(name))),
            None => {
                let text = format!("`{}` is neither `always` nor `option=value` of an option", key.name);
                return Err(Complaint::new(text, Some(key.at)));
            }
        }
    }
    Ok(all)
}

/// A name close to a built-in one is a typo. Any other name may belong to a custom binary.
fn check_spelling<'a>(name: &str, known: impl Iterator<Item = &'a str> + Clone) -> Result<(), String> {
    match nearest(name, known.clone()).filter(|_| !known.clone().any(|known| known == name)) {
        Some(meant) => Err(format!("there is no `{name}`; did you mean `{meant}`?")),
        None => Ok(()),
    }
}
