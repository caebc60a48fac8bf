//! Properties of files and file systems, without what differs from run to run.

use crate::{Call, EPOCH, Kernel, Program, numbers as nr};

/// Where a property is in a structure that tells of a file.
struct Places {
    number: u64,
    mode: u64,
    size: u64,
    /// How many blocks it takes on disk.
    blocks: u64,
    /// When its contents changed.
    changed: u64,
    /// Other times.
    times: [u64; 3],
}

/// In `struct stat`, which has no time of birth.
const STAT: Places = Places { number: 8, mode: 24, size: 48, blocks: 64, changed: 88, times: [72, 72, 104] };
/// In `struct statx`.
const STATX: Places =
    Places { number: 32, mode: 28, size: 40, blocks: 48, changed: 112, times: [64, 80, 96] };

/// What the kind of a file is told by.
const KINDS: u16 = 0o170_000;
const REGULAR: u16 = 0o100_000;
const DIRECTORY: u16 = 0o040_000;

/// `AT_SYMLINK_NOFOLLOW`.
pub(crate) const NO_FOLLOW: u64 = 0x100;

impl Kernel {
    /// `stat` and its kin. All times are the beginning's, whenever the run really was. Only when the machine's own files
    /// changed is told: by that, interpreters know whether what they have compiled still holds.
    pub(crate) fn stat<P: Program>(&mut self, call: &Call, program: &mut P) -> i64 {
        let [a, b, c, _, e, _] = call.args;
        let (to, path) = match call.number {
            nr::NEWFSTATAT => (c, Some(b)),
            nr::STATX => (e, Some(b)),
            nr::FSTAT => (b, None),
            _ => (b, Some(a)),
        };
        let mut call = *call;
        if path.is_some_and(|path| Kernel::leads_to_run(path, program)) {
            // What seems to be a folder is no link either.
            match call.number {
                nr::LSTAT => call.number = nr::STAT,
                nr::NEWFSTATAT => call.args[3] &= !NO_FOLLOW,
                nr::STATX => call.args[2] &= !NO_FOLLOW,
                _ => {}
            }
        }
        let result = program.native(&call);
        if result != 0 {
            return result;
        }
        let at = if call.number == nr::STATX { STATX } else { STAT };
        let mut mode = [0; 2];
        program.read(to + at.mode, &mut mode);
        let kind = u16::from_le_bytes(mode) & KINDS;
        let told = kind == REGULAR && path.is_some_and(|path| self.is_machines(path, program));
        for at in at.times.iter().chain((!told).then_some(&at.changed)) {
            program.put_u64(to + at, &[EPOCH / 1_000_000_000, 0]);
        }
        // File systems differ in this, and many decide it only when they write a file to disk.
        if kind == DIRECTORY {
            program.put_u64(to + at.size, &[4096]);
        }
        let size = program.u64(to + at.size);
        program.put_u64(to + at.blocks, &[size.div_ceil(512)]);
        // A path may be empty: then it is the descriptor's file.
        let described = path.is_none_or(|path| empty(path, program));
        let file = if described { self.file(a) } else { 0 };
        if file != 0 {
            program.put_u64(to + at.number, &[self.file_number(file)]);
            program.write(to + at.mode, &self.file_mode(file).to_le_bytes());
        } else if let Ok(number) = self.number(&call, program) {
            program.put_u64(to + at.number, &[number]);
        }
        result
    }
}

fn empty<P: Program>(path: u64, program: &mut P) -> bool {
    let mut first = [1];
    if path != 0 {
        program.read(path, &mut first);
    }
    path == 0 || first == [0]
}

/// A file system's properties. How much room is left differs from moment to moment, and is told only where it is little.
pub(crate) fn room<P: Program>(call: &Call, program: &mut P) -> i64 {
    const ENOUGH: u64 = 1 << 30;
    let (result, at) = (program.native(call), call.args[1]);
    if result == 0 && program.u64(at + 32).saturating_mul(program.u64(at + 72)) >= ENOUGH {
        // Size of blocks; blocks in all, free, and free for users; files in all, and free.
        let [size, blocks, files] = [4096, ENOUGH / 4096, 1 << 20];
        program.put_u64(at + 8, &[size, blocks, blocks, blocks, files, files]);
        program.put_u64(at + 72, &[size]);
    }
    result
}
