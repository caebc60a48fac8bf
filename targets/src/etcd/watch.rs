//! Watches. Each watch operation reads one slice of a stream, which is reused
//! while the connection lasts and the process resumes where it stopped.
//!
//! A slice waits up to its time limit for the first event, then collects those that follow immediately. A
//! stream occupies its connection, and both close together. A cancellation due to compaction (`canceled` with
//! `compact_revision`) is a valid result; any other end of the stream is a failure.

use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::Method;
use hyper::body::Incoming;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use squall_engine::{Completion, Operation};
use squall_history::Value;
use tokio::time::Instant;

use super::wire::{Header, Kv, base64, unbase64};
use crate::http::Http;

/// The prefix of all watched keys.
pub(super) const PREFIX: &str = "w/";
/// The exclusive end of the prefix's key range.
const PREFIX_END: &str = "w0";
/// How long a slice waits for more events after the first.
const LINGER: Duration = Duration::from_millis(10);
/// The maximum number of events per slice. Responses are never split, so the last may exceed it.
const EVENTS_MAX: usize = 2000;

/// A watch that is open.
#[derive(Debug)]
pub(super) struct Stream {
    body: Incoming,
    read: Vec<u8>,
    /// The first revision not yet received.
    next: i64,
    /// Whether the server has confirmed the watch.
    is_created: bool,
}

/// Reads one slice of a watch.
pub(super) async fn invoke(http: &mut Http, stream: &mut Option<Stream>, op: &Operation) -> Completion {
    let done = match &*op.f {
        "watch" => watch(http, stream, op).await,
        f => Err(Completion::fail("not-asked", format!("etcd's client does not support `{f}` on a watch"))),
    };
    done.unwrap_or_else(|completion| completion)
}

async fn watch(
    http: &mut Http,
    stream: &mut Option<Stream>,
    op: &Operation,
) -> Result<Completion, Completion> {
    let bad = || Completion::fail("not-asked", "a watch takes [from, milliseconds, bookmarks]");
    let [from, wait, bookmarks] = op.value.as_list().ok_or_else(bad)? else { return Err(bad()) };
    let (from, wait) = (from.as_int().ok_or_else(bad)?, wait.as_int().ok_or_else(bad)?);
    let bookmarks = bookmarks.as_bool().ok_or_else(bad)?;
    let until = Instant::now() + Duration::from_millis(wait.max(0) as u64);
    // Take the stream, so that it is dropped if it fails or is at the wrong revision.
    let mut open = match stream.take() {
        Some(open) if open.next == from => open,
        Some(_) => return Err(Completion::fail("elsewhere", "the connection watches from another revision")),
        None => Stream::open(http, from, bookmarks).await?,
    };
    match open.slice(until).await? {
        Slice::Told(answers) => {
            *stream = Some(open);
            Ok(Completion::ok(Value::list(answers)))
        }
        Slice::Compacted(at) => Ok(Completion::ok(Value::list([Value::str("compacted"), at.into()]))),
    }
}

/// The result of reading one slice.
enum Slice {
    Told(Vec<Value>),
    /// The requested revision was compacted. Holds the oldest available one.
    Compacted(i64),
}

/// The request that creates a watch, with periodic progress notifications and a request for one if `bookmark` is set.
fn watch_request(from: i64, bookmark: bool) -> String {
    let (key, range_end) = (base64(PREFIX), base64(PREFIX_END));
    let mut create =
        json!({ "key": key, "range_end": range_end, "start_revision": from.to_string(), "prev_kv": true });
    if bookmark {
        create["progress_notify"] = true.into();
    }
    let mut request = json!({ "create_request": create }).to_string();
    if bookmark {
        request += &json!({ "progress_request": {} }).to_string();
    }
    request
}

impl Stream {
    async fn open(http: &mut Http, from: i64, bookmark: bool) -> Result<Stream, Completion> {
        let opened = http.stream(Method::POST, "/v3/watch", watch_request(from, bookmark)).await;
        match opened.map_err(|e| Completion::fail("connection-broke", e))? {
            (200, body) => Ok(Stream { body, read: Vec::new(), next: from, is_created: false }),
            (status, _) => Err(Completion::fail("not-watched", format!("HTTP {status}"))),
        }
    }

