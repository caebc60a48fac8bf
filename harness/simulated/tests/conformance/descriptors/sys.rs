//! Raw system calls with results that can be printed and compared.

use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream};
use std::os::fd::IntoRawFd as _;

/// Makes a system call. Returns its result, or its negative error number.
macro_rules! sys {
    ($name:ident $(, $arg:expr)*) => {{
        let args: &[i64] = &[$($arg as i64),*];
        let arg = |at: usize| args.get(at).copied().unwrap_or(0);
        // SAFETY: the tests pass pointers only to live values of the sizes that the call expects.
        match unsafe { crate::arch::syscall(crate::descriptors::sys::numbers::$name, std::array::from_fn(arg)) } {
            -1 => -i64::from(nix::errno::Errno::last_raw()),
            result => result,
        }
    }};
}
pub(super) use sys;

pub mod numbers {
    pub use libc::*;

    pub use crate::arch::{SYS_epoll_wait, SYS_fork, SYS_open, SYS_poll, SYS_select};
}

pub fn show(result: i64) -> String {
    if result < 0 { format!("{:?}", nix::errno::Errno::from_raw(-result as i32)) } else { result.to_string() }
}

pub fn kind<T>(result: std::io::Result<T>) -> Option<ErrorKind> {
    result.err().map(|error| error.kind())
}

pub fn pipe() -> [i64; 2] {
    let mut ends = [0_i32; 2];
    assert_eq!(sys!(SYS_pipe2, ends.as_mut_ptr(), 0), 0);
    // On Linux a pipe has 16 pages, and in a simulation 64 KiB whatever their size.
    if squall_arch::page_size() > 4096 {
        assert_eq!(sys!(SYS_fcntl, ends[0], libc::F_SETPIPE_SZ, 65536), 65536);
    }
    ends.map(i64::from)
}

pub fn unix_pair(kind: i32) -> [i64; 2] {
    let mut ends = [0_i32; 2];
    assert_eq!(sys!(SYS_socketpair, libc::AF_UNIX, kind, 0, ends.as_mut_ptr()), 0);
    ends.map(i64::from)
}

pub fn tcp_pair() -> [i64; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a listener");
    let client = TcpStream::connect(listener.local_addr().expect("its address")).expect("a connection");
    [client, listener.accept().expect("its other end").0].map(|end| {
        end.set_nodelay(true).expect("no delay");
        end.into_raw_fd().into()
    })
}

pub fn write(descriptor: i64, bytes: &[u8]) -> i64 {
    sys!(SYS_write, descriptor, bytes.as_ptr(), bytes.len())
}

/// The bytes of one `read`, or its error.
pub fn read(descriptor: i64, len: usize) -> Result<Vec<u8>, String> {
    let mut bytes = vec![0; len];
    let result = sys!(SYS_read, descriptor, bytes.as_mut_ptr(), len);
    bytes.truncate(usize::try_from(result).map_err(|_| show(result))?);
    Ok(bytes)
}

pub fn set_option<T>(socket: i64, level: i32, name: i32, value: T) -> i64 {
    sys!(SYS_setsockopt, socket, level, name, &raw const value, size_of::<T>())
}

/// The first `N` numbers of an option's value, or the error.
pub fn option<const N: usize>(socket: i64, level: i32, name: i32) -> Result<[i32; N], String> {
    let (mut value, mut len) = ([0; N], 4 * N as u32);
    match sys!(SYS_getsockopt, socket, level, name, value.as_mut_ptr(), &raw mut len) {
        0 => Ok(value),
        error => Err(show(error)),
    }
}

/// `sendmsg` or `recvmsg` with room for one descriptor. Returns the result, the flags and the received descriptor.
pub fn message(socket: i64, bytes: &mut [u8], flags: i32, sent: Option<i64>) -> (i64, i32, Option<i64>) {
    let mut control =
        sent.map_or([0; 6], |descriptor| [20, 0, libc::SOL_SOCKET, libc::SCM_RIGHTS, descriptor as i32, 0]);
    let mut part = [bytes.as_mut_ptr() as usize, bytes.len()];
    let mut header = [0, 0, part.as_mut_ptr() as usize, 1, control.as_mut_ptr() as usize, 20, 0];
    let result = match sent {
        Some(_) => sys!(SYS_sendmsg, socket, header.as_mut_ptr(), flags),
        None => sys!(SYS_recvmsg, socket, header.as_mut_ptr(), flags),
    };
    (result, header[6] as i32, (sent.is_none() && control[0] == 20).then_some(control[4].into()))
}

pub fn epoll_control(epoll: i64, operation: i32, descriptor: i64, events: i32, data: u64) -> i64 {
    let event = libc::epoll_event { events: events as u32, u64: data };
    sys!(SYS_epoll_ctl, epoll, operation, descriptor, &raw const event)
}

/// The data and events that an instance reports, sorted.
pub fn epoll_wait(epoll: i64, millis: i32) -> Vec<(u64, u32)> {
    let mut events = vec![libc::epoll_event { events: 0, u64: 0 }; 2000];
    let count = sys!(SYS_epoll_wait, epoll, events.as_mut_ptr(), events.len(), millis);
    let mut found: Vec<_> = events[..count as usize].iter().map(|event| (event.u64, event.events)).collect();
    found.sort_unstable();
    found
}
