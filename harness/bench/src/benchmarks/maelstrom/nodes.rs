//! Minimal Maelstrom nodes for benchmarks.

use std::collections::BTreeSet;
use std::io::{self, BufRead as _, Read as _, Write as _};

use serde_json::{Value as Json, json};

pub(super) const ECHO: &str = "maelstrom-echo";
pub(super) const BROADCAST: &str = "maelstrom-broadcast";
pub(super) const FLOOD: &str = "maelstrom-flood";

/// The number of messages in flight per flooding node.
const AFLOAT: usize = 64;

/// Runs as the named node until standard input closes.
pub(super) fn play(name: &str) -> io::Result<()> {
    match name {
        ECHO => serve(|_, body| vec![(None, json!({ "type": "echo_ok", "echo": body["echo"] }))]),
        BROADCAST => {
            let mut seen = BTreeSet::new();
            serve(move |ids, body| broadcast(&mut seen, ids, body))
        }
        _ => flood(),
    }
}

/// Outgoing messages as (destination, body). A destination of `None` means a reply to the sender.
type Said = Vec<(Option<String>, Json)>;

/// Runs a node's message loop. `handler` receives the other nodes' names and the message body.
fn serve(mut handler: impl FnMut(&[String], &Json) -> Said) -> io::Result<()> {
    let (mut id, mut others) = (Json::Null, Vec::new());
    let mut out = io::stdout().lock();
    for line in io::stdin().lock().lines() {
        let message: Json = serde_json::from_str(&line?)?;
        let body = &message["body"];
        let said = if body["type"] == "init" {
            id = body["node_id"].clone();
            let names = body["node_ids"].as_array().into_iter().flatten().filter(|name| **name != id);
            others = names.filter_map(|name| name.as_str().map(str::to_owned)).collect();
            vec![(None, json!({ "type": "init_ok" }))]
        } else {
            handler(&others, body)
        };
        for (dest, mut body) in said {
            let dest = dest.map_or_else(
                || {
                    body["in_reply_to"] = message["body"]["msg_id"].clone();
                    message["src"].clone()
                },
                Json::from,
            );
            writeln!(out, "{}", json!({ "src": id, "dest": dest, "body": body }))?;
        }
        out.flush()?;
    }
    Ok(())
}

/// Forwards each new message to all nodes once; this network loses nothing.
fn broadcast(seen: &mut BTreeSet<i64>, others: &[String], body: &Json) -> Said {
    match body["type"].as_str() {
        Some("read") => vec![(None, json!({ "type": "read_ok", "messages": seen }))],
        Some("topology") => vec![(None, json!({ "type": "topology_ok" }))],
        Some(kind) => {
            seen.insert(body["message"].as_i64().unwrap_or_default());
            if kind == "told" {
                return Vec::new();
            }
            let tell = json!({ "type": "told", "message": body["message"] });
            let told = others.iter().map(|name| (Some(name.clone()), tell.clone()));
            told.chain([(None, json!({ "type": "broadcast_ok" }))]).collect()
        }
        None => Vec::new(),
    }
}

/// Sends an initial burst to the next node in the ring, then one message for each one received.
fn flood() -> io::Result<()> {
    let (mut input, mut out) = (io::stdin().lock(), io::stdout().lock());
    let mut first = String::new();
    input.read_line(&mut first)?;
    let init: Json = serde_json::from_str(&first)?;
    let (body, id) = (&init["body"], &init["body"]["node_id"]);
    let names = body["node_ids"].as_array().cloned().unwrap_or_default();
    let own = names.iter().position(|name| name == id).unwrap_or_default();
    let answer = json!({ "type": "init_ok", "in_reply_to": body["msg_id"] });
    writeln!(out, "{}", json!({ "src": id, "dest": init["src"], "body": answer }))?;
    let next = &names[(own + 1) % names.len()];
    let line = format!("{}\n", json!({ "src": id, "dest": next, "body": { "type": "flood" } }));
    let many = line.repeat(AFLOAT);
    out.write_all(many.as_bytes())?;
    out.flush()?;
    let mut piece = vec![0; 1 << 16];
    loop {
        let read = input.read(&mut piece)?;
        if read == 0 {
            return Ok(());
        }
        let mut count = piece[..read].iter().filter(|byte| **byte == b'\n').count();
        while count > 0 {
            let now = count.min(AFLOAT);
            out.write_all(&many.as_bytes()[..now * line.len()])?;
            count -= now;
        }
        out.flush()?;
    }
}
