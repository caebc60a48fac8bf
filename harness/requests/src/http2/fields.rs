//! What faults read from the headers of HTTP/2 and gRPC, and write into them.

use std::time::Duration;

use super::frames::Headers;
use crate::errors::UNAVAILABLE;
use crate::request::{Request, is_idempotency_key};
use crate::{ErrorReply, Protocol};

pub(super) fn request(headers: &Headers) -> Request {
    let value =
        |name: &[u8]| String::from_utf8_lossy(headers.iter().find(|it| it.0 == name).map_or(&[], |it| &it.1));
    let protocol =
        if value(b"content-type").starts_with("application/grpc") { Protocol::Grpc } else { Protocol::Http };
    let has_idempotency_key = headers.iter().any(|it| is_idempotency_key(&it.0));
    Request { has_idempotency_key, ..Request::of_route(protocol, &value(b":method"), &value(b":path")) }
}

/// The headers of an error, and which error that is.
pub(super) fn error_headers(
    protocol: Protocol,
    error: &ErrorReply,
    has_acted: bool,
    retry_after: Option<u64>,
) -> (Headers, ErrorReply) {
    let error = match error {
        ErrorReply::Usual if protocol == Protocol::Grpc => ErrorReply::Grpc(UNAVAILABLE),
        ErrorReply::Usual => ErrorReply::Status(error.status(has_acted)),
        other => other.clone(),
    };
    let text = |text: &str| Some(text.to_owned());
    let all = match error {
        ErrorReply::Grpc(code) => vec![
            (":status", text("200")),
            ("content-type", text("application/grpc")),
            ("grpc-status", Some(code.to_string())),
            ("grpc-message", text("error injected by squall")),
            ("grpc-retry-pushback-ms", retry_after.map(|seconds| format!("{seconds}000"))),
        ],
        _ => {
            vec![(":status", Some(error.to_string())), ("retry-after", retry_after.map(|it| it.to_string()))]
        }
    };
    (all.into_iter().filter_map(|(name, value)| Some((name.into(), value?.into()))).collect(), error)
}

/// Adds to the timeout of gRPC. The server counts it from the headers, which arrive before a delayed message.
pub(super) fn extend_timeout(headers: &mut Headers, delay: Duration) -> Option<()> {
    let (_, value) = headers.iter_mut().find(|(name, _)| name == b"grpc-timeout")?;
    let (unit, digits) = value.split_last()?;
    let nanos = [1, 1000, 1_000_000, 1_000_000_000, 60_000_000_000, 3_600_000_000_000]
        [b"numSMH".iter().position(|it| it == unit)?];
    let timeout = Duration::from_nanos(nanos).checked_mul(str::from_utf8(digits).ok()?.parse().ok()?)?;
    // The header has at most eight digits.
    *value = format!("{}m", timeout.saturating_add(delay).as_millis().min(99_999_999)).into();
    Some(())
}
