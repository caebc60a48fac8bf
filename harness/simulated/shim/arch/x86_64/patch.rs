//! A `syscall` has two bytes, a jump five. Either the instruction before it loads the call's number: then the jump takes that
//! one's place, and whoever jumps to the `syscall` itself still finds it. Or what follows is one of a few known instructions
//! that can be moved. Sites of neither kind keep trapping.

use super::Context;
use super::context::{RAX, RCX, RIP};
use crate::arch::shim_entry;
use crate::patch::{ISLAND, rewrite};
use crate::turn::Turn;

/// How far a jump reaches, with something to spare.
pub const REACH: u64 = 0x7ff0_0000;

/// Writes code byte by byte.
struct Writer(u64);

impl Writer {
    /// # Safety
    /// The memory must be writable, and executed by nobody now.
    unsafe fn put(&mut self, bytes: &[u8]) {
        for byte in bytes {
            // SAFETY: the caller guarantees that this byte is writable and not being executed.
            unsafe { (self.0 as *mut u8).write_volatile(*byte) };
            self.0 += 1;
        }
    }

    /// A jump to an address within reach.
    ///
    /// # Safety
    /// The next five bytes must be writable and not being executed.
    unsafe fn jump(&mut self, to: u64) {
        let distance = to.wrapping_sub(self.0 + 5) as i32;
        // SAFETY: the caller guarantees that these five bytes are writable and not being executed.
        unsafe {
            self.put(&[0xe9]);
            self.put(&distance.to_le_bytes());
        }
    }
}

/// How a site can be patched: where the jump goes, and how many bytes after the `syscall` have to move.
///
/// # Safety
/// The bytes from `site - 7` to `site + 5` must be readable.
unsafe fn plan(site: u64, number: u64) -> Option<(u64, u64)> {
    // SAFETY: all offsets are from -7 to 5, which the caller guarantees to be readable.
    let byte = |offset: i64| unsafe { (site.wrapping_add_signed(offset) as *const u8).read_volatile() };
    let before = u32::from_le_bytes([byte(-4), byte(-3), byte(-2), byte(-1)]);
    let loads = u64::from(before) == number;
    // mov eax, number; but not mov r8d, number.
    if loads && byte(-5) == 0xb8 && byte(-6) != 0x41 {
        return Some((site - 5, 0));
    }
    // mov rax, number.
    if loads && [byte(-7), byte(-6), byte(-5)] == [0x48, 0xc7, 0xc0] {
        return Some((site - 7, 0));
    }
    let moved = match [byte(2), byte(3), byte(4), byte(5)] {
        // cmp rax, ...; cmp eax, ...
        [0x48, 0x3d, ..] => 6,
        [0x3d, ..] => 5,
        // mov [rsp + ...], eax or rax.
        [0x89, 0x44, 0x24, _] => 4,
        [0x48, 0x89, 0x44, 0x24] => 5,
        // ret, with padding after it.
        [0xc3, 0xcc | 0x0f | 0x66 | 0x90, ..] => 1,
        _ => return None,
    };
    Some((site, moved))
}

/// Where an island for a site is tried: below the code, or at the lowest addresses where there is no room below.
pub fn island_addresses(site: u64) -> impl Iterator<Item = u64> {
    let base = site & !0xf_ffff;
    let from = if site < 0x100_0000 { 0x2_0000 } else { base.saturating_sub(0x2000_0000).max(0x2_0000) };
    (from..).step_by(ISLAND as usize).take(2000)
}

/// Lets the call that has trapped continue in the shim, and patches its site if that is possible.
///
/// # Safety
/// `context` must be that of the running thread's trapped `syscall`, which must be surrounded by mapped code.
pub unsafe fn redirect(turn: &mut Turn, context: &mut Context) {
    let registers = context.registers();
    // SAFETY: the two bytes before the instruction pointer are the `syscall`.
    match unsafe { patch(turn, registers[RIP] - 2, registers[RAX]) } {
        Some(stub) => registers[RIP] = stub,
        None => (registers[RCX], registers[RIP]) = (registers[RIP], shim_entry as *const () as u64),
    }
}

/// Returns where the call that was just made goes on.
///
/// # Safety
/// `site` must be a `syscall` instruction of the program, with 7 readable bytes before it and 6 after it.
unsafe fn patch(turn: &mut Turn, site: u64, number: u64) -> Option<u64> {
    // SAFETY: the caller guarantees that the bytes around `site` are readable.
    let (at, moved) = unsafe { plan(site, number) }?;
    // SAFETY: the stub is new, and the site is writable meanwhile; no other thread of the process runs.
    rewrite(turn, at..at + 5, |stub| unsafe {
        let mut code = Writer(stub);
        if at != site {
            code.put(&[0xb8]);
            code.put(&(number as u32).to_le_bytes());
        }
        // Three instructions of 10, 10 and 3 bytes.
        let back = if moved > 0 { code.0 + 23 } else { site + 2 };
        code.put(&[0x48, 0xb9]);
        code.put(&back.to_le_bytes());
        code.put(&[0x49, 0xbb]);
        code.put(&(shim_entry as *const () as u64).to_le_bytes());
        code.put(&[0x41, 0xff, 0xe3]);
        if moved > 0 {
            for offset in 0..moved {
                code.put(&[((site + 2 + offset) as *const u8).read_volatile()]);
            }
            code.jump(site + 2 + moved);
        }
        Writer(at).jump(stub);
    })
}
