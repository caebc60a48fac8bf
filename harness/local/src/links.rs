//! The table of directed links that the fabric obeys and the harness changes.
//!
//! One lock guards it. The fabric takes it for each packet's decision, never over a system call, so that a
//! change of any number of links is one step: no packet is judged by half of it.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use async_trait::async_trait;
use squall_cluster::connections::{Connections, Diversion, Forgetting, PortPolicy, Received, ReplyRule};
use squall_cluster::network::{Directory, NameCommand, NameReply, NameServer};
use squall_cluster::{ClientNet, Endpoint, Error, LinkCounters, LinkMessage, LinkPolicy, Links};

use crate::addressing::Map;
use crate::diversion::{Diverted, Listeners};
use crate::flows::Flows;
use crate::pcap::Mark;
use crate::policy::{self, Memory};
use crate::replies::Replies;
use crate::sightings::Sightings;

/// One directed link.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    /// What is in force.
    pub policy: LinkPolicy,
    /// Policies that replace it for single ports.
    pub ports: Vec<(u16, LinkPolicy)>,
    /// Whether all that is nothing: asked for each packet.
    pub clear: bool,
    /// What it has done.
    pub counters: LinkCounters,
    pub received: Received,
    /// What its decisions depend on beside the policy.
    pub memory: Memory,
    /// TCP connections that were opened while older ones are silenced, by their ports.
    pub opened: HashSet<(u16, u16)>,
    pub flows: Flows,
}

impl Link {
    /// Whether a segment of this connection is to vanish, under a policy that silences what was open before.
    pub fn silences(&mut self, flow: (u16, u16), opens: bool) -> bool {
        if opens {
            self.opened.insert(flow);
        }
        !self.opened.contains(&flow)
    }

    /// The policy for a packet with these ports.
    pub fn policy_for(&self, ports: Option<(u16, u16)>) -> LinkPolicy {
        let own =
            self.ports.iter().find(|(port, _)| ports.is_some_and(|(from, to)| [from, to].contains(port)));
        own.map_or(self.policy, |(_, policy)| *policy)
    }

    fn set_ports(&mut self, ports: Vec<(u16, LinkPolicy)>) {
        if self.ports != ports {
            if !self.policy.half_open {
                self.opened.clear();
            }
            self.clear = self.policy.is_clear() && ports.is_empty();
            self.ports = ports;
        }
    }

    /// Replaces the policy.
    pub fn set(&mut self, policy: LinkPolicy) {
        if self.policy != policy {
            self.memory.policy_changed();
            // What was opened meanwhile lives on while another policy joins.
            if !(self.policy.half_open && policy.half_open) {
                self.opened.clear();
            }
            self.policy = policy;
            self.clear = policy.is_clear() && self.ports.is_empty();
        }
    }
}

/// Every directed link of a cluster.
#[derive(Debug)]
pub(crate) struct Table {
    /// Who is where.
    pub map: Map,
    /// What the name server knows.
    pub directory: Directory,
    name_server: Mutex<NameServer>,
    /// Set once connections are diverted.
    pub diverted: OnceLock<Mutex<Diverted>>,
    /// What was said between nodes lately.
    pub sightings: Sightings,
    links: Mutex<Vec<Link>>,
    seed: u64,
    replies: Mutex<Replies>,
    /// Whether `replies` has a rule, so that other packets need not take its lock.
    pub loses_replies: AtomicBool,
    /// What is to stand in captures and is not there yet; nothing is kept where there are none.
    marks: Option<Mutex<Vec<Mark>>>,
    /// Whether the fabric obeys it no longer, for whatever reason.
    abandoned: AtomicBool,
}

impl Table {
    /// With these names for the name server.
    pub fn with_directory(self, directory: Directory) -> Self {
        Table { directory, ..self }
    }

    /// All links clear; `seed` decides whom chance will hit.
    /// Marks are kept for captures, if there are any.
    pub fn new(map: Map, seed: u64, captures: bool) -> Self {
        let link = |number| Link {
            policy: LinkPolicy::default(),
            ports: Vec::new(),
            clear: true,
            counters: LinkCounters::default(),
            received: Received::default(),
            memory: Memory::new(seed, number),
            opened: HashSet::new(),
            flows: Flows::default(),
        };
        let links = Mutex::new((0..map.links() as u64).map(link).collect());
        let marks = captures.then(Mutex::default);
        Table {
            map,
            directory: Directory::default(),
            name_server: Mutex::default(),
            diverted: OnceLock::new(),
            sightings: Sightings::default(),
            links,
            seed,
            replies: Mutex::default(),
            loses_replies: AtomicBool::new(false),
            marks,
            abandoned: AtomicBool::new(false),
        }
    }

