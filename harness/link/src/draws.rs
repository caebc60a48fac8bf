//! The random numbers that a provider supplies to the model.

/// What a random number decides. A provider can use it to keep the decisions independent of each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Purpose(u64);

impl Purpose {
    pub(crate) const LOSS: Purpose = Purpose(0);
    pub(crate) const REORDER: Purpose = Purpose(3);
    pub(crate) const CORRUPT: Purpose = Purpose(4);
    /// Which bit of a corrupted packet is flipped.
    pub const BIT: Purpose = Purpose(5);
    pub(crate) const DUPLICATE: Purpose = Purpose(6);

    /// The `n`th number drawn for one delay.
    pub(crate) const fn delay(n: u8) -> Purpose {
        Purpose(1 | (n as u64) << 56)
    }

    /// A distinct number for each purpose. Bits 3 to 55 are zero, which leaves room for a packet number.
    pub fn number(self) -> u64 {
        self.0
    }
}

/// A seeded source of random decisions.
pub trait Draws {
    /// Returns 64 random bits.
    fn bits(&mut self, purpose: Purpose) -> u64;

    /// Returns a uniform number in `0.0..1.0`.
    fn fraction(&mut self, purpose: Purpose) -> f64 {
        (self.bits(purpose) >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// Returns `true` with the given probability. Draws nothing if the probability is 0.
    fn happens(&mut self, per_million: u32, purpose: Purpose) -> bool {
        per_million > 0 && self.fraction(purpose) < f64::from(per_million) / 1e6
    }

    /// Returns the time that a packet takes without any fault.
    fn latency(&mut self) -> u64 {
        0
    }
}
