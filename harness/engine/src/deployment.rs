//! A target deployed on a cluster: what faults act on.
//!
//! Several active faults may affect the same node or link, so no fault changes a link or kills a node directly.
//! Each registers a request under its own id, and the combination of all requests is applied. A node restarts when
//! the last fault that holds it down releases it.

mod children;
pub(crate) mod excuses;
mod fail_stop;
mod failed_children;
pub(crate) mod fate;
pub(crate) mod layers;
pub(crate) mod leader;
mod life;
pub(crate) mod lifecycle;
pub mod losses;
mod own_exits;
pub(crate) mod proxy;
pub(crate) mod published;
mod quiet;
pub(crate) mod ready;
pub(crate) mod taps;
mod turns;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use squall_cluster::{
    ClientNet, Disk, DiskFault, Endpoint, Exit, Limits, Links, Node, Program, ProgramState,
};
use squall_facts::faults::Trait;
use tokio::sync::Mutex as AsyncMutex;

use crate::Error;
use crate::deployment::excuses::Excuses;
use crate::deployment::layers::{Layers, Wants};
use crate::deployment::leader::{LeaderView, views_of_roles};
use crate::membership::{Standing, Standings};
use crate::protocol::{Layout, Target, Via};
use crate::recorder::Recorder;
use crate::stop::Stop;

/// A deployed target, with the state of all active faults.
#[derive(Debug)]
pub struct Deployment {
    /// The nodes.
    pub nodes: Vec<Arc<dyn Node>>,
    /// The network through which clients reach the nodes.
    pub net: Arc<dyn ClientNet>,
    /// The nodes' names, addresses and data directories.
    pub layout: Arc<Layout>,
    /// The system under test.
    pub target: Arc<dyn Target>,
    /// Client slots of workers; the slot after them is the harness's own, and faults leave it alone.
    pub workers: usize,
    /// Where beginnings and ends of faults go.
    pub recorder: Recorder,
    /// Ends the run early.
    pub stop: Stop,
    /// Who leads, as last seen.
    pub leader: LeaderView,
    /// Which nodes are allowed to exit, and why.
    pub excuses: Excuses,
    /// Each node's membership state.
    pub roll: Standings,
    /// Where foreign client programs run, in the clients' network.
    pub client_host: Option<Arc<dyn Node>>,
    /// The hosts of the roles that run once, in the order of [`crate::described::Described::hosts`].
    #[doc(hidden)]
    pub job_hosts: Vec<Arc<dyn Node>>,
    /// What programs have asked of the run.
    #[doc(hidden)]
    pub signals: Arc<crate::sdk::Signals>,
    /// What the harms of a hunt need of the run.
    #[doc(hidden)]
    pub taps: crate::deployment::taps::Taps,
    /// How long nodes may take to serve after they were started.
    pub ready_limit: Duration,
    /// The leaders of roles by their names, except the one that `leader` has.
    pub(crate) role_leaders: BTreeMap<String, LeaderView>,
    /// When the main phase is planned to end.
    #[doc(hidden)]
    pub main_end: std::sync::OnceLock<std::time::Instant>,
    /// Keeps injections apart that would undo each other.
    #[doc(hidden)]
    pub turns: turns::Turns,
    /// After how long the campaign restarts programs that end by themselves, if it does.
    #[doc(hidden)]
    pub watchdog: Option<Duration>,
    pub(crate) own_exits: own_exits::OwnExits,
    children: children::Children,
    failed_children: failed_children::FailedChildren,
    /// When the first start had succeeded.
    pub(crate) started: std::sync::OnceLock<std::time::Instant>,
    proxy: proxy::Proxy,
    links: Option<Layers>,
    holds: Vec<AsyncMutex<Holds>>,
    wants: Vec<AsyncMutex<Wants>>,
    // Programs that override the target's on a node, for an upgrade or a join.
    instead: Mutex<BTreeMap<usize, Vec<Program>>>,
    // Single programs that faults keep down: the fault's id, the node and the program.
    programs_down: Mutex<BTreeSet<(u32, usize, String)>>,
    active: RwLock<BTreeMap<u32, String>>,
    quiet: quiet::QuietTimes,
    /// Set when the first fault begins.
    pub(crate) traffic_before_harm: std::sync::OnceLock<crate::watch::traffic::Traffic>,
    /// Set when an experiment leaves a fault out.
    pub(crate) spared: std::sync::OnceLock<()>,
    /// Set if the workers use only so many of their slots.
    pub(crate) used_slots: std::sync::OnceLock<usize>,
    pub(crate) criteria: crate::run::criteria::RecoveryCriteria,
    pub(crate) lives: Vec<life::Life>,
    // How often faults have killed all processes of each node.
    kills: Vec<AtomicU64>,
    /// How often each node was started again after a fault had let it give up.
    revivals: Vec<AtomicU64>,
    awaited: Mutex<Option<String>>,
    // Undo actions that failed when their fault ended; healing retries them.
    owed: Mutex<Vec<Arc<dyn Undo>>>,
    /// The options that upgrades have changed on each node, and under `None` for the roles that run once.
    upgrades: Mutex<std::collections::BTreeMap<Option<usize>, serde_json::Value>>,
    pub(crate) attempts: crate::watch::jobs::Attempts,
    pub(crate) told: crate::watch::commands::Told,
}

