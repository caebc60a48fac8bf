//! Intercepts the time counter, which Linux can do from 6.12 on, and turns pointer authentication off.

use squall_kernel::arch::reads_counter;
use squall_kernel::{Call, numbers as nr};

use super::Context;
use crate::linux::{syscall, trap_counter};
use crate::turn::Turn;

/// Makes the instructions fault in a new program, or records that this is not possible.
pub fn intercept(turn: &mut Turn) {
    const PR_PAC_SET_ENABLED_KEYS: u64 = 60;
    const ADDRESS_KEYS: u64 = 15;
    // The keys are random, and signed addresses would differ from run to run. A processor without keys refuses.
    // SAFETY: the call takes no pointers, and neither the shim nor the program has signed an address yet.
    unsafe { syscall(nr::PRCTL, &[PR_PAC_SET_ENABLED_KEYS, ADDRESS_KEYS, 0]) };
    if !trap_counter() {
        turn.with(|k| k.cpuid.exposed = true);
    }
    super::step::prepare();
}

/// No library has instructions that must be replaced here.
///
/// # Safety
/// None; the signature is that of x86-64.
pub unsafe fn intercept_in_mapping(_: &mut Turn, _: &Call, _address: u64) {}

/// Answers reads of the counter and of its frequency with virtual time. False for any other instruction.
///
/// # Safety
/// The instruction of `context` must be readable.
pub unsafe fn emulate(turn: &mut Turn, context: &mut Context) -> bool {
    const READ_FREQUENCY: u32 = 0xd53b_e000;
    let saved = context.saved();
    // SAFETY: the caller guarantees the instruction.
    let word = unsafe { (saved.pc as *const u32).read_unaligned() };
    let value = match word & !31 {
        READ_FREQUENCY => 1_000_000_000,
        _ if reads_counter(word) => crate::fault::read_counter(turn),
        _ => return false,
    };
    if let Some(register) = saved.x.get_mut(word as usize & 31) {
        *register = value;
    }
    saved.pc += 4;
    true
}
