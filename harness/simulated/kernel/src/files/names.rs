//! Calls that read and change folders.

use super::flags::{
    EMPTY_PATH, FIFO, FOLLOW, FROM_HERE, FROM_START, HERE, KINDS, NO_FOLLOW, REGULAR, REMOVE_FOLDER, SOCKET,
};
use super::{Answer, At, Found, Op, Request, linux};
use crate::{Call, Kernel, Program, errno, numbers as nr};

impl Kernel {
    pub(super) fn getcwd<P: Program>(&mut self, to: u64, room: u64, program: &mut P) -> Answer {
        self.consult(Op::Cwd, [0; 2], program)?;
        let data = &self.fs.request.data;
        let name = &data.bytes[..=data.get().len()];
        if name.len() as u64 > room {
            return Err(errno::ERANGE);
        }
        program.write(to, name);
        Ok(name.len() as i64)
    }

    pub(super) fn chdir<P: Program>(&mut self, at: At, program: &mut P) -> Answer {
        self.resolve(Op::Look, at, 0, program)?;
        linux(program, nr::CHDIR, [self.real_path()])
    }

    pub(super) fn readlink<P: Program>(&mut self, at: At, to: u64, room: u64, program: &mut P) -> Answer {
        if room as i32 <= 0 {
            return Err(errno::EINVAL);
        }
        self.resolve(Op::ReadLink, at.with(NO_FOLLOW), 0, program)?;
        let target = self.fs.request.data.get();
        let target = &target[..target.len().min(room as u32 as usize)];
        program.write(to, target);
        Ok(target.len() as i64)
    }

    /// `getdents64` and `getdents`. The real descriptor's offset stores the harness's position in the folder.
    pub(super) fn getdents<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let [descriptor, to, room, ..] = call.args;
        if self.file(descriptor) != 0 {
            return Err(errno::ENOTDIR);
        }
        let position = linux(program, nr::LSEEK, [descriptor, 0, FROM_HERE])?;
        self.take_path(0, At::descriptor(descriptor), program)?;
        self.consult(Op::List, [u64::from(room as u32).min(Request::DATA as u64), position as u64], program)?;
        let request = &mut self.fs.request;
        let len = request.data.get().len();
        if call.number == nr::GETDENTS {
            move_types_to_the_end(&mut request.data.bytes[..len]);
        }
        program.write(to, request.data.get());
        linux(program, nr::LSEEK, [descriptor, request.value, FROM_START])?;
        Ok(len as i64)
    }

    pub(super) fn mkdir<P: Program>(&mut self, at: At, mode: u64, program: &mut P) -> Answer {
        self.resolve(Op::Create, at.with(NO_FOLLOW), 1, program)?;
        linux(program, nr::MKDIRAT, [HERE, self.real_path(), mode | 0o700])?;
        self.path_created(mode, program).map(|_| 0)
    }

    pub(super) fn mknod<P: Program>(&mut self, at: At, mode: u64, program: &mut P) -> Answer {
        // A node on `local` cannot create devices either.
        if !matches!(mode as u16 & KINDS, 0 | REGULAR | FIFO | SOCKET) {
            return Err(errno::EPERM);
        }
        self.resolve(Op::Create, at.with(NO_FOLLOW), 0, program)?;
        linux(program, nr::MKNODAT, [HERE, self.real_path(), mode | 0o600])?;
        self.path_created(mode, program).map(|_| 0)
    }

    pub(super) fn symlink<P: Program>(&mut self, target: u64, at: At, program: &mut P) -> Answer {
        self.take_path(1, At::cwd(target), program)?;
        self.resolve(Op::Create, at.with(NO_FOLLOW), 0, program)?;
        linux(program, nr::SYMLINKAT, [target, HERE, self.real_path()])?;
        self.path_created(0o777, program).map(|_| 0)
    }

    fn path_created<P: Program>(&mut self, mode: u64, program: &mut P) -> Answer<u64> {
        let real = self.real_file(0, program)?;
        Ok(self.created(&real, mode))
    }

    /// The inode number of the file that names a Unix socket. `bind` creates that file.
    pub(crate) fn socket_file<P: Program>(
        &mut self,
        name: &[u8],
        bind: bool,
        program: &mut P,
    ) -> Answer<u64> {
        let request = &mut self.fs.request;
        let name = name.split(|byte| *byte == 0).next().unwrap_or_default();
        (request.at[0], request.follow) = (HERE as i32, !bind);
        if !request.paths[0].set(name) {
            return Err(errno::ENAMETOOLONG);
        }
        if !bind {
            if self.consult(Op::Look, [0; 2], program)? == Found::Descriptor {
                return Err(errno::ECONNREFUSED);
            }
            let real = self.real_file(0, program)?;
            return Ok(self.inode(&real).number);
        }
        let taken = |error| if error == errno::EEXIST { errno::EADDRINUSE } else { error };
        self.consult(Op::Create, [0; 2], program).map_err(taken)?;
        linux(program, nr::MKNODAT, [HERE, self.real_path(), u64::from(SOCKET) | 0o777])?;
        self.path_created(0o777, program)
    }

    pub(super) fn hard_link<P: Program>(
        &mut self,
        [from, to]: [At; 2],
        flags: u64,
        program: &mut P,
    ) -> Answer {
        let flags = u64::from(flags as u32);
        if flags & !(FOLLOW | EMPTY_PATH) != 0 {
            return Err(errno::EINVAL);
        }
        self.take_path(1, to, program)?;
        let from = from.with(flags & EMPTY_PATH | if flags & FOLLOW == 0 { NO_FOLLOW } else { 0 });
        self.resolve(Op::Link, from, 0, program)?;
        let [from, to] = &mut self.fs.request.paths;
        // A file without a name is reached through `/proc/PID/fd`.
        let follow = if from.get().starts_with(b"/proc/") { FOLLOW } else { 0 };
        linux(program, nr::LINKAT, [HERE, from.address(), HERE, to.address(), follow])
    }

    pub(super) fn unlink<P: Program>(&mut self, at: At, flags: u64, program: &mut P) -> Answer {
        let folder = match u64::from(flags as u32) {
            0 => 0,
            REMOVE_FOLDER => 1,
            _ => return Err(errno::EINVAL),
        };
        self.resolve(Op::Remove, at.with(NO_FOLLOW), folder, program).map(|_| 0)
    }

    pub(super) fn rename<P: Program>(&mut self, [from, to]: [At; 2], flags: u64, program: &mut P) -> Answer {
        // `RENAME_NOREPLACE` is 1 and `RENAME_EXCHANGE` is 2. Many file systems refuse `RENAME_WHITEOUT` too.
        if flags as u32 > 2 {
            return Err(errno::EINVAL);
        }
        self.take_path(1, to, program)?;
        self.resolve(Op::Rename, from.with(NO_FOLLOW), flags & 3, program).map(|_| 0)
    }
}

/// Converts `linux_dirent64` records to `linux_dirent`, which has the file's type after its name.
fn move_types_to_the_end(mut records: &mut [u8]) {
    const LENGTH: usize = 16;
    const TYPE: usize = 18;
    while records.len() > TYPE {
        let length = u16::from_le_bytes([records[LENGTH], records[LENGTH + 1]]);
        let (record, rest) = records.split_at_mut(length.into());
        record[TYPE..].rotate_left(1);
        records = rest;
    }
}
