//! Checks the services against each other: dependencies, names, shared mounts and networks.

use std::collections::{BTreeMap, BTreeSet};

use crate::findings::Findings;
use crate::keys::{DNS_REASON, ONE_NETWORK_REASON};
use crate::project::{Condition, Healthcheck, Mount, MountSource, Service};
use crate::selection::{Entry, Selection};
use crate::service::volume_identity;
use crate::yaml::Node;

/// A decoded service with its source.
type Pair<'a> = (&'a Service, &'a Entry<'a>);

pub(crate) fn check(services: &[Service], model: &Node, selection: &Selection, findings: &mut Findings) {
    let pairs: Vec<Pair> = services.iter().filter_map(|s| Some((s, selection.entry(&s.name)?))).collect();
    dependencies(services, findings);
    container_names(&pairs, findings);
    shared_mounts(&pairs, model, findings);
    networks(&pairs, findings);
}

fn dependencies(services: &[Service], findings: &mut Findings) {
    let mut waiting: BTreeMap<&str, &Service> = services.iter().map(|s| (s.name.as_str(), s)).collect();
    for dependency in services.iter().flat_map(|service| &service.depends_on) {
        let other = waiting.get(dependency.service.as_str());
        if dependency.condition == Condition::Healthy
            && other.is_some_and(|s| s.healthcheck == Healthcheck::Disabled)
        {
            let text = "never becomes healthy, because its health check is disabled; use `service_started`";
            findings.problems.push(dependency.at.complain(format!("`{}` {text}", dependency.service)));
        }
    }
    // Services that can start are removed until none is left, or each of the rest waits for another.
    let blocker = |service: &Service, waiting: &BTreeMap<&str, &Service>| {
        service.depends_on.iter().find(|d| waiting.contains_key(d.service.as_str())).cloned()
    };
    while let Some(free) = waiting.values().copied().find(|service| blocker(service, &waiting).is_none()) {
        waiting.remove(free.name.as_str());
    }
    let mut path: Vec<String> = waiting.keys().take(1).map(|name| (*name).to_owned()).collect();
    while let Some(next) = path.last().and_then(|name| blocker(waiting[name.as_str()], &waiting)) {
        let start = path.iter().position(|name| *name == next.service);
        path.push(next.service);
        if let Some(start) = start {
            let text =
                format!("the dependencies form a cycle: {}; remove one of them", path[start..].join(" → "));
            return findings.problems.push(next.at.complain(text));
        }
    }
}

fn container_names(pairs: &[Pair], findings: &mut Findings) {
    let mut owners = BTreeMap::new();
    for (service, entry) in pairs {
        let Some(node) = entry.node.get("container_name").filter(|node| !node.is_empty()) else { continue };
        let text = match owners.insert(node.text().unwrap_or_default(), &service.name) {
            Some(other) => {
                format!("`{other}` and `{}` have the same `container_name`; change one", service.name)
            }
            None if service.replicas > 1 => {
                format!("{} replicas cannot share a `container_name`; remove it", service.replicas)
            }
            None => continue,
        };
        findings.problems.push(node.complain(text));
    }
}

