use crate::Policy;
use crate::numbers as nr;
use crate::testing::{World, simulate};
use crate::{Program, Step, errno};
use std::string::String;
use std::vec::Vec;

const DONT_WAIT: u64 = 0x40;
const HERE: u64 = 0x1000;
const BYTES: u64 = 0x2000;

/// A socket of a thread that is bound to its node's address.
fn socket(w: &mut World, thread: usize) -> u64 {
    let socket = w.done(thread, nr::SOCKET, &[2, 2, 0]) as u64;
    w.address(HERE, thread - 1, 700);
    assert_eq!(w.done(thread, nr::BIND, &[socket, HERE, 16]), 0);
    socket
}

fn send(w: &mut World, thread: usize, socket: u64, text: &str, to: usize) {
    w.text(BYTES, text);
    w.address(HERE, to, 700);
    let len = text.len() as i64;
    assert_eq!(w.done(thread, nr::SENDTO, &[socket, BYTES, len as u64, 0, HERE, 16]), len);
}

/// What is there by now.
fn texts(w: &mut World, thread: usize, socket: u64) -> Vec<String> {
    core::iter::from_fn(|| match w.done(thread, nr::RECVFROM, &[socket, BYTES, 4, DONT_WAIT, 0, 0]) {
        errno::EAGAIN => None,
        len => Some(w.read_text(BYTES, len as usize)),
    })
    .collect()
}

#[test]
fn each_is_one_and_says_from_whom() {
    simulate(&[0, 1], |w| {
        let (a, b) = (socket(w, 1), socket(w, 2));
        assert_eq!(w.call(2, nr::RECVFROM, &[b, BYTES, 4, 0, HERE, HERE + 50]), Step::Wait);
        send(w, 1, a, "first", 1);
        send(w, 1, a, "2", 1);
        w.memory.put_u32(HERE + 50, &[16]);
        let got = w.finish(2, nr::RECVFROM, &[b, BYTES, 4, 0, HERE, HERE + 50]) as usize;
        let text = w.read_text(BYTES, got);
        assert!(text == "firs" || text == "2", "{text}: the rest of a long one is gone");
        assert_eq!(w.memory.u32(HERE + 4).to_le_bytes(), [10, 0, 0, 1]);
        w.k.now += 1_000_000;
        assert_eq!(texts(w, 2, b).len(), 1);
        send(w, 1, a, "", 1);
        w.k.now += 1_000_000;
        assert_eq!(texts(w, 2, b), [""]);
    });
}

#[test]
fn links_lose_repeat_and_let_overtake() {
    simulate(&[0, 1], |w| {
        let (a, b) = (socket(w, 1), socket(w, 2));
        let mut sent_over = |policy: Policy| {
            w.k.links.set(0, 1, policy, w.k.now);
            for text in ["1", "2", "3", "4", "5", "6", "7", "8"] {
                send(w, 1, a, text, 1);
                w.k.now += 1_000_000;
            }
            w.k.now += 1_000_000_000;
            texts(w, 2, b)
        };
        assert_eq!(sent_over(Policy::CLEAR).concat(), "12345678");
        assert_eq!(sent_over(Policy { down: true, ..Policy::CLEAR }).len(), 0);
        let twice = sent_over(Policy { duplicate: 1_000_000, ..Policy::CLEAR });
        assert_eq!(twice.concat(), "1122334455667788");
        let some = sent_over(Policy { delay: [50_000_000, 0], reorder: 500_000, ..Policy::CLEAR });
        assert!(some.len() == 8 && !some.is_sorted(), "{some:?}");
    });
}

#[test]
fn who_is_connected_hears_one_only_and_learns_that_nobody_is_there() {
    simulate(&[0, 1, 2], |w| {
        let (a, b, c) = (socket(w, 1), socket(w, 2), socket(w, 3));
        w.address(HERE, 2, 700);
        assert_eq!(w.done(2, nr::CONNECT, &[b, HERE, 16]), 0);
        send(w, 1, a, "a", 1);
        send(w, 3, c, "c", 1);
        w.k.now += 1_000_000;
        assert_eq!(texts(w, 2, b), ["c"]);
        assert_eq!(w.done(3, nr::CLOSE, &[c]), 0);
        assert_eq!(w.done(2, nr::WRITE, &[b, BYTES, 1]), 1);
        w.k.now += 1_000_000;
        assert_eq!(w.done(2, nr::READ, &[b, BYTES, 1]), errno::ECONNREFUSED);
        assert_eq!(w.done(2, nr::RECVFROM, &[b, BYTES, 1, DONT_WAIT]), errno::EAGAIN);
    });
}

#[test]
fn a_full_buffer_drops_what_comes_and_has_room_again() {
    simulate(&[0], |w| {
        let a = socket(w, 1);
        w.address(HERE, 0, 700);
        for round in 0..5 {
            for _ in 0..9 {
                assert_eq!(w.done(1, nr::SENDTO, &[a, BYTES, 20_000, 0, HERE, 16]), 20_000);
            }
            w.k.now += 1_000_000;
            assert_eq!(texts(w, 1, a).len(), 3, "{round}");
        }
        assert_eq!(w.done(1, nr::SENDTO, &[a, BYTES, 70_000, 0, HERE, 16]), errno::EMSGSIZE);
    });
}
