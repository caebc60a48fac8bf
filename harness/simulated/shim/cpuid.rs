//! Intercepts `cpuid`, where the processor can make it fault.

use core::arch::x86_64::__cpuid_count;

use squall_simulated_kernel::numbers as nr;

use crate::linux::syscall;
use crate::turn::Turn;

/// Lets `cpuid` execute or fault in this process and in those that it forks. False if the processor cannot do that.
fn allow(allowed: bool) -> bool {
    const ARCH_SET_CPUID: u64 = 0x1012;
    // SAFETY: ARCH_SET_CPUID takes no pointers.
    unsafe { syscall(nr::ARCH_PRCTL, &[ARCH_SET_CPUID, allowed.into()]) == 0 }
}

/// Makes `cpuid` fault in a new program, or records that this is not possible.
pub fn intercept(turn: &mut Turn) {
    if !allow(false) {
        turn.with(|k| k.cpuid.exposed = true);
    }
}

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
