//! Logs what nodes report of their own state, for the check `invariants`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use serde::Serialize;
use squall_facts::notes::{NodeState, StateMissing, StateSource};
use squall_history::{Entry, Note};
use tokio::task::JoinSet;

use crate::described::role_of;
use crate::protocol::Via;
use crate::watch::lives::Lives;
pub use crate::watch::logscan::{ERASED, files as logs};
pub use crate::watch::text_lines::text_lines;
use crate::{Deployment, Error};

/// While a node only makes progress, its state is logged at most this often.
const ROUTINE: Duration = Duration::from_secs(1);

/// What a node says of itself at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct State {
    /// Tells apart the consensus groups of one role.
    pub group: String,
    pub term: Option<u64>,
    /// What it calls its role, in lower case.
    pub role: Option<String>,
    /// Set only if it leads.
    pub leads: Option<bool>,
    pub commit: Option<u64>,
    /// The term of the entry at `commit`.
    pub commit_term: Option<u64>,
    /// The index at which its log ends.
    pub last: Option<u64>,
    /// The index of which `digest` is the state.
    pub applied: Option<u64>,
    pub digest: Option<String>,
    /// Why one of its fields could not be read.
    pub unreadable: Option<String>,
    /// The log that it is from. Only the states of one log are known to be in order.
    pub file: Option<String>,
    /// Whether it may be of an earlier life, because a rotation has just moved its line to another log.
    #[serde(skip)]
    pub may_be_old: bool,
}

impl State {
    /// Whether this later state could be left out without hiding much.
    fn is_progress_from(&self, before: &State) -> bool {
        (self.term, self.leads, &self.digest, &self.unreadable) == (before.term, before.leads, &None, &None)
            && self.commit >= before.commit
            // 0 counts as unknown, so the first index after it is compared with those before it.
            && (self.commit > Some(0)) == (before.commit > Some(0))
            && self.last >= before.last
            && self.commit_term == before.commit_term
            && (self.leads.is_none() || self.commit_term.is_none() || self.commit_term == self.term)
    }
}

/// A way to see a node's state.
#[derive(Clone, Debug)]
pub struct Source {
    /// For people. It is the same on all nodes of a role.
    pub name: String,
    /// The fields of [`State`] that it should give.
    pub fields: Vec<String>,
    /// The same for sources that are known to compute their digests in the same way.
    pub digest_kind: String,
    /// The time between two looks.
    pub pause: Duration,
    /// Only roles with the same cluster are compared.
    pub cluster: Option<String>,
}

/// A target whose nodes show their state.
#[async_trait]
pub trait Inside: Send + Sync {
    fn sources(&self, node: usize) -> Vec<Source>;

    /// The states that the source at this place has shown since the last look, in order. It ends in time by itself.
    /// `has_stayed_up` says that the node's programs have run since then.
    async fn look(
        &self,
        node: usize,
        source: usize,
        has_stayed_up: bool,
        via: Via<'_>,
    ) -> Result<Vec<State>, Error>;
}

fn watchers(deployment: &Arc<Deployment>) -> impl Iterator<Item = Watcher> {
    let of_node = |node: usize| {
        let sources = deployment.target.inside().map(|inside| inside.sources(node)).unwrap_or_default();
        sources.into_iter().enumerate().map(move |(place, source)| (node, place, source))
    };
    (0..deployment.nodes.len()).flat_map(of_node).map(|(node, place, source)| Watcher {
        deployment: deployment.clone(),
        node,
        place,
        source,
        lives: Lives::default(),
        latest: BTreeMap::new(),
        was_running: false,
        told: Told::Nothing,
    })
}

/// Looks at every source again and again.
pub(crate) fn watch(deployment: &Arc<Deployment>, tasks: &mut JoinSet<()>) {
    for mut watcher in watchers(deployment) {
        let Source { name, fields, pause, cluster, digest_kind } = watcher.source.clone();
        let source = StateSource {
            source: &name,
            fields: fields.iter().map(String::as_str).collect(),
            cluster: Some(cluster.as_deref().unwrap_or_default()),
            digest_kind: &digest_kind,
            described: deployment.target.described().map(|_| true),
        };
        watcher.record(source.note(None, format!("looks at {name}")));
        tasks.spawn(async move {
            loop {
                watcher.look().await;
                tokio::time::sleep(pause).await;
            }
        });
    }
}

/// Looks once more, so that the end of a log is read too.
pub(crate) fn last_look(deployment: &Arc<Deployment>, tasks: &mut JoinSet<()>) {
    for mut watcher in watchers(deployment) {
        tasks.spawn(async move { watcher.look().await });
    }
}

/// The latest state of a group, in which life it was seen, when a state was last logged, and whether this one was.
struct Latest {
    state: State,
    life: Option<u64>,
    logged: Instant,
    is_logged: bool,
}