/// Each node has its own copy of a mount, so programs cannot exchange data through one.
fn shared_mounts(pairs: &[Pair], model: &Node, findings: &mut Findings) {
    let all: Vec<(Pair, &Mount)> =
        pairs.iter().flat_map(|pair| pair.0.mounts.iter().map(|m| (*pair, m))).collect();
    let overlap = |a: &Mount, b: &Mount| match (&a.source, &b.source) {
        (MountSource::Volume(a), MountSource::Volume(b)) => {
            volume_identity(model, a) == volume_identity(model, b)
        }
        (MountSource::Bind(a), MountSource::Bind(b)) => a == b && !a.is_file(),
        _ => false,
    };
    for ((_, entry), mount) in &all {
        let sharing: Vec<_> = all.iter().filter(|(_, other)| overlap(mount, other)).collect();
        let users: BTreeMap<&str, u32> =
            sharing.iter().map(|((s, _), _)| (s.name.as_str(), s.replicas)).collect();
        let one_node = users.len() == 1 && entry.replicas == 1;
        if one_node || sharing.iter().all(|(_, other)| other.read_only) {
            continue;
        }
        let user = |(name, replicas): (&&str, &u32)| match replicas {
            1 => format!("`{name}`"),
            _ => format!("{replicas} replicas of `{name}`"),
        };
        let users = users.iter().map(user).collect::<Vec<_>>().join(", ");
        match &mount.source {
            MountSource::Volume(name) => {
                let reason = format!(
                    "the volume `{name}` is mounted by {users}, but each node would have a private copy and miss \
                     what the others write; exchange the data over the network, or give each a volume of its own"
                );
                findings.refuse(entry, "volumes", &mount.at, &reason);
            }
            MountSource::Bind(path) => {
                let text = "each node has a private copy and does not see what the others write";
                findings.warn(&sharing[0].1.at, format!("{} is mounted by {users}; {text}", path.display()));
            }
            MountSource::Anonymous | MountSource::Tmpfs => {}
        }
    }
}

fn networks(pairs: &[Pair], findings: &mut Findings) {
    let all = || pairs.iter().flat_map(|(service, _)| &service.networks);
    let names: BTreeSet<&str> = all().map(|network| network.name.as_str()).collect();
    let fixed: Vec<String> = all().filter_map(|network| Some(network.ipv4_address?.to_string())).collect();
    for (_, entry) in pairs {
        if let Some((key, _)) = entry.node.entry("networks").filter(|_| names.len() > 1) {
            let reason = "the networks are merged into one, so every service can reach every other";
            findings.note(Some(entry), "networks", &key.at, reason);
        }
        for (network, settings) in entry.node.entries_at("networks") {
            let Some(node) = settings.get("ipv4_address").filter(|node| !node.is_empty()) else { continue };
            let address = node.text().unwrap_or_default();
            if entry.replicas > 1 {
                let text =
                    format!("{} replicas cannot share the address {address}; remove it", entry.replicas);
                findings.problems.push(node.complain(text));
            } else if !pairs.iter().any(|(service, _)| mentions(service, &address)) {
                let key = format!("networks.{}.ipv4_address", network.name);
                findings.note(Some(entry), &key, &node.at, ONE_NETWORK_REASON);
                findings.warn(&node.at, unreachable(&address));
            } else if pairs.iter().any(|(service, _)| has_files(service)) {
                findings.warn(&node.at, unreachable(&address));
            }
        }
        for server in entry.node.get("dns").map_or(&[][..], Node::one_or_more) {
            if fixed.iter().any(|address| server.as_str() == Some(address)) {
                let reason = "a service cannot be the name server of a node; give services `aliases` instead";
                findings.refuse(entry, "dns", &server.at, reason);
            } else {
                findings.note(Some(entry), "dns", &server.at, DNS_REASON);
            }
        }
    }
}

fn unreachable(address: &str) -> String {
    format!(
        "squall chooses the addresses, so {address} reaches nothing where an image or a mounted file names it; use the \
         service's name there"
    )
}

/// Whether a service is given files, in which no address is replaced.
fn has_files(service: &Service) -> bool {
    !service.configs.is_empty()
        || service.mounts.iter().any(|mount| matches!(mount.source, MountSource::Bind(_)))
}

/// Whether an address occurs in a service's environment, commands or hosts, other than as a part of a longer one.
fn mentions(service: &Service, address: &str) -> bool {
    let words =
        service.entrypoint.iter().chain(&service.command).flatten().chain(service.environment.values());
    let hosts = service.extra_hosts.iter().map(|(_, address)| address.to_string());
    let mut texts = words.cloned().chain(hosts).chain(crate::render::health_command(&service.healthcheck));
    texts.any(|text| text.split(|c: char| !c.is_ascii_digit() && c != '.').any(|part| part == address))
}
