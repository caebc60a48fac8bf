//! The program in `ANTITHESIS_STOP_FAULTS`: `stop-faults SECONDS` asks for a time without faults, and ends when that has
//! begun. It is static and needs no shell, so it runs in every image. `squall_cluster::sdk` has the other end.

#![cfg_attr(freestanding, no_std, no_main, no_builtins)]
#![cfg_attr(not(freestanding), allow(dead_code, reason = "only the program itself has an entry point"))]

#[path = "call.rs"]
#[cfg_attr(
    not(freestanding),
    allow(clippy::duplicate_mod, reason = "the library and the program are built apart")
)]
mod call;

use core::ffi::CStr;

use call::arch::{EXIT_GROUP, LSEEK, NANOSLEEP, OPENAT, WRITE, WRITEV};
use call::call;

/// Each request is a line of this file. The other file is as long as the requests that were granted.
const ASKED: &CStr = c"/run/antithesis/quiet";
const GRANTED: &CStr = c"/run/antithesis/quiet.granted";
const USAGE: &str = "usage: $ANTITHESIS_STOP_FAULTS SECONDS\n";
const UNANSWERED: &str = "squall has not stopped the faults\n";
const DIGITS_MAX: usize = 20;
/// The pause between two looks for the answer, in nanoseconds, and how often it looks.
const PAUSE: u64 = 20_000_000;
const LOOKS: u32 = 6000;

const AT_FDCWD: usize = -100_isize as usize;
/// `O_WRONLY | O_APPEND`.
const APPEND: usize = 0o2001;
const SEEK_CUR: usize = 1;
const SEEK_END: usize = 2;

fn exit(code: usize, complaint: &str) -> ! {
    loop {
        // SAFETY: the kernel only reads the text.
        unsafe {
            call(WRITE, [2, complaint.as_ptr() as usize, complaint.len(), 0, 0]);
            call(EXIT_GROUP, [code, 0, 0, 0, 0]);
        }
    }
}

/// # Safety
/// `stack` must be the stack of a new program: the number of its arguments, followed by them.
unsafe extern "C" fn begin(stack: *const usize) -> ! {
    // SAFETY: the second argument exists if there are two.
    let seconds = unsafe { if *stack == 2 { *stack.add(2) as *const u8 } else { exit(2, USAGE) } };
    // SAFETY: the search stops at the argument's final zero at the latest.
    let byte = |at: usize| unsafe { *seconds.add(at) };
    let length = (0..DIGITS_MAX).take_while(|at| byte(*at).is_ascii_digit() || byte(*at) == b'.').count();
    if byte(length) != 0
        || !byte(0).is_ascii_digit()
        || (0..length).filter(|at| byte(*at) == b'.').count() > 1
    {
        exit(2, USAGE);
    }
    let (line, pause) = ([seconds as usize, length, c"\n".as_ptr() as usize, 1], [0, PAUSE]);
    // SAFETY: the kernel only reads these paths and arrays, and checks the descriptors.
    unsafe {
        let asked = call(OPENAT, [AT_FDCWD, ASKED.as_ptr() as usize, APPEND, 0, 0]) as usize;
        let granted = call(OPENAT, [AT_FDCWD, GRANTED.as_ptr() as usize, 0, 0, 0]) as usize;
        if call(WRITEV, [asked, line.as_ptr() as usize, 2, 0, 0]) > 0 {
            let end = call(LSEEK, [asked, 0, SEEK_CUR, 0, 0]);
            for _ in 0..LOOKS {
                if call(LSEEK, [granted, 0, SEEK_END, 0, 0]) >= end {
                    exit(0, "");
                }
                call(NANOSLEEP, [pause.as_ptr() as usize, 0, 0, 0, 0]);
            }
        }
    }
    exit(1, UNANSWERED)
}

#[cfg(freestanding)]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    exit(1, UNANSWERED)
}
