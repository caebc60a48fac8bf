//! Intercepts `rdtsc`, and `cpuid` where the processor can make it fault.

use core::arch::x86_64::__cpuid_count;

use squall_kernel::numbers as nr;

use super::Context;
use super::context::{RAX, RBX, RCX, RDX, RIP};
use super::draws::{self, HALT};
use crate::linux::{syscall, trap_counter};
use crate::turn::Turn;

/// Lets `cpuid` execute or fault in this process and in those that it forks. False if the processor cannot do that.
fn allow(allowed: bool) -> bool {
    const ARCH_SET_CPUID: u64 = 0x1012;
    // SAFETY: ARCH_SET_CPUID takes no pointers.
    unsafe { syscall(nr::ARCH_PRCTL, &[ARCH_SET_CPUID, allowed.into()]) == 0 }
}

/// Makes the instructions fault in a new program, or records that this is not possible.
pub fn intercept(turn: &mut Turn) {
    trap_counter();
    if !allow(false) {
        turn.with(|k| k.cpuid.exposed = true);
    }
}

pub use draws::replace as intercept_in_mapping;

/// The registers eax, ebx, ecx and edx for a leaf, as programs see them.
pub fn cpuid(turn: &mut Turn, leaf: u32, subleaf: u32) -> [u32; 4] {
    turn.with(|k| {
        k.cpuid.answer(leaf, subleaf, |leaf, subleaf| {
            allow(true);
            let answer = __cpuid_count(leaf, subleaf);
            allow(false);
            [answer.eax, answer.ebx, answer.ecx, answer.edx]
        })
    })
}

/// Answers `cpuid` and replaced random instructions, and `rdtsc` and `rdtscp` with virtual time. False for any other instruction.
///
/// # Safety
/// Three bytes at the instruction pointer must be readable.
pub unsafe fn emulate(turn: &mut Turn, context: &mut Context) -> bool {
    let registers = context.registers();
    // SAFETY: the caller guarantees three readable bytes at the instruction pointer.
    let code = unsafe { (registers[RIP] as *const [u8; 3]).read_unaligned() };
    let len = match code {
        [0x0f, 0xa2, _] => {
            let answer = cpuid(turn, registers[RAX] as u32, registers[RCX] as u32);
            [registers[RAX], registers[RBX], registers[RCX], registers[RDX]] = answer.map(u64::from);
            registers[RIP] += 2;
            return true;
        }
        [HALT, 0xc7, operand @ 0xf0..=0xff] => {
            draws::draw(turn, registers, operand);
            return true;
        }
        [0x0f, 0x31, _] => 2,
        [0x0f, 0x01, 0xf9] => {
            registers[RCX] = 0;
            3
        }
        _ => return false,
    };
    let count = 2 * crate::fault::read_counter(turn);
    registers[RAX] = count & 0xffff_ffff;
    registers[RDX] = count >> 32;
    registers[RIP] += len;
    true
}