/// The description of an active fault begins with its name.
fn has_trait(description: &str, wanted: Trait) -> bool {
    description.split_once(':').is_some_and(|(kind, _)| wanted.is_of(kind))
}

/// Undoes a fault that the harness does not track itself, such as one injected by a command.
#[async_trait::async_trait]
pub trait Undo: Send + Sync + std::fmt::Debug {
    /// Makes one attempt. The error says how to undo the fault by hand.
    async fn undo(&self) -> Result<(), Error>;
}

#[derive(Debug, Default)]
struct Holds {
    down: BTreeSet<u32>,
    paused: BTreeSet<u32>,
    // A fault has paused the node, and it is not yet known to run again.
    needs_resuming: bool,
    // The node was released while paused, so it must be started when it resumes.
    owed: bool,
}

/// One injection of a fault, and what it acts on.
#[derive(Clone, Debug)]
pub struct Injection {
    /// The injection's ID, unique within the run.
    pub id: u32,
    /// The deployment that the fault acts on.
    pub deployment: Arc<Deployment>,
    /// How long it is to last: the end of the run may cut it short.
    pub lasts: Duration,
}

impl Deployment {
    /// A deployment on which nothing was started yet.
    #[allow(clippy::too_many_arguments, reason = "called once, by the run")]
    pub fn new(
        nodes: Vec<Arc<dyn Node>>,
        net: Arc<dyn ClientNet>,
        links: Option<Arc<dyn Links>>,
        layout: Arc<Layout>,
        target: Arc<dyn Target>,
        workers: usize,
        recorder: Recorder,
        stop: Stop,
    ) -> Self {
        Deployment {
            holds: nodes.iter().map(|_| AsyncMutex::default()).collect(),
            wants: nodes.iter().map(|_| AsyncMutex::default()).collect(),
            watchdog: None,
            children: Default::default(),
            failed_children: Default::default(),
            started: Default::default(),
            own_exits: own_exits::OwnExits::default(),
            revivals: nodes.iter().map(|_| AtomicU64::default()).collect(),
            kills: nodes.iter().map(|_| AtomicU64::default()).collect(),
            lives: nodes.iter().map(|_| Default::default()).collect(),
            excuses: Excuses::default(),
            roll: Standings::new(nodes.len()),
            instead: Mutex::default(),
            programs_down: Mutex::default(),
            links: links.map(|links| Layers::new(links, recorder.clone(), layout.names())),
            leader: LeaderView::default(),
            role_leaders: views_of_roles(&*target),
            client_host: None,
            job_hosts: Vec::new(),
            signals: Arc::default(),
            proxy: Default::default(),
            taps: Default::default(),
            ready_limit: Duration::from_secs(30),
            active: RwLock::default(),
            quiet: Default::default(),
            traffic_before_harm: Default::default(),
            spared: Default::default(),
            used_slots: Default::default(),
            criteria: Default::default(),
            awaited: Mutex::default(),
            owed: Mutex::default(),
            upgrades: Default::default(),
            attempts: Default::default(),
            told: Default::default(),
            main_end: std::sync::OnceLock::new(),
            turns: turns::Turns::default(),
            nodes,
            net,
            layout,
            target,
            workers,
            recorder,
            stop,
        }
    }

    /// Adds a host for client programs.
    #[must_use]
    pub fn with_client_host(self, client_host: Option<Arc<dyn Node>>) -> Self {
        Deployment { client_host, ..self }
    }

