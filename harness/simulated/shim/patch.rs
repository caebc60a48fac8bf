//! Call sites are patched when they are first met, so that each traps only once.
//!
//! A `syscall` has two bytes, a jump five. Either the instruction before it loads the call's number: then the jump takes that
//! one's place, and whoever jumps to the `syscall` itself still finds it. Or what follows is one of a few known instructions
//! that can be moved. Sites of neither kind keep trapping.

use squall_simulated_kernel::{Island, numbers as nr};

use crate::entry::shim_entry;
use crate::linux::syscall;
use crate::turn::Turn;

/// Code space for one site, and for how many there is room on an island.
const PLACE: u64 = 64;
const ISLAND: u64 = 65536;
/// How far a jump reaches, with something to spare.
const REACH: u64 = 0x7ff0_0000;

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

/// Code space within reach of a site.
fn place(turn: &mut Turn, site: u64) -> Option<u64> {
    for n in 0..8 {
        let mut island = turn.with(|k| {
            let process = k.process();
            k.processes[process].islands[n]
        });
        if island.at == 0 {
            island = Island { at: map_island(site)?, used: 0 };
        }
        if island.at.abs_diff(site) < REACH && (island.used + 1) * PLACE <= ISLAND {
            let at = island.at + island.used * PLACE;
            island.used += 1;
            turn.with(|k| {
                let process = k.process();
                k.processes[process].islands[n] = island;
            });
            return Some(at);
        }
    }
    None
}

/// Maps an island: below the code, or above it where there is no room below.
fn map_island(site: u64) -> Option<u64> {
    const READ_WRITE_EXECUTE: u64 = 7;
    // MAP_PRIVATE, MAP_ANONYMOUS, MAP_FIXED_NOREPLACE.
    const EXACTLY: u64 = 0x10_0022;
    let base = site & !0xf_ffff;
    let from = if site < 0x100_0000 { 0x2_0000 } else { base.saturating_sub(0x2000_0000).max(0x2_0000) };
    (from..).step_by(ISLAND as usize).take(2000).find(|at| {
        // SAFETY: MAP_FIXED_NOREPLACE never replaces an existing mapping.
        unsafe { syscall(nr::MMAP, &[*at, ISLAND, READ_WRITE_EXECUTE, EXACTLY, u64::MAX, 0]) == *at as i64 }
    })
}

/// Patches the site of a `syscall`. Returns where the call that was just made goes on.
///
/// # Safety
/// `site` must be a `syscall` instruction of the program, with 7 readable bytes before it and 6 after it.
pub unsafe fn patch(turn: &mut Turn, site: u64, number: u64) -> Option<u64> {
    const LOAD: usize = 5;
    // Not in memory that is another process's.
    if turn.with(|k| {
        let process = k.process();
        k.processes[process].borrows
    }) {
        return None;
    }
    // SAFETY: the caller guarantees that the bytes around `site` are readable.
    let (at, moved) = unsafe { plan(site, number) }?;
    let stub = place(turn, site)?;
    let page = at & !4095;
    let len = ((at + 4) & !4095) - page + 4096;
    // SAFETY: this only adds permissions to the program's code.
    if unsafe { syscall(nr::MPROTECT, &[page, len, 7]) } != 0 {
        return None;
    }
    let mut code = Writer(stub);
    // SAFETY: the stub is new, and the site's page was made writable; no other thread of the process runs.
    unsafe {
        let load = if at == site { 0 } else { LOAD };
        if load > 0 {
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
    }
    // SAFETY: the pages hold the program's code, and the shim has finished writing to them.
    unsafe { syscall(nr::MPROTECT, &[page, len, 5]) };
    Some(stub)
}
