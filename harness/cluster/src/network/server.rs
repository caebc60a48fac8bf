//! The name server of a cluster, with its faults.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::dns::Query;
use super::{Directory, Naming};

/// The third byte of an alias is one of so many from this one on.
const ALIASES: (u32, u8) = (120, 128);
/// The lifetime of an answer that a fault may change, in seconds. A longer one would excuse a program that keeps it.
const SHORT_TTL: u32 = 1;

/// What a lookup gets.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum NameFault {
    NotFound,
    Failure,
    Silence,
    Slow(Duration),
    /// The node's previous alias, which leads nowhere.
    Stale,
}

/// A node, and another one whose name it looks up.
type Lookup = (usize, usize);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NameCommand {
    /// Adds the rule of an injection.
    Begin(u32, Vec<Lookup>, NameFault),
    /// Removes it, and counts the queries that it has affected.
    End(u32),
    /// Replaces a node's alias.
    Move(usize),
    /// Counts the nodes that have ever looked up this one.
    CountCallers(usize),
    /// Returns the lookups since this was last asked.
    TakeLookups,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NameReply {
    pub count: u64,
    pub lookups: BTreeSet<Lookup>,
}

#[derive(Clone, Debug, Default)]
pub struct NameServer {
    /// Each with the number of queries that it has affected.
    rules: BTreeMap<u32, (Vec<Lookup>, NameFault, u64)>,
    /// How often the alias of each node was replaced.
    moves: BTreeMap<usize, u32>,
    ever: BTreeSet<Lookup>,
    lately: BTreeSet<Lookup>,
}

impl NameServer {
    pub fn obey(&mut self, command: NameCommand) -> NameReply {
        let mut reply = NameReply::default();
        match command {
            NameCommand::Begin(id, lookups, fault) => _ = self.rules.insert(id, (lookups, fault, 0)),
            NameCommand::End(id) => reply.count = self.rules.remove(&id).map_or(0, |(.., count)| count),
            NameCommand::Move(node) => *self.moves.entry(node).or_default() += 1,
            NameCommand::CountCallers(node) => {
                reply.count = self.ever.iter().filter(|(_, of)| *of == node).count() as u64;
            }
            NameCommand::TakeLookups => reply.lookups = std::mem::take(&mut self.lately),
        }
        reply
    }

    /// The alias that leads to a node now. Its last byte is the node's place plus 1.
    pub fn alias(&self, directory: &Directory, node: usize) -> Ipv4Addr {
        alias(directory, node, self.moves.get(&node).unwrap_or(&0) + 1)
    }

    /// The reply to a datagram from the host at this place, and its delay. `None` if there is none.
    pub fn reply(
        &mut self,
        directory: &Directory,
        viewer: usize,
        query: &[u8],
    ) -> Option<(Vec<u8>, Duration)> {
        let (mut query, mut lines, naming) =
            (Query::parse(query)?, directory.lines(viewer), directory.naming(viewer));
        lines.push((Ipv4Addr::LOCALHOST.into(), vec!["localhost".to_owned()]));
        // The clients' host is the last, and has neither faults nor an alias.
        let other = |address: IpAddr| {
            directory.host_at(address).filter(|it| *it != viewer && it + 1 < directory.0.len())
        };
        if let Some(address) = query.reversed_address() {
            let is_meant = |own: IpAddr| {
                own == address || other(own).is_some_and(|it| self.alias(directory, it) == address)
            };
            let line = lines.iter().find(|(own, names)| is_meant(*own) && !names.is_empty());
            return Some((query.reply_with_name(line.map(|(_, names)| &*names[0])), Duration::ZERO));
        }
        let mut addresses = directory.look_up(viewer, &lines, &query.name);
        let fault = self.fault(addresses.iter().filter_map(|it| Some((viewer, other(*it)?))).collect());
        for address in &mut addresses {
            *address = match (other(*address), fault, naming) {
                (Some(node), Some(NameFault::Stale), _) => {
                    alias(directory, node, *self.moves.get(&node).unwrap_or(&0)).into()
                }
                (Some(node), _, Naming::Aliases) => self.alias(directory, node).into(),
                _ => *address,
            };
        }
        if naming != Naming::Hosts {
            query.ttl = SHORT_TTL;
        }
        // Outside Compose a role's name stands for its first node, as in `/etc/hosts`.
        if directory.networking(viewer).is_some_and(|own| !own.networks.is_empty()) || naming == Naming::Hosts
        {
            query.rotate(&mut addresses);
        }
        match fault {
            Some(NameFault::Silence) => None,
            Some(NameFault::NotFound) => Some((query.reply_with_addresses(&[]), Duration::ZERO)),
            Some(NameFault::Failure) => Some((query.reply_with_failure(), Duration::ZERO)),
            Some(NameFault::Slow(delay)) => Some((query.reply_with_addresses(&addresses), delay)),
            Some(NameFault::Stale) | None => Some((query.reply_with_addresses(&addresses), Duration::ZERO)),
        }
    }

    /// Notes the lookups of one query, and returns its fault.
    fn fault(&mut self, lookups: Vec<Lookup>) -> Option<NameFault> {
        self.ever.extend(&lookups);
        self.lately.extend(&lookups);
        let (_, fault, count) =
            self.rules.values_mut().find(|(own, ..)| lookups.iter().any(|it| own.contains(it)))?;
        *count += 1;
        Some(*fault)
    }
}

/// Aliases lie in the network of the clients' host, which never has a fixed address.
fn alias(directory: &Directory, node: usize, number: u32) -> Ipv4Addr {
    let [a, b, ..] = directory.0.last().map_or([0; 4], |(_, address)| address.octets());
    Ipv4Addr::new(a, b, ALIASES.1 + (number % ALIASES.0) as u8, node as u8 + 1)
}