    /// Sets how long nodes may take to become ready after a start.
    #[must_use]
    pub fn with_ready_limit(self, ready_limit: Duration) -> Self {
        Deployment { ready_limit, ..self }
    }

    /// A description of what the run is waiting for.
    pub fn awaited(&self) -> Option<String> {
        self.awaited.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Says what the run waits for from now on.
    pub fn set_awaited(&self, what: Option<String>) {
        *self.awaited.lock().unwrap_or_else(PoisonError::into_inner) = what;
    }

    /// How the harness itself reaches nodes, whatever faults do to clients.
    pub fn via(&self) -> Via<'_> {
        Via { net: &*self.net, slot: self.workers, layout: &self.layout }
    }

    /// The links, if they can be changed.
    pub fn links(&self) -> Result<&Layers, Error> {
        self.links
            .as_ref()
            .ok_or_else(|| Error::Config("this provider does not support network faults".into()))
    }

    /// Refreshes the fault evidence that is kept outside the harness.
    pub async fn measure(&self) -> Result<(), Error> {
        match &self.links {
            Some(layers) => Ok(layers.links.measure().await?),
            None => Ok(()),
        }
    }

    /// What runs on a node.
    pub fn programs(&self, node: usize) -> Vec<Program> {
        let instead = self.instead.lock().unwrap_or_else(PoisonError::into_inner).get(&node).cloned();
        instead.unwrap_or_else(|| self.target.programs(node, &self.layout))
    }

    /// Replaces a node's programs from its next start on.
    pub fn run_instead(&self, node: usize, programs: Vec<Program>) {
        self.instead.lock().unwrap_or_else(PoisonError::into_inner).insert(node, programs);
    }

    /// Whether a node was removed and not yet readmitted. If started with its original configuration, perhaps
    /// without its data, it would pose as the member that it no longer is.
    fn is_stranger(&self, node: usize) -> bool {
        let agreed = || self.instead.lock().unwrap_or_else(PoisonError::into_inner).contains_key(&node);
        match self.roll.standing(node) {
            Standing::Out => true,
            Standing::Joining => !agreed(),
            Standing::Member | Standing::Leaving => false,
        }
    }

    /// Whether a fault can act on a node: it is in the cluster, and no other fault keeps it down or paused now.
    pub fn is_free(&self, node: usize) -> bool {
        // If the lock is taken, another fault is changing this node's state.
        let free =
            |holds: tokio::sync::MutexGuard<'_, Holds>| holds.down.is_empty() && holds.paused.is_empty();
        let is_there = !self.roll.is_out(node) && !crate::deployment::lifecycle::has_finished(self, node);
        is_there && self.holds[node].try_lock().is_ok_and(free)
    }

    /// How many of a node's programs run.
    pub fn running(&self, node: usize) -> usize {
        let runs = |p: &&Program| matches!(self.nodes[node].state(&p.name), ProgramState::Running { .. });
        self.programs(node).iter().filter(runs).count()
    }

    /// The process id of each of a node's programs, if it runs.
    fn each_pid(&self, node: usize) -> Vec<Option<u32>> {
        let pid = |program: &Program| match self.nodes[node].state(&program.name) {
            ProgramState::Running { pid } => Some(pid),
            _ => None,
        };
        self.programs(node).iter().map(pid).collect()
    }

    /// The process ids of a node's programs, if all of them run.
    pub(crate) fn pids(&self, node: usize) -> Option<Vec<u32>> {
        self.each_pid(node).into_iter().collect()
    }

    /// The time until each connection of a node that waits after a timeout has tried again.
    pub(crate) async fn backoff(&self, node: usize) -> Result<Duration, Error> {
        let running = Vec::from_iter(self.each_pid(node).into_iter().flatten());
        Ok(self.nodes[node].backoff(&running).await?)
    }

    /// Starts those programs of a node that are not running, except single programs that a fault keeps down.
    pub async fn start(&self, node: usize) -> Result<(), Error> {
        let mut starting = Vec::new();
        for program in self.programs(node) {
            let is_held =
                self.programs_down().iter().any(|(_, on, name)| (*on, name) == (node, &program.name));
            if !is_held && !self.runs(node, &program.name) {
                if self.nodes[node].state(&program.name) != ProgramState::Absent {
                    self.note_crash(node, Some(&program.name));
                }
                starting.push(program);
            }
        }
        if self.running(node) == 0 {
            self.excuses.note_fresh_start(node);
        }
        for program in starting {
            self.lives[node].begin();
            self.nodes[node].start(&program).await?;
        }
        Ok(())
    }

