//! Decodes the key `test` of a description.

use squall_targets::declared::internal::forms::{Command, Map};
use squall_targets::declared::internal::{Commands, ExitCodes, RoleDefinition, TestOf, Violations};
use squall_targets::declared::{CommandOf, Definition, Template};

use super::decode::{Decode, Scope, section};
use crate::suggest::hint;
use crate::yaml::{Complaint, Node, Tree, list, text, whole};

/// A command without a name is named by its text, up to this length.
const NAME_CHARS_MAX: usize = 60;

/// The `on` of the description's `test`, as it is written.
pub(super) fn host(description: &Node) -> Option<String> {
    text(description.child("test")?.child("on")?).ok()
}

/// Decodes the `test` of `description`, which was decoded as `whole` with these `roles`.
pub(super) fn decode(
    description: &Node,
    whole: &Definition,
    roles: &[RoleDefinition],
    scope: &Scope,
) -> Result<Option<TestOf>, Complaint> {
    let Some(node) = description.child("test") else { return Ok(None) };
    let role = node.child("on").map(|on| role(on, roles)).transpose()?.flatten();
    let mut scope = scope.clone();
    // Beside the nodes, commands have the placeholders of a node of the first role.
    if let Some(of) = role.or(roles.first()) {
        scope.beside_system = of.system.is_some();
        scope.placeholders.extend(of.definition.ports.keys().map(|name| format!("port.{name}")));
        scope.placeholders.extend(of.definition.lists.keys().cloned());
        let shared = of.definition.shared.iter().filter(|item| item.command.is_some());
        scope.placeholders.extend(shared.map(|item| format!("shared.{}", item.name)));
    }
    let mut test: TestOf =
        section(node, &mut scope, "a map with keys such as `workload`, `finally` or `templates`")?;
    if let Some(env) = role.and_then(|role| description.child("roles")?.child(&role.name)?.child("env")) {
        test.env = Map::<Template>::decode(env, &mut scope)?.into_iter().chain(test.env).collect();
    }
    let lists = [
        ("workload", &mut test.workload),
        ("eventually", &mut test.eventually),
        ("finally", &mut test.finally),
    ];
    for (key, commands) in lists {
        commands.iter_mut().filter(|(name, _)| name.is_empty()).for_each(|(name, _)| key.clone_into(name));
    }
    let of_templates = node.child("templates").or(node.child("template"));
    if let Some(key) = of_templates.filter(|_| !test.has_templates()) {
        return Err(key.complain(
            "templates cannot be combined with `workload`, `eventually` or `finally`; remove one",
        ));
    } else if whole.has_client() && (test.has_templates() || !test.workload.is_empty()) {
        return Err(node.complain("beside a `client`, `test` can have only `eventually` and `finally` commands; remove one of the two workloads"));
    } else if let Some(spare) =
        node.child("spare").filter(|_| test.spare == Some(true) && (role.is_none() || roles.len() < 2))
    {
        return Err(spare.complain("`spare` needs `on` with one of several roles"));
    }
    Ok(Some(test))
}

/// The role that `on` names; `None` in a description without roles.
fn role<'a>(on: &Node, roles: &'a [RoleDefinition]) -> Result<Option<&'a RoleDefinition>, Complaint> {
    let name = text(on)?;
    match roles.iter().find(|role| role.name == name) {
        Some(role) if role.once => {
            Err(on.complain(format!("`{name}` runs only once, so it cannot run the tests")))
        }
        Some(role) => Ok(Some(role)),
        None if !roles.is_empty() => {
            let hint = hint(&name, roles.iter().map(|role| &*role.name));
            Err(on.complain(format!("no role is named `{name}`; {hint}")))
        }
        None if name == "first" || name == "all" => Ok(None),
        None => Err(on.complain(format!("without roles, `on` must be `first` or `all`, not `{name}`"))),
    }
}

impl Decode for Commands {
    type Value = Vec<(String, CommandOf)>;

    /// The name of a command that is too long to be its own name is left empty.
    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        match &node.tree {
            Tree::Map(entries) if entries.is_empty() => {
                Err(node.complain("the map is empty; name a command"))
            }
            Tree::Map(entries) => entries
                .iter()
                .map(|(key, value)| Ok((key.name.clone(), Command::decode(value, scope)?)))
                .collect(),
            _ => {
                let command = Command::decode(node, scope)?;
                let name = list(node, |word| Ok(text(word).unwrap_or_default()))?.join(" ").trim().to_owned();
                let fits = name.chars().count() <= NAME_CHARS_MAX && !name.contains('\n');
                Ok(vec![(if fits { name } else { String::new() }, command)])
            }
        }
    }
}

impl Decode for ExitCodes {
    type Value = Violations;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        let code = |node: &Node| {
            let wrong = |_| {
                node.complain(format!(
                    "expected `any`, `none` or exit codes from 1 to 125, found {}",
                    node.kind()
                ))
            };
            whole(node, 1, 125).map(|code| code as i32).map_err(wrong)
        };
        match &node.tree {
            Tree::Text(word) if word == "any" => Ok(Violations::Any),
            Tree::Text(word) if word == "none" => Ok(Violations::Codes(Vec::new())),
            _ => list(node, code).map(Violations::Codes),
        }
    }
}
