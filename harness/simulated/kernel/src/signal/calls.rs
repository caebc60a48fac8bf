//! System calls that send, block, handle and await signals.

use super::{Info, KILL, STOP, UNBLOCKABLE, bit, ignores};
use crate::thread::{Action, Life, Wait};
use crate::{Call, Kernel, NEVER, Program, Step, errno, numbers as nr};

impl Kernel {
    /// Answers a call about signals. `None` if it is another kind of call.
    pub(crate) fn signal_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<Step> {
        let [a, b, c, d, ..] = call.args;
        Some(match call.number {
            nr::RT_SIGRETURN => Step::SignalReturn,
            nr::RT_SIGACTION | nr::RT_SIGPROCMASK | nr::RT_SIGTIMEDWAIT if d != 8 => {
                Step::Done(errno::EINVAL)
            }
            nr::RT_SIGACTION => Step::Done(self.sigaction(a as u32, b, c, program)),
            nr::RT_SIGPROCMASK => Step::Done(self.sigprocmask(a as u32, b, c, program)),
            nr::RT_SIGTIMEDWAIT => self.sigtimedwait(a, b, c, program),
            nr::RT_SIGPENDING => {
                program.put_u64(a, &[self.pending_signals() & self.me().blocked]);
                Step::Done(0)
            }
            nr::RT_SIGSUSPEND => {
                self.mask_during_call(program.u64(a));
                self.wait(Wait::Signal, 0, NEVER)
            }
            nr::PAUSE => self.wait(Wait::Signal, 0, NEVER),
            nr::SIGALTSTACK => Step::Done(self.sigaltstack(a, b, program)),
            nr::SIGNALFD => Step::Done(self.open_signals(call.args, 0, program)),
            nr::SIGNALFD4 => Step::Done(self.open_signals(call.args, d, program)),
            nr::KILL => self.kill_many(a as i32, self.sent(b, Info::USER), program),
            nr::TKILL => self.kill_thread(None, a as i32, self.sent(b, Info::THREAD), program),
            nr::TGKILL => self.kill_thread(Some(a as i32), b as i32, self.sent(c, Info::THREAD), program),
            nr::RT_SIGQUEUEINFO if a as i32 <= 0 => Step::Done(errno::ESRCH),
            nr::RT_SIGQUEUEINFO => self.kill_many(a as i32, Info::read(b as u32, c, program), program),
            nr::RT_TGSIGQUEUEINFO => {
                self.kill_thread(Some(a as i32), b as i32, Info::read(c as u32, d, program), program)
            }
            _ => return None,
        })
    }

    /// A signal from the running process.
    pub(crate) fn sent(&self, signal: u64, code: i32) -> Info {
        let process = &self.processes[self.process()];
        let sender = self.shown_id(process.id);
        Info { signal: signal as u32, code, sender, user: process.identity.real_user(), value: 0 }
    }

    /// Sends a signal from the running process. A process that it ends is gone when this returns.
    pub(crate) fn kill<P: Program>(
        &mut self,
        process: usize,
        signal: u64,
        thread: Option<usize>,
        program: &mut P,
    ) -> Step {
        self.send_signal(process, self.sent(signal, Info::USER), thread, program)
    }

    pub(crate) fn send_signal<P: Program>(
        &mut self,
        process: usize,
        info: Info,
        thread: Option<usize>,
        program: &mut P,
    ) -> Step {
        let itself = process == self.process();
        if info.signal > 64 {
            return Step::Done(errno::EINVAL);
        }
        let is_neighbour = self.processes[process].host == self.processes[self.process()].host;
        // Not even these reach process 1 from within its container.
        if is_neighbour && matches!(info.signal, KILL | STOP) && self.is_first(process) {
            return Step::Done(0);
        }
        if info.signal >= 32 && info.code != Info::USER && self.processes[process].queue.is_full() {
            return Step::Done(errno::EAGAIN);
        }
        if !self.post(process, info, thread) {
            return if itself && self.processes[process].stopped { Step::Yield } else { Step::Done(0) };
        }
        self.release_robust_futexes(process, program);
        if !itself {
            program.end(self.processes[process].real);
        }
        self.die(process, info.signal);
        if itself { Step::Exit(128 + u64::from(info.signal)) } else { Step::Done(0) }
    }

    /// Sends a signal to every process of a node. Returns how many there are.
    pub(crate) fn kill_host<P: Program>(&mut self, host: u8, signal: u64, program: &mut P) -> i64 {
        let mut count = 0;
        for process in self.places() {
            if self.processes[process].life == Life::Alive && self.processes[process].host == host {
                count += 1;
                match signal as u32 {
                    // Pausing a node freezes all its processes at once, so no parent hears of it.
                    STOP => self.hold(process, true),
                    super::CONTINUE => self.hold(process, false),
                    // The caller is on another host, so this never ends it.
                    _ => drop(self.kill(process, signal, None, program)),
                }
            }
        }
        count
    }

