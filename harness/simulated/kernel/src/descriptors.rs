//! System calls on sockets, pipes and other simulated descriptors.

use crate::file::{Kind, wrong_kind};
use crate::stream::Buffers;
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

const F_DUPFD: u32 = 0;
const F_DUPFD_CLOEXEC: u32 = 1030;
const SPLICE_F_NONBLOCK: u64 = 2;
const RWF_NOWAIT: u64 = 8;

impl Kernel {
    /// Answers a call about descriptors. `None` if it is another kind of call, or concerns only a file on disk.
    pub(crate) fn descriptor_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<Step> {
        let step = self.dispatch_descriptor_call(call, program)?.unwrap_or_else(Step::Done);
        if step != Step::Wait {
            self.unblock();
        }
        Some(step)
    }

    /// Ends a call that a signal has interrupted. Returns its result if it has already transferred something.
    pub(crate) fn descriptor_interrupted<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<i64> {
        let done = self.progress();
        self.unblock();
        let until = self.me().until;
        self.put_time_left(call, until, program);
        (done > 0).then_some(done as i64)
    }

    fn dispatch_descriptor_call<P: Program>(
        &mut self,
        call: &Call,
        program: &mut P,
    ) -> Option<Result<Step, i64>> {
        let [a, b, c, d, ..] = call.args;
        Some(Ok(Step::Done(match call.number {
            nr::READ | nr::WRITE | nr::READV | nr::WRITEV => match self.target(a) {
                0 => program.native(call),
                file => return Some(self.read_or_write(file, call, false, program)),
            },
            nr::EPOLL_WAIT
            | nr::EPOLL_PWAIT
            | nr::EPOLL_PWAIT2
            | nr::POLL
            | nr::PPOLL
            | nr::SELECT
            | nr::PSELECT6 => {
                return Some(self.wait_for_events(call, program));
            }
            nr::EPOLL_CTL => self.epoll_control(call.args, program),
            nr::EPOLL_CREATE if a as i32 <= 0 => errno::EINVAL,
            nr::EPOLL_CREATE => self.open_epoll(0, program),
            nr::EPOLL_CREATE1 => self.open_epoll(a, program),

            nr::SOCKET => self.socket([a, b, c], program),
            nr::SOCKETPAIR => self.socket_pair([a, b, c], d, program),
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

            nr::PIPE => self.open_pipe(a, 0, program),
            nr::PIPE2 => self.open_pipe(a, b, program),
            nr::SENDFILE => return Some(self.send_file(call, program)),
            nr::SPLICE | nr::TEE => return Some(self.splice(call, program)),
            nr::VMSPLICE => match self.target(a) {
                file if self.files[file].kind == Kind::PipeEnd => {
                    let number = if self.files[file].pipe.writes() { nr::WRITEV } else { nr::READV };
                    let call = Call { number, ..*call };
                    return Some(self.read_or_write(file, &call, d & SPLICE_F_NONBLOCK != 0, program));
                }
                _ => errno::EBADF,
            },

            nr::EVENTFD => self.open_event(a, 0, program),
            nr::EVENTFD2 => self.open_event(a, b, program),
            nr::TIMERFD_CREATE => self.open_timer(a, b, program),
            nr::TIMERFD_SETTIME | nr::TIMERFD_GETTIME if self.files[self.file(a)].kind != Kind::Timer => {
                wrong_kind(a, errno::EINVAL, program)
            }
            nr::TIMERFD_SETTIME => self.set_timer(call.args, program),
            nr::TIMERFD_GETTIME => self.read_timer(self.file(a), b, program),

            nr::CLOSE => self.close(a, program),
            nr::CLOSE_RANGE => self.close_range([a, b, c], program),
            nr::DUP2 | nr::DUP3 if crate::RESERVED.contains(&u64::from(b as u32)) => {
                self.unsupported(call.number, "onto the descriptors 730 to 735")
            }
            nr::DUP | nr::DUP2 | nr::DUP3 => self.duplicate(call, program),
            nr::FCNTL if matches!(b as u32, F_DUPFD | F_DUPFD_CLOEXEC) => self.duplicate(call, program),
            nr::FCNTL | nr::IOCTL if self.file(a) == 0 => return None,
            nr::FCNTL => self.fcntl(self.file(a), call, program),
            nr::IOCTL => self.ioctl(self.file(a), call, program),
            _ => return self.file_call_on_simulated(call, program),
        })))
    }

    /// Calls that are meant for files on disk must not reach the real descriptor behind a simulated one.
    fn file_call_on_simulated<P: Program>(
        &mut self,
        call: &Call,
        program: &mut P,
    ) -> Option<Result<Step, i64>> {
        let [descriptor, _, _, offset, _, flags] = call.args;
        let error = match call.number {
            nr::PREAD64 | nr::PWRITE64 | nr::PREADV | nr::PWRITEV | nr::PREADV2 | nr::PWRITEV2 => {
                errno::ESPIPE
            }
            nr::LSEEK | nr::FADVISE64 | nr::FALLOCATE | nr::SYNC_FILE_RANGE => errno::ESPIPE,
            nr::FSYNC | nr::FDATASYNC | nr::FTRUNCATE => errno::EINVAL,
            nr::FCHMOD | nr::FCHOWN => 0,
            _ => return None,
        };
        let file = Some(self.target(descriptor)).filter(|file| *file != 0)?;
        let random = self.files[file].kind == Kind::Random;
        let number = match call.number {
            nr::PREADV2 if random || offset == u64::MAX => nr::READV,
            nr::PWRITEV2 if random || offset == u64::MAX => nr::WRITEV,
            nr::PREAD64 if random => nr::READ,
            nr::LSEEK if random => return Some(Ok(Step::Done(0))),
            _ => return Some(Ok(Step::Done(error))),
        };
        let dont_wait = call.number != nr::PREAD64 && flags & RWF_NOWAIT != 0;
        Some(self.read_or_write(file, &Call { number, ..*call }, dont_wait, program))
    }

    fn read_or_write<P: Program>(
        &mut self,
        file: usize,
        call: &Call,
        dont_wait: bool,
        program: &mut P,
    ) -> Result<Step, i64> {
        let [_, at, len, ..] = call.args;
        let buffers = match call.number {
            nr::READ | nr::WRITE => Buffers::One(at, len),
            _ => Buffers::List(at, u64::from(len as u32)),
        };
        match call.number {
            nr::READ | nr::READV => self.read_file(file, buffers, dont_wait, program),
            _ => self.write_file(file, buffers, dont_wait, program),
        }
    }
}
