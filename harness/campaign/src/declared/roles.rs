//! Decodes the key `roles` of a description.

use std::collections::BTreeMap;
use std::sync::Arc;

use squall_engine::described::RoleKeys;
use squall_targets::declared::internal::forms::{NodeCount, Ports, RoleName, RoleOf};
use squall_targets::declared::internal::{
    BUILT_IN, ForFaults, ImageOf, RoleDefinition, System, ports_of_built_in,
};
use squall_targets::declared::{ClientOf, Definition, On, ProgramOf, StepOf, Template};

use super::decode::{Decode, Scope, with_node_keys};
use super::image;
use super::load::parse;
use super::nodes::{check_named, fewest_nodes};
use super::validate_roles::{self, Mismatch};
use super::values::entries;
use crate::campaign::MAX_NODES;
use crate::suggest::hint;
use crate::systems;
use crate::yaml::{Complaint, Key, Node, Tree, text, whole};

/// The keys of a role that has a `system`.
const WITH_SYSTEM: [&str; 13] = [
    "system",
    "options",
    "count",
    "clients",
    "depends_on",
    "restart",
    "jobs",
    "healed",
    "state",
    "tls",
    "client_tls",
    "faults",
    "publish",
];
/// The keys of a role that runs once, beside those of an image.
const WITH_ONCE: [&str; 6] = ["once", "image", "command", "env", "depends_on", "restart"];

fn at(key: &Key, text: String) -> Complaint {
    Complaint::new(text, Some(key.at))
}

/// The name and the model of the shipped system or built-in target that a role names.
fn system(role: &Node, scope: &Scope) -> Result<Option<(String, System)>, Complaint> {
    let named = if let Tree::Text(_) = role.tree { Some(role) } else { role.child("system") };
    let Some(node) = named else { return Ok(None) };
    let name = text(node)?;
    if let Some(ports) = ports_of_built_in(&name) {
        // The target makes the command itself; faults and probes need only the name of its program.
        let programs = vec![ProgramOf { name: name.clone(), ..ProgramOf::default() }];
        let definition = Definition {
            name: name.clone(),
            dir: scope.dir.clone(),
            ports,
            programs,
            ..Definition::default()
        };
        return Ok(Some((name, System::plain(definition, Default::default()))));
    }
    let names = systems::all().iter().map(|system| system.name).chain(BUILT_IN);
    let shipped = systems::find(&name).ok_or_else(|| {
        node.complain(format!("no system that can be a role is named `{name}`; {}", hint(&name, names)))
    })?;
    // Without files of its own a system needs no folder, so it also runs where the cache cannot be written.
    let dir = match shipped.description().contains("{dir}") {
        true => shipped.folder().map_err(|e| node.complain(e.0))?,
        false => scope.dir.clone(),
    };
    let system = parse(&name, shipped.description().to_owned(), &dir).map_err(|e| node.complain(e.0))?;
    if !system.named_roles().is_empty() {
        return Err(node.complain(format!(
            "`{name}` has roles of its own, so it cannot be a role; copy them from `squall new-target copy --from {name}`"
        )));
    }
    Ok(Some((name, system)))
}

/// Adds the names and the placeholders of the `roles` to the scope.
pub(super) fn announce_all(roles: &Node, scope: &mut Scope) -> Result<(), Complaint> {
    if matches!(roles.tree, Tree::Null) {
        let example = "`db: postgresql` or `app: {command: [./server], ports: {client: 8000}}`";
        return Err(
            roles.complain(format!("`roles` is empty; write your services below it, such as {example}"))
        );
    }
    if entries(roles)?.is_empty() {
        return Err(roles.complain(format!("the roles must have 1 to {MAX_NODES} nodes in all, not 0")));
    }
    for (key, role) in entries(roles)? {
        let ports = match system(role, scope)? {
            Some((_, system)) => system.whole.ports.clone(),
            None => ports(role, scope)?.unwrap_or_default(),
        };
        validate_roles::announce(&key.name, &ports, scope).map_err(|text| at(key, text))?;
    }
    Ok(())
}

