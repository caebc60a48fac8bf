//! The disks of nodes. Linux keeps the files; the harness remembers what would undo each change until it is durable, and knows
//! the faults that stand. So it is told of every change that a node's program is about to make.

use crate::files::Op;
use crate::files::flags::{ACCESS, APPEND, FLUSHES, FLUSHES_ALL, FROM_HERE, GET_FLAGS, HERE};
use crate::thread::Wait;
use crate::{Call, Kernel, NEVER, Program, Step, address, numbers as nr};

/// What a flush to disk takes at least, and by how much it varies.
const FLUSH: u64 = 200_000;
/// How often the harness gets the chance to write back old data.
const WRITE_BACK: u64 = 1_000_000_000;
/// `MS_SYNC`.
const WAITS: u64 = 4;

/// How a program is about to change its node's disk.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Touch {
    /// Not at all.
    Not,
    /// Writes to a file; `flags` are those with which it was opened.
    Write,
    /// Changes a file's size to `len`.
    Resize,
    /// Reserves or clears room: `flags` is the mode of `fallocate`.
    Allocate,
    /// Opens a file that is emptied.
    Empty,
    /// Gives something a name that it did not have.
    Appear,
    /// Removes a name; `flags` is 1 if it is a folder's.
    Remove,
    /// Renames; `flags` as for `renameat2`.
    Rename,
    /// Flushes a file; `flags` are [`DATA_ONLY`] and [`ONLY_WRITTEN`].
    Flush,
    /// Flushes `len` bytes of the file that is mapped at the address `at[1]`. The harness lowers `len` to the mapping's end.
    FlushMapped,
    /// The flush is over.
    Flushed,
}

/// What a program is about to do. Paths that belong to it are in [`Kernel::paths`].
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Touched {
    /// How.
    pub how: Touch,
    /// Descriptors: of the file, or of the folders where its paths begin.
    pub at: [u64; 2],
    /// Where in the file; never: at its end.
    pub offset: u64,
    /// How many bytes.
    pub len: u64,
    /// See [`Touch`].
    pub flags: u64,
}

impl Touched {
    pub(crate) const NOT: Touched = Touched { how: Touch::Not, at: [0; 2], offset: 0, len: 0, flags: 0 };

    fn file(how: Touch, descriptor: u64) -> Touched {
        Touched { how, at: [descriptor, 0], ..Touched::NOT }
    }

    fn mapped(address: u64, len: u64) -> Touched {
        Touched { how: Touch::FlushMapped, at: [HERE, address], offset: 0, len, flags: DATA_ONLY }
    }
}

/// `at[1]` of a write whose `len` the harness may lower.
pub const SHORTENS: u64 = 1;

/// A flag of a flush: it need not save what only describes the file, such as its names and times.
pub const DATA_ONLY: u64 = 1;
/// A flag of a flush: it is for the `len` bytes that were just written at `at[1]`, or if that is never at the file's end.
pub const ONLY_WRITTEN: u64 = 2;

/// In the harness's answer: it has done the call itself. Below this are the nanoseconds by which the program gets to know late.
pub const DONE: i64 = 1 << 62;

impl Kernel {
    /// The paths of what was touched.
    pub fn paths(&self) -> [&[u8]; 2] {
        self.fs.request.paths.each_ref().map(|path| path.get())
    }

    /// Whether the running program is on a node whose disk is watched.
    pub(crate) fn is_watched(&mut self) -> bool {
        let host = self.mine().host as usize;
        host < address::NODES && self.disks >> host & 1 == 1
    }

