//! Where the simulator lies in the address space of each program, and the calls that would damage it there.

use crate::{Call, Shared, numbers as nr};

/// Where the shim lies. Sanitizers, including Go's race detector, map their shadow memory at fixed addresses over most of
/// the address space. All of them leave this range alone, just below position-independent programs.
pub const CODE: u64 = 0x5500_0000_0000;
/// Where the shared memory lies.
pub const STATE: u64 = CODE + 0x10_0000;
const START: u64 = CODE - crate::arch::BELOW_CODE;
const END: u64 = STATE + size_of::<Shared>() as u64;

/// `MAP_FIXED` and `MREMAP_FIXED`.
const MAP_FIXED: u64 = 0x10;
const REMAP_FIXED: u64 = 2;

fn overlaps(address: u64, len: u64) -> bool {
    len > 0 && address < END && address.saturating_add(len) > START
}

/// Whether a call would replace, remove or change the simulator's memory.
pub(crate) fn is_damaged_by(call: &Call) -> bool {
    let [address, len, new_len, flags, new_address, _] = call.args;
    match call.number {
        nr::MMAP => flags & MAP_FIXED != 0 && overlaps(address, len),
        nr::MUNMAP | nr::MPROTECT | nr::MADVISE => overlaps(address, len),
        nr::MREMAP => overlaps(address, len) || flags & REMAP_FIXED != 0 && overlaps(new_address, new_len),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_calls_that_reach_into_the_simulator_damage_it() {
        let damages = |number, args| is_damaged_by(&Call { number, args });
        assert!(damages(nr::MMAP, [START - 4096, 4097, 3, MAP_FIXED, 0, 0]));
        assert!(!damages(nr::MMAP, [START - 4096, 4096, 3, MAP_FIXED, 0, 0]));
        assert!(!damages(nr::MMAP, [STATE, 4096, 3, 0, 0, 0]), "Linux takes a hint elsewhere");
        assert!(damages(nr::MUNMAP, [4096, u64::MAX, 0, 0, 0, 0]));
        assert!(
            damages(nr::MPROTECT, [END - 1, 1, 0, 0, 0, 0]) && !damages(nr::MADVISE, [END, 1, 0, 0, 0, 0])
        );
        assert!(damages(nr::MREMAP, [4096, 4096, 4096, 3, STATE, 0]));
        assert!(!damages(nr::MREMAP, [4096, 4096, 4096, 1, STATE, 0]));
    }
}
