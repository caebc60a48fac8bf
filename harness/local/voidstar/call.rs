//! System calls without a C library.

#[cfg_attr(target_arch = "aarch64", path = "arch/aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "arch/x86_64.rs")]
#[allow(dead_code, reason = "the library and the program each use a part")]
pub mod arch;

const EINTR: isize = -4;

/// # Safety
/// The arguments must be valid for the system call.
pub unsafe fn call(number: usize, arguments: [usize; 5]) -> isize {
    loop {
        // SAFETY: the caller vouches for the arguments.
        let result = unsafe { arch::call(number, arguments) };
        if result != EINTR {
            return result;
        }
    }
}
