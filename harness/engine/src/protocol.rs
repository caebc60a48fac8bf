//! The traits for targets, workloads and faults. They are object-safe and have optional capabilities; a run
//! that needs a missing capability is rejected.
//!
//! # Rules for clients
//!
//! - A client never retries, never follows a redirect of a write, and talks only to its own node. It uses one connection for
//!   each process, and no pool. If a workload moves a process to another node, the process gets a new connection there,
//!   which continues from what it has seen.
//! - A workload that a client program defines may retry, because that is what it tests.
//! - Another exception is a client program that must find the leader by itself. It names the node that answered
//!   (`meta.node`).

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Map, Value as Json};
use squall_checkers::{Check, IncrementalCheck};
use squall_cluster::{Capability, ClientNet, Program};

use crate::generator::Generator;
use crate::operation::{Completion, Operation};
use crate::seed::{Rng, Seed};
use crate::vary::{FaultVariations, TargetVariations, WorkloadVariations};
use crate::{Deployment, Error, Injection};

/// The names, addresses and data directories of a cluster's nodes.
#[derive(Clone, Debug)]
pub struct Layout {
    /// Nodes in order.
    pub nodes: Vec<NodeLayout>,
}

/// One node's name, address and data directory.
#[derive(Clone, Debug)]
pub struct NodeLayout {
    /// Its name.
    pub name: String,
    /// Its address in the cluster's network.
    pub address: IpAddr,
    /// Where its programs keep data, as they see it.
    pub data_dir: PathBuf,
}

impl Layout {
    /// The nodes' names, in order.
    pub fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.clone()).collect()
    }

    /// A port of a node.
    pub fn socket(&self, node: usize, port: u16) -> SocketAddr {
        SocketAddr::new(self.nodes[node].address, port)
    }
}

/// How to reach the cluster from one client slot.
#[derive(Clone, Copy, Debug)]
pub struct Via<'a> {
    /// The clients' network.
    pub net: &'a dyn ClientNet,
    /// The slot whose address is used.
    pub slot: usize,
    /// Where the nodes are.
    pub layout: &'a Layout,
}

/// A system under test.
#[async_trait]
pub trait Target: Send + Sync + Debug {
    /// Its registered name.
    fn name(&self) -> &str;

    /// Checks the target's local dependencies and returns its version. Called before anything starts; the
    /// error says what to install.
    async fn prepare(&self) -> Result<String, Error>;

