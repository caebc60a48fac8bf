//! Rows for sockets, pipes and other simulated descriptors.

use super::{Rows, linux, unsupported};
use crate::numbers::*;

#[rustfmt::skip]
pub(super) const ROWS: &[Rows] = &[
    linux(&[READ, WRITE, READV, WRITEV, CLOSE, DUP, DUP2, DUP3, FCNTL, IOCTL, PIPE, PIPE2]),
    linux(&[POLL, PPOLL, SELECT, PSELECT6]),
    linux(&[EPOLL_CREATE, EPOLL_CREATE1, EPOLL_CTL, EPOLL_WAIT, EPOLL_PWAIT, EPOLL_PWAIT2]),
    linux(&[SOCKET, SOCKETPAIR, BIND, LISTEN, CONNECT, ACCEPT, ACCEPT4, GETSOCKNAME, GETPEERNAME, SHUTDOWN]),
    linux(&[SETSOCKOPT, GETSOCKOPT, SENDTO, RECVFROM, SENDMSG, RECVMSG, SENDMMSG, RECVMMSG]),
    linux(&[EVENTFD, EVENTFD2, TIMERFD_CREATE, TIMERFD_SETTIME, TIMERFD_GETTIME]),
    linux(&[CLOSE_RANGE, SENDFILE, SPLICE]),
    unsupported(&[TEE, VMSPLICE]),
];