    pub fn name_server(&self) -> MutexGuard<'_, NameServer> {
        self.name_server.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn diverted(&self) -> Option<MutexGuard<'_, Diverted>> {
        Some(self.diverted.get()?.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Reads or changes the rules for lost replies.
    pub fn with_replies<T>(&self, act: impl FnOnce(&mut Replies) -> T) -> T {
        let mut replies = self.replies.lock().unwrap_or_else(PoisonError::into_inner);
        let result = act(&mut replies);
        self.loses_replies.store(!replies.is_empty(), Ordering::Release);
        result
    }

    /// What has happened since this was last asked.
    pub fn take_marks(&self) -> Vec<Mark> {
        let take = |marks: &Mutex<Vec<Mark>>| {
            std::mem::take(&mut *marks.lock().unwrap_or_else(PoisonError::into_inner))
        };
        self.marks.as_ref().map(take).unwrap_or_default()
    }

    /// Said by the fabric when it ends.
    pub fn abandon(&self) {
        self.abandoned.store(true, Ordering::Release);
    }

    /// An error if nothing obeys the table any longer: a change would do nothing.
    fn obeyed(&self) -> Result<(), Error> {
        if self.abandoned.load(Ordering::Acquire) {
            return Err(Error::Broken("the network is down: its thread has ended".into()));
        }
        Ok(())
    }

    /// The links, by [`Map::link`].
    pub fn lock(&self) -> MutexGuard<'_, Vec<Link>> {
        // Nothing panics while it holds the lock; if it did, the numbers in it are still numbers.
        self.links.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The harness's side of the table.
#[derive(Debug)]
pub(crate) struct LocalLinks {
    /// Shared with the fabric.
    pub table: Arc<Table>,
}

#[async_trait]
impl Links for LocalLinks {
    async fn apply(&self, changes: &[(Endpoint, Endpoint, LinkPolicy)]) -> Result<(), Error> {
        self.table.obeyed()?;
        let mut known = Vec::with_capacity(changes.len());
        for (from, to, policy) in changes {
            let link = self.table.map.link(*from, *to);
            let link =
                link.ok_or_else(|| Error::Invalid(format!("there is no link from {from:?} to {to:?}")))?;
            if let Some(fault) = policy::fault_in(policy) {
                return Err(Error::Invalid(format!(
                    "invalid policy for the link from {from:?} to {to:?}: {fault}"
                )));
            }
            known.push((link, *policy));
        }
        let mut links = self.table.lock();
        for (link, policy) in known {
            links[link].set(policy);
        }
        Ok(())
    }

    async fn heal(&self) -> Result<(), Error> {
        self.table.obeyed()?;
        for link in self.table.lock().iter_mut() {
            link.set(LinkPolicy::default());
            link.set_ports(Vec::new());
        }
        self.table.with_replies(std::mem::take);
        Ok(())
    }

    fn connections(&self) -> Option<&dyn Connections> {
        Some(self)
    }

    fn policy(&self, from: Endpoint, to: Endpoint) -> LinkPolicy {
        self.table.map.link(from, to).map(|link| self.table.lock()[link].policy).unwrap_or_default()
    }

    fn counters(&self, from: Endpoint, to: Endpoint) -> LinkCounters {
        self.table.map.link(from, to).map(|link| self.table.lock()[link].counters).unwrap_or_default()
    }

    fn mark(&self, text: &str) {
        if let Some(marks) = &self.table.marks {
            marks.lock().unwrap_or_else(PoisonError::into_inner).push(Mark::new(text));
        }
    }

    fn messages(&self) -> Vec<LinkMessage> {
        self.table.sightings.all()
    }
}

#[async_trait]
impl Connections for LocalLinks {
    fn forget(&self, which: Forgetting) -> Result<u64, Error> {
        self.table.obeyed()?;
        let link = self.table.map.link(which.link.0, which.link.1);
        Ok(link.map_or(0, |link| self.table.lock()[link].flows.forget(which, crate::sys::monotonic())))
    }

    async fn divert(&self, spared: usize, net: Arc<dyn ClientNet>) -> Result<Box<dyn Diversion>, Error> {
        let listeners = Listeners::open(self.table.clone(), spared, net).await;
        Ok(Box::new(listeners.map_err(|e| Error::io("diverting connections", e))?))
    }

    fn received(&self, from: Endpoint, to: Endpoint) -> Option<Received> {
        self.table.map.link(from, to).map(|link| self.table.lock()[link].received)
    }

    fn names(&self, command: NameCommand) -> Result<NameReply, Error> {
        Ok(self.table.name_server().obey(command))
    }

    fn set_ports(&self, policies: &[PortPolicy]) -> Result<(), Error> {
        self.table.obeyed()?;
        let mut ports = vec![Vec::new(); self.table.map.links()];
        for PortPolicy { from, to, port, policy } in policies {
            let none = || Error::Invalid(format!("there is no link from {from:?} to {to:?}"));
            ports[self.table.map.link(*from, *to).ok_or_else(none)?].push((*port, *policy));
        }
        self.table.lock().iter_mut().zip(ports).for_each(|(link, ports)| link.set_ports(ports));
        Ok(())
    }

    fn lose_replies(&self, id: u32, rule: &ReplyRule) -> Result<(), Error> {
        self.table.obeyed()?;
        self.table.with_replies(|replies| replies.add(id, rule.clone(), self.table.seed));
        Ok(())
    }

    fn keep_replies(&self, id: u32) -> Result<u64, Error> {
        Ok(self.table.with_replies(|replies| replies.remove(id)))
    }
}
