//! Loops over Go's `select`.
//!
//! Each `select` draws random numbers, so a goroutine that spins in one never repeats a state, although it waits for
//! another goroutine. While such a thread is probed, the state of its generator is therefore held fixed. The loop then has
//! a cycle, and what it drew before the probe leaves no trace.

use super::goroutines::{self, THREAD_OF_GOROUTINE};
use crate::Program;
use crate::arch::{GOROUTINE, Registers};
use crate::points::is_readable;

/// What each draw adds to the state of the runtime's generator, `m.cheaprand`, and its inverse modulo 2^64.
const INCREMENT: u64 = 0xa076_1d64_78bd_642f;
const INVERSE: u64 = inverse(INCREMENT);
/// The same for the generator of 32 bits that Go 1.27 has.
const NARROW_INCREMENT: u32 = 0x53c5_ca59;
const NARROW_INVERSE: u32 = inverse(NARROW_INCREMENT as u64) as u32;
/// Any change of 32 bits is some multiple of that increment. So this generator is recognized during one probe, which has
/// at most so many draws. Another word that changes there is mistaken for it with a chance of 2^-26.
const NARROW_DRAWS_MAX: u32 = 64;
/// How much of the runtime's `m` is searched. The generator's offset differs between versions.
const WORDS: usize = 320;
/// The draws without a system call that make a loop a suspect: for the first time, and after it was found to spin.
/// Holding the generator of a loop that only computes makes the run unrepeatable, so the first number is high.
const DRAWS: [u64; 2] = [4_000_000, 1_000];
/// The difference of any other word is a larger multiple of `INCREMENT`, except with a chance of 2^-28.
const DRAWS_MAX: u64 = 1 << 36;

const fn inverse(odd: u64) -> u64 {
    // Each round of Newton's method doubles the number of correct bits.
    let (mut inverse, mut round) = (odd, 0);
    while round < 5 {
        inverse = inverse.wrapping_mul(2_u64.wrapping_sub(odd.wrapping_mul(inverse)));
        round += 1;
    }
    inverse
}

/// Where a thread has the state of its generator.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Generator {
    address: u64,
    is_narrow: bool,
}

impl Generator {
    pub const NONE: Generator = Generator { address: 0, is_narrow: false };

    /// Sets it back to its fixed state.
    pub fn hold<P: Program>(self, program: &mut P) {
        if self.is_narrow {
            program.put_u32(self.address, &[NARROW_INCREMENT]);
        } else {
            program.put_u64(self.address, &[INCREMENT]);
        }
    }
}

/// The runtime's record of a thread, as the first probe after a system call saw it.
#[repr(C)]
#[derive(Debug)]
pub(super) struct Sighting {
    /// The number of that call, and the record's address.
    of: (u64, u64),
    words: [u64; WORDS],
    /// The record at the start of the current probe, and whether that probe is of a thread of Go.
    latest: [u64; WORDS],
    is_probed: bool,
    /// The address of a generator of 32 bits in the record, or 0.
    narrow: u64,
    /// The call after which a generator was last held. One attempt is enough.
    tried: u64,
}

impl Sighting {
    pub const NONE: Sighting =
        Sighting { of: (0, 0), words: [0; WORDS], latest: [0; WORDS], is_probed: false, narrow: 0, tried: 0 };

