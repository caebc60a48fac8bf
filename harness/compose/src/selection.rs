//! Selects the services that run: profiles, replicas, and `skip` and `ignore` of `x-squall`.

use crate::error::{Problem, hint};
use crate::project::LeftOut;
use crate::variables::Variables;
use crate::yaml::{Key, Node};
use crate::{Options, keys};

/// A service that runs, before it is decoded.
pub(crate) struct Entry<'a> {
    pub key: &'a Key,
    pub node: &'a Node,
    pub replicas: u32,
    ignored: Vec<String>,
}

impl Entry<'_> {
    /// Whether `x-squall.ignore` names this key or one above it.
    pub fn ignores(&self, key: &str) -> bool {
        self.ignored.iter().any(|ignored| is_within(key, ignored))
    }
}

fn is_within(key: &str, outer: &str) -> bool {
    key.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

#[derive(Default)]
pub(crate) struct Selection<'a> {
    pub active: Vec<Entry<'a>>,
    pub left_out: Vec<LeftOut>,
    /// The services of `left_out` that lack only an active profile. Depending on one of them is an error.
    pub inactive: Vec<&'a str>,
}

impl<'a> Selection<'a> {
    pub fn entry(&self, name: &str) -> Option<&Entry<'a>> {
        self.active.iter().find(|entry| entry.key.name == name)
    }
}

pub(crate) fn select<'a>(
    model: &'a Node,
    options: &Options,
    variables: &Variables,
) -> Result<Selection<'a>, Problem> {
    let profiles = active_profiles(model, options, variables)?;
    let mut selection = Selection::default();
    for (key, node) in model.entries_at("services") {
        node.read("x-squall", Node::map)?;
        let own = node.read("profiles", Node::texts)?.unwrap_or_default();
        let replicas = replicas(node)?;
        let reason = if node.flag_at("x-squall.skip", false)? {
            "`x-squall` skips it".to_owned()
        } else if !own.is_empty() && !profiles.iter().any(|active| active == "*" || own.contains(active)) {
            selection.inactive.push(&key.name);
            format!("it needs the profile {}", own.join(" or "))
        } else if replicas == 0 {
            "it has no replicas".to_owned()
        } else {
            selection.active.push(Entry { key, node, replicas, ignored: ignored(node)? });
            continue;
        };
        selection.left_out.push(LeftOut { name: key.name.clone(), reason });
    }
    if selection.active.is_empty() {
        let reasons = selection.left_out.iter().map(|out| format!("; `{}`: {}", out.name, out.reason));
        let at = model.entry("services").map_or(&model.at, |(key, _)| &key.at);
        return Err(
            at.complain(format!("there is no service to run under `services`{}", String::from_iter(reasons)))
        );
    }
    Ok(selection)
}

fn active_profiles(model: &Node, options: &Options, variables: &Variables) -> Result<Vec<String>, Problem> {
    if options.profiles.is_empty() {
        // The variable may be meant for several projects, so it may name profiles that this one lacks.
        let names = variables.get("COMPOSE_PROFILES").unwrap_or_default();
        return Ok(names.split(',').map(|name| name.trim().to_owned()).collect());
    }
    let lists = model.entries_at("services").iter().filter_map(|(_, service)| service.get("profiles"));
    let known: std::collections::BTreeSet<&str> =
        lists.flat_map(Node::one_or_more).filter_map(Node::as_str).collect();
    match options.profiles.iter().find(|name| *name != "*" && !known.contains(name.as_str())) {
        Some(name) => {
            Err(Problem::new(format!("no service has the profile `{name}`; {}", hint(name, known))))
        }
        None => Ok(options.profiles.clone()),
    }
}

fn replicas(service: &Node) -> Result<u32, Problem> {
    match (service.read("scale", Node::whole)?, service.read("deploy.replicas", Node::whole)?) {
        (Some(scale), Some(replicas)) if scale != replicas => Err(service.required("scale")?.complain(
            format!("`scale` is {scale}, but `deploy.replicas` is {replicas}; remove one of them"),
        )),
        (scale, replicas) => Ok(scale.or(replicas).unwrap_or(1)),
    }
}

fn ignored(service: &Node) -> Result<Vec<String>, Problem> {
    let check = |item: &Node| match item.text()? {
        name if keys::refusable().any(|key| is_within(key, &name)) => Ok(name),
        name => {
            let hint = hint(&name, keys::refusable());
            Err(item.complain(format!("`{name}` is not a key that squall refuses; {hint}")))
        }
    };
    service.get("x-squall.ignore").map_or(&[][..], Node::one_or_more).iter().map(check).collect()
}
