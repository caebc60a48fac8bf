//! Gives C++'s `std::random_device` numbers from the seed where `cpuid` cannot hide RDRAND and RDSEED. The library's
//! instructions are made to fault when it is mapped.

use squall_kernel::arch::{STAT_WORDS, is_library_draw};
use squall_kernel::{Call, numbers as nr};

use super::context::{FLAGS, GENERAL, RIP};
use crate::linux::syscall;
use crate::turn::Turn;

/// `hlt`, which faults in a program. It replaces the first of an instruction's three bytes.
pub const HALT: u8 = 0xf4;

/// Replaces the instructions if `call` has mapped the code of the C++ library at `address`.
///
/// # Safety
/// `call` must be the running thread's `mmap`, which has just succeeded.
#[inline(never)]
pub unsafe fn replace(turn: &mut Turn, call: &Call, address: u64) {
    const READ_AND_EXECUTE: u64 = 5;
    const SHARED_OR_ANONYMOUS: u64 = 0x21;
    const SIZE: usize = 6;
    let [_, len, protection, flags, descriptor, offset] = call.args;
    let is_private_code = protection == READ_AND_EXECUTE && flags & SHARED_OR_ANONYMOUS == 0;
    if !is_private_code || !turn.with(|k| k.cpuid.exposed) || !is_library(descriptor as u32) {
        return;
    }
    let mut about = [0_u64; STAT_WORDS];
    // SAFETY: `about` has the size of a `struct stat`, and the new mapping only gains a permission.
    unsafe {
        syscall(nr::FSTAT, &[descriptor, about.as_mut_ptr() as u64]);
        if syscall(nr::MPROTECT, &[address, len, 7]) != 0 {
            return;
        }
    }
    // A mapping can be longer than its file, and those pages cannot be read.
    let readable = len.min(about[SIZE].saturating_sub(offset)) as usize;
    // SAFETY: these bytes are mapped and writable, and the program does not know of them yet.
    let code = unsafe { core::slice::from_raw_parts_mut(address as *mut u8, readable) };
    for at in 1..code.len() {
        if code[at] == 0xc7 && is_library_draw(&code[at - 1..]) {
            code[at - 1] = HALT;
        }
    }
    // SAFETY: this restores what the program asked for.
    unsafe { syscall(nr::MPROTECT, &[address, len, protection]) };
}

/// Whether a descriptor is that of the C++ library. Searching all code would slow down the start of each program.
fn is_library(descriptor: u32) -> bool {
    let mut link = *b"/proc/self/fd/\0\0\0\0\0\0\0\0\0\0\0";
    let digits = descriptor.checked_ilog10().unwrap_or(0) + 1;
    for (byte, power) in link[14..].iter_mut().zip((0..digits).rev()) {
        *byte = b'0' + (descriptor / 10_u32.pow(power) % 10) as u8;
    }
    let mut path = [0_u8; 4096];
    // SAFETY: `link` ends with a zero, and `path` has this length.
    let len = unsafe { syscall(nr::READLINK, &[link.as_ptr() as u64, path.as_mut_ptr() as u64, 4096]) };
    let name = path[..len.max(0) as usize].rsplit(|byte| *byte == b'/').next();
    name.is_some_and(|name| name.starts_with(b"libstdc++"))
}

/// Does what a replaced instruction with this last byte would have done: it fills a register, and sets only the carry flag.
pub fn draw(turn: &mut Turn, registers: &mut [u64; 23], operand: u8) {
    const ARITHMETIC_FLAGS: u64 = 0x8d5;
    registers[GENERAL[usize::from(operand & 7)]] = turn.with(|k| k.chance()) >> 32;
    registers[FLAGS] = registers[FLAGS] & !ARITHMETIC_FLAGS | 1;
    registers[RIP] += 3;
}
