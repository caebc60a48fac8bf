//! Decides which calls and interruptions the harness sees for the story of a run. No program can observe this.

use crate::address::HARNESS;
use crate::arch::{FRAME_POINTER, GOROUTINE, Registers, STACK_POINTER};

use crate::{Call, Kernel, errno, numbers as nr};

const SIGABRT: u64 = 6;
const SIGPIPE: u32 = 13;
/// A shorter wait, in nanoseconds, is not worth telling.
const WAIT_MIN: u64 = 20_000_000;
/// EIO, EBADF, ENOMEM, ENFILE, EMFILE, ENOSPC and EADDRINUSE are worth telling of any call.
const UNUSUAL: [i64; 7] = [-5, -9, -12, -23, -24, -28, -98];

/// Why a thread does not go on.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// It does go on.
    Nothing,
    /// The amount is a time.
    Stall,
    /// The amount is an exit code.
    Exit,
    /// The amount is a signal.
    Crash,
    /// It begins a write that SIGPIPE may end, after which its stack is gone. The amount is the descriptor.
    Writing,
}

/// Something that happens to the running thread, other than the return of a call.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Interruption {
    /// What happens.
    pub reason: Reason,
    /// See [`Reason`].
    pub amount: u64,
    /// The next instruction, the pointers of stack, frame and goroutine, and the link register. All zero in a system call.
    pub registers: [u64; 5],
}

impl Interruption {
    pub(crate) const NONE: Interruption =
        Interruption { reason: Reason::Nothing, amount: 0, registers: [0; 5] };
}

impl Kernel {
    /// Notes an interruption, if the harness wants them.
    #[doc(hidden)]
    pub fn note_interruption(&mut self, reason: Reason, amount: u64) {
        if self.watch.interruptions && self.mine().host != HARNESS {
            self.watch.interruption = Interruption { reason, amount, registers: [0; 5] };
        }
    }

    /// The interruption is between two system calls.
    #[doc(hidden)]
    pub fn note_registers(&mut self, at: &Registers<'_>) {
        const LINK: usize = 30;
        let [sp, fp, goroutine, link] = [STACK_POINTER, FRAME_POINTER, GOROUTINE, LINK]
            .map(|it| at.general.get(it).copied().unwrap_or(0));
        self.watch.interruption.registers = [at.pc, sp, fp, goroutine, link];
    }

    /// Notes a call that ends its process, and so never returns.
    pub(crate) fn note_ending(&mut self, call: &Call) {
        match (call.number, call.args) {
            (nr::EXIT_GROUP, [code, ..]) => self.note_interruption(Reason::Exit, code & 0xff),
            (nr::TGKILL, [_, _, SIGABRT, ..]) | (nr::TKILL, [_, SIGABRT, ..]) => {
                self.note_interruption(Reason::Crash, SIGABRT)
            }
            (nr::WRITE | nr::WRITEV | nr::SENDTO | nr::SENDMSG, [descriptor, ..])
                if self.watch.writes && self.file(descriptor) != 0 && self.action(SIGPIPE).handler == 0 =>
            {
                self.note_interruption(Reason::Writing, descriptor)
            }
            _ => {}
        }
    }

    /// When a thread's call began, and its timeout if it waits with one.
    #[doc(hidden)]
    pub fn call_times(&self, thread: usize) -> (u64, Option<u64>) {
        let crate::Thread { entered, until, .. } = self.threads[thread];
        (entered, until.checked_sub(entered).filter(|_| until != crate::NEVER))
    }

    /// The hosts and ports of the running process's connected socket, its own first. The proxy's have none.
    #[doc(hidden)]
    pub fn ends_of(&self, descriptor: u64) -> Option<([u8; 2], [u16; 2])> {
        let file = &self.files[self.file(descriptor)];
        let is_own =
            self.file(descriptor) != 0 && file.remote.port != 0 && !file.is_unix() && !file.end.is_of_proxy;
        let peer = is_own.then(|| self.addresses.host_of(file.remote.ip, file.host))??;
        Some(([file.host, peer], [file.local.port, file.remote.port]))
    }

    /// Whether this call of the running thread may be worth telling.
    #[doc(hidden)]
    pub fn is_activity(&self, call: &Call, result: i64) -> bool {
        let (descriptor, is_node) = (call.args[0], self.processes[self.process()].host != HARNESS);
        let has_waited = self.threads[usize::from(self.current)].resumed;
        match call.number {
            _ if result == errno::EINTR || result == errno::EAGAIN && !has_waited => false,
            _ if is_node && UNUSUAL.contains(&result) => true,
            nr::FLOCK | nr::MKDIR | nr::MKDIRAT => is_node && result < 0,
            nr::FUTEX | nr::NANOSLEEP | nr::CLOCK_NANOSLEEP | nr::SELECT | nr::PSELECT6 => {
                is_node && self.now >= self.threads[usize::from(self.current)].entered + WAIT_MIN
            }
            nr::READ
            | nr::READV
            | nr::PREAD64
            | nr::RECVFROM
            | nr::RECVMSG
            | nr::WRITE
            | nr::WRITEV
            | nr::PWRITE64
            | nr::PWRITEV
            | nr::SENDTO
            | nr::SENDMSG => is_node && self.file(descriptor) == 0 || self.ends_of(descriptor).is_some(),
            nr::POLL | nr::PPOLL => result == 0 && call.args[1] == 1 && has_waited,
            nr::CONNECT => is_node,
            nr::CLOSE
            | nr::OPEN
            | nr::OPENAT
            | nr::FSYNC
            | nr::FDATASYNC
            | nr::FTRUNCATE
            | nr::TRUNCATE
            | nr::RENAME
            | nr::RENAMEAT
            | nr::RENAMEAT2
            | nr::UNLINK
            | nr::UNLINKAT => is_node,
            _ => false,
        }
    }
}
