//! Options of a process: `prctl`, `arch_prctl`, `personality` and `membarrier`.

use crate::{Call, Kernel, Program, Text, errno, numbers as nr};

impl Kernel {
    pub(crate) fn prctl<P: Program>(&mut self, option: u32, value: u64, program: &mut P) -> i64 {
        match option {
            // PR_SET_PDEATHSIG and PR_GET_PDEATHSIG.
            1 if value > 64 => return errno::EINVAL,
            1 => self.mine().bereaved = value as u8,
            2 => program.put_u32(value, &[self.mine().bereaved.into()]),
            // PR_GET_DUMPABLE and PR_SET_DUMPABLE. The real process stays dumpable, because the harness inspects it.
            3 => return (!self.mine().undumpable).into(),
            4 if value > 1 => return errno::EINVAL,
            4 => self.mine().undumpable = value == 0,
            // PR_SET_NAME and PR_GET_NAME.
            15 => {
                let (mut name, mut len) = ([0; 15], 0);
                while len < name.len() && (len == 0 || name[len - 1] != 0) {
                    program.read(value + len as u64, &mut name[len..=len]);
                    len += 1;
                }
                self.me().name = Text::new(&name);
            }
            16 => {
                program.put_u64(value, &[0; 2]);
                program.write(value, self.me().name.bytes());
            }
            // PR_GET_KEEPCAPS and PR_SET_KEEPCAPS.
            7 => return self.mine().identity.keeps.into(),
            8 if value > 1 => return errno::EINVAL,
            8 => self.mine().identity.keeps = value == 1,
            // PR_GET_SECCOMP, PR_GET_SECUREBITS and PR_GET_THP_DISABLE.
            21 | 27 | 42 => {}
            // PR_CAPBSET_READ.
            23 => return if value <= 40 { 1 } else { errno::EINVAL },
            // PR_GET_TIMERSLACK.
            30 => return 50_000,
            // PR_SET_CHILD_SUBREAPER and PR_GET_CHILD_SUBREAPER.
            36 => self.mine().subreaper = value != 0,
            37 => program.put_u32(value, &[self.mine().subreaper.into()]),
            // PR_SET_NO_NEW_PRIVS and PR_GET_NO_NEW_PRIVS: it is always set.
            38 => {}
            39 => return 1,
            24 | 28 | 29 | 41 | 47 | 0x5961_6d61 => {
                return self.harmless(nr::PRCTL, "capabilities, timer slack, huge pages, tracer");
            }
            _ => return self.harmless(nr::PRCTL, "other options"),
        }
        0
    }

    pub(crate) fn arch_prctl<P: Program>(&mut self, call: &Call, program: &mut P) -> i64 {
        match call.args[0] as u32 {
            // ARCH_SET_GS: threads share the register, because the shim does not switch it.
            0x1001 => self.unsupported(nr::ARCH_PRCTL, "ARCH_SET_GS"),
            // ARCH_SET_FS, ARCH_GET_FS and ARCH_GET_GS.
            0x1002..=0x1004 => program.native(call),
            _ => self.harmless(nr::ARCH_PRCTL, "other options"),
        }
    }

    /// Addresses are never randomized in a simulation, so only that flag may be set or cleared.
    pub(crate) fn personality(&mut self, persona: u32) -> i64 {
        const NO_RANDOMIZE: u32 = 0x4_0000;
        match persona {
            0 | NO_RANDOMIZE | u32::MAX => NO_RANDOMIZE.into(),
            _ => self.unsupported_value(nr::PERSONALITY, "persona", persona.into()),
        }
    }
}

/// Only one thread runs at a time, so every barrier is complete at once.
pub(crate) fn membarrier(command: u32) -> i64 {
    const COMMANDS: u32 = 127;
    match command {
        0 => COMMANDS.into(),
        _ if command.is_power_of_two() && command & COMMANDS != 0 => 0,
        _ => errno::EINVAL,
    }
}

/// Reports every mapped page as resident: the machine's page cache differs from run to run.
pub(crate) fn mincore<P: Program>(call: &Call, page_size: u64, program: &mut P) -> i64 {
    let result = program.native(call);
    if result == 0 {
        (0..call.args[1].div_ceil(page_size)).for_each(|page| program.write(call.args[2] + page, &[1]));
    }
    result
}
