//! What is known about pending signals: `siginfo_t`.

use crate::Program;

/// Pending signals of one process whose details are kept. Further ones are delivered without details.
const LEN: usize = 64;
/// Signals from this one on are queued; a lower one is pending at most once.
const REAL_TIME: u32 = 32;

/// The fields of a `siginfo_t` that any signal uses.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Info {
    pub(crate) signal: u32,
    pub(crate) code: i32,
    /// The sender's process id, or a timer's id.
    pub(crate) sender: u32,
    /// The sender's user, or a timer's overruns.
    pub(crate) user: u32,
    /// The value of `sigqueue` or of a timer, or a child's status.
    pub(crate) value: u64,
}

impl Info {
    pub(crate) const USER: i32 = 0;
    pub(crate) const KERNEL: i32 = 0x80;
    pub(crate) const TIMER: i32 = -2;
    pub(crate) const THREAD: i32 = -6;

    /// A signal without a sender.
    pub(crate) const fn kernel(signal: u32) -> Info {
        Info { signal, code: Info::KERNEL, sender: 0, user: 0, value: 0 }
    }

    pub(crate) fn read<P: Program>(signal: u32, from: u64, program: &mut P) -> Info {
        let [code, sender, user] = [8, 16, 20].map(|at| program.u32(from + at));
        Info { signal, code: code as i32, sender, user, value: program.u64(from + 24) }
    }

    /// Writes it as a `siginfo_t`.
    pub fn write<P: Program>(&self, to: u64, program: &mut P) {
        program.put_u64(to, &[0; 16]);
        program.put_u32(to, &[self.signal, 0, self.code as u32, 0, self.sender, self.user]);
        program.put_u64(to + 24, &[self.value]);
    }

    /// Writes it as a `signalfd_siginfo`.
    pub(crate) fn write_record<P: Program>(&self, to: u64, program: &mut P) {
        program.put_u64(to, &[0; 16]);
        program.put_u32(to, &[self.signal, 0, self.code as u32]);
        match self.code {
            Info::TIMER => program.put_u32(to + 24, &[self.sender, 0, self.user]),
            _ => program.put_u32(to + 12, &[self.sender, self.user]),
        }
        match self.code {
            1..Info::KERNEL => program.put_u32(to + 40, &[self.value as u32]),
            _ => {
                program.put_u32(to + 44, &[self.value as u32]);
                program.put_u64(to + 48, &[self.value]);
            }
        }
    }
}

/// The pending signals of a process and its threads, oldest first.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Queue {
    /// The one that was delivered last.
    pub delivered: Info,
    len: usize,
    /// The thread that each is for; 0 for the process.
    threads: [u16; LEN],
    infos: [Info; LEN],
}

impl Queue {
    pub const EMPTY: Queue = {
        let none = Info { signal: 0, code: 0, sender: 0, user: 0, value: 0 };
        Queue { delivered: none, len: 0, threads: [0; LEN], infos: [none; LEN] }
    };

    pub fn is_full(&self) -> bool {
        self.len == LEN
    }

    /// Adds a signal. `repeated`: one of its number is pending already.
    pub fn push(&mut self, info: Info, thread: usize, repeated: bool) {
        let same_timer = |old: &&mut Info| old.code == Info::TIMER && old.sender == info.sender;
        if info.code == Info::TIMER
            && let Some(old) = self.infos[..self.len].iter_mut().find(same_timer)
        {
            old.user = old.user.saturating_add(info.user + 1).min(i32::MAX as u32);
        } else if (!repeated || info.signal >= REAL_TIME) && !self.is_full() {
            (self.infos[self.len], self.threads[self.len]) = (info, thread as u16);
            self.len += 1;
        }
    }

    /// Takes the oldest signal of a number, and says whether another one remains.
    pub fn pop(&mut self, signal: u32, thread: usize) -> (Info, bool) {
        let (mut found, mut more) = (None, false);
        self.retain(|info, to| {
            let wanted = info.signal == signal && to == thread;
            if wanted && found.is_none() {
                found = Some(*info);
                return false;
            }
            more |= wanted;
            true
        });
        (found.unwrap_or(Info { signal, ..Info::default() }), more)
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&Info, usize) -> bool) {
        let mut kept = 0;
        for at in 0..self.len {
            if keep(&self.infos[at], self.threads[at] as usize) {
                (self.infos[kept], self.threads[kept]) = (self.infos[at], self.threads[at]);
                kept += 1;
            }
        }
        self.len = kept;
    }
}
