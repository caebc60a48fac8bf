//! Decodes the key `roles` of a description.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use squall_targets::declared::forms::{NodeCount, Ports, RoleName, RoleOf};
use squall_targets::declared::{
    ClientOf, Definition, On, ProgramOf, RoleDefinition, StepOf, Template, role_placeholders,
};

use super::decode::{Decode, Description, Scope, section};
use super::image;
use super::load::parse;
use super::nodes::{check_named, nodes_mentioned};
use super::values::entries;
use crate::campaign::MAX_NODES;
use crate::suggest::hint;
use crate::systems::{self, System};
use crate::yaml::{Complaint, Key, Node, Tree, text, whole};

/// Keys about nodes, which a description with roles has only within a role.
const OF_NODES: [&str; 12] = [
    "ports",
    "lists",
    "unprivileged",
    "shared",
    "setup",
    "programs",
    "start",
    "bootstrap",
    "ready",
    "healed",
    "leader",
    "logs",
];
/// Keys that a description with roles cannot have at all.
const UNSUPPORTED: [&str; 2] = ["members", "maintenance"];
/// The keys of a role that runs a shipped system.
const WITH_SYSTEM: [&str; 8] =
    ["system", "options", "count", "clients", "depends_on", "restart", "jobs", "healed"];
/// The keys of a role that runs once, beside those of an image.
const WITH_ONCE: [&str; 6] = ["once", "image", "command", "env", "depends_on", "restart"];
/// Words that placeholders and selectors use for something else.
pub(super) const RESERVED: [&str; 9] =
    ["all", "clients", "first", "localhost", "member", "option", "port", "shared", "writer"];

fn at(key: &Key, text: String) -> Complaint {
    Complaint::new(text, Some(key.at))
}

/// The shipped system that a role names, with its description.
fn system(role: &Node, scope: &Scope) -> Result<Option<(&'static System, Description)>, Complaint> {
    let named = if let Tree::Text(_) = role.tree { Some(role) } else { role.child("system") };
    let Some(node) = named else { return Ok(None) };
    let name = text(node)?;
    let names = systems::all().iter().map(|system| system.name);
    let system = systems::find(&name)
        .ok_or_else(|| node.complain(format!("no system is named `{name}`; {}", hint(&name, names))))?;
    // Without files of its own a system needs no folder, and a simulation then does not depend on where the cache is.
    let dir = match system.description().contains("{dir}") {
        true => system.folder().map_err(|e| node.complain(e.0))?,
        false => scope.dir.clone(),
    };
    let description = parse(&name, system.description().to_owned(), &dir).map_err(|e| node.complain(e.0))?;
    if !description.roles.is_empty() {
        return Err(node.complain(format!(
            "`{name}` has roles of its own, so it cannot be a role; copy them from `squall new-target copy --from {name}`"
        )));
    }
    Ok(Some((system, description)))
}

/// Adds the names and the placeholders of the `roles` to the scope, before anything that may use them is decoded.
pub(super) fn announce(description: &Node, roles: &Node, scope: &mut Scope) -> Result<(), Complaint> {
    for (key, _) in entries(description)? {
        if OF_NODES.contains(&&*key.name) {
            return Err(at(
                key,
                format!("a description with `roles` has `{}` within each role; move it there", key.name),
            ));
        } else if UNSUPPORTED.contains(&&*key.name) {
            return Err(at(key, format!("a description with `roles` cannot have `{}`", key.name)));
        }
    }
    for (key, role) in entries(roles)? {
        let name = &key.name;
        let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
        if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(fits) || name.len() > 40 {
            let rule = "up to 40 lowercase letters, digits, `-` and `_`, beginning with a letter";
            return Err(at(key, format!("a role's name is a host name, so it must be {rule}, not `{name}`")));
        } else if RESERVED.contains(&&**name) {
            return Err(at(key, format!("`{name}` is reserved; give the role another name")));
        }
        let ports = match (system(role, scope)?, role.child("ports")) {
            (Some((_, system)), _) => system.definition.ports,
            (None, Some(ports)) => Ports::decode(ports, &mut scope.clone())?,
            (None, None) => BTreeMap::new(),
        };
        scope.placeholders.extend(role_placeholders(name, ports.keys()));
        scope.roles.push(name.clone());
    }
    Ok(())
}

