//! Applies the link model to messages. Each directed link has its own policy, counters and random sequence,
//! so that what happens to the n-th message of a link depends on the seed alone.

use std::time::{Duration, Instant};

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use squall_cluster::{Endpoint, LinkCounters, LinkPolicy, Random};
use squall_link::{Draws, Packet, Policy, Purpose};

/// The names of the latency distributions, the default first.
pub const SPREADS: [&str; 3] = ["constant", "uniform", "exponential"];

/// The distribution of message latency between servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Spread {
    /// Always the mean.
    #[default]
    Constant,
    /// Uniform from zero to twice the mean.
    Uniform,
    /// Exponential with the given mean.
    Exponential,
}

/// The delay of every message between servers.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Latency {
    /// The mean delay.
    pub mean: Duration,
    /// The distribution of delays.
    pub spread: Spread,
}

impl Latency {
    fn draw(&self, random: &mut Random) -> Duration {
        match self.spread {
            Spread::Constant => self.mean,
            Spread::Uniform => self.mean.mul_f64(2.0 * share(random)),
            Spread::Exponential => self.mean.mul_f64(-(1.0 - share(random)).ln()),
        }
    }
}

/// A uniform random number from 0 up to, but excluding, 1.
fn share(random: &mut Random) -> f64 {
    (random.next() >> 11) as f64 / (1u64 << 53) as f64
}

/// One directed link.
#[derive(Debug)]
struct Link {
    policy: LinkPolicy,
    counters: LinkCounters,
    random: Random,
    model: squall_link::Link,
}

/// What a link does to a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It does not arrive.
    Lost,
    /// It arrives after this long.
    Once(Duration),
    /// It arrives twice.
    Twice(Duration, Duration),
}

/// All links. Each is created when it is first used.
#[derive(Debug)]
pub struct LinkTable {
    /// The delay of messages between servers.
    pub latency: Latency,
    seed: u64,
    links: FxHashMap<(Endpoint, Endpoint), Link>,
    services: Random,
    /// Time 0 of the link model: when the first message was sent.
    epoch: Option<Instant>,
}

impl LinkTable {
    /// Links that let everything pass.
    pub fn new(seed: u64) -> Self {
        LinkTable {
            latency: Latency::default(),
            seed,
            links: FxHashMap::default(),
            services: Random::new(seed ^ 0x5e41_1ce5),
            epoch: None,
        }
    }

    fn link(&mut self, from: Endpoint, to: Endpoint) -> &mut Link {
        let seed = self.seed;
        self.links.entry((from, to)).or_insert_with(|| {
            let number = |end: Endpoint| match end {
                Endpoint::Node(n) => 2 * n as u64,
                Endpoint::Client(n) => 2 * n as u64 + 1,
            };
            let mut random = Random::new(seed ^ (number(from) << 32 | number(to)));
            random.next();
            Link {
                policy: LinkPolicy::default(),
                counters: LinkCounters::default(),
                random,
                model: squall_link::Link::IDLE,
            }
        })
    }

    /// Decides what becomes of a message. Messages of services have latency, but faults do not affect them.
    pub fn send(&mut self, ends: Option<(Endpoint, Endpoint)>, bytes: usize, now: Instant) -> Fate {
        let latency = self.latency;
        let Some((from, to)) = ends else { return Fate::Once(latency.draw(&mut self.services)) };
        let between_nodes = matches!((from, to), (Endpoint::Node(_), Endpoint::Node(_)));
        let latency = if between_nodes { latency } else { Latency::default() };
        let now = now.saturating_duration_since(*self.epoch.get_or_insert(now));
        self.link(from, to).send(latency, bytes, now.as_nanos() as u64)
    }

    /// Whether a message that arrives now is let through, and counts it.
    pub fn arrive(&mut self, ends: Option<(Endpoint, Endpoint)>, bytes: usize) -> bool {
        let Some((from, to)) = ends else { return true };
        let link = self.link(from, to);
        if link.policy.down {
            link.counters.cut += 1;
            return false;
        }
        link.counters.delivered += 1;
        link.counters.delivered_bytes += bytes as u64;
        true
    }

    /// Replaces policies.
    pub fn apply(&mut self, changes: &[(Endpoint, Endpoint, LinkPolicy)]) {
        for (from, to, policy) in changes {
            self.link(*from, *to).set(*policy);
        }
    }

    /// Clears every link.
    pub fn heal(&mut self) {
        for link in self.links.values_mut() {
            link.set(LinkPolicy::default());
        }
    }

    /// The policy in force.
    pub fn policy(&self, from: Endpoint, to: Endpoint) -> LinkPolicy {
        self.links.get(&(from, to)).map(|link| link.policy).unwrap_or_default()
    }

