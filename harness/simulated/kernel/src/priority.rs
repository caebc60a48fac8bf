//! Priorities, scheduling policies and processor affinity. They are stored and reported; the seed decides who runs.

use crate::{Call, Kernel, Program, errno, numbers as nr};

const FIFO: u32 = 1;
const ROUND_ROBIN: u32 = 2;

/// How a thread has asked to be scheduled. All zero is the default.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Priority {
    nice: i8,
    policy: u8,
    io: u16,
}

impl Priority {
    pub const DEFAULT: Priority = Priority { nice: 0, policy: 0, io: 0 };
}

impl Kernel {
    /// The thread that a call means by `id`, where 0 is the caller.
    pub(crate) fn thread_meant(&self, id: u64) -> Option<usize> {
        if id as u32 == 0 { Some(self.current as usize) } else { self.thread_of(id as u32) }
    }

    /// Answers a call about scheduling. `None` if it is another kind of call.
    pub(crate) fn priority_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<i64> {
        let [a, b, ..] = call.args;
        let id = match call.number {
            nr::GETCPU => {
                for to in [a, b].into_iter().filter(|to| *to != 0) {
                    program.put_u32(to, &[0]);
                }
                return Some(0);
            }
            nr::SCHED_GET_PRIORITY_MAX | nr::SCHED_GET_PRIORITY_MIN => {
                return Some(match a as u32 {
                    FIFO | ROUND_ROBIN if call.number == nr::SCHED_GET_PRIORITY_MAX => 99,
                    FIFO | ROUND_ROBIN => 1,
                    0 | 3 | 5 | 6 => 0,
                    _ => errno::EINVAL,
                });
            }
            // The caller stands for a whole group or user.
            nr::GETPRIORITY | nr::SETPRIORITY if a as u32 > 2 => return Some(errno::EINVAL),
            nr::GETPRIORITY | nr::SETPRIORITY => {
                if a as u32 == 0 {
                    b
                } else {
                    0
                }
            }
            nr::IOPRIO_GET | nr::IOPRIO_SET => {
                if a as u32 == 1 {
                    b
                } else {
                    0
                }
            }
            nr::SCHED_GETAFFINITY
            | nr::SCHED_SETAFFINITY
            | nr::SCHED_GETPARAM
            | nr::SCHED_SETPARAM
            | nr::SCHED_GETSCHEDULER
            | nr::SCHED_SETSCHEDULER
            | nr::SCHED_RR_GET_INTERVAL => match a as i32 {
                0.. => a,
                _ if matches!(call.number, nr::SCHED_GETAFFINITY | nr::SCHED_SETAFFINITY) => a,
                _ => return Some(errno::EINVAL),
            },
            _ => return None,
        };
        Some(match self.thread_meant(id) {
            Some(thread) => on_thread(&mut self.threads[thread].priority, call, program),
            None => errno::ESRCH,
        })
    }
}

fn on_thread<P: Program>(priority: &mut Priority, call: &Call, program: &mut P) -> i64 {
    const RESET_ON_FORK: u32 = 0x4000_0000;
    let [_, b, c, ..] = call.args;
    match call.number {
        nr::GETPRIORITY => return 20 - i64::from(priority.nice),
        // As on a local node, whose root has no privileges over the machine.
        nr::SETPRIORITY if (c as i32) < priority.nice.into() => return errno::EACCES,
        nr::SETPRIORITY => priority.nice = (c as i32).min(19) as i8,
        nr::IOPRIO_GET => return priority.io.into(),
        nr::IOPRIO_SET => priority.io = c as u16,
        nr::SCHED_GETAFFINITY if b as u32 == 0 || !b.is_multiple_of(8) => return errno::EINVAL,
        // One processor: with more, runtimes such as Go's would wait for other threads without a system call.
        nr::SCHED_GETAFFINITY => {
            program.put_u64(c, &[1]);
            return 8;
        }
        nr::SCHED_SETAFFINITY if b as u32 == 0 || program.u32(c) & 1 == 0 => return errno::EINVAL,
        nr::SCHED_GETPARAM | nr::SCHED_SETPARAM if b == 0 => return errno::EINVAL,
        nr::SCHED_GETPARAM => program.put_u32(b, &[0]),
        nr::SCHED_SETPARAM if program.u32(b) != 0 => return errno::EINVAL,
        nr::SCHED_GETSCHEDULER => return priority.policy.into(),
        nr::SCHED_SETSCHEDULER if c == 0 => return errno::EINVAL,
        nr::SCHED_SETSCHEDULER => match (b as u32 & !RESET_ON_FORK, program.u32(c)) {
            (policy @ (0 | 3 | 5), 0) => priority.policy = policy as u8,
            (FIFO | ROUND_ROBIN, 1..=99) => return errno::EPERM,
            _ => return errno::EINVAL,
        },
        nr::SCHED_RR_GET_INTERVAL => program.put_time(b, 0),
        _ => {}
    }
    0
}