    /// `kill`: a process, a group, or with -1 all others of the host.
    fn kill_many<P: Program>(&mut self, id: i32, info: Info, program: &mut P) -> Step {
        let me = self.process();
        let (host, group) = (self.processes[me].host, self.processes[me].group);
        let mut result = Step::Done(errno::ESRCH);
        // The caller comes last, because the signal may end it.
        for process in self.places().filter(|&p| p != me).chain([me]) {
            let p = &self.processes[process];
            let meant = match id {
                1.. => p.id == self.meant_id(id as u32),
                0 => p.group == group,
                -1 => {
                    p.host == host
                        && process != me
                        && process != crate::process::FIRST
                        && !self.is_first(process)
                }
                _ => p.group == self.meant_id(id.unsigned_abs()),
            };
            if meant && p.life != Life::Free {
                result = self.send_signal(process, info, None, program);
            }
        }
        result
    }

    fn kill_thread<P: Program>(&mut self, owner: Option<i32>, id: i32, info: Info, program: &mut P) -> Step {
        if id <= 0 || owner.is_some_and(|owner| owner <= 0) {
            return Step::Done(errno::EINVAL);
        }
        let Some(thread) = self.thread_of(id as u32) else { return Step::Done(errno::ESRCH) };
        let process = self.threads[thread].process as usize;
        if owner.is_some_and(|owner| self.meant_id(owner as u32) != self.processes[process].id) {
            return Step::Done(errno::ESRCH);
        }
        self.send_signal(process, info, Some(thread), program)
    }

    fn sigaction<P: Program>(&mut self, signal: u32, new: u64, old: u64, program: &mut P) -> i64 {
        if !(1..=64).contains(&signal) || (new != 0 && matches!(signal, KILL | STOP)) {
            return errno::EINVAL;
        }
        let before = self.action(signal);
        if new != 0 {
            let [handler, flags, restorer, mask] = [0, 8, 16, 24].map(|at| program.u64(new + at));
            let action = Action { handler, flags, restorer, mask: mask & !UNBLOCKABLE };
            self.mine().actions[signal as usize] = action;
            if ignores(&action, signal) {
                self.discard_signals(self.process(), bit(signal));
            }
        }
        if old != 0 {
            program.put_u64(old, &[before.handler, before.flags, before.restorer, before.mask]);
        }
        0
    }

    fn sigprocmask<P: Program>(&mut self, how: u32, new: u64, old: u64, program: &mut P) -> i64 {
        let before = self.me().blocked;
        if new != 0 {
            let set = program.u64(new);
            self.set_mask(match how {
                0 => before | set,
                1 => before & !set,
                2 => set,
                _ => return errno::EINVAL,
            });
        }
        if old != 0 {
            program.put_u64(old, &[before]);
        }
        0
    }

    fn sigtimedwait<P: Program>(&mut self, set: u64, to: u64, time: u64, program: &mut P) -> Step {
        let set = program.u64(set) & !UNBLOCKABLE;
        if time != 0 && !crate::clock::is_valid_time(time, program) {
            return Step::Done(errno::EINVAL);
        }
        let until = self.deadline(time, program);
        match self.take_signal(set) {
            Some(info) => {
                if to != 0 {
                    info.write(to, program);
                }
                Step::Done(info.signal.into())
            }
            None if self.late(until) => Step::Done(errno::EAGAIN),
            None => self.wait(Wait::Signal, set, until),
        }
    }

    fn sigaltstack<P: Program>(&mut self, new: u64, old: u64, program: &mut P) -> i64 {
        const IN_USE: u32 = 1;
        const DISABLED: u32 = 2;
        let [start, len] = self.me().alternate;
        let in_use = program.stack_pointer().wrapping_sub(start).wrapping_sub(1) < len;
        if new != 0 {
            let (flags, stack) = (program.u32(new + 8), [program.u64(new), program.u64(new + 16)]);
            self.me().alternate = match flags {
                _ if in_use => return errno::EPERM,
                DISABLED => [0; 2],
                0 | IN_USE if stack[1] < crate::arch::SIGNAL_STACK_MIN => return errno::ENOMEM,
                0 | IN_USE => stack,
                0x8000_0000.. => return self.unsupported(nr::SIGALTSTACK, "SS_AUTODISARM"),
                _ => return errno::EINVAL,
            };
        }
        if old != 0 {
            program.put_u64(old, &[start, if len == 0 { DISABLED.into() } else { in_use.into() }, len]);
        }
        0
    }
}
