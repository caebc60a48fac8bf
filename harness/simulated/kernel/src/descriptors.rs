//! System calls on sockets, pipes and other simulated descriptors.

use crate::end::Flavour;
use crate::socket::PAIR_FLAGS;
use crate::stream::Buffers;
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

impl Kernel {
    /// Answers a call about descriptors. `None` if it is another kind of call.
    pub(crate) fn descriptor_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<Step> {
        let [a, b, c, d, e, _] = call.args;
        Some(Step::Done(match call.number {
            nr::READ | nr::WRITE | nr::READV | nr::WRITEV => return Some(self.read_or_write(call, program)),
            nr::EPOLL_WAIT | nr::EPOLL_PWAIT => {
                return Some(self.epoll_wait(call.args, self.millis(d), program));
            }
            nr::EPOLL_PWAIT2 => {
                let until = self.within(d, program);
                return Some(self.epoll_wait(call.args, until, program));
            }
            nr::EPOLL_CTL => self.epoll_control(call.args, program),
            nr::EPOLL_CREATE => self.open_epoll(0, program),
            nr::EPOLL_CREATE1 => self.open_epoll(a, program),
            nr::POLL => return Some(self.poll(a, b, self.millis(c), program)),
            nr::PPOLL => {
                let until = self.within(c, program);
                return Some(self.poll(a, b, until, program));
            }
            nr::SELECT | nr::PSELECT6 => {
                let until = match (e, call.number) {
                    (0, _) => crate::NEVER,
                    (_, nr::SELECT) => self.slack(program.u64(e) * 1_000_000_000 + program.u64(e + 8) * 1000),
                    _ => self.within(e, program),
                };
                return Some(self.select(a, [b, c, d], until, program));
            }

            nr::SOCKET => self.socket([a, b, c], program),
            nr::SOCKETPAIR => self.pair(d, b & PAIR_FLAGS, [Flavour::Pair; 2], program),
            nr::PIPE => self.pair(a, 0, [Flavour::PipeReader, Flavour::PipeWriter], program),
            nr::PIPE2 => self.pair(a, b & PAIR_FLAGS, [Flavour::PipeReader, Flavour::PipeWriter], program),
            nr::BIND
            | nr::LISTEN
            | nr::CONNECT
            | nr::ACCEPT
            | nr::ACCEPT4
            | nr::GETSOCKNAME
            | nr::GETPEERNAME
            | nr::SETSOCKOPT
            | nr::GETSOCKOPT
            | nr::SHUTDOWN
            | nr::SENDTO
            | nr::RECVFROM
            | nr::SENDMSG
            | nr::RECVMSG
            | nr::SENDMMSG
            | nr::RECVMMSG => return Some(self.on_socket(call, program)),
            nr::EVENTFD => self.open_event(a, 0, program),
            nr::EVENTFD2 => self.open_event(a, b, program),
            nr::TIMERFD_CREATE => self.open_timer(a, b, program),
            nr::TIMERFD_SETTIME => self.set_timer(call.args, program),
            nr::TIMERFD_GETTIME => {
                self.read_timer(self.file(a), b, program);
                0
            }
            nr::CLOSE => self.close(call, program),
            nr::DUP | nr::DUP2 | nr::DUP3 => self.duplicate(call, program),
            nr::FCNTL => self.fcntl(call, program),
            nr::IOCTL => self.ioctl(call, program),

            nr::CLOSE_RANGE | nr::SENDFILE | nr::SPLICE => errno::ENOSYS,
            _ => return None,
        }))
    }

    fn read_or_write<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        let [descriptor, at, len, ..] = call.args;
        let file = self.file(descriptor);
        if file == 0 {
            return Step::Done(program.native(call));
        }
        match call.number {
            nr::READ => self.read_file(file, Buffers::One(at, len), 0, program),
            nr::READV => self.read_file(file, Buffers::List(at, len), 0, program),
            nr::WRITE => self.write_file(file, Buffers::One(at, len), 0, program),
            _ => self.write_file(file, Buffers::List(at, len), 0, program),
        }
    }
}
