//! Rows for sockets, pipes and other simulated descriptors.

use super::{Rows, harmless, linux, unsupported};
use crate::errno::*;
use crate::numbers::*;

const STORED: &str = "the value reads back, and only tunes performance";

#[rustfmt::skip]
pub(super) const ROWS: &[Rows] = &[
    linux(&[READ, WRITE, READV, WRITEV, CLOSE, CLOSE_RANGE, DUP, DUP2, DUP3, FCNTL, IOCTL]),
    unsupported(&[CLOSE_RANGE]).flag("CLOSE_RANGE_UNSHARE with several threads"),
    unsupported(&[DUP2, DUP3]).flag("onto the descriptors 730 to 735"),
    linux(&[FCNTL]).flag("F_GETFL").note("leaves out O_DIRECTORY, O_NOFOLLOW and O_TMPFILE"),
    unsupported(&[FCNTL]).flag("locks, leases, F_SETSIG and F_SETOWN_EX on a socket or pipe"),
    harmless(&[FCNTL], EPERM, "as with a lower `pipe-max-size`").flag("F_SETPIPE_SZ above 256 KiB"),
    harmless(&[IOCTL], EOPNOTSUPP, "as on an interface without a driver for it").flag("SIOCETHTOOL"),
    harmless(&[IOCTL], ENXIO, "as for a peer behind a router").flag("SIOCGARP"),
    unsupported(&[IOCTL]).flag("requests that change interfaces or routes"),

    linux(&[PIPE, PIPE2, SENDFILE, SPLICE, TEE, VMSPLICE]),
    unsupported(&[PIPE2]).flag("O_DIRECT"),

    linux(&[POLL, PPOLL, SELECT, PSELECT6]),
    linux(&[EPOLL_CREATE, EPOLL_CREATE1, EPOLL_CTL, EPOLL_WAIT, EPOLL_PWAIT, EPOLL_PWAIT2]),
    linux(&[EPOLL_CTL]).flag("EPOLLEXCLUSIVE").note("wakes all waiters, which Linux also may"),
    linux(&[EVENTFD, EVENTFD2, TIMERFD_CREATE, TIMERFD_SETTIME, TIMERFD_GETTIME]),
    unsupported(&[TIMERFD_SETTIME]).flag("TFD_TIMER_CANCEL_ON_SET"),

    linux(&[SOCKET]).note("TCP, UDP, Unix sockets of all types, and NETLINK_ROUTE for listing interfaces"),
    harmless(&[SOCKET], EAFNOSUPPORT, "as on a kernel without them").flag("other address families"),
    harmless(&[SOCKET], EPROTONOSUPPORT, "as on a kernel without MPTCP, SCTP or NETLINK_SOCK_DIAG; `ss` reads /proc/net instead").flag("other protocols"),
    harmless(&[SOCKET], EPERM, "as without CAP_NET_RAW").flag("SOCK_RAW"),
    linux(&[BIND]).note("there is no TIME_WAIT, so a port is free as soon as its sockets are closed"),
    linux(&[SOCKETPAIR, LISTEN, CONNECT, ACCEPT, ACCEPT4, GETSOCKNAME, GETPEERNAME, SHUTDOWN]),
    unsupported(&[CONNECT]).flag("AF_UNSPEC on a TCP connection"),

    linux(&[SENDTO, RECVFROM, SENDMSG, RECVMSG, SENDMMSG, RECVMMSG]),
    harmless(&[SENDTO], EOPNOTSUPP, "as with `tcp_fastopen` off").flag("MSG_FASTOPEN"),
    harmless(&[SENDTO], EOPNOTSUPP, "the network cannot be changed, and has no routes to list").flag("other netlink requests"),
    unsupported(&[SENDTO]).flag("MSG_OOB"),
    unsupported(&[SENDTO]).flag("MSG_MORE on UDP"),
    unsupported(&[SENDTO]).flag("multicast and broadcast"),
    linux(&[SENDMSG]).flag("SCM_RIGHTS, SCM_CREDENTIALS, and TOS, TTL and PKTINFO of IPv4 and IPv6"),
    harmless(&[SENDMSG], EPERM, "as without privileges").flag("SCM_CREDENTIALS of someone else"),
    unsupported(&[SENDMSG]).flag("other ancillary data"),
    unsupported(&[SENDMSG]).flag("hundreds of messages with descriptors in flight"),
    unsupported(&[SENDMMSG, RECVMMSG]).flag("on a stream socket"),
    unsupported(&[RECVMMSG]).flag("a timeout without MSG_WAITFORONE"),

    linux(&[SETSOCKOPT, GETSOCKOPT]),
    linux(&[SETSOCKOPT]).flag("SO_REUSEADDR, SO_REUSEPORT, SO_RCVTIMEO, SO_SNDTIMEO, SO_RCVLOWAT, SO_BROADCAST, SO_PASSCRED, \
        SO_KEEPALIVE, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, TCP_SYNCNT, TCP_USER_TIMEOUT, IP_FREEBIND, IPV6_V6ONLY"),
    linux(&[SETSOCKOPT]).flag("SO_SNDBUF, SO_RCVBUF").note("at most 256 KiB are buffered in each direction"),
    linux(&[SETSOCKOPT]).flag("SO_LINGER").note("a time of 0 resets the connection; `close` does not wait for a longer one"),
    linux(&[SETSOCKOPT]).flag("SO_TIMESTAMP, SO_TIMESTAMPNS, IP_TOS, IP_TTL, IP_PKTINFO, IP_RECVTTL, IP_RECVTOS, IPV6_UNICAST_HOPS, \
        IPV6_TCLASS, IPV6_RECVPKTINFO, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS").note("for datagrams"),
    linux(&[SETSOCKOPT]).flag("IP_RECVERR, IPV6_RECVERR").note("the next call reports the error; the error queue stays empty"),
    linux(&[SETSOCKOPT]).flag("TCP_NODELAY").note("small writes wait for an acknowledgement only on a link with a fault"),
    linux(&[SETSOCKOPT]).flag("TCP_QUICKACK").note("turning it off has no effect"),
    harmless(&[SETSOCKOPT], 0, STORED).flag("TCP_CORK, TCP_MAXSEG, TCP_DEFER_ACCEPT, TCP_FASTOPEN, \
        TCP_LINGER2, TCP_WINDOW_CLAMP, TCP_THIN_LINEAR_TIMEOUTS, TCP_NOTSENT_LOWAT"),
    harmless(&[SETSOCKOPT], 0, STORED).flag("SO_DEBUG, SO_DONTROUTE, SO_NO_CHECK, SO_PRIORITY, SO_MARK, SO_BUSY_POLL, SO_INCOMING_CPU, \
        IP_MTU_DISCOVER, IP_BIND_ADDRESS_NO_PORT, IPV6_MTU_DISCOVER, IPV6_DONTFRAG, IPV6_FLOWINFO_SEND, \
        UDPLITE_SEND_CSCOV, UDPLITE_RECV_CSCOV"),
    harmless(&[SETSOCKOPT], 0, "the value reads back; urgent data and multicast themselves are unsupported").flag("SO_OOBINLINE, \
        IP_MULTICAST_IF, IP_MULTICAST_TTL, IP_MULTICAST_LOOP, IP_MULTICAST_ALL, IPV6_MULTICAST_IF, IPV6_MULTICAST_HOPS, \
        IPV6_MULTICAST_LOOP, IPV6_MULTICAST_ALL"),
    harmless(&[SETSOCKOPT], 0, "there is one algorithm, which always reads as cubic").flag("TCP_CONGESTION"),
    harmless(&[SETSOCKOPT], ENOPROTOOPT, "as on a kernel without zero-copy, segmentation offload, kernel TLS, pacing, \
        SO_TIMESTAMPING, SO_PEERSEC, SO_ORIGINAL_DST, TCP_INQ, TCP_FASTOPEN_CONNECT and netlink options").flag("optional features"),
    unsupported(&[SETSOCKOPT]).flag("multicast groups"),
    linux(&[GETSOCKOPT]).flag("TCP_INFO").note("has the state and the segment size; the statistics are 0"),
    unsupported(&[SETSOCKOPT, GETSOCKOPT]).flag("other options"),
];
