//! The simulated network's links.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use squall_cluster::connections::{
    Connections, Diversion, Forgetting, PortPolicy, Received, ReplyRule, Statuses,
};
use squall_cluster::network::{NameCommand, NameReply};
use squall_cluster::{ClientNet, Endpoint, Error, LinkCounters, LinkPolicy, Links};
use squall_kernel::{Policy, address, own};

use super::diversion::Queue;
use crate::disk::{Answer, Ask, Question};
use crate::within;

/// Policies as they were asked for; the simulated kernel has them too.
#[derive(Debug)]
pub(super) struct SimulatedLinks {
    addresses: address::Addresses,
    policies: Mutex<BTreeMap<(Endpoint, Endpoint), LinkPolicy>>,
    ports: Mutex<Vec<PortPolicy>>,
}

/// An endpoint's number in the simulated kernel.
fn place(end: Endpoint) -> usize {
    match end {
        Endpoint::Node(node) => node,
        Endpoint::Client(slot) => address::NODES + slot,
    }
}

impl SimulatedLinks {
    pub fn new(addresses: address::Addresses) -> Self {
        SimulatedLinks { addresses, policies: Mutex::default(), ports: Mutex::default() }
    }

    fn policies(&self) -> MutexGuard<'_, BTreeMap<(Endpoint, Endpoint), LinkPolicy>> {
        self.policies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[async_trait]
impl Links for SimulatedLinks {
    async fn apply(&self, changes: &[(Endpoint, Endpoint, LinkPolicy)]) -> Result<(), Error> {
        let mut policies = self.policies();
        for (from, to, policy) in changes {
            within::set_link(place(*from), place(*to), &Policy::from(policy))
                .map_err(|e| Error::io("changing a simulated link", e))?;
            policies.insert((*from, *to), *policy);
        }
        Ok(())
    }

    async fn heal(&self) -> Result<(), Error> {
        let harmed = {
            let policies = self.policies();
            let harmed = policies.iter().filter(|(_, policy)| !policy.is_clear());
            harmed.map(|((from, to), _)| (*from, *to, LinkPolicy::default())).collect::<Vec<_>>()
        };
        self.set_ports(&[])?;
        self.apply(&harmed).await
    }

    fn connections(&self) -> Option<&dyn Connections> {
        Some(self)
    }

    fn policy(&self, from: Endpoint, to: Endpoint) -> LinkPolicy {
        self.policies().get(&(from, to)).copied().unwrap_or_default()
    }

    fn counters(&self, from: Endpoint, to: Endpoint) -> LinkCounters {
        let [delivered, delivered_bytes, cut, lost, delayed, overflowed, harms @ ..] =
            within::read_link(place(from), place(to)).unwrap_or_default();
        let [duplicated, reordered, corrupted, reset, silenced] = harms;
        LinkCounters {
            delivered,
            delivered_bytes,
            cut,
            lost,
            overflowed,
            delayed,
            duplicated,
            reordered,
            corrupted,
            reset,
            silenced,
        }
    }
}

fn for_kernel(rule: &ReplyRule) -> Result<squall_kernel::ReplyRule, Error> {
    let places = |ends: &[Endpoint]| ends.iter().copied().map(place).collect::<Vec<_>>();
    let (from, to, port) = (places(&rule.from), places(&rule.to), rule.port.unwrap_or(0));
    let own = squall_kernel::ReplyRule::new(&from, &to, port, &rule.contains, (rule.share * 1e6) as u32);
    own.ok_or_else(|| Error::Invalid(format!("the simulation cannot apply {rule:?}")))
}

#[async_trait]
impl Connections for SimulatedLinks {
    fn set_ports(&self, policies: &[PortPolicy]) -> Result<(), Error> {
        let mut ports = self.ports.lock().unwrap_or_else(PoisonError::into_inner);
        // Unchanged policies are left alone, because `half-open` counts from when its policy was set.
        let removed = ports.iter().filter(|old| !policies.contains(old)).map(|old| (old, None));
        let added = policies.iter().filter(|new| !ports.contains(new));
        for (of, policy) in removed.chain(added.map(|new| (new, Some(Policy::from(&new.policy))))) {
            within::set_port(place(of.from), place(of.to), of.port, policy)
                .map_err(|e| Error::io("changing a port of a simulated link", e))?;
        }
        *ports = policies.to_vec();
        Ok(())
    }

    fn lose_replies(&self, id: u32, rule: &ReplyRule) -> Result<(), Error> {
        within::lose_replies(id, &for_kernel(rule)?)
            .map_err(|e| Error::io("adding a rule for lost replies", e))
    }

    fn falsify_replies(&self, rule: &ReplyRule, only_values: bool) -> Result<u64, Error> {
        within::falsify_replies(&for_kernel(rule)?, only_values)
            .map_err(|e| Error::io("setting the rule for wrong answers", e))
    }

    fn keep_replies(&self, id: u32) -> Result<u64, Error> {
        within::keep_replies(id).map_err(|e| Error::io("removing a rule for lost replies", e))
    }

    fn forget(&self, Forgetting { link: (from, to), port, idle, resets }: Forgetting) -> Result<u64, Error> {
        let (link, idle) =
            ((place(from) << 32 | place(to)) as u64, idle.as_nanos().try_into().unwrap_or(u64::MAX));
        within::plain(own::FORGET, [link, port.unwrap_or(0).into(), idle, resets.into()])
            .map_err(|e| Error::io("forgetting simulated connections", e))
    }

    async fn divert(&self, spared: usize, _: Arc<dyn ClientNet>) -> Result<Box<dyn Diversion>, Error> {
        let queue = Queue::open(self.addresses, place(Endpoint::Client(spared))).await;
        Ok(Box::new(queue.map_err(|e| Error::io("diverting simulated connections", e))?))
    }

    fn names(&self, command: NameCommand) -> Result<NameReply, Error> {
        match within::ask_disk(&Question { node: 0, ask: Ask::Names(command) }) {
            Ok(Answer::Names(reply)) => Ok(reply),
            other => Err(Error::Broken(format!("the simulated name server has answered {other:?}"))),
        }
    }

    fn received(&self, from: Endpoint, to: Endpoint) -> Option<Received> {
        let (resets, statuses) = within::broken(place(to), place(from)).ok()?;
        Some(Received {
            bytes: self.counters(from, to).delivered_bytes,
            resets,
            statuses: Statuses::of(statuses),
        })
    }

    fn accepted(&self, from: Endpoint, to: Endpoint) -> Option<u64> {
        within::accepted(place(from), place(to)).ok()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use squall_cluster::{Delay, DelayShape, Loss};
    use squall_kernel::Shape;

    use super::*;

    #[test]
    fn policies_are_those_of_the_simulated_kernel() {
        assert_eq!(Policy::from(&LinkPolicy::default()), Policy::CLEAR);
        assert_eq!(Policy::from(&LinkPolicy::cut()), Policy { down: true, ..Policy::CLEAR });
        let policy = LinkPolicy {
            delay: Some(Delay {
                mean: Duration::from_millis(5),
                jitter: Duration::from_micros(2),
                shape: DelayShape::Normal,
            }),
            loss: Some(Loss { share: 0.5, burst: 4.0 }),
            duplicate: 0.25,
            ..LinkPolicy::default()
        };
        let wanted = Policy {
            shape: Shape::Normal,
            delay: [5_000_000, 2_000],
            // As many good packets as lost ones: bursts of 4 each.
            loss: [250_000, 750_000],
            duplicate: 250_000,
            ..Policy::CLEAR
        };
        assert_eq!(Policy::from(&policy), wanted);
    }
}
