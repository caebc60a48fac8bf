//! Runs one instruction away from its place. A program on ARM cannot single-step itself, so the shim executes a copy of
//! the instruction with a breakpoint behind it. What depends on the instruction's own address is computed here instead.

use super::{field, reads_counter, signed};

/// The number of the link register.
const LINK: usize = 30;

/// What remains to be done for an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    /// This instruction is executed in its place.
    Execute(u32),
    /// Nothing: the program continues at this address.
    ContinueAt(u64),
    /// A vector register gets so many bytes from an address, and is zero above them.
    #[allow(missing_docs, reason = "the variant says it")]
    LoadVector { register: usize, address: u64, len: usize },
}

/// The state of a thread that is being stepped.
#[derive(Debug)]
pub struct Machine<'a> {
    /// `x0` to `x30`.
    pub x: &'a mut [u64; 31],
    /// The condition flags, in bits 28 to 31.
    pub flags: u64,
    /// Whether an exclusive store would succeed. Each breakpoint clears the processor's own monitor, so a loop with
    /// one would never end.
    pub exclusive: &'a mut bool,
}

/// Whether an instruction can be stepped.
pub fn is_possible(word: u32) -> bool {
    let is_exception = word >> 24 == 0xd4;
    // The comparisons with a branch of Armv9.6, and the instructions that copy and fill memory in three parts.
    let is_too_new = word & 0x7e00_0000 == 0x7400_0000 || word & 0x3b20_0c00 == 0x1900_0400;
    // `mrs` of `cntfrq_el0`, which traps with the counter.
    let traps = reads_counter(word) || word & !31 == 0xd53b_e000;
    !(is_exception || is_too_new || traps)
}

