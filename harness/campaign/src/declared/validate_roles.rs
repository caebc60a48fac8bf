//! The rules for the roles of a system as a whole, whichever format they come from.

use std::collections::{BTreeMap, BTreeSet};

use squall_targets::declared::Definition;
use squall_targets::declared::internal::{RoleDefinition, role_placeholders};

use super::decode::Scope;
use crate::campaign::MAX_NODES;

/// Words that placeholders and selectors use for something else.
pub(super) const RESERVED: [&str; 9] =
    ["all", "clients", "first", "localhost", "member", "option", "port", "shared", "writer"];

/// Why roles do not make a system.
pub(super) enum Mismatch {
    /// A problem of the role with this name.
    Role(String, String),
    /// A problem of the dependencies of the role with this name.
    Dependencies(String, String),
    All(String),
}

/// Adds the name and the placeholders of a role to the scope, before anything that may use them is decoded.
pub(super) fn announce(name: &str, ports: &BTreeMap<String, u16>, scope: &mut Scope) -> Result<(), String> {
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
    if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(fits) || name.len() > 40 {
        let rule = "up to 40 lowercase letters, digits, `-` and `_`, beginning with a letter";
        return Err(format!("a role's name is a host name, so it must be {rule}, not `{name}`"));
    } else if RESERVED.contains(&name) {
        return Err(format!("`{name}` is reserved; give the role another name"));
    }
    scope.placeholders.extend(role_placeholders(name, ports.keys()));
    scope.roles.push(name.to_owned());
    Ok(())
}

/// Checks the roles of `whole`, each with whether it says `clients: true`, and puts them into the order of their nodes.
pub(super) fn arrange(
    all: Vec<(RoleDefinition, bool)>,
    whole: &Definition,
) -> Result<Vec<RoleDefinition>, Mismatch> {
    let chosen = (0..all.len()).filter(|at| all[*at].1).collect();
    let mut roles: Vec<RoleDefinition> = all.into_iter().map(|(role, _)| role).collect();
    let nodes: usize = roles.iter().map(|role| role.count).sum();
    if !(1..=MAX_NODES as usize).contains(&nodes) {
        return Err(Mismatch::All(format!("the roles must have 1 to {MAX_NODES} nodes in all, not {nodes}")));
    }
    let mut hosts = BTreeSet::new();
    for role in &roles {
        let numbered =
            (1..=role.count).filter(|_| role.count > 1).map(|number| format!("{}{number}", role.name));
        if let Some(twice) = numbered.chain([role.name.clone()]).find(|host| !hosts.insert(host.clone())) {
            let text = format!("two roles have a host named `{twice}`; rename one");
            return Err(Mismatch::Role(role.name.clone(), text));
        }
    }
    check_cycles(&roles)?;
    if roles.iter().all(|role| role.once) {
        return Err(Mismatch::All("every role has `once`, so nothing would be left to test".to_owned()));
    }
    if roles.iter().all(|role| role.once || role.keys.twins) {
        return Err(Mismatch::All("twins are not judged; add a role for the honest nodes".to_owned()));
    }
    let first = match role_of_clients(&roles, chosen) {
        Err(text) if whole.has_client() => return Err(Mismatch::All(text)),
        first => first.unwrap_or(0),
    };
    roles[..=first].rotate_right(1);
    roles.sort_by_key(|role| role.once);
    Ok(roles)
}

fn check_cycles(roles: &[RoleDefinition]) -> Result<(), Mismatch> {
    let mut waiting: Vec<&RoleDefinition> = roles.iter().collect();
    loop {
        let is_waiting = |name: &String| waiting.iter().any(|role| role.name == *name);
        let blocked: Vec<_> =
            waiting.iter().copied().filter(|role| role.depends_on.iter().any(is_waiting)).collect();
        let Some(first) = blocked.first() else { return Ok(()) };
        if blocked.len() == waiting.len() {
            let names: Vec<&str> = blocked.iter().map(|role| &*role.name).collect();
            let text =
                format!("`depends_on` has a cycle, so these roles can never start: {}", names.join(", "));
            return Err(Mismatch::Dependencies(first.name.clone(), text));
        }
        waiting = blocked;
    }
}

/// `chosen` are the roles that say `clients: true`. A role of the user's own takes precedence over a shipped system.
fn role_of_clients(roles: &[RoleDefinition], chosen: Vec<usize>) -> Result<usize, String> {
    let with_port = |own: bool| -> Vec<usize> {
        let fits = |role: &RoleDefinition| {
            role.system.is_none() == own && !role.keys.twins && role.definition.ports.contains_key("client")
        };
        (0..roles.len()).filter(|at| fits(&roles[*at])).collect()
    };
    let found = [chosen, with_port(true), with_port(false)].into_iter().find(|found| !found.is_empty());
    match found.unwrap_or_default()[..] {
        [one] => Ok(one),
        [] => Err(
            "no role has a port `client`; add one, or mark the role that clients use with `clients: true`"
                .to_owned(),
        ),
        ref several => {
            let names: Vec<&str> = several.iter().map(|at| &*roles[*at].name).collect();
            Err(format!(
                "clients could connect to any of {}; mark exactly one with `clients: true`",
                names.join(", ")
            ))
        }
    }
}