/// Decodes the roles of the description `whole`. The role that clients connect to comes first.
pub(super) fn decode(
    node: &Node,
    whole: &Definition,
    install: Option<&Template>,
    scope: &Scope,
) -> Result<Vec<RoleDefinition>, Complaint> {
    let (mut roles, mut chosen, mut hosts) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (key, value) in entries(node)? {
        let (mut role, has_clients) = role(key, value, whole, scope)?;
        if role.system_options.is_none() {
            role.install = install.cloned();
        }
        let numbered =
            (1..=role.count).filter(|_| role.count > 1).map(|number| format!("{}{number}", role.name));
        if let Some(twice) = numbered.chain([role.name.clone()]).find(|host| !hosts.insert(host.clone())) {
            return Err(at(key, format!("two roles have a host named `{twice}`; rename one")));
        }
        chosen.extend(has_clients.then_some(roles.len()));
        roles.push(role);
    }
    let nodes: usize = roles.iter().map(|role| role.count).sum();
    if !(1..=MAX_NODES as usize).contains(&nodes) {
        return Err(node.complain(format!("the roles must have 1 to {MAX_NODES} nodes in all, not {nodes}")));
    }
    check_cycles(node, &roles)?;
    if roles.iter().all(|role| role.once) {
        return Err(node.complain("every role has `once`, so nothing would be left to test"));
    }
    let first = match role_of_clients(&roles, chosen) {
        Err(text) if whole.has_client() => return Err(node.complain(text)),
        first => first.unwrap_or(0),
    };
    roles[..=first].rotate_right(1);
    roles.sort_by_key(|role| role.once);
    Ok(roles)
}

/// Decodes one role, and returns whether it says `clients: true`.
fn role(
    key: &Key,
    node: &Node,
    whole: &Definition,
    scope: &Scope,
) -> Result<(RoleDefinition, bool), Complaint> {
    let system = system(node, scope)?;
    let mut scope = scope.clone();
    if let Some((_, system)) = &system {
        scope.beside_system = true;
        scope.ports.clone_from(&system.definition.ports);
        scope.placeholders.extend(scope.ports.keys().map(|name| format!("port.{name}")));
    }
    let mut of: RoleOf = match node.tree {
        Tree::Text(_) => RoleOf::default(),
        _ => section(
            node,
            &mut scope,
            "a role: the name of a system, or a map with keys such as `command` and `count`",
        )?,
    };
    if let Some(job) = node.child("jobs").filter(|_| of.jobs.iter().any(|job| job.on != On::All)) {
        return Err(job.complain("a job runs once, on the role's first node; remove `on`, or use `setup`"));
    }
    let with_env =
        |own: &mut BTreeMap<String, Template>| *own = of.env.clone().into_iter().chain(own.clone()).collect();
    of.setup.iter_mut().chain(&mut of.jobs).for_each(|StepOf { env, .. }| with_env(env));
    let mut role = RoleDefinition::default();
    (role.name, role.count, role.restart) = (key.name.clone(), of.count.unwrap_or(1), of.restart);
    (role.depends_on, role.jobs) = (of.depends_on.clone(), of.jobs.clone());
    role.once = of.once;
    check_once(node, &of)?;
    role.image = image::decode(node, &mut of, scope.test_host.as_ref() == Some(&key.name))?.map(Arc::new);
    let has_clients = of.clients;
    let definition = match system {
        Some((system, description)) => {
            check_system(node, system, &description.definition, role.count)?;
            (role.system_options, role.install) = (Some(of.options), description.install);
            let healed = [description.definition.healed.clone(), of.healed].concat();
            let (client, maintenance) = (ClientOf::default(), BTreeMap::new());
            Definition { client, healed, members: None, maintenance, ..description.definition }
        }
        None => own_definition(key, node, of, whole, &scope)?,
    };
    let names = (1..=role.count).map(|number| format!("{}{number}", role.name));
    check_named(&definition, names.collect()).map_err(|text| at(key, text))?;
    role.definition = Arc::new(definition);
    Ok((role, has_clients))
}

/// A role with `once` has one command and nothing that is about a running node.
fn check_once(node: &Node, of: &RoleOf) -> Result<(), Complaint> {
    let keys = if of.once { entries(node)? } else { &[] };
    match keys.iter().find(|(key, _)| !WITH_ONCE.contains(&&*key.name) && !image::KEYS.contains(&&*key.name))
    {
        Some((key, _)) => {
            Err(at(key, format!("a role with `once` cannot have `{}`; remove one of them", key.name)))
        }
        None => Ok(()),
    }
}

