//! The way into a simulation.

use std::ffi::c_void;
use std::io;
use std::mem::offset_of;

use nix::sys::ptrace;
use nix::sys::signal::Signal;
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;
use squall_arch::{Registers, SYSCALL};
use squall_kernel::arch::{self, Frame};
use squall_kernel::{CODE, RESERVED, Shared, Stack};

use super::addresses::{self, Placement};
use super::wait;
use crate::memory::{SHIM, STATE, State};

fn peek(child: Pid, at: u64) -> io::Result<u64> {
    Ok(ptrace::read(child, at as *mut c_void)? as u64)
}

fn poke(child: Pid, at: u64, value: u64) -> io::Result<()> {
    Ok(ptrace::write(child, at as *mut c_void, value as i64)?)
}

/// Maps shim and shared memory into a program that is held before its first instruction, and lets it begin in the shim.
pub(super) fn enter(
    child: Pid,
    thread: usize,
    state: &mut State,
    random: [u64; 2],
    placement: Placement,
) -> io::Result<()> {
    ptrace::setoptions(child, ptrace::Options::PTRACE_O_EXITKILL)?;
    let begin = Registers::of(child.as_raw())?;
    let code = peek(child, begin.pc())?;
    let mut call = code.to_le_bytes();
    call[..SYSCALL.len()].copy_from_slice(SYSCALL);
    poke(child, begin.pc(), u64::from_le_bytes(call))?;
    let (shim, shared) = (SHIM.len(), State::len());
    map(
        child,
        &begin,
        [CODE, shim as u64, (libc::PROT_READ | libc::PROT_EXEC) as u64],
        libc::MAP_PRIVATE,
        *RESERVED.start(),
    )?;
    map(
        child,
        &begin,
        [STATE, shared as u64, (libc::PROT_READ | libc::PROT_WRITE) as u64],
        libc::MAP_SHARED,
        *RESERVED.start() + 1,
    )?;
    poke(child, begin.pc(), code)?;
    let begin = match placement {
        Placement::ByLinux => begin,
        Placement::BySquall => addresses::fix(child, begin)?,
    };
    let ids = state.kernel.ids(state.kernel.threads[thread].process.into());
    set_auxiliary(child, begin.sp(), random, ids)?;

    crate::stall::set_frame(&mut state.stacks[thread], Frame::first(thread, begin.pc(), begin.sp()));
    let top = STATE + (offset_of!(Shared, stacks) + (thread + 1) * size_of::<Stack>()) as u64;
    state.kernel.threads[thread].stack = top;
    begin.at(CODE, top - size_of::<Frame>() as u64).store(child.as_raw())?;
    ptrace::detach(child, None)?;
    Ok(())
}

/// Waits until a program is held before its first instruction, or after its next one.
pub(super) fn stopped(child: Pid) -> io::Result<()> {
    match wait(child)? {
        WaitStatus::Stopped(_, Signal::SIGTRAP) => Ok(()),
        other => Err(io::Error::other(format!("the program did not start: {other:?}"))),
    }
}

/// Lets the program map a file: address, length, protection.
fn map(child: Pid, begin: &Registers, what: [u64; 3], flags: i32, file: u64) -> io::Result<()> {
    let ([address, len, protection], flags) = (what, (flags | libc::MAP_FIXED_NOREPLACE) as u64);
    call(child, begin, libc::SYS_mmap, [address, len, protection, flags, file, 0])
}

/// Lets the program make a system call. `at` points to the instruction for one.
pub(super) fn call(child: Pid, at: &Registers, number: i64, arguments: [u64; 6]) -> io::Result<()> {
    at.calling(number, arguments).store(child.as_raw())?;
    ptrace::step(child, None)?;
    stopped(child)?;
    Registers::of(child.as_raw())?.result().map(drop)
}

/// Changes what Linux tells a program at its start: no vDSO, which would read the real clock, known random bytes, the
/// simulated user and group, and only those features of the processor that a seed controls.
fn set_auxiliary(child: Pid, stack: u64, random: [u64; 2], ids: [u32; 4]) -> io::Result<()> {
    const IGNORE: u64 = 1;
    const USER: u64 = 11;
    const EFFECTIVE_GROUP: u64 = 14;
    const RANDOM: u64 = 25;
    const VDSO: u64 = 33;
    // Arguments and environment come first, each ended by a zero.
    let mut at = stack + 8 * (peek(child, stack)? + 2);
    while peek(child, at)? != 0 {
        at += 8;
    }
    at += 8;
    loop {
        match peek(child, at)? {
            0 => return Ok(()),
            VDSO => poke(child, at, IGNORE)?,
            key @ USER..=EFFECTIVE_GROUP => poke(child, at + 8, ids[(key - USER) as usize].into())?,
            RANDOM => {
                let bytes = peek(child, at + 8)?;
                poke(child, bytes, random[0])?;
                poke(child, bytes + 8, random[1])?;
            }
            key if arch::auxiliary(key, u64::MAX) != u64::MAX => {
                poke(child, at + 8, arch::auxiliary(key, peek(child, at + 8)?))?;
            }
            _ => {}
        }
        at += 16;
    }
}
