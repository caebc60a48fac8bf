//! The names of the files that nodes have open, by descriptor.

use super::operation::Name;
use super::sites::digest;
use crate::{Call, Kernel, PATH_MAX, PROCESSES, Program, numbers as nr};

/// Descriptors of a process whose names are kept. Files with higher ones have no sites.
const KEPT: usize = if cfg!(test) { 16 } else { 2048 };
/// The size of the hash set of written names. A collision only gives one more file sites.
const WRITTEN: usize = 1 << 16;
/// Commands of `fcntl` that duplicate a descriptor.
const DUPLICATE: [u64; 2] = [0, 1030];

#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub name: Name,
    /// A digest of the name before it was masked, so that a rename changes only its own file's entries.
    exact: u16,
}

impl Entry {
    const NONE: Entry = Entry { name: Name::NONE, exact: 0 };
}

#[repr(C)]
#[derive(Debug)]
pub(super) struct Names {
    /// The id of the process that each row belongs to, because places of processes are reused.
    owners: [u32; PROCESSES],
    /// How many entries of each row were ever set.
    used: [usize; PROCESSES],
    rows: [[Entry; KEPT]; PROCESSES],
    written: [bool; WRITTEN],
}

impl Names {
    pub const ZERO: Names = Names {
        owners: [0; PROCESSES],
        used: [0; PROCESSES],
        rows: [[Entry::NONE; KEPT]; PROCESSES],
        written: [false; WRITTEN],
    };

    pub fn mark_written(&mut self, name: Name) {
        self.written[slot(name)] = true;
    }

    /// Whether any node has written a file of this name.
    pub fn is_written(&self, name: Name) -> bool {
        self.written[slot(name)]
    }

    fn get(&self, process: usize, descriptor: u64) -> Entry {
        self.rows[process].get(descriptor as u32 as usize).copied().unwrap_or(Entry::NONE)
    }

    fn set(&mut self, process: usize, descriptor: u64, entry: Entry) {
        let descriptor = descriptor as u32 as usize;
        if let Some(place) = self.rows[process].get_mut(descriptor) {
            *place = entry;
            self.used[process] = self.used[process].max(descriptor + 1);
        }
    }
}

fn slot(name: Name) -> usize {
    (digest(0, name.text().as_bytes()) >> 32) as usize % WRITTEN
}

/// The last part of a path. Devices and the files of `/proc` and `/sys` have no name. Nor has the output of the
/// Antithesis SDKs, because a failpoint there would lose an assertion.
pub(super) fn of_path<P: Program>(path: u64, program: &mut P) -> Entry {
    if path == 0 {
        return Entry::NONE;
    }
    let mut start = [0; 16];
    let (mut last, mut len, mut complete) = ([0; 256], 0, false);
    for (offset, at) in (path..).take(PATH_MAX).enumerate() {
        // Byte by byte, because the memory after the terminating zero may not be mapped.
        let mut byte = [0];
        program.read(at, &mut byte);
        if let Some(place) = start.get_mut(offset) {
            *place = byte[0];
        }
        match byte[0] {
            0 => break,
            b'/' => complete = true,
            byte => {
                if core::mem::take(&mut complete) {
                    len = 0;
                }
                if let Some(place) = last.get_mut(len) {
                    *place = byte;
                    len += 1;
                }
            }
        }
    }
    let special: [&[u8]; 4] = [b"/dev/", b"/proc/", b"/sys/", b"/run/antithesis/"];
    if special.iter().any(|folder| start.starts_with(folder)) {
        return Entry::NONE;
    }
    Entry { name: Name::masked(&last[..len]), exact: digest(0, &last[..len]) as u16 }
}

impl Kernel {
    pub(super) fn descriptor_name(&self, descriptor: u64) -> Name {
        self.points.names.get(self.process(), descriptor).name
    }

    /// Gives a process, at its first call, the names of its parent's files.
    pub(super) fn inherit_names(&mut self) {
        let process = self.process();
        let (id, parent) = (self.processes[process].id, usize::from(self.processes[process].parent));
        let names = &mut self.points.names;
        if names.owners[process] == id {
            return;
        }
        names.owners[process] = id;
        let forked = parent != 0 && names.owners[parent] == self.processes[parent].id;
        let inherited = if forked { names.used[parent] } else { 0 };
        for descriptor in 0..names.used[process].max(inherited) {
            names.rows[process][descriptor] =
                if forked { names.rows[parent][descriptor] } else { Entry::NONE };
        }
        names.used[process] = inherited;
    }

    /// Follows a successful call that opens, duplicates, closes or renames a file.
    pub(super) fn update_names<P: Program>(&mut self, call: &Call, result: u64, program: &mut P) {
        let [a, b, _, d, ..] = call.args;
        let process = self.process();
        let names = &mut self.points.names;
        let mut rename = |from: u64, to: u64| {
            let (from, to) = (of_path(from, program), of_path(to, program));
            names.mark_written(to.name);
            let open = names.rows[process][..names.used[process]].iter_mut();
            open.filter(|entry| **entry == from && !from.name.is_none()).for_each(|entry| *entry = to);
        };
        match call.number {
            nr::RENAME => rename(a, b),
            nr::RENAMEAT | nr::RENAMEAT2 => rename(b, d),
            nr::OPEN | nr::CREAT => names.set(process, result, of_path(a, program)),
            nr::OPENAT => names.set(process, result, of_path(b, program)),
            nr::DUP | nr::DUP2 | nr::DUP3 => names.set(process, result, names.get(process, a)),
            nr::FCNTL if DUPLICATE.contains(&b) => names.set(process, result, names.get(process, a)),
            nr::CLOSE => names.set(process, a, Entry::NONE),
            _ => {}
        }
    }
}