fn check_system(
    node: &Node,
    system: &System,
    definition: &Definition,
    count: usize,
) -> Result<(), Complaint> {
    let name = system.name;
    if let Some((key, _)) =
        entries(node).unwrap_or_default().iter().find(|(key, _)| !WITH_SYSTEM.contains(&&*key.name))
    {
        return Err(at(
            key,
            format!(
                "`{name}` decides `{}` itself; beside `system` a role can have {}",
                key.name,
                WITH_SYSTEM[1..].join(", ")
            ),
        ));
    }
    let options = node.child("options").map(entries).transpose()?.unwrap_or_default();
    if let Some((key, _)) = options.iter().find(|(key, _)| !definition.options.contains_key(&key.name)) {
        let hint = hint(&key.name, definition.options.keys().map(String::as_str));
        return Err(at(key, format!("`{name}` has no option `{}`; {hint}", key.name)));
    }
    match nodes_mentioned(system.description()) as usize {
        needed if needed > count => Err(node.complain(format!("`{name}` needs `count: {needed}` or more"))),
        _ => Ok(()),
    }
}

fn own_definition(
    key: &Key,
    node: &Node,
    of: RoleOf,
    whole: &Definition,
    scope: &Scope,
) -> Result<Definition, Complaint> {
    if let Some(options) = node.child("options") {
        return Err(
            options.complain("`options` of a role are for its `system`; put your own at the top of the file")
        );
    }
    let mut programs = match (of.command, of.programs.is_empty()) {
        (Some(command), true) => vec![ProgramOf { name: key.name.clone(), command, ..ProgramOf::default() }],
        (None, false) => of.programs,
        (None, true) if scope.test_host.as_ref() == Some(&key.name) => Vec::new(),
        _ => {
            return Err(at(
                key,
                "a role needs exactly one of `command`, `programs` and `system`, or an `image`".to_owned(),
            ));
        }
    };
    for program in &mut programs {
        program.env = of.env.clone().into_iter().chain(program.env.clone()).collect();
    }
    Ok(Definition {
        name: whole.name.clone(),
        dir: whole.dir.clone(),
        package: whole.package.clone(),
        root: whole.root.clone(),
        options: whole.options.clone(),
        ports: of.ports,
        lists: of.lists,
        unprivileged: of.unprivileged,
        shared: of.shared,
        setup: of.setup,
        programs,
        start: of.start,
        bootstrap: of.bootstrap,
        ready: of.ready,
        healed: of.healed,
        leader: of.leader,
        logs: of.logs,
        members: of.members,
        maintenance: of.maintenance,
        ..Definition::default()
    })
}

fn check_cycles(node: &Node, roles: &[RoleDefinition]) -> Result<(), Complaint> {
    let mut waiting: Vec<&RoleDefinition> = roles.iter().collect();
    loop {
        let is_waiting = |name: &String| waiting.iter().any(|role| role.name == *name);
        let blocked: Vec<_> =
            waiting.iter().copied().filter(|role| role.depends_on.iter().any(is_waiting)).collect();
        let Some(first) = blocked.first() else { return Ok(()) };
        if blocked.len() == waiting.len() {
            let names: Vec<&str> = blocked.iter().map(|role| &*role.name).collect();
            let place = node.child(&first.name).and_then(|role| role.child("depends_on")).unwrap_or(node);
            return Err(place.complain(format!(
                "`depends_on` has a cycle, so these roles can never start: {}",
                names.join(", ")
            )));
        }
        waiting = blocked;
    }
}

/// `chosen` are the roles that say `clients: true`. A role of the user's own takes precedence over a shipped system.
fn role_of_clients(roles: &[RoleDefinition], chosen: Vec<usize>) -> Result<usize, String> {
    let with_port = |own: bool| -> Vec<usize> {
        let fits = |role: &RoleDefinition| {
            role.system_options.is_none() == own && role.definition.ports.contains_key("client")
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

impl Decode for NodeCount {
    type Value = usize;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        Ok(whole(node, 1, MAX_NODES as u64)? as usize)
    }
}

impl Decode for RoleName {
    type Value = String;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let name = text(node)?;
        if scope.roles.contains(&name) {
            return Ok(name);
        }
        Err(node.complain(format!(
            "no role is named `{name}`; {}",
            hint(&name, scope.roles.iter().map(String::as_str))
        )))
    }
}
