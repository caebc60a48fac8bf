//! The names and addresses that each node knows. A service of a Compose file sees those of its own networks.
//!
//! These types connect squall's own crates. They are not part of the stable API.

mod dns;
mod server;

use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};

use crate::NodeName;
pub use server::{NameCommand, NameFault, NameReply, NameServer};

/// Where a container finds its name server, as under Docker.
pub const NAME_SERVER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 11);
/// A container's `/etc/resolv.conf`.
pub const RESOLV_CONF: &str = "nameserver 127.0.0.11\noptions ndots:0\n";
/// The name of the host on which client programs run.
pub const CLIENTS: &str = "clients";

/// How a node finds the others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Naming {
    /// By `/etc/hosts`.
    #[default]
    Hosts,
    /// By the name server.
    Server,
    /// The same, and the answer is an *alias*: an address that leads to the node until it is replaced, as that of a cloud's
    /// endpoint does. The node's own address always works, because descriptions write it into commands.
    Aliases,
}

/// A node's place in the networks of a Compose file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Networking {
    /// A node without any knows all nodes, and is known to all.
    pub networks: Vec<Membership>,
    /// Its own host name with the domain, if that is not the node's name.
    pub full_name: Option<String>,
    /// Names that only this node knows, each with the role that it stands for.
    pub links: Vec<(String, String)>,
    /// The same with addresses.
    pub extra_hosts: Vec<(String, IpAddr)>,
}

/// A node on one network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    pub network: String,
    /// Its names there, beside those of the node and its role.
    pub aliases: Vec<String>,
    /// Its address there and the length of the subnet's prefix, unless the provider chooses it.
    pub address: Option<(Ipv4Addr, u8)>,
}

impl Networking {
    /// The node's fixed addresses with the lengths of their prefixes. The first is its main address.
    pub fn addresses(&self) -> impl Iterator<Item = (Ipv4Addr, u8)> {
        self.networks.iter().filter_map(|membership| membership.address)
    }
}

/// The second byte of a network 10.N.0.0/16 for the provider's own addresses, in which no host has a fixed one.
pub fn free_network(hosts: &[NodeName], usual: u8) -> u8 {
    let fixed = || hosts.iter().flat_map(|host| host.networking.addresses());
    let is_free = |second: &u8| fixed().all(|(address, _)| address.octets()[..2] != [10, *second]);
    (0..=u8::MAX).map(|step| usual.wrapping_add(step)).find(is_free).unwrap_or(usual)
}

/// All hosts of a cluster, each with its main address.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Directory(Vec<(NodeName, Ipv4Addr)>);

/// An address and its names, of which the first is the canonical one.
type Line = (IpAddr, Vec<String>);

