//! Copies and fills memory. The compiler would turn loops in Rust into calls of the functions that use these.

use core::arch::asm;

/// # Safety
/// `from` must be readable and `to` writable for `len` bytes. `to` must not start inside `from`.
pub unsafe fn copy_up(to: *mut u8, from: *const u8, len: usize) {
    // SAFETY: both ranges are valid for `len` bytes, and the ABI keeps the direction flag clear.
    unsafe {
        asm!("rep movsb", inout("rdi") to => _, inout("rsi") from => _, inout("rcx") len => _,
            options(nostack, preserves_flags));
    }
}

/// # Safety
/// `from` must be readable and `to` writable for `len` bytes. `from` must not start inside `to`.
pub unsafe fn copy_down(to: *mut u8, from: *const u8, len: usize) {
    // SAFETY: both ranges are valid for `len` bytes. Copying backwards reads each byte before it is overwritten.
    unsafe {
        asm!("std", "rep movsb", "cld", inout("rdi") to.wrapping_add(len).wrapping_sub(1) => _,
            inout("rsi") from.wrapping_add(len).wrapping_sub(1) => _, inout("rcx") len => _, options(nostack));
    }
}

/// # Safety
/// `to` must be writable for `len` bytes.
pub unsafe fn fill(to: *mut u8, byte: u8, len: usize) {
    // SAFETY: `to` is writable for `len` bytes, and the ABI keeps the direction flag clear.
    unsafe {
        asm!("rep stosb", inout("rdi") to => _, inout("rcx") len => _, in("al") byte,
            options(nostack, preserves_flags));
    }
}
