//! The registers of a process that is held with `ptrace`, and other facts that depend on the processor.
//!
//! This crate is internal. It is not part of the public API.
//!
//! # Rules
//!
//! - What differs between x86-64 and ARM is in `squall-arch` and in the folders `arch` of `local`'s clock, the SDK library,
//!   the simulator, its kernel and its shim. Each has one module for each processor, with the same items.
//! - The simulated kernel and stored runs number system calls as x86-64 does. The shim translates on the way in and out, so
//!   the kernel's own real calls must be ones that ARM has, such as `mkdirat`.
//! - A constant 4096 is a block of a file or the smallest page. Code that needs the real size asks for it.
//! - A program on ARM cannot single-step itself. The shim runs a copy of each instruction before a breakpoint, and computes
//!   branches and exclusive stores (`kernel/src/arch/aarch64/step.rs`).

#[cfg_attr(target_arch = "aarch64", path = "aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "x86_64.rs")]
mod native;

#[cfg(not(any(target_arch = "aarch64", target_arch = "x86_64")))]
compile_error!("squall needs an x86-64 or a 64-bit ARM processor");

use std::io;

use libc::{pid_t, user_regs_struct};
pub use native::{SYSCALL, SYSCALL_ALIGNMENT};

/// The size of this machine's pages.
pub fn page_size() -> u64 {
    // SAFETY: the call takes no pointers.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) as u64 }
}

/// The general registers of a stopped tracee.
#[derive(Clone, Copy, Debug)]
pub struct Registers(user_regs_struct);

impl Registers {
    /// Reads them. The error has the kind [`io::ErrorKind::Unsupported`] for a 32-bit program.
    pub fn of(tracee: pid_t) -> io::Result<Registers> {
        // SAFETY: the structure has only integers.
        let mut registers = Registers(unsafe { std::mem::zeroed() });
        if registers.transfer(libc::PTRACE_GETREGSET, tracee)? != size_of::<user_regs_struct>() {
            return Err(io::Error::new(io::ErrorKind::Unsupported, "it is not a 64-bit program"));
        }
        Ok(registers)
    }

    /// Gives them to a tracee.
    pub fn store(mut self, tracee: pid_t) -> io::Result<()> {
        self.transfer(libc::PTRACE_SETREGSET, tracee).map(drop)
    }

    /// Returns how many bytes of registers the tracee has.
    fn transfer(&mut self, request: libc::c_uint, tracee: pid_t) -> io::Result<usize> {
        let mut part =
            libc::iovec { iov_base: (&raw mut self.0).cast(), iov_len: size_of::<user_regs_struct>() };
        // SAFETY: Linux reads or writes at most the bytes that `part` names, and its length.
        match unsafe { libc::ptrace(request, tracee, libc::NT_PRSTATUS as usize, &raw mut part) } {
            0 => Ok(part.iov_len),
            _ => Err(io::Error::last_os_error()),
        }
    }

    /// What a system call has just returned.
    pub fn result(&self) -> io::Result<u64> {
        match self.returned() as i64 {
            error @ -4095..0 => Err(io::Error::from_raw_os_error(-error as i32)),
            result => Ok(result as u64),
        }
    }
}