    async fn slice(&mut self, until: Instant) -> Result<Slice, Completion> {
        let (mut answers, mut events, mut until) = (Vec::new(), 0, until);
        while events < EVENTS_MAX {
            let line = match tokio::time::timeout_at(until, self.line()).await {
                Ok(Ok(line)) => line,
                Err(_) => break,
                // Return the events received so far. The next slice will report the end of the stream.
                Ok(Err(_)) if !answers.is_empty() => break,
                Ok(Err(why)) => return Err(Completion::fail("stream-ended", why)),
            };
            let text = || String::from_utf8_lossy(&line).into_owned();
            match answer(&line, self.is_created) {
                Some(Answered::Created) => self.is_created = true,
                Some(Answered::Nothing) => {}
                Some(Answered::Told(told)) => {
                    self.next = self.next.max(told.last + 1);
                    events += told.events.len();
                    answers.push(Value::list(told.events));
                    // After a bookmark the slice goes on, so that it shows the events that come too late.
                    if !told.is_bookmark {
                        until = until.min(Instant::now() + LINGER);
                    }
                }
                Some(Answered::Compacted(at)) => return Ok(Slice::Compacted(at)),
                Some(Answered::Ended(why)) => return Err(Completion::fail("canceled", why)),
                None => return Err(Completion::fail("not-understood", text())),
            }
        }
        Ok(Slice::Told(answers))
    }

    /// Reads the next complete line. Cancel-safe: partial input stays buffered.
    async fn line(&mut self) -> Result<Vec<u8>, String> {
        loop {
            if let Some(end) = self.read.iter().position(|byte| *byte == b'\n') {
                let rest = self.read.split_off(end + 1);
                return Ok(std::mem::replace(&mut self.read, rest));
            }
            match self.body.frame().await {
                Some(Ok(frame)) => self.read.extend(frame.into_data().unwrap_or_default()),
                Some(Err(e)) => return Err(e.to_string()),
                None => return Err("the watch stream ended".to_owned()),
            }
        }
    }
}

#[derive(Deserialize)]
struct Line {
    result: Option<WatchReply>,
    error: Option<Json>,
}

/// The gateway leaves out what is false, 0 or empty.
#[derive(Deserialize, Default)]
#[serde(default)]
struct WatchReply {
    header: Header,
    created: bool,
    canceled: bool,
    compact_revision: String,
    cancel_reason: String,
    events: Vec<Event>,
}

#[derive(Deserialize)]
struct Event {
    /// Left out of a put.
    #[serde(default, rename = "type")]
    kind: String,
    kv: Kv,
    prev_kv: Option<Kv>,
}

/// A parsed watch response.
enum Answered {
    Created,
    /// It does not concern the watch.
    Nothing,
    Told(Events),
    Compacted(i64),
    Ended(String),
}

struct Events {
    events: Vec<Value>,
    last: i64,
    is_bookmark: bool,
}

fn answer(line: &[u8], is_created: bool) -> Option<Answered> {
    let line: Line = serde_json::from_slice(line).ok()?;
    let Some(reply) = line.result else {
        return Some(Answered::Ended(line.error?.to_string()));
    };
    if reply.canceled {
        return Some(match reply.compact_revision.parse() {
            Ok(at) if at > 0 => Answered::Compacted(at),
            _ => Answered::Ended(reply.cancel_reason),
        });
    }
    if reply.created {
        return Some(Answered::Created);
    }
    // A bookmark for the whole stream can overtake the confirmation of a watch, together with its first events. etcd's own
    // client gives it only to the watches that were confirmed.
    if reply.events.is_empty() && !is_created {
        return Some(Answered::Nothing);
    }
    if reply.events.is_empty() {
        let last: i64 = reply.header.revision.parse().ok()?;
        return Some(Answered::Told(Events {
            events: vec![Value::list([last.into()])],
            last,
            is_bookmark: true,
        }));
    }
    let events: Vec<(i64, Value)> = reply.events.iter().map(event).collect::<Option<_>>()?;
    let last = events.iter().map(|(at, _)| *at).max()?;
    Some(Answered::Told(Events {
        events: events.into_iter().map(|(_, event)| event).collect(),
        last,
        is_bookmark: false,
    }))
}

/// `[revision, key, value, value before]`.
fn event(event: &Event) -> Option<(i64, Value)> {
    let at: i64 = event.kv.mod_revision.parse().ok()?;
    let key = String::from_utf8(unbase64(&event.kv.key)?).ok()?;
    let key = serde_json::from_str::<Value>(key.strip_prefix(PREFIX)?).ok()?;
    let held = |kv: &Kv| serde_json::from_slice::<Value>(&unbase64(&kv.value)?).ok();
    let value = if event.kind == "DELETE" { Value::Nil } else { held(&event.kv)? };
    let before = match &event.prev_kv {
        Some(kv) => held(kv)?,
        None => Value::Nil,
    };
    Some((at, Value::list([at.into(), key, value, before])))
}

#[cfg(test)]
#[path = "watch_tests.rs"]
mod tests;
