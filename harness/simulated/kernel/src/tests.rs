//! Whole stories: programs that call the kernel, and what they see.

use crate::testing::{World, simulate};
use crate::{Call, Policy, Program as _, Step, errno, numbers as nr, own};

const HERE: u64 = 0x1000;
const THERE: u64 = 0x2000;
const WAKE: u64 = 129;
const WAIT: u64 = 128;

/// Node 1 serves, node 0 connects: their descriptors. Threads 2 and 1.
pub(crate) fn connected(w: &mut World) -> (u64, u64) {
    let server = w.done(2, nr::SOCKET, &[2, 1]) as u64;
    w.address(HERE, 1, 7000);
    assert_eq!(w.done(2, nr::BIND, &[server, HERE, 16]), 0);
    assert_eq!(w.done(2, nr::LISTEN, &[server, 128]), 0);
    let client = w.done(1, nr::SOCKET, &[2, 1]) as u64;
    assert_eq!(w.call(1, nr::CONNECT, &[client, HERE, 16]), Step::Wait);
    assert_eq!(w.call(2, nr::ACCEPT4, &[server, 0, 0, 0]), Step::Wait);
    assert_eq!(w.finish(1, nr::CONNECT, &[client, HERE, 16]), 0);
    let accepted = w.finish(2, nr::ACCEPT4, &[server, 0, 0, 0]) as u64;
    (client, accepted)
}

const CUT: Policy = Policy { down: true, ..Policy::CLEAR };

pub(crate) fn set_link(w: &mut World, from: u64, to: u64, policy: Policy) {
    w.memory.put_u64(THERE, &policy.numbers());
    assert_eq!(w.done(1, own::SET_LINK, &[from, to, THERE]), 0);
}

#[test]
fn a_connection_carries_bytes_and_its_end() {
    simulate(&[0, 1], |w| {
        let (client, server) = connected(w);
        w.text(HERE, "hello");
        assert_eq!(w.call(2, nr::READ, &[server, THERE, 100]), Step::Wait);
        let sent = w.k.now;
        assert_eq!(w.done(1, nr::WRITE, &[client, HERE, 5]), 5);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, 100]), 5);
        assert_eq!(w.read_text(THERE, 5), "hello");
        assert!(w.k.now - sent >= 100_000, "it took {} ns", w.k.now - sent);
        assert_eq!(w.call(2, nr::READ, &[server, THERE, 100]), Step::Wait);
        assert_eq!(w.done(1, nr::CLOSE, &[client]), 0);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, 100]), 0);
    });
}

#[test]
fn a_buffer_that_is_full_makes_its_writer_wait() {
    simulate(&[0, 1], |w| {
        let (client, server) = connected(w);
        let more = crate::BUFFER as u64 + 1000;
        assert_eq!(w.call(1, nr::WRITE, &[client, HERE, more]), Step::Wait);
        assert_eq!(w.call(2, nr::READ, &[server, THERE, more]), Step::Wait);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, more]), crate::BUFFER as i64);
        assert_eq!(w.finish(1, nr::WRITE, &[client, HERE, more]), more as i64);
    });
}

#[test]
fn what_is_sent_over_a_cut_link_arrives_after_it_is_healed() {
    simulate(&[0, 1], |w| {
        let (client, server) = connected(w);
        set_link(w, 0, 1, CUT);
        w.text(HERE, "late");
        assert_eq!(w.done(1, nr::WRITE, &[client, HERE, 4]), 4);
        assert_eq!(w.done(2, nr::WRITE, &[server, HERE, 4]), 4);
        assert_eq!(w.call(1, nr::READ, &[client, THERE, 9]), Step::Wait);
        assert_eq!(w.finish(1, nr::READ, &[client, THERE, 9]), 4, "the other direction is open");
        // Three seconds later.
        w.memory_time(HERE, 3_000_000_000);
        assert_eq!(w.call(1, nr::NANOSLEEP, &[HERE, 0]), Step::Wait);
        assert_eq!(w.finish(1, nr::NANOSLEEP, &[HERE, 0]), 0);
        assert_eq!(w.done(2, nr::RECVFROM, &[server, THERE, 9, 0x40]), errno::EAGAIN);
        set_link(w, 0, 1, Policy::CLEAR);
        assert_eq!(w.call(2, nr::READ, &[server, THERE, 9]), Step::Wait);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, 9]), 4);
        assert_eq!(w.read_text(THERE, 4), "late");
    });
}

