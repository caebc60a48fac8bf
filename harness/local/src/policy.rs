//! Applies the link model to real IP packets.
//!
//! Every random draw is a function of the seed, the link, the number of earlier policies, the packet's number under this
//! policy and the draw's purpose. So a seed always affects the same packets, whatever other links and faults draw.

use squall_cluster::LinkPolicy;
use squall_link::{Draws, Link, Packet, Policy, Purpose};

/// Time as the fabric counts it: nanoseconds of the monotonic clock.
pub(crate) type Nanos = u64;

/// A link's state between packets.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Memory {
    model: Link,
    draws: PacketDraws,
}

/// The random numbers of the current packet.
#[derive(Clone, Copy, Debug)]
struct PacketDraws {
    /// Cluster's seed and the link's number.
    seed: u64,
    /// Policies applied before this one.
    era: u64,
    /// Packets judged under this policy.
    packets: u64,
}

/// What becomes of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Dropped: the link is down.
    Cut,
    /// Answered by a reset.
    Reset,
    /// Dropped by chance.
    Lost,
    /// Dropped: the queue is full.
    Overflowed,
    /// Delivered.
    Pass(Pass),
}

/// How a packet is delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pass {
    /// The time of arrival; `None` for immediately.
    pub at: Option<Nanos>,
    /// Whether it overtakes those before it.
    pub overtakes: bool,
    /// Which bit is flipped, as a number to be taken modulo their count.
    pub flipped_bit: Option<u64>,
    /// Whether it arrives twice.
    pub twice: bool,
}

impl Memory {
    /// The initial state of link number `link` in a cluster with this seed.
    pub fn new(seed: u64, link: u64) -> Self {
        let seed = mix(seed ^ mix(link.wrapping_add(1)));
        Memory { model: Link::IDLE, draws: PacketDraws { seed, era: 0, packets: 0 } }
    }

    /// Resets the state for a new policy. Packets in flight keep their arrival times, and later packets do not wait for
    /// them, as when a route changes.
    pub fn policy_changed(&mut self) {
        self.model = Link::IDLE;
        self.draws.era += 1;
        self.draws.packets = 0;
    }

    /// Decides the fate of the next packet. `resettable` says whether it is a TCP segment.
    pub fn judge(&mut self, policy: &LinkPolicy, now: Nanos, length: usize, resettable: bool) -> Fate {
        // Corrupted packets are always delivered, because the receiver's real kernel verifies the checksum.
        let policy = Policy { undetected: true, ..policy.into() };
        if resettable && policy.resets() {
            return Fate::Reset;
        }
        let draws = &mut self.draws;
        draws.packets += 1;
        match self.model.send(&policy, Packet::new(length as u64), now, draws) {
            squall_link::Fate::Cut => Fate::Cut,
            squall_link::Fate::Dropped { .. } => Fate::Lost,
            squall_link::Fate::Overflowed => Fate::Overflowed,
            squall_link::Fate::Delivered(delivery) => Fate::Pass(Pass {
                at: delivery.delayed.then_some(delivery.at),
                overtakes: delivery.overtakes,
                flipped_bit: policy.flips_bit(draws).then(|| draws.bits(Purpose::BIT)),
                twice: delivery.duplicated,
            }),
        }
    }
}

impl Draws for PacketDraws {
    fn bits(&mut self, purpose: Purpose) -> u64 {
        let index = mix(self.era).wrapping_add(self.packets.wrapping_mul(8)).wrapping_add(purpose.number());
        mix(self.seed ^ mix(index))
    }
}

/// Spreads neighbouring numbers.
fn mix(mut number: u64) -> u64 {
    squall_hash::next(&mut number)
}

/// Whether a policy must see each packet as it would be on a wire, and not super-packets.
pub(crate) fn needs_segments(policy: &LinkPolicy) -> bool {
    let LinkPolicy {
        down,
        delay: _,
        loss,
        duplicate,
        reorder,
        corrupt,
        corrupt_undetected: _,
        rate_bytes,
        reset,
        // Whole connections are chosen, so super-packets may stay whole.
        half_open: _,
    } = *policy;
    let by_chance = loss.is_some() || duplicate > 0.0 || reorder > 0.0 || corrupt > 0.0;
    !down && !reset && (by_chance || rate_bytes.is_some())
}

