//! Compares the nodes that a description names with those of a cluster.

use serde_json::{Value as Json, json};
use squall_targets::declared::internal::{System, deciding_option};
use squall_targets::declared::{Definition, On};

use super::load::Descriptions;
use crate::Refused;
use crate::campaign::Choice;

/// Fails if an `on` in the target's description names a node that a cluster of `nodes` nodes lacks, so that a program
/// or a step would be left out. Targets without a description always pass.
pub fn check_nodes(target: &Choice, nodes: usize) -> Result<(), Refused> {
    Descriptions::default().check_nodes(target, nodes)
}

impl Descriptions {
    /// See [`check_nodes`].
    pub fn check_nodes(&self, target: &Choice, nodes: usize) -> Result<(), Refused> {
        // Named roles were checked against their `count` when they were read.
        let Some(loaded) = self.of(target)?.filter(|loaded| loaded.system.named_roles().is_empty()) else {
            return Ok(());
        };
        check_named(
            &loaded.system.roles[0].definition,
            (1..=nodes).map(|number| format!("n{number}")).collect(),
        )
        .map_err(|why| Refused(format!("{}: {why}", target.name)))
    }

    /// 1 if the description lets hunts try no other size. Several nodes would then be unrelated copies of one server.
    pub fn only_size(&self, target: &Choice) -> Option<usize> {
        let sizes = self.of(target).ok()??.system.variations.nodes.clone();
        (!sizes.is_empty() && sizes.iter().all(|nodes| *nodes == 1)).then_some(1)
    }

    /// The fewest nodes with which the target is still the same system, as far as its description shows.
    pub fn nodes_needed(&self, target: &Choice) -> u32 {
        self.of(target).ok().flatten().map_or(1, |loaded| nodes_needed(&loaded.system, &target.options))
    }
}

/// Checks every `on` against nodes with these names. `n1` means the first of them, whatever its name.
pub(super) fn check_named(definition: &Definition, names: Vec<String>) -> Result<(), String> {
    let has = |on: &On, i: usize| on.has(i, &names[i]) || on.has(i, &format!("n{}", i + 1));
    let selects = |ons: &[&On]| (0..names.len()).any(|i| ons.iter().all(|on| has(on, i)));
    for (what, on) in placements(definition).into_iter().filter(|(_, on)| deciding_option(on).is_none()) {
        let On::Names(wanted) = on else { continue };
        if wanted.is_empty() {
            return Err(format!("`on` of {what} is empty; list at least one node, such as n1"));
        }
        if let Some(missing) = wanted.iter().find(|name| !selects(&[&On::Names(vec![(*name).clone()])])) {
            let advice = match number(missing) {
                Some(number) if names[0] == "n1" => format!("use `--nodes {number}` or change `on`"),
                Some(number) => format!("use `count: {number}` or change `on`"),
                None => "use these names, or `all`, `first` or `rest` without brackets".to_owned(),
            };
            let names = names.join(", ");
            return Err(format!("`on` of {what} names `{missing}`, but the nodes are {names}; {advice}"));
        }
    }
    // Elsewhere `rest` may be empty: a system with replicas can also run on a single node.
    if definition.bootstrap.as_ref().is_some_and(|bootstrap| !selects(&[&bootstrap.on])) {
        return Err("`on: rest` of `bootstrap` matches no node; use at least 2 nodes".to_owned());
    }
    for program in &definition.programs {
        if let Some((on, _)) = &program.first_start
            && selects(&[on])
            && selects(&[&program.on])
            && !selects(&[on, &program.on])
        {
            let name = &program.name;
            return Err(format!(
                "`on` of the `first_start` of `{name}` matches no node that runs this program"
            ));
        }
    }
    Ok(())
}

/// Every `on` of a description, with what it belongs to.
fn placements(definition: &Definition) -> Vec<(String, &On)> {
    let mut all = Vec::new();
    for program in definition.programs.iter().chain(definition.members.iter().flat_map(|m| &m.joining)) {
        let name = &program.name;
        all.push((format!("the program `{name}`"), &program.on));
        all.extend(program.first_start.iter().map(|(on, _)| (format!("the `first_start` of `{name}`"), on)));
    }
    all.extend(definition.setup.iter().zip(1..).map(|(step, n)| (format!("step {n} of `setup`"), &step.on)));
    all.extend(definition.bootstrap.iter().map(|bootstrap| ("`bootstrap`".to_owned(), &bootstrap.on)));
    all
}

/// The highest node that a system or these `options` mention, in an `on` or as a host name. At least 2 if something runs
/// only on the `rest`. With named roles, all of their nodes.
pub(super) fn nodes_needed(system: &System, options: &Json) -> u32 {
    if let roles @ [_, ..] = system.named_roles() {
        return roles.iter().filter(|role| !role.once).map(|role| role.count as u32).sum();
    }
    let has_rest = placements(&system.roles[0].definition).iter().any(|(_, on)| **on == On::Rest);
    fewest_nodes(system).max(highest_in(options)).max(1 + u32::from(has_rest))
}

