//! Long transfers over faulty links. Short exchanges are compared with Linux in `tests/sockets`.

use std::vec::Vec;

use crate::file::Kind;
use crate::testing::{World, simulate};
use crate::tests::{connected, set_link};
use crate::{Policy, Program as _, Random, errno, numbers as nr};

const BYTES: u64 = 0x10_0000;
/// `MSG_DONTWAIT` and `MSG_NOSIGNAL`.
const FLAGS: u64 = 0x4040;
const MILLISECOND: u64 = 1_000_000;

/// One direction of a transfer.
#[derive(Default)]
struct Flow {
    sent: usize,
    received: Vec<u8>,
    is_over: bool,
}

/// Lets time pass, with each event at its own time.
fn pass(w: &mut World, nanos: u64) {
    let until = w.k.now + nanos;
    while w.k.timers.next() <= until {
        w.k.now = w.k.now.max(w.k.timers.next());
        w.k.fire();
    }
    w.k.now = until;
}

/// Sends `data` in both directions in writes of random sizes, and closes the connection. Returns how long that took.
fn exchange(w: &mut World, data: &[u8], random: &mut Random, mut meanwhile: impl FnMut(&mut World)) -> u64 {
    let (client, server) = connected(w);
    let (begun, ends, mut flows) = (w.k.now, [(1, client), (2, server)], [Flow::default(), Flow::default()]);
    while !flows.iter().all(|flow| flow.is_over) {
        assert!(w.k.now - begun < 600_000 * MILLISECOND, "it is stuck at {} bytes", flows[0].received.len());
        meanwhile(w);
        for (side, flow) in flows.iter_mut().enumerate() {
            let ((writer, from), (reader, to)) = (ends[side], ends[1 - side]);
            for _ in 0..random.below(50) {
                let most = [10, 10, 10, 3000][random.below(4) as usize];
                let piece = &data[flow.sent..data.len().min(flow.sent + 1 + random.below(most) as usize)];
                w.memory.write(BYTES, piece);
                match w.done(writer, nr::SENDTO, &[from, BYTES, piece.len() as u64, FLAGS]) {
                    errno::EAGAIN => break,
                    errno::EPIPE if piece.is_empty() => break,
                    sent => flow.sent += usize::try_from(sent).expect("no error"),
                }
            }
            if flow.sent == data.len() {
                w.done(writer, nr::SHUTDOWN, &[from, 1]);
            }
            match w.done(reader, nr::RECVFROM, &[to, BYTES, 1 << 16, FLAGS]) {
                errno::EAGAIN => {}
                0 => flow.is_over = true,
                len => {
                    let before = flow.received.len();
                    flow.received.resize(before + usize::try_from(len).expect("no error"), 0);
                    w.memory.read(BYTES, &mut flow.received[before..]);
                }
            }
        }
        pass(w, 20 * MILLISECOND);
    }
    assert!(flows.iter().all(|flow| flow.received == data), "the bytes have changed");
    for (thread, socket) in ends {
        assert_eq!(w.done(thread, nr::CLOSE, &[socket]), 0);
    }
    assert!(!w.k.files.iter().any(|file| matches!(file.kind, Kind::Stream | Kind::Orphan)), "an end is left");
    w.k.now - begun
}

fn data(len: usize, random: &mut Random) -> Vec<u8> {
    (0..len).map(|_| random.draw() as u8).collect()
}

#[test]
fn every_byte_arrives_once_whatever_the_links_do() {
    simulate(&[0, 1], |w| {
        let (mut random, mut weather) =
            (Random::new(w.k.streams.disk(0).draw()), Random::new(w.k.streams.disk(1).draw()));
        let policies = [
            Policy::CLEAR,
            Policy { down: true, ..Policy::CLEAR },
            Policy { loss: [300_000; 2], ..Policy::CLEAR },
            Policy { delay: [300 * MILLISECOND, 100 * MILLISECOND], ..Policy::CLEAR },
            Policy { delay: [10 * MILLISECOND, 0], reorder: 300_000, corrupt: 100_000, ..Policy::CLEAR },
            Policy { rate: 20_000, ..Policy::CLEAR },
        ];
        exchange(w, &data(150_000, &mut random), &mut random, |w| {
            if weather.below(4) == 0 {
                let from = weather.below(2);
                set_link(w, from, 1 - from, policies[weather.below(6) as usize]);
            }
        });
    });
}

#[test]
fn retransmissions_keep_to_the_bandwidth_and_use_most_of_it() {
    simulate(&[0, 1], |w| {
        let mut random = Random::new(1);
        set_link(w, 0, 1, Policy { rate: 20_000, ..Policy::CLEAR });
        let millis = exchange(w, &data(60_000, &mut random), &mut random, |_| {}) / MILLISECOND;
        assert!((3000..6000).contains(&millis), "60 kB took {millis} ms at 20 kB/s");
    });
}

#[test]
fn a_closed_socket_goes_on_retransmitting_but_not_for_ever() {
    for (seconds, wanted) in [(30, 4), (110, errno::EAGAIN)] {
        simulate(&[0, 1], move |w| {
            let (client, server) = connected(w);
            set_link(w, 0, 1, Policy { down: true, ..Policy::CLEAR });
            assert_eq!(w.done(1, nr::WRITE, &[client, BYTES, 4]), 4);
            assert_eq!(w.done(1, nr::CLOSE, &[client]), 0);
            pass(w, seconds * 1000 * MILLISECOND);
            set_link(w, 0, 1, Policy::CLEAR);
            pass(w, 200_000 * MILLISECOND);
            assert_eq!(w.done(2, nr::RECVFROM, &[server, BYTES, 9, FLAGS]), wanted);
        });
    }
}