/// What a watcher has logged so far.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Told {
    Nothing,
    Failure,
    /// A spare node has no state to give, but one that runs has.
    FailureWhileRunning,
    State,
}

struct Watcher {
    deployment: Arc<Deployment>,
    node: usize,
    place: usize,
    source: Source,
    /// Those before the last look.
    lives: Lives,
    was_running: bool,
    /// By group and log.
    latest: BTreeMap<(String, Option<String>), Latest>,
    told: Told,
}

impl Watcher {
    async fn look(&mut self) {
        let deployment = self.deployment.clone();
        let Some(inside) = deployment.target.inside() else { return };
        let now = Lives::of(&deployment, self.node);
        let (before, runs) = (std::mem::replace(&mut self.lives, now.clone()), now.is_running());
        let is_same_life = before.number(None) == now.number(None);
        let running =
            (std::mem::replace(&mut self.was_running, runs) && runs && is_same_life).then_some(true);
        // A restart may have brought a version that the source cannot read. A node with damaged data may show nothing.
        if !is_same_life && !deployment.excuses.is_spoilt(self.node) {
            self.told = self.told.min(Told::Failure);
        }
        let (why, quiet) = match inside.look(self.node, self.place, running.is_some(), deployment.via()).await
        {
            Ok(states) if states.is_empty() => ("no line of its logs matches".to_owned(), Some(true)),
            Ok(states) => {
                let after = Lives::of(&deployment, self.node);
                for state in states {
                    // A line of a log may be as old as the look before this one.
                    let [first, last] = [&before, &after].map(|it| it.number(state.file.as_deref()));
                    self.take(state, first.filter(|_| first == last));
                }
                return;
            }
            Err(why) => (why.to_string(), None),
        };
        let told = if running.is_some() { Told::FailureWhileRunning } else { Told::Failure };
        if told > self.told {
            self.told = told;
            let restarted = (!self.latest.is_empty()).then_some(true);
            self.record(
                StateMissing { source: &self.source.name, running, quiet, restarted }.note(None, why),
            );
        }
    }

    fn take(&mut self, state: State, life: Option<u64>) {
        let life = life.filter(|_| !state.may_be_old);
        let key = (state.group.clone(), state.file.clone());
        let mut new = Latest { state, life, logged: Instant::now(), is_logged: true };
        match self.latest.remove(&key) {
            Some(old) if old.life == life && old.state == new.state => new = old,
            Some(old)
                if old.life == life
                    && new.state.is_progress_from(&old.state)
                    && old.logged.elapsed() < ROUTINE =>
            {
                (new.logged, new.is_logged) = (old.logged, false);
            }
            old => {
                let unlogged = old.filter(|old| {
                    !(old.is_logged || old.life == life && new.state.is_progress_from(&old.state))
                });
                unlogged.iter().chain([&new]).for_each(|latest| self.log(latest));
            }
        }
        self.told = Told::State;
        self.latest.insert(key, new);
    }

    fn log(&self, Latest { state, life, .. }: &Latest) {
        let numbers = [
            ("term", state.term),
            ("commit index", state.commit),
            ("committed term", state.commit_term),
            ("last index", state.last),
            ("applied index", state.applied),
        ];
        let numbers: Vec<String> =
            numbers.iter().filter_map(|(name, number)| Some(format!("{name} {}", (*number)?))).collect();
        let (name, leads) =
            (self.deployment.name(self.node), if state.leads == Some(true) { "leads" } else { "reports" });
        let (target, cluster) = (&*self.deployment.target, self.source.cluster.as_deref());
        let is_harmed = self.deployment.excuses.since(self.node).is_some();
        let role = role_of(target, self.node).filter(|_| cluster.is_none());
        let logged = NodeState {
            source: &self.source.name,
            group: &format!("{}/{}", cluster.unwrap_or_default(), state.group),
            file: state.file.as_deref(),
            life: *life,
            term: state.term,
            role: state.role.as_deref(),
            leads: state.leads,
            commit: state.commit,
            commit_term: state.commit_term,
            last: state.last,
            applied: state.applied,
            digest: state.digest.as_deref(),
            digest_kind: state.digest.as_ref().map(|_| &*self.source.digest_kind),
            unreadable: state.unreadable.as_deref(),
            may_give_up: (is_harmed && target.described().is_some()).then_some(true),
            beside_job: self.lives.job(state.file.as_deref()),
            unnamed: role.map(|role| &*role.name),
            apart: role.filter(|role| role.nodes.len() > 1).map(|role| &*role.name),
        };
        self.record(logged.note(None, format!("{name} {leads}: {}", numbers.join(", "))));
    }

    fn record(&self, note: Note) {
        let node = Some(self.deployment.name(self.node));
        self.deployment.recorder.note(|time| Entry::Note(Box::new(Note { time, node, ..note })));
    }
}
