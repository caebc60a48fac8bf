//! Single-stepping with the trap flag.

use core::arch::global_asm;

use super::Context;
use super::context::{FLAGS, RCX, RIP};
use crate::arch::{Frame, running_frame};

/// `si_code` of a single step.
const TRAP_TRACE: u32 = 2;
const TRAP_FLAG: u64 = 0x100;

unsafe extern "C" {
    fn shim_step();
}

// A call returns here to begin single-stepping, with its true return address in the frame's spare word.
global_asm!(".globl shim_step", "shim_step:", "int3", "ud2");

/// Makes the system call of `frame` trap as soon as it has returned.
pub fn begin(frame: &mut Frame) {
    frame.spare = core::mem::replace(&mut frame.pc, shim_step as *const () as u64);
}

/// Makes the thread run one instruction and trap.
///
/// # Safety
/// `context` must be that of the running thread, and its next instruction readable.
pub unsafe fn once(context: &mut Context) {
    context.registers()[FLAGS] |= TRAP_FLAG;
}

/// Lets the thread run freely.
pub fn release(context: &mut Context) {
    context.registers()[FLAGS] &= !TRAP_FLAG;
}

/// Whether a `SIGTRAP` with this `si_code` comes from [`begin`] or [`once`]. `context` is then at the next instruction.
pub fn has_ended(context: &mut Context, code: u32) -> bool {
    let registers = context.registers();
    let begins = registers[RIP] == shim_step as *const () as u64 + 1;
    if begins {
        // SAFETY: the frame of the call is still at the top of the thread's stack in the shim.
        [registers[RIP], registers[RCX]] = [unsafe { (*running_frame()).spare }; 2];
    }
    begins || code == TRAP_TRACE
}

/// Whether a fault has ended the stepping. Here the trap flag stays set.
pub fn is_ended_by_fault(_: &mut Context) -> bool {
    false
}
