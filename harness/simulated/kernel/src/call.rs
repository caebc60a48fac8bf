//! The entry point of system calls, and the dispatcher for processes, signals and clocks.

use crate::{Call, Change, Kernel, Policy, Program, Step, address, errno, numbers as nr, own};

/// Processors that programs are told of. One thread runs at a time. With more, runtimes such as Go's would let threads wait for
/// each other without a system call, for ever.
const PROCESSORS: u64 = 1;

impl Kernel {
    /// Answers a call, or begins to wait.
    pub fn call<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        if self.touches_disk(call, program) { Step::Disk } else { self.carry_out(call, program) }
    }

    /// Answers a call that no disk has to know of, or whose disk knows.
    pub(crate) fn carry_out<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        match self.dispatch(call, program) {
            Step::Unknown => self.unhandled(call),
            step => step,
        }
    }

    pub(crate) fn dispatch<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        if let Some(step) = self.descriptor_call(call, program) {
            return step;
        }
        let [a, b, c, d, ..] = call.args;
        Step::Done(match call.number {
            nr::FUTEX => return self.futex(call.args, program),
            nr::CLOCK_GETTIME => self.clock_gettime(a, b, program),
            nr::GETTIMEOFDAY => self.gettimeofday(a, program),
            nr::TIME => {
                let now = self.wall() / 1_000_000_000;
                if a != 0 {
                    program.put_u64(a, &[now]);
                }
                now as i64
            }
            nr::CLOCK_GETRES => {
                if b != 0 {
                    program.put_time(b, 1);
                }
                0
            }
            nr::NANOSLEEP => {
                let until = program.time(a);
                return self.sleep(self.slack(until));
            }
            nr::CLOCK_NANOSLEEP => return self.clock_sleep(call.args, program),
            nr::SCHED_YIELD => return Step::Yield,
            nr::GETRUSAGE => self.usage(b, program),
            nr::TIMES => {
                if a != 0 {
                    program.put_u64(a, &[0; 4]);
                }
                (self.now / 10_000_000) as i64
            }
            nr::SYSINFO => self.sysinfo(a, program),
            nr::ALARM => {
                self.set_alarm(a * 1_000_000_000, 0);
                0
            }
            nr::SETITIMER => self.setitimer(call.args, program),

            nr::SIGNALFD => self.open_signals(call.args, 0, program),
            nr::SIGNALFD4 => self.open_signals(call.args, d, program),
            nr::SHMGET | nr::SHMAT | nr::SHMDT | nr::SHMCTL => return self.shared_memory(call, program),
            nr::CLONE | nr::FORK | nr::VFORK => return self.clone_step(call),
            nr::EXECVE => match self.locate_program(call, program) {
                Ok(()) => return self.exec(program),
                Err(error) => error,
            },
            nr::EXIT | nr::EXIT_GROUP => return self.exit(call.number, a, program),
            nr::WAIT4 => return self.wait_child(call.args, program),
            nr::KILL => return self.kill_process(a, b, program),
            nr::TKILL => return self.kill_thread(a, b, program),
            nr::TGKILL => return self.kill_thread(b, c, program),
            nr::RT_SIGRETURN => return Step::SignalReturn,
            nr::RT_SIGACTION => self.sigaction(call.args, program),
            nr::RT_SIGPROCMASK => self.sigprocmask(call.args, program),
            nr::RT_SIGSUSPEND => return self.sigsuspend(a, program),
            nr::SIGALTSTACK => self.sigaltstack(a, b, program),
            nr::GETPID | nr::GETPGRP | nr::GETPGID | nr::GETSID | nr::SETSID => i64::from(self.mine().id),
            nr::GETPPID => match self.mine().parent {
                0 => 1,
                parent => i64::from(self.processes[parent as usize].id),
            },
            nr::GETTID => i64::from(self.me().id),
            nr::SET_TID_ADDRESS => {
                self.me().clear = a;
                i64::from(self.me().id)
            }
            nr::SCHED_GETAFFINITY => {
                program.put_u64(c, &[(1 << PROCESSORS) - 1]);
                8
            }
            nr::GETCPU => {
                for to in [a, b].into_iter().filter(|to| *to != 0) {
                    program.put_u32(to, &[0]);
                }
                0
            }
            nr::GETRANDOM => self.fill(a, b, program),

            own::START => return self.ask_to_start(),
            own::SET_LINK if a.max(b) < address::ENDPOINTS as u64 => {
                let mut numbers = [0; Policy::LEN];
                for (number, at) in numbers.iter_mut().zip((c..).step_by(8)) {
                    *number = program.u64(at);
                }
                self.links.set(a as usize, b as usize, Policy::from_numbers(numbers), self.now);
                0
            }
            own::READ_LINK if a.max(b) < address::ENDPOINTS as u64 => {
                program.put_u64(c, &self.links.counters(a as usize, b as usize).numbers());
                0
            }
            own::POINTS => self.points_call(call.args, program),
            own::DISK => {
                self.ask = crate::Ask::Disk;
                return Step::Harness;
            }
            own::SET_CLOCK if a < address::NODES as u64 => {
                let now = self.now;
                self.walls[a as usize].change(Change::from_numbers([b, c]), now);
                0
            }
            own::READ_CLOCK if a < address::NODES as u64 => {
                program.put_u64(b, &self.walls[a as usize].numbers(self.now));
                0
            }
            own::SIGNAL_NODE if a < address::NODES as u64 => self.kill_host(a as u8, b, program),
            own::IS_STOPPED => self
                .process_of(a as u32)
                .map_or(errno::ESRCH, |process| self.processes[process].stopped.into()),
            // A user namespace changes who a program is, and nothing that is simulated.
            nr::UNSHARE if a == 0x1000_0000 => program.native(call),
            // PR_SET_PDEATHSIG.
            nr::PRCTL if a == 1 && b <= 64 => {
                self.mine().bereaved = b as u8;
                0
            }
            nr::PRCTL if !matches!(a, 4 | 15 | 16 | 23 | 0x5356_4d41) => {
                self.harmless(nr::PRCTL, "other options")
            }
            nr::BRK
            | nr::MINCORE
            | nr::MLOCK
            | nr::MUNLOCK
            | nr::GETUID
            | nr::GETGID
            | nr::GETEUID
            | nr::GETEGID
            | nr::GETRESUID
            | nr::GETRESGID
            | nr::GETRLIMIT
            | nr::PRLIMIT64
            | nr::ARCH_PRCTL
            | nr::PRCTL => program.native(call),
            nr::SET_ROBUST_LIST | nr::SCHED_SETAFFINITY | nr::SETPGID => 0,
            _ => return self.file_call(call, program),
        })
    }

    /// The harness starts the program, and says its id.
    fn ask_to_start(&mut self) -> Step {
        self.ask = crate::Ask::Start;
        Step::Harness
    }
}
