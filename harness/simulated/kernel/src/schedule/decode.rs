//! Just enough of x86-64 to tell where a preemption is worth trying. An instruction that is classified wrongly makes the
//! search less efficient, and never changes what the program computes.

/// What the next instruction does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Instruction {
    /// It must not be single-stepped: a system call, or one that would expose the trap flag.
    Barrier,
    /// A string instruction with `rep`, which traps once for each element.
    Repeated,
    /// It reads memory outside the stack.
    Load,
    /// It writes memory outside the stack, perhaps atomically.
    Store,
    /// It adds to memory, so that repeating it makes progress. True if that is outside the stack.
    Count(bool),
    Other,
}

/// Classifies the instruction at the start of `code`. `frame_on_stack`: `rbp` points into the stack.
pub(super) fn decode(code: &[u8], frame_on_stack: bool) -> Instruction {
    let is_prefix = |byte: &u8| matches!(byte, 0x26 | 0x2e | 0x36 | 0x3e | 0x64..=0x67 | 0xf0 | 0xf2 | 0xf3);
    let (prefixes, rest) = code.split_at(code.iter().take_while(|byte| is_prefix(byte)).count());
    let (rex, rest) = match rest {
        [rex @ 0x40..=0x4f, rest @ ..] => (*rex, rest),
        _ => (0, rest),
    };
    let repeats = prefixes.contains(&0xf3) || prefixes.contains(&0xf2);
    let (opcode, operand) = match rest {
        [0x0f, 0x05, ..] | [0x9c | 0x9d | 0xcc | 0xcd, ..] => return Instruction::Barrier,
        [0xa4..=0xa7 | 0xaa..=0xaf, ..] if repeats => return Instruction::Repeated,
        [0x0f, opcode, operand @ ..] => (0x100 | u16::from(*opcode), operand),
        [opcode, operand @ ..] => (u16::from(*opcode), operand),
        [] => return Instruction::Other,
    };
    let Some(&modrm) = operand.first().filter(|modrm| **modrm < 0xc0) else { return Instruction::Other };
    let (mode, extension) = (modrm >> 6, modrm >> 3 & 7);
    let base = if modrm & 7 == 4 { operand.get(1).map_or(0, |sib| sib & 7) } else { modrm & 7 };
    let on_stack = rex & 1 == 0 && (base == 4 || base == 5 && mode != 0 && frame_on_stack);
    // Memory addressed through `fs` is thread-local.
    let shared = !on_stack && !prefixes.contains(&0x64);
    let kind = match (opcode, extension) {
        // add, adc, sbb, sub, xadd, inc, dec.
        (0x00 | 0x01 | 0x10 | 0x11 | 0x18 | 0x19 | 0x28 | 0x29 | 0x1c0 | 0x1c1, _)
        | (0x80 | 0x81 | 0x83, 0 | 2 | 3 | 5)
        | (0xfe | 0xff, 0 | 1) => return Instruction::Count(shared),
        // or, and, xor, xchg, mov, cmpxchg, bts, btr, and moves from vector registers.
        (0x08 | 0x09 | 0x20 | 0x21 | 0x30 | 0x31 | 0x86..=0x89 | 0xc6 | 0xc7, _)
        | (0x1b0 | 0x1b1 | 0x1c7 | 0x1ab | 0x1b3 | 0x111 | 0x129 | 0x17f | 0x1d6, _)
        | (0x80 | 0x81 | 0x83, 1 | 4 | 6) => Instruction::Store,
        // add, cmp, mov, movzx, movsx.
        (0x03 | 0x38..=0x3b | 0x63 | 0x8a | 0x8b | 0x1b6 | 0x1b7 | 0x1be | 0x1bf, _)
        | (0x80 | 0x81 | 0x83, 7) => Instruction::Load,
        _ => Instruction::Other,
    };
    if shared { kind } else { Instruction::Other }
}
