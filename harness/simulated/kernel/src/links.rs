//! The simulation's directed links: applies the link model and counts its decisions.

use squall_link::http::Statuses;
use squall_link::{Draws, Fate, Packet, Policy, Purpose};

use crate::Random;
use crate::address::UNBOUND;

/// What a host-to-host hop takes at least, and by how much it varies.
const LATENCY: u64 = 100_000;

/// What a link has done, in packets.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Segments delivered, and their bytes.
    pub delivered: [u64; 2],
    /// Segments that met a link that was down.
    pub cut: u64,
    /// Lost by chance.
    pub lost: u64,
    /// Delayed by the policy.
    pub delayed: u64,
    /// Lost because a queue was full.
    pub overflowed: u64,
    /// Sent twice.
    pub duplicated: u64,
    /// Sent without the delay of the others. TCP keeps them back until those are there.
    pub reordered: u64,
    /// Corrupted, and dropped if the checksum detects it.
    pub corrupted: u64,
    /// Answered by a reset.
    pub reset: u64,
    /// Dropped because their connection is half-open.
    pub silenced: u64,
}

impl Counters {
    /// Encodes the counters as the result of a system call.
    pub fn numbers(&self) -> [u64; 11] {
        let Counters { delivered: [delivered, bytes], cut, lost, delayed, overflowed, .. } = *self;
        let Counters { duplicated, reordered, corrupted, reset, silenced, .. } = *self;
        [delivered, bytes, cut, lost, delayed, overflowed, duplicated, reordered, corrupted, reset, silenced]
    }
}

/// One directed link. All zero lets everything pass.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct LinkState {
    policy: Policy,
    counters: Counters,
    /// Connections that the receiver has accepted.
    accepted: u64,
    /// Connections of the sender that were refused or reset.
    broken: u64,
    statuses: Statuses,
    /// Since when it has this policy.
    since: u64,
    model: squall_link::Link,
}

/// All links. Traffic between endpoints without an index is never affected.
#[repr(C)]
#[derive(Debug)]
pub struct Links {
    states: [[LinkState; UNBOUND + 1]; UNBOUND + 1],
    ports: [PortState; PORTS],
    ports_len: usize,
}

/// How many port policies there can be.
const PORTS: usize = 2048;

/// A policy that replaces that of a link for one port.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct PortState {
    link: [usize; 2],
    port: u16,
    policy: Policy,
    since: u64,
}

/// The endpoints and the ports of a packet's sender and receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub from: usize,
    pub to: usize,
    pub ports: [u16; 2],
}

/// A directed link, if its ends have policies.
pub(crate) type Link = Option<Route>;

/// The way back.
pub(crate) fn reverse(link: Link) -> Link {
    link.map(|Route { from, to, ports }| Route { from: to, to: from, ports: [ports[1], ports[0]] })
}

/// When something is sent: now, and when its connection was made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times {
    pub now: u64,
    pub made: u64,
}

impl Links {
    pub(crate) const CLEAR: Links = {
        let counters = Counters {
            delivered: [0; 2],
            cut: 0,
            lost: 0,
            delayed: 0,
            overflowed: 0,
            duplicated: 0,
            reordered: 0,
            corrupted: 0,
            reset: 0,
            silenced: 0,
        };
        let state = LinkState {
            policy: Policy::CLEAR,
            counters,
            accepted: 0,
            broken: 0,
            statuses: Statuses::NONE,
            since: 0,
            model: squall_link::Link::IDLE,
        };
        let port = PortState { link: [0; 2], port: 0, policy: Policy::CLEAR, since: 0 };
        Links { states: [[state; UNBOUND + 1]; UNBOUND + 1], ports: [port; PORTS], ports_len: 0 }
    };

    /// Sets a policy.
    pub fn set(&mut self, from: usize, to: usize, policy: Policy, now: u64) {
        let state = &mut self.states[from][to];
        *state = LinkState { policy, since: now, model: squall_link::Link::IDLE, ..*state };
    }

    /// Sets the policy of one port of a link, or removes it. Returns false if there is no room for it.
    pub(crate) fn set_port(&mut self, link: [usize; 2], port: u16, policy: Option<Policy>, now: u64) -> bool {
        if let Some(old) = self.ports[..self.ports_len].iter().position(|p| (p.link, p.port) == (link, port))
        {
            self.ports_len -= 1;
            self.ports.swap(old, self.ports_len);
        }
        let Some(policy) = policy else { return true };
        let Some(free) = self.ports.get_mut(self.ports_len) else { return false };
        *free = PortState { link, port, policy, since: now };
        self.ports_len += 1;
        true
    }

    /// What a link has done.
    pub fn counters(&self, from: usize, to: usize) -> Counters {
        self.states[from][to].counters
    }