impl Machine<'_> {
    /// Begins the instruction `word`, which is at `pc`.
    pub fn step(&mut self, word: u32, pc: u64) -> Rest {
        let (target, next) = (field(word, 0, 5), pc.wrapping_add(4));
        if let Some(to) = self.branch(word, pc) {
            return Rest::ContinueAt(to);
        }
        if word & 0x1f00_0000 == 0x1000_0000 {
            // adr and adrp.
            let offset = signed(word, 5, 19) << 2 | i64::from(field(word, 29, 2));
            let (from, shift) = if word >> 31 == 0 { (pc, 0) } else { (pc & !0xfff, 12) };
            self.set(target, from.wrapping_add_signed(offset << shift));
            return Rest::ContinueAt(next);
        }
        if word & 0x3b00_0000 == 0x1800_0000 {
            return self.load_literal(word, pc);
        }
        let is_compare_and_swap = field(word, 21, 1) == 1 && word >> 31 == 0;
        if word & 0x3f80_0000 == 0x0800_0000 && !is_compare_and_swap {
            return self.access_exclusively(word, next);
        }
        Rest::Execute(word)
    }

    /// Where a branch continues. None for other instructions.
    fn branch(&mut self, word: u32, pc: u64) -> Option<u64> {
        let relative = |from, bits| pc.wrapping_add_signed(signed(word, from, bits) << 2);
        let (tested, inverts, is_wide) =
            (self.get(field(word, 0, 5)), field(word, 24, 1) == 1, word >> 31 == 1);
        let (to, is_taken, links) = match word >> 24 {
            // b and bl.
            0x14..=0x17 | 0x94..=0x97 => (relative(0, 26), true, is_wide),
            0x54 => (relative(5, 19), self.holds(field(word, 0, 4)), false),
            // cbz and cbnz.
            0x34 | 0x35 => (relative(5, 19), (tested as u32 == 0) != inverts, false),
            0xb4 | 0xb5 => (relative(5, 19), (tested == 0) != inverts, false),
            // tbz and tbnz.
            0x36 | 0x37 | 0xb6 | 0xb7 => {
                let bit = u32::from(is_wide) << 5 | field(word, 19, 5);
                (relative(5, 14), (tested >> bit & 1 == 0) != inverts, false)
            }
            // br, blr and ret. Pointer authentication is off, so its forms are the plain ones.
            0xd6 | 0xd7 => match (field(word, 21, 3), field(word, 5, 5)) {
                (2, 31) if field(word, 11, 1) == 1 => (self.x[LINK], true, false),
                (kind @ 0..=2, register) => (self.get(register), true, kind == 1),
                _ => return None,
            },
            _ => return None,
        };
        if links {
            self.x[LINK] = pc.wrapping_add(4);
        }
        Some(if is_taken { to } else { pc.wrapping_add(4) })
    }

    fn holds(&self, condition: u32) -> bool {
        let [negative, zero, carry, overflow] = [31, 30, 29, 28].map(|bit| self.flags >> bit & 1 == 1);
        let result = match condition >> 1 {
            0 => zero,
            1 => carry,
            2 => negative,
            3 => overflow,
            4 => carry && !zero,
            5 => negative == overflow,
            6 => negative == overflow && !zero,
            _ => return true,
        };
        result != (condition & 1 == 1)
    }

    fn load_literal(&mut self, word: u32, pc: u64) -> Rest {
        /// `ldr w`, `ldr x` and `ldrsw` from a register's address.
        const LOADS: [u32; 3] = [0xb940_0000, 0xf940_0000, 0xb980_0000];
        let (target, kind) = (field(word, 0, 5), word as usize >> 30);
        let address = pc.wrapping_add_signed(signed(word, 5, 19) << 2);
        match (field(word, 26, 1), LOADS.get(kind)) {
            (1, Some(_)) => Rest::LoadVector { register: target as usize, address, len: 4 << kind },
            (1, None) => Rest::Execute(word),
            (_, Some(load)) if target != 31 => {
                self.set(target, address);
                Rest::Execute(load | target << 5 | target)
            }
            _ => Rest::ContinueAt(pc.wrapping_add(4)),
        }
    }

    /// No other thread runs between an exclusive load and its store, unless `exclusive` is cleared. So a plain store does
    /// the same.
    fn access_exclusively(&mut self, word: u32, next: u64) -> Rest {
        let is_load = field(word, 22, 1) == 1;
        let succeeds = core::mem::replace(self.exclusive, is_load);
        if is_load {
            return Rest::Execute(word);
        }
        self.set(field(word, 16, 5), u64::from(!succeeds));
        match (succeeds, field(word, 21, 1)) {
            (false, _) => Rest::ContinueAt(next),
            // stlr and stp.
            (true, 0) => Rest::Execute(word & 0xc000_03ff | 0x089f_fc00),
            (true, _) => Rest::Execute(field(word, 30, 1) << 31 | 0x2900_0000 | word & 0x7fff),
        }
    }

    /// The register 31 reads as zero, and ignores what is written.
    fn get(&self, register: u32) -> u64 {
        self.x.get(register as usize).copied().unwrap_or(0)
    }

    fn set(&mut self, register: u32, value: u64) {
        if let Some(register) = self.x.get_mut(register as usize) {
            *register = value;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Rest::*;
    use super::*;

    const PC: u64 = 0x40_0120;
    const ZERO: u64 = 1 << 30;

    /// Steps with `0x1000 * n` in each register but `x9`. Also returns the register that has changed, with its value.
    fn stepped(word: u32, exclusive: &mut bool) -> (Rest, Option<(usize, u64)>) {
        let mut before: [u64; 31] = core::array::from_fn(|number| 0x1000 * number as u64);
        before[9] = 1 << 40;
        let mut x = before;
        let rest = Machine { x: &mut x, flags: ZERO, exclusive }.step(word, PC);
        (rest, (0..31).find(|at| x[*at] != before[*at]).map(|at| (at, x[at])))
    }

    #[test]
    fn what_depends_on_its_address_is_computed() {
        let cases = [
            ("b .-8", 0x17ff_fffe, ContinueAt(PC - 8), None),
            ("bl .+0x100", 0x9400_0040, ContinueAt(PC + 0x100), Some((30, PC + 4))),
            ("b.eq .+8", 0x5400_0040, ContinueAt(PC + 8), None),
            ("b.ne .+8", 0x5400_0041, ContinueAt(PC + 4), None),
            ("cbz w9, .+12", 0x3400_0069, ContinueAt(PC + 12), None),
            ("cbz x9, .+12", 0xb400_0069, ContinueAt(PC + 4), None),
            ("cbnz x9, .-12", 0xb5ff_ffa9, ContinueAt(PC - 12), None),
            ("tbnz x9, #40, .-16", 0xb747_ff89, ContinueAt(PC - 16), None),
            ("tbz w1, #12, .+16", 0x3660_0081, ContinueAt(PC + 4), None),
            ("br x17", 0xd61f_0220, ContinueAt(0x1_1000), None),
            ("blr x30", 0xd63f_03c0, ContinueAt(0x1_e000), Some((30, PC + 4))),
            ("ret", 0xd65f_03c0, ContinueAt(0x1_e000), None),
            ("retaa", 0xd65f_0bff, ContinueAt(0x1_e000), None),
            ("blraa x2, x3", 0xd73f_0843, ContinueAt(0x2000), Some((30, PC + 4))),
            ("adr x3, .-3", 0x30ff_ffe3, ContinueAt(PC + 4), Some((3, PC - 3))),
            ("ldr x5, .+8", 0x5800_0045, Execute(0xf940_00a5), Some((5, PC + 8))),
            ("ldr d2, .-8", 0x5cff_ffc2, LoadVector { register: 2, address: PC - 8, len: 8 }, None),
            ("casp x0, x1, x2, x3, [x4]", 0x4820_7c82, Execute(0x4820_7c82), None),
            ("adrp x3, .+0x5000", 0xb000_0023, ContinueAt(PC + 4), Some((3, 0x40_5000))),
        ];
        for (text, word, rest, changed) in cases {
            assert_eq!(stepped(word, &mut false), (rest, changed), "{text}");
        }
    }

    #[test]
    fn an_exclusive_store_succeeds_once_after_its_load() {
        let (load, store, store_pair) = (0x885f_fc41, 0x8803_fc41, 0xc823_1041);
        let exclusive = &mut false;
        assert_eq!(stepped(load, exclusive), (Execute(load), None));
        assert_eq!(stepped(store, exclusive), (Execute(0x889f_fc41), Some((3, 0))));
        assert_eq!(stepped(store, exclusive), (ContinueAt(PC + 4), Some((3, 1))));
        stepped(load, exclusive);
        assert_eq!(stepped(store_pair, exclusive), (Execute(0xa900_1041), Some((3, 0))));
    }

    #[test]
    fn conditions_agree_with_comparisons() {
        let values = [0, 1, 2, i64::MAX, i64::MIN, -1, -2];
        for (a, b) in values.into_iter().flat_map(|a| values.map(|b| (a, b))) {
            let ((difference, overflow), (x, y)) = (a.overflowing_sub(b), (a as u64, b as u64));
            let flags = [difference < 0, a == b, x >= y, overflow]
                .iter()
                .fold(0, |all, it| all << 1 | u64::from(*it));
            let machine = Machine { x: &mut [0; 31], flags: flags << 28, exclusive: &mut false };
            let wanted = [a == b, x >= y, difference < 0, overflow, x > y, a >= b, a > b];
            for (condition, wanted) in (0..).step_by(2).zip(wanted) {
                assert_eq!(
                    [machine.holds(condition), machine.holds(condition + 1)],
                    [wanted, !wanted],
                    "{a} {b}"
                );
            }
        }
    }
}
