//! The descriptor table of each process.
//!
//! Linux allocates the numbers and keeps the close-on-exec flags: each simulated descriptor is a real one for `/dev/null`.

use core::ops::RangeInclusive;

use super::pool::{List, Slots};
use super::wait::Blocked;
use super::{CLOEXEC, has_unknown};
use crate::epoll::Items;
use crate::socket::Parcels;
use crate::{Call, DESCRIPTORS, FILES, Kernel, PROCESSES, Program, THREADS, errno, numbers as nr};

/// The descriptors that the simulation itself keeps in every program. They are below the smallest usual limit of 1,024,
/// and away from the numbers that shell scripts choose, such as 200 for `flock`.
pub const RESERVED: RangeInclusive<u64> = 730..=735;

/// Marks an entry that `execve` is about to close.
const CLOSING: u16 = 1 << 15;
const GET_FLAGS: u64 = 1;
/// `CLOSE_RANGE_UNSHARE` and `CLOSE_RANGE_CLOEXEC`.
const UNSHARE: u64 = 2;
const ON_EXEC: u64 = 4;

/// The file behind each descriptor; 0 if it is not simulated.
#[repr(C)]
#[derive(Debug)]
struct Table {
    /// Entries from here on are 0.
    len: usize,
    files: [u16; DESCRIPTORS],
}

/// The state of descriptors and files that is not part of a single file.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Tables {
    pub(super) serial: u32,
    /// For each host, the last ephemeral port, counted from the first one.
    pub ports: [u16; 256],
    pub slots: Slots<FILES>,
    /// The files that are looked up: sockets with an address or a name, FIFOs, signalfds and pidfds.
    pub listed: List<FILES>,
    pub(super) blocked: [Blocked; THREADS],
    pub items: Items,
    pub parcels: Parcels,
    /// Holds data on its way from one file to another.
    pub scratch: [u8; 1 << 16],
    /// The number of the last `sendfile` or `splice` that has told the harness of its write.
    pub announced: u64,
    descriptors: [Table; PROCESSES],
}

impl Tables {
    pub const EMPTY: Tables = Tables {
        serial: 0,
        ports: [0; 256],
        slots: Slots::EMPTY,
        listed: List::EMPTY,
        blocked: [Blocked::NOT; THREADS],
        items: Items::EMPTY,
        parcels: Parcels::EMPTY,
        scratch: [0; 1 << 16],
        announced: 0,
        descriptors: [const { Table { len: 0, files: [0; DESCRIPTORS] } }; PROCESSES],
    };
}

/// Lets Linux make a call, with zeros for the missing arguments.
pub(crate) fn native<P: Program, const N: usize>(program: &mut P, number: u64, args: [u64; N]) -> i64 {
    program.native(&Call { number, args: core::array::from_fn(|at| args.get(at).copied().unwrap_or(0)) })
}

/// `error` if the descriptor is open, else `EBADF`.
pub(crate) fn wrong_kind<P: Program>(descriptor: u64, error: i64, program: &mut P) -> i64 {
    if native(program, nr::FCNTL, [descriptor, GET_FLAGS]) < 0 { errno::EBADF } else { error }
}

impl Kernel {
    /// The file behind a descriptor of the running process; 0 if it is not simulated.
    pub(crate) fn file(&self, descriptor: u64) -> usize {
        self.file_of(self.process(), descriptor as u32 as usize)
    }

    pub(crate) fn file_of(&self, process: usize, descriptor: usize) -> usize {
        self.tables.descriptors[process].files.get(descriptor).map_or(0, |file| usize::from(file & !CLOSING))
    }

    fn assign(&mut self, process: usize, descriptor: usize, file: usize) {
        let table = &mut self.tables.descriptors[process];
        table.files[descriptor] = file as u16;
        table.len = table.len.max(descriptor + 1);
        self.files[file].references += 1;
    }

    /// Lets a real descriptor that was just made, or the error in its place, stand for a file.
    pub(crate) fn install<P: Program>(&mut self, file: usize, made: i64, program: &mut P) -> i64 {
        if file == 0 || made < 0 {
            return made;
        }
        if made as usize >= DESCRIPTORS {
            native(program, nr::CLOSE, [made as u64]);
            return errno::EMFILE;
        }
        self.assign(self.process(), made as usize, file);
        made
    }

    /// Gives a file a descriptor. If that fails, a file without other references is closed.
    pub(crate) fn describe<P: Program>(&mut self, file: usize, flags: u64, program: &mut P) -> i64 {
        let made = program.descriptor(flags & CLOEXEC != 0);
        let made = self.install(file, made, program);
        if self.files[file].references == 0 {
            self.destroy(file);
        }
        made
    }

