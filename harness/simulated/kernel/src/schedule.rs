//! The scheduler: which thread runs next, and when the running one is preempted.

use crate::{Call, Kernel, NEVER, numbers as nr};

/// What a system call takes of virtual time.
const CALL_COST: u64 = 1_000;
/// After so long at a stretch others get their turn, whatever the thread does.
const TURN: u64 = 50_000_000;

impl Kernel {
    /// Whose turn it is, by the seed. Time passes only if nobody can run. `None` if nobody ever will.
    pub fn pick(&mut self) -> Option<usize> {
        loop {
            self.fire();
            let count = self.runnable.count() as u64;
            if count > 0 {
                let (host, process) = (self.mine().host, self.process());
                let random = self.streams.threads(host);
                // Mostly a thread of the same process: that costs no system call.
                let own = self.runnable.and(&self.owned[process]);
                let near = own.count() as u64;
                if near > 0 && random.below(8) != 0 {
                    return own.iter().nth(random.below(near) as usize);
                }
                return self.runnable.iter().nth(random.below(count) as usize);
            }
            if self.timers.next() == NEVER {
                return None;
            }
            self.now = self.timers.next();
        }
    }

    /// Accounts for a call that begins. True: others may go first.
    ///
    /// That happens at input and output only: within a runtime's own calls (clock, futexes, memory) the thread may hold
    /// what others wait for without a call, and they would wait for ever.
    pub fn enter(&mut self, call: &Call) -> bool {
        self.now += CALL_COST;
        self.me().resumed = false;
        if self.timers.next() <= self.now {
            self.fire();
        }
        let leaves = matches!(call.number, nr::EXIT | nr::EXIT_GROUP | nr::RT_SIGRETURN);
        let long = self.now - self.me().since > TURN;
        let host = self.mine().host;
        !leaves && (long || (does_io(call.number) && self.streams.threads(host).below(8) == 0))
    }
}

fn does_io(number: u64) -> bool {
    matches!(
        number,
        nr::READ
            | nr::WRITE
            | nr::READV
            | nr::WRITEV
            | nr::PREAD64
            | nr::PWRITE64
            | nr::SENDTO
            | nr::RECVFROM
            | nr::SENDMSG
            | nr::RECVMSG
            | nr::SENDMMSG
            | nr::RECVMMSG
            | nr::CONNECT
            | nr::ACCEPT4
            | nr::OPENAT
            | nr::CLOSE
            | nr::FSYNC
            | nr::FDATASYNC
    )
}
