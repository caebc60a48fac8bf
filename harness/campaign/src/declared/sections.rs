//! Decoders for the maps with fixed keys in a description, with the rules that involve several keys.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_engine::described::OWN_FAULT;
use squall_targets::declared::internal::forms::{FirstStart, LeaderProbe, Lists, Map, Probe, SharedItems};
use squall_targets::declared::internal::{OwnFaultOf, OwnFaults, TlsOf};
use squall_targets::declared::{
    Bootstrap, ClientOf, CommandOf, ListOf, Membership, On, ProbeOf, ProgramOf, SharedOf, StepOf,
};

use super::decode::{Decode, Scope, section};
use super::values::entries;
use crate::yaml::{Complaint, Node};

const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
const LEADER_PROBE_TIMEOUT: Duration = Duration::from_secs(2);

fn probe(node: &Node, scope: &mut Scope, default_limit: Duration) -> Result<ProbeOf, Complaint> {
    let expected = "a map such as `{port: client}`, `{http: /health, port: client}` or `{command: […]}`";
    let Probe { http, command, port, contains, limit, .. } = section(node, scope, expected)?;
    match (http, command, port) {
        (None, None, Some(port)) => Ok(ProbeOf::Port(port)),
        (Some(path), None, Some(port)) => Ok(ProbeOf::Http { port, path, contains }),
        (None, Some(command), None) => {
            Ok(ProbeOf::Command { command, contains, limit: limit.unwrap_or(default_limit) })
        }
        (Some(_), None, None) => Err(node.complain("`http` needs a `port`")),
        _ => Err(node.complain(format!("expected exactly one kind of probe: {expected}"))),
    }
}

impl Decode for Probe {
    type Value = ProbeOf;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        probe(node, scope, PROBE_TIMEOUT)
    }
}

impl Decode for LeaderProbe {
    type Value = ProbeOf;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        probe(node, scope, LEADER_PROBE_TIMEOUT)
    }
}

impl Decode for ListOf {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        section(node, scope, "a map such as `{each: \"{address}:2380\", join: \",\"}`")
    }
}

impl Decode for Lists {
    type Value = BTreeMap<String, ListOf>;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        // Lists cannot contain other lists, so their names are added afterwards.
        let lists = Map::<ListOf>::decode(node, scope)?;
        for (key, _) in entries(node)? {
            // A list may shadow `{run}`, because descriptions older than that placeholder use the name.
            if !scope.placeholders.insert(key.name.clone()) && key.name != "run" {
                let text = format!("`{}` is a placeholder already; rename the list", key.name);
                return Err(Complaint::new(text, Some(key.at)));
            }
        }
        Ok(lists)
    }
}

impl Decode for SharedItems {
    type Value = Vec<SharedOf>;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let mut items: Vec<SharedOf> = Vec::new();
        for (key, value) in entries(node)? {
            let item: SharedOf = section(value, scope, "a map with `command`, `copy` or both")?;
            if item.command.is_none() && item.copy.is_empty() {
                return Err(value.complain("a shared item needs `command`, `copy` or both"));
            }
            if item.after.is_none() && items.iter().any(|earlier| earlier.after.is_some()) {
                return Err(value.complain("shared items without `after` must come before those with it"));
            }
            scope.placeholders.extend(item.command.is_some().then(|| format!("shared.{}", key.name)));
            items.push(SharedOf { name: key.name.clone(), ..item });
        }
        Ok(items)
    }
}

impl Decode for StepOf {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let step: Self = section(node, scope, "a step: a map with `command`, `files` or both")?;
        if step.command.is_none() && step.files.is_empty() {
            return Err(node.complain("a step needs `command`, `files` or both"));
        }
        Ok(step)
    }
}

impl Decode for ProgramOf {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let program: Self = section(node, scope, "a program: a map with `name` and `command`")?;
        if program.name.contains('/') {
            let text = format!("a program's `name` must be a file name without `/`, not `{}`", program.name);
            return Err(node.complain(text));
        }
        Ok(program)
    }
}

impl Decode for FirstStart {
    type Value = (On, CommandOf);

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let start: Self = section(node, scope, "a map such as `{on: first, command: […]}`")?;
        Ok((start.on, start.command))
    }
}

impl Decode for Bootstrap {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        section(node, scope, "a map such as `{on: first, command: […]}`")
    }
}

impl Decode for Membership {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        section(node, scope, "a map with the commands `list`, `add` and `remove`")
    }
}

impl Decode for TlsOf {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        section(node, scope, "a map such as `{certificate: cert.pem, key: key.pem}`")
    }
}

impl Decode for OwnFaults {
    type Value = BTreeMap<String, OwnFaultOf>;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let expected = "a map with the commands `begin`, `end` and `prove`";
        let not_a_map = |_| {
            node.complain("`faults` here defines faults of your own by name; choose faults in a campaign or with `--faults`")
        };
        let mut faults = BTreeMap::new();
        for (key, value) in entries(node).map_err(not_a_map)? {
            if !key.name.starts_with(OWN_FAULT)
                || !key.name.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c))
            {
                let text = format!(
                    "`{}` cannot name a fault; use `{OWN_FAULT}` followed by letters, digits, `-` and `_`",
                    key.name
                );
                return Err(Complaint::new(text, Some(key.at)));
            }
            faults.insert(key.name.clone(), section(value, scope, expected)?);
        }
        Ok(faults)
    }
}

impl Decode for ClientOf {
    type Value = Self;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        // A client runs outside the nodes, so it cannot use the placeholders of a node.
        let mut scope = scope.clone();
        scope.placeholders.retain(|name| {
            matches!(name.as_str(), "dir" | "root")
                || name.split_once('.').is_some_and(|(role, _)| scope.roles.iter().any(|other| other == role))
                || ["port.", "option.", "shared."].iter().any(|prefix| name.starts_with(prefix))
        });
        section(node, &mut scope, "the client: a map with `command`")
    }
}
