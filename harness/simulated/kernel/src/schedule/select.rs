//! Loops over Go's `select`.
//!
//! Each `select` draws random numbers, so a goroutine that spins in one never repeats a state, although it waits for
//! another goroutine. While such a thread is probed, the state of its generator is therefore held fixed. The loop then has
//! a cycle, and what it drew before the probe leaves no trace.

use super::goroutines::THREAD_OF_GOROUTINE;
use crate::Program;
use crate::arch::{GOROUTINE, Registers};
use crate::points::is_readable;

/// What each draw adds to the state of the runtime's generator, `m.cheaprand`, and its inverse modulo 2^64.
const INCREMENT: u64 = 0xa076_1d64_78bd_642f;
const INVERSE: u64 = {
    // Each round of Newton's method doubles the number of correct bits.
    let (mut inverse, mut round) = (INCREMENT, 0);
    while round < 5 {
        inverse = inverse.wrapping_mul(2_u64.wrapping_sub(INCREMENT.wrapping_mul(inverse)));
        round += 1;
    }
    inverse
};
/// How much of the runtime's `m` is searched. The generator's offset differs between versions.
const WORDS: usize = 320;
/// The draws without a system call that make a loop a suspect: for the first time, and after it was found to spin.
/// Holding the generator of a loop that only computes makes the run unrepeatable, so the first number is high.
const DRAWS: [u64; 2] = [4_000_000, 1_000];
/// The difference of any other word is a larger multiple of `INCREMENT`, except with a chance of 2^-28.
const DRAWS_MAX: u64 = 1 << 36;

/// The runtime's record of a thread, as the first probe after a system call saw it.
#[repr(C)]
#[derive(Debug)]
pub(super) struct Sighting {
    /// The number of that call, and the record's address.
    of: (u64, u64),
    words: [u64; WORDS],
    /// The call after which a generator was last held. One attempt is enough.
    tried: u64,
}

impl Sighting {
    pub const NONE: Sighting = Sighting { of: (0, 0), words: [0; WORDS], tried: 0 };

    /// The address of the running thread's generator, if it has drawn many numbers since the call with the number `calls`.
    pub fn busy_generator<P: Program>(
        &mut self,
        calls: u64,
        has_spun: bool,
        at: &Registers<'_>,
        program: &mut P,
    ) -> Option<u64> {
        let pointer = at.general.get(GOROUTINE)?.checked_add(THREAD_OF_GOROUTINE)?;
        let record = is_readable(pointer, program).then(|| program.u64(pointer))?;
        let last = record.checked_add(8 * (WORDS as u64 - 1))?;
        if self.tried == calls || !is_readable(record, program) || !is_readable(last, program) {
            return None;
        }
        let addresses = (record..=last).step_by(8);
        if core::mem::replace(&mut self.of, (calls, record)) != (calls, record) {
            self.words.iter_mut().zip(addresses).for_each(|(word, address)| *word = program.u64(address));
            return None;
        }
        let (address, _) = addresses.zip(self.words).find(|&(address, before)| {
            let draws = program.u64(address).wrapping_sub(before).wrapping_mul(INVERSE);
            (DRAWS[usize::from(has_spun)]..DRAWS_MAX).contains(&draws)
        })?;
        self.tried = calls;
        Some(address)
    }
}

/// Sets the generator at this address back to its fixed state.
pub(super) fn hold<P: Program>(generator: u64, program: &mut P) {
    program.put_u64(generator, &[INCREMENT]);
}
