//! Calls on the contents of files that Linux cannot simply answer.

use super::flags::{
    ACCESS, APPEND, DIRECTORY, FROM_HERE, FROM_START, GET_FLAGS, ONLY_PATH, REGULAR, WRITE_ONLY,
};
use super::stat::Real;
use super::{Answer, At, Op, Origin, Request, linux};
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

impl Kernel {
    /// Sets the time of the file that a call is about to write to.
    pub(crate) fn stamp<P: Program>(&mut self, descriptor: u64, program: &mut P) {
        let Ok(real) = Real::of_descriptor(descriptor, program) else { return };
        let now = self.file_time();
        if let Some(inode) = self.fs.inodes.known(real.key).filter(|inode| inode.origin != Origin::Machine) {
            inode.modify(now);
        }
    }

    pub(super) fn truncate<P: Program>(&mut self, at: At, size: u64, program: &mut P) -> Answer {
        if (size as i64) < 0 {
            return Err(errno::EINVAL);
        }
        self.take_path(0, at, program)?;
        self.consult(Op::Truncate, [0, size], program)?;
        linux(program, nr::TRUNCATE, [self.real_path(), size])
    }

    /// `ftruncate`, which fails for a log as it does for the pipe that a real node has.
    pub(super) fn ftruncate<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let real = Real::of_descriptor(call.args[0], program)?;
        if self.inode(&real).origin == Origin::Log && !self.is_engine() {
            return Err(errno::EINVAL);
        }
        linux(program, call.number, call.args)
    }

    /// `lseek`. Files have no holes, because file systems differ in where they keep them.
    pub(super) fn lseek<P: Program>(
        &mut self,
        descriptor: u64,
        offset: u64,
        whence: u64,
        program: &mut P,
    ) -> Answer {
        const DATA: u32 = 3;
        const HOLE: u32 = 4;
        if !matches!(whence as u32, DATA | HOLE) {
            return linux(program, nr::LSEEK, [descriptor, offset, whence]);
        }
        let size = Real::of_descriptor(descriptor, program)?.size;
        if offset >= size {
            return Err(errno::ENXIO);
        }
        linux(program, nr::LSEEK, [descriptor, if whence as u32 == DATA { offset } else { size }, FROM_START])
    }

    /// `copy_file_range`. Linux's own fails between some file systems, so its result would depend on the store.
    pub(super) fn copy_range<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let [from, from_offset, to, to_offset, len, flags] = call.args;
        if flags as u32 != 0 {
            return Err(errno::EINVAL);
        }
        let (source, start) = copied_file(from, from_offset, false, program)?;
        let (target, place) = copied_file(to, to_offset, true, program)?;
        let len = len.min(source.size.saturating_sub(start));
        if source.key == target.key && start < place.saturating_add(len) && place < start + len {
            return Err(errno::EINVAL);
        }
        let (buffer, mut done) = (self.fs.request.data.address(), 0);
        while done < len {
            let part = (len - done).min(Request::DATA as u64);
            let read = linux(program, nr::PREAD64, [from, buffer, part, start + done])? as u64;
            match linux(program, nr::PWRITE64, [to, buffer, read, place + done]) {
                Err(error) if done == 0 => return Err(error),
                Err(_) | Ok(0) => break,
                Ok(written) => done += written as u64,
            }
        }
        for (descriptor, pointer, offset) in [(from, from_offset, start), (to, to_offset, place)] {
            match pointer {
                0 => drop(linux(program, nr::LSEEK, [descriptor, offset + done, FROM_START])?),
                _ => program.put_u64(pointer, &[offset + done]),
            }
        }
        Ok(done as i64)
    }

    /// How many bytes the source of a `copy_file_range` has left.
    pub(crate) fn copied_len<P: Program>(&self, call: &Call, program: &mut P) -> Answer<u64> {
        let (source, start) = copied_file(call.args[0], call.args[1], false, program)?;
        Ok(source.size.saturating_sub(start))
    }

    /// `preadv2` and `pwritev2`.
    pub(super) fn read_or_write_v2<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer<Step> {
        const NO_WAIT: u64 = 8;
        const APPENDS: u64 = 16;
        let [descriptor, list, count, offset, _, flags] = call.args;
        let flags = u64::from(flags as u32);
        // `RWF_NOWAIT` depends on the machine's page cache. File systems may refuse it, and all newer flags.
        if flags & NO_WAIT != 0 || flags >= 2 * APPENDS {
            return Err(errno::EOPNOTSUPP);
        }
        linux(program, call.number, [descriptor, list, count, offset, 0, flags & APPENDS]).map(Step::Done)
    }

    /// The calls that flush. They take virtual time, and the machine's own disk is not flushed.
    pub(super) fn sync<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer<Step> {
        self.check_sync(call, program)?;
        let mut late = 0;
        if matches!(call.number, nr::SYNC | nr::SYNCFS) && self.is_watched() {
            self.consult(Op::Sync, [u64::from(call.number == nr::SYNCFS), 0], program)?;
            late = self.fs.request.late as i64;
        }
        // A negative delay is an error, which `sync` cannot report.
        if late < 0 && call.number == nr::SYNCFS {
            return Err(late);
        }
        Ok(self.flush(late.max(0) as u64, 0))
    }

    /// The error that Linux would give for the arguments of a flush.
    pub(crate) fn check_sync<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer<()> {
        /// `MS_ASYNC` and `MS_SYNC`.
        const MODES: u64 = 5;
        let [a, b, c, ..] = call.args;
        match call.number {
            nr::SYNC => Ok(()),
            nr::MSYNC if c & MODES == MODES => Err(errno::EINVAL),
            nr::MSYNC => linux(program, nr::MSYNC, [a, b, c & !MODES]).map(drop),
            _ if (a as i32) < 0 => Err(errno::EBADF),
            nr::SYNCFS => Real::of_descriptor(a, program).map(drop),
            _ if self.file(a) != 0 => Err(errno::EINVAL),
            _ => self.check_opened(a, program),
        }
    }

    /// Fails for a descriptor from `O_PATH`, as the calls do that need an open file.
    pub(super) fn check_opened<P: Program>(&mut self, descriptor: u64, program: &mut P) -> Answer<()> {
        let is_path = self.file(descriptor) == 0
            && linux(program, nr::FCNTL, [descriptor, GET_FLAGS])? as u64 & ONLY_PATH != 0;
        if is_path { Err(errno::EBADF) } else { Ok(()) }
    }

    /// `ioctl` on a real file. Only requests that cannot change the file reach Linux.
    pub(super) fn file_ioctl<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        /// `FIONREAD`, `FIONBIO`, `FIONCLEX` and `FIOCLEX`.
        const GENERIC: [u32; 4] = [0x541b, 0x5421, 0x5450, 0x5451];
        /// `FICLONE`, `FICLONERANGE` and `FS_IOC_FIEMAP`.
        const OPTIONAL: [u32; 3] = [0x4004_9409, 0x4020_940d, 0xc020_660b];
        let request = call.args[1] as u32;
        if GENERIC.contains(&request) {
            return linux(program, call.number, call.args);
        }
        linux(program, nr::FCNTL, [call.args[0], GET_FLAGS])?;
        if self.has_terminal() {
            let real = Real::of_descriptor(call.args[0], program)?;
            if self.inode(&real).origin == Origin::Log {
                return self.terminal_ioctl(call, program).ok_or(errno::ENOTTY);
            }
        }
        Err(if OPTIONAL.contains(&request) { errno::EOPNOTSUPP } else { errno::ENOTTY })
    }
}

/// One side of `copy_file_range`: the file and the offset in it.
fn copied_file<P: Program>(
    descriptor: u64,
    pointer: u64,
    writes: bool,
    program: &mut P,
) -> Answer<(Real, u64)> {
    let flags = linux(program, nr::FCNTL, [descriptor, GET_FLAGS])? as u64;
    let real = Real::of_descriptor(descriptor, program)?;
    match real.kind() {
        REGULAR => {}
        DIRECTORY => return Err(errno::EISDIR),
        _ => return Err(errno::EINVAL),
    }
    let refused =
        if writes { flags & ACCESS == 0 || flags & APPEND != 0 } else { flags & ACCESS == WRITE_ONLY };
    if refused {
        return Err(errno::EBADF);
    }
    let offset = match pointer {
        0 => linux(program, nr::LSEEK, [descriptor, 0, FROM_HERE])?,
        _ => program.u64(pointer) as i64,
    };
    u64::try_from(offset).map(|offset| (real, offset)).map_err(|_| errno::EINVAL)
}
