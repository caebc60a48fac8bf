//! The simulated network's links.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use squall_cluster::{Endpoint, Error, LinkCounters, LinkPolicy, Links};
use squall_simulated_kernel::{Policy, address};

use crate::within;

/// Policies as they were asked for; the simulated kernel has them too.
#[derive(Debug, Default)]
pub(super) struct SimulatedLinks(Mutex<BTreeMap<(Endpoint, Endpoint), LinkPolicy>>);

/// An endpoint's number in the simulated kernel.
fn place(end: Endpoint) -> usize {
    match end {
        Endpoint::Node(node) => node,
        Endpoint::Client(slot) => address::NODES + slot,
    }
}

impl SimulatedLinks {
    fn policies(&self) -> MutexGuard<'_, BTreeMap<(Endpoint, Endpoint), LinkPolicy>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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
        self.apply(&harmed).await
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use squall_cluster::{Delay, DelayShape, Loss};
    use squall_simulated_kernel::Shape;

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
