//! Sessions on the conversations in `fuzz/seeds/requests`. The cluster tests have real servers and drivers.

use std::sync::Arc;

use squall_cluster::Random;

use crate::http2::frames::{DATA, Frame, HEAD, HEADERS, PREFACE, WINDOW_UPDATE};
use crate::outbox::{CLIENT, SERVER};
use crate::request::Request;
use crate::session::Session;
use crate::*;

const KINDS: [(&str, &str); 5] = [
    ("http", "HEAD /v1/a, POST /orders/*, PUT /"),
    ("redis", "EXEC, MULTI, SET"),
    ("postgresql", "COMMIT, INSERT orders"),
    ("mysql", "SELECT t, UPDATE t"),
    ("grpc", "POST /a.B/Get"),
];

fn conversation(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../../fuzz/seeds/requests/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn refusing(number: u64) -> Rule {
    let harm = Harm::Error { error: ErrorReply::Usual, has_acted: false, retry_after: None };
    Rule {
        links: [(None, 0)].into(),
        port: None,
        filter: Filter::default(),
        pick: Pick::Nth(number),
        seed: 0,
        harm,
    }
}

/// Plays the first turns in pieces of `size`, with the request `refused`. Returns what the client and the server get.
fn play(name: &str, turns: usize, size: usize, refused: u64) -> ([Vec<u8>; 2], Outcome) {
    let board = Arc::<Board>::default();
    board.add(0, "", refusing(refused));
    let mut session = Session::new(board.clone(), Ends { from: None, to: 0, port: 1 });
    if name == "mysql" {
        session.expect_mysql();
    }
    for (turn, bytes) in conversation(name).split(|byte| *byte == b'~').take(turns).enumerate() {
        // The protocol is guessed from a whole first segment.
        let (first, rest) = bytes.split_at(if turn == 0 { 12 } else { 0 });
        [first].into_iter().chain(rest.chunks(size)).for_each(|piece| session.feed(turn % 2, piece));
    }
    ([CLIENT, SERVER].map(|side| session.take_bytes(side)), board.remove(0))
}

#[test]
fn requests_are_found_however_the_bytes_are_split() {
    for (name, kinds) in KINDS {
        let whole = conversation(name);
        let sent =
            [1, 0].map(|skip| Vec::from_iter(whole.split(|it| *it == b'~').skip(skip).step_by(2)).concat());
        for size in [1, 2, 7, 1000] {
            let (got, outcome) = play(name, usize::MAX, size, 0);
            assert_eq!(Vec::from_iter(outcome.kinds.iter().map(Kind::to_string)).join(", "), kinds);
            assert_eq!((&got, outcome.opaque), (&sent, vec![]), "{name} in pieces of {size}");
        }
    }
}

#[test]
fn damaged_conversations_pass_unchanged() {
    let mut random = Random::new(1);
    for whole in KINDS.map(|(name, _)| conversation(name)) {
        for _ in 0..400 {
            let mut bytes = whole.clone();
            for _ in 0..=random.below(3) {
                let at = random.below(bytes.len() as u64) as usize;
                match random.below(3) {
                    0 => bytes[at] = random.next() as u8,
                    1 => _ = bytes.remove(at),
                    _ => bytes.insert(at, b'~'),
                }
            }
            exercise(&bytes);
        }
    }
}

#[test]
fn a_refusal_waits_for_the_replies_before_it() {
    let ([client, server], _) = play("http", 1, 1000, 2);
    assert!(client.is_empty() && server.ends_with(b"{}"));
    let client = String::from_utf8(play("http", 2, 1000, 2).0[CLIENT].clone()).unwrap();
    assert!(client.contains("A: b\r\n\r\nHTTP/1.1 503 ") && !client.contains("\r\n\r\nService"), "{client}");
}

#[test]
fn a_refused_stream_leaves_headers_and_windows_in_order() {
    let frames = |mut bytes: &[u8], kind: u8| {
        let mut all = Vec::new();
        while let Some(first) = Frame::first(bytes) {
            all.extend((first.kind == kind).then(|| (first.stream, first.payload.to_vec())));
            bytes = &bytes[HEAD + first.payload.len()..];
        }
        all
    };
    let has = |block: &[u8], name: &str, value: &str| {
        loona_hpack::Decoder::new().decode(block).unwrap().contains(&(name.into(), value.into()))
    };
    let ([client, server], _) = play("grpc", 2, 5, 1);
    let (asked, answered) = (frames(&server[PREFACE.len()..], HEADERS), frames(&client, HEADERS));
    // The second request refers to the headers of the first, which the server never gets.
    assert!(matches!(&asked[..], [(3, block)] if has(block, ":path", "/a.B/Get")), "{asked:?}");
    assert!(has(&answered[0].1, "grpc-status", "14") && has(&answered[1].1, "grpc-status", "0"));
    assert_eq!(
        (frames(&client, WINDOW_UPDATE), frames(&server[PREFACE.len()..], DATA)),
        (vec![(0, vec![0, 0, 0, 7])], vec![])
    );
}

#[test]
fn mysql_gets_the_types_that_a_refused_execution_had() {
    let ([_, server], _) = play("mysql", 7, 1000, 1);
    assert!(server.ends_with(b"ROLLBACK\x0f\0\0\0\x17\x01\0\0\0\0\x01\0\0\0\0\x01\x01\0\x08"), "{server:?}");
}

#[test]
fn a_star_stays_within_its_segment() {
    let request = Request::of_route(Protocol::Http, "GET", "/orders/7/items?all");
    for (route, matches) in [
        ("/orders/*", false),
        ("/orders/*/items", true),
        ("/orders/**", true),
        ("**/it*", true),
        ("/orders", false),
    ] {
        let rule = Rule { filter: Filter { route: Some(route.into()), ..Filter::default() }, ..refusing(1) };
        assert_eq!(rule.matches(&request), Some(matches), "{route}");
    }
}

/// What the server gets of these bytes, if the request with this number gets this error.
fn forwarded(pipeline: &[u8], number: u64, error: ErrorReply) -> String {
    let board = Arc::<Board>::default();
    board.add(
        0,
        "",
        Rule { harm: Harm::Error { error, has_acted: false, retry_after: None }, ..refusing(number) },
    );
    let mut session = Session::new(board, Ends { from: None, to: 0, port: 1 });
    session.feed(CLIENT, pipeline);
    String::from_utf8(session.take_bytes(SERVER)).unwrap()
}

#[test]
fn a_pipeline_ends_at_a_fatal_error() {
    let pipeline =
        b"\0\0\0\x10\0\x03\0\0user\0a\0\0Q\0\0\0\x0dUPDATE a\0Q\0\0\0\x0dUPDATE b\0Q\0\0\0\x0bCOMMIT\0";
    let got = forwarded(pipeline, 2, ErrorReply::SqlState("57P01".into()));
    assert!(got.ends_with("UPDATE a\0H\0\0\0\x04"), "{got:?}");
}

#[test]
fn redis_stays_read_only_for_the_rest_of_a_pipeline() {
    let got = forwarded(b"*1\r\n$3\r\nSET\r\n*1\r\n$3\r\nGET\r\n*1\r\n$4\r\nSADD\r\n", 1, ErrorReply::Usual);
    assert_eq!(["SET", "GET", "SADD"].map(|verb| got.contains(verb)), [false, true, false]);
}

#[test]
fn an_error_after_the_server_has_acted_waits_for_the_end_of_its_reply() {
    use crate::http2::frames::{SETTINGS, frame, headers};
    let status = |code: &str| headers(1, &vec![(":status".into(), code.into())], false);
    let http1 = [
        "POST / HTTP/1.1\r\n\r\n",
        "HTTP/1.1 100 -\r\n\r\n",
        "HTTP/1.1 200 -\r\nContent-Length: 1\r\n\r\n",
        "a",
    ]
    .map(Vec::from);
    let http2 = [
        [PREFACE, &headers(1, &vec![(":path".into(), "/".into())], true)].concat(),
        [frame(SETTINGS, 0, 0, &[]), status("100")].concat(),
        status("200"),
        frame(DATA, 1, 1, b"a"),
    ];
    for ([request, interim, head, end], ends) in
        [(&http1, true), (&http1, false), (&http2, true), (&http2, false)]
    {
        let board = Arc::<Board>::default();
        board.add(
            0,
            "",
            Rule {
                harm: Harm::Error { error: ErrorReply::Usual, has_acted: true, retry_after: None },
                ..refusing(1)
            },
        );
        let mut session = Session::new(board, Ends { from: None, to: 0, port: 1 });
        [(CLIENT, request), (SERVER, interim), (SERVER, head)]
            .into_iter()
            .for_each(|(side, bytes)| session.feed(side, bytes));
        assert_eq!(session.take_bytes(CLIENT), *interim);
        if ends {
            session.feed(SERVER, end)
        } else {
            session.wake(session.due().unwrap().0)
        }
        assert!(session.take_bytes(CLIENT).windows(3).any(|it| it == b"502") && session.due().is_none());
    }
}

#[test]
fn a_stream_waits_alone_for_its_repetition_and_the_end_waits_for_it() {
    use crate::http2::frames::{SETTINGS, frame, headers};
    use crate::outbox::Out;
    let board = Arc::<Board>::default();
    board.add(0, "", Rule { harm: Harm::Repeat, ..refusing(1) });
    let mut session = Session::new(board, Ends { from: None, to: 0, port: 1 });
    session.feed(
        CLIENT,
        &[
            PREFACE,
            &headers(1, &vec![(":path".into(), "/".into())], true),
            &headers(3, &vec![(":path".into(), "/".into())], true),
        ]
        .concat(),
    );
    let (settings, [first, second]) =
        (frame(SETTINGS, 0, 0, &[]), [1, 3].map(|stream| frame(DATA, 1, stream, b"a")));
    session.feed(SERVER, &[&settings[..], &first, &second].concat());
    session.end(SERVER, Out::Close);
    assert_eq!((session.context.repetitions.len(), session.context.out[CLIENT].queue.len()), (1, 1));
    assert_eq!(session.take_bytes(CLIENT), [settings, second].concat());
    session.resume(1);
    assert!(matches!(session.context.out[CLIENT].queue.back(), Some(Out::Close)));
    assert_eq!(session.take_bytes(CLIENT), first);
}

#[test]
fn a_delayed_request_keeps_its_timeout_and_the_limit_on_streams() {
    use crate::http2::frames::{RST_STREAM, SETTINGS, frame, headers};
    let board = Arc::<Board>::default();
    board.add(
        0,
        "",
        Rule { harm: Harm::Delay(When::Before, std::time::Duration::from_secs(2)), ..refusing(1) },
    );
    let mut session = Session::new(board, Ends { from: None, to: 0, port: 1 });
    let call = |stream, timeout: &str| headers(stream, &vec![("grpc-timeout".into(), timeout.into())], false);
    let abandoned = [frame(DATA, 1, 1, b"a"), frame(RST_STREAM, 0, 1, &[0; 4])].concat();
    session.feed(SERVER, &frame(SETTINGS, 0, 0, &[0, 3, 0, 0, 0, 2]));
    session.feed(CLIENT, &[PREFACE, &call(1, "1S"), &abandoned, &call(3, "1S"), &call(5, "1S")].concat());
    assert_eq!(
        session.take_bytes(SERVER),
        [PREFACE, &call(1, "3000m"), &call(3, "1S"), &abandoned, &call(5, "1S")].concat()
    );
}

#[test]
fn redis_reports_a_missing_script_itself() {
    assert!(
        forwarded(b"*1\r\n$7\r\nEVALSHA\r\n", 1, ErrorReply::Redis("NOSCRIPT")).contains(&"0".repeat(40))
    );
}

#[test]
fn a_read_gets_no_error_that_only_writes_can_get() {
    assert_eq!(
        ["XACK", "RPOPLPUSH"].map(|it| protocols::redis::refuses("OOM", it)),
        [Some(false), Some(true)]
    );
    for error in ["READONLY", "OOM"] {
        let got = forwarded(b"*1\r\n$3\r\nGET\r\n*1\r\n$3\r\nSET\r\n", 1, error.parse().unwrap());
        assert_eq!(["GET", "SET"].map(|verb| got.contains(verb)), [true, false], "{error}");
    }
    let pipeline = b"\0\0\0\x10\0\x03\0\0user\0a\0\0Q\0\0\0\x0dSELECT 1\0Q\0\0\0\x0dUPDATE b\0";
    let got = forwarded(pipeline, 1, "25006".parse().unwrap());
    assert_eq!(["SELECT 1", "UPDATE"].map(|text| got.contains(text)), [true, false]);
}

#[test]
fn a_result_is_cut_among_its_rows() {
    let board = Arc::<Board>::default();
    board.add(0, "", Rule { harm: Harm::Cut, ..refusing(1) });
    let mut session = Session::new(board, Ends { from: None, to: 0, port: 1 });
    session.expect_mysql();
    session.feed(CLIENT, b"\x04\0\0\x01\0\0\0\0\x09\0\0\0\x03SELECT 1");
    session.feed(SERVER, &[&b"\x01\0\0\x01\x01"[..], &b"\x04\0\0\x05\x03row".repeat(9)].concat());
    assert_eq!(String::from_utf8(session.take_bytes(CLIENT)).unwrap().matches("row").count(), 6);
}

#[test]
fn routes_that_differ_in_a_name_are_one_kind() {
    let board = Arc::<Board>::default();
    for path in [
        "/users/all/carts",
        "/users/ann/cart",
        "/users/ann/cart",
        "/health",
        "/users/bob/cart",
        "/users/all/carts",
    ] {
        board.select(
            Ends { from: None, to: 0, port: 1 },
            &Request::of_route(Protocol::Http, "GET", path),
            false,
        );
    }
    let seen =
        Vec::from_iter(board.take_seen().into_iter().map(|it| format!("{} {}", it.count, it.kind.object)));
    assert_eq!(seen, ["2 /users/all/carts", "1 /health", "3 /users/*/cart"]);
}

#[test]
fn a_script_is_refused_as_a_write_only_if_it_is_named() {
    let kind = Kind { protocol: Protocol::Redis, verb: "EVAL".into(), object: String::new() };
    let script = Request { kind, text: String::new(), can_fail: true, has_idempotency_key: false };
    let harm = Harm::Error { error: "READONLY".parse().unwrap(), has_acted: false, retry_after: None };
    let matches = |command, keyed| {
        Rule { harm: harm.clone(), filter: Filter { command, keyed, ..Filter::default() }, ..refusing(1) }
            .matches(&script)
    };
    assert_eq!(
        [matches(None, false), matches(Some("eval".into()), false), matches(None, true)],
        [None, Some(true), Some(false)]
    );
}
