//! The way into a simulation, by the registers of x86-64.

use std::ffi::c_void;
use std::io;
use std::mem::offset_of;

use nix::sys::ptrace;
use nix::sys::signal::Signal;
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;
use squall_simulated_kernel::{CODE, RESERVED, Shared, Stack};

use super::wait;
use crate::memory::{SHIM, STATE, State};

/// What the shim finds on a new thread's stack: 16 vector registers and 16 others.
const FRAME: u64 = 16 * 16 + 16 * 8;
const PAGE: u64 = 4096;

fn peek(child: Pid, at: u64) -> io::Result<u64> {
    Ok(ptrace::read(child, at as *mut c_void)? as u64)
}

fn poke(child: Pid, at: u64, value: u64) -> io::Result<()> {
    Ok(ptrace::write(child, at as *mut c_void, value as i64)?)
}

/// Maps shim and shared memory into a program that is held before its first instruction, and lets it begin in the shim.
pub(super) fn enter(child: Pid, thread: usize, state: &mut State, random: [u64; 2]) -> io::Result<()> {
    const SYSCALL: u64 = 0x050f;
    ptrace::setoptions(child, ptrace::Options::PTRACE_O_EXITKILL)?;
    let begin = ptrace::getregs(child)?;
    let ids = state.kernel.ids(state.kernel.threads[thread].process.into());
    set_auxiliary(child, begin.rsp, random, ids)?;
    let code = peek(child, begin.rip)?;
    poke(child, begin.rip, code & !0xffff | SYSCALL)?;
    let (shim, shared) = (SHIM.len().next_multiple_of(PAGE as usize), State::len());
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
    poke(child, begin.rip, code)?;

    let top = size_of::<Stack>();
    let stack = &mut state.stacks[thread].0;
    stack[top - FRAME as usize..].fill(0);
    for (from_top, value) in [(24, thread as u64), (16, begin.rsp), (8, begin.rip)] {
        stack[top - from_top..top - from_top + 8].copy_from_slice(&value.to_le_bytes());
    }
    let top = STATE + (offset_of!(Shared, stacks) + (thread + 1) * size_of::<Stack>()) as u64;
    state.kernel.threads[thread].stack = top;
    let mut registers = begin;
    (registers.rip, registers.rsp, registers.orig_rax) = (CODE, top - FRAME, u64::MAX);
    ptrace::setregs(child, registers)?;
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
fn map(child: Pid, begin: &libc::user_regs_struct, what: [u64; 3], flags: i32, file: u64) -> io::Result<()> {
    let mut call = *begin;
    (call.rax, call.orig_rax) = (libc::SYS_mmap as u64, u64::MAX);
    (call.rdi, call.rsi, call.rdx) = (what[0], what[1], what[2]);
    (call.r10, call.r8, call.r9) = ((flags | libc::MAP_FIXED_NOREPLACE) as u64, file, 0);
    ptrace::setregs(child, call)?;
    ptrace::step(child, None)?;
    stopped(child)?;
    match ptrace::getregs(child)?.rax {
        at if at == what[0] => Ok(()),
        error => Err(io::Error::from_raw_os_error((error as i64).unsigned_abs() as i32)),
    }
}

/// Changes what Linux tells a program at its start: no vDSO, which would read the real clock, known random bytes, and
/// the simulated user and group.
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
            _ => {}
        }
        at += 16;
    }
}
