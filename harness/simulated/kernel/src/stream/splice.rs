//! `sendfile`, `splice` and `tee`. Data is copied through a scratch buffer, and leaves its source only as far as the
//! destination has taken it.

use super::buffers::TRANSFER_MAX;
use super::{Buffers, Span};
use crate::file::ready::{IN, OUT};
use crate::file::{Kind, has_unknown, native};
use crate::socket::{Control, Reception, flag};
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

const SPLICE_F_NONBLOCK: u64 = 2;
const SPLICE_FLAGS: u64 = 15;
const F_GETFL: u64 = 3;
const O_APPEND: i64 = 0o2000;
const SEEK_CUR: u64 = 1;

/// The source or destination of a copy.
#[derive(Clone, Copy, Debug)]
struct Side {
    descriptor: u64,
    /// The simulated file; 0 for one on disk.
    file: usize,
    /// Where the program keeps the offset; 0 to use the file's position.
    offset: u64,
}

impl Kernel {
    /// Checks that a descriptor is open for the direction, and can take part in a copy.
    fn side<P: Program>(
        &self,
        descriptor: u64,
        offset: u64,
        writes: bool,
        program: &mut P,
    ) -> Result<Side, i64> {
        let file = self.file(descriptor);
        let f = &self.files[file];
        if file == 0 {
            let flags = native(program, nr::FCNTL, [descriptor, F_GETFL]);
            if flags < 0 || flags & 3 == i64::from(!writes) {
                return Err(errno::EBADF);
            }
            if (writes && flags & O_APPEND != 0) || (offset != 0 && (program.u64(offset) as i64) < 0) {
                return Err(errno::EINVAL);
            }
        } else if f.kind == Kind::PipeEnd && !(if writes { f.pipe.writes() } else { f.pipe.reads() }) {
            return Err(errno::EBADF);
        } else if offset != 0 {
            return Err(if f.kind == Kind::PipeEnd { errno::ESPIPE } else { errno::EINVAL });
        } else if matches!(
            f.kind,
            Kind::Event | Kind::Timer | Kind::Signals | Kind::Process | Kind::Epoll | Kind::Inotify
        ) {
            return Err(errno::EINVAL);
        }
        Ok(Side { descriptor, file, offset })
    }

    fn scratch(&mut self, len: usize) -> Span {
        let len = len.min(self.tables.scratch.len());
        Span { buffers: Buffers::One(self.tables.scratch.as_mut_ptr() as u64, len as u64), skip: 0, len }
    }

    /// Copies up to `len` bytes to the scratch buffer, and leaves them in their source.
    fn look<P: Program>(&mut self, from: Side, len: usize, program: &mut P) -> i64 {
        let span = self.scratch(len);
        let to = self.tables.scratch.as_mut_ptr() as u64;
        match self.files[from.file].kind {
            Kind::Free => {
                let position = position(from, program);
                match native(program, nr::PREAD64, [from.descriptor, to, span.len as u64, position]) {
                    errno::EISDIR => errno::EINVAL,
                    result => result,
                }
            }
            Kind::PipeEnd => self.peek_pipe(from.file, span, program),
            Kind::Random => self.fill(to, span.len as u64, program),
            _ => self.receive_once(from.file, span, &mut Reception::plain(flag::PEEK), program),
        }
    }

    /// Removes `len` bytes from a source.
    fn advance<P: Program>(&mut self, from: Side, len: usize, program: &mut P) {
        match self.files[from.file].kind {
            Kind::Free if from.offset == 0 => {
                native(program, nr::LSEEK, [from.descriptor, len as u64, SEEK_CUR]);
            }
            Kind::Free => advance_offset(from, len, program),
            Kind::PipeEnd => self.consume_pipe(from.file, len),
            Kind::Random => {}
            _ => {
                let span = self.scratch(len);
                self.receive_once(from.file, span, &mut Reception::plain(0), program);
            }
        }
    }

    /// The call that writes `len` bytes of the scratch buffer to a file on disk.
    fn disk_write<P: Program>(&mut self, to: Side, len: usize, program: &mut P) -> Call {
        let (number, offset) =
            if to.offset == 0 { (nr::WRITE, 0) } else { (nr::PWRITE64, program.u64(to.offset)) };
        Call {
            number,
            args: [to.descriptor, self.tables.scratch.as_mut_ptr() as u64, len as u64, offset, 0, 0],
        }
    }

    /// Whether the harness must first hear that `len` bytes are written to a disk. The call is then made again.
    fn must_announce<P: Program>(&mut self, to: Side, len: usize, program: &mut P) -> bool {
        // No other call ends in between.
        let this_call = self.calls + 1;
        if to.file != 0 || core::mem::replace(&mut self.tables.announced, this_call) == this_call {
            return false;
        }
        let write = self.disk_write(to, len, program);
        self.touches_disk(&write, program)
    }