    /// The policy for a route, since when it applies, and the state of the route's link.
    fn find(&mut self, Route { from, to, ports }: Route) -> (Policy, u64, &mut LinkState) {
        let own =
            self.ports[..self.ports_len].iter().find(|p| p.link == [from, to] && ports.contains(&p.port));
        let state = &mut self.states[from][to];
        let (policy, since) = own.map_or((state.policy, state.since), |own| (own.policy, own.since));
        (policy, since, state)
    }

    /// Whether no fault applies to a link.
    pub(crate) fn is_clear(&mut self, link: Link) -> bool {
        link.is_none_or(|route| self.find(route).0 == Policy::CLEAR)
    }

    /// Whether what is sent is answered by a reset.
    pub(crate) fn resets(&mut self, link: Link) -> bool {
        let Some((policy, _, state)) = link.map(|route| self.find(route)) else { return false };
        state.counters.reset += u64::from(policy.resets());
        policy.resets()
    }

    /// Counts a segment of a forgotten connection.
    pub(crate) fn count_silenced(&mut self, link: Link) {
        if let Some(Route { from, to, .. }) = link {
            self.states[from][to].counters.silenced += 1;
        }
    }

    /// Counts a connection that was established over a link.
    pub(crate) fn count_accepted(&mut self, link: Link) {
        if let Some(Route { from, to, .. }) = link {
            self.states[from][to].accepted += 1;
        }
    }

    pub(crate) fn accepted(&self, from: usize, to: usize) -> u64 {
        self.states[from][to].accepted
    }

    /// Counts a connection of a link's sender that was refused or reset.
    pub(crate) fn count_broken(&mut self, link: Link) {
        if let Some(Route { from, to, .. }) = link {
            self.states[from][to].broken += 1;
        }
    }

    pub(crate) fn statuses_mut(&mut self, Route { from, to, .. }: Route) -> &mut Statuses {
        &mut self.states[from][to].statuses
    }

    pub(crate) fn statuses(&self, from: usize, to: usize) -> Statuses {
        self.states[from][to].statuses
    }

    pub(crate) fn broken(&self, from: usize, to: usize) -> u64 {
        self.states[from][to].broken
    }

    /// Decides whether a delivered packet has a flipped bit.
    pub(crate) fn flips_bit(&mut self, link: Link, random: &mut Random) -> bool {
        let Some((policy, _, state)) = link.map(|route| self.find(route)) else { return false };
        let flips_bit = policy.flips_bit(&mut LinkDraws(random));
        state.counters.corrupted += u64::from(flips_bit);
        flips_bit
    }

    /// Sends a TCP segment. Returns how long it takes, or `None` if it is dropped. TCP ignores duplicates.
    pub(crate) fn carry(&mut self, link: Link, bytes: u64, at: Times, random: &mut Random) -> Option<u64> {
        self.send(link, Packet::of_stream(bytes), at, random).map(|(takes, _)| takes)
    }

    /// Sends a datagram. Returns how long it takes and whether it arrives twice, or `None` if it is dropped.
    pub(crate) fn pass(
        &mut self,
        link: Link,
        bytes: u64,
        at: Times,
        random: &mut Random,
    ) -> Option<(u64, bool)> {
        self.send(link, Packet::fragmented(bytes), at, random)
    }

    fn send(&mut self, link: Link, packet: Packet, at: Times, random: &mut Random) -> Option<(u64, bool)> {
        let Some(route) = link else { return Some((LATENCY / 10, false)) };
        let (policy, since, LinkState { counters, model, .. }) = self.find(route);
        if policy.half_open && !policy.down && at.made < since {
            counters.silenced += 1;
            return None;
        }
        match model.send(&policy, packet, at.now, &mut LinkDraws(random)) {
            Fate::Cut => counters.cut += 1,
            Fate::Dropped { lost, corrupted } => {
                counters.lost += lost;
                counters.corrupted += corrupted;
            }
            Fate::Overflowed => counters.overflowed += 1,
            Fate::Delivered(delivery) => {
                counters.reordered += u64::from(delivery.overtakes);
                counters.delayed += u64::from(delivery.delayed);
                counters.duplicated += u64::from(delivery.duplicated);
                counters.delivered[0] += 1;
                counters.delivered[1] += packet.bytes();
                return Some((delivery.at - at.now, delivery.duplicated));
            }
        }
        None
    }
}

/// Supplies the link model from the simulation's single random sequence.
struct LinkDraws<'a>(&'a mut Random);