    /// Checks the clients' local dependencies. Used when attaching to a running cluster.
    async fn prepare_clients(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Absolute host paths that the programs need. They stay visible even on a node with a private `/tmp`.
    /// Called after [`Target::prepare`].
    fn uses(&self) -> Vec<PathBuf> {
        Vec::new()
    }

    /// What to run on a node. Restarting runs the same again.
    fn programs(&self, node: usize, layout: &Layout) -> Vec<Program>;

    /// Starts a node for the first time. Called for each node in order, before the readiness probes. Override
    /// it to set a node up or to wait for another node.
    async fn bring_up(&self, node: usize, deployment: &Arc<Deployment>) -> Result<(), Error> {
        deployment.start(node).await
    }

    /// Called once instead of `bring_up` when attaching to a running cluster. Must not start anything on the
    /// nodes.
    async fn take_up(&self, _deployment: &Arc<Deployment>) -> Result<(), Error> {
        Ok(())
    }

    /// Called once when every node was brought up, before the wait until they serve.
    async fn bootstrap(&self, _deployment: &Arc<Deployment>) -> Result<(), Error> {
        Ok(())
    }

    /// Whether a node serves right now: one try, no retry. The error says what was seen.
    async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error>;

    /// Probes once whether a node has recovered after healing. This may require more than readiness, such as
    /// agreement with the other nodes.
    async fn healed(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.ready(node, via).await
    }

    /// Whether its [`Layout`] has the nodes' IPv6 addresses.
    fn uses_ipv6(&self) -> bool {
        false
    }

    /// Opens a client that talks to this node only.
    async fn connect(&self, node: usize, via: Via<'_>) -> Result<Box<dyn Client>, Error>;

    /// Whether the clients support `f`. Register functions are `read`, `write` and `cas`; others are prefixed
    /// with their object type, as in `set.add`.
    fn supports(&self, f: &str) -> bool;

    /// The consistency that its documentation claims, as configured: the name of a model.
    fn promises(&self) -> &str;

    /// The interface for querying a node's role, if supported.
    fn status(&self) -> Option<&dyn Status> {
        None
    }

    /// The interface for membership changes, if supported.
    fn members(&self) -> Option<&dyn Members> {
        None
    }

    /// The interface for maintenance tasks, if supported.
    fn maintenance(&self) -> Option<&dyn Maintenance> {
        None
    }

    /// The interface for restoring from a snapshot, if supported.
    fn restore(&self) -> Option<&dyn Restore> {
        None
    }

    /// This target with the given options overriding its own, to run another version or configuration on the
    /// same data. `None` if upgrades are unsupported.
    fn upgraded(&self, _options: &Json) -> Result<Option<Arc<dyn Target>>, Error> {
        Ok(None)
    }

    /// Patterns that indicate an error in the target's logs.
    fn log_patterns(&self) -> Vec<LogPattern> {
        vec![LogPattern::new("panicked at"), LogPattern::new("panic: "), LogPattern::new("fatal error: ")]
    }

    /// A fatal client error, if any. It fails the run regardless of the history.
    fn trouble(&self) -> Option<String> {
        None
    }

    /// Why the target does not support this fault, or `None` if it does. Called before anything starts.
    fn refuses(&self, _fault: &str) -> Option<String> {
        None
    }

    /// The settings that a hunt may vary, and the faults that it must leave out. Called once, before a hunt begins.
    fn variations(&self) -> TargetVariations {
        TargetVariations::default()
    }

    /// The roles and the client program of a target that is described in YAML.
    #[doc(hidden)]
    fn described(&self) -> Option<&dyn crate::described::Described> {
        None
    }

    /// How its nodes show their term, indexes and data.
    #[doc(hidden)]
    fn inside(&self) -> Option<&dyn crate::watch::inside::Inside> {
        None
    }
}

/// Optional: membership changes on a live cluster. Each call makes one attempt; the caller retries and checks
/// the outcome.
#[async_trait]
pub trait Members: Send + Sync {
    /// Names of the nodes that take part with a vote, as node `ask` sees it.
    async fn members(&self, ask: usize, via: Via<'_>) -> Result<Vec<String>, Error>;

    /// Asks node `ask` to remove a node.
    async fn remove(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error>;

    /// Asks node `ask` for the next step of adding a node, which may take several: announce it, give it its
    /// vote.
    async fn add(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error>;

    /// The programs for a node that joins a running cluster. `members` holds the indices of all members,
    /// including the new one.
    fn joining(&self, node: usize, members: &[usize], layout: &Layout) -> Vec<Program>;

    /// Whether a node that was removed may come back with the data that it had.
    fn keeps_data(&self) -> bool;
}

/// Optional: maintenance tasks on a live system, such as compaction or defragmentation.
#[async_trait]
pub trait Maintenance: Send + Sync {
    /// The names of the supported tasks.
    fn kinds(&self) -> Vec<String>;

    /// Runs a task once on a node and returns a description of the result.
    async fn maintain(&self, kind: &str, node: usize, via: Via<'_>) -> Result<String, Error>;
}

/// Optional: disaster recovery, which rebuilds a cluster from one node's snapshot.
#[async_trait]
pub trait Restore: Send + Sync {
    /// Checks that this machine has everything a restore needs.
    fn possible(&self) -> Result<(), Error>;

    /// Saves a snapshot of a node, in the target's own format.
    async fn save(&self, node: usize, via: Via<'_>) -> Result<Vec<u8>, Error>;

    /// The program that rebuilds a node's data from `saved` for the new cluster. It runs to completion while
    /// the node's other programs are stopped.
    fn restoring(&self, node: usize, saved: &[u8], layout: &Layout) -> Result<Program, Error>;
}

/// A pattern that indicates an error in a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPattern {
    /// Matched literally, anywhere in a line.
    pub text: String,
}

impl LogPattern {
    /// A pattern that matches `text` literally.
    pub fn new(text: &str) -> Self {
        LogPattern { text: text.to_owned() }
    }

    /// Whether `output` has it, with its colours or without them.
    pub(crate) fn is_in(&self, output: &str) -> bool {
        output.contains(&self.text)
            || output.contains('\u{1b}') && squall_facts::without_colours(output).contains(&self.text)
    }
}

/// Optional: how a node sees its cluster.
#[async_trait]
pub trait Status: Send + Sync {
    /// Asks one node, once.
    async fn status(&self, node: usize, via: Via<'_>) -> Result<NodeStatus, Error>;

    /// The timeout for a status request.
    fn patience(&self) -> Duration {
        Duration::from_millis(500)
    }

    /// The pause before the next status request, given how long the last one took.
    fn pause(&self, _took: Duration) -> Duration {
        Duration::from_millis(100)
    }
}

/// A node's self-reported status.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeStatus {
    /// Whether it believes to be the leader.
    pub leads: bool,
    /// Its term, or whatever grows with each election.
    pub term: u64,
    /// The term that would survive a crash. Set only if the target promises at most one leader per term, and
    /// that terms never decrease.
    pub durable_term: Option<u64>,
    /// Its wall clock, nanoseconds since 1970, if it says.
    pub wall_clock_unix_nanos: Option<i128>,
}

/// A connection of one process to one node.
///
/// Must not retry, must not follow a redirect of a write silently, must not use another node. A process
/// moves to another node only where the workload says so ([`Operation::node`]), and then with a new connection.
#[async_trait]
pub trait Client: Send {
    /// Called once after opening, before the first operation of the first process.
    async fn setup(&mut self) -> Result<(), Error> {
        Ok(())
    }

    /// Does an operation. The scheduler bounds it in time; a call that is cut off counts as unanswered.
    async fn invoke(&mut self, op: &Operation) -> Completion;

    /// Whether the connection can be used for another operation. One that broke is replaced by a fresh one
    /// before the next operation; the process goes on unless its operation was `info`.
    fn is_usable(&self) -> bool {
        true
    }

    /// The newest version that this client has seen. It is passed to `resume` when the process reconnects or
    /// moves to another node.
    fn seen(&self) -> Option<u64> {
        None
    }

    /// Goes on from what an earlier connection of the process has seen.
    fn resume(&mut self, _seen: u64) {}

    /// Closes the connection.
    async fn close(self: Box<Self>) {}
}

/// The run parameters available to a workload's generator.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// The run's seed.
    pub seed: Seed,
    /// The number of concurrent workers.
    pub workers: usize,
    /// The number of nodes.
    pub nodes: usize,
}

/// What clients do, and how that is judged.
pub trait Workload: Send + Sync + Debug {
    /// Its registered name.
    fn name(&self) -> &str;

    /// Functions that the target must support.
    fn functions(&self) -> Vec<&'static str>;

    /// Set-up operations, such as a topology message, sent once to every node before the clients start. Not
    /// part of the history.
    fn opening(&self, _nodes: &[String]) -> Vec<Operation> {
        Vec::new()
    }

    /// Operations of the main phase, without end; the run limits and paces them.
    fn generator(&self, setting: &Setting) -> Box<dyn Generator>;

    /// Operations after the cluster has recovered, such as final reads. Must end by itself.
    ///
    /// The engine repeats a read that failed, on the next node unless the read names one. The generator hears of the
    /// failure only if that node is excused, because a fault removed it or damaged its data.
    fn finish(&self, _setting: &Setting) -> Option<Box<dyn Generator>> {
        None
    }

    /// How long to wait between recovery and [`Workload::finish`], so that replicas can converge under this model.
    fn settle(&self, _consistency: &str) -> Duration {
        Duration::ZERO
    }

    /// The consistency it is judged by, given what the target promises.
    fn consistency(&self, promised: &str) -> String {
        promised.to_owned()
    }

    /// The checks to run on the history for the given consistency model.
    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error>;

    /// A form of a check that works while operations arrive, if there is one: it can end a run early.
    fn live(&self, _consistency: &str) -> Option<Box<dyn IncrementalCheck>> {
        None
    }

    /// The minimum number of `ok` operations per function in the main phase. A run with fewer is vacuous.
    fn floors(&self) -> Vec<(&'static str, u64)>;

    /// How often a hunt chooses this workload, and which of its options it draws.
    fn variations(&self) -> WorkloadVariations {
        WorkloadVariations::default()
    }
}

/// One kind of fault.
///
/// `plan` decides everything that the seed decides, before the run; `begin` resolves what depends on the run
/// (who leads) and injects. What cannot be applied is an error: the run fails, nothing is silent.
#[async_trait]
pub trait Fault: Send + Sync + Debug {
    /// Its registered name.
    fn name(&self) -> &str;

    /// The source of the evidence that the fault took effect. Reports show it with the evidence.
    fn seen_by(&self) -> &'static str {
        "the fault itself"
    }

    /// The provider capabilities that the fault needs. Defaults to control over the nodes' programs.
    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Nodes].into()
    }

    /// Checks that the target supports this fault. The error says what is missing.
    fn fits(&self, _target: &dyn Target) -> Result<(), Error> {
        Ok(())
    }

    /// How often a hunt draws this fault, and with which options. A hunt asks the fault that is built without options.
    fn variations(&self) -> FaultVariations {
        FaultVariations::default()
    }

    /// Draws a random injection plan for a cluster of `nodes` nodes.
    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json>;

    /// Like [`Fault::plan`], for a fault that must know the target, such as one that is aimed at a role.
    fn plan_for(&self, rng: &mut Rng, nodes: usize, _target: &dyn Target) -> Map<String, Json> {
        self.plan(rng, nodes)
    }

    /// Draws a plan that keeps the values `given` by a step of a schedule. Fails if the fault would ignore one of them
    /// or cannot carry it out. Also called before the run, to validate the campaign.
    fn plan_with(
        &self,
        given: &Map<String, Json>,
        rng: &mut Rng,
        nodes: usize,
        _target: &dyn Target,
    ) -> Result<Map<String, Json>, Error> {
        let mut plan = self.plan(rng, nodes);
        plan.extend(given.clone());
        Ok(plan)
    }

    /// Injects the fault according to `plan`.
    async fn begin(
        &self,
        plan: &Map<String, Json>,
        injection: &Injection,
    ) -> Result<Box<dyn Injected>, Error>;
}

/// An active fault.
#[async_trait]
pub trait Injected: Send + Sync {
    /// The nodes harmed.
    fn nodes(&self) -> Vec<usize>;

    /// A human-readable description of the injection.
    fn description(&self) -> String;

    /// Ends the fault and returns evidence of its effect.
    async fn end(self: Box<Self>, injection: &Injection) -> Result<Evidence, Error>;
}

/// What an injection is proven to have done.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Evidence {
    /// Whether it took effect.
    pub effective: bool,
    /// A human-readable description of the observed effect.
    pub description: String,
    /// What was measured.
    pub measured: Map<String, Json>,
}

/// Injects the faults of a whole run.
#[async_trait]
pub trait Nemesis: Send + Sync + Debug {
    /// What the provider must offer.
    fn needs(&self) -> BTreeSet<Capability>;

    /// The names of its faults, for which the cluster is prepared.
    #[doc(hidden)]
    fn kinds(&self) -> Vec<String> {
        Vec::new()
    }

    /// Refuses a target that cannot take its faults.
    fn fits(&self, target: &dyn Target) -> Result<(), Error>;

    /// Injects faults until `until` (nanoseconds of the run's clock) or until stopped, and has ended every
    /// one of them when it returns. Records each beginning and end.
    async fn run(self: Box<Self>, deployment: Arc<Deployment>, until: u64) -> Result<(), Error>;
}

/// A target, workload or fault that a campaign can name. [`Help`](crate::help::Help) documents its options.
pub struct Kind<T: ?Sized> {
    /// Its name.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// Human-readable requirements on the machine or provider; empty if none.
    pub needs: &'static str,
    /// Makes one from its options (an object, or null for the defaults). Unknown options are errors.
    pub build: Build<T>,
}

/// Builds an instance of a [`Kind`] from its options.
pub type Build<T> = Box<dyn Fn(&Json) -> Result<Arc<T>, Error> + Send + Sync>;

impl<T: ?Sized> Debug for Kind<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Kind").field("name", &self.name).finish_non_exhaustive()
    }
}

/// A target that can be named.
pub type TargetKind = Kind<dyn Target>;
/// A workload that can be named.
pub type WorkloadKind = Kind<dyn Workload>;
/// A fault that can be named.
pub type FaultKind = Kind<dyn Fault>;

/// Reads options into a struct that denies unknown fields; null means the defaults.
pub fn options<T: serde::de::DeserializeOwned + Default>(name: &str, given: &Json) -> Result<T, Error> {
    if given.is_null() {
        return Ok(T::default());
    }
    option_value(given).map_err(|e| Error::Config(format!("options of `{name}`: {e}")))
}

/// Reads one value by the rules of [`options`]: `20%` is a share, and a single item is a list.
pub fn option_value<T: serde::de::DeserializeOwned>(given: &Json) -> Result<T, serde_json::Error> {
    T::deserialize(crate::options::Written(given))
}

/// The options `given`, overridden key by key by those in `over`.
pub fn merged(given: &Json, over: &Json) -> Json {
    let mut all = given.as_object().cloned().unwrap_or_default();
    all.extend(over.as_object().cloned().unwrap_or_default());
    Json::Object(all)
}