/// The key `ports` of a role.
pub(super) fn ports(role: &Node, scope: &Scope) -> Result<Option<BTreeMap<String, u16>>, Complaint> {
    role.child("ports").map(|ports| Ports::decode(ports, &mut scope.clone())).transpose()
}

/// Decodes the roles of the description `whole`. The role that clients connect to comes first.
pub(super) fn decode(
    node: &Node,
    whole: &Definition,
    scope: &Scope,
) -> Result<Vec<RoleDefinition>, Complaint> {
    let written = entries(node)?;
    let roles =
        written.iter().map(|(key, value)| role(key, value, whole, scope)).collect::<Result<_, _>>()?;
    validate_roles::arrange(roles, whole).map_err(|mismatch| match mismatch {
        Mismatch::Role(name, text) => {
            Complaint::new(text, written.iter().find(|(key, _)| key.name == name).map(|(key, _)| key.at))
        }
        Mismatch::Dependencies(name, text) => {
            node.child(&name).and_then(|role| role.child("depends_on")).unwrap_or(node).complain(text)
        }
        Mismatch::All(text) => node.complain(text),
    })
}

/// The keys of a role, or of a Compose service.
#[derive(Default)]
pub(super) struct Written {
    pub of: RoleOf,
    pub keys: RoleKeys,
    pub for_faults: ForFaults,
    /// The keys about its nodes.
    pub nodes: Definition,
    pub image: Option<ImageOf>,
}

impl Written {
    pub fn decode(node: &Node, scope: &mut Scope) -> Result<Written, Complaint> {
        let expected = "a role: the name of a system, or a map with keys such as `command` and `count`";
        let (of, keys, for_faults, nodes): (RoleOf, _, _, _) = with_node_keys(node, scope, expected)?;
        if let Some(job) = node.child("jobs").filter(|_| of.jobs.iter().any(|job| job.on != On::All)) {
            return Err(
                job.complain("a job runs once, on the role's first node; remove `on`, or use `setup`")
            );
        }
        Ok(Written { of, keys, for_faults, nodes, image: None })
    }

    /// The role `name` of `whole`, and whether it says `clients: true`. `system` is what it runs, if it names one.
    pub fn into_role(
        self,
        name: &str,
        whole: &Definition,
        system: Option<(String, System)>,
    ) -> Result<(RoleDefinition, bool), String> {
        let Written { mut of, keys, for_faults, mut nodes, image } = self;
        if let Some(command) = of.command {
            nodes.programs.push(ProgramOf { name: name.to_owned(), command, ..ProgramOf::default() });
        }
        let with_env = |own: &mut BTreeMap<String, Template>| {
            *own = of.env.clone().into_iter().chain(own.clone()).collect()
        };
        nodes.setup.iter_mut().chain(&mut of.jobs).for_each(|StepOf { env, .. }| with_env(env));
        let joining = nodes.members.iter_mut().flat_map(|members| &mut members.joining);
        nodes.programs.iter_mut().chain(joining).for_each(|program| with_env(&mut program.env));
        let base = match system {
            None => RoleDefinition { state: of.state, ..RoleDefinition::of(whole, nodes) },
            Some((name, system)) => {
                let mut definition =
                    Definition { client: ClientOf::default(), ..Definition::clone(&system.definition()) };
                definition.healed.extend(nodes.healed);
                RoleDefinition {
                    definition: Arc::new(definition),
                    system: Some(name),
                    system_options: of.options,
                    state: system.roles.into_iter().flat_map(|role| role.state).chain(of.state).collect(),
                    install: system.keys.install,
                    ..RoleDefinition::default()
                }
            }
        };
        let ports = &base.definition.ports;
        let published = of.publish.iter().map(|(name, port)| {
            let unknown = || {
                format!(
                    "`publish` names the port `{name}`, which this role lacks; {}",
                    hint(name, ports.keys().map(String::as_str))
                )
            };
            Ok((*port, *ports.get(name).ok_or_else(unknown)?))
        });
        let role = RoleDefinition {
            published: published.collect::<Result<_, String>>()?,
            name: name.to_owned(),
            count: of.count.unwrap_or(1 + usize::from(keys.twins)),
            depends_on: of.depends_on,
            once: of.once,
            image: image.map(Arc::new),
            jobs: of.jobs,
            keys,
            for_faults,
            ..base
        };
        check_named(&role.definition, (1..=role.count).map(|number| format!("{name}{number}")).collect())?;
        Ok((role, of.clients))
    }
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
    if let Some((name, system)) = &system {
        (scope.beside_system, scope.beside_built_in) = (true, BUILT_IN.contains(&&**name));
        scope.set_ports(&system.whole.ports);
    }
    let mut written = match node.tree {
        Tree::Text(_) => Written::default(),
        _ => Written::decode(node, &mut scope)?,
    };
    if written.of.once {
        check_once(node)?;
    }
    if written.keys.twins {
        check_twins(node, &written.of)?;
    }
    let (has_programs, runs_tests) =
        (!written.nodes.programs.is_empty(), scope.test_host.as_ref() == Some(&key.name));
    written.image = image::decode(node, &mut written.of, has_programs, runs_tests)?;
    if let Some((name, system)) = &system {
        check_system(node, name, system, written.of.count.unwrap_or(1))?;
    } else {
        check_no_options(node)?;
        let has_command = written.of.command.is_some();
        if has_command == has_programs && (has_command || !runs_tests) {
            let text = "a role needs exactly one of `command`, `programs` and `system`, or an `image`";
            return Err(at(key, text.to_owned()));
        }
    }
    written.into_role(&key.name, whole, system).map_err(|text| at(key, text))
}

