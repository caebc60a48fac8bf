//! Shared mappings of files. Stores to them make no system call, so a disk that can lose power has to know which files
//! can be written that way.

use super::{Answer, Op, linux};
use crate::{Call, Kernel, Program, errno};

/// `PROT_WRITE`, `MAP_SHARED` and `MAP_ANONYMOUS`.
const WRITABLE: u64 = 2;
const SHARED: u64 = 1;
const ANONYMOUS: u64 = 0x20;
const RANGES: usize = 256;

/// The latest address ranges, of any process, at which a file was mapped shared but read-only. They spare the harness
/// the many calls of `mprotect` that concern no file.
#[repr(C)]
#[derive(Debug)]
pub(super) struct ReadOnly {
    count: usize,
    ranges: [[u64; 2]; RANGES],
}

impl ReadOnly {
    pub const NONE: ReadOnly = ReadOnly { count: 0, ranges: [[0; 2]; RANGES] };

    fn contains(&self, address: u64) -> bool {
        self.ranges[..self.count.min(RANGES)].iter().any(|[from, to]| (*from..*to).contains(&address))
    }
}

impl Kernel {
    pub(super) fn mmap<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let [_, len, protection, flags, descriptor, _] = call.args;
        if flags & ANONYMOUS == 0 && self.file(descriptor) != 0 {
            return Err(errno::ENODEV);
        }
        let address = linux(program, call.number, call.args)? as u64;
        if flags & ANONYMOUS != 0 && protection & WRITABLE != 0 {
            self.allocate(len);
        }
        if flags & (SHARED | ANONYMOUS) == SHARED && self.is_watched() {
            if protection & WRITABLE != 0 {
                self.fs.request.at[0] = descriptor as i32;
                self.consult(Op::Map, [0, address], program)?;
            } else {
                let known = &mut self.fs.read_only;
                known.ranges[known.count % RANGES] = [address, address + len];
                known.count += 1;
            }
        }
        Ok(address as i64)
    }

    pub(super) fn mprotect<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let [address, _, protection, ..] = call.args;
        linux(program, call.number, call.args)?;
        if protection & WRITABLE != 0 && self.fs.read_only.contains(address) && self.is_watched() {
            self.fs.request.at[0] = -1;
            self.consult(Op::Map, [0, address], program)?;
        }
        Ok(0)
    }
}
