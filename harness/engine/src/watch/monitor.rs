//! Watches each node over the run: who leads, in which term, and what its clock says.
//!
//! Uses the harness's own client slot, which faults leave alone, so that a leader cut off from its followers
//! is still seen to believe that it leads. What it sees goes into the log as notes.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use squall_facts::notes::{ClockOffset, Election, Term, warning};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::deployment::Deployment;
use crate::deployment::leader::Elected;
use crate::described::{Group, UNTESTED};
use crate::protocol::{NodeStatus, Status};

/// A clock offset is recorded when it has changed by more than this since the last note. Smaller changes can be
/// caused by slow replies.
const CLOCK_MOVED_SECONDS: f64 = 0.1;

/// Asks every node who leads, and writes down what changes, until dropped.
pub fn watch_nodes(deployment: Arc<Deployment>) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    if deployment.target.status().is_some() {
        for node in 0..deployment.nodes.len() {
            tasks.spawn(watch_node(deployment.clone(), node));
        }
    }
    crate::deployment::leader::watch_roles(&deployment, &mut tasks);
    crate::watch::inside::watch(&deployment, &mut tasks);
    tasks
}

async fn watch_node(deployment: Arc<Deployment>, node: usize) {
    let mut clock_noted = 0.0f64;
    let mut term_noted = None;
    let mut took = Duration::ZERO;
    while let Some(protocol) = deployment.target.status() {
        tokio::time::sleep(protocol.pause(took)).await;
        let (asked, begun) = (SystemTime::now(), Instant::now());
        let status = ask(&deployment, protocol, node).await;
        took = begun.elapsed();
        let says = status.as_ref().and_then(|s| s.durable_term.map(|term| (term, s.leads && s.term == term)));
        if let Some((term, leads)) = says.filter(|says| term_noted != Some(*says)) {
            term_noted = says;
            note_term(&deployment, node, term, leads);
        }
        if let Some(theirs) = status.and_then(|s| s.wall_clock_unix_nanos) {
            let ours = (unix_nanos(asked) + unix_nanos(SystemTime::now())) / 2;
            let offset = (theirs - ours) as f64 / 1e9;
            if (offset - clock_noted).abs() > CLOCK_MOVED_SECONDS {
                clock_noted = offset;
                note_clock(&deployment, node, offset);
            }
        }
    }
}

/// Asks a node for its role, once, and notes a leader that was not known.
async fn ask(deployment: &Deployment, protocol: &dyn Status, node: usize) -> Option<NodeStatus> {
    let asked = deployment.recorder.clock().now();
    let answer = tokio::time::timeout(protocol.patience(), protocol.status(node, deployment.via())).await;
    let Some(status) = answer.ok().and_then(Result::ok) else {
        deployment.leader.silent(node);
        return None;
    };
    if let Some(elected) = deployment.leader.saw(node, status.leads.then_some(status.term), asked) {
        note_leader(deployment, elected);
    }
    Some(status)
}

/// Polls every node once more, so that a leader elected at the very end is also recorded.
pub(crate) async fn last_look(deployment: &Arc<Deployment>) {
    let mut asked = JoinSet::new();
    for node in 0..deployment.nodes.len() {
        let deployment = deployment.clone();
        asked.spawn(async move {
            if let Some(protocol) = deployment.target.status() {
                ask(&deployment, protocol, node).await;
            }
        });
    }
    crate::watch::inside::last_look(deployment, &mut asked);
    while asked.join_next().await.is_some() {}
    warn_of_unseen_leaders(deployment);
}

/// A description's probe `leader` that never succeeds is probably wrong.
fn warn_of_unseen_leaders(deployment: &Deployment) {
    let target = &*deployment.target;
    let groups =
        Group::all(target).into_iter().filter(|group| target.described().is_some() && group.status.is_some());
    for group in groups {
        if !deployment.role_leaders.get(group.name).unwrap_or(&deployment.leader).has_seen_one() {
            let text = format!(
                "{UNTESTED}faults on the leader of `{}`, because no node was seen to lead; check the probe `leader`",
                group.name
            );
            deployment.recorder.tell(warning(None, text));
        }
    }
}

/// Nanoseconds since 1970; before 1970 is not expected of the harness's own clock.
pub fn unix_nanos(time: SystemTime) -> i128 {
    time.duration_since(UNIX_EPOCH).map_or(0, |d| d.as_nanos() as i128)
}

fn note_leader(deployment: &Deployment, elected: Elected) {
    let Elected { node, term, after } = elected;
    let name = deployment.name(node);
    let note = Election { term: Some(term), elected_after_nanos: Some(after) }
        .note(Some(&name), format!("{name} leads in term {term}"));
    deployment.recorder.tell(note);
}

fn note_term(deployment: &Deployment, node: usize, term: u64, leads: bool) {
    let name = deployment.name(node);
    let note = Term { term: Some(term), leads }
        .note(Some(&name), format!("{name} {} term {term}", if leads { "leads in" } else { "is in" }));
    deployment.recorder.tell(note);
}

fn note_clock(deployment: &Deployment, node: usize, offset: f64) {
    let name = deployment.name(node);
    let note = ClockOffset { offset_seconds: Some(offset) }
        .note(Some(&name), format!("{name} reports a clock offset of {offset:+.3} s"));
    deployment.recorder.tell(note);
}
