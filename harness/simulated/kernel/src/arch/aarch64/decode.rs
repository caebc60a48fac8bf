//! Just enough of A64 to tell where a preemption is worth trying.

use super::{field, signed, step};
use crate::arch::{FRAME_MAX, Instruction, Registers};

/// The numbers of the frame pointer and, as a base, of the stack pointer. Elsewhere the second reads as zero.
const FP: u32 = 29;
const SP: u32 = 31;

enum Access {
    Load,
    Store,
    /// An atomic addition, and whether it drops the old value.
    Add {
        is_blind: bool,
    },
}

/// Whether this is `mrs` of `cntvct_el0` or `cntvctss_el0`, which count real time.
pub fn reads_counter(instruction: u32) -> bool {
    matches!(instruction & !31, 0xd53b_e040 | 0xd53b_e0c0)
}

/// Classifies the instruction at the start of `code`. The stack pointer is the general register 31.
pub fn decode(code: &[u8], at: &Registers<'_>) -> Instruction {
    let Some(word) = code.first_chunk().map(|word| u32::from_le_bytes(*word)) else {
        return Instruction::Barrier;
    };
    if !step::is_possible(word) {
        return Instruction::Barrier;
    }
    let Some((access, offset)) = access(word, at) else { return Instruction::Other };
    let base = field(word, 5, 5);
    let address = at.get(base).wrapping_add_signed(offset);
    let on_stack = matches!(base, FP | SP) && address.abs_diff(at.get(SP)) < FRAME_MAX;
    match access {
        Access::Add { .. } if on_stack => Instruction::CountOnStack(address),
        _ if on_stack => Instruction::Other,
        Access::Load => Instruction::Load(address),
        Access::Store => Instruction::Store(address),
        Access::Add { is_blind: true } if at.get(field(word, 16, 5)) as i32 > 0 => {
            Instruction::Tally(address)
        }
        Access::Add { .. } => Instruction::Count(Some(address)),
    }
}

/// What an instruction does to memory, and how far from its base register.
fn access(word: u32, at: &Registers<'_>) -> Option<(Access, i64)> {
    let bit = |at| field(word, at, 1) == 1;
    let plain = |loads| if loads { Access::Load } else { Access::Store };
    let (size, is_vector) = (field(word, 30, 2), bit(26));
    match field(word, 24, 6) & !4 {
        // Exclusive and ordered accesses, and compare-and-swap.
        0x08 if !is_vector => Some((plain(bit(22) && !(bit(21) && (bit(23) || size < 2))), 0)),
        // Pairs. With the mode 1 the offset is added afterwards.
        0x28 | 0x29 => {
            let scale = 2 + if is_vector { size } else { size >> 1 };
            Some((plain(bit(22)), if field(word, 23, 2) == 1 { 0 } else { signed(word, 15, 7) << scale }))
        }
        0x38 | 0x39 => {
            let operation = field(word, 22, 2);
            let scale = if is_vector && operation >= 2 { 4 } else { size };
            let offset = match (bit(24), bit(21), field(word, 10, 2)) {
                (true, ..) => i64::from(field(word, 10, 12)) << scale,
                (_, false, 1) => 0,
                (_, false, _) => signed(word, 12, 9),
                (_, true, 0) => return Some((atomic(word), 0)),
                (_, true, 2) => index(word, at) << if bit(12) { scale } else { 0 },
                _ => return None,
            };
            let is_prefetch = !is_vector && (size, operation) == (3, 2);
            (!is_prefetch).then_some((plain(if is_vector { bit(22) } else { operation != 0 }), offset))
        }
        _ => None,
    }
}

fn atomic(word: u32) -> Access {
    match field(word, 12, 4) {
        0 => Access::Add { is_blind: field(word, 0, 5) == SP },
        // ldapr.
        12 => Access::Load,
        _ => Access::Store,
    }
}

/// The index register of an access, extended to 64 bits.
fn index(word: u32, at: &Registers<'_>) -> i64 {
    let value = Some(field(word, 16, 5)).filter(|number| *number != SP).map_or(0, |number| at.get(number));
    match field(word, 13, 3) {
        2 => (value as u32).into(),
        6 => (value as i32).into(),
        _ => value as i64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_are_classified_by_their_access_to_shared_memory() {
        use Instruction::*;
        let mut general: [u64; 32] = core::array::from_fn(|number| 0x1000 * number as u64);
        general[4] = u64::MAX;
        let at = Registers { pc: 0x40_0000, general: &general, ..Registers::default() };
        let cases = [
            ("str x0, [x7, #16]", 0xf900_08e0, Store(0x7010)),
            ("ldrb w0, [x7, #3]", 0x3940_0ce0, Load(0x7003)),
            ("ldur x0, [x7, #-8]", 0xf85f_80e0, Load(0x6ff8)),
            ("str x0, [x7], #8", 0xf800_84e0, Store(0x7000)),
            ("ldr x0, [x7, x1, lsl #3]", 0xf861_78e0, Load(0xf000)),
            ("ldrsw x0, [x7, w4, sxtw #2]", 0xb8a4_d8e0, Load(0x6ffc)),
            ("str q0, [x7, #32]", 0x3d80_08e0, Store(0x7020)),
            ("stp x0, x1, [x7, #-16]!", 0xa9bf_04e0, Store(0x6ff0)),
            ("ldp q0, q1, [x7, #32]", 0xad41_04e0, Load(0x7020)),
            ("stp x29, x30, [sp, #-16]!", 0xa9bf_7bfd, Other),
            ("ldr x0, [x29, #8]", 0xf940_07a0, Other),
            ("ldar x0, [x7]", 0xc8df_fce0, Load(0x7000)),
            ("stlxr w2, x0, [x7]", 0xc802_fce0, Store(0x7000)),
            ("casal x0, x1, [x7]", 0xc8e0_fce1, Store(0x7000)),
            ("swp x0, x1, [x7]", 0xf820_80e1, Store(0x7000)),
            ("ldaddal x1, x2, [x7]", 0xf8e1_00e2, Count(Some(0x7000))),
            ("stadd x1, [x7]", 0xf821_00ff, Tally(0x7000)),
            ("stadd x4, [x7]", 0xf824_00ff, Count(Some(0x7000))),
            ("prfm pldl1keep, [x7]", 0xf980_00e0, Other),
            ("add x0, x1, x2", 0x8b02_0020, Other),
            ("and x0, x1, x2", 0x8a02_0020, Other),
            ("svc #0", 0xd400_0001, Barrier),
            ("brk #0", 0xd420_0000, Barrier),
            ("mrs x3, cntvct_el0", 0xd53b_e043, Barrier),
        ];
        for (text, word, expected) in cases {
            assert_eq!(decode(&u32::to_le_bytes(word), &at), expected, "{text}");
        }
    }
}
