//! The disks of nodes. Linux keeps the files; the harness remembers what would undo each change until it is durable, and knows
//! the faults that stand. So it is told of every change that a node's program is about to make.

use crate::inodes::HERE;
use crate::paths::PATH_MAX;
use crate::thread::Wait;
use crate::{Call, Kernel, NEVER, Program, Step, address, numbers as nr};

/// What a flush to disk takes at least, and by how much it varies.
const FLUSH: u64 = 200_000;

/// Flags of `open`: `O_ACCMODE`, `O_CREAT`, `O_TRUNC`, `O_APPEND`, and those after which each write is flushed: its data
/// (`O_DSYNC`), and all that is known of the file, too (the rest of `O_SYNC`).
const ACCESS: u64 = 3;
const CREATE: u64 = 0o100;
const TRUNCATE: u64 = 0o1000;
const APPEND: u64 = 0o2000;
const FLUSHES: u64 = 0o10000;
const FLUSHES_ALL: u64 = 0o4000000;
/// Of `msync`: it waits until the file is flushed.
const WAITS: u64 = 4;
/// `F_GETFL` and `SEEK_CUR`.
const GET_FLAGS: u64 = 3;
const FROM_HERE: u64 = 1;
/// `AT_REMOVEDIR`.
const FOLDER: u64 = 0x200;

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
    /// Flushes a file; `flags` is 1 if its data alone.
    Flush,
    /// Flushes the file that is mapped at the address `at[1]`.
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
}

/// In the harness's answer: it has done the call itself. Below this are the nanoseconds by which the program gets to know late.
pub const DONE: i64 = 1 << 62;

impl Kernel {
    /// The paths of what was touched.
    pub fn paths(&self) -> [&[u8]; 2] {
        let text = |from: usize| {
            let all = &self.listing[from..from + PATH_MAX];
            &all[..all.iter().position(|byte| *byte == 0).unwrap_or(PATH_MAX)]
        };
        [text(0), text(PATH_MAX)]
    }

    /// Whether the running program is on a node whose disk is watched.
    fn is_watched(&mut self) -> bool {
        let host = self.mine().host as usize;
        host < address::NODES && self.disks >> host & 1 == 1
    }

    /// Whether the harness is to hear of a call before Linux does it: then [`Kernel::touched`] says of what.
    pub(crate) fn touches_disk<P: Program>(&mut self, call: &Call, program: &mut P) -> bool {
        if self.disks == 0 || !self.is_watched() {
            return false;
        }
        let [a, b, c, d, e, _] = call.args;
        let place = |how: Touch, flags: u64| Touched { how, at: [HERE; 2], flags, ..Touched::NOT };
        let (touched, paths) = match call.number {
            nr::WRITE | nr::WRITEV | nr::PWRITE64 | nr::PWRITEV | nr::COPY_FILE_RANGE => {
                (self.writing(call, program), [0; 2])
            }
            nr::FTRUNCATE => (Touched { len: b, ..Touched::file(Touch::Resize, a) }, [0; 2]),
            nr::TRUNCATE => (Touched { len: b, ..place(Touch::Resize, 1) }, [a, 0]),
            nr::FALLOCATE => {
                (Touched { offset: c, len: d, flags: b, ..Touched::file(Touch::Allocate, a) }, [0; 2])
            }
            nr::FSYNC | nr::FDATASYNC => {
                let data = u64::from(call.number == nr::FDATASYNC);
                (Touched { flags: data, ..Touched::file(Touch::Flush, a) }, [0; 2])
            }
            nr::MSYNC if c & WAITS != 0 => {
                (Touched { at: [HERE, a], ..place(Touch::FlushMapped, 0) }, [0; 2])
            }
            nr::OPEN => (Touched { at: [HERE; 2], ..opening(b) }, [a, 0]),
            nr::CREAT => (Touched { at: [HERE; 2], ..opening(CREATE | TRUNCATE) }, [a, 0]),
            nr::OPENAT => (Touched { at: [a, 0], ..opening(c) }, [b, 0]),
            nr::MKDIR => (place(Touch::Appear, 0), [a, 0]),
            nr::LINK | nr::SYMLINK => (place(Touch::Appear, 0), [b, 0]),
            nr::MKDIRAT => (Touched::file(Touch::Appear, a), [b, 0]),
            nr::LINKAT => (Touched::file(Touch::Appear, c), [d, 0]),
            nr::SYMLINKAT => (Touched::file(Touch::Appear, b), [c, 0]),
            nr::UNLINK => (place(Touch::Remove, 0), [a, 0]),
            nr::RMDIR => (place(Touch::Remove, 1), [a, 0]),
            nr::UNLINKAT => {
                (Touched { flags: u64::from(c & FOLDER != 0), ..Touched::file(Touch::Remove, a) }, [b, 0])
            }
            nr::RENAME => (place(Touch::Rename, 0), [a, b]),
            nr::RENAMEAT | nr::RENAMEAT2 => {
                let flags = if call.number == nr::RENAMEAT2 { e } else { 0 };
                (Touched { how: Touch::Rename, at: [a, c], flags, ..Touched::NOT }, [b, d])
            }
            _ => return false,
        };
        let simulated = paths == [0; 2] && self.file(touched.at[0]) != 0;
        if touched.how == Touch::Not || simulated {
            return false;
        }
        for (path, to) in paths.into_iter().zip([0, PATH_MAX]) {
            self.copy_path(path, to, program);
        }
        self.touched = touched;
        true
    }