/// The highest node that the commands, files, options and placements of a plain description mention, at least 1.
pub(super) fn fewest_nodes(system: &System) -> u32 {
    let unnamed = Definition {
        name: String::new(),
        dir: "".into(),
        root: None,
        package: None,
        ..Definition::clone(&system.roles[0].definition)
    };
    highest_in(&json!([unnamed, system.whole.client, system.test, system.variations.options]))
}

fn highest_in(value: &Json) -> u32 {
    match value {
        Json::String(text) => nodes_mentioned(text),
        Json::Array(items) => items.iter().map(highest_in).max().unwrap_or(1),
        Json::Object(entries) => entries.values().map(highest_in).max().unwrap_or(1),
        _ => 1,
    }
}

/// The highest number of a node that a text names, at least 1.
fn nodes_mentioned(text: &str) -> u32 {
    // Scripts and configuration files have comments of their own.
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let lines = lines.map(|line| line.split_once(" # ").map_or(line, |(before, _)| before));
    // A hyphen belongs to the word, so that a flag such as `head -n5` names no node.
    let words = lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '-' && c != '_'));
    words.filter_map(number).max().unwrap_or(1)
}

/// The number in a node's name, such as 3 in `n3`.
fn number(name: &str) -> Option<u32> {
    name.strip_prefix('n').filter(|digits| digits.starts_with(|c| matches!(c, '1'..='9')))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a description with the given keys and programs beside a plain server.
    fn described(dir: &tempfile::TempDir, keys: &str, programs: &str) -> Choice {
        let text = format!(
            "name: t\nsupports: [read]\nready: {{command: 'true'}}\nclient: {{command: [c]}}\n{keys}\n\
             programs: [{{name: server, command: [s]}}, {programs}]\n"
        );
        let path = dir.path().join("t.yaml");
        std::fs::write(&path, text).unwrap();
        Choice::named(path.to_str().unwrap())
    }

    #[test]
    fn an_on_that_misses_a_node_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        for (keys, programs, nodes, error) in [
            (
                "",
                "{name: p, on: [db], command: [p]}",
                3,
                "the program `p` names `db`, but the nodes are n1, n2, n3",
            ),
            ("", "{name: p, on: [n1, n4], command: [p]}", 3, "use `--nodes 4`"),
            (
                "",
                "{name: p, on: first, first_start: {on: [n2], command: [f]}, command: [p]}",
                3,
                "no node that runs",
            ),
            ("", "{name: p, first_start: {on: [n0], command: [f]}, command: [p]}", 3, "names `n0`"),
            ("setup: [{command: a}, {on: [n9], command: b}]", "", 3, "step 2 of `setup` names `n9`"),
            ("bootstrap: {on: [n2], command: a}", "", 1, "`bootstrap` names `n2`"),
            ("bootstrap: {on: rest, command: a}", "", 1, "at least 2 nodes"),
        ] {
            let told = check_nodes(&described(&dir, keys, programs), nodes).unwrap_err().0;
            assert!(told.contains(error), "{told}");
        }
        assert!(check_nodes(&described(&dir, "", "{name: p, on: [n1, n4], command: [p]}"), 4).is_ok());
        assert!(check_nodes(&described(&dir, "", "{name: p, on: rest, command: [p]}"), 1).is_ok());
    }

    #[test]
    fn an_option_can_choose_the_nodes_of_a_program() {
        let dir = tempfile::tempdir().unwrap();
        let checked = |on: &str| {
            let program = format!("{{name: p, on: {on}, command: [p]}}");
            check_nodes(&described(&dir, "options: {extra: all}", &program), 3).map_err(|refused| refused.0)
        };
        assert_eq!(checked("'{option.extra}'"), Ok(()));
        assert!(checked("'{option.exrta}'").unwrap_err().contains("{option.exrta}"));
        assert!(checked("['{option.extra}']").unwrap_err().contains("without brackets"));
    }

    #[test]
    fn a_system_needs_the_nodes_that_it_mentions() {
        let dir = tempfile::tempdir().unwrap();
        for (keys, programs, needed) in [
            ("# n5 is only a comment", "{name: p, command: 'head -n7'}", 1),
            (
                "package: n8 # tried on n9\nrefuses: {clock: it broke n6}",
                "{name: p, command: 'p # not n5'}",
                1,
            ),
            ("", "{name: p, on: rest, command: [p]}", 2),
            ("", "{name: p, on: [n3], command: [p]}", 3),
            ("setup: {command: 'join n4:7000'}", "", 4),
        ] {
            assert_eq!(
                Descriptions::default().nodes_needed(&described(&dir, keys, programs)),
                needed,
                "{keys} {programs}"
            );
        }
    }
}
