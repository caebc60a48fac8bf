//! Pipes and FIFOs. The data is in one file of kind `Pipe`, and each opening of it is a `PipeEnd`.

use super::Span;
use crate::arch::O_DIRECT;
use crate::file::ready::{ALL, ERR, HUP, IN, OUT, when};
use crate::file::{CLOEXEC, Kind, NONBLOCK, has_unknown};
use crate::{BUFFER, Kernel, Program, Step, errno, numbers as nr};

/// Writes up to this size are never split.
const PIPE_BUF: usize = 4096;
const CAPACITY: u32 = 1 << 16;
/// Indexes of the two directions.
const READ: usize = 0;
const WRITE: usize = 1;

/// The readers and writers of a pipe. An end counts only itself.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pipe {
    open: [u32; 2],
    /// How many there have ever been. A FIFO's end keeps the counts from when it found no partner.
    opened: [u32; 2],
}

impl Pipe {
    pub const NONE: Pipe = Pipe { open: [0; 2], opened: [0; 2] };

    pub fn reads(&self) -> bool {
        self.open[READ] > 0
    }

    pub fn writes(&self) -> bool {
        self.open[WRITE] > 0
    }

    /// An end's `O_RDONLY`, `O_WRONLY` or `O_RDWR`.
    pub fn access(&self) -> u64 {
        u64::from(self.open[WRITE] * (1 + self.open[READ]))
    }
}

impl Kernel {
    pub(crate) fn pipe_of(&self, end: usize) -> usize {
        self.files[end].end.peer.into()
    }

    fn make_pipe(&mut self) -> Option<usize> {
        let pipe = self.make(Kind::Pipe, 0)?;
        self.files[pipe].end.capacity = CAPACITY.min(BUFFER as u32);
        Some(pipe)
    }

    /// Opens a pipe with the access mode in `flags`. If that fails, a pipe without other ends is closed.
    fn make_pipe_end(&mut self, pipe: usize, flags: u64) -> Option<usize> {
        let Some(end) = self.make(Kind::PipeEnd, flags) else {
            if self.files[pipe].references == 0 {
                self.destroy(pipe);
            }
            return None;
        };
        let open = [u32::from(flags & 3 != 1), u32::from(flags & 3 != 0)];
        let p = &mut self.files[pipe];
        for way in [READ, WRITE] {
            p.pipe.open[way] += open[way];
            p.pipe.opened[way] += open[way];
        }
        p.references += 1;
        let next = core::mem::replace(&mut p.next, end as u16);
        let f = &mut self.files[end];
        (f.pipe.open, f.next, f.end.peer) = (open, next, pipe as u16);
        Some(end)
    }

    /// `pipe2`.
    pub(crate) fn open_pipe<P: Program>(&mut self, to: u64, flags: u64, program: &mut P) -> i64 {
        if has_unknown(flags, NONBLOCK | CLOEXEC | O_DIRECT) {
            return errno::EINVAL;
        }
        if flags & O_DIRECT != 0 {
            return self.unsupported(nr::PIPE2, "O_DIRECT");
        }
        // A bad pointer must fail before there is anything to undo.
        program.put_u32(to, &[0; 2]);
        let Some(reader) = self.make_pipe().and_then(|pipe| self.make_pipe_end(pipe, flags)) else {
            return errno::ENFILE;
        };
        let Some(writer) = self.make_pipe_end(self.pipe_of(reader), flags | 1) else {
            self.destroy(reader);
            return errno::ENFILE;
        };
        self.describe_pair([reader, writer], flags, to, program)
    }

    /// Opens the FIFO whose file on disk has the number `key`. Waits for a partner, and is then called again.
    pub(crate) fn open_fifo<P: Program>(&mut self, key: u64, flags: u64, program: &mut P) -> Step {
        let end = match self.blocked_on() {
            0 => match self.attach_to_fifo(key, flags) {
                Ok(end) => end,
                Err(error) => return Step::Done(error),
            },
            end => end,
        };
        let (own, all) = (self.files[end].pipe, self.files[self.pipe_of(end)].pipe);
        let partner = if own.reads() { WRITE } else { READ };
        if flags & NONBLOCK == 0
            && own.opened[partner] == all.opened[partner]
            && let Some(step) = self.block(end, IN)
        {
            return step;
        }
        let made = self.describe(end, flags, program);
        self.unblock();
        Step::Done(made)
    }

    fn attach_to_fifo(&mut self, key: u64, flags: u64) -> Result<usize, i64> {
        let is_it = |file: &usize| self.files[*file].kind == Kind::Pipe && self.files[*file].key == key;
        let known = self.tables.listed.iter().find(is_it);
        if flags & (3 | NONBLOCK) == 1 | NONBLOCK && !known.is_some_and(|pipe| self.files[pipe].pipe.reads())
        {
            return Err(errno::ENXIO);
        }
        let pipe = known.or_else(|| self.make_pipe()).ok_or(errno::ENFILE)?;
        self.files[pipe].key = key;
        self.tables.listed.insert(pipe);
        let end = self.make_pipe_end(pipe, flags).ok_or(errno::ENFILE)?;
        let all = self.files[pipe].pipe;
        self.files[end].pipe.opened = [READ, WRITE].map(|way| all.opened[way] - all.open[way]);
        self.announce_to_ends(pipe, [ALL; 2]);
        Ok(end)
    }

