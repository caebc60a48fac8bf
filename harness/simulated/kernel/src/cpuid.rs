//! What `cpuid` tells programs. It hides instructions whose results no seed controls, and which core a program is on.

const ENTRIES: usize = 256;
const EAX: usize = 0;
const EBX: usize = 1;
const ECX: usize = 2;
const EDX: usize = 3;

/// The answers so far. Asking the processor is slow: it takes two system calls, and traps in a virtual machine.
#[repr(C)]
#[derive(Debug)]
pub struct Cpuid {
    /// Whether programs can ask the processor directly, because it cannot make `cpuid` fault.
    pub exposed: bool,
    len: usize,
    questions: [[u32; 2]; ENTRIES],
    answers: [[u32; 4]; ENTRIES],
}

impl Cpuid {
    pub(crate) const EMPTY: Cpuid =
        Cpuid { exposed: false, len: 0, questions: [[0; 2]; ENTRIES], answers: [[0; 4]; ENTRIES] };

    /// The registers eax, ebx, ecx and edx for a leaf. `ask` gets them from the processor.
    pub fn answer(&mut self, leaf: u32, subleaf: u32, ask: impl FnOnce(u32, u32) -> [u32; 4]) -> [u32; 4] {
        let plain = matches!(leaf, 0..=3 | 5 | 6 | 0x4000_0000 | 0x8000_0000..=0x8000_0008);
        let question = [leaf, if plain { 0 } else { subleaf }];
        if let Some(known) = self.questions[..self.len].iter().position(|q| *q == question) {
            return self.answers[known];
        }
        let answer = hide(question, ask(question[0], question[1]));
        if self.len < ENTRIES {
            (self.questions[self.len], self.answers[self.len]) = (question, answer);
            self.len += 1;
        }
        answer
    }
}

fn hide(question: [u32; 2], mut registers: [u32; 4]) -> [u32; 4] {
    let hidden: &[(usize, u32)] = match question {
        // The core's APIC id; RDRAND.
        [1, _] => &[(EBX, 0xff << 24), (ECX, 1 << 30)],
        // HLE, RTM and RDSEED; protection keys, WAITPKG and RDPID; hybrid cores, and AMX, whose state is not switched.
        [7, 0] => &[
            (EBX, 1 << 4 | 1 << 11 | 1 << 18),
            (ECX, 1 << 3 | 1 << 4 | 1 << 5 | 1 << 22),
            (EDX, 1 << 15 | 1 << 22 | 1 << 24 | 1 << 25),
        ],
        // APX, whose registers are not switched.
        [7, 1] => &[(EDX, 1 << 21)],
        // The core's x2APIC id, its type, and its place in the topology.
        [0xb | 0x1f | 0x8000_0026, _] => &[(EDX, !0)],
        [0x1a, _] => &[(EAX, !0)],
        [0x8000_001e, _] => &[(EAX, !0), (EBX, 0xff), (ECX, 0xff)],
        // MONITORX and RDPRU.
        [0x8000_0001, _] => &[(ECX, 1 << 29)],
        [0x8000_0008, _] => &[(EBX, 1 << 4)],
        _ => &[],
    };
    for (register, bits) in hidden {
        registers[*register] &= !bits;
    }
    registers
}