impl Draws for LinkDraws<'_> {
    fn bits(&mut self, _: Purpose) -> u64 {
        self.0.draw()
    }

    fn happens(&mut self, per_million: u32, _: Purpose) -> bool {
        self.0.happens(per_million)
    }

    fn latency(&mut self) -> u64 {
        LATENCY + self.0.below(LATENCY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Shape;
    use std::boxed::Box;
    use std::vec::Vec;

    const LINK: Link = Some(Route { from: 0, to: 1, ports: [40_000, 80] });
    const N: u64 = 20_000;

    /// Links are larger than the stack of a test, and pass through a stack on their way into the box.
    fn clear() -> Box<Links> {
        let roomy = std::thread::Builder::new().stack_size(64 << 20);
        roomy.spawn(|| Box::new(Links::CLEAR)).unwrap().join().unwrap()
    }

    /// What becomes of small packets, one a second, on a link with this policy.
    fn sent(policy: Policy) -> (Vec<u64>, Counters) {
        let (mut links, mut random) = (clear(), Random::new(1));
        links.set(0, 1, policy, 0);
        let at = |n: u64| Times { now: n * 1_000_000_000, made: 0 };
        let taken = (0..N).filter_map(|n| links.carry(LINK, 100, at(n), &mut random)).collect();
        (taken, links.counters(0, 1))
    }

    fn near(measured: u64, wanted: u64) {
        assert!(measured.abs_diff(wanted) < wanted / 10, "{measured} is not about {wanted}");
    }

    #[test]
    fn a_cut_has_one_direction() {
        let (taken, counters) = sent(Policy { down: true, ..Policy::CLEAR });
        assert_eq!((taken.len(), counters.cut), (0, N));
        let mut links = clear();
        links.set(1, 0, Policy { down: true, ..Policy::CLEAR }, 0);
        assert!(links.carry(LINK, 1, Times { now: 0, made: 0 }, &mut Random::new(1)).is_some());
    }

    #[test]
    fn losses_come_alone_or_in_bursts() {
        let (taken, counters) = sent(Policy { loss: [250_000; 2], ..Policy::CLEAR });
        near(counters.lost, N / 4);
        assert_eq!(taken.len() as u64 + counters.lost, N);
        // Bursts of 4 on average, a tenth of all in the long run.
        let (_, counters) = sent(Policy { loss: [27_778, 750_000], ..Policy::CLEAR });
        near(counters.lost, N / 10);
    }

    #[test]
    fn delays_have_their_mean_and_some_packets_none() {
        let mean = |taken: &[u64]| taken.iter().sum::<u64>() / taken.len() as u64;
        // Pareto's tail is cut off, which takes half a spread from its mean.
        let shapes = [(Shape::Uniform, 50), (Shape::Normal, 50), (Shape::Pareto, 45)];
        for (shape, millis) in shapes {
            let (taken, counters) = sent(Policy { delay: [50_000_000, 10_000_000], shape, ..Policy::CLEAR });
            near(mean(&taken), millis * 1_000_000);
            assert_eq!(counters.delayed, N);
            assert!(
                taken.iter().max() > Some(&55_000_000) && taken.iter().min() < Some(&46_000_000),
                "{shape:?}"
            );
        }
        let (taken, counters) = sent(Policy { delay: [50_000_000, 0], reorder: 500_000, ..Policy::CLEAR });
        near(counters.reordered, N / 2);
        near(mean(&taken), 25_000_000);
    }

    #[test]
    fn a_bounded_rate_makes_wait_and_then_drops() {
        let (mut links, mut random) = (clear(), Random::new(1));
        links.set(0, 1, Policy { rate: 1_000_000, ..Policy::CLEAR }, 0);
        let mut send = || links.carry(LINK, 10_000, Times { now: 5, made: 0 }, &mut random);
        near(send().unwrap(), 10_150_000);
        near(send().unwrap(), 20_150_000);
        let more = (0..100).map_while(|_| send()).count();
        assert_eq!(more, 19, "200 ms of it wait");
    }

    #[test]
    fn old_connections_fall_silent_and_resets_and_flipped_bits_are_counted() {
        let (taken, counters) = sent(Policy { half_open: true, ..Policy::CLEAR });
        assert_eq!((taken.len() as u64, counters.silenced), (N, 0), "made when the policy was");
        let (mut links, mut random) = (clear(), Random::new(1));
        links.set(0, 1, Policy { half_open: true, ..Policy::CLEAR }, 9);
        assert_eq!(links.carry(LINK, 1, Times { now: 9, made: 8 }, &mut random), None);
        assert!(!links.resets(LINK) && !links.flips_bit(LINK, &mut random));
        let harm = Policy { reset: true, corrupt: 1_000_000, undetected: true, ..Policy::CLEAR };
        links.set(0, 1, harm, 9);
        assert!(links.resets(LINK) && links.flips_bit(LINK, &mut random));
        let counters = links.counters(0, 1);
        assert_eq!((counters.reset, counters.corrupted, counters.silenced), (1, 1, 1));
    }
}
