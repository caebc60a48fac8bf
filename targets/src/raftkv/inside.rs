//! The terms, indexes and digests of Raft KV's nodes, for the check `invariants`.

use std::time::Duration;

use async_trait::async_trait;
use hyper::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use squall_engine::Error;
use squall_engine::inside::{Inside, Source, State};
use squall_engine::protocol::Via;

use super::target::CLIENT_PORT;
use crate::http::Http;

const HASH: &str = "/hash";
/// The paths, a field that each must give, and the time between two looks.
const SOURCES: [(&str, &str, Duration); 2] =
    [("/status", "term", Duration::from_millis(200)), (HASH, "digest", Duration::from_millis(500))];
const PATIENCE: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Statuses;

#[derive(Deserialize)]
struct Reply {
    role: String,
    term: u64,
    durable_term: Option<u64>,
    commit: u64,
    commit_term: Option<u64>,
    last_index: u64,
}

#[derive(Deserialize)]
struct Hashed {
    applied: u64,
    hash: serde_json::Value,
}

async fn get<T: DeserializeOwned>(node: usize, path: &str, via: Via<'_>) -> Result<T, Error> {
    let asked = async {
        Http::connect(node, CLIENT_PORT, via)
            .await?
            .request(Method::GET, path, "")
            .await
            .map_err(Error::Target)
    };
    let answer =
        tokio::time::timeout(PATIENCE, asked).await.map_err(|_| Error::Target("no response".into()))??;
    serde_json::from_slice(&answer.body)
        .map_err(|e| Error::Target(format!("cannot parse the response to {path}: {e}")))
}

#[async_trait]
impl Inside for Statuses {
    fn sources(&self, _: usize) -> Vec<Source> {
        let source = |&(path, field, pause): &(&str, &str, Duration)| Source {
            name: path.into(),
            fields: vec![field.into()],
            digest_kind: path.into(),
            pause,
            cluster: None,
        };
        SOURCES.iter().map(source).collect()
    }

    async fn look(&self, node: usize, source: usize, _: bool, via: Via<'_>) -> Result<Vec<State>, Error> {
        let path = SOURCES[source].0;
        if path == HASH {
            let Hashed { applied, hash } = get(node, path, via).await?;
            let digest = hash.as_str().map_or_else(|| hash.to_string(), str::to_owned);
            return Ok(vec![State { applied: Some(applied), digest: Some(digest), ..State::default() }]);
        }
        let Reply { role, term, durable_term, commit, commit_term, last_index } =
            get(node, path, via).await?;
        // A single node leads before its term is on the disk.
        let leads = (role == "leader" && durable_term == Some(term)).then_some(true);
        Ok(vec![State {
            term: Some(term),
            leads,
            commit: Some(commit),
            commit_term,
            last: Some(last_index),
            ..State::default()
        }])
    }
}