    fn runs(&self, node: usize, program: &str) -> bool {
        matches!(self.nodes[node].state(program), ProgramState::Running { .. })
    }

    fn programs_down(&self) -> std::sync::MutexGuard<'_, BTreeSet<(u32, usize, String)>> {
        self.programs_down.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends one program of a node as [`Node::stop`] does, and keeps it down until [`Deployment::let_program_up`]. Returns
    /// its exit, or `None` if it did not run.
    #[doc(hidden)]
    pub async fn hold_program_down(
        &self,
        id: u32,
        node: usize,
        program: &str,
        grace: Duration,
    ) -> Result<Option<Exit>, Error> {
        let _holds = self.holds[node].lock().await;
        self.programs_down().insert((id, node, program.to_owned()));
        if !self.runs(node, program) {
            return Ok(None);
        }
        let grace = lifecycle::stop_grace(self, node, grace);
        let exit = lifecycle::stop(self, node, program, (grace, grace)).await?;
        self.end_leftovers(node).await?;
        Ok(Some(exit))
    }

    /// Starts the program that the fault `id` keeps down on a node, or leaves that to the fault that holds the node.
    #[doc(hidden)]
    pub async fn let_program_up(&self, id: u32, node: usize) -> Result<(), Error> {
        let mut holds = self.holds[node].lock().await;
        self.programs_down().retain(|(by, on, _)| (*by, *on) != (id, node));
        match (holds.down.is_empty(), holds.paused.is_empty()) {
            (true, true) => self.start(node).await?,
            (true, false) => holds.owed = true,
            (false, _) => {}
        }
        Ok(())
    }

    /// Kills what the programs of a node have left behind once all have ended, as a service manager does. Such children
    /// can hold ports and locks that the next start needs.
    async fn end_leftovers(&self, node: usize) -> Result<(), Error> {
        if self.running(node) == 0 {
            self.kill(node).await?;
        }
        Ok(())
    }

    /// Kills all processes of a node, and returns how many programs ran.
    pub(crate) async fn kill(&self, node: usize) -> Result<usize, Error> {
        self.count_children_before_restart(node);
        let _ending = self.begin_ending(node);
        self.kills[node].fetch_add(1, Ordering::Relaxed);
        let ended = self.nodes[node].kill().await?;
        // A power loss may follow before the exits are reported.
        if ended > 0 {
            self.lives[node].end(std::time::Instant::now());
        }
        Ok(ended)
    }

    /// A number that changes before all processes of the node are killed.
    #[doc(hidden)]
    pub fn kills(&self, node: usize) -> u64 {
        self.kills[node].load(Ordering::Relaxed)
    }

    /// A number that grows whenever a fault kills the node, or has made it exit.
    #[doc(hidden)]
    pub fn deaths(&self, node: usize) -> u64 {
        self.kills(node) + self.revivals[node].load(Ordering::Relaxed)
    }

    /// Restarts programs that exited, unless a fault keeps the node down or paused. Returns whether any were
    /// started.
    pub async fn revive(&self, node: usize) -> Result<bool, Error> {
        if self.is_free(node) && self.running(node) < self.programs(node).len() && self.give_up_on(node) {
            return Ok(false);
        }
        self.revive_as_asked(node).await
    }

    /// The same for a restart that the user has asked for, even if the system rules out others.
    pub(crate) async fn revive_as_asked(&self, node: usize) -> Result<bool, Error> {
        let holds = self.holds[node].lock().await;
        let ended = self.running(node) < self.programs(node).len();
        let free = holds.down.is_empty() && holds.paused.is_empty();
        if ended && free {
            self.revivals[node].fetch_add(self.excuses.now(node).into(), Ordering::Relaxed);
            self.start(node).await?;
        }
        Ok(ended && free)
    }

    /// Kills a node's programs and keeps them down until [`Deployment::let_up`]. Says how many ran.
    pub async fn hold_down(&self, id: u32, node: usize) -> Result<usize, Error> {
        let mut holds = self.holds[node].lock().await;
        holds.down.insert(id);
        holds.owed = false;
        self.kill(node).await
    }

