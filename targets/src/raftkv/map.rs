//! The operations of an ordered map on Raft KV. The store neither scans in reverse nor deletes ranges: the client turns the rows
//! round, and deletes them in a guarded transaction.

use hyper::Method;
use serde::Deserialize;
use serde_json::json;
use squall_engine::{Completion, Operation};
use squall_history::Value;

use super::client::{KvClient, answer_text, refused};
use crate::recipes::map::{Range, name};

#[derive(Deserialize)]
struct Reply {
    results: [Step; 1],
    version: i64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Step {
    key: String,
    value: Value,
    existed: bool,
    items: Vec<Step>,
    more: bool,
}

pub(super) async fn invoke(client: &mut KvClient, op: &Operation) -> Result<Completion, Completion> {
    let (range, key) =
        (op.key.is_nil().then(|| Range::of(op)).transpose()?, name(op.key.as_int().unwrap_or(0)));
    let step = match (&range, &*op.f) {
        (Some(range), _) => {
            let (start, end) = range.names();
            json!({ "op": "range", "start": start, "end": end, "limit": range.limit.filter(|_| !range.is_reverse) })
        }
        (None, "write") => json!({ "op": "write", "key": key, "value": op.value }),
        (None, f) => json!({ "op": f, "key": key }),
    };
    let path = format!("/txn{}", if op.read_only { client.query() } else { String::new() });
    let answer = client.request(Method::POST, &path, json!({ "then": [step] }).to_string()).await;
    let answer = answer.map_err(|e| Completion::unclear(op, "connection-broke", e))?;
    if answer.status != 200 {
        return Err(refused(op, &answer));
    }
    let Reply { results: [mut done], version } = serde_json::from_slice(&answer.body)
        .map_err(|_| Completion::unclear(op, "not-understood", answer_text(&answer)))?;
    let answer = match (range, &*op.f) {
        (Some(range), _) if range.is_reverse && done.more => {
            return Err(Completion::fail("too-many-rows", "the range has too many rows to turn them round"));
        }
        (Some(range), _) => {
            if range.is_reverse {
                done.items.reverse();
                done.items.truncate(range.limit.unwrap_or(usize::MAX));
            }
            range.answer(done.items.into_iter().map(|row| (row.key, row.value)))
        }
        (None, "write") => op.value.clone(),
        (None, "delete") => Value::map(vec![("found".into(), done.existed.into())]),
        (None, _) => done.value,
    };
    Ok(Completion::ok_at(answer, version))
}
