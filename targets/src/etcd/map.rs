//! The operations of an ordered map on etcd. Each is one request, with etcd's own order, limit and previous values.

use hyper::Method;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use squall_engine::{Completion, Operation};
use squall_history::Value;

use super::client::EtcdClient;
use super::refusal::failed;
use super::wire::{Header, Kv, answer_text, base64, encode, unbase64};
use crate::recipes::map::{Range, name};

#[derive(Deserialize)]
struct Reply {
    header: Header,
    #[serde(default, alias = "prev_kvs")]
    kvs: Vec<Kv>,
}

pub(super) async fn invoke(client: &mut EtcdClient, op: &Operation) -> Result<Completion, Completion> {
    let range = matches!(&*op.f, "scan" | "delete-range").then(|| Range::of(op)).transpose()?;
    let (path, request) = request(op, range.as_ref(), client.serializable);
    let answer = client.http.request(Method::POST, path, request.to_string()).await;
    let answer = answer.map_err(|e| Completion::unclear(op, "connection-broke", e))?;
    if answer.status != 200 {
        return Err(failed(op, &answer));
    }
    completion(op, range.as_ref(), &answer.body)
        .ok_or_else(|| Completion::unclear(op, "not-understood", answer_text(&answer)))
}

fn request(op: &Operation, range: Option<&Range>, serializable: bool) -> (&'static str, Json) {
    let mut request = match range.map(Range::names) {
        Some((from, to)) => json!({ "key": base64(&from), "range_end": base64(&to) }),
        None => json!({ "key": base64(&name(op.key.as_int().unwrap_or(0))) }),
    };
    let (path, field, value) = match &*op.f {
        "write" => ("/v3/kv/put", "value", json!(encode(&op.value))),
        "delete" | "delete-range" => ("/v3/kv/deleterange", "prev_kv", json!(true)),
        _ => ("/v3/kv/range", "serializable", json!(serializable)),
    };
    request[field] = value;
    if let Some(range) = range.filter(|_| &*op.f == "scan") {
        request["limit"] = json!(range.limit.unwrap_or(0).to_string());
        request["sort_order"] = json!(if range.is_reverse { "DESCEND" } else { "NONE" });
        request["keys_only"] = json!(range.is_keys_only);
    }
    (path, request)
}

fn completion(op: &Operation, range: Option<&Range>, body: &[u8]) -> Option<Completion> {
    let reply: Reply = serde_json::from_slice(body).ok()?;
    let row = |kv: &Kv| {
        let has_value = !range.is_some_and(|range| range.is_keys_only);
        let value = if has_value { serde_json::from_slice(&unbase64(&kv.value)?).ok()? } else { Value::Nil };
        Some((String::from_utf8(unbase64(&kv.key)?).ok()?, value))
    };
    let mut rows: Vec<(String, Value)> = reply.kvs.iter().map(row).collect::<Option<_>>()?;
    let answer = match (range, &*op.f) {
        (Some(range), _) => range.answer(rows),
        (None, "write") => op.value.clone(),
        (None, "delete") => {
            rows.pop().map_or(false.into(), |(_, old)| Value::map(vec![("value".into(), old)]))
        }
        (None, _) => rows.pop().map_or(Value::Nil, |(_, value)| value),
    };
    Some(Completion::ok_at(answer, reply.header.revision.parse().ok()?))
}
