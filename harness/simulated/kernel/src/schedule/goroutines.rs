//! What single-stepping must know of Go.
//!
//! Programs see one processor, so goroutines take turns on one thread, and memory that they share looks private to it. A long
//! stall makes the runtime send a signal and switch goroutines, which also ends the stretch of single steps. Each stretch thus
//! has one preemption, and it should not always be spent on the first of the runtime's many stores.

use crate::Program;
use crate::arch::{GOROUTINE, Registers, STACK_POINTER};
use crate::points::is_readable;

/// The offset of `g.m`. The record `g` begins with the bounds of its stack, and `m` with the thread's system goroutine.
pub(super) const THREAD_OF_GOROUTINE: u64 = 48;
/// Go's default limit for a stack.
const STACK_MAX: u64 = 1 << 30;
/// Preemption gets rarer with the square of the code that follows, in these units. The limit is about the number of shared stores
/// in a stretch.
const CODE_UNIT: u64 = 8192;
const RARITY_MAX: u64 = 512;

/// What a thread of Go is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Running {
    /// The goroutine whose record has this address.
    Goroutine(u64),
    /// The scheduler or the monitor. No goroutine could run during a stall there.
    Runtime,
}

/// `None` for a thread of another language.
pub(super) fn running<P: Program>(at: &Registers<'_>, program: &mut P) -> Option<Running> {
    let (record, stack) = (*at.general.get(GOROUTINE)?, *at.general.get(STACK_POINTER)?);
    let mut word = |address: u64| is_readable(address, program).then(|| program.u64(address));
    let (low, high) = (word(record)?, word(record.checked_add(8)?)?);
    if !(low..high).contains(&stack) || high - low > STACK_MAX {
        return None;
    }
    let thread = word(record.checked_add(THREAD_OF_GOROUTINE)?)?;
    Some(if word(thread)? == record { Running::Runtime } else { Running::Goroutine(record) })
}

/// The factor by which a goroutine is less often preempted at `pc`, if `highest` is the last instruction of the program that was
/// seen. The linker puts each package after its imports, so the application's own code comes last.
pub(super) fn rarity(pc: u64, highest: u64) -> u64 {
    (1 + highest.saturating_sub(pc) / CODE_UNIT).saturating_pow(2).min(RARITY_MAX)
}