    /// The traffic counters of a link.
    pub fn counters(&self, from: Endpoint, to: Endpoint) -> LinkCounters {
        self.links.get(&(from, to)).map(|link| link.counters).unwrap_or_default()
    }
}

impl Link {
    fn set(&mut self, policy: LinkPolicy) {
        if self.policy != policy {
            self.policy = policy;
            self.model = squall_link::Link::IDLE;
        }
    }

    fn send(&mut self, latency: Latency, bytes: usize, now: u64) -> Fate {
        // The protocol promises well-formed JSON to nodes, so a corrupted message is always dropped.
        let policy = Policy { undetected: false, ..Policy::from(&self.policy) };
        let mut draws = LinkDraws { random: &mut self.random, latency };
        let counters = &mut self.counters;
        match self.model.send(&policy, Packet::new(bytes as u64), now, &mut draws) {
            squall_link::Fate::Cut => counters.cut += 1,
            squall_link::Fate::Dropped { lost, corrupted } => {
                counters.lost += lost;
                counters.corrupted += corrupted;
            }
            squall_link::Fate::Overflowed => counters.overflowed += 1,
            squall_link::Fate::Delivered(delivery) => {
                counters.delayed += u64::from(delivery.delayed);
                counters.reordered += u64::from(delivery.overtakes);
                counters.duplicated += u64::from(delivery.duplicated);
                let wait = Duration::from_nanos(delivery.at - now);
                return if delivery.duplicated { Fate::Twice(wait, wait) } else { Fate::Once(wait) };
            }
        }
        Fate::Lost
    }
}

/// Supplies the link model from one link's random sequence.
struct LinkDraws<'a> {
    random: &'a mut Random,
    latency: Latency,
}

impl Draws for LinkDraws<'_> {
    fn bits(&mut self, _: Purpose) -> u64 {
        self.random.next()
    }

    fn latency(&mut self) -> u64 {
        self.latency.draw(self.random).as_nanos() as u64
    }
}

#[cfg(test)]
mod tests {
    use squall_cluster::{Delay, DelayShape, Loss};

    use super::*;

    const ENDS: Option<(Endpoint, Endpoint)> = Some((Endpoint::Node(0), Endpoint::Node(1)));

    fn delays(table: &mut LinkTable, count: usize) -> Vec<Fate> {
        let now = Instant::now();
        (0..count).map(|_| table.send(ENDS, 100, now)).collect()
    }

    #[test]
    fn delays_have_the_mean_that_was_asked_for_and_clients_none() {
        for name in SPREADS {
            let spread: Spread = serde_json::from_value(name.into()).unwrap();
            let mut table = LinkTable::new(3);
            table.latency = Latency { mean: Duration::from_millis(10), spread };
            let total: Duration = delays(&mut table, 20_000)
                .iter()
                .map(|fate| match fate {
                    Fate::Once(wait) => *wait,
                    other => panic!("{other:?}"),
                })
                .sum();
            let mean = total.as_secs_f64() / 20_000.0;
            assert!((0.0095..0.0105).contains(&mean), "{spread:?}: {mean}");
            let client = Some((Endpoint::Client(0), Endpoint::Node(1)));
            assert_eq!(table.send(client, 1, Instant::now()), Fate::Once(Duration::ZERO));
        }
    }

    #[test]
    fn harm_is_counted_and_follows_from_the_seed() {
        let policy = LinkPolicy {
            loss: Some(Loss { share: 0.2, burst: 4.0 }),
            duplicate: 0.1,
            delay: Some(Delay {
                mean: Duration::from_millis(5),
                jitter: Duration::from_millis(2),
                shape: DelayShape::Pareto,
            }),
            ..LinkPolicy::default()
        };
        let run = |seed| {
            let mut table = LinkTable::new(seed);
            table.apply(&[(Endpoint::Node(0), Endpoint::Node(1), policy)]);
            (delays(&mut table, 20_000), table.counters(Endpoint::Node(0), Endpoint::Node(1)))
        };
        let (fates, counters) = run(7);
        assert!((3_400..4_600).contains(&counters.lost), "{counters:?}");
        assert!((1_400..1_800).contains(&counters.duplicated), "{counters:?}");
        assert_eq!(fates, run(7).0);
        assert_ne!(fates, run(8).0);
    }

    #[test]
    fn a_cut_holds_for_one_direction_and_for_what_is_on_its_way() {
        let mut table = LinkTable::new(1);
        table.apply(&[(Endpoint::Node(0), Endpoint::Node(1), LinkPolicy::cut())]);
        assert_eq!(delays(&mut table, 1), [Fate::Lost]);
        assert!(!table.arrive(ENDS, 1) && table.arrive(Some((Endpoint::Node(1), Endpoint::Node(0))), 1));
        table.heal();
        assert!(table.arrive(ENDS, 1));
        assert_eq!(table.counters(Endpoint::Node(0), Endpoint::Node(1)).cut, 2);
    }
}
