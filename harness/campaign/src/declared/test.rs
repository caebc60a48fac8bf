//! Decodes the key `test` of a description.

use squall_cluster::crash_states::Crash;
use squall_targets::declared::internal::forms::{Command, Map};
use squall_targets::declared::internal::{
    Commands, CrashName, ExitCodes, Pattern, RoleDefinition, Sector, StateCount, TestOf, Violations,
};
use squall_targets::declared::{CommandOf, Definition, Template};

use super::decode::{Decode, Scope, section};
use super::values::entries;
use crate::suggest::hint;
use crate::yaml::{Complaint, Key, Node, Tree, list, text, whole, word};

/// A command without a name is named by its text, up to this length.
const NAME_CHARS_MAX: usize = 60;

/// The keys of a `test` that tries crash states.
const OF_CRASHES: [&str; 5] = ["write", "verify", "crashes", "sector", "states"];

/// The `on` of the description's `test`, as it is written.
pub(super) fn host(description: &Node) -> Option<String> {
    text(description.child("test")?.child("on")?).ok()
}

/// Whether the description's `test` has `write` or `verify`.
pub(super) fn tries_crash_states(description: &Node) -> bool {
    description.child("test").is_some_and(|test| test.child("write").or(test.child("verify")).is_some())
}

/// Checks a `test` that tries crash states, and gives it the only role as its `on`.
fn complete_crash_test(
    node: &Node,
    test: &mut TestOf,
    whole: &Definition,
    roles: &[RoleDefinition],
) -> Result<(), Complaint> {
    let keys = entries(node)?.iter().map(|(key, _)| key);
    let at = |key: &Key, text: String| Err(Complaint::new(text, Some(key.at)));
    if test.write.is_none() && test.verify.is_none() {
        let stray = keys.clone().find(|key| OF_CRASHES.contains(&&*key.name));
        return stray.map_or(Ok(()), |key| {
            at(key, format!("`{}` needs `write` and `verify`; add them, or remove it", key.name))
        });
    }
    let is_allowed = |key: &Key| {
        OF_CRASHES.contains(&&*key.name)
            || ["on", "env", "timeout", "wrong_answer", "outage", "violations"].contains(&&*key.name)
    };
    if let Some(key) = keys.clone().find(|key| !is_allowed(key)) {
        return at(
            key,
            format!(
                "`{}` cannot be combined with `write` and `verify`; put it into another description",
                key.name
            ),
        );
    }
    match roles {
        _ if test.write.is_none() || test.verify.is_none() => Err(node.complain("crash states need both `write` and `verify`")),
        _ if test.crashes.as_ref().is_some_and(|all| all.contains(&Crash::SecondCrash) && all.iter().all(|it| *it >= Crash::SecondCrash)) => {
            Err(node.complain("`second-crash` needs a first one; add `kill`, `power-loss` or `torn-write` to `crashes`"))
        }
        [role] if role.count == 1 && role.definition.programs.is_empty() && !whole.has_client() => {
            test.on = Some(role.name.clone());
            Ok(())
        }
        _ => Err(node.complain(
            "`write` and `verify` run alone on one node: remove programs, other roles and the client, and let both commands \
             start the servers that they need",
        )),
    }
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
    complete_crash_test(node, &mut test, whole, roles)?;
    let lists = [
        ("setup", &mut test.setup),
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
    } else if let Some(setup) = node.child("setup").filter(|_| {
        !whole.has_client()
            && [&test.workload, &test.eventually, &test.finally].iter().all(|it| it.is_empty())
    }) {
        return Err(setup.complain("`setup` alone tests nothing; add `workload`, `eventually` or `finally`"));
    } else if whole.has_client() && (test.has_templates() || !test.workload.is_empty()) {
        return Err(node.complain("beside a `client`, `test` can have only `setup`, `eventually` and `finally` commands; remove one of the two workloads"));
    } else if let Some(spare) =
        node.child("spare").filter(|_| test.spare == Some(true) && (role.is_none() || roles.len() < 2))
    {
        return Err(spare.complain("`spare` needs `on` with one of several roles"));
    } else if let Some(reports) =
        node.child("reports").filter(|_| test.concurrency.map_or(test.has_templates(), |n| n > 1))
    {
        return Err(reports.complain(
            "commands that run at once would overwrite each other's `reports`; set `concurrency: 1`",
        ));
    }
    test.inherit_toolchain(&scope.dir);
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

impl Decode for Pattern {
    type Value = String;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        let pattern = text(node)?;
        Pattern::check(&pattern).map_err(|why| node.complain(why))?;
        Ok(pattern)
    }
}

impl Decode for CrashName {
    type Value = Crash;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        word(node, &Crash::ALL.map(|crash| (crash.name(), crash)))
    }
}

impl Decode for Sector {
    type Value = u64;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        match whole(node, 1, 1 << 16)? {
            bytes if bytes.is_power_of_two() => Ok(bytes),
            bytes => {
                Err(node.complain(format!("expected a power of two such as 1, 512 or 4096, found {bytes}")))
            }
        }
    }
}

impl Decode for StateCount {
    type Value = u64;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        whole(node, 1, 50_000)
    }
}
