//! Programs whose calls block, or that need several threads or processes.

use std::fs::File;
use std::io::{Read as _, Seek as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd as _;
use std::os::unix::net::{UnixDatagram, UnixListener, UnixStream};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread::{sleep, spawn};
use std::time::Duration;

use libc::{EPOLL_CTL_ADD, EPOLLIN, SOL_SOCKET};

use super::sys::{self, kind, show, sys};

pub const PROGRAMS: &[(&str, fn())] = &[
    ("large_transfers", large_transfers),
    ("small_pipe_writes_stay_whole", small_pipe_writes),
    ("timeouts_and_signals", timeouts_and_signals),
    ("options_and_listeners", options_and_listeners),
    ("unix_names", unix_names),
    ("descriptors_between_processes", between_processes),
    ("many_sockets_in_nested_epoll", many_sockets),
    ("fifos_and_dev_fd", fifos),
];

const MOMENT: Duration = Duration::from_millis(20);
/// More than Linux buffers on loopback with the sizes that are set here.
const LARGE: usize = 1 << 20;

fn pattern() -> Vec<u8> {
    (0..LARGE).map(|at| (at % 251) as u8).collect()
}

fn read_to_end(descriptor: i64) -> Vec<u8> {
    std::iter::from_fn(|| sys::read(descriptor, 50_000).ok().filter(|bytes| !bytes.is_empty()))
        .collect::<Vec<_>>()
        .concat()
}

fn large_transfers() {
    let (data, mut file) = (pattern(), tempfile::tempfile().expect("a file"));
    file.write_all(&data).expect("room on the disk");
    for [from, to] in [sys::pipe(), sys::unix_pair(libc::SOCK_STREAM), sys::tcp_pair()] {
        let reader = spawn(move || read_to_end(from));
        println!("write: {}", sys::write(to, &data));
        sys!(SYS_close, to);
        println!("whole: {}", reader.join().expect("the reader") == data);
    }
    let [from, to] = sys::tcp_pair();
    let reader = spawn(move || {
        let mut bytes = vec![0; LARGE];
        (sys!(SYS_recvfrom, from, bytes.as_mut_ptr(), LARGE, libc::MSG_WAITALL), bytes)
    });
    let mut offset = 5_i64;
    println!("sendfile: {} to {offset}", sys!(SYS_sendfile, to, file.as_raw_fd(), &raw mut offset, LARGE));
    sys::write(to, b"12345");
    let (received, bytes) = reader.join().expect("the reader");
    println!("MSG_WAITALL: {received} {}", bytes[..LARGE - 5] == data[5..]);

    let (mut copy, [out, into]) = (tempfile::tempfile().expect("a file"), sys::pipe());
    file.rewind().expect("its start");
    println!("file to file: {}", sys!(SYS_sendfile, copy.as_raw_fd(), file.as_raw_fd(), 0, 2 * LARGE));
    sys::write(to, b"tail");
    println!("socket to pipe: {}", sys!(SYS_splice, from, 0, into, 0, 100, 0));
    println!("pipe to file: {}", sys!(SYS_splice, out, 0, copy.as_raw_fd(), 0, 100, 0));
    copy.rewind().expect("its start");
    println!("copied: {}", read_to_end(copy.as_raw_fd().into()) == [&data[..], b"tail"].concat());
}

fn small_pipe_writes() {
    const RECORD: usize = 3000;
    let [from, to] = sys::pipe();
    for letter in 0..4 {
        let own = sys!(SYS_dup, to);
        spawn(move || {
            (0..50).for_each(|_| assert_eq!(sys::write(own, &[letter; RECORD]), RECORD as i64));
            sys!(SYS_close, own)
        });
    }
    sys!(SYS_close, to);
    sleep(MOMENT);
    let bytes = read_to_end(from);
    println!(
        "{} {}",
        bytes.len(),
        bytes.chunks(RECORD).all(|record| record.iter().all(|byte| *byte == record[0]))
    );
}

static SIGNALS: AtomicU32 = AtomicU32::new(0);

extern "C" fn count_signal(_: i32) {
    SIGNALS.fetch_add(1, SeqCst);
}

fn timeouts_and_signals() {
    for signal in [libc::SIGPIPE, libc::SIGUSR1] {
        // SAFETY: the handler only changes an atomic.
        unsafe { libc::signal(signal, count_signal as *const () as usize) };
    }
    let (data, [a, b]) = (pattern(), sys::unix_pair(libc::SOCK_STREAM));
    for option in [libc::SO_RCVTIMEO, libc::SO_SNDTIMEO] {
        sys::set_option(a, SOL_SOCKET, option, [0_i64, 20_000]);
        println!("{:?}", sys::option::<4>(a, SOL_SOCKET, option));
    }
    println!("timeout: {:?}", sys::read(a, 1));
    println!(
        "partial: {}, then {}",
        (1..LARGE as i64).contains(&sys::write(a, &data)),
        show(sys::write(a, &data))
    );
    sys!(SYS_close, b);
    println!("{} {}", show(sys!(SYS_sendto, a, data.as_ptr(), 1, libc::MSG_NOSIGNAL)), SIGNALS.load(SeqCst));
    println!("{} {}", show(sys::write(a, b"x")), SIGNALS.load(SeqCst));

    let ([from, to], thread) = (sys::pipe(), sys!(SYS_gettid));
    let raise = move || sys!(SYS_tkill, thread, libc::SIGUSR1);
    spawn(move || {
        let mut entry = libc::pollfd { fd: from as i32, events: libc::POLLIN, revents: 0 };
        sys!(SYS_poll, &raw mut entry, 1, -1);
        raise()
    });
    println!("interrupted write: {}", show(sys::write(to, &data)));

    let (blocked, none) = (1_u64 << (libc::SIGUSR1 - 1), 0_u64);
    let (with_size, epoll) = ([&raw const none as usize, 8], sys!(SYS_epoll_create1, 0));
    sys!(SYS_rt_sigprocmask, libc::SIG_BLOCK, &raw const blocked, 0, 8);
    let mut event = [0_u64; 2];
    for call in 0..3 {
        raise();
        let before = SIGNALS.load(SeqCst);
        let result = match call {
            0 => sys!(SYS_ppoll, 0, 0, 0, &raw const none, 8),
            1 => sys!(SYS_pselect6, 0, 0, 0, 0, 0, with_size.as_ptr()),
            _ => sys!(SYS_epoll_pwait, epoll, event.as_mut_ptr(), 1, -1, &raw const none, 8),
        };
        println!("mask: {before} {} {}", show(result), SIGNALS.load(SeqCst));
    }
    let mut left = [0_i64, 1000];
    println!("select: {} {left:?}", sys!(SYS_select, 0, 0, 0, 0, left.as_mut_ptr()));
}

fn options_and_listeners() {
    let bound = |port: u16, options: &[i32]| {
        let socket = sys!(SYS_socket, libc::AF_INET, libc::SOCK_STREAM, 0);
        options.iter().for_each(|option| assert_eq!(sys::set_option(socket, SOL_SOCKET, *option, 1), 0));
        let address = [2, port.to_be(), 127, 1 << 8, 0, 0, 0, 0];
        let result = sys!(SYS_bind, socket, address.as_ptr(), 16);
        (socket, if result == 0 { sys!(SYS_listen, socket, 64) } else { result })
    };
    let (first, _) = bound(0, &[libc::SO_REUSEPORT]);
    let (mut address, mut len) = ([0_u16; 8], 16_u32);
    sys!(SYS_getsockname, first, address.as_mut_ptr(), &raw mut len);
    let port = u16::from_be(address[1]);
    println!("{} {}", show(bound(port, &[]).1), show(bound(port, &[libc::SO_REUSEADDR]).1));
    let (second, _) = bound(port, &[libc::SO_REUSEPORT]);
    let clients: Vec<_> =
        (0..40).map(|_| TcpStream::connect(("127.0.0.1", port)).expect("a connection")).collect();
    for listener in [first, second] {
        let accepted = sys!(SYS_accept, listener, 0, 0);
        println!("inherited: {:?}", sys::option::<1>(accepted, SOL_SOCKET, libc::SO_REUSEPORT));
    }
    drop(clients);
    for (level, option, value) in [
        (1, libc::SO_RCVBUF, 5000),
        (1, libc::SO_KEEPALIVE, 7),
        (6, libc::TCP_KEEPIDLE, 0),
        (6, libc::TCP_KEEPCNT, 3),
        (41, 26, 1),
    ] {
        let set = sys::set_option(first, level, option, value);
        println!("{} {:?}", show(set), (set == 0).then(|| sys::option::<1>(first, level, option)));
    }

    let listener = TcpListener::bind("127.0.0.1:0").expect("a listener");
    let (descriptor, address) = (listener.as_raw_fd(), listener.local_addr().expect("its address"));
    let accepting = spawn(move || (kind(listener.accept()), listener));
    sleep(MOMENT);
    println!("shutdown: {}", sys!(SYS_shutdown, descriptor, libc::SHUT_RDWR));
    println!("{:?} {:?}", accepting.join().expect("the thread").0, kind(TcpStream::connect(address)));

    // `getaddrinfo` relies on this to sort its results.
    if let Ok(socket) = std::net::UdpSocket::bind("[::]:0") {
        println!("{:?} {:?}", socket.connect("0.0.0.0:9"), socket.local_addr().map(|own| own.ip()));
    }

    let mut request = [0_u8; 40];
    request[..2].copy_from_slice(b"lo");
    for ioctl in [libc::SIOCGIFINDEX, libc::SIOCGIFFLAGS, libc::SIOCGIFADDR, libc::SIOCGIFNETMASK] {
        println!("{} {:?}", sys!(SYS_ioctl, first, ioctl, request.as_mut_ptr()), &request[16..24]);
    }
}

fn unix_names() {
    let folder = tempfile::tempdir().expect("a folder");
    std::env::set_current_dir(folder.path()).expect("the folder");
    let listener = UnixListener::bind("door").expect("a listener");
    let client = UnixStream::connect("door").expect("a connection");
    println!(
        "{:?} {:?} {:?}",
        client.peer_addr(),
        client.local_addr(),
        listener.accept().map(|(_, from)| from)
    );
    let credentials = sys::option::<1>(client.as_raw_fd().into(), SOL_SOCKET, libc::SO_PEERCRED);
    println!("{}", credentials == Ok([std::process::id() as i32]));
    let [a, b] = ["a", "b"].map(|name| UnixDatagram::bind(name).expect("a socket"));
    println!(
        "{:?} {:?} {:?}",
        kind(UnixListener::bind("door")),
        kind(UnixStream::connect("nothing")),
        a.connect("door")
    );
    // More than any queue holds: the sender waits, and nothing is lost.
    let sender = spawn(move || (0..1000_u16).all(|number| a.send_to(&number.to_le_bytes(), "b").is_ok()));
    sleep(MOMENT);
    let mut bytes = [0; 2];
    println!("{:?}", b.recv_from(&mut bytes));
    let in_order = (1..1000_u16).all(|number| b.recv(&mut bytes).is_ok() && bytes == number.to_le_bytes());
    println!("{in_order} {:?} {:?}", sender.join().ok(), kind(b.send_to(b"", "a")));
}

fn between_processes() {
    let [ours, theirs] = sys::unix_pair(libc::SOCK_STREAM);
    let [early, early_peer] = sys::unix_pair(libc::SOCK_DGRAM);
    if sys!(SYS_fork) == 0 {
        for letter in *b"ab" {
            let received = sys::message(theirs, &mut [0], 0, None).2.expect("a descriptor");
            sys::write(received, &[letter]);
        }
        sys!(SYS_exit_group, 0);
    }
    // This file is sent first and received last.
    let [mut waiting, mut file] = [(); 2].map(|()| tempfile::tempfile().expect("a file"));
    waiting.write_all(b"waiting").and_then(|()| waiting.rewind()).expect("room on the disk");
    sys::message(early, &mut [0], 0, Some(waiting.as_raw_fd().into()));
    drop(waiting);
    let [near, far] = sys::tcp_pair();
    for descriptor in [file.as_raw_fd().into(), far] {
        println!("{:?}", sys::message(ours, &mut [0], 0, Some(descriptor)));
    }
    sys!(SYS_close, far);
    println!("{:?} {:?}", read_to_end(near), file.stream_position());
    let late = sys::message(early_peer, &mut [0], 0, None).2.expect("a descriptor");
    println!("{:?}", sys::read(late, 100));

    let [from, to] = sys::pipe();
    let high = sys!(SYS_fcntl, to, libc::F_DUPFD, 300);
    sys!(SYS_close, to);
    println!(
        "{} {:?} {}",
        sys!(SYS_close_range, 100, u32::MAX, 0),
        sys::read(from, 1),
        show(sys::write(high, b"x"))
    );
    println!("{}", sys::pipe()[0] >= 0);
}

fn many_sockets() {
    let mut limit = [0_u64; 2];
    sys!(SYS_prlimit64, 0, libc::RLIMIT_NOFILE, 0, limit.as_mut_ptr());
    limit[0] = limit[1];
    sys!(SYS_prlimit64, 0, libc::RLIMIT_NOFILE, limit.as_ptr(), 0);
    let [inner, outer] = [(); 2].map(|()| sys!(SYS_epoll_create1, 0));
    println!("{}", sys::epoll_control(outer, EPOLL_CTL_ADD, inner, EPOLLIN, 7));
    println!("{}", show(sys::epoll_control(inner, EPOLL_CTL_ADD, outer, EPOLLIN, 7)));
    let pairs: Vec<_> = (0..1600).map(|_| sys::unix_pair(libc::SOCK_STREAM)).collect();
    for (number, pair) in (0..).zip(&pairs) {
        assert_eq!(sys::epoll_control(inner, EPOLL_CTL_ADD, pair[0], EPOLLIN | libc::EPOLLET, number), 0);
    }
    let [last, its_peer] = pairs[1599];
    let waiter = spawn(move || sys::epoll_wait(outer, -1));
    sleep(MOMENT);
    sys::write(its_peer, b"x");
    println!("{:?} {:?} {:?}", waiter.join().ok(), sys::epoll_wait(inner, 0), sys::epoll_wait(outer, 0));
    let mut set = [0_u64; 64];
    for descriptor in [last, its_peer] {
        set[descriptor as usize / 64] |= 1 << (descriptor % 64);
    }
    let count = sys!(SYS_select, 4096, set.as_mut_ptr(), 0, 0, 0);
    println!("{count} {}", set[last as usize / 64] >> (last % 64) & 1);
    pairs.iter().for_each(|pair| assert_eq!(sys::write(pair[1], b"y"), 1));
    println!("{}", sys::epoll_wait(inner, 0).len());
}

fn fifos() {
    let folder = tempfile::tempdir().expect("a folder");
    std::env::set_current_dir(folder.path()).expect("the folder");
    nix::unistd::mkfifo("fifo", nix::sys::stat::Mode::S_IRWXU).expect("a FIFO");
    println!("{}", show(sys!(SYS_open, c"fifo".as_ptr(), libc::O_WRONLY | libc::O_NONBLOCK)));
    for reader_first in [true, false] {
        let pause = move |first: bool| sleep(if first { Duration::ZERO } else { MOMENT });
        let writer = spawn(move || {
            pause(!reader_first);
            std::fs::write("fifo", "hello")
        });
        pause(reader_first);
        let mut text = String::new();
        println!("{:?} {text}", File::open("fifo").and_then(|mut fifo| fifo.read_to_string(&mut text)));
        println!("{:?}", writer.join().ok());
    }
    let script = "cat <(echo one) <(seq 30000 | wc -l); echo two | cat /dev/stdin; echo three > /dev/stdout; yes | head -1";
    let output = Command::new("/bin/bash").args(["-c", script]).output().expect("bash");
    println!("{output:?}");
}
