//! Finds programs with instructions that no seed controls, where the simulation cannot hide or trap them: RDRAND and RDSEED
//! on x86-64, and reads of the time counter on ARM.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use crate::arch::{ON_REQUEST, has_instruction, is_replaced};

const ELF_64_LITTLE_ENDIAN: &[u8] = b"\x7fELF\x02\x01";
const PT_LOAD: u64 = 1;
const PF_X: u64 = 1;
/// Of a larger segment, only this much is searched.
const SEGMENT_MAX: u64 = 1 << 28;

/// Whether the file called `path` is a program or library that has one of the instructions.
pub(super) fn has_any(path: &Path, file: &File) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    !ON_REQUEST.iter().any(|library| name.starts_with(library)) && search(&name, file) == Some(true)
}

fn search(name: &str, file: &File) -> Option<bool> {
    let bytes = |at: u64, length: u64| {
        let mut bytes = vec![0; length.min(SEGMENT_MAX) as usize];
        file.read_exact_at(&mut bytes, at).ok().map(|()| bytes)
    };
    let number =
        |bytes: &[u8]| bytes.iter().rev().fold(0, |number: u64, byte| number << 8 | u64::from(*byte));
    let start = bytes(0, 64).filter(|start| start.starts_with(ELF_64_LITTLE_ENDIAN))?;
    let (table, size, count) = (number(&start[32..40]), number(&start[54..56]), number(&start[56..58]));
    for n in 0..count {
        let header = bytes(table.checked_add(n * size)?, 40)?;
        if number(&header[..4]) == PT_LOAD && number(&header[4..8]) & PF_X != 0 {
            let code = bytes(number(&header[8..16]), number(&header[32..40]))?;
            if has_instruction(&code) && !is_replaced(name, &code) {
                return Some(true);
            }
        }
    }
    Some(false)
}
