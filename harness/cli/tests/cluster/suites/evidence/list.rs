//! Test cases for `server.py` whose messages do not tell whether they are assertions. It is compiled by itself.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime};

fn ask(request: &str) -> io::Result<usize> {
    let (mut peer, mut reply) = (TcpStream::connect("127.0.0.1:7777")?, String::new());
    peer.write_all(request.as_bytes())?;
    peer.read_to_string(&mut reply)?;
    reply.parse().map_err(io::Error::other)
}

fn patiently(request: &str) -> usize {
    loop {
        match ask(request) {
            Ok(length) => return length,
            Err(_) => sleep(Duration::from_millis(100)),
        }
    }
}

fn item() -> String {
    format!("+{}", SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos())
}

fn is_kept() -> bool {
    let length = patiently(&item());
    sleep(Duration::from_secs(1));
    patiently("?") >= length
}

#[test]
fn asserts() {
    assert!(is_kept(), "the list has shrunk");
}

#[test]
fn panics() {
    is_kept().then_some(()).expect("the list has shrunk");
}

#[test]
fn swallows() {
    let length = ask(&item());
    assert!(length.is_ok(), "the list has not grown: {length:?}");
}

#[test]
fn polls() {
    assert!(is_kept(), "timed out waiting for the item");
}

#[test]
fn waits() {
    let limit = Instant::now() + Duration::from_millis(1300);
    is_kept();
    assert!(Instant::now() < limit, "the item is still pending");
}
