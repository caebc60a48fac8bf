//! Properties of files and file systems, without what differs from run to run.

use super::flags::{DIRECTORY, EMPTY_PATH, HERE, KINDS, NO_FOLLOW, REGULAR};
use super::{Answer, At, Found, HIDDEN_LINKS, IS_FULL, Inode, Op, Origin, Time, inode_key, linux};
use crate::{Kernel, Program, arch, errno, numbers as nr};

/// `STATX_BASIC_STATS` and `STATX_BTIME`.
const BASIC: u64 = 0x7ff;
const BIRTH: u64 = 0x800;
/// The `AT_` flags that `stat` accepts.
const STAT_FLAGS: u64 = NO_FOLLOW | EMPTY_PATH | 0x800 | 0x6000;
/// The major and minor number of the only disk.
const DISK: [u64; 2] = [8, 1];
const BLOCK: u64 = 4096;

/// What Linux says about a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Real {
    pub key: u64,
    pub mode: u16,
    pub size: u64,
    links: u32,
    modified: Time,
    /// Of a device: its major and minor number.
    represents: u64,
}

impl Real {
    pub fn of_descriptor<P: Program>(descriptor: u64, program: &mut P) -> Answer<Real> {
        Real::ask([descriptor, c"".as_ptr() as u64, EMPTY_PATH], program)
    }

    fn ask<P: Program>([folder, path, flags]: [u64; 3], program: &mut P) -> Answer<Real> {
        let mut words = [0_u64; 32];
        linux(program, nr::STATX, [folder, path, flags, BASIC | BIRTH, words.as_mut_ptr() as u64])?;
        let born = if words[0] & BIRTH == 0 { [0; 2] } else { [words[10], words[11] & 0xffff_ffff] };
        Ok(Real {
            key: inode_key([words[17] as u32, (words[17] >> 32) as u32], words[4], born),
            mode: (words[3] >> 32) as u16,
            size: words[5],
            links: words[2] as u32,
            modified: Time { seconds: words[14] as i64, nanos: words[15] & 0xffff_ffff },
            represents: words[16],
        })
    }

    pub fn kind(&self) -> u16 {
        self.mode & KINDS
    }
}

/// What a program is told about a file.
struct Status {
    device: [u64; 2],
    number: u64,
    mode: u16,
    links: u32,
    owner: [u32; 2],
    size: u64,
    represents: u64,
    /// Of access, birth, change and modification.
    times: [Time; 4],
}

impl Kernel {
    /// The file at a path of the last question. The harness has followed its links, except those in `/proc/PID/fd`.
    pub(super) fn real_file<P: Program>(&mut self, which: usize, program: &mut P) -> Answer<Real> {
        let path = &mut self.fs.request.paths[which];
        let flags = if path.get().starts_with(b"/proc/") { 0 } else { NO_FOLLOW };
        Real::ask([HERE, path.address(), flags], program)
    }

    /// The simulated properties of a file. The harness has entered every file of the run.
    pub(super) fn inode(&mut self, real: &Real) -> &mut Inode {
        self.fs.inodes.get(real.key, Origin::Machine, None)
    }

    /// Enters a file that a call has just created with the permissions `mode`.
    pub(super) fn created(&mut self, real: &Real, mode: u64) -> u64 {
        let now = self.file_time();
        let device = core::mem::take(&mut self.fs.inodes.next_device);
        let inode = self.fs.inodes.create(real.key, Origin::Run, None, now);
        inode.virtual_device = device;
        inode.withheld = kept_permissions(real.kind()) & !(mode as u16);
        let number = inode.number;
        if self.fs.inodes.overflowed {
            self.unsupported(nr::OPENAT, "more than 262,143 files in a run");
        }
        number
    }

    fn file_status<P: Program>(&mut self, at: At, program: &mut P) -> Answer<Status> {
        if at.flags & !STAT_FLAGS != 0 {
            return Err(errno::EINVAL);
        }
        let descriptor = match at.is_descriptor(program) {
            true => Some(at.folder),
            false => (self.resolve(Op::Look, at, 0, program)? == Found::Descriptor)
                .then_some(self.fs.request.value),
        };
        let real = match descriptor.map(|descriptor| (descriptor, self.file(descriptor))) {
            None => self.real_file(0, program)?,
            Some((descriptor, _)) if crate::RESERVED.contains(&descriptor) => {
                return Err(crate::errno::EBADF);
            }
            Some((descriptor, 0)) => Real::of_descriptor(descriptor, program)?,
            Some((_, file)) => {
                let (number, mode) = (self.file_number(file), self.file_mode(file));
                let (owner, times) = (self.user(), [Time::BEGIN; 4]);
                return Ok(Status {
                    device: DISK,
                    number,
                    mode,
                    links: 1,
                    owner,
                    size: 0,
                    represents: 0,
                    times,
                });
            }
        };
        let inode = *self.inode(&real);
        let mut status = Status {
            device: if inode.virtual_device == 0 { DISK } else { [0, inode.virtual_device.into()] },
            number: inode.number,
            mode: real.mode & !inode.withheld,
            links: real.links,
            owner: [0; 2],
            size: real.size,
            represents: real.represents,
            times: [inode.accessed, inode.born, inode.changed, inode.modified],
        };
        if inode.origin != Origin::Machine {
            let user = self.user();
            status.owner = [0, 1].map(|n| if inode.has_owner[n] { inode.owner[n] } else { user[n] });
        } else if real.kind() == REGULAR {
            // Interpreters compare this time with the one in their cache of compiled code.
            status.times[3] = real.modified;
        }
        // File systems differ in both. One link means that subfolders are not counted, as on Btrfs.
        if real.kind() == DIRECTORY {
            (status.size, status.links) = (BLOCK, real.links.min(1));
        }
        if inode.has_lost_name && status.links > 0 && self.is_watched() {
            self.resolve(Op::Look, at, HIDDEN_LINKS, program)?;
            status.links = status.links.saturating_sub(self.fs.request.value as u32);
        }
        Ok(status)
    }

