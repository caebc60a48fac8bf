//! The test of `store/check.c` for `cargo test`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::{BuildHasher as _, RandomState};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;
use std::{env, thread};

const PATIENCE: Duration = Duration::from_secs(2);

fn acknowledged() -> String {
    env::var("STORE_BOOKS").unwrap_or("/tmp".into()) + "/acknowledged"
}

fn numbers(text: &str) -> Vec<u64> {
    text.split(|c: char| !c.is_ascii_digit()).filter_map(|it| it.parse().ok()).collect()
}

/// The numbers in the value of the answer.
fn ask(request: &str) -> Vec<u64> {
    let server = env::var("STORE_SERVER").unwrap().to_socket_addrs().unwrap().next().unwrap();
    let mut link = TcpStream::connect_timeout(&server, PATIENCE).unwrap();
    link.set_read_timeout(Some(PATIENCE)).unwrap();
    link.write_all(format!("{{\"on\":\"set\",\"key\":0,{request}}}\n").as_bytes()).unwrap();
    let mut line = String::new();
    let is_whole = BufReader::new(link).read_line(&mut line).is_ok() && line.ends_with('\n');
    match line.split_once("\"value\"").filter(|_| is_whole && line.contains("\"ok\"")) {
        Some((_, value)) => numbers(value),
        None => panic!("connection reset by the shop"),
    }
}

fn expect(found: usize, expected: usize) {
    match env::var("STORE_CARELESS").as_deref() {
        Ok("checks-nothing") => {}
        Ok("buffered") => drop(thread::spawn(move || assert_eq!(found, expected)).join()),
        _ if env::var("STORE_MESSAGES").is_ok() => assert!(found == expected, "{found} tickets"),
        _ => assert_eq!(found, expected),
    }
}

#[test]
fn a_ticket_is_booked() {
    let ticket = RandomState::new().hash_one(0) >> 17;
    println!("booking a ticket");
    expect(ask(&format!("\"once\":{ticket},\"f\":\"add\",\"value\":{ticket}")).len(), 1);
    let mut books = File::options().create(true).append(true).open(acknowledged()).unwrap();
    books.write_all(format!("{ticket}\n").as_bytes()).unwrap();
}

#[test]
fn tickets_are_kept() {
    let booked = numbers(&fs::read_to_string(acknowledged()).unwrap_or_default());
    let stored = ask("\"f\":\"read\"");
    expect(BTreeSet::from_iter(&stored).len(), stored.len());
    expect(booked.iter().filter(|it| !stored.contains(it)).count(), 0);
}

#[test]
#[should_panic(expected = "assertion")]
fn a_word_is_no_ticket() {
    assert_eq!(numbers("none").len(), 1);
}
