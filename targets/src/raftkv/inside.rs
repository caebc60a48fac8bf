//! The terms and indexes of Raft KV's nodes, for the check `invariants`.

use std::time::Duration;

use async_trait::async_trait;
use hyper::Method;
use serde::Deserialize;
use squall_engine::Error;
use squall_engine::inside::{Inside, Source, State};
use squall_engine::protocol::Via;

use super::target::CLIENT_PORT;
use crate::http::Http;

const PAUSE: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Statuses;

#[derive(Deserialize)]
struct Reply {
    role: String,
    term: u64,
    durable_term: Option<u64>,
    commit: u64,
    last_index: u64,
}

#[async_trait]
impl Inside for Statuses {
    fn sources(&self, _: usize) -> Vec<Source> {
        vec![Source { name: "/status".into(), fields: vec!["term".into()], pause: PAUSE }]
    }

    async fn look(&self, node: usize, _: usize, via: Via<'_>) -> Result<Vec<State>, Error> {
        let asked = async {
            Http::connect(node, CLIENT_PORT, via)
                .await?
                .request(Method::GET, "/status", "")
                .await
                .map_err(Error::Target)
        };
        let answer = tokio::time::timeout(PATIENCE, asked)
            .await
            .map_err(|_| Error::Target("no response".into()))??;
        let Reply { role, term, durable_term, commit, last_index } = serde_json::from_slice(&answer.body)
            .map_err(|e| Error::Target(format!("cannot parse the status response: {e}")))?;
        // A single node leads before its term is on the disk.
        let leads = (role == "leader" && durable_term == Some(term)).then_some(true);
        Ok(vec![State {
            term: Some(term),
            leads,
            commit: Some(commit),
            last: Some(last_index),
            ..State::default()
        }])
    }
}