#[test]
fn a_link_that_resets_ends_connections_and_refuses_new_ones() {
    simulate(&[0, 1], |w| {
        let (client, server) = connected(w);
        set_link(w, 0, 1, Policy { reset: true, ..Policy::CLEAR });
        assert_eq!(w.done(1, nr::WRITE, &[client, HERE, 4]), 4);
        assert_eq!(w.call(1, nr::READ, &[client, THERE, 9]), Step::Wait);
        assert_eq!(w.finish(1, nr::READ, &[client, THERE, 9]), errno::ECONNRESET);
        // The other end does not know until it sends something.
        assert_eq!(w.done(2, nr::RECVFROM, &[server, THERE, 9, 0x40]), errno::EAGAIN);
        assert_eq!(w.done(2, nr::WRITE, &[server, HERE, 4]), 4);
        assert_eq!(w.call(2, nr::READ, &[server, THERE, 9]), Step::Wait);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, 9]), errno::ECONNRESET);
        let another = w.done(1, nr::SOCKET, &[2, 1]) as u64;
        w.address(HERE, 1, 7000);
        assert_eq!(w.call(1, nr::CONNECT, &[another, HERE, 16]), Step::Wait);
        assert_eq!(w.finish(1, nr::CONNECT, &[another, HERE, 16]), errno::ECONNREFUSED);
    });
}

#[test]
fn a_flipped_bit_arrives_if_nobody_notices() {
    simulate(&[0, 1], |w| {
        let (client, server) = connected(w);
        set_link(w, 0, 1, Policy { corrupt: 1_000_000, undetected: true, ..Policy::CLEAR });
        w.memory.put_u64(HERE, &[0]);
        assert_eq!(w.done(1, nr::WRITE, &[client, HERE, 8]), 8);
        assert_eq!(w.call(2, nr::READ, &[server, THERE, 9]), Step::Wait);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, 9]), 8);
        assert_eq!(w.memory.u64(THERE).count_ones(), 1);
    });
}

#[test]
fn nobody_listening_refuses_and_a_cut_link_does_not_answer() {
    simulate(&[0, 1], |w| {
        let client = w.done(1, nr::SOCKET, &[2, 1]) as u64;
        w.address(HERE, 1, 7000);
        assert_eq!(w.call(1, nr::CONNECT, &[client, HERE, 16]), Step::Wait);
        assert_eq!(w.finish(1, nr::CONNECT, &[client, HERE, 16]), errno::ECONNREFUSED);
        set_link(w, 1, 0, CUT);
        let begun = w.k.now;
        assert_eq!(w.call(1, nr::CONNECT, &[client, HERE, 16]), Step::Wait);
        assert_eq!(w.finish(1, nr::CONNECT, &[client, HERE, 16]), errno::ETIMEDOUT);
        assert_eq!((w.k.now - begun) / 1_000_000_000, 127, "as Linux with six more attempts");
    });
}

#[test]
fn an_edge_is_told_once_and_a_level_as_long_as_it_lasts() {
    simulate(&[0], |w| {
        let event = w.done(1, nr::EVENTFD2, &[0, 0x800]) as u64;
        for (flags, again) in [(1u32 << 31, 0), (0, 1)] {
            let epoll = w.done(1, nr::EPOLL_CREATE1, &[0]) as u64;
            w.memory.put_u32(HERE, &[1 | flags]);
            w.memory.put_u64(HERE + crate::arch::EPOLL_DATA, &[77]);
            assert_eq!(w.done(1, nr::EPOLL_CTL, &[epoll, 1, event, HERE]), 0);
            assert_eq!(w.done(1, nr::EPOLL_CTL, &[epoll, 1, event, HERE]), errno::EEXIST);
            w.memory.put_u64(HERE, &[1]);
            assert_eq!(w.done(1, nr::WRITE, &[event, HERE, 8]), 8);
            assert_eq!(w.done(1, nr::EPOLL_WAIT, &[epoll, THERE, 8, 0]), 1);
            assert_eq!(w.memory.u32(THERE + crate::arch::EPOLL_DATA), 77);
            assert_eq!(w.done(1, nr::EPOLL_WAIT, &[epoll, THERE, 8, 0]), again);
            assert_eq!(w.done(1, nr::READ, &[event, HERE, 8]), 8);
            assert_eq!(w.done(1, nr::EPOLL_WAIT, &[epoll, THERE, 8, 0]), 0);
        }
        assert_eq!(w.done(1, nr::READ, &[event, HERE, 8]), errno::EAGAIN);
    });
}

