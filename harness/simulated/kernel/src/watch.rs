//! Lets the harness look at a running simulation without changing it: at a virtual time, or after certain system calls.

use crate::activity::Interruption;
use crate::file::Kind;
use crate::{Call, Kernel, NEVER, State, numbers as nr};

/// `O_WRONLY`, `O_RDWR`, `O_CREAT`, `O_DIRECTORY` and `O_PATH`: an `open` with one of these does not load a program.
const NOT_LOADING: u64 = 0o10_000_103 | crate::arch::O_DIRECTORY;

/// After which system calls the harness gets the turn. No program can observe any of this.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Watch {
    /// Calls that return at or after this virtual time are reported. 0 means never.
    pub from: u64,
    /// Every call of these nodes is reported; one bit for each node.
    pub nodes: u64,
    /// Whether files that are opened for reading are reported.
    pub opens: bool,
    /// Whether the programs' activity, and hits of failpoints, are reported.
    pub writes: bool,
    /// Whether the first call at each site is reported.
    #[doc(hidden)]
    pub sites: bool,
    /// Set by the harness while it looks, so that the interrupted thread does not get a new time slice.
    pub looking: bool,
    /// Whether interruptions are reported, and whether a debugger is attached, which would take the traps of single steps.
    #[doc(hidden)]
    pub interruptions: bool,
    #[doc(hidden)]
    pub debugged: bool,
    /// The shim reports it, and the harness clears it.
    #[doc(hidden)]
    pub interruption: Interruption,
    /// The id of the last thread that SIGPIPE has ended.
    #[doc(hidden)]
    pub broken_pipe: u32,
    /// The latest reported call and its result. The harness takes it.
    reported: (Call, i64),
    pending: bool,
}

impl Watch {
    pub(crate) const NOTHING: Watch = Watch {
        from: 0,
        nodes: 0,
        opens: false,
        writes: false,
        sites: false,
        looking: false,
        interruptions: false,
        debugged: false,
        interruption: Interruption::NONE,
        broken_pipe: 0,
        reported: (Call { number: 0, args: [0; 6] }, 0),
        pending: false,
    };

    /// The call that was just reported, with its result.
    pub fn take(&mut self) -> Option<(Call, i64)> {
        core::mem::take(&mut self.pending).then_some(self.reported)
    }

    /// Whether the call opened a file only to read it.
    pub fn loads(call: &Call, result: i64) -> bool {
        match call.number {
            nr::OPEN => result >= 0 && call.args[1] & NOT_LOADING == 0,
            nr::OPENAT => result >= 0 && call.args[2] & NOT_LOADING == 0,
            _ => false,
        }
    }
}

impl Kernel {
    /// Whether the harness wants to see this call, which is about to return.
    pub(crate) fn is_reported(&mut self, call: &Call, result: i64) -> bool {
        let is_witnessed =
            || self.is_activity(call, result) || self.held_at_failpoint(call, result).is_some();
        let is_due = self.watch.writes && is_witnessed()
            || self.watch.sites && self.new_site().is_some()
            || self.traffic.is_filling();
        let (host, watch) = (self.mine().host, &mut self.watch);
        let wanted = is_due
            || (watch.from != 0 && self.now >= watch.from)
            || watch.nodes.checked_shr(host.into()).is_some_and(|nodes| nodes & 1 == 1)
            || (watch.opens && Watch::loads(call, result));
        if wanted {
            (watch.reported, watch.pending) = ((*call, result), true);
        }
        wanted
    }

    /// Whether this call of the running thread has written to a real file, or has set its length.
    pub fn has_written(&self, call: &Call, result: i64) -> bool {
        let is_change = match call.number {
            nr::WRITE | nr::WRITEV | nr::PWRITE64 | nr::PWRITEV => result > 0,
            number => number == nr::FTRUNCATE && result == 0,
        };
        is_change && self.file(call.args[0]) == 0
    }

    /// Whether a thread waits without a timeout.
    pub fn waits_for_ever(&self, thread: usize) -> bool {
        self.threads[thread].state == State::Waiting && self.threads[thread].until == NEVER
    }

    /// The host and port at the other end of the TCP connection on which a thread is blocked.
    pub fn awaited_peer(&self, thread: usize) -> Option<(u8, u16)> {
        let file = &self.files[self.file_awaited_by(thread)];
        let is_connected = file.kind == Kind::Stream && !file.is_unix();
        Some((self.addresses.host_of(file.remote.ip, file.host).filter(|_| is_connected)?, file.remote.port))
    }

    /// Starts a branch: all later random decisions come from `seed`.
    pub fn reseed(&mut self, seed: u64) {
        self.streams.seed(seed);
    }
}
