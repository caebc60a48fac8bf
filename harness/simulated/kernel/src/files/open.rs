//! Opening files.

use super::flags::{APPEND, CREATE, EXCLUSIVE, HERE, NO_FOLLOW, TRUNCATE};
use super::stat::Real;
use super::{Answer, At, Found, Op, linux};
use crate::arch::{O_DIRECT, O_NOFOLLOW};
use crate::file::{CLOEXEC, Kind, NONBLOCK};
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

/// `O_DIRECT` and `O_NOATIME`. Whether Linux accepts them depends on the store's file system and on the user.
const IGNORED: u64 = O_DIRECT | 0o1_000_000;

impl Kernel {
    /// `open`, `openat` and `creat`.
    pub(super) fn open_path<P: Program>(
        &mut self,
        at: At,
        flags: u64,
        mode: u64,
        program: &mut P,
    ) -> Answer<Step> {
        let flags = u64::from(flags as u32) & !IGNORED;
        let follows = flags & O_NOFOLLOW == 0 && flags & (CREATE | EXCLUSIVE) != CREATE | EXCLUSIVE;
        let found = self.resolve(Op::Open, if follows { at } else { at.with(NO_FOLLOW) }, flags, program)?;
        let value = self.fs.request.value;
        let flags = match found {
            Found::Random => {
                return Ok(Step::Done(self.open(Kind::Random, flags & (CLOEXEC | NONBLOCK), program)));
            }
            Found::Terminal => return Err(self.unsupported(nr::OPENAT, "pseudo-terminals")),
            Found::NoDevice => return Err(errno::ENXIO),
            Found::Fifo => return Ok(self.open_fifo(value, flags, program)),
            Found::Descriptor => return self.reopen(value, flags, program).ok_or(errno::ENOENT),
            // On a real node the output is a pipe, which `echo > /dev/stderr` cannot empty.
            Found::Log => flags & !TRUNCATE | APPEND,
            Found::File | Found::New => flags,
        };
        let descriptor = linux(program, nr::OPENAT, [HERE, self.real_path(), flags, mode | 0o600])?;
        if found == Found::New {
            let real = Real::of_descriptor(descriptor as u64, program)?;
            self.created(&real, mode);
        }
        Ok(self.delayed(descriptor))
    }

    /// `memfd_create`.
    pub(super) fn memfd<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let descriptor = linux(program, call.number, call.args)?;
        let real = Real::of_descriptor(descriptor as u64, program)?;
        self.created(&real, 0o777);
        Ok(descriptor)
    }
}
