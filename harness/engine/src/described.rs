//! What described targets offer beyond [`Target`]: roles, named ports and programs, and workloads of client programs.
//!
//! These types connect squall's own crates. They are not part of the stable API.
//!
//! # Roles
//!
//! - Each role has a range of the nodes. The role that clients connect to has the first ones, so workloads can count nodes
//!   from 0 without knowing of roles.
//! - `nemesis/src/aim` gives each fault the nodes that it is aimed at, so most faults know no roles. Those that need a
//!   leader, members, maintenance tasks or a quorum ask for the `Group` of their victim.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::{Exit, NodeName, Program};
pub use squall_facts::UNTESTED;
use squall_history::Event;
pub use squall_requests::KeyFiles;

#[doc(hidden)]
pub use crate::deployment::lifecycle::STOP_GRACE;
pub use crate::deployment::lifecycle::{HealthLimits, Lifecycle};
use crate::protocol::{Layout, Maintenance, Members, Status, Target, Via};
use crate::seed::Seed;
pub use crate::timer::Timer;
pub use crate::watch::commands::Signs;
pub use crate::watch::jobs::Attempt;
pub use crate::watch::test_links::{LinkReading, TestLinks};
pub use crate::watch::traffic::TrafficSince;
use crate::{Deployment, Error, Operation, Stop};

/// The workload whose operations the client program defines, and the entry of `supports` that it needs.
pub const OWN: &str = "own";
/// The workload of a description that has test commands and no client.
pub const COMMANDS: &str = "commands";
/// The workload of a description that has neither.
pub const HEALTH: &str = "health";
/// The kind of the note that a harm has changed replies to the final checks.
pub const FINAL_LIES: &str = "final-lies";
/// The kind of the note that a final read failed again and again, although every fault had ended.
pub const UNREADABLE: &str = "unreadable";
/// The key of the [`CaseTotals`] in the note of a test command's execution.
pub const CASE_TOTALS: &str = "totals";

/// The test cases that a runner's summary counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct CaseTotals {
    /// Those that have passed or failed.
    pub evaluated: u64,
    /// Those that were skipped, or expected to fail.
    pub skipped: u64,
}

/// The kind of the note of an exception from the user's own code that a client took for an outage.
pub const OWN_EXCEPTION: &str = "own-exception";
/// [`Operation::on`] of a placeholder, which [`OwnWorkload::generate`] replaces. Its value is a seed.
pub const TO_GENERATE: &str = "to-generate";

/// A group of nodes that run the same programs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Role {
    pub name: String,
    /// Its nodes. Those of the role that clients connect to come first.
    pub nodes: Range<usize>,
    pub ports: BTreeMap<String, u16>,
    /// Whether one of its nodes is a leader. [`Target::status`] reports the leader of the first such role.
    pub has_leader: bool,
    pub keys: RoleKeys,
}

/// The keys of a role that reach the engine and the faults as they were written. `squall-targets` gives their syntax.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RoleKeys {
    pub restart: Restart,
    /// Whether its nodes share one identity. Such nodes may do anything, so they are not judged.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub twins: bool,
}

/// What the keys of the whole system mean for one run, with its options applied.
#[derive(Clone, Debug, Default)]
pub struct SystemKeys {
    /// The writes that a crash may take.
    pub may_lose: Option<crate::deployment::losses::MayLose>,
    /// Whether its test is a search of crash states.
    pub tries_crash_states: bool,
    /// Whether `leave_out` says that the system promises nothing after SIGKILL.
    pub leaves_out_crashes: bool,
    /// The same after SIGTERM.
    pub leaves_out_stops: bool,
}

impl Role {
    /// The role's own name if it has one node; otherwise that name with a number from 1.
    pub fn node_name(&self, node: usize) -> String {
        match self.nodes.len() {
            1 => self.name.clone(),
            _ => format!("{}{}", self.name, node - self.nodes.start + 1),
        }
    }
}