    /// Gives two new files descriptors, and writes these to `to`.
    pub(crate) fn describe_pair<P: Program>(
        &mut self,
        files: [usize; 2],
        flags: u64,
        to: u64,
        program: &mut P,
    ) -> i64 {
        let made = files.map(|file| self.describe(file, flags, program));
        let error = made[0].min(made[1]);
        if error >= 0 {
            program.put_u32(to, &made.map(|descriptor| descriptor as u32));
            return 0;
        }
        for descriptor in made.into_iter().filter(|descriptor| *descriptor >= 0) {
            self.close(descriptor as u64, program);
        }
        error
    }

    /// Gives a new process a simulated file of its parent. Both arguments are a process and a descriptor.
    pub fn pass(&mut self, [from, descriptor]: [usize; 2], [to, place]: [usize; 2]) {
        let file = self.file_of(from, descriptor);
        if file != 0 {
            self.assign(to, place, file);
        }
    }

    /// Copies the table of `parent` for `fork`.
    pub(crate) fn inherit_descriptors(&mut self, parent: usize, child: usize) {
        for descriptor in 0..self.tables.descriptors[parent].len {
            self.pass([parent, descriptor], [child, descriptor]);
        }
    }

    /// Closes the simulated files of a process that has ended.
    pub(crate) fn close_descriptors(&mut self, process: usize) {
        self.unblock_process(process);
        for descriptor in 0..core::mem::take(&mut self.tables.descriptors[process].len) {
            self.forget(process, descriptor);
        }
    }

    /// Before `execve`: asks Linux which descriptors it will close.
    pub(crate) fn note_close_on_exec<P: Program>(&mut self, program: &mut P) {
        let table = &mut self.tables.descriptors[self.process()];
        for (descriptor, file) in (0..).zip(&mut table.files[..table.len]).filter(|(_, file)| **file != 0) {
            let closes = native(program, nr::FCNTL, [descriptor, GET_FLAGS]) & 1 == 1;
            *file = *file & !CLOSING | if closes { CLOSING } else { 0 };
        }
    }

    /// After a successful `execve`: closes those descriptors.
    pub(crate) fn close_on_exec(&mut self, process: usize) {
        self.unblock_process(process);
        for descriptor in 0..self.tables.descriptors[process].len {
            if self.tables.descriptors[process].files[descriptor] & CLOSING != 0 {
                self.forget(process, descriptor);
            }
        }
    }

    fn forget(&mut self, process: usize, descriptor: usize) {
        let file = self.file_of(process, descriptor);
        if file != 0 {
            self.tables.descriptors[process].files[descriptor] = 0;
            self.release(file);
        }
    }

    pub(crate) fn close<P: Program>(&mut self, descriptor: u64, program: &mut P) -> i64 {
        self.forget(self.process(), descriptor as u32 as usize);
        native(program, nr::CLOSE, [descriptor])
    }

    pub(crate) fn close_range<P: Program>(&mut self, args: [u64; 3], program: &mut P) -> i64 {
        let [first, last, flags] = args.map(|arg| u64::from(arg as u32));
        if first > last || has_unknown(flags, UNSHARE | ON_EXEC) {
            return errno::EINVAL;
        }
        let process = self.process();
        if flags & UNSHARE != 0 && self.processes[process].threads > 1 {
            return self.unsupported(nr::CLOSE_RANGE, "CLOSE_RANGE_UNSHARE with several threads");
        }
        for [from, to] in [[first, last.min(RESERVED.start() - 1)], [first.max(RESERVED.end() + 1), last]] {
            let result =
                if from <= to { native(program, nr::CLOSE_RANGE, [from, to, flags & ON_EXEC]) } else { 0 };
            if result < 0 {
                return result;
            }
        }
        if flags & ON_EXEC == 0 {
            for descriptor in first as usize..self.tables.descriptors[process].len.min(last as usize + 1) {
                self.forget(process, descriptor);
            }
        }
        0
    }

    /// `dup`, `dup2`, `dup3` and `F_DUPFD`.
    pub(crate) fn duplicate<P: Program>(&mut self, call: &Call, program: &mut P) -> i64 {
        let made = program.native(call);
        if made < 0 || made == i64::from(call.args[0] as i32) {
            return made;
        }
        self.forget(self.process(), made as usize);
        self.install(self.file(call.args[0]), made, program)
    }
}