#[test]
fn a_futex_wakes_its_first_waiter_and_a_time_ends_the_other() {
    simulate(&[0], |w| {
        w.k.current = 1;
        let (second, third) = (w.k.clone_thread(0, 0).unwrap(), w.k.clone_thread(0, 0).unwrap());
        w.memory.put_u32(HERE, &[7]);
        w.memory_time(THERE, 5_000_000);
        assert_eq!(w.done(1, nr::FUTEX, &[HERE, WAIT, 8, 0]), errno::EAGAIN);
        assert_eq!(w.call(1, nr::FUTEX, &[HERE, WAIT, 7, 0]), Step::Wait);
        let begun = w.k.now;
        assert_eq!(w.call(second, nr::FUTEX, &[HERE, WAIT, 7, THERE]), Step::Wait);
        assert_eq!(w.done(third, nr::FUTEX, &[HERE, WAKE, 1]), 1);
        assert_eq!(w.finish(1, nr::FUTEX, &[HERE, WAIT, 7, 0]), 0);
        assert_eq!(w.call(third, nr::FUTEX, &[THERE, WAIT, 5_000_000, 0]), Step::Done(errno::EAGAIN));
        assert_eq!(w.call(1, nr::EXIT, &[0]), Step::Gone);
        w.k.current = third as u16;
        assert_eq!(w.call(third, nr::EXIT, &[0]), Step::Gone);
        assert_eq!(w.finish(second, nr::FUTEX, &[HERE, WAIT, 7, THERE]), errno::ETIMEDOUT);
        assert!(w.k.now >= begun + 5_000_000);
    });
}

#[test]
fn a_kill_ends_connections_and_tells_the_parent() {
    simulate(&[0, 1], |w| {
        let (_, server) = connected(w);
        let (child, thread) = w.k.spawn(0, 2).unwrap();
        w.k.processes[child].real = 4242;
        let id = w.k.processes[child].id;
        assert_eq!(w.done(thread, nr::GETPID, &[]), i64::from(id));
        assert_eq!(w.call(2, nr::WAIT4, &[u64::MAX, THERE, 0]), Step::Wait);
        assert_eq!(w.done(1, nr::KILL, &[u64::from(id), 9]), 0);
        assert_eq!(w.memory.ended, [4242]);
        assert_eq!(w.finish(2, nr::WAIT4, &[u64::MAX, THERE, 0]), i64::from(id));
        assert_eq!(w.memory.u32(THERE), 9);
        assert_eq!(w.done(2, nr::WAIT4, &[u64::MAX, THERE, 0]), errno::ECHILD);
        let own = u64::from(w.k.processes[1].id);
        assert_eq!(w.call(1, nr::KILL, &[own, 15]), Step::Exit(143));
        w.k.current = 2;
        assert_eq!(w.call(2, nr::READ, &[server, THERE, 9]), Step::Wait);
        assert_eq!(w.finish(2, nr::READ, &[server, THERE, 9]), 0);
    });
}

#[test]
fn a_handler_gets_its_signal_when_it_is_not_blocked() {
    simulate(&[0], |w| {
        let own = w.done(1, nr::GETPID, &[]) as u64;
        w.memory.put_u64(HERE, &[0x5000, 0, 0x6000, 0]);
        assert_eq!(w.done(1, nr::RT_SIGACTION, &[10, HERE, 0, 8]), 0);
        w.memory.put_u64(THERE, &[1 << 9]);
        assert_eq!(w.done(1, nr::RT_SIGPROCMASK, &[0, THERE, 0, 8]), 0);
        assert_eq!(w.done(1, nr::KILL, &[own, 10]), 0);
        assert!(w.k.deliver().is_none());
        assert_eq!(w.done(1, nr::RT_SIGPROCMASK, &[1, THERE, 0, 8]), 0);
        let delivery = w.k.deliver().unwrap();
        assert_eq!((delivery.signal, delivery.action.handler, delivery.blocked), (10, 0x5000, 0));
        assert!(w.k.deliver().is_none());
        assert_ne!(w.k.me().blocked, 0, "while it runs it is not called again");
        w.k.returned(delivery.blocked);
        assert_eq!(w.k.me().blocked, 0);
        // A call that waits is interrupted.
        w.memory_time(HERE, 1_000_000_000);
        assert_eq!(w.done(1, nr::KILL, &[own, 10]), 0);
        assert_eq!(w.call(1, nr::NANOSLEEP, &[HERE, 0]), Step::Wait);
        assert_eq!(w.finish(1, nr::NANOSLEEP, &[HERE, 0]), errno::EINTR);
    });
}

