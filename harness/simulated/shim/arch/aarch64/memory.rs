//! Copies and fills memory. The compiler would turn loops in Rust into calls of the functions that use these.

use core::arch::asm;

/// # Safety
/// `from` must be readable and `to` writable for `len` bytes. `to` must not start inside `from`.
pub unsafe fn copy_up(to: *mut u8, from: *const u8, len: usize) {
    // SAFETY: both ranges are valid for `len` bytes, and each part is read before it is written.
    unsafe {
        asm!(
            "2: cmp {len}, 32", "b.lo 3f",
            "ldp q0, q1, [{from}], 32", "stp q0, q1, [{to}], 32", "sub {len}, {len}, 32", "b 2b",
            "3: cmp {len}, 8", "b.lo 4f",
            "ldr d0, [{from}], 8", "str d0, [{to}], 8", "sub {len}, {len}, 8", "b 3b",
            "4: cbz {len}, 5f",
            "ldr b0, [{from}], 1", "str b0, [{to}], 1", "sub {len}, {len}, 1", "b 4b",
            "5:",
            to = inout(reg) to => _, from = inout(reg) from => _, len = inout(reg) len => _,
            out("v0") _, out("v1") _, options(nostack),
        );
    }
}

/// # Safety
/// `from` must be readable and `to` writable for `len` bytes. `from` must not start inside `to`.
pub unsafe fn copy_down(to: *mut u8, from: *const u8, len: usize) {
    // SAFETY: both ranges are valid for `len` bytes, and each part is read before it is written.
    unsafe {
        asm!(
            "2: cmp {len}, 16", "b.lo 3f",
            "sub {len}, {len}, 16", "ldr q0, [{from}, {len}]", "str q0, [{to}, {len}]", "b 2b",
            "3: cbz {len}, 4f",
            "sub {len}, {len}, 1", "ldr b0, [{from}, {len}]", "str b0, [{to}, {len}]", "b 3b",
            "4:",
            to = in(reg) to, from = in(reg) from, len = inout(reg) len => _, out("v0") _, options(nostack),
        );
    }
}

/// # Safety
/// `to` must be writable for `len` bytes.
pub unsafe fn fill(to: *mut u8, byte: u8, len: usize) {
    // SAFETY: `to` is writable for `len` bytes.
    unsafe {
        asm!(
            "dup v0.16b, {byte:w}",
            "2: cmp {len}, 32", "b.lo 3f",
            "stp q0, q0, [{to}], 32", "sub {len}, {len}, 32", "b 2b",
            "3: cbz {len}, 4f",
            "str b0, [{to}], 1", "sub {len}, {len}, 1", "b 3b",
            "4:",
            to = inout(reg) to => _, byte = in(reg) u32::from(byte), len = inout(reg) len => _,
            out("v0") _, options(nostack),
        );
    }
}
