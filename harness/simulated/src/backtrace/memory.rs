//! Reads the memory of a process that stands still. Any address may be wrong, so every read can fail.

use std::cell::RefCell;
use std::collections::HashMap;
use std::io::IoSliceMut;

use nix::sys::uio::{RemoteIoVec, process_vm_readv};
use nix::unistd::Pid;

/// So many bytes are read at once. No page is smaller.
const BLOCK: u64 = 1024;
const READ_MAX: u64 = 16 << 20;
/// No address of a program is higher, so adding an offset to a pointer cannot overflow.
const ADDRESS_MAX: u64 = 1 << 56;

pub(crate) struct Memory {
    process: Pid,
    blocks: RefCell<HashMap<u64, Option<Vec<u8>>>>,
}

impl Memory {
    pub fn of(process: u32) -> Memory {
        Memory { process: Pid::from_raw(process as i32), blocks: RefCell::default() }
    }

    fn fetch(&self, at: u64, len: u64) -> Option<Vec<u8>> {
        let mut bytes = vec![0; (len <= READ_MAX).then_some(len)? as usize];
        let remote = RemoteIoVec { base: at as usize, len: bytes.len() };
        let read = process_vm_readv(self.process, &mut [IoSliceMut::new(&mut bytes)], &[remote]).ok()?;
        (read == bytes.len()).then_some(bytes)
    }

    pub fn bytes(&self, at: u64, len: u64) -> Option<Vec<u8>> {
        let (within, mut blocks) = (at % BLOCK, self.blocks.borrow_mut());
        if len > BLOCK - within {
            return self.fetch(at, len);
        }
        let block = blocks.entry(at - within).or_insert_with(|| self.fetch(at - within, BLOCK));
        Some(block.as_ref()?[within as usize..][..len as usize].to_vec())
    }

    /// An unsigned number of `len` bytes.
    pub fn number(&self, at: u64, len: u64) -> Option<u64> {
        Some(self.bytes(at, len)?.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
    }

    pub fn word(&self, at: u64) -> Option<u64> {
        self.number(at, 8)
    }

    /// `None` for a null pointer.
    pub fn pointer(&self, at: u64) -> Option<u64> {
        self.word(at).filter(|it| (1..ADDRESS_MAX).contains(it))
    }

    /// The bytes from an address on, as far as they are mapped.
    pub fn stream(&self, at: u64) -> impl Iterator<Item = u8> {
        (at..at.saturating_add(READ_MAX)).map_while(|at| self.number(at, 1).map(|it| it as u8))
    }

    /// A string of C.
    pub fn text(&self, at: u64) -> String {
        let bytes = self.stream(at).take(squall_kernel::PATH_MAX).take_while(|it| *it != 0);
        String::from_utf8_lossy(&Vec::from_iter(bytes)).into_owned()
    }

    /// A string of `count` characters with `width` bytes each.
    pub fn characters(&self, at: u64, count: u64, width: u64) -> Option<Vec<char>> {
        let bytes = self.bytes(at, count.checked_mul(width).filter(|_| (1..=4).contains(&width))?)?;
        let codes = bytes
            .chunks(width as usize)
            .map(|it| it.iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte)));
        Some(codes.map(|it| char::from_u32(it).unwrap_or(char::REPLACEMENT_CHARACTER)).collect())
    }
}