    /// Asks a node's programs to end (SIGTERM), kills those that have not after `grace`, and keeps them down
    /// until [`Deployment::let_up`]. Says how those that ran ended.
    pub async fn hold_down_gently(&self, id: u32, node: usize, grace: Duration) -> Result<Vec<Exit>, Error> {
        const LOOK_EVERY: Duration = Duration::from_millis(10);
        let whole = lifecycle::stop_grace(self, node, grace);
        let (mut ends, mut grace) = (Vec::new(), whole);
        // A paused program would not see the signal, and its pause could not end while the lock is held.
        while !grace.is_zero() && !self.holds[node].lock().await.paused.is_empty() {
            tokio::time::sleep(LOOK_EVERY).await;
            grace = grace.saturating_sub(LOOK_EVERY);
        }
        let mut holds = self.holds[node].lock().await;
        holds.down.insert(id);
        holds.owed = false;
        self.count_children_before_restart(node);
        let _stopping = self.own_exits.begin_stop(node);
        for program in self.programs(node) {
            if matches!(self.nodes[node].state(&program.name), ProgramState::Running { .. }) {
                ends.push(lifecycle::stop(self, node, &program.name, (whole, grace)).await?);
            }
        }
        if !ends.is_empty() {
            self.end_leftovers(node).await?;
        }
        Ok(ends)
    }

    /// Starts a node's programs again once no fault holds it down or pauses it. Says whether they were
    /// started now.
    pub async fn let_up(&self, id: u32, node: usize) -> Result<bool, Error> {
        let mut holds = self.holds[node].lock().await;
        if !holds.down.remove(&id) || !holds.down.is_empty() {
            return Ok(false);
        }
        holds.owed = !holds.paused.is_empty();
        if !holds.owed {
            self.start(node).await?;
        }
        Ok(!holds.owed)
    }

    /// Pauses a node until [`Deployment::resume`].
    pub async fn pause(&self, id: u32, node: usize) -> Result<(), Error> {
        let mut holds = self.holds[node].lock().await;
        holds.paused.insert(id);
        self.excuses.note_pause(id, node);
        holds.needs_resuming = true;
        Ok(self.nodes[node].pause().await?)
    }

    /// Lets a node go on once no fault pauses it.
    pub async fn resume(&self, id: u32, node: usize) -> Result<(), Error> {
        let mut holds = self.holds[node].lock().await;
        holds.paused.remove(&id);
        self.excuses.unhinder(Some(id), node);
        if holds.paused.is_empty() {
            self.nodes[node].resume().await?;
            holds.needs_resuming = self.nodes[node].is_paused().await?;
            if std::mem::take(&mut holds.owed) {
                self.start(node).await?;
            }
        }
        Ok(())
    }

    /// A node's disk.
    pub fn disk(&self, node: usize) -> Result<Arc<dyn Disk>, Error> {
        let none = || Error::Config("this provider does not support disk faults".into());
        self.nodes[node].disk().ok_or_else(none)
    }

    /// A node's limits.
    pub fn limits(&self, node: usize) -> Result<Arc<dyn Limits>, Error> {
        let none = || Error::Config("this provider does not support resource limits".into());
        self.nodes[node].limits().ok_or_else(none)
    }

    /// Replaces the disk faults that `id` requested on a node; those of other ids remain.
    pub async fn lay_disk(&self, id: u32, node: usize, faults: Vec<DiskFault>) -> Result<(), Error> {
        let disk = self.disk(node)?;
        let mut wants = self.wants[node].lock().await;
        wants.disk.insert(id, faults);
        self.excuses.hinder(id, node);
        Ok(disk.set_faults(&wants.disk_faults()).await?)
    }

    /// Removes the disk faults that `id` requested.
    pub async fn lift_disk(&self, id: u32, node: usize) -> Result<(), Error> {
        let disk = self.disk(node)?;
        let mut wants = self.wants[node].lock().await;
        wants.disk.remove(&id);
        self.excuses.unhinder(Some(id), node);
        Ok(disk.set_faults(&wants.disk_faults()).await?)
    }

    /// Limits a node's CPU share. `None` removes the limit that `id` requested.
    pub async fn limit_cpu(&self, id: u32, node: usize, share: Option<f64>) -> Result<(), Error> {
        let limits = self.limits(node)?;
        let mut wants = self.wants[node].lock().await;
        match share {
            Some(share) => wants.cpu.insert(id, share),
            None => wants.cpu.remove(&id),
        };
        match share {
            Some(_) => self.excuses.hinder(id, node),
            None => self.excuses.unhinder(Some(id), node),
        }
        Ok(limits.cpu(wants.share()).await?)
    }

