//! Membership changes for Raft KV, one at a time through the leader. A new node joins as a learner and is
//! promoted later.

use async_trait::async_trait;
use hyper::Method;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use squall_cluster::Program;
use squall_engine::Error;
use squall_engine::protocol::{Layout, Members, Target as _, Via};

use super::client::ErrorReply;
use super::target::{CLIENT_PORT, PEER_PORT, RaftKv};
use crate::http::Http;

#[derive(Deserialize)]
struct StatusReply {
    members: Vec<String>,
    members_index: u64,
    commit: u64,
    learners: Vec<String>,
}

async fn status(ask: usize, via: Via<'_>) -> Result<StatusReply, Error> {
    let mut http = Http::connect(ask, CLIENT_PORT, via).await?;
    let answer = http.request(Method::GET, "/status", "").await.map_err(Error::Target)?;
    serde_json::from_slice(&answer.body)
        .map_err(|e| Error::Target(format!("cannot parse the status response: {e}")))
}

/// A node's response to a membership change.
enum Answered {
    Done,
    /// The leader refuses it as things stand.
    Refused(String),
}

async fn change(ask: usize, change: Json, via: Via<'_>) -> Result<Answered, Error> {
    let mut http = Http::connect(ask, CLIENT_PORT, via).await?;
    let answer = http.request(Method::POST, "/members", change.to_string()).await.map_err(Error::Target)?;
    if answer.status == 200 {
        return Ok(Answered::Done);
    }
    let why = format!("HTTP {}: {}", answer.status, String::from_utf8_lossy(&answer.body));
    match serde_json::from_slice::<ErrorReply>(&answer.body) {
        Ok(reply) if reply.error == "member_change" => Ok(Answered::Refused(why)),
        _ => Err(Error::Target(why)),
    }
}

/// Treats a refusal as an error.
fn made(answered: Answered) -> Result<(), Error> {
    match answered {
        Answered::Done => Ok(()),
        Answered::Refused(why) => Err(Error::Target(why)),
    }
}

#[async_trait]
impl Members for RaftKv {
    async fn members(&self, ask: usize, via: Via<'_>) -> Result<Vec<String>, Error> {
        // Make a lagging node catch up first, and report only a committed configuration.
        self.ready(ask, via).await?;
        let status = status(ask, via).await?;
        match status.members_index <= status.commit {
            true => Ok(status.members),
            false => Err(Error::Target("a membership change is not committed yet".into())),
        }
    }

    async fn remove(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        made(change(ask, json!({ "remove": { "id": via.layout.nodes[node].name } }), via).await?)
    }

    async fn add(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        let id = &via.layout.nodes[node].name;
        if status(ask, via).await?.learners.contains(id) {
            // The leader refuses to promote a lagging learner; the caller retries later. A reply from a
            // non-leader is an error, so that the caller tries another node.
            return change(ask, json!({ "promote": { "id": id } }), via).await.map(drop);
        }
        let address = via.layout.socket(node, PEER_PORT).to_string();
        made(change(ask, json!({ "add_learner": { "id": id, "address": address } }), via).await?)
    }

    fn joining(&self, node: usize, _members: &[usize], layout: &Layout) -> Vec<Program> {
        let mut programs = self.programs(node, layout);
        for program in &mut programs {
            program.argv.push("--join".into());
        }
        programs
    }

    fn keeps_data(&self) -> bool {
        true
    }
}
