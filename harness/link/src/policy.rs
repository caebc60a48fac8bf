//! The faults that are active on a link.

use crate::{Draws, Purpose};

/// How random delays are spread around their mean.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Evenly between mean − spread and mean + spread.
    Uniform,
    /// Normally, with the spread as standard deviation.
    Normal,
    /// Mostly short, with a long tail, as in netem.
    Pareto,
}

/// A link's policy. All zero lets everything pass. Probabilities are in parts per million.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Nothing passes.
    pub down: bool,
    /// TCP segments are answered with a reset.
    pub reset: bool,
    /// Segments of connections that are older than the policy are silently dropped.
    pub half_open: bool,
    /// Corrupted packets are delivered instead of dropped.
    pub undetected: bool,
    /// The distribution of delays.
    pub shape: Shape,
    /// A mean delay in nanoseconds, and its spread.
    pub delay: [u64; 2],
    /// The probability of a loss after a delivered packet, and after a lost one.
    pub loss: [u32; 2],
    /// Packets that arrive twice.
    pub duplicate: u32,
    /// Packets that are not delayed.
    pub reorder: u32,
    /// Packets in which a bit is flipped.
    pub corrupt: u32,
    /// Bytes per second; 0 for no limit.
    pub rate: u64,
}

impl Policy {
    /// Lets everything pass.
    pub const CLEAR: Policy = Policy {
        down: false,
        reset: false,
        half_open: false,
        undetected: false,
        shape: Shape::Uniform,
        delay: [0; 2],
        loss: [0; 2],
        duplicate: 0,
        reorder: 0,
        corrupt: 0,
        rate: 0,
    };
    /// The length of the encoded policy.
    pub const LEN: usize = 9;

    /// Encodes the policy for a system call to the simulated kernel.
    pub fn numbers(&self) -> [u64; Policy::LEN] {
        let flags = [self.down, self.reset, self.half_open, self.undetected];
        let flags = flags.iter().rev().fold(self.shape as u64, |all, flag| all << 1 | u64::from(*flag));
        let [loss, again] = self.loss.map(u64::from);
        let [duplicate, reorder, corrupt] = [self.duplicate, self.reorder, self.corrupt].map(u64::from);
        [flags, self.delay[0], self.delay[1], loss, again, duplicate, reorder, corrupt, self.rate]
    }

    /// Decodes the result of [`Policy::numbers`].
    pub fn from_numbers(numbers: [u64; Policy::LEN]) -> Policy {
        let [flags, mean, spread, loss, again, duplicate, reorder, corrupt, rate] = numbers;
        let flag = |bit: u64| flags >> bit & 1 == 1;
        Policy {
            down: flag(0),
            reset: flag(1),
            half_open: flag(2),
            undetected: flag(3),
            shape: match flags >> 4 {
                1 => Shape::Normal,
                2 => Shape::Pareto,
                _ => Shape::Uniform,
            },
            delay: [mean, spread],
            loss: [loss as u32, again as u32],
            duplicate: duplicate as u32,
            reorder: reorder as u32,
            corrupt: corrupt as u32,
            rate,
        }
    }

    /// Decides whether a delivered packet arrives with a flipped bit.
    pub fn flips_bit(&self, draws: &mut impl Draws) -> bool {
        self.undetected && draws.happens(self.corrupt, Purpose::CORRUPT)
    }

    /// Whether TCP segments are answered with a reset. A cut link does not answer.
    pub fn resets(&self) -> bool {
        self.reset && !self.down
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_policy_is_handed_over_whole() {
        let policy = Policy {
            down: false,
            reset: true,
            half_open: false,
            undetected: true,
            shape: Shape::Pareto,
            delay: [1 << 40, 7],
            loss: [250_000, 1],
            duplicate: 2,
            reorder: 3,
            corrupt: 4,
            rate: 5,
        };
        assert_eq!(Policy::from_numbers(policy.numbers()), policy);
        assert_eq!(Policy::from_numbers([0; Policy::LEN]), Policy::CLEAR);
    }
}