    /// Limits the memory of a node's processes. `None` removes the limit that `id` requested.
    pub async fn limit_memory(&self, id: u32, node: usize, bytes: Option<u64>) -> Result<(), Error> {
        let limits = self.limits(node)?;
        let mut wants = self.wants[node].lock().await;
        match bytes {
            Some(bytes) => wants.memory.insert(id, bytes),
            None => wants.memory.remove(&id),
        };
        Ok(limits.memory(wants.bytes()).await?)
    }

    /// Removes all faults and verifies the result: links, disks, limits, clocks, paused and killed programs.
    /// Corrupted data stays corrupted. A failed step does not prevent the others.
    pub async fn heal(&self) -> Result<(), Error> {
        let mut failed = Vec::new();
        failed.extend(self.heal_links().await.err());
        for node in 0..self.nodes.len() {
            failed.extend(self.heal_node(node).await.err());
        }
        failed.extend(self.undo_owed().await);
        if failed.len() > 1 {
            let all: Vec<String> = failed.iter().map(ToString::to_string).collect();
            return Err(Error::Broken(all.join("; ")));
        }
        match failed.pop() {
            Some(one) => Err(one),
            None => crate::membership::finish(self).await,
        }
    }

    /// Adds `to` to the options that upgrades have given a node, and returns them all. `None` stands for the roles that run once.
    #[doc(hidden)]
    pub fn upgrade_options(&self, node: Option<usize>, to: &serde_json::Value) -> serde_json::Value {
        let mut all = self.upgrades.lock().unwrap_or_else(PoisonError::into_inner);
        all.entry(node)
            .and_modify(|own| *own = crate::protocol::merged(own, to))
            .or_insert_with(|| to.clone())
            .clone()
    }

    /// Registers an undo action that has failed, or may not last, for healing to retry.
    pub fn owe(&self, undo: Arc<dyn Undo>) {
        self.owed.lock().unwrap_or_else(PoisonError::into_inner).push(undo);
    }

    async fn undo_owed(&self) -> Vec<Error> {
        let owed = std::mem::take(&mut *self.owed.lock().unwrap_or_else(PoisonError::into_inner));
        let mut failed = Vec::new();
        for undo in owed {
            if let Err(e) = undo.undo().await {
                failed.push(e);
                self.owe(undo);
            }
        }
        failed
    }

    async fn heal_links(&self) -> Result<(), Error> {
        let Some(layers) = &self.links else { return Ok(()) };
        layers.clear().await?;
        proxy::heal(self)?;
        let ends = self.endpoints();
        for &from in &ends {
            for &to in &ends {
                if from != to && !layers.links.policy(from, to).is_clear() {
                    let text = format!("the link {from:?} → {to:?} still has a fault after healing");
                    return Err(Error::Broken(text));
                }
            }
        }
        Ok(())
    }

    async fn heal_node(&self, index: usize) -> Result<(), Error> {
        let node = &self.nodes[index];
        let mut holds = self.holds[index].lock().await;
        holds.paused.clear();
        self.excuses.unhinder(None, index);
        // A program that has stopped itself must stay stopped, or healing would hide that it hangs.
        let was_paused = std::mem::take(&mut holds.needs_resuming);
        if was_paused {
            node.resume().await?;
        }
        let wants = std::mem::take(&mut *self.wants[index].lock().await);
        if let Some(disk) = node.disk() {
            disk.heal().await?;
            self.healed(index, "disk", disk.faults().is_empty())?;
        }
        if let Some(limits) = node.limits() {
            let stands =
                |used: squall_cluster::Usage| used.cpu_share.is_some() || used.memory_limit_bytes.is_some();
            if !wants.cpu.is_empty() || !wants.memory.is_empty() || stands(limits.usage().await?) {
                limits.cpu(None).await?;
                limits.memory(None).await?;
            }
            self.healed(index, "CPU or memory", !stands(limits.usage().await?))?;
        }
        if let Some(clock) = node.clock()
            && !is_true(&clock.read())
        {
            clock.change(squall_cluster::ClockChange::Reset).await?;
            self.healed(index, "clock", is_true(&clock.read()))?;
        }
        let owed = std::mem::take(&mut holds.owed);
        let singly = self.programs_down().iter().any(|(_, on, _)| *on == index);
        self.programs_down().retain(|(_, on, _)| *on != index);
        let held = !std::mem::take(&mut holds.down).is_empty() || singly;
        // Also restart programs that a fault allowed to exit.
        let has_exited = || self.running(index) < self.programs(index).len();
        let is_excused = || self.excuses.ever(index) && !(has_exited() && self.give_up_on(index));
        if (held || owed || is_excused()) && !self.is_stranger(index) {
            self.start(index).await?;
        }
        self.healed(index, "pause", !was_paused || self.running(index) == 0 || !node.is_paused().await?)
    }