    /// Sees every call first. True if the harness has to hear of it before Linux does it: [`Kernel::touched`] then says
    /// what it is. Calls with paths are not among these, because the harness resolves them anyway.
    pub(crate) fn touches_disk<P: Program>(&mut self, call: &Call, program: &mut P) -> bool {
        if self.disks != 0 && self.now >= self.fs.write_back {
            self.fs.write_back = self.now + WRITE_BACK;
            // The harness ends the simulation if this fails.
            let _ = self.consult(Op::WriteBack, [0; 2], program);
        }
        if self.fs.watched_events != 0 {
            self.inotify_descriptor(call, program);
        }
        let [a, b, c, d, ..] = call.args;
        let changed = match call.number {
            nr::WRITE
            | nr::WRITEV
            | nr::PWRITE64
            | nr::PWRITEV
            | nr::PWRITEV2
            | nr::FTRUNCATE
            | nr::FALLOCATE
                if self.file(a) == 0 =>
            {
                Some(a)
            }
            nr::COPY_FILE_RANGE => Some(c),
            nr::FSYNC | nr::FDATASYNC | nr::MSYNC => None,
            nr::CLOSE | nr::CLOSE_RANGE | nr::DUP2 | nr::DUP3 | nr::MUNMAP => {
                self.wake_lock_waiters();
                return false;
            }
            _ => return false,
        };
        let is_watched = self.is_watched();
        self.touched = match call.number {
            _ if !is_watched => Touched::NOT,
            nr::FTRUNCATE | nr::FALLOCATE if !can_resize(call, program) => Touched::NOT,
            nr::FTRUNCATE => Touched { len: b, ..Touched::file(Touch::Resize, a) },
            nr::FALLOCATE => Touched { offset: c, len: d, flags: b, ..Touched::file(Touch::Allocate, a) },
            nr::FSYNC | nr::FDATASYNC | nr::MSYNC if self.check_sync(call, program).is_err() => Touched::NOT,
            nr::FSYNC | nr::FDATASYNC => {
                let flags = if call.number == nr::FDATASYNC { DATA_ONLY } else { 0 };
                Touched { flags, ..Touched::file(Touch::Flush, a) }
            }
            nr::MSYNC if c & WAITS == 0 => Touched::NOT,
            nr::MSYNC => Touched::mapped(a, b),
            _ => self.writing(call, program),
        };
        // Any other file gets its time once the harness has allowed the call, and has seen the time before it.
        if let Some(descriptor) = changed.filter(|_| self.touched.how == Touch::Not) {
            self.stamp(descriptor, program);
        }
        self.touched.how != Touch::Not
    }

    /// What a call writes to which part of a file.
    fn writing<P: Program>(&mut self, call: &Call, program: &mut P) -> Touched {
        let [a, b, c, d, e, f] = call.args;
        let (descriptor, given) = match call.number {
            nr::PWRITE64 | nr::PWRITEV => (a, Some(d)),
            nr::PWRITEV2 => (a, Some(d).filter(|offset| *offset != u64::MAX)),
            nr::COPY_FILE_RANGE if d != 0 => (c, Some(program.u64(d))),
            nr::COPY_FILE_RANGE => (c, None),
            _ => (a, None),
        };
        if self.file(descriptor) != 0 {
            return Touched::NOT;
        }
        let mut ask = |number: u64, args: [u64; 3]| {
            let [a, b, c] = args;
            u64::try_from(program.native(&Call { number, args: [a, b, c, 0, 0, 0] })).ok()
        };
        let Some(flags) = ask(nr::FCNTL, [descriptor, GET_FLAGS, 0]) else { return Touched::NOT };
        let flags = flags | if call.number == nr::PWRITEV2 { open_flags(f) } else { 0 };
        let place = match given {
            // Linux appends even with `pwrite`.
            _ if flags & APPEND != 0 => Some(NEVER),
            Some(offset) => Some(offset).filter(|offset| *offset as i64 >= 0),
            None => ask(nr::LSEEK, [descriptor, 0, FROM_HERE]),
        };
        let Some(offset) = place.filter(|_| flags & ACCESS != 0) else { return Touched::NOT };
        let len = match call.number {
            nr::WRITEV | nr::PWRITEV | nr::PWRITEV2 => {
                (0..c.min(1024)).map(|n| program.u64(b + 16 * n + 8)).fold(0, u64::saturating_add)
            }
            nr::COPY_FILE_RANGE => self.copied_len(call, program).unwrap_or(0).min(e),
            _ => c,
        };
        if len == 0 {
            return Touched::NOT;
        }
        // `sendfile` and `splice` are announced as a write of the kernel's own buffer, and have other arguments.
        let is_own = b == self.tables.scratch.as_ptr() as u64;
        let shortens = if matches!(call.number, nr::WRITE | nr::PWRITE64) && !is_own { SHORTENS } else { 0 };
        Touched { how: Touch::Write, at: [descriptor, shortens], offset, len, flags }
    }