/// When a program that has exited by itself is started again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    /// Never: the exit is an anomaly.
    #[default]
    Never,
    /// Unless its exit code was 0.
    OnFailure,
    /// After every exit.
    Always,
}

impl Restart {
    const DELAY: Duration = Duration::from_millis(500);

    /// The delay until the restart, if there is one after this exit.
    pub(crate) fn after(self, exit: Exit) -> Option<Duration> {
        let restarts = self == Restart::Always || self == Restart::OnFailure && exit != Exit::Code(0);
        restarts.then_some(Restart::DELAY)
    }
}

/// A target that is described in YAML.
#[async_trait]
pub trait Described: Send + Sync {
    /// Its roles, in the order of their nodes; empty if it has none.
    fn roles(&self) -> &[Role];

    /// The named ports of a node.
    fn ports(&self, node: usize) -> BTreeMap<String, u16>;

    /// The names of a node's programs.
    fn program_names(&self, node: usize) -> Vec<String>;

    /// The limits of a node's restart policy.
    fn lifecycle(&self, _node: usize) -> Option<&Lifecycle> {
        None
    }

    /// The times that a node's health check is allowed.
    fn health_limits(&self, _node: usize) -> HealthLimits {
        HealthLimits::default()
    }

    /// Whether the node is the leader of its role now.
    async fn leads(&self, node: usize, via: Via<'_>) -> bool;

    /// How the nodes of this node's role report their leader; `Some` if the role [has one](Role::has_leader).
    ///
    /// This method and the next two are asked only of a target with roles, instead of their namesakes in [`Target`]. What
    /// they return takes the cluster's own node indexes and layout, and is given only nodes of that role.
    fn status_of(&self, _node: usize) -> Option<&dyn Status> {
        None
    }

    /// How the members of this node's role are changed.
    fn members_of(&self, _node: usize) -> Option<&dyn Members> {
        None
    }

    /// The maintenance tasks of this node's role.
    fn maintenance_of(&self, _node: usize) -> Option<&dyn Maintenance> {
        None
    }

    /// The names and images of its nodes, followed by those of its job hosts. Empty if it has no roles. A job host runs a
    /// role with `once`; it is no part of the cluster, so faults, probes and reports leave it out.
    ///
    /// Images are there after [`Target::prepare`].
    fn hosts(&self) -> Vec<NodeName> {
        Vec::new()
    }

    /// The workload of its client program.
    fn own_workload(&self) -> &dyn OwnWorkload;

    /// Chooses its test commands, if it has any, and runs those that come before the faults. The cluster is ready.
    async fn test_commands<'a>(
        &'a self,
        deployment: &Arc<Deployment>,
        seed: Seed,
    ) -> Result<Option<Box<dyn TestCommands + 'a>>, Error>;

    /// The ports that programs on the clients' host reach on `localhost`.
    fn published(&self) -> Vec<Published> {
        Vec::new()
    }

    /// What a node presents in TLS as a client and as a server, if its role says so.
    fn tls(&self, _node: usize, _layout: &Layout) -> [Option<KeyFiles>; 2] {
        [None, None]
    }

    /// Runs those roles with `once` again whose programs an upgrade to these options changes. Returns their number.
    #[doc(hidden)]
    async fn migrate(&self, _to: &serde_json::Value, _on: &crate::Deployment) -> Result<usize, crate::Error> {
        Ok(0)
    }

    /// The names of the faults that a node's role defines.
    fn own_faults(&self, _node: usize) -> Vec<String> {
        Vec::new()
    }

    /// The commands of one of them.
    fn own_fault(&self, _name: &str, _node: usize, _layout: &Layout) -> Option<FaultCommands> {
        None
    }

    /// The keys of the whole system.
    fn keys(&self) -> SystemKeys {
        SystemKeys::default()
    }

    /// Whether this program of a node is process 1 of a container, which ignores its own SIGABRT.
    fn is_process_1(&self, _node: usize, _program: &str) -> bool {
        false
    }

