//! Just enough of x86-64 to tell where a preemption is worth trying.

use crate::arch::{FRAME_MAX, Instruction, Registers};

/// The numbers of `rcx`, `rsp` and `rbp` in instructions.
const RCX: u8 = 1;
const RSP: u8 = 4;
const RBP: u8 = 5;

/// Classifies the instruction at the start of `code`.
pub fn decode(code: &[u8], at: &Registers<'_>) -> Instruction {
    let is_prefix = |byte: &u8| matches!(byte, 0x26 | 0x2e | 0x36 | 0x3e | 0x64..=0x67 | 0xf0 | 0xf2 | 0xf3);
    let (prefixes, rest) = code.split_at(code.iter().take_while(|byte| is_prefix(byte)).count());
    let (rex, rest) = match rest {
        [rex @ 0x40..=0x4f, rest @ ..] => (*rex, rest),
        _ => (0, rest),
    };
    let repeats = prefixes.contains(&0xf3) || prefixes.contains(&0xf2);
    let (opcode, operand) = match rest {
        [0x0f, 0x05, ..] | [0x9c | 0x9d | 0xcc | 0xcd, ..] => return Instruction::Barrier,
        [0xa4..=0xa7 | 0xaa..=0xaf, ..] if repeats => return Instruction::Repeated(at.get(RCX)),
        [0x0f, opcode, operand @ ..] => (0x100 | u16::from(*opcode), operand),
        [opcode, operand @ ..] => (u16::from(*opcode), operand),
        [] => return Instruction::Other,
    };
    let Some(&modrm) = operand.first().filter(|modrm| **modrm < 0xc0) else { return Instruction::Other };
    let immediate = match opcode {
        0x80 | 0x83 | 0xc6 => 1,
        0x81 | 0xc7 => 4,
        _ => 0,
    };
    let next_without_operand = at.pc.wrapping_add((code.len() - operand.len() + immediate) as u64);
    // Memory addressed through `fs` is thread-local.
    let memory = address(operand, rex, next_without_operand, at).filter(|_| !prefixes.contains(&0x64));
    let shared = memory.filter(|(_, on_stack)| !on_stack).map(|(address, _)| address);
    let is_locked = prefixes.contains(&0xf0);
    match (opcode, modrm >> 3 & 7) {
        // lock inc, and lock add with a positive constant.
        (0xff, 0) if is_locked => shared.map_or(Instruction::Count(None), Instruction::Tally),
        (0x83, 0) if is_locked && constant(operand).is_some_and(|byte| (1..0x80).contains(&byte)) => {
            shared.map_or(Instruction::Count(None), Instruction::Tally)
        }
        // add, adc, sbb, sub, xadd, inc, dec.
        (0x00 | 0x01 | 0x10 | 0x11 | 0x18 | 0x19 | 0x28 | 0x29 | 0x1c0 | 0x1c1, _)
        | (0x80 | 0x81 | 0x83, 0 | 2 | 3 | 5)
        | (0xfe | 0xff, 0 | 1) => match memory {
            Some((address, true)) => Instruction::CountOnStack(address),
            _ => Instruction::Count(shared),
        },
        // or, and, xor, xchg, mov, cmpxchg, bts, btr, and moves from vector registers.
        (0x08 | 0x09 | 0x20 | 0x21 | 0x30 | 0x31 | 0x86..=0x89 | 0xc6 | 0xc7, _)
        | (0x1b0 | 0x1b1 | 0x1c7 | 0x1ab | 0x1b3 | 0x111 | 0x129 | 0x17f | 0x1d6, _)
        | (0x80 | 0x81 | 0x83, 1 | 4 | 6) => shared.map_or(Instruction::Other, Instruction::Store),
        // add, cmp, mov, movzx, movsx.
        (0x03 | 0x38..=0x3b | 0x63 | 0x8a | 0x8b | 0x1b6 | 0x1b7 | 0x1be | 0x1bf, _)
        | (0x80 | 0x81 | 0x83, 7) => shared.map_or(Instruction::Other, Instruction::Load),
        _ => Instruction::Other,
    }
}

