//! Random numbers from a seed: SplitMix64.

/// A source of random numbers.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Random(u64);

impl Random {
    /// The source of this seed.
    pub const fn new(seed: u64) -> Random {
        Random(seed)
    }

    /// The next number.
    pub fn draw(&mut self) -> u64 {
        squall_hash::next(&mut self.0)
    }

    /// A number below `bound`, which is not 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        // The bias is below one in a billion for the bounds of a simulation.
        self.draw() % bound
    }

    /// Whether something happens that happens in so many of a million cases.
    pub fn happens(&mut self, per_million: u32) -> bool {
        per_million > 0 && self.below(1_000_000) < u64::from(per_million)
    }
}
