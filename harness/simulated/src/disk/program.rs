//! A simulated program as the machine's own kernel knows it.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

/// The program that is about to change a disk.
#[derive(Debug)]
pub(super) struct Caller<'a> {
    /// Its process on the machine.
    pub process: u32,
    /// Its thread in the simulation.
    pub thread: u32,
    /// The paths of its call, on the machine and without links before the last name.
    pub paths: [&'a Path; 2],
    /// All processes of its node on the machine, while crash states are searched.
    pub of_node: Vec<u32>,
}

/// A mapping, from an address in it on.
pub(super) struct Mapping {
    /// The bytes up to its end.
    pub rest: u64,
    /// If a file is mapped shared: its path, its inode, and the offset in it.
    pub shared: Option<(PathBuf, u64, u64)>,
}

impl Caller<'_> {
    /// Where Linux shows the file behind a descriptor.
    pub fn descriptor(&self, descriptor: u64) -> PathBuf {
        format!("/proc/{}/fd/{}", self.process, descriptor as u32).into()
    }

    pub fn mapping(&self, address: u64) -> io::Result<Option<Mapping>> {
        let maps = std::fs::read(format!("/proc/{}/maps", self.process))?;
        // Each line has the range, access, offset, device, inode and path.
        let found = maps.split(|byte| *byte == b'\n').find_map(|line| {
            let mut fields = line.split(|byte| matches!(byte, b' ' | b'-'));
            let number = |field: &[u8]| u64::from_str_radix(std::str::from_utf8(field).ok()?, 16).ok();
            let (from, to) = (number(fields.next()?)?, number(fields.next()?)?);
            if !(from..to).contains(&address) {
                return None;
            }
            let mut fields = line.split(|byte| *byte == b' ').skip(1);
            let (is_shared, offset) = (fields.next()?.ends_with(b"s"), number(fields.next()?)?);
            let inode = std::str::from_utf8(fields.nth(1)?).ok()?.parse().ok()?;
            let path = line.iter().position(|byte| *byte == b'/').filter(|_| is_shared);
            let shared =
                path.map(|at| (OsStr::from_bytes(&line[at..]).into(), inode, offset + address - from));
            Some(Mapping { rest: to - address, shared })
        });
        Ok(found)
    }
}
