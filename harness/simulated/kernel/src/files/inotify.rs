//! inotify. The harness keeps the watches and the queued events; the simulated file knows only how many bytes wait.

use super::flags::NO_FOLLOW;
use super::{Answer, At, Op, Request, linux};
use crate::file::ready::IN;
use crate::file::{CLOEXEC, Kind, NONBLOCK};
use crate::stream::Span;
use crate::{Call, Kernel, Program, errno, numbers as nr};

/// `IN_ACCESS`, `IN_MODIFY`, `IN_CLOSE_WRITE`, `IN_CLOSE_NOWRITE` and `IN_DONT_FOLLOW`.
const ACCESS: u32 = 1;
const MODIFY: u32 = 2;
const CLOSE_WRITE: u32 = 8;
const CLOSE_NO_WRITE: u32 = 16;
const DONT_FOLLOW: u64 = 0x200_0000;

impl Kernel {
    pub(super) fn inotify_init<P: Program>(&mut self, flags: u64, program: &mut P) -> Answer {
        if u64::from(flags as u32) & !(CLOEXEC | NONBLOCK) != 0 {
            return Err(errno::EINVAL);
        }
        Ok(self.open(Kind::Inotify, flags, program))
    }

    /// What identifies the instance behind a descriptor, even after its slot is reused.
    fn inotify_instance<P: Program>(&self, descriptor: u64, program: &mut P) -> Answer<u64> {
        let file = self.file(descriptor);
        if self.files[file].kind != Kind::Inotify {
            linux(program, nr::FCNTL, [descriptor, super::flags::GET_FLAGS])?;
            return Err(errno::EINVAL);
        }
        Ok(self.instance_of(file))
    }

    fn instance_of(&self, file: usize) -> u64 {
        u64::from(self.files[file].serial) << 32 | file as u64
    }

    /// `inotify_add_watch` and `inotify_rm_watch`.
    pub(super) fn inotify_watch<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let [descriptor, argument, mask, ..] = call.args;
        let instance = self.inotify_instance(descriptor, program)?;
        if call.number == nr::INOTIFY_RM_WATCH {
            return self.consult(Op::Unwatch, [argument, instance], program).map(|_| 0);
        }
        let at = At::cwd(argument).with(if mask & DONT_FOLLOW == 0 { 0 } else { NO_FOLLOW });
        self.take_path(0, at, program)?;
        self.consult(Op::Watch, [mask, instance], program)?;
        Ok(self.fs.request.value as i64)
    }

    /// `read` on an instance.
    pub(crate) fn read_inotify<P: Program>(&mut self, file: usize, span: Span, program: &mut P) -> i64 {
        if self.files[file].count == 0 {
            return errno::EAGAIN;
        }
        let values = [span.len.min(Request::DATA) as u64, self.instance_of(file)];
        if let Err(error) = self.consult(Op::Events, values, program) {
            return error;
        }
        let events = self.fs.request.data.get();
        span.buffers.scatter(0, events, program);
        events.len() as i64
    }

    /// Sets how many bytes of events an instance has. False if it has been closed.
    pub fn set_inotify_bytes(&mut self, instance: u64, bytes: usize) -> bool {
        let file = instance as u32 as usize;
        let is_open = self.files[file].kind == Kind::Inotify && self.instance_of(file) == instance;
        if is_open && core::mem::replace(&mut self.files[file].count, bytes as u64) < bytes as u64 {
            self.announce(file, IN);
        }
        is_open
    }

    /// Reports the event of a call on a descriptor, if some watch may want it.
    pub(crate) fn inotify_descriptor<P: Program>(&mut self, call: &Call, program: &mut P) {
        let [a, b, c, ..] = call.args;
        let (descriptor, events) = match call.number {
            nr::READ | nr::READV | nr::PREAD64 | nr::PREADV | nr::PREADV2 => (a, ACCESS),
            nr::WRITE | nr::WRITEV | nr::PWRITE64 | nr::PWRITEV | nr::PWRITEV2 => (a, MODIFY),
            nr::FTRUNCATE | nr::FALLOCATE => (a, MODIFY),
            nr::COPY_FILE_RANGE => (c, MODIFY),
            nr::CLOSE => (a, CLOSE_WRITE | CLOSE_NO_WRITE),
            nr::DUP2 | nr::DUP3 if a != b => (b, CLOSE_WRITE | CLOSE_NO_WRITE),
            _ => return,
        };
        if self.fs.watched_events & events == 0 || self.file(descriptor) != 0 {
            return;
        }
        let Ok(flags) = linux(program, nr::FCNTL, [descriptor, super::flags::GET_FLAGS]) else { return };
        let writes = flags as u64 & super::flags::ACCESS != 0;
        let event = events & if writes { !CLOSE_NO_WRITE } else { !(CLOSE_WRITE | MODIFY) };
        self.fs.request.at[0] = descriptor as i32;
        // A file without a name has no watch.
        let _ = self.consult(Op::Notify, [event.into(), 0], program);
    }
}