#[test]
fn a_signal_without_a_handler_ends_who_no_longer_blocks_it() {
    simulate(&[0], |w| {
        let own = w.done(1, nr::GETPID, &[]) as u64;
        w.memory.put_u64(THERE, &[1 << 14 | 1 << 16]);
        assert_eq!(w.done(1, nr::RT_SIGPROCMASK, &[0, THERE, 0, 8]), 0);
        // SIGTERM, and SIGCHLD, at which nothing happens.
        assert_eq!(w.done(1, nr::KILL, &[own, 15]), 0);
        assert_eq!(w.done(1, nr::KILL, &[own, 17]), 0);
        assert!(w.k.deliver().is_none());
        assert_eq!(w.done(1, nr::RT_SIGPROCMASK, &[1, THERE, 0, 8]), 0);
        assert_eq!(w.k.deliver().map(|delivery| (delivery.signal, delivery.action.handler)), Some((15, 0)));
        assert!(w.k.deliver().is_none());
    });
}

#[test]
fn who_is_stopped_does_not_run() {
    simulate(&[0, 1], |w| {
        let other = w.done(2, nr::GETPID, &[]) as u64;
        assert_eq!(w.done(1, own::IS_STOPPED, &[other]), 0);
        assert_eq!(w.done(1, nr::KILL, &[other, 19]), 0);
        assert_eq!(w.done(1, own::IS_STOPPED, &[other]), 1);
        assert!((0..100).all(|_| w.k.pick() == Some(1)));
        assert_eq!(w.done(1, nr::KILL, &[other, 18]), 0);
        assert!((0..100).any(|_| w.k.pick() == Some(2)));
    });
}

#[test]
fn if_nobody_can_ever_run_that_is_said() {
    simulate(&[0], |w| {
        assert_eq!(w.call(1, nr::FUTEX, &[HERE, WAIT, 0, 0]), Step::Wait);
        assert_eq!(w.k.pick(), None);
    });
}

#[test]
fn what_is_not_simulated_is_not_passed_on() {
    simulate(&[0], |w| {
        assert_eq!(w.call(1, nr::PTRACE, &[0]), Step::Done(errno::ENOSYS));
        assert!(w.memory.native.is_empty());
        assert_eq!(nr::name(nr::PTRACE), Some("PTRACE"));
    });
}

#[test]
fn the_seed_decides_who_runs() {
    let order = |seed: u64| {
        let body = move || {
            let mut w = World::new(seed, &[0, 1, 2, 3]);
            (0..64)
                .map(|_| {
                    let next = w.k.pick().unwrap();
                    w.k.current = next as u16;
                    next
                })
                .collect::<std::vec::Vec<_>>()
        };
        std::thread::Builder::new().stack_size(256 << 20).spawn(body).unwrap().join().unwrap()
    };
    assert_eq!(order(1), order(1));
    assert_ne!(order(1), order(2));
}

#[test]
fn registers_that_a_call_does_not_use_do_not_count() {
    simulate(&[0], |w| {
        let record = |w: &mut World, number: u64, third: u64| {
            w.k.leave(&Call { number, args: [1, 2, third, 0, 0, 0] }, 0).0.args
        };
        assert_eq!(record(w, nr::CLOCK_GETTIME, 7), [1, 2, 0]);
        assert_eq!(record(w, nr::GETTID, 7), [0; 3]);
        assert_eq!(record(w, nr::READ, 7), [1, 2, 7]);
    });
}

fn set_option(w: &mut World, thread: usize, socket: u64, [level, name]: [u64; 2], value: u32) {
    w.memory.put_u32(THERE, &[value]);
    assert_eq!(w.done(thread, nr::SETSOCKOPT, &[socket, level, name, THERE, 4]), 0);
}

