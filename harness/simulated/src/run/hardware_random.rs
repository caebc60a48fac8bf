//! Finds programs that can draw numbers with RDRAND or RDSEED. No seed controls these instructions, and only a processor
//! that can make `cpuid` fault lets the simulation hide them.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

/// Libraries that many programs load, and that execute the instructions only on request: the cryptographic ones take
/// their seeds from Linux or are loaded for their digests, and a program's use of the C++ library shows in its symbols.
const ON_REQUEST: [&str; 4] = ["libcrypto", "libgcrypt", "libsodium", "libstdc++"];
/// What follows the instructions in OpenSSL, which programs such as Node.js contain.
const IN_OPENSSL: &[u8] = &[0x72, 0x16, 0x49, 0xff, 0xcb];
/// The start of the symbols of C++'s `std::random_device`, which prefers the instructions.
const RANDOM_DEVICE: &[u8] = b"_ZNSt13random_device";
const ELF_64_LITTLE_ENDIAN: &[u8] = b"\x7fELF\x02\x01";
const PT_LOAD: u64 = 1;
const PF_X: u64 = 1;
/// Of a larger segment, only this much is searched.
const SEGMENT_MAX: u64 = 1 << 28;

/// Whether the file called `path` is a program or library that has one of the instructions, or calls a function for them.
pub(super) fn can_draw(path: &Path, file: &File) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    !ON_REQUEST.iter().any(|library| name.starts_with(library)) && search(file) == Some(true)
}

fn search(file: &File) -> Option<bool> {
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
        let (is_code, offset) = (number(&header[4..8]) & PF_X != 0, number(&header[8..16]));
        // The first segment has the names of imported symbols.
        if number(&header[..4]) == PT_LOAD && (is_code || offset == 0) {
            let segment = bytes(offset, number(&header[32..40]))?;
            let imports = || places(&segment, RANDOM_DEVICE).next().is_some();
            if is_code && has_instruction(&segment) || offset == 0 && imports() {
                return Some(true);
            }
        }
    }
    Some(false)
}

/// Both instructions are `0F C7` and a byte from `F0` on. The code is not decoded, so the bytes around them must rule
/// out what else looks like this.
fn has_instruction(code: &[u8]) -> bool {
    places(code, &[0x0f, 0xc7]).any(|at| {
        match (&code[..at], &code[at + 2..]) {
            (_, [] | [0..=0xef, ..]) => false,
            // RDPID.
            ([.., 0xf3] | [.., 0xf3, 0x40..=0x4f], [0xf8..=0xff, ..]) => false,
            // The first three bytes of a distance, whose last byte is that of a small number.
            (_, [_, 0..=3 | 0xfc..=0xff, ..]) => false,
            // The last three bytes of the distance of a call, a jump or an operand.
            ([.., 0xe8 | 0xe9, _] | [.., 0x0f, 0x80..=0x8f, _], [0xfc..=0xff, ..]) => false,
            ([.., operand, _], [0xfc..=0xff, ..]) if operand & 0xc7 == 5 => false,
            // The end of a constant, and the prefix of a vector instruction.
            (_, [0xf2 | 0xf3, 0x0f, 0x10..=0x2f | 0x50..=0x7f, ..]) => false,
            (_, [_, rest @ ..]) => !rest.starts_with(IN_OPENSSL),
        }
    })
}

/// Where `wanted` occurs. The C library searches megabytes of code faster than a loop does.
fn places(bytes: &[u8], wanted: &[u8]) -> impl Iterator<Item = usize> {
    let after = move |from: usize| {
        let rest = &bytes[from..];
        // SAFETY: both pointers come with the lengths of their slices, and the result is only used as a number.
        let found =
            unsafe { libc::memmem(rest.as_ptr().cast(), rest.len(), wanted.as_ptr().cast(), wanted.len()) };
        (!found.is_null()).then(|| found.addr() - bytes.as_ptr().addr())
    };
    std::iter::successors(after(0), move |at| after(at + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_instructions_are_told_from_bytes_that_look_like_them() {
        let cases: [(&str, &[u8], bool); 9] = [
            ("rdrand rax; jc", &[0x48, 0x0f, 0xc7, 0xf0, 0x72, 0x02], true),
            ("rdseed ecx; ret", &[0x0f, 0xc7, 0xf9, 0xc3], true),
            ("rdpid rax; ret", &[0xf3, 0x0f, 0xc7, 0xf8, 0xc3], false),
            ("call backwards", &[0xe8, 0x0f, 0xc7, 0xf4, 0xff, 0xc3], false),
            ("call far backwards", &[0xe8, 0x8f, 0x0f, 0xc7, 0xff, 0x48], false),
            ("lea rdx, far backwards", &[0x48, 0x8d, 0x15, 0x8c, 0x0f, 0xc7, 0xff, 0x48], false),
            ("rdrand ebx; setc al", &[0x0f, 0xc7, 0xf3, 0x0f, 0x92, 0xc0], true),
            ("cmpxchg16b [rdi]; ret", &[0x48, 0x0f, 0xc7, 0x0f, 0xc3], false),
            ("a segment's first and last bytes", &[0xc7, 0xf0, 0x72, 0x0f, 0xc7], false),
        ];
        for (what, code, wanted) in cases {
            assert_eq!(has_instruction(code), wanted, "{what}");
        }
    }
}