    /// Goes on with a call of which the harness has heard.
    pub fn at_disk<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        let answer = core::mem::take(&mut self.answer);
        if answer < 0 {
            if self.touched.how == Touch::Flush && self.touched.flags & ONLY_WRITTEN != 0 {
                self.rewind(call, self.touched.len, program);
            }
            return Step::Done(answer);
        }
        let (late, call) = ((answer & !DONE) as u64, &mut { *call });
        if matches!(self.touched.how, Touch::Write | Touch::Resize | Touch::Allocate) {
            self.stamp(self.touched.at[0], program);
        }
        if self.touched.how == Touch::Write && self.touched.at[1] == SHORTENS {
            call.args[2] = self.touched.len;
        }
        match self.touched.how {
            // After a write that flushes: what that took, and what it returned.
            Touch::Flush => self.flush(self.touched.offset + late, self.touched.len),
            // Linux flushes the mappings in the range one after the other. The key is the number of bytes that are left.
            Touch::FlushMapped => {
                self.flush(late, call.args[0] + call.args[1] - self.touched.at[1] - self.touched.len)
            }
            Touch::Flushed => match self.me().key {
                left @ 1.. if call.number == nr::MSYNC => {
                    self.touched = Touched::mapped(call.args[0] + call.args[1] - left, left);
                    Step::Disk
                }
                result => Step::Done(result as i64),
            },
            Touch::Write if self.touched.flags & FLUSHES != 0 => match self.carry_out(call, program) {
                Step::Done(written) if written > 0 => {
                    let Touched { at: [descriptor, _], offset, flags, .. } = self.touched;
                    let flags = ONLY_WRITTEN | if flags & FLUSHES_ALL == 0 { DATA_ONLY } else { 0 };
                    let at = [descriptor, offset];
                    self.touched =
                        Touched { how: Touch::Flush, at, offset: late, len: written as u64, flags };
                    Step::Disk
                }
                step => step,
            },
            _ => match if answer & DONE != 0 { Step::Done(0) } else { self.carry_out(call, program) } {
                Step::Done(result) if late > 0 => self.wait(Wait::Disk, result as u64, self.now + late),
                step => step,
            },
        }
    }

    /// Takes back the offsets that a write has advanced. If its flush fails, Linux keeps the data but not these, so a retry overwrites it.
    fn rewind<P: Program>(&mut self, call: &Call, written: u64, program: &mut P) {
        let [a, b, c, d, ..] = call.args;
        // Descriptors, each with the address of the offset that is used instead of its own.
        let sides: &[(u64, u64)] = match call.number {
            nr::WRITE | nr::WRITEV => &[(a, 0)],
            nr::PWRITEV2 if d == u64::MAX => &[(a, 0)],
            nr::COPY_FILE_RANGE | nr::SPLICE => &[(a, b), (c, d)],
            nr::SENDFILE => &[(a, 0), (b, c)],
            _ => &[],
        };
        for &(descriptor, offset) in sides {
            if offset != 0 {
                let advanced = program.u64(offset);
                program.put_u64(offset, &[advanced.wrapping_sub(written)]);
            } else if self.file(descriptor) == 0 {
                program.native(&Call {
                    number: nr::LSEEK,
                    args: [descriptor, written.wrapping_neg(), FROM_HERE, 0, 0, 0],
                });
            }
        }
    }

    /// A flush takes its time. For a program that is killed and nothing else, the page cache is as good as a disk.
    pub(crate) fn flush(&mut self, late: u64, result: u64) -> Step {
        let host = self.mine().host;
        let until = self.now + FLUSH + self.streams.disk(host).below(3 * FLUSH) + late;
        self.note_flush(host, until);
        self.wait(Wait::Flush, result, until)
    }

    /// The disk has done what the running thread waited for.
    pub(crate) fn disk_is_ready(&mut self, flushed: bool) -> Step {
        if flushed && self.is_watched() {
            self.touched = Touched { how: Touch::Flushed, ..Touched::NOT };
            return Step::Disk;
        }
        Step::Done(self.me().key as i64)
    }
}

