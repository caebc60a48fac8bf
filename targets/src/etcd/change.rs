//! Changes of watched keys, each in one transaction.

use hyper::Method;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use squall_engine::{Completion, Operation};
use squall_history::Value;

use super::refusal::failed;
use super::watch::PREFIX;
use super::wire::{TxnReply, answer_text, base64};
use crate::http::Http;

/// How many revisions before its last change a connection reads, in turn.
const BEHIND: [i64; 4] = [0, 10, 100, 1000];

/// Makes the changes of one connection.
#[derive(Debug)]
pub(super) struct Writer {
    /// Spaces after each value, which JSON parsers ignore.
    padding: usize,
    /// The revision of the last answer.
    revision: i64,
    old_reads: usize,
}

impl Writer {
    pub(super) fn new(padding: usize) -> Self {
        Writer { padding, revision: 1, old_reads: 0 }
    }

    pub(super) async fn change(&mut self, http: &mut Http, op: &Operation) -> Completion {
        let Some(body) = self.request(op) else {
            return Completion::fail("not-asked", "a change must be a list of [key, value]");
        };
        let answer = match http.request(Method::POST, "/v3/kv/txn", body).await {
            Ok(answer) if answer.status == 200 => answer,
            Ok(answer) => return failed(op, &answer),
            Err(e) => return Completion::info("connection-broke", e),
        };
        let Some(done) = changed(&answer.body) else {
            return Completion::info("not-understood", answer_text(&answer));
        };
        self.revision = done.meta.as_ref().and_then(|meta| meta.revision).unwrap_or(self.revision);
        done
    }

    /// A change on a `replica` also reads at an old revision. If that is compacted, etcd must refuse the whole change.
    pub(super) fn request(&mut self, op: &Operation) -> Option<String> {
        let one = |write: &Value| {
            let (key, value) = write.as_pair()?;
            let key = base64(&format!("{PREFIX}{key}"));
            Some(match value {
                Value::Nil => json!({ "request_delete_range": { "key": key } }),
                value => {
                    let value = base64(&format!("{value}{}", " ".repeat(self.padding)));
                    json!({ "request_put": { "key": key, "value": value } })
                }
            })
        };
        let mut steps: Vec<Json> = op.value.as_list()?.iter().map(one).collect::<Option<_>>()?;
        if op.on == "replica" {
            let revision = (self.revision - BEHIND[self.old_reads % BEHIND.len()]).max(1);
            self.old_reads += 1;
            let key = base64(&format!("{PREFIX}0"));
            steps.push(json!({ "request_range": { "key": key, "revision": revision.to_string() } }));
        }
        Some(json!({ "success": steps }).to_string())
    }
}

#[derive(Deserialize)]
struct Response {
    response_delete_range: Option<Deleted>,
}

/// The gateway leaves out what is 0.
#[derive(Deserialize)]
struct Deleted {
    #[serde(default)]
    deleted: String,
}

/// Parses the reply to a change. The result is the new revision, or nil if there was nothing to delete.
pub(super) fn changed(body: &[u8]) -> Option<Completion> {
    let reply: TxnReply<Response> = serde_json::from_slice(body).ok()?;
    let revision: i64 = reply.header.revision.parse().ok()?;
    let idle = |r: &Response| r.response_delete_range.as_ref().is_some_and(|d| d.deleted != "1");
    let answer = if reply.responses.iter().all(idle) { Value::Nil } else { revision.into() };
    Some(Completion::ok_at(answer, revision))
}
