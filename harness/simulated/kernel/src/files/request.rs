//! Questions about paths, which the harness answers in the middle of a system call.

use super::flags::{EMPTY_PATH, HERE, NO_FOLLOW};
use super::{Answer, PATH_MAX};
use crate::thread::Wait;
use crate::{Kernel, Program, Step, errno};

/// Room for a path on the machine, which may be longer than the program's.
const PATH_ROOM: usize = 2 * PATH_MAX;
/// C libraries read this many bytes of a folder at once.
const DATA_ROOM: usize = 32768;

/// A flag of [`Op::Look`]: set `value` to the number of links that only keep the file for a power loss.
#[doc(hidden)]
pub const HIDDEN_LINKS: u64 = 1;
/// A flag of [`Op::Look`]: set `value` to 1 if the file lies on a disk that a fault has filled.
#[doc(hidden)]
pub const IS_FULL: u64 = 2;

/// What the harness is asked. Unless noted, it replaces the paths by those on the machine.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    /// No question is open.
    None,
    /// Find an existing file.
    Look,
    /// Check the permissions in `flags`, as `access` does.
    Access,
    /// Prepare an `open` with `flags`.
    Open,
    /// Prepare the creation of a name; `flags` is 1 for a folder.
    Create,
    /// Prepare a hard link from the first path to the second.
    Link,
    /// Remove a name; `flags` is 1 for a folder.
    Remove,
    /// Rename, with the `flags` of `renameat2`.
    Rename,
    /// Prepare to resize a file to `value` bytes.
    Truncate,
    /// Prepare a change of mode, owner or times: the answer is always a file of the run.
    Change,
    /// Put a link's target into `data`.
    ReadLink,
    /// Put the working directory into `data`.
    Cwd,
    /// Find a program. For a script, `data` may get the first arguments, each with its terminating zero.
    Exec,
    /// Put at most `flags` bytes of `linux_dirent64` after position `value` into `data`. Sets `value` to the new position.
    List,
    /// The file that is mapped at the address `value` can now be written through memory.
    Map,
    /// Let the inotify instance `value` watch a file, with the mask `flags`. Sets `value` to the watch's id.
    Watch,
    /// End the watch `flags` of the inotify instance `value`.
    Unwatch,
    /// Move at most `flags` bytes of events from the inotify instance `value` into `data`.
    Events,
    /// The inotify event `flags` happens to the file behind the first descriptor.
    Notify,
    /// A flush of the whole disk begins.
    Sync,
    /// Time has passed: old data becomes durable.
    WriteBack,
    /// Put the name server's reply to the query in the first path into `data`.
    Resolve,
}

/// What a path has led to.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    /// An existing file.
    File,
    /// A file that the call is about to create.
    New,
    /// The output of a program, which may only be appended to.
    Log,
    /// A named pipe; `value` is its inode number.
    Fifo,
    /// `/dev/random` or `/dev/urandom`.
    Random,
    /// A pseudo-terminal.
    Terminal,
    /// `/dev/tty`: no program has a controlling terminal.
    NoDevice,
    /// The simulated file behind the caller's descriptor `value`.
    Descriptor,
}

/// Bytes in shared memory, followed by a zero.
#[repr(C)]
#[derive(Debug)]
pub struct Bytes<const N: usize> {
    len: usize,
    pub(super) bytes: [u8; N],
}

impl<const N: usize> Bytes<N> {
    const EMPTY: Self = Bytes { len: 0, bytes: [0; N] };

    /// The bytes.
    pub fn get(&self) -> &[u8] {
        &self.bytes[..self.len]
    }

    /// Replaces the bytes. False if there is no room.
    #[must_use]
    pub fn set(&mut self, bytes: &[u8]) -> bool {
        let fits = bytes.len() < N;
        if fits {
            self.bytes[..bytes.len()].copy_from_slice(bytes);
            (self.len, self.bytes[bytes.len()]) = (bytes.len(), 0);
        }
        fits
    }

    pub(super) fn address(&mut self) -> u64 {
        self.bytes.as_mut_ptr() as u64
    }

    /// Copies a path from the program. No read crosses a page, because the next one may be unmapped.
    fn read_path<P: Program>(&mut self, from: u64, program: &mut P) -> Answer<()> {
        const CHUNK: usize = 256;
        let mut len = 0;
        while len < PATH_MAX {
            let at = from.wrapping_add(len as u64);
            let chunk = &mut self.bytes[len..(len + CHUNK - at as usize % CHUNK).min(PATH_MAX)];
            program.read(at, chunk);
            if let Some(end) = chunk.iter().position(|byte| *byte == 0) {
                self.len = len + end;
                return Ok(());
            }
            len += chunk.len();
        }
        Err(errno::ENAMETOOLONG)
    }
}