/// A role with `once` has one command and nothing that is about a running node.
pub(super) fn check_once(node: &Node) -> Result<(), Complaint> {
    let is_allowed = |name: &str| WITH_ONCE.contains(&name) || image::KEYS.contains(&name);
    match entries(node)?.iter().find(|(key, _)| !is_allowed(&key.name)) {
        Some((key, _)) => {
            Err(at(key, format!("a role with `once` cannot have `{}`; remove one of them", key.name)))
        }
        None => Ok(()),
    }
}

/// Twins may answer anything, so nothing may rely on their answers.
fn check_twins(node: &Node, of: &RoleOf) -> Result<(), Complaint> {
    if let Some(count) = node.child("count").filter(|_| of.count == Some(1)) {
        return Err(count.complain("twins need two or more nodes; remove `count: 1`"));
    }
    let trusts =
        |name: &str| ["leader", "state", "healed"].contains(&name) || name == "clients" && of.clients;
    match entries(node)?.iter().find(|(key, _)| trusts(&key.name)) {
        Some((key, _)) => Err(at(
            key,
            format!(
                "twins are not judged, so they cannot have `{}`; give it to the honest nodes' role",
                key.name
            ),
        )),
        None => Ok(()),
    }
}

/// A role without a `system` has no `options`.
pub(super) fn check_no_options(node: &Node) -> Result<(), Complaint> {
    let text = "`options` of a role are for its `system`; put your own at the top of the file";
    node.child("options").map_or(Ok(()), |options| Err(options.complain(text)))
}

fn check_system(node: &Node, name: &str, system: &System, count: usize) -> Result<(), Complaint> {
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
    // A built-in target checks its options itself, once they are filled in.
    let options = node.child("options").filter(|_| !BUILT_IN.contains(&name));
    let (options, known) = (options.map(entries).transpose()?.unwrap_or_default(), &system.whole.options);
    if let Some((key, _)) = options.iter().find(|(key, _)| !known.contains_key(&key.name)) {
        let hint = hint(&key.name, known.keys().map(String::as_str));
        return Err(at(key, format!("`{name}` has no option `{}`; {hint}", key.name)));
    }
    match fewest_nodes(system) as usize {
        needed if needed > count => Err(node.complain(format!("`{name}` needs `count: {needed}` or more"))),
        _ => Ok(()),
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
