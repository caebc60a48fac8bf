//! Looks up the roles, nodes, programs and ports that an aim names.

use std::collections::BTreeSet;

use squall_engine::Error;
use squall_engine::described::{node_names, roles};
use squall_engine::protocol::Target;

use super::options::{Aim, Port, Selector};

const CLIENTS: &str = "clients";
const ALL: &str = "all";

/// The nodes that a selector names, and whether it includes the clients.
#[derive(Clone, Debug, Default)]
pub(super) struct Selected {
    pub nodes: BTreeSet<usize>,
    pub clients: bool,
}

/// The error for a name in the option `key`. The campaign finds the option's position by its name at the beginning.
fn unknown<'a>(key: &str, what: &str, name: &str, known: impl Iterator<Item = &'a str>) -> Error {
    let known: Vec<&str> = known.collect::<BTreeSet<_>>().into_iter().collect();
    let distance = |other: &&str| strsim::osa_distance(name, other);
    let hint = match known.iter().copied().min_by_key(distance) {
        Some(near) if distance(&near) <= (near.len() / 3).max(1) => format!("did you mean `{near}`?"),
        Some(_) => format!("there are: {}", known.join(", ")),
        None => "the target names none".to_owned(),
    };
    Error::Config(format!("`{key}`: no {what} is named `{name}`; {hint}"))
}

pub(super) fn select(
    key: &str,
    selector: &Selector,
    nodes: usize,
    target: &dyn Target,
) -> Result<Selected, Error> {
    let names = node_names(target, nodes);
    let mut selected = Selected::default();
    for name in selector.names() {
        let is_meant = |node: &usize| {
            name == ALL || names[*node].name == *name || names[*node].role.as_ref() == Some(name)
        };
        let meant: Vec<usize> = (0..names.len()).filter(is_meant).collect();
        if name == CLIENTS && key != "on" {
            selected.clients = true;
        } else if meant.is_empty() {
            let known =
                roles(target).iter().map(|role| &*role.name).chain(names.iter().map(|node| &*node.name));
            return Err(unknown(key, "role or node", name, known.chain((key != "on").then_some(CLIENTS))));
        }
        selected.nodes.extend(meant);
    }
    if selected.nodes.is_empty() && !selected.clients {
        return Err(Error::Config(format!("`{key}` is empty; name a role or a node")));
    }
    Ok(selected)
}

impl Aim {
    /// Fails if the aim names something that the target lacks, or no link at all.
    pub(super) fn check(&self, nodes: usize, target: &dyn Target) -> Result<(), Error> {
        self.nodes(nodes, target)?;
        self.port(nodes, target)?;
        self.sides(nodes, target).map(drop)
    }

    /// The nodes of `on` that run `program`; `None` if neither is given.
    pub(super) fn nodes(&self, nodes: usize, target: &dyn Target) -> Result<Option<Vec<usize>>, Error> {
        let on = self.on.as_ref().map(|on| select("on", on, nodes, target)).transpose()?;
        let on: Option<Vec<usize>> = on.map(|on| on.nodes.into_iter().collect());
        let Some(program) = &self.program else { return Ok(on) };
        let programs = |node: usize| target.described().map(|d| d.program_names(node)).unwrap_or_default();
        let among = on.unwrap_or_else(|| (0..nodes).collect());
        let running: Vec<usize> =
            among.iter().copied().filter(|node| programs(*node).contains(program)).collect();
        if running.is_empty() {
            let known: Vec<String> = among.into_iter().flat_map(programs).collect();
            return Err(unknown(
                "program",
                "program of these nodes",
                program,
                known.iter().map(String::as_str),
            ));
        }
        Ok(Some(running))
    }

    /// The number of `port`. A name is looked up on the nodes that the aim names, the receivers first.
    pub(super) fn port(&self, nodes: usize, target: &dyn Target) -> Result<Option<u16>, Error> {
        let name = match &self.port {
            None => return Ok(None),
            Some(Port::Number(port)) => return Ok(Some(port.get())),
            Some(Port::Name(name)) => name,
        };
        let ports = |node: &usize| target.described().map(|d| d.ports(*node)).unwrap_or_default();
        let sides = self.sides(nodes, target)?.into_iter().take(1);
        let mut places: Vec<BTreeSet<usize>> = sides.flat_map(|(from, to)| [to.nodes, from.nodes]).collect();
        if places.is_empty() {
            places.push(self.nodes(nodes, target)?.map_or_else(|| (0..nodes).collect(), BTreeSet::from_iter));
        }
        for place in &places {
            let numbers: BTreeSet<u16> =
                place.iter().filter_map(|node| ports(node).get(name).copied()).collect();
            match numbers.len() {
                0 => {}
                1 => return Ok(numbers.first().copied()),
                _ => {
                    return Err(Error::Config(format!(
                        "`port`: several roles have a port `{name}`; give its number"
                    )));
                }
            }
        }
        let known: Vec<String> = places.iter().flatten().flat_map(|node| ports(node).into_keys()).collect();
        Err(unknown("port", "port", name, known.iter().map(String::as_str)))
    }

    /// The senders and receivers of the links that the aim names; empty if it names none.
    pub(super) fn sides(
        &self,
        nodes: usize,
        target: &dyn Target,
    ) -> Result<Vec<(Selected, Selected)>, Error> {
        let everybody = Selected { nodes: (0..nodes).collect(), clients: true };
        let side = |key: &str, selector: &Option<Selector>| {
            selector.as_ref().map_or(Ok(everybody.clone()), |selector| select(key, selector, nodes, target))
        };
        let mut sides = Vec::new();
        if self.from.is_some() || self.to.is_some() {
            sides.push((side("from", &self.from)?, side("to", &self.to)?));
        }
        for (key, groups) in [("between", &self.between), ("groups", &self.groups)] {
            let groups = groups.iter().flatten().map(|group| select(key, group, nodes, target));
            let groups = groups.collect::<Result<Vec<_>, _>>()?;
            for (at, one) in groups.iter().enumerate() {
                for other in &groups[at + 1..] {
                    if key == "groups"
                        && (!one.nodes.is_disjoint(&other.nodes) || one.clients && other.clients)
                    {
                        return Err(Error::Config("`groups` overlap; put each node into one group".into()));
                    }
                    sides.extend([(one.clone(), other.clone()), (other.clone(), one.clone())]);
                }
            }
        }
        let has_link = |(from, to): &(Selected, Selected)| {
            from.nodes.iter().any(|a| to.clients || to.nodes.iter().any(|b| a != b))
                || from.clients && !to.nodes.is_empty()
        };
        match sides.iter().all(has_link) {
            true => Ok(sides),
            false => Err(Error::Config(
                "there is no link between these sides; name two different nodes or roles".into(),
            )),
        }
    }
}