    /// The panic or the exception in the output of a program that has exited with this code.
    #[doc(hidden)]
    fn uncaught(&self, _output: &str, _code: i32) -> Option<squall_facts::details::Uncaught> {
        None
    }

    /// The panics and exceptions in a part of a log.
    #[doc(hidden)]
    fn logged_errors(&self, _output: &str) -> Vec<squall_facts::details::LoggedError> {
        Vec::new()
    }

    /// The nodes that only host test commands. Faults on nodes choose them only if they are named.
    fn spared(&self) -> Vec<usize> {
        Vec::new()
    }

    /// The nodes that send the test's traffic, beside the clients' host. `None` if the test needs no network, because it
    /// runs on the nodes that it tests.
    fn test_hosts(&self) -> Option<Vec<usize>> {
        None
    }
}

/// The beginning of the name of a fault that a description or a cluster file defines.
pub const OWN_FAULT: &str = "own-";

/// The commands of such a fault for one node.
#[derive(Clone, Debug)]
pub struct FaultCommands {
    pub begin: Program,
    pub end: Program,
    /// Succeeds while the fault is in effect, and only then.
    pub prove: Program,
}

/// A port of `localhost` on the clients' host that leads to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Published {
    pub port: u16,
    pub node: usize,
    /// The node's port.
    pub target: u16,
}

/// The test commands of one run. They record their own operations and results; an error ends the run.
#[async_trait]
pub trait TestCommands: Send + Sync {
    /// Starts commands until `over` is raised, and returns when the last one has ended. `midway` is the time until the
    /// middle of the main phase.
    async fn drive(&self, over: &Stop, midway: Duration) -> Result<(), Error>;

    /// Runs the checks of the recovered cluster. Those that may be repeated get `limit` to pass.
    async fn conclude(&self, limit: Duration) -> Result<(), Error>;
}

/// Whether a workload is that of a description without a client.
pub fn needs_no_client(workload: &str) -> bool {
    workload == COMMANDS || workload == HEALTH
}

/// Whether a description defines the workload, and the names of its violations.
pub fn is_of_description(workload: &str) -> bool {
    workload == OWN || needs_no_client(workload)
}

/// The operations and properties that a client program defines.
#[async_trait]
pub trait OwnWorkload: Send + Sync {
    /// Asks the program for operation `index` of a worker, drawn from `seed`. An error ends the run.
    async fn generate(&self, worker: usize, index: u64, seed: i64, via: Via<'_>) -> Result<Operation, Error>;

    /// Like [`Self::generate`]. If `only` lists functions, an operation of any other is discarded, and so need not have
    /// its key and value.
    async fn generate_only(
        &self,
        worker: usize,
        index: u64,
        seed: i64,
        _only: &[Arc<str>],
        via: Via<'_>,
    ) -> Result<Operation, Error> {
        self.generate(worker, index, seed, via).await
    }

    /// Keeps a completed operation for the program's final checks.
    fn remember(&self, invoked: &Event, completed: &Event);

    /// Runs the program's checks of the recovered cluster, each for at most `limit`, and records their results.
    async fn conclude(&self, deployment: &Deployment, limit: Duration) -> Result<(), Error>;

    /// The client as a process of this machine, and its `hello`. What it needs from squall is written into `dir`.
    fn on_this_machine(&self, dir: &Path) -> Result<(std::process::Command, Vec<u8>), Error>;
}

/// The target's roles; empty if it has none.
pub fn roles(target: &dyn Target) -> &[Role] {
    target.described().map_or(&[], Described::roles)
}

/// See [`|it| it.keys().tries_crash_states`].
pub fn tries_crash_states(target: &dyn Target) -> bool {
    target.described().is_some_and(|it| it.keys().tries_crash_states)
}

/// The role of a node, if the target has roles.
pub fn role_of(target: &dyn Target, node: usize) -> Option<&Role> {
    roles(target).iter().find(|role| role.nodes.contains(&node))
}

/// See [`Role::twins`].
pub fn is_twin(target: &dyn Target, node: usize) -> bool {
    role_of(target, node).is_some_and(|role| role.keys.twins)
}

/// Nodes that share a leader, a list of members and maintenance tasks: a role, or all nodes of a target without roles.
#[derive(Clone, Copy)]
pub struct Group<'a> {
    /// The name of the role, or else of the target.
    pub name: &'a str,
    pub role: Option<&'a Role>,
    pub status: Option<&'a dyn Status>,
    pub members: Option<&'a dyn Members>,
    pub maintenance: Option<&'a dyn Maintenance>,
    described: Option<&'a dyn Described>,
}