    /// Opens a descriptor's file again, through `/dev/fd` or `/proc/self/fd`. `None` if it is not simulated.
    pub(crate) fn reopen<P: Program>(
        &mut self,
        descriptor: u64,
        flags: u64,
        program: &mut P,
    ) -> Option<Step> {
        let file = self.file(descriptor);
        Some(Step::Done(match self.files[file].kind {
            Kind::Free => return None,
            Kind::PipeEnd => match self.files[self.pipe_of(file)].key {
                0 => match self.make_pipe_end(self.pipe_of(file), flags) {
                    Some(end) => self.describe(end, flags, program),
                    None => errno::ENFILE,
                },
                key => return Some(self.open_fifo(key, flags, program)),
            },
            Kind::Random => self.open(Kind::Random, flags, program),
            _ => errno::ENXIO,
        }))
    }

    /// Announces events to the ends that read, and to those that write.
    fn announce_to_ends(&mut self, pipe: usize, events: [u32; 2]) {
        let mut end = usize::from(self.files[pipe].next);
        while end != 0 {
            let own = self.files[end].pipe;
            let events = when(own.reads(), events[READ]) | when(own.writes(), events[WRITE]);
            if events != 0 {
                self.announce(end, events);
            }
            end = self.files[end].next.into();
        }
    }

    pub(crate) fn close_pipe_end(&mut self, end: usize) {
        let pipe = self.pipe_of(end);
        let mut before = pipe;
        while usize::from(self.files[before].next) != end {
            before = self.files[before].next.into();
        }
        self.files[before].next = self.files[end].next;
        for way in [READ, WRITE] {
            self.files[pipe].pipe.open[way] -= self.files[end].pipe.open[way];
        }
        let left = self.files[pipe].pipe;
        self.announce_to_ends(pipe, [when(!left.writes(), ALL), when(!left.reads(), ALL)]);
        self.release(pipe);
    }

    pub(crate) fn pipe_ready(&self, end: usize) -> u32 {
        let (own, pipe) = (self.files[end].pipe, &self.files[self.pipe_of(end)]);
        let hung_up = !pipe.pipe.writes() && own.opened[WRITE] != pipe.pipe.opened[WRITE];
        when(own.reads(), when(pipe.end.unread() > 0, IN) | when(hung_up, HUP))
            | when(own.writes(), when(pipe.end.room() >= PIPE_BUF, OUT) | when(!pipe.pipe.reads(), ERR))
    }

    /// Copies data out of a pipe, and leaves it there.
    pub(super) fn peek_pipe<P: Program>(&mut self, end: usize, span: Span, program: &mut P) -> i64 {
        let pipe = self.pipe_of(end);
        let p = &self.files[pipe];
        match p.end.unread() {
            _ if !self.files[end].pipe.reads() => errno::EBADF,
            0 if span.len > 0 && p.pipe.writes() => errno::EAGAIN,
            0 => 0,
            unread => {
                self.copy_out(pipe, p.end.read, span.at_most(unread), program);
                span.len.min(unread) as i64
            }
        }
    }

    pub(super) fn consume_pipe(&mut self, end: usize, len: usize) {
        let pipe = self.pipe_of(end);
        let data = &mut self.files[pipe].end;
        let was_full = data.room() < PIPE_BUF;
        data.read += len as u64;
        self.buffers.recycle(data);
        if was_full && data.room() >= PIPE_BUF {
            self.announce_to_ends(pipe, [0, OUT]);
        }
    }

    pub(crate) fn read_pipe<P: Program>(&mut self, end: usize, span: Span, program: &mut P) -> i64 {
        let result = self.peek_pipe(end, span, program);
        if result > 0 {
            self.consume_pipe(end, result as usize);
        }
        result
    }

    /// Writes as much as there is room for. Of a write up to `PIPE_BUF` that is all or nothing.
    pub(crate) fn write_pipe<P: Program>(&mut self, end: usize, span: Span, program: &mut P) -> i64 {
        let pipe = self.pipe_of(end);
        let room = self.files[pipe].end.room();
        match span.len {
            _ if !self.files[end].pipe.writes() => errno::EBADF,
            0 => 0,
            _ if !self.files[pipe].pipe.reads() => errno::EPIPE,
            len if room == 0 || (room < len && span.skip + len <= PIPE_BUF) => errno::EAGAIN,
            len => {
                self.copy_in(pipe, 0, span.at_most(room), program);
                let data = &mut self.files[pipe].end;
                data.sent += len.min(room) as u64;
                data.arrived = data.sent;
                self.announce_to_ends(pipe, [IN, 0]);
                len.min(room) as i64
            }
        }
    }

    /// `F_SETPIPE_SZ`. The limit is the size of a buffer, as if that were `pipe-max-size`.
    pub(crate) fn resize_pipe(&mut self, end: usize, size: u32) -> i64 {
        let pipe = self.pipe_of(end);
        let capacity = (size as usize).max(PIPE_BUF).next_power_of_two();
        if size > 1 << 31 {
            return errno::EINVAL;
        }
        if capacity > BUFFER {
            return self.harmless(nr::FCNTL, "F_SETPIPE_SZ above 256 KiB");
        }
        if capacity < self.files[pipe].end.unread() {
            return errno::EBUSY;
        }
        self.files[pipe].end.capacity = capacity as u32;
        self.announce_to_ends(pipe, [0, OUT]);
        capacity as i64
    }
}
