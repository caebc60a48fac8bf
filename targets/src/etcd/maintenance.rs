//! Maintenance tasks for etcd: compaction, defragmentation and snapshots.

use async_trait::async_trait;
use http_body_util::BodyExt as _;
use hyper::Method;
use serde::Deserialize;
use serde_json::json;
use squall_engine::Error;
use squall_engine::protocol::{Maintenance, Via};

use super::members::post;
use super::target::{CLIENT_PORT, Etcd};
use super::wire::{RangeReply, range, unbase64};
use crate::http::Http;

/// Revisions kept by the task `compact`, so that slightly lagging watchers can continue.
const KEPT: i64 = 20;
/// A snapshot is a whole number of pages followed by their SHA-256.
const PAGE: usize = 512;
const SHA_256: usize = 32;
const EMPTY_PARTS_MAX: u32 = 100;

#[async_trait]
impl Maintenance for Etcd {
    fn kinds(&self) -> Vec<String> {
        ["compact", "defragment", "snapshot", "compact-all"].map(str::to_owned).into()
    }

    async fn maintain(&self, kind: &str, node: usize, via: Via<'_>) -> Result<String, Error> {
        match kind {
            "compact" => compact(KEPT, node, via).await,
            "compact-all" => compact(0, node, via).await,
            "defragment" => {
                post(node, "/v3/maintenance/defragment", json!({}), via).await?;
                Ok("the node's database was defragmented".to_owned())
            }
            "snapshot" => {
                let bytes = read_snapshot(node, via).await?.len();
                Ok(format!("a snapshot of {bytes} bytes was read"))
            }
            other => Err(Error::Config(format!("etcd has no maintenance task `{other}`"))),
        }
    }
}

/// Compacts all but the last `kept` revisions, and waits for the compaction to reach the disk.
async fn compact(kept: i64, node: usize, via: Via<'_>) -> Result<String, Error> {
    let now =
        post(node, "/v3/kv/range", serde_json::from_str(&range("ready", false)).unwrap_or_default(), via)
            .await?;
    let now: RangeReply = serde_json::from_slice(&now)
        .map_err(|e| Error::Target(format!("cannot parse the response to a read: {e}")))?;
    let revision = now.header.revision.parse().unwrap_or(0) - kept;
    if revision < 1 {
        return Err(Error::Target(format!("nothing to compact yet: at most {kept} revisions")));
    }
    let ask = json!({ "revision": revision.to_string(), "physical": true });
    post(node, "/v3/kv/compaction", ask, via).await?;
    Ok(format!("everything before revision {revision} was compacted"))
}

/// One chunk of the gateway's snapshot stream.
#[derive(Deserialize)]
struct Line {
    result: Option<Part>,
}

#[derive(Deserialize)]
struct Part {
    /// Left out where it is empty.
    #[serde(default)]
    blob: String,
}

/// Downloads a snapshot and checks that it is complete.
pub(super) async fn read_snapshot(node: usize, via: Via<'_>) -> Result<Vec<u8>, Error> {
    let mut http = Http::connect(node, CLIENT_PORT, via).await?;
    let (status, mut body) =
        http.stream(Method::POST, "/v3/maintenance/snapshot", "{}").await.map_err(Error::Target)?;
    if status != 200 {
        return Err(Error::Target(format!("HTTP {status}")));
    }
    let (mut text, mut bytes, mut empty) = (Vec::new(), Vec::new(), 0);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|e| {
            Error::Target(format!("the snapshot was interrupted after {} bytes: {e}", bytes.len()))
        })?;
        text.extend_from_slice(&frame.into_data().unwrap_or_default());
        while let Some(end) = text.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = text.drain(..=end).collect();
            let part = part(&line).ok_or_else(|| {
                let said = squall_facts::first_chars(&String::from_utf8_lossy(&line), 200);
                Error::Target(format!("the snapshot was interrupted after {} bytes: {said}", bytes.len()))
            })?;
            // After a failed read of its database, etcd sends empty parts without end.
            empty = if part.is_empty() { empty + 1 } else { 0 };
            if empty > EMPTY_PARTS_MAX {
                return Err(Error::Target(format!(
                    "the snapshot has only empty parts after {} bytes",
                    bytes.len()
                )));
            }
            bytes.extend(part);
        }
    }
    if bytes.len() % PAGE != SHA_256 {
        let size = bytes.len();
        return Err(Error::Target(format!(
            "invalid snapshot size of {size} bytes: expected whole pages and a checksum"
        )));
    }
    Ok(bytes)
}

fn part(line: &[u8]) -> Option<Vec<u8>> {
    let line: Line = serde_json::from_slice(line).ok()?;
    unbase64(&line.result?.blob)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_of_a_snapshot_are_counted_and_errors_are_none() {
        assert_eq!(part(br#"{"result":{"remaining_bytes":"7","blob":"AAAA"}}"#), Some(vec![0; 3]));
        assert_eq!(part(br#"{"result":{"remaining_bytes":"0"}}"#), Some(Vec::new()));
        assert_eq!(part(br#"{"error":{"code":14,"message":"etcdserver: server stopped"}}"#), None);
    }
}