/// What is wrong with a policy, if anything is.
pub(crate) fn fault_in(policy: &LinkPolicy) -> Option<String> {
    let share = |name: &str, share: f64| {
        (!(0.0..=1.0).contains(&share)).then(|| format!("{name} must be between 0 and 1, not {share}"))
    };
    let loss = policy.loss.unwrap_or_default();
    share("duplicate", policy.duplicate)
        .or_else(|| share("reorder", policy.reorder))
        .or_else(|| share("corrupt", policy.corrupt))
        .or_else(|| share("loss", loss.share))
        .or_else(|| {
            (!loss.burst.is_finite())
                .then(|| format!("burst must be a finite number of packets, not {}", loss.burst))
        })
        .or_else(|| {
            (policy.rate_bytes == Some(0)).then(|| {
                "rate must be at least 1 byte per second, not 0; use a partition to drop all packets"
                    .to_owned()
            })
        })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use squall_cluster::{Delay, DelayShape, Loss};

    use super::*;

    const N: usize = 100_000;

    fn fates(policy: &LinkPolicy, seed: u64) -> Vec<Fate> {
        let mut memory = Memory::new(seed, 3);
        memory.policy_changed();
        (0..N).map(|packet| memory.judge(policy, packet as u64 * 1_000_000_000, 1000, true)).collect()
    }

    fn passes(policy: &LinkPolicy) -> Vec<(u64, Pass)> {
        let pass = |(packet, fate): (usize, Fate)| match fate {
            Fate::Pass(pass) => Some((packet as u64 * 1_000_000_000, pass)),
            _ => None,
        };
        fates(policy, 1).into_iter().enumerate().filter_map(pass).collect()
    }

    fn near(measured: f64, wanted: f64, tolerance: f64) {
        assert!((measured - wanted).abs() <= wanted * tolerance, "{measured} is not about {wanted}");
    }

    fn lossy(share: f64, burst: f64) -> LinkPolicy {
        LinkPolicy { loss: Some(Loss { share, burst }), ..LinkPolicy::default() }
    }

    #[test]
    fn losses_have_the_share_and_the_bursts_asked_for() {
        for (share, burst) in [(0.01, 1.0), (0.2, 1.0), (0.2, 5.0), (0.05, 20.0)] {
            let lost: Vec<bool> =
                fates(&lossy(share, burst), 1).iter().map(|fate| *fate == Fate::Lost).collect();
            let count = lost.iter().filter(|lost| **lost).count();
            near(count as f64 / N as f64, share, 0.1);
            let bursts = lost.windows(2).filter(|pair| !pair[0] && pair[1]).count();
            // Independent losses come in runs too, of 1 / (1 − share) on average.
            let wanted = if burst > 1.0 { burst } else { 1.0 / (1.0 - share) };
            near(count as f64 / bursts as f64, wanted, 0.1);
        }
    }

    #[test]
    fn the_same_seed_harms_the_same_packets_and_another_does_not() {
        let mut policy = lossy(0.1, 3.0);
        policy.corrupt = 0.1;
        policy.duplicate = 0.1;
        assert_eq!(fates(&policy, 1), fates(&policy, 1));
        assert_ne!(fates(&policy, 1), fates(&policy, 2));
        // What one purpose draws does not move another's draws.
        let lost = |policy: &LinkPolicy| -> Vec<bool> {
            fates(policy, 1).iter().map(|fate| *fate == Fate::Lost).collect()
        };
        assert_eq!(lost(&policy), lost(&lossy(0.1, 3.0)));
    }

    #[test]
    fn delays_have_the_mean_the_spread_and_the_shape_asked_for() {
        for (shape, deviation) in [
            // Uniform over ± jitter: jitter / √3.
            (DelayShape::Uniform, 0.577),
            (DelayShape::Normal, 1.0),
        ] {
            let (mean, jitter) = (Duration::from_millis(50), Duration::from_millis(10));
            let policy = LinkPolicy { delay: Some(Delay { mean, jitter, shape }), ..LinkPolicy::default() };
            let delays: Vec<f64> =
                passes(&policy).iter().map(|(now, pass)| (pass.at.unwrap() - now) as f64 / 1e6).collect();
            let average = delays.iter().sum::<f64>() / N as f64;
            near(average, 50.0, 0.01);
            let variance = delays.iter().map(|delay| (delay - average).powi(2)).sum::<f64>() / N as f64;
            near(variance.sqrt(), deviation * 10.0, 0.02);
        }
        let delay = Delay {
            mean: Duration::from_millis(50),
            jitter: Duration::from_millis(10),
            shape: DelayShape::Pareto,
        };
        let policy = LinkPolicy { delay: Some(delay), ..LinkPolicy::default() };
        let mut delays: Vec<f64> =
            passes(&policy).iter().map(|(now, pass)| (pass.at.unwrap() - now) as f64 / 1e6).collect();
        delays.sort_by(f64::total_cmp);
        near(delays[0], 50.0 - 26.7, 0.01);
        near(delays[N - 1], 90.0, 0.001);
        assert!(delays[N / 2] < 50.0, "mostly short: the median lies under the mean");
    }

    #[test]
    fn order_is_kept_but_by_those_that_overtake() {
        let (mean, jitter) = (Duration::from_millis(10), Duration::from_millis(10));
        let delay = Some(Delay { mean, jitter, shape: DelayShape::Uniform });
        let policy = LinkPolicy { delay, reorder: 0.25, ..LinkPolicy::default() };
        let mut memory = Memory::new(9, 9);
        let (mut last, mut overtaking) = (0, 0);
        for packet in 0..N as u64 {
            let now = packet * 100_000;
            let Fate::Pass(pass) = memory.judge(&policy, now, 100, false) else { panic!("nothing is lost") };
            if pass.overtakes {
                overtaking += 1;
                assert_eq!(pass.at, None, "at once");
            } else {
                let at = pass.at.unwrap_or(now);
                assert!(at >= last);
                last = at;
            }
        }
        near(overtaking as f64 / N as f64, 0.25, 0.05);
    }

    #[test]
    fn a_rate_spaces_packets_and_its_queue_is_bounded() {
        let policy = LinkPolicy { rate_bytes: Some(1_000_000), ..LinkPolicy::default() };
        let mut memory = Memory::new(1, 1);
        let (mut passed, mut last) = (0, 0);
        for _ in 0..1000 {
            match memory.judge(&policy, 5, 1000, false) {
                Fate::Pass(pass) => {
                    passed += 1;
                    last = pass.at.unwrap();
                    assert_eq!(last, 5 + passed * 1_000_000, "a millisecond for each thousand bytes");
                }
                Fate::Overflowed => {}
                other => panic!("{other:?}"),
            }
        }
        assert_eq!(passed, 201, "200 ms worth and the one being sent");
        assert!(matches!(memory.judge(&policy, last, 1000, false), Fate::Pass(_)), "it drains");
    }

    #[test]
    fn corruption_and_duplication_have_the_share_asked_for() {
        let policy = LinkPolicy { corrupt: 0.03, duplicate: 0.07, ..LinkPolicy::default() };
        let passes = passes(&policy);
        near(
            passes.iter().filter(|(_, pass)| pass.flipped_bit.is_some()).count() as f64 / N as f64,
            0.03,
            0.1,
        );
        near(passes.iter().filter(|(_, pass)| pass.twice).count() as f64 / N as f64, 0.07, 0.1);
    }

    #[test]
    fn cut_and_reset_come_first() {
        let mut memory = Memory::new(1, 1);
        let mut policy = LinkPolicy { down: true, reset: true, ..lossy(1.0, 1.0) };
        assert_eq!(memory.judge(&policy, 0, 100, true), Fate::Cut);
        policy.down = false;
        assert_eq!(memory.judge(&policy, 0, 100, true), Fate::Reset);
        assert_eq!(memory.judge(&policy, 0, 100, false), Fate::Lost);
    }

    #[test]
    fn nonsense_is_named() {
        assert!(fault_in(&lossy(0.5, 2.0)).is_none());
        assert!(fault_in(&lossy(1.5, 2.0)).unwrap().contains("loss"));
        assert!(
            fault_in(&LinkPolicy { corrupt: f64::NAN, ..LinkPolicy::default() }).unwrap().contains("corrupt")
        );
        assert!(fault_in(&LinkPolicy { rate_bytes: Some(0), ..LinkPolicy::default() }).is_some());
    }
}