/// The byte that follows a memory operand, which begins with its ModRM byte.
fn constant(operand: &[u8]) -> Option<u8> {
    let (mode, has_sib) = (operand.first()? >> 6, operand.first()? & 7 == RSP);
    let displacement = match mode {
        0 if operand.get(usize::from(has_sib))? & 7 != RBP => 0,
        1 => 1,
        _ => 4,
    };
    operand.get(1 + usize::from(has_sib) + displacement).copied()
}

/// The address of a memory operand, which begins with its ModRM byte, and whether it is on the stack.
fn address(operand: &[u8], rex: u8, next_without_operand: u64, at: &Registers<'_>) -> Option<(u64, bool)> {
    let register = |number: u8| at.get(number);
    let (mode, has_sib) = (operand.first()? >> 6, operand.first()? & 7 == RSP);
    let (last, rest) = operand.get(usize::from(has_sib)..)?.split_first()?;
    let no_base = mode == 0 && last & 7 == RBP;
    let displacement = match mode {
        0 if !no_base => 0,
        1 => i64::from(*rest.first()? as i8),
        _ => i64::from(i32::from_le_bytes(*rest.first_chunk()?)),
    };
    let (base, index) = (last & 7 | (rex & 1) << 3, last >> 3 & 7 | (rex & 2) << 2);
    let start = match (no_base, has_sib) {
        (false, _) => register(base),
        (true, true) => 0,
        (true, false) => next_without_operand.wrapping_add(5),
    };
    let scaled = if has_sib && index != RSP { register(index) << (last >> 6) } else { 0 };
    let address = start.wrapping_add(scaled).wrapping_add_signed(displacement);
    let on_stack = !no_base && matches!(base, RSP | RBP) && address.abs_diff(register(RSP)) < FRAME_MAX;
    Some((address, on_stack))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_are_classified_by_their_access_to_shared_memory() {
        let general: [u64; 16] = core::array::from_fn(|number| 0x1000 * number as u64);
        let at = Registers { pc: 0x40_0000, general: &general, ..Registers::default() };
        let cases: [(&[u8], Instruction); 15] = [
            (&[0x48, 0x89, 0x07], Instruction::Store(0x7000)), // mov [rdi], rax
            (&[0xf0, 0x0f, 0xb1, 0x57, 0xfc], Instruction::Store(0x6ffc)), // lock cmpxchg [rdi - 4], edx
            (&[0x48, 0x89, 0x05, 0x10, 0, 0, 0], Instruction::Store(0x40_0017)), // mov [rip + 16], rax
            (&[0xc7, 0x05, 0x0d, 0, 0, 0, 1, 0, 0, 0], Instruction::Store(0x40_0017)), // mov dword [rip + 13], 1
            (&[0x4a, 0x89, 0x04, 0xfa], Instruction::Store(0x7_a000)), // mov [rdx + 8 * r15], rax
            (&[0x49, 0x89, 0x04, 0x24], Instruction::Store(0xc000)),   // mov [r12], rax
            (&[0x48, 0x89, 0x04, 0x24], Instruction::Other),           // mov [rsp], rax
            (&[0x48, 0x89, 0xc7], Instruction::Other),                 // mov rdi, rax
            (&[0x8b, 0x07], Instruction::Load(0x7000)),                // mov eax, [rdi]
            (&[0x83, 0x45, 0xfc, 0x01], Instruction::CountOnStack(0x4ffc)), // add [rbp - 4], 1
            (&[0xf0, 0x48, 0x83, 0x43, 0x38, 0x01], Instruction::Tally(0x3038)), // lock add [rbx + 56], 1
            (&[0xf0, 0x48, 0x83, 0x43, 0x38, 0xff], Instruction::Count(Some(0x3038))), // lock add [rbx + 56], -1
            (&[0xf3, 0x48, 0xab], Instruction::Repeated(0x1000)),                      // rep stosq
            (&[0x0f, 0x05], Instruction::Barrier),                                     // syscall
            (&[0x9c], Instruction::Barrier),                                           // pushf
        ];
        for (code, expected) in cases {
            assert_eq!(decode(code, &at), expected, "{code:x?}");
        }
    }
}
