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
}

impl Caller<'_> {
    /// Where Linux shows the file behind a descriptor.
    pub fn descriptor(&self, descriptor: u64) -> PathBuf {
        format!("/proc/{}/fd/{}", self.process, descriptor as u32).into()
    }

    /// The path and the inode of the file that is mapped shared at an address, and the address's offset in it.
    pub fn mapped(&self, address: u64) -> io::Result<Option<(PathBuf, u64, u64)>> {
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
            let path = &line[line.iter().position(|byte| *byte == b'/')?..];
            is_shared.then(|| (OsStr::from_bytes(path).into(), inode, offset + address - from))
        });
        Ok(found)
    }
}