/// Whether Linux accepts the descriptor and the sizes of an `ftruncate` or `fallocate`.
fn can_resize<P: Program>(call: &Call, program: &mut P) -> bool {
    let [descriptor, size, offset, len, ..] = call.args.map(|arg| arg as i64);
    let flags = program.native(&Call { number: nr::FCNTL, args: [descriptor as u64, GET_FLAGS, 0, 0, 0, 0] });
    let has_sizes = if call.number == nr::FTRUNCATE { size >= 0 } else { offset >= 0 && len > 0 };
    has_sizes && flags >= 0 && flags as u64 & ACCESS != 0
}

/// The flags of `open` that have the effect of `RWF_DSYNC`, `RWF_SYNC` and `RWF_APPEND`.
fn open_flags(flags: u64) -> u64 {
    let pairs = [(2, FLUSHES), (4, FLUSHES | FLUSHES_ALL), (16, APPEND)];
    pairs.iter().filter(|(given, _)| flags & given != 0).fold(0, |all, (_, flag)| all | flag)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errno;
    use crate::testing::{World, simulate};

    /// The harness answers a thread's call.
    fn answered(w: &mut World, thread: usize, number: u64, args: &[u64], answer: i64) -> Step {
        assert_eq!(w.call(thread, number, args), Step::Disk);
        go_on(w, number, args, answer)
    }

    fn go_on(w: &mut World, number: u64, args: &[u64], answer: i64) -> Step {
        let mut call = Call { number, args: [0; 6] };
        call.args[..args.len()].copy_from_slice(args);
        w.k.answer = answer;
        w.k.at_disk(&call, &mut w.memory)
    }

    #[test]
    fn only_changes_of_files_of_watched_nodes_are_told() {
        simulate(&[0, 1], |w| {
            w.memory.answer = 2;
            w.k.disks = 0b10;
            assert_eq!(w.done(1, nr::WRITE, &[5, 100, 40]), 2, "another node");
            assert_eq!(w.done(2, nr::LSEEK, &[5, 0, 0]), 2, "nothing changes");
            assert_eq!(answered(w, 2, nr::WRITE, &[5, 100, 40], 0), Step::Done(2));
            w.memory.answer = 0;
            // Sockets and pipes are no files.
            let pipe = w.done(2, nr::PIPE, &[300]);
            assert_eq!(pipe, 0);
            let writer = u64::from(w.memory.u32(304));
            assert_eq!(w.done(2, nr::WRITE, &[writer, 100, 4]), 4);
        });
    }

    #[test]
    fn a_write_says_where_it_goes() {
        simulate(&[0], |w| {
            w.k.disks = 1;
            // The flags of the descriptor and its place: what Linux says to everything here.
            w.memory.answer = 2;
            assert_eq!(answered(w, 1, nr::WRITE, &[5, 100, 40], 0), Step::Done(2));
            assert_eq!((w.k.touched.offset, w.k.touched.len), (2, 40));
            assert_eq!(answered(w, 1, nr::PWRITE64, &[5, 100, 40, 700], 0), Step::Done(2));
            assert_eq!((w.k.touched.offset, w.k.touched.len), (700, 40));
            w.memory.put_u64(1000, &[0, 30, 0, 12]);
            assert_eq!(answered(w, 1, nr::WRITEV, &[5, 1000, 2], 0), Step::Done(2));
            assert_eq!(w.k.touched.len, 42);
            w.memory.answer = (APPEND | 1) as i64;
            assert_eq!(answered(w, 1, nr::WRITE, &[5, 100, 40], 0), Step::Done(w.memory.answer));
            assert_eq!(w.k.touched.offset, NEVER);
        });
    }

    #[test]
    fn a_write_that_flushes_returns_when_it_is_durable() {
        simulate(&[0], |w| {
            w.k.disks = 1;
            for (flags, data) in [(FLUSHES, ONLY_WRITTEN | DATA_ONLY), (FLUSHES | FLUSHES_ALL, ONLY_WRITTEN)]
            {
                w.memory.answer = (flags | 1) as i64;
                let (call, begun) = ([5, 100, 40], w.k.now);
                assert_eq!(answered(w, 1, nr::WRITE, &call, 50_000_000), Step::Disk);
                assert_eq!((w.k.touched.how, w.k.touched.at[0], w.k.touched.flags), (Touch::Flush, 5, data));
                assert_eq!(go_on(w, nr::WRITE, &call, 30_000_000), Step::Wait);
                assert_eq!(w.k.pick(), Some(1));
                assert!(w.k.now - begun >= 80_000_000);
                assert_eq!(w.k.again(&Call { number: nr::WRITE, args: [0; 6] }, &mut w.memory), Step::Disk);
                assert_eq!(w.k.touched.how, Touch::Flushed);
                assert_eq!(go_on(w, nr::WRITE, &call, 0), Step::Done(w.memory.answer));
            }
            assert_eq!(answered(w, 1, nr::WRITE, &[5, 100, 40], 0), Step::Disk);
            assert_eq!(
                go_on(w, nr::WRITE, &[5, 100, 40], errno::ENOSPC),
                Step::Done(errno::ENOSPC),
                "it is written only"
            );
        });
    }

    #[test]
    fn what_is_mapped_can_be_flushed() {
        simulate(&[0], |w| {
            w.k.disks = 1;
            assert_eq!(answered(w, 1, nr::MSYNC, &[0x7000, 4096, WAITS], 0), Step::Wait);
            assert_eq!((w.k.touched.how, w.k.touched.at[1]), (Touch::FlushMapped, 0x7000));
        });
    }

    #[test]
    fn a_disk_refuses_or_answers_late() {
        simulate(&[0], |w| {
            w.k.disks = 1;
            w.memory.answer = 2;
            assert_eq!(answered(w, 1, nr::WRITE, &[5, 100, 40], errno::ENOSPC), Step::Done(errno::ENOSPC));
            let begun = w.k.now;
            assert_eq!(answered(w, 1, nr::WRITE, &[5, 100, 40], 7_000_000), Step::Wait);
            assert_eq!(w.memory.native.last().map(|call| call.number), Some(nr::WRITE), "it is done at once");
            assert_eq!(w.finish(1, nr::WRITE, &[5, 100, 40]), 2);
            assert!(w.k.now - begun >= 7_000_000);
        });
    }

    #[test]
    fn a_flush_is_told_when_it_begins_and_when_it_is_over() {
        simulate(&[0], |w| {
            w.k.disks = 1;
            assert_eq!(answered(w, 1, nr::FDATASYNC, &[5], 50_000_000), Step::Wait);
            assert_eq!((w.k.touched.how, w.k.touched.flags), (Touch::Flush, 1));
            let begun = w.k.now;
            assert_eq!(w.k.pick(), Some(1));
            assert!(w.k.now - begun >= 50_000_000);
            let call = Call { number: nr::FDATASYNC, args: [5, 0, 0, 0, 0, 0] };
            assert_eq!(w.k.again(&call, &mut w.memory), Step::Disk);
            assert_eq!(w.k.touched.how, Touch::Flushed);
            assert_eq!(go_on(w, nr::FDATASYNC, &[5], 0), Step::Done(0));
        });
    }
}