/// A question to the harness, and its answer.
#[repr(C)]
#[derive(Debug)]
pub struct Request {
    /// The question.
    pub op: Op,
    /// Whether a link at the end of the first path is followed.
    pub follow: bool,
    /// What the first path has led to.
    pub found: Found,
    /// The caller's effective user.
    pub user: u32,
    /// The descriptors at which relative paths begin. An empty path means the descriptor itself.
    pub at: [i32; 2],
    /// See [`Op`].
    pub flags: u64,
    /// See [`Op`] and [`Found`].
    pub value: u64,
    /// Zero, or the call's negative error number.
    pub error: i64,
    /// Nanoseconds by which a slow disk delays the call.
    pub late: u64,
    /// The paths.
    pub paths: [Bytes<PATH_ROOM>; 2],
    /// See [`Op`].
    pub data: Bytes<{ DATA_ROOM + 1 }>,
}

impl Request {
    pub(super) const NONE: Request = Request {
        op: Op::None,
        follow: false,
        found: Found::File,
        user: 0,
        at: [0; 2],
        flags: 0,
        value: 0,
        error: 0,
        late: 0,
        paths: [Bytes::EMPTY; 2],
        data: Bytes::EMPTY,
    };
    /// The most bytes that [`Request::data`] holds.
    pub const DATA: usize = DATA_ROOM;
}

/// A path argument of a call.
#[derive(Clone, Copy, Debug)]
pub(super) struct At {
    pub folder: u64,
    /// The path's address.
    pub path: u64,
    /// `AT_` flags.
    pub flags: u64,
}

impl At {
    pub fn new(folder: u64, path: u64) -> At {
        // A descriptor is a C `int`: the upper half of its register is arbitrary.
        At { folder: folder as i32 as u64, path, flags: 0 }
    }

    pub fn cwd(path: u64) -> At {
        At::new(HERE, path)
    }

    /// The file behind a descriptor.
    pub fn descriptor(descriptor: u64) -> At {
        At::new((descriptor as i32).max(-1) as u64, 0).with(EMPTY_PATH)
    }

    pub fn with(self, flags: u64) -> At {
        At { flags: self.flags | u64::from(flags as u32), ..self }
    }

    /// Whether it stands for the descriptor itself.
    pub fn is_descriptor<P: Program>(self, program: &mut P) -> bool {
        self.flags & EMPTY_PATH != 0 && (self.path == 0 || program.text_begins(self.path, b"\0"))
    }
}

impl Kernel {
    /// Makes a path argument the first or second path of the next question.
    pub(super) fn take_path<P: Program>(&mut self, which: usize, at: At, program: &mut P) -> Answer<()> {
        let request = &mut self.fs.request;
        request.at[which] = at.folder as i32;
        if which == 0 {
            request.follow = at.flags & NO_FOLLOW == 0;
        }
        let path = &mut request.paths[which];
        match at.path {
            0 if at.flags & EMPTY_PATH == 0 => return Err(errno::EFAULT),
            0 => path.len = 0,
            from => path.read_path(from, program)?,
        }
        if path.len == 0 && at.flags & EMPTY_PATH == 0 { Err(errno::ENOENT) } else { Ok(()) }
    }

    /// Asks the harness about the paths that were taken.
    pub(crate) fn consult<P: Program>(&mut self, op: Op, values: [u64; 2], program: &mut P) -> Answer<Found> {
        let user = self.user()[0];
        let request = &mut self.fs.request;
        [request.flags, request.value] = values;
        (request.op, request.user, request.found) = (op, user, Found::File);
        (request.error, request.late, request.data.len) = (0, 0, 0);
        program.consult(self);
        let request = &mut self.fs.request;
        request.op = Op::None;
        if request.error < 0 { Err(request.error) } else { Ok(request.found) }
    }

    /// Asks the harness about one path.
    pub(super) fn resolve<P: Program>(
        &mut self,
        op: Op,
        at: At,
        flags: u64,
        program: &mut P,
    ) -> Answer<Found> {
        self.take_path(0, at, program)?;
        self.consult(op, [flags, 0], program)
    }

    /// The address of the first path, which is the machine's after a question.
    pub(super) fn real_path(&mut self) -> u64 {
        self.fs.request.paths[0].address()
    }

    /// Returns a result, as late as the disk has decided.
    pub(super) fn delayed(&mut self, result: i64) -> Step {
        match core::mem::take(&mut self.fs.request.late) {
            0 => Step::Done(result),
            late => self.wait(Wait::Disk, result as u64, self.now + late),
        }
    }
}