    /// The running thread's generator, if it has drawn many numbers since the call with the number `calls`.
    pub fn busy_generator<P: Program>(
        &mut self,
        calls: u64,
        has_spun: bool,
        at: &Registers<'_>,
        program: &mut P,
    ) -> Option<Generator> {
        self.is_probed = false;
        let pointer = at.general.get(GOROUTINE)?.checked_add(THREAD_OF_GOROUTINE)?;
        let record = is_readable(pointer, program).then(|| program.u64(pointer))?;
        let last = record.checked_add(8 * (WORDS as u64 - 1))?;
        if self.tried == calls || !is_readable(record, program) || !is_readable(last, program) {
            return None;
        }
        let addresses = (record..=last).step_by(8);
        self.latest.iter_mut().zip(addresses.clone()).for_each(|(word, at)| *word = program.u64(at));
        self.is_probed = goroutines::running(at, program).is_some();
        if core::mem::replace(&mut self.of, (calls, record)) != (calls, record) {
            (self.words, self.narrow) = (self.latest, 0);
            return None;
        }
        let is_busy = |draws: u64| (DRAWS[usize::from(has_spun)]..DRAWS_MAX).contains(&draws);
        let narrow = Some(self.narrow)
            .filter(|&at| at != 0 && is_busy(self.narrow_draws(at, &self.words, program).into()));
        let wide = addresses
            .zip(self.words.iter().zip(&self.latest))
            .find(|(_, (before, now))| is_busy(now.wrapping_sub(**before).wrapping_mul(INVERSE)));
        let address = narrow.or(wide.map(|(at, _)| at))?;
        self.tried = calls;
        Some(Generator { address, is_narrow: narrow.is_some() })
    }

    /// The running thread has made all steps of a probe, without a cycle.
    pub fn probe_ends<P: Program>(&mut self, program: &mut P) {
        if core::mem::take(&mut self.is_probed) && self.narrow == 0 {
            let mut halves = (self.of.1..).step_by(4).take(2 * WORDS);
            let has_drawn =
                |&at: &u64| (1..=NARROW_DRAWS_MAX).contains(&self.narrow_draws(at, &self.latest, program));
            self.narrow = halves.find(has_drawn).unwrap_or(0);
        }
    }

    /// The draws of a generator of 32 bits at this address, since the record had these words.
    fn narrow_draws<P: Program>(&self, address: u64, words: &[u64; WORDS], program: &mut P) -> u32 {
        let offset = address - self.of.1;
        let before = (words[offset as usize / 8] >> (offset % 8 * 8)) as u32;
        program.u32(address).wrapping_sub(before).wrapping_mul(NARROW_INVERSE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arch::STACK_POINTER;
    use crate::testing::Memory;

    const RECORD: u64 = 0x9000;
    const STATE: u64 = RECORD + 800;

    /// The words around the generator after it was held, if it was found. `draw` gives its word after so many draws.
    fn held(draw: impl Fn(u64) -> u64, draws: u64) -> Option<[u64; 2]> {
        let (mut memory, mut general, mut sighting) = (Memory::default(), [0; 32], Sighting::NONE);
        (memory.answer, general[GOROUTINE], general[STACK_POINTER]) = (crate::errno::EINVAL, 0x1000, 0x2100);
        memory.put_u64(0x1000, &[0x2000, 0x3000, 0, 0, 0, 0, RECORD]);
        let at = Registers { general: &general, ..Registers::default() };
        let mut found = None;
        for draws in [0, draws] {
            // The word before the generator is a counter that changes as often.
            memory.put_u64(STATE - 8, &[draws, draw(draws)]);
            found = sighting.busy_generator(1, false, &at, &mut memory);
            memory.put_u64(STATE - 8, &[draws + 2, draw(draws + 2)]);
            sighting.probe_ends(&mut memory);
        }
        found?.hold(&mut memory);
        Some([memory.u64(STATE - 8) - draws, memory.u64(STATE)])
    }

    #[test]
    fn a_busy_generator_of_either_width_is_held_and_nothing_else() {
        let wide = |draws: u64| draws.wrapping_mul(INCREMENT);
        let narrow = |draws: u64| 7 << 32 | u64::from((draws as u32).wrapping_mul(NARROW_INCREMENT));
        assert_eq!(held(wide, 5_000_000), Some([2, INCREMENT]));
        assert_eq!(held(narrow, 5_000_000), Some([2, narrow(1)]));
        assert_eq!([held(wide, 5_000), held(narrow, 5_000), held(|draws| 3 * draws, 5_000_000)], [None; 3]);
    }
}