    fn healed(&self, node: usize, what: &str, so: bool) -> Result<(), Error> {
        match so {
            true => Ok(()),
            false => Err(Error::Broken(format!(
                "the {what} of {} still has a fault after healing",
                self.name(node)
            ))),
        }
    }

    /// Every node and every worker's client slot.
    pub fn endpoints(&self) -> Vec<Endpoint> {
        let nodes = (0..self.nodes.len()).map(Endpoint::Node);
        nodes.chain(self.clients()).collect()
    }

    /// The ends of the clients' links: each worker's slot, and that of drivers that do not bind an address.
    pub fn clients(&self) -> Vec<Endpoint> {
        let unbound = self.target.described().and_then(|_| self.net.unbound_slot());
        (0..*self.used_slots.get().unwrap_or(&self.workers)).chain(unbound).map(Endpoint::Client).collect()
    }

    /// Descriptions of the active faults, by id.
    pub fn active(&self) -> BTreeMap<u32, String> {
        self.active.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// When the last fault ended that explains an outage. `None` before the first fault, and while such a one is active.
    #[doc(hidden)]
    pub fn quiet_since(&self) -> Option<std::time::Instant> {
        self.quiet.current()
    }

    /// What [`Deployment::quiet_since`] was at this time.
    #[doc(hidden)]
    pub fn quiet_since_at(&self, time: std::time::Instant) -> Option<std::time::Instant> {
        self.quiet.start_at(time)
    }

    /// Says that a fault is about to begin. Its effects can show before it is marked as active.
    #[doc(hidden)]
    pub fn announce_harm(&self) {
        self.traffic_before_harm.get_or_init(|| {
            self.lives.iter().for_each(life::Life::note_first_fault);
            self.count_children_before_faults();
            crate::watch::traffic::count(self).unwrap_or_default()
        });
    }

    /// The same for a fault of this kind, which also ends a quiet time.
    #[doc(hidden)]
    pub fn announce_fault(&self, kind: &str) {
        self.announce_harm();
        if !Trait::Mild.is_of(kind) {
            self.quiet.set(false);
        }
    }

    /// Says that an experiment leaves a fault out. Clients go on as long as they would after it, so that fewer operations
    /// are not taken for the effect of its absence.
    #[doc(hidden)]
    pub fn spare(&self) {
        self.spared.get_or_init(|| ());
    }

    /// Whether any fault has begun in this run.
    #[doc(hidden)]
    pub fn was_harmed(&self) -> bool {
        self.traffic_before_harm.get().is_some()
    }

    /// Whether a node has to serve: it belongs to the cluster, and its data was not damaged.
    pub(crate) fn must_serve(&self, node: usize) -> bool {
        !self.roll.is_out(node) && !self.excuses.is_spoilt(node)
    }

    /// Marks a fault as active, or as ended if `description` is `None`.
    pub fn set_active(&self, id: u32, description: Option<String>) {
        if description.is_some() {
            self.announce_harm();
        }
        let mut active = self.active.write().unwrap_or_else(PoisonError::into_inner);
        match description {
            Some(description) => active.insert(id, description),
            None => active.remove(&id),
        };
        self.quiet.set(active.values().all(|it| has_trait(it, Trait::Mild)));
    }

    /// Whether an active fault acts on single connections, which the counters of links do not show.
    #[doc(hidden)]
    pub fn has_fault_on_connections(&self) -> bool {
        let active = self.active.read().unwrap_or_else(PoisonError::into_inner);
        active.values().any(|it| has_trait(it, Trait::Connections) && !has_trait(it, Trait::Lookups))
    }

    /// A node's name.
    pub fn name(&self, node: usize) -> String {
        self.layout.nodes[node].name.clone()
    }
}

/// Whether a clock shows true time at the true rate.
fn is_true(reading: &squall_cluster::ClockReading) -> bool {
    reading.offset_nanos == 0 && reading.rate == 1.0
}
