//! The entry point of system calls, and the dispatcher for processes, signals and clocks.

use crate::{Call, Change, Kernel, Policy, Program, Step, address, errno, numbers as nr, options, own};

/// The size of `robust_list_head`.
const ROBUST_HEAD: u64 = 24;

impl Kernel {
    /// Answers a call, or begins to wait.
    pub fn call<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        if self.mine().identity.mapping
            && let Some(result) = self.mapping_call(call, program)
        {
            return Step::Done(result);
        }
        if self.shortage.nodes != 0 && self.lacks_descriptor(call, program) {
            return Step::Done(errno::EMFILE);
        }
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
        let [a, b, c, ..] = call.args;
        match call.number {
            nr::FUTEX => return self.futex(call.args, program),
            nr::CLOCK_GETTIME => return Step::Done(self.clock_gettime(a, b, program)),
            _ => {}
        }
        if let Some(step) = self.descriptor_call(call, program) {
            return step;
        }
        if let Some(step) = self.signal_call(call, program).or_else(|| self.clock_call(call, program)) {
            return step;
        }
        if let Some(result) = self.identity_call(call, program).or_else(|| self.priority_call(call, program))
        {
            return Step::Done(result);
        }
        Step::Done(match call.number {
            nr::SCHED_YIELD => return self.yield_turn(),
            nr::SHMGET | nr::SHMAT | nr::SHMDT | nr::SHMCTL => return self.shared_memory(call, program),
            nr::SEMGET | nr::SEMOP | nr::SEMTIMEDOP | nr::SEMCTL => {
                return self.semaphore_call(call, program);
            }
            nr::CLONE | nr::FORK | nr::VFORK => return self.clone_step(call),
            nr::EXECVE | nr::EXECVEAT => match self.locate_program(call, program) {
                Ok(()) => return self.exec(program),
                Err(error) => error,
            },
            nr::EXIT | nr::EXIT_GROUP => return self.exit(call.number, a, program),
            nr::WAIT4 => return self.wait4(call.args, program),
            nr::WAITID => return self.waitid(call.args, program),
            nr::PIDFD_OPEN => self.pidfd_open(a, b, program),
            nr::PIDFD_SEND_SIGNAL => return self.pidfd_send_signal(call.args, program),
            nr::GETPID => self.shown_id(self.processes[self.process()].id).into(),
            nr::GETPPID => self.shown_parent(self.process()).into(),
            nr::GETTID => self.my_thread_id().into(),
            nr::GETPGRP => self.group_and_session(self.process()).0.into(),
            nr::GETPGID => self.process_meant(a).map_or(errno::ESRCH, |p| self.group_and_session(p).0.into()),
            nr::GETSID => self.process_meant(a).map_or(errno::ESRCH, |p| self.group_and_session(p).1.into()),
            nr::SETPGID => self.setpgid(a, b),
            nr::SETSID => self.setsid(),
            nr::SET_TID_ADDRESS => {
                self.me().clear = a;
                self.my_thread_id().into()
            }
            nr::SET_ROBUST_LIST if b != ROBUST_HEAD => errno::EINVAL,
            nr::SET_ROBUST_LIST => {
                self.me().robust = a;
                0
            }
            nr::GET_ROBUST_LIST => self.thread_meant(a).map_or(errno::ESRCH, |thread| {
                program.put_u64(b, &[self.threads[thread].robust]);
                program.put_u64(c, &[ROBUST_HEAD]);
                0
            }),
            nr::GETRLIMIT => self.prlimit([0, a, 0, b], program),
            nr::SETRLIMIT => self.prlimit([0, a, b, 0], program),
            nr::PRLIMIT64 => self.prlimit([a, b, c, call.args[3]], program),
            nr::PRCTL => self.prctl(a as u32, b, program),
            nr::ARCH_PRCTL => self.arch_prctl(call, program),
            nr::PERSONALITY => self.personality(a as u32),
            nr::MEMBARRIER => options::membarrier(a as u32),
            nr::MINCORE => options::mincore(call, self.page_size, program),
            nr::BRK => self.brk(call, program),
            nr::GETRANDOM => self.fill(a, b, program),

            own::START => return self.ask_to_start(),
            own::SET_LINK if a.max(b) <= address::UNBOUND as u64 => {
                self.links.set(a as usize, b as usize, policy_at(c, program), self.now);
                0
            }
            own::SET_PORT if a.max(b) <= address::UNBOUND as u64 => {
                let (link, policy) = ([a as usize, b as usize], (c != 0).then(|| policy_at(c, program)));
                if self.links.set_port(link, call.args[3] as u16, policy, self.now) {
                    0
                } else {
                    errno::ENOSPC
                }
            }
            own::LOSE_REPLIES => self.replies.add(a as u32, b, program),
            own::FALSIFY_REPLIES => self.replies.lies.set(a, b != 0, program),
            own::KEEP_REPLIES => self.replies.remove(a as u32),
            own::READ_LINK if a.max(b) <= address::UNBOUND as u64 => {
                program.put_u64(c, &self.links.counters(a as usize, b as usize).numbers());
                0
            }
            own::ACCEPTED if a.max(b) <= address::UNBOUND as u64 => {
                self.links.accepted(a as usize, b as usize) as i64
            }
            own::BROKEN if a.max(b) <= address::UNBOUND as u64 => {
                program.put_u64(c, &self.links.statuses(b as usize, a as usize).numbers());
                self.links.broken(a as usize, b as usize) as i64
            }
            own::FORGET => self.forget_connections(
                [a >> 32, a & 0xffff_ffff].map(|it| it as usize),
                b as u16,
                c,
                call.args[3] != 0,
            ),
            own::DIVERT => self.begin_to_divert(a, b as usize),
            own::SET_DATE => {
                self.date = a as i64;
                0
            }
            own::KILL_CHILD => self.kill_child(call.args, program),
            own::LIMIT_DESCRIPTORS => self.limit_descriptors(a as u32, b as u32),
            own::LACKED_DESCRIPTORS if a < address::NODES as u64 => self.lacked_descriptors(a as u8, b != 0),
            own::TAKE_CRASH if a < address::NODES as u64 => self.take_crash(a as usize, b, c, program),
            own::TAKE_FAILURE if a < address::NODES as u64 => self.take_failure(a as usize, b, c, program),
            own::BACKOFF if a < address::NODES as u64 => self.backoff(a as u8) as i64,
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
            _ => return self.file_call(call, program),
        })
    }

    /// The harness starts the program, and says its id.
    fn ask_to_start(&mut self) -> Step {
        self.ask = crate::Ask::Start;
        Step::Harness
    }
}

fn policy_at<P: Program>(at: u64, program: &mut P) -> Policy {
    Policy::from_numbers(core::array::from_fn(|place| program.u64(at + 8 * place as u64)))
}
