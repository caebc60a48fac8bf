//! Changes of a file's mode, owner and times.
//!
//! Landlock does not restrict these calls. So Linux never gets the program's own path or descriptor: the harness names a
//! file of the run, which for a file of the machine is the node's copy. Owners and times change only in the simulation.

use super::flags::{EMPTY_PATH, HERE, LINK, NO_FOLLOW};
use super::stat::{Real, kept_permissions};
use super::{Answer, At, Found, Op, Time, linux};
use crate::{Call, Kernel, Program, errno, numbers as nr};

/// `UTIME_NOW` and `UTIME_OMIT`.
const NOW: u64 = (1 << 30) - 1;
const OMIT: u64 = (1 << 30) - 2;

impl Kernel {
    /// The file whose properties are about to change. `None` for a socket or pipe, where the change has no effect.
    fn file_to_change<P: Program>(&mut self, at: At, program: &mut P) -> Answer<Option<Real>> {
        if at.flags & !(NO_FOLLOW | EMPTY_PATH) != 0 {
            return Err(errno::EINVAL);
        }
        if self.resolve(Op::Change, at, 0, program)? == Found::Descriptor {
            return Ok(None);
        }
        let (real, now) = (self.real_file(0, program)?, self.file_time());
        self.inode(&real).changed = now;
        Ok(Some(real))
    }

    pub(super) fn chmod<P: Program>(&mut self, at: At, mode: u64, program: &mut P) -> Answer {
        let Some(real) = self.file_to_change(at, program)? else { return Ok(0) };
        if real.kind() == LINK {
            return Err(errno::EOPNOTSUPP);
        }
        let kept = kept_permissions(real.kind());
        linux(program, nr::FCHMODAT, [HERE, self.real_path(), mode | u64::from(kept)])?;
        self.inode(&real).withheld = kept & !(mode as u16);
        Ok(0)
    }

    pub(super) fn chown<P: Program>(&mut self, at: At, owner: [u64; 2], program: &mut P) -> Answer {
        let Some(real) = self.file_to_change(at, program)? else { return Ok(0) };
        let (user, owner) = (self.user(), owner.map(|id| id as u32));
        let given = [0, 1].into_iter().filter(|n| owner[*n] != u32::MAX);
        if user[0] != 0 && given.clone().any(|n| owner[n] != user[n]) {
            return Err(errno::EPERM);
        }
        let inode = self.inode(&real);
        for n in given {
            (inode.owner[n], inode.has_owner[n]) = (owner[n], true);
        }
        Ok(0)
    }

    /// `utime`, `utimes`, `futimesat` and `utimensat`.
    pub(super) fn set_times<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let [a, b, c, d, ..] = call.args;
        let (at, from) = match call.number {
            nr::UTIME | nr::UTIMES => (At::cwd(a), b),
            _ if b == 0 && a as i32 != HERE as i32 => {
                (self.check_opened(a, program).map(|()| At::descriptor(a))?, c)
            }
            nr::FUTIMESAT => (At::new(a, b), c),
            _ => (At::new(a, b).with(d), c),
        };
        let mut times = [Some(self.file_time()); 2];
        for (n, time) in (0..).zip(&mut times).filter(|_| from != 0) {
            let (seconds, nanos) = match call.number {
                nr::UTIME => (program.u64(from + 8 * n), 0),
                nr::UTIMENSAT => (program.u64(from + 16 * n), program.u64(from + 16 * n + 8)),
                _ => (program.u64(from + 16 * n), program.u64(from + 16 * n + 8).saturating_mul(1000)),
            };
            match nanos {
                NOW => {}
                OMIT => *time = None,
                0..1_000_000_000 => *time = Some(Time { seconds: seconds as i64, nanos }),
                _ => return Err(errno::EINVAL),
            }
        }
        if times == [None; 2] {
            return Ok(0);
        }
        let Some(real) = self.file_to_change(at, program)? else { return Ok(0) };
        let inode = self.inode(&real);
        inode.accessed = times[0].unwrap_or(inode.accessed);
        inode.modified = times[1].unwrap_or(inode.modified);
        Ok(0)
    }
}