    /// `stat`, `lstat`, `fstat` and `newfstatat`.
    pub(super) fn stat<P: Program>(&mut self, at: At, to: u64, program: &mut P) -> Answer {
        let s = self.file_status(at, program)?;
        let device = |[major, minor]: [u64; 2]| major << 8 | minor & 0xff | (minor & !0xff) << 12;
        let represents = device([s.represents & 0xffff_ffff, s.represents >> 32]);
        program.put_u64(to, &[device(s.device), s.number]);
        program.put_u64(
            to + 16,
            &arch::stat_middle(s.mode.into(), s.links.into(), s.owner.map(u64::from), represents),
        );
        program.put_u64(to + 48, &[s.size, BLOCK, s.size.div_ceil(512)]);
        for (offset, time) in [(72, s.times[0]), (88, s.times[3]), (104, s.times[2])] {
            program.put_u64(to + offset, &[time.seconds as u64, time.nanos]);
        }
        program.put_u64(to + 120, &[0; arch::STAT_WORDS - 15]);
        Ok(0)
    }

    pub(super) fn statx<P: Program>(&mut self, at: At, to: u64, program: &mut P) -> Answer {
        let s = self.file_status(at, program)?;
        let [user, group] = s.owner.map(u64::from);
        let mut words = [0; 32];
        words[0] = BLOCK << 32 | BASIC | BIRTH;
        (words[2], words[3]) = (user << 32 | u64::from(s.links), u64::from(s.mode) << 32 | group);
        (words[4], words[5], words[6]) = (s.number, s.size, s.size.div_ceil(512));
        for (n, time) in s.times.iter().enumerate() {
            (words[8 + 2 * n], words[9 + 2 * n]) = (time.seconds as u64, time.nanos);
        }
        (words[16], words[17]) = (s.represents, s.device[1] << 32 | s.device[0]);
        program.put_u64(to, &words);
        Ok(0)
    }

    /// Every file system looks like an empty ext4. Only when the store is nearly full is its free space the real one,
    /// so that the engine can stop the run. A disk that a fault has filled has none.
    pub(super) fn statfs<P: Program>(&mut self, at: At, to: u64, program: &mut P) -> Answer {
        const EXT4: u64 = 0xef53;
        const NEARLY_FULL: u64 = 1 << 30;
        const BLOCKS: u64 = (64 << 30) / BLOCK;
        const FILES: u64 = 1 << 22;
        /// `ST_VALID` and `ST_NOATIME`.
        const MOUNT_FLAGS: u64 = 0x420;
        let is_descriptor = at.is_descriptor(program);
        if is_descriptor {
            Real::of_descriptor(at.folder, program)?;
        }
        let is_full = (!is_descriptor || self.is_watched())
            && self.resolve(Op::Look, at, IS_FULL, program)? == Found::File
            && self.fs.request.value == 1;
        let mut store = [0_u64; 15];
        linux(program, nr::STATFS, [self.folder.as_ptr() as u64, store.as_mut_ptr() as u64])?;
        let room = store[4].saturating_mul(store[9]);
        let free = match room {
            _ if is_full => 0,
            ..NEARLY_FULL => room / BLOCK,
            _ => BLOCKS,
        };
        program.put_u64(to, &[EXT4, BLOCK, BLOCKS, free, free, FILES, FILES, 1, 255, BLOCK, MOUNT_FLAGS]);
        program.put_u64(to + 88, &[0; 4]);
        Ok(0)
    }

    pub(super) fn access<P: Program>(&mut self, at: At, mode: u64, program: &mut P) -> Answer {
        const EFFECTIVE: u64 = 0x200;
        if mode as u32 > 7 || at.flags & !(NO_FOLLOW | EMPTY_PATH | EFFECTIVE) != 0 {
            return Err(errno::EINVAL);
        }
        self.resolve(Op::Access, at, mode & 7, program).map(|_| 0)
    }
}

/// The owner's permissions that a real file of the run always has; see [`Inode::withheld`].
pub(super) fn kept_permissions(kind: u16) -> u16 {
    if kind == DIRECTORY { 0o700 } else { 0o600 }
}