impl std::fmt::Debug for Group<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group").field("name", &self.name).finish_non_exhaustive()
    }
}

impl<'a> Group<'a> {
    /// The group of a node.
    pub fn of(target: &'a dyn Target, node: usize) -> Self {
        match target.described().zip(role_of(target, node)) {
            Some((described, role)) => Group {
                name: &role.name,
                role: Some(role),
                status: described.status_of(node),
                members: described.members_of(node),
                maintenance: described.maintenance_of(node),
                described: Some(described),
            },
            None => Group {
                name: target.name(),
                role: None,
                status: target.status(),
                members: target.members(),
                maintenance: target.maintenance(),
                described: target.described(),
            },
        }
    }

    /// The target's groups in the order of their nodes; at least one.
    pub fn all(target: &'a dyn Target) -> Vec<Self> {
        match roles(target) {
            [] => vec![Group::of(target, 0)],
            roles => roles.iter().map(|role| Group::of(target, role.nodes.start)).collect(),
        }
    }

    /// Its nodes in a cluster of this size.
    pub fn nodes(&self, cluster: usize) -> Range<usize> {
        self.role.map_or(0..cluster, |role| role.nodes.clone())
    }

    /// The names of the faults that its description defines.
    pub fn own_faults(&self) -> Vec<String> {
        self.described.map(|it| it.own_faults(self.nodes(0).start)).unwrap_or_default()
    }

    /// The names of its maintenance tasks.
    pub fn tasks(&self) -> Vec<String> {
        self.maintenance.map(Maintenance::kinds).unwrap_or_default()
    }
}

/// The maintenance tasks of all groups of a target, each name once.
pub fn all_tasks(target: &dyn Target) -> Vec<String> {
    let mut seen = BTreeSet::new();
    Group::all(target).iter().flat_map(Group::tasks).filter(|task| seen.insert(task.clone())).collect()
}

/// The leader of a node's [`Group`] as last seen, and its term.
pub fn leader_of(deployment: &Deployment, node: usize) -> Option<(usize, u64)> {
    let target = &*deployment.target;
    match role_of(target, node).filter(|role| Some(*role) != leading_role(target)) {
        Some(role) => deployment.role_leaders.get(&role.name)?.now(),
        None => deployment.leader.now(),
    }
}

/// The role whose leader is that of the whole run.
pub(crate) fn leading_role(target: &dyn Target) -> Option<&Role> {
    roles(target).iter().find(|role| role.has_leader)
}

/// The number of nodes that the target's roles add up to.
pub fn nodes_of_roles(target: &dyn Target) -> Option<usize> {
    roles(target).last().map(|role| role.nodes.end)
}

/// How many of a cluster's nodes take connections of clients. They are the first ones.
pub fn client_nodes(target: &dyn Target, nodes: usize) -> usize {
    roles(target).first().map_or(nodes, |role| role.nodes.len())
}

/// The names of a cluster's nodes, unless the provider chooses others.
pub fn node_names(target: &dyn Target, nodes: usize) -> Vec<NodeName> {
    let of_role = |role: &Role| -> Vec<NodeName> {
        role.nodes.clone().map(|node| NodeName::new(&role.node_name(node), Some(&role.name))).collect()
    };
    match roles(target) {
        [] => NodeName::numbered(nodes),
        roles => roles.iter().flat_map(of_role).collect(),
    }
}
