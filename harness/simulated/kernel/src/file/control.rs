//! `fcntl` and `ioctl` on simulated files.

use super::{Kind, NONBLOCK};
use crate::arch::O_DIRECT;
use crate::socket::Family;
use crate::{Call, Kernel, Program, errno, numbers as nr};

const F_GETFD: u32 = 1;
const F_SETFD: u32 = 2;
const F_GETFL: u32 = 3;
const F_SETFL: u32 = 4;
const F_SETOWN: u32 = 8;
const F_GETOWN: u32 = 9;
const F_GETOWN_EX: u32 = 16;
const F_SETPIPE_SZ: u32 = 1031;
const F_GETPIPE_SZ: u32 = 1032;
const F_ADD_SEALS: u32 = 1033;
const F_GET_SEALS: u32 = 1034;

const O_ASYNC: u64 = 0x2000;

const TIOCOUTQ: u32 = 0x5411;
const FIONREAD: u32 = 0x541b;
const FIONBIO: u32 = 0x5421;
const FIONCLEX: u32 = 0x5450;
const FIOCLEX: u32 = 0x5451;
const FIOASYNC: u32 = 0x5452;
const SIOCATMARK: u32 = 0x8905;

impl Kernel {
    pub(crate) fn fcntl<P: Program>(&mut self, file: usize, call: &Call, program: &mut P) -> i64 {
        let [_, command, value, ..] = call.args;
        let f = &mut self.files[file];
        match (command as u32, f.kind) {
            (F_GETFD | F_SETFD, _) => program.native(call),
            (F_GETFL, kind) => {
                let access = if kind == Kind::PipeEnd { f.pipe.access() } else { 2 };
                (access | (u64::from(f.nonblocking) * NONBLOCK) | (u64::from(f.asynchronous) * O_ASYNC))
                    as i64
            }
            (F_SETFL, Kind::PipeEnd) if value & O_DIRECT != 0 => self.unsupported(nr::PIPE2, "O_DIRECT"),
            (F_SETFL, _) if value & O_DIRECT != 0 => errno::EINVAL,
            (F_SETFL, _) => {
                (f.nonblocking, f.asynchronous) = (value & NONBLOCK != 0, value & O_ASYNC != 0);
                0
            }
            (F_SETOWN, _) if value as i32 >= 0 => {
                f.owner = value as i32;
                0
            }
            (F_GETOWN, _) => f.owner.into(),
            (F_GETOWN_EX, _) => {
                program.put_u32(value, &[u32::from(f.owner != 0), f.owner as u32]);
                0
            }
            (F_SETPIPE_SZ, Kind::PipeEnd) => self.resize_pipe(file, value as u32),
            (F_GETPIPE_SZ, Kind::PipeEnd) => self.files[self.pipe_of(file)].end.capacity.into(),
            (F_SETPIPE_SZ | F_GETPIPE_SZ, _) => errno::EBADF,
            (F_ADD_SEALS | F_GET_SEALS, _) => errno::EINVAL,
            (other, _) => self.unsupported_value(nr::FCNTL, "on a socket or pipe, command", other.into()),
        }
    }

    pub(crate) fn ioctl<P: Program>(&mut self, file: usize, call: &Call, program: &mut P) -> i64 {
        let [_, request, value, ..] = call.args;
        if self.is_terminal_input(file)
            && let Some(result) = self.terminal_ioctl(call, program)
        {
            return result;
        }
        let f = &mut self.files[file];
        let socket = f.family != Family::None;
        let answer = match (request as u32, f.kind) {
            (FIOCLEX | FIONCLEX, _) => return program.native(call),
            (FIONBIO, _) => {
                f.nonblocking = program.u32(value) != 0;
                return 0;
            }
            (FIOASYNC, _) => {
                f.asynchronous = program.u32(value) != 0;
                return 0;
            }
            (FIONREAD | TIOCOUTQ, Kind::Listener) => return errno::EINVAL,
            (FIONREAD, Kind::PipeEnd) => self.files[self.pipe_of(file)].end.unread(),
            (FIONREAD, Kind::Inotify) => f.count as usize,
            (FIONREAD, Kind::Datagram) => self.next_datagram_len(file),
            (FIONREAD, Kind::Stream) if f.packets => self.all_datagrams_len(file),
            (FIONREAD, _) if socket => f.end.unread(),
            (TIOCOUTQ, Kind::Stream) => self.unacknowledged(file),
            (TIOCOUTQ | SIOCATMARK, _) if socket => 0,
            (request @ 0x8900..=0x8bff, _) if socket => {
                return self.interface_ioctl(file, request, value, program);
            }
            _ => return errno::ENOTTY,
        };
        program.put_u32(value, &[answer as u32]);
        0
    }
}