/// Blocks thread 1 in a read. Returns its result, and after how many whole seconds it came.
fn read_ends(w: &mut World, socket: u64) -> (i64, u64) {
    let begun = w.k.now;
    assert_eq!(w.call(1, nr::READ, &[socket, THERE, 9]), Step::Wait);
    (w.finish(1, nr::READ, &[socket, THERE, 9]), (w.k.now - begun + 1_000_000) / 1_000_000_000)
}

#[test]
fn a_sender_gives_up_on_a_cut_link() {
    simulate(&[0, 1], |w| {
        let (client, _) = connected(w);
        set_link(w, 0, 1, CUT);
        assert_eq!(w.done(1, nr::WRITE, &[client, HERE, 4]), 4);
        assert_eq!(read_ends(w, client), (errno::ETIMEDOUT, 924));
    });
    simulate(&[0, 1], |w| {
        let (client, _) = connected(w);
        // TCP_USER_TIMEOUT.
        set_option(w, 1, client, [6, 18], 20_000);
        set_link(w, 0, 1, CUT);
        assert_eq!(w.done(1, nr::WRITE, &[client, HERE, 4]), 4);
        assert_eq!(read_ends(w, client), (errno::ETIMEDOUT, 20));
    });
}

#[test]
fn keepalive_ends_a_connection_only_if_its_probes_get_no_answer() {
    simulate(&[0, 1], |w| {
        let (client, _) = connected(w);
        // SO_KEEPALIVE, TCP_KEEPIDLE, TCP_KEEPINTVL and TCP_KEEPCNT.
        for (option, value) in [([1, 9], 1), ([6, 4], 10), ([6, 5], 2), ([6, 6], 3)] {
            set_option(w, 1, client, option, value);
        }
        w.memory_time(HERE, 101_000_000_000);
        assert_eq!(w.call(1, nr::NANOSLEEP, &[HERE, 0]), Step::Wait);
        assert_eq!(w.finish(1, nr::NANOSLEEP, &[HERE, 0]), 0);
        set_link(w, 1, 0, CUT);
        assert_eq!(read_ends(w, client), (errno::ETIMEDOUT, 9 + 3 * 2));
    });
}

#[test]
fn data_for_a_closed_socket_is_rejected_once_the_link_works_again() {
    simulate(&[0, 1], |w| {
        let (client, server) = connected(w);
        set_link(w, 0, 1, CUT);
        assert_eq!(w.done(2, nr::CLOSE, &[server]), 0);
        assert_eq!(read_ends(w, client).0, 0);
        let all = crate::BUFFER as u64;
        assert_eq!(w.done(1, nr::SENDTO, &[client, HERE, all, 0x4000]), all as i64);
        set_link(w, 0, 1, Policy::CLEAR);
        assert_eq!(w.call(1, nr::SENDTO, &[client, HERE, 1, 0x4000]), Step::Wait);
        assert_eq!(w.finish(1, nr::SENDTO, &[client, HERE, 1, 0x4000]), errno::EPIPE);
    });
}

#[test]
fn a_change_wakes_only_those_who_wait_for_that_file() {
    simulate(&[0], |w| {
        let [watched, other] = [(); 2].map(|()| w.done(1, nr::EVENTFD2, &[0, 0]) as u64);
        let writer = w.k.clone_thread(0, 0).unwrap();
        w.memory.put_u32(THERE, &[watched as u32, 1]);
        w.memory.put_u64(HERE, &[1]);
        assert_eq!(w.call(1, nr::POLL, &[THERE, 1, u64::MAX]), Step::Wait);
        assert_eq!(w.done(writer, nr::WRITE, &[other, HERE, 8]), 8);
        assert_eq!(w.k.threads[1].state, crate::State::Waiting);
        assert_eq!(w.done(writer, nr::WRITE, &[watched, HERE, 8]), 8);
        assert_eq!(w.k.threads[1].state, crate::State::Runnable);
    });
}

#[test]
fn socket_features_that_are_missing_are_recorded() {
    simulate(&[0, 1], |w| {
        let (client, _) = connected(w);
        // MSG_OOB, IP_ADD_MEMBERSHIP and SO_ATTACH_FILTER.
        assert!(w.done(1, nr::SENDTO, &[client, HERE, 1, 1]) < 0);
        assert!(w.done(1, nr::SETSOCKOPT, &[client, 0, 35, HERE, 8]) < 0);
        assert!(w.done(1, nr::SETSOCKOPT, &[client, 1, 26, HERE, 16]) < 0);
        assert_eq!(w.k.uses.all().len(), 3);
    });
}