    fn copy_path<P: Program>(&mut self, path: u64, to: usize, program: &mut P) {
        let room = &mut self.listing[to..to + PATH_MAX];
        room[0] = 0;
        if path == 0 {
            return;
        }
        for (from, byte) in (path..).zip(room) {
            program.read(from, core::slice::from_mut(byte));
            if *byte == 0 {
                return;
            }
        }
    }

    /// What a call writes to which part of a file.
    fn writing<P: Program>(&mut self, call: &Call, program: &mut P) -> Touched {
        let [a, b, c, d, e, _] = call.args;
        let (descriptor, given) = match call.number {
            nr::PWRITE64 | nr::PWRITEV => (a, Some(d)),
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
        let place = match given {
            Some(offset) => Some(offset),
            None if flags & APPEND != 0 => Some(NEVER),
            None => ask(nr::LSEEK, [descriptor, 0, FROM_HERE]),
        };
        let Some(offset) = place.filter(|_| flags & ACCESS != 0) else { return Touched::NOT };
        let len = match call.number {
            nr::WRITEV | nr::PWRITEV => (0..c).map(|n| program.u64(b + 16 * n + 8)).sum(),
            nr::COPY_FILE_RANGE => e,
            _ => c,
        };
        Touched { offset, len, flags, ..Touched::file(Touch::Write, descriptor) }
    }

    /// Goes on with a call of which the harness has heard.
    pub fn at_disk<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        let answer = core::mem::take(&mut self.answer);
        if answer < 0 {
            return Step::Done(answer);
        }
        let late = (answer & !DONE) as u64;
        match self.touched.how {
            // After a write that flushes: what that took, and what it returned.
            Touch::Flush | Touch::FlushMapped => self.flush(self.touched.offset + late, self.touched.len),
            Touch::Flushed => Step::Done(self.me().key as i64),
            Touch::Write if self.touched.flags & FLUSHES != 0 => match self.carry_out(call, program) {
                Step::Done(written) if written > 0 => {
                    let data = u64::from(self.touched.flags & FLUSHES_ALL == 0);
                    let flush = Touched::file(Touch::Flush, self.touched.at[0]);
                    self.touched = Touched { offset: late, len: written as u64, flags: data, ..flush };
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

    /// A flush takes its time. For a program that is killed and nothing else, the page cache is as good as a disk.
    pub(crate) fn flush(&mut self, late: u64, result: u64) -> Step {
        let host = self.mine().host;
        let until = self.now + FLUSH + self.streams.disk(host).below(3 * FLUSH) + late;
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

/// Opening a file, as far as it changes anything.
fn opening(flags: u64) -> Touched {
    let how = match (flags & CREATE, flags & TRUNCATE) {
        (0, 0) => Touch::Not,
        (0, _) => Touch::Empty,
        _ => Touch::Appear,
    };
    // A file that is there is emptied, if at all.
    Touched { how, flags: u64::from(flags & TRUNCATE != 0), ..Touched::NOT }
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
            w.text(100, "data/wal\0");
            assert_eq!(w.done(1, nr::OPEN, &[100, CREATE | 1]), 0);
            w.k.disks = 0b10;
            assert_eq!(w.done(1, nr::OPEN, &[100, CREATE | 1]), 0, "another node");
            assert_eq!(w.done(2, nr::OPEN, &[100, 2]), 0, "nothing changes");
            assert_eq!(w.done(2, nr::LSEEK, &[5, 0, 0]), 0);
            assert_eq!(answered(w, 2, nr::OPEN, &[100, CREATE | TRUNCATE | 1], 0), Step::Done(0));
            assert_eq!((w.k.touched.how, w.k.touched.at[0], w.k.touched.flags), (Touch::Appear, HERE, 1));
            assert_eq!(w.k.paths(), [b"data/wal".as_slice(), b""]);
            w.text(200, "data/new\0");
            assert_eq!(answered(w, 2, nr::RENAMEAT, &[5, 100, 6, 200, 77], DONE), Step::Done(0));
            assert_eq!((w.k.touched.how, w.k.touched.at, w.k.touched.flags), (Touch::Rename, [5, 6], 0));
            assert_eq!(w.k.paths(), [b"data/wal".as_slice(), b"data/new"]);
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
            for (flags, data) in [(FLUSHES, 1), (FLUSHES | FLUSHES_ALL, 0)] {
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