    /// Writes the first `len` bytes of the scratch buffer, or as many as fit.
    fn put<P: Program>(&mut self, to: Side, len: usize, program: &mut P) -> i64 {
        let span = self.scratch(len);
        match self.files[to.file].kind {
            Kind::Free => {
                let write = self.disk_write(to, len, program);
                let written = program.native(&write);
                if written > 0 && to.offset != 0 {
                    advance_offset(to, written as usize, program);
                }
                written
            }
            Kind::PipeEnd => self.write_pipe(to.file, span, program),
            Kind::Random => len as i64,
            _ => self.send_once(to.file, span, None, &Control::NONE, program),
        }
    }

    /// `sendfile` to a socket or a file sends everything. Like `splice`, it only fills a pipe.
    pub(crate) fn send_file<P: Program>(&mut self, call: &Call, program: &mut P) -> Result<Step, i64> {
        let [to, from, offset, len, ..] = call.args;
        self.blocked_on();
        let (from, to) = (self.side(from, offset, false, program)?, self.side(to, 0, true, program)?);
        if (len as i64) < 0 || self.files[from.file].kind == Kind::PipeEnd {
            return Err(errno::EINVAL);
        }
        let len = (len as usize).min(TRANSFER_MAX);
        if self.files[to.file].kind == Kind::PipeEnd {
            return Ok(self.copy_once(from, to, len, false, true, program));
        }
        if !matches!(self.files[from.file].kind, Kind::Free | Kind::Random) {
            return Err(errno::EINVAL);
        }
        if to.file == 0 && self.must_announce(to, left_in(from, program).min(len), program) {
            return Ok(Step::Disk);
        }
        let step = self.transfer(to.file, OUT, false, len, |k, done| {
            if done > 0 && k.files[to.file].end.error != 0 {
                return 0;
            }
            let seen = k.look(from, len - done, program);
            let taken = if seen > 0 { k.put(to, seen as usize, program) } else { seen };
            if taken > 0 {
                k.advance(from, taken as usize, program);
            }
            taken
        });
        Ok(self.or_broken_pipe(step, step == Step::Done(errno::EPIPE), program))
    }

    /// `splice` and `tee`.
    pub(crate) fn splice<P: Program>(&mut self, call: &Call, program: &mut P) -> Result<Step, i64> {
        let tee = call.number == nr::TEE;
        let [a, b, c, d, ..] = call.args;
        let [from, from_offset, to, to_offset, len, flags] = if tee { [a, 0, b, 0, c, d] } else { call.args };
        self.blocked_on();
        if len == 0 {
            return Ok(Step::Done(0));
        }
        let (from, to) =
            (self.side(from, from_offset, false, program)?, self.side(to, to_offset, true, program)?);
        let pipes = [from, to]
            .map(|side| (self.files[side.file].kind == Kind::PipeEnd).then(|| self.pipe_of(side.file)));
        if has_unknown(flags, SPLICE_FLAGS) || pipes[0] == pipes[1] || (tee && pipes.contains(&None)) {
            return Err(errno::EINVAL);
        }
        let dont_wait = flags & SPLICE_F_NONBLOCK != 0;
        Ok(self.copy_once(from, to, len as usize, dont_wait, !tee, program))
    }

    /// Copies what is there now, or waits for the side that is not ready. `dont_wait` applies only to pipes.
    fn copy_once<P: Program>(
        &mut self,
        from: Side,
        to: Side,
        len: usize,
        dont_wait: bool,
        consume: bool,
        program: &mut P,
    ) -> Step {
        let [source_is_pipe, into_pipe] = [from, to].map(|side| self.files[side.file].kind == Kind::PipeEnd);
        let room = if into_pipe { self.files[self.pipe_of(to.file)].end.room().max(1) } else { len };
        let seen = self.look(from, len.min(room), program);
        if seen <= 0 {
            return self.or_block(from.file, IN, dont_wait && source_is_pipe, seen);
        }
        if self.must_announce(to, seen as usize, program) {
            return Step::Disk;
        }
        let taken = self.put(to, seen as usize, program);
        if taken > 0 && consume {
            self.advance(from, taken as usize, program);
        }
        let step = self.or_block(to.file, OUT, dont_wait && into_pipe, taken);
        self.or_broken_pipe(step, taken == errno::EPIPE, program)
    }
}

/// The position in a file on disk.
fn position<P: Program>(side: Side, program: &mut P) -> u64 {
    match side.offset {
        0 => native(program, nr::LSEEK, [side.descriptor, 0, SEEK_CUR]) as u64,
        offset => program.u64(offset),
    }
}

/// How many bytes a source has left. A device has no end.
fn left_in<P: Program>(side: Side, program: &mut P) -> usize {
    const REGULAR: u64 = 0o10;
    let mut stat = [0_u64; crate::arch::STAT_WORDS];
    native(program, nr::FSTAT, [side.descriptor, stat.as_mut_ptr() as u64]);
    let (mode, size) = (stat[crate::arch::STAT_MODE], stat[6]);
    if mode >> 12 & 15 == REGULAR {
        size.saturating_sub(position(side, program)) as usize
    } else {
        usize::MAX
    }
}

fn advance_offset<P: Program>(side: Side, len: usize, program: &mut P) {
    let offset = program.u64(side.offset);
    program.put_u64(side.offset, &[offset + len as u64]);
}