impl Directory {
    pub fn new<'a>(hosts: impl IntoIterator<Item = (&'a NodeName, Ipv4Addr)>) -> Directory {
        let entry = |(host, address): (&NodeName, _)| (NodeName { container: None, ..host.clone() }, address);
        Directory(hosts.into_iter().map(entry).collect())
    }

    /// The `/etc/hosts` of the host at this place.
    pub fn hosts_file(&self, viewer: usize) -> String {
        let lines = self.lines(viewer);
        // The C library returns only the first line for a name, so a service gets several addresses by DNS.
        let has_networks = self.networking(viewer).is_some_and(|own| !own.networks.is_empty());
        let is_extra = |name: &String| {
            self.networking(viewer).is_some_and(|own| own.extra_hosts.iter().any(|(extra, _)| extra == name))
        };
        let asks = self.naming(viewer) != Naming::Hosts;
        let is_listed = |name: &&String| match addresses_of(&lines, name)[..] {
            _ if is_extra(name) => true,
            [only] => !asks || self.host_at(only) == Some(viewer),
            _ => !asks && !has_networks,
        };
        let mut text = String::from("127.0.0.1 localhost\n::1 localhost\n");
        for (address, names) in &lines {
            let names: Vec<&str> = names.iter().filter(is_listed).map(String::as_str).collect();
            if !names.is_empty() {
                text.push_str(&format!("{address} {}\n", names.join(" ")));
            }
        }
        text
    }

    pub fn naming(&self, host: usize) -> Naming {
        self.0.get(host).map_or(Naming::Hosts, |(host, _)| host.naming)
    }

    fn host_at(&self, address: IpAddr) -> Option<usize> {
        self.0.iter().position(|(host, main)| {
            *main == address || host.networking.addresses().any(|(it, _)| it == address)
        })
    }

    /// The addresses of a name among the `lines` of the host at this place.
    fn look_up(&self, viewer: usize, lines: &[Line], name: &str) -> Vec<IpAddr> {
        // Docker also knows each name with that of its network as the domain.
        let networks = self.networking(viewer).into_iter().flat_map(|own| &own.networks);
        let short = networks.filter_map(|it| name.strip_suffix(&format!(".{}", it.network.to_lowercase())));
        let mut found = [name].into_iter().chain(short).map(|name| addresses_of(lines, name));
        found.find(|all| !all.is_empty()).unwrap_or_default()
    }

    fn networking(&self, host: usize) -> Option<&Networking> {
        self.0.get(host).map(|(host, _)| &host.networking)
    }

    /// What a host knows. Its own name, extra hosts and links hide other uses of their names.
    fn lines(&self, viewer: usize) -> Vec<Line> {
        let nothing = Networking::default();
        let own = self.networking(viewer).unwrap_or(&nothing);
        let mut lines = Vec::<Line>::new();
        if let Some((full, (_, address))) = own.full_name.as_ref().zip(self.0.get(viewer)) {
            let short = full.split_once('.').map(|(short, _)| short.to_owned());
            lines.push(((*address).into(), [full.clone()].into_iter().chain(short).collect()));
        }
        lines.extend(own.extra_hosts.iter().map(|(name, address)| (*address, vec![name.clone()])));
        let is_link = |name: &String| own.links.iter().any(|(alias, _)| alias == name);
        let hidden: Vec<String> = lines.iter().flat_map(|(_, names)| names.clone()).collect();
        for (host, main) in &self.0 {
            let Some((address, mut names)) = seen_from(own, host, *main) else { continue };
            names.retain(|name| !is_link(name));
            let links = own.links.iter().filter(|(_, role)| Some(role) == host.role.as_ref());
            names.extend(links.map(|(alias, _)| alias.clone()));
            let mut unique: Vec<String> = Vec::new();
            for name in names {
                if !hidden.contains(&name) && !unique.contains(&name) {
                    unique.push(name);
                }
            }
            lines.push((address.into(), unique));
        }
        lines
    }
}

/// The address and the names of a host for a viewer. `None` if they share no network.
fn seen_from(viewer: &Networking, host: &NodeName, main: Ipv4Addr) -> Option<(Ipv4Addr, Vec<String>)> {
    let mut names: Vec<String> = [&host.name].into_iter().chain(&host.role).cloned().collect();
    let theirs = &host.networking.networks;
    if viewer.networks.is_empty() || theirs.is_empty() {
        names.extend(host.aliases.iter().chain(theirs.iter().flat_map(|it| &it.aliases)).cloned());
        return Some((main, names));
    }
    let is_common = |their: &&Membership| viewer.networks.iter().any(|own| own.network == their.network);
    let common: Vec<&Membership> = theirs.iter().filter(is_common).collect();
    names.extend(common.iter().flat_map(|it| &it.aliases).cloned());
    Some((common.first()?.address.map_or(main, |(address, _)| address), names))
}

fn addresses_of(lines: &[Line], name: &str) -> Vec<IpAddr> {
    let has_it = |(_, names): &&Line| names.iter().any(|own| own.eq_ignore_ascii_case(name));
    lines.iter().filter(has_it).map(|(address, _)| *address).collect()
}
