//! The keys of a target description.
//!
//! Each key is defined here only: its field, whether it is required, its form in YAML and its documentation. The
//! decoder and the JSON Schema follow from that. Keys are decoded in field order, so a key that adds placeholders
//! must come before the keys that use them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_cluster::container::Mount;

use super::forms::{
    Command, DataPath, Files, LeaderProbe, Lists, Map, MemberCommand, Models, NodeCount, Nodes, OneOrMore,
    Options, Placement, Port, PortNumber, Ports, RefusedFaults, RoleName, RoleOrSystem, Root, Separator,
    SharedItems, Signal, Text, Timeout, Vary, Volume, Word,
};
use super::keys::section;
use super::state::{StateKeys, StateOf};
use super::system::Setting;
use super::template::Template;

section! {
    /// A system under test: how to start it, check that it is ready, and talk to it. Words in braces are placeholders.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct Definition as "File" {
        /// Name of the system.
        pub name: String => required Text,
        /// The absolute path of the description's folder. Clients run there.
        pub dir: PathBuf,
        /// Debian package to suggest if something is missing.
        pub package: Option<String> => optional Text,
        /// An unpacked root directory, written relative to this file: `{root}`.
        pub root: Option<PathBuf> => optional Root,
        /// Options and their defaults: `{option.NAME}`. A campaign can change them.
        pub options: BTreeMap<String, Json> => optional Options,
        /// Ports by name: `{port.NAME}`. Clients connect to the port `client`.
        pub ports: BTreeMap<String, u16> => optional Ports,
        /// Strings built from one part per node: `{NAME}`.
        pub lists: BTreeMap<String, ListOf> => optional Lists,
        /// Programs that must be on the PATH, or paths that must exist.
        pub requires: Vec<Template> => optional OneOrMore<Template>,
        /// A command whose first line of output is the version.
        pub version: Option<CommandOf> => optional Command,
        /// The consistency model that the system promises, or models under `default` and `option=value`.
        pub promises: Promises => optional Models,
        /// Operations that the client implements, such as `[read, write, cas]`; by default `own`, those that it defines.
        pub supports: Vec<String> => optional OneOrMore<Text>,
        /// Whether nodes and clients use IPv6 addresses.
        pub ipv6: bool => optional bool,
        /// Whether commands on nodes run as the user `nobody` instead of root.
        pub unprivileged: bool => optional bool,
        /// Tokens and files that the first node creates for all nodes, in this order.
        pub shared: Vec<SharedOf> => optional SharedItems,
        /// Steps before the first start of a node's programs.
        pub setup: Vec<StepOf> => optional OneOrMore<StepOf>,
        /// Programs that run on the nodes.
        pub programs: Vec<ProgramOf> => required OneOrMore<ProgramOf>,
        /// Order in which nodes start.
        pub start: Start => optional Word<Start>,
        /// A command that runs once after all nodes were started.
        pub bootstrap: Option<Bootstrap> => optional Bootstrap,
        /// Probes that all succeed when a node is ready, such as `{port: client}`.
        pub ready: Vec<ProbeOf> => required OneOrMore<Probe>,
        /// Probes that must succeed, in addition to `ready`, after all faults were removed.
        pub healed: Vec<ProbeOf> => optional OneOrMore<Probe>,
        /// A probe that succeeds only on the leader.
        pub leader: Option<ProbeOf> => optional LeaderProbe,
        /// Commands that change the members of the cluster.
        pub members: Option<Membership> => optional Membership,
        /// Maintenance tasks: names, and commands that run on a node.
        pub maintenance: BTreeMap<String, CommandOf> => optional Map<Command>,
        /// Log files below the data directory, in addition to what the programs print.
        pub logs: Vec<Template> => optional OneOrMore<Template>,
        /// Strings in logs that indicate a failure.
        pub trouble: Vec<String> => optional OneOrMore<Text>,
        /// Faults that the system does not support, with the reason.
        pub refuses: BTreeMap<String, String> => optional RefusedFaults,
        /// The client program. Without one, `test` has the workload, or only crashes and readiness are checked.
        pub client: ClientOf => optional ClientOf,
    }
    /// What `squall hunt` may vary, and what it must leave out.
    and vary => Vary,
    /// Groups of nodes by name, each with its own programs; instead of `programs` and the other keys about nodes.
    and roles => Map<RoleOrSystem>,
    /// Commands or Antithesis test templates as the workload, or as final checks.
    and test => super::commands::TestOf,
    /// Where nodes show their term, role, indexes and digest. squall checks the invariants of consensus on them.
    and state => OneOrMore<StateKeys>,
    ; and the keys of super::extensible::SystemKeysOf
    ; and the keys of super::for_faults::ForFaults
}

/// The keys of a [`Definition`] that are about nodes. A description with roles has them within each role, beside those of
/// [`RoleOf`].
pub const OF_NODES: [&str; 14] = [
    "ports",
    "lists",
    "unprivileged",
    "shared",
    "setup",
    "programs",
    "start",
    "bootstrap",
    "ready",
    "healed",
    "leader",
    "members",
    "maintenance",
    "logs",
];

section! {
    /// A group of nodes that run the same programs.
    #[derive(Clone, Debug, Default)]
    #[non_exhaustive]
    pub struct RoleOf as "Role" {
        /// The number of nodes; 1 by default.
        pub count: Option<usize> => optional NodeCount,
        /// Whether clients connect to this role; by default they connect to the one that has a port `client`.
        pub clients: bool => optional bool,
        /// Roles that must be ready, and have run their jobs, before this one is set up.
        pub depends_on: Vec<String> => optional OneOrMore<RoleName>,
        /// A system of `squall list targets` to run, instead of programs.
        pub system: Option<String> => optional Text,
        /// Options of that system.
        pub options: BTreeMap<String, Setting> => optional Map<Setting>,
        /// A container image that is the root directory of its nodes, such as `postgres:15`.
        pub image: Option<Template> => optional Template,
        /// What replaces the image's entrypoint and command.
        pub entrypoint: Option<Vec<Template>> => optional OneOrMore<Template>,
        /// The user of the image that programs start as: `NAME`, `UID` or `UID:GID`.
        pub user: Option<String> => optional Text,
        /// The folder of the image in which programs start.
        pub working_dir: Option<String> => optional Text,
        /// The signal that asks the image's programs to end.
        pub stop_signal: Option<i32> => optional Signal,
        /// Paths of the image on the faulty disk, `PATH`, and your own files to show there, `FILE:PATH[:ro]`.
        pub volumes: Vec<Mount> => optional OneOrMore<Volume>,
        /// Whether its command runs to its end while the cluster starts, on a host that faults leave alone.
        pub once: bool => optional bool,
        /// The command of its only program, which is named after the role.
        pub command: Option<CommandOf> => optional Command,
        /// Environment variables of all its programs, setup steps and jobs.
        pub env: BTreeMap<String, Template> => optional Map<Template>,
        /// Steps that run once on its first node when all its nodes are ready, such as a migration.
        pub jobs: Vec<StepOf> => optional OneOrMore<StepOf>,
        /// Ports of its first node by name, each with the port of `localhost` on which tests and clients reach it.
        pub publish: BTreeMap<String, u16> => optional Map<PortNumber>,
        /// Where its nodes show their term, role, indexes and digest.
        pub state: Vec<StateOf> => optional OneOrMore<StateKeys>,
    }
}

/// Runs a command as `nobody` of a user namespace, who owns what root owns outside of it.
pub(super) const AS_NOBODY: [&str; 4] = ["unshare", "--user", "--map-user=65534", "--map-group=65534"];

impl Definition {
    /// The keys [`OF_NODES`] of this definition as those of a role of `whole`, whose folders and options they use.
    pub(super) fn within(self, whole: &Definition) -> Definition {
        Definition {
            name: whole.name.clone(),
            dir: whole.dir.clone(),
            package: whole.package.clone(),
            root: whole.root.clone(),
            options: whole.options.clone(),
            requires: Vec::new(),
            version: None,
            promises: Promises::default(),
            supports: Vec::new(),
            ipv6: false,
            trouble: Vec::new(),
            refuses: BTreeMap::new(),
            client: ClientOf::default(),
            ..self
        }
    }

    /// The keys [`OF_NODES`] of this definition, and all others of `whole`.
    pub(super) fn with_keys_of(&self, whole: &Definition) -> Definition {
        let Definition { requires, version, promises, supports, ipv6, trouble, refuses, client, .. } =
            whole.clone();
        Definition { requires, version, promises, supports, ipv6, trouble, refuses, client, ..self.clone() }
    }

    /// This definition without the keys [`OF_NODES`], except for the ports, which clients need too.
    pub(super) fn without_nodes(self) -> Definition {
        let Definition { name, dir, package, root, options, ports, requires, version, .. } = self;
        let Definition { promises, supports, ipv6, trouble, refuses, client, .. } = self;
        let about_files = Definition { name, dir, package, root, options, ports, ..Definition::default() };
        Definition { requires, version, promises, supports, ipv6, trouble, refuses, client, ..about_files }
    }

    /// A command as a node runs it.
    pub(super) fn on_node(&self, command: &CommandOf, values: &BTreeMap<String, String>) -> Vec<String> {
        let before = if self.unprivileged { &AS_NOBODY[..] } else { &[] };
        before.iter().map(|word| (*word).to_owned()).chain(command.argv(values)).collect()
    }

    /// Whether the description has a `client`.
    #[doc(hidden)]
    pub fn has_client(&self) -> bool {
        self.client.command != CommandOf::default()
    }

    /// What runs on nodes and as clients.
    pub(super) fn commands(&self) -> impl Iterator<Item = &CommandOf> {
        let first_starts = self.programs.iter().filter_map(|p| p.first_start.as_ref().map(|(_, c)| c));
        self.programs.iter().map(|p| &p.command).chain(first_starts).chain([&self.client.command])
    }
}

/// A command: arguments, or a line for a shell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommandOf {
    /// The executable and its arguments.
    Arguments(Vec<Template>),
    /// A line for `/bin/sh -c`.
    Shell(Template),
}

impl Default for CommandOf {
    fn default() -> Self {
        CommandOf::Arguments(Vec::new())
    }
}

impl CommandOf {
    /// The executable and its arguments.
    pub fn argv(&self, values: &BTreeMap<String, String>) -> Vec<String> {
        match self {
            CommandOf::Arguments(parts) => parts.iter().map(|p| p.render(values)).collect(),
            CommandOf::Shell(line) => vec!["/bin/sh".into(), "-c".into(), line.render(values)],
        }
    }
}

/// On which nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum On {
    /// On every node.
    #[default]
    All,
    /// On the first.
    First,
    /// On all but the first.
    Rest,
    /// On these, by name.
    Names(Vec<String>),
}

impl On {
    /// Whether a node, counted from 0, is meant.
    pub fn has(&self, node: usize, name: &str) -> bool {
        match self {
            On::All => true,
            On::First => node == 0,
            On::Rest => node > 0,
            On::Names(names) => names.iter().any(|n| n == name),
        }
    }
}

section! {
    /// A string with one part per node.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    pub struct ListOf as "List" {
        /// The part for one node, with that node's placeholders.
        pub each: Template => required Template,
        /// The nodes to include; all by default.
        pub of: Members => optional Word<Members>,
        /// Separator; a comma by default.
        pub join: String => optional Separator,
    }
}

impl Default for ListOf {
    fn default() -> Self {
        ListOf { each: Template::default(), of: Members::All, join: ",".to_owned() }
    }
}

/// The nodes of a list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Of", rename_all = "kebab-case")]
pub enum Members {
    /// All nodes.
    #[default]
    All,
    /// All nodes except the one that receives the list.
    Others,
}

/// What the documentation claims: a model, or another where an option has a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promises {
    /// Unless one of the others applies.
    pub default: String,
    /// Option, value, model.
    pub where_option: Vec<(String, String, String)>,
}

impl Default for Promises {
    fn default() -> Self {
        Promises { default: "linearizable".to_owned(), where_option: Vec::new() }
    }
}

section! {
    /// A program that runs on nodes.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct ProgramOf as "Program" {
        /// Name of the program and of its log.
        pub name: String => required Text,
        /// The nodes where it runs; all by default.
        pub on: On => optional Placement,
        /// Environment variables.
        pub env: BTreeMap<String, Template> => optional Map<Template>,
        /// Files written below the data directory before each start.
        pub files: Vec<(String, Template)> => optional Files,
        /// The command of a node's first start, if it differs.
        pub first_start: Option<(On, CommandOf)> => optional FirstStart,
        /// The command, which must stay in the foreground.
        pub command: CommandOf => required Command,
    }
}

section! {
    /// The command that runs instead when a node starts for the first time.
    #[derive(Clone, Debug, Default)]
    #[non_exhaustive]
    pub struct FirstStart as "FirstStart" {
        /// The nodes where it runs; all by default.
        pub on: On => optional Nodes,
        /// The command for the first start.
        pub command: CommandOf => required Command,
    }
}

section! {
    /// A setup step on a node: writes files, then runs a command.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct StepOf as "Step" {
        /// The nodes where it runs; all by default.
        pub on: On => optional Placement,
        /// Environment variables.
        pub env: BTreeMap<String, Template> => optional Map<Template>,
        /// Files written below the data directory before the command runs.
        pub files: Vec<(String, Template)> => optional Files,
        /// The command, unless the step only writes files.
        pub command: Option<CommandOf> => optional Command,
    }
}

section! {
    /// Something that the first node creates and the others need, such as a certificate or a join token.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct SharedOf as "Shared" {
        /// The `NAME` in `{shared.NAME}`.
        pub name: String,
        /// A probe to wait for on the first node. Without one, the item is created before that node is set up.
        pub after: Option<ProbeOf> => optional Probe,
        /// A command on the first node. Its output is `{shared.NAME}`.
        pub command: Option<CommandOf> => optional Command,
        /// Files and folders below the data directory to copy to the other nodes.
        pub copy: Vec<String> => optional OneOrMore<DataPath>,
    }
}

/// The order in which nodes start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Start {
    /// All at once.
    #[default]
    Together,
    /// Each node starts when the previous one is ready.
    OneByOne,
}

section! {
    /// A command that runs once after all nodes were started.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    pub struct Bootstrap as "Bootstrap" {
        /// Runs on the first of these nodes; by default on the first node.
        pub on: On => optional Nodes,
        /// A probe to wait for on every node.
        pub after: Option<ProbeOf> => optional Probe,
        /// The command that initializes the cluster.
        pub command: CommandOf => required Command,
    }
}

impl Default for Bootstrap {
    fn default() -> Self {
        Bootstrap { on: On::First, after: None, command: CommandOf::default() }
    }
}

section! {
    /// Commands that run on a member. `{member.name}`, `{member.address}` and `{member.id}` name the node to change.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct Membership as "Membership" {
        /// A command that prints the names of the current members, separated by spaces or commas.
        pub list: CommandOf => required MemberCommand,
        /// A command that adds a node, or does nothing if it is a member.
        pub add: CommandOf => required MemberCommand,
        /// A command that removes a node, or does nothing if it is not a member.
        pub remove: CommandOf => required MemberCommand,
        /// Programs of a node that joins, if they differ from `programs`. Lists then contain only the members.
        pub joining: Vec<ProgramOf> => optional OneOrMore<ProgramOf>,
        /// Whether a removed node can return with its data.
        pub keeps_data: bool => optional bool,
    }
}

section! {
    /// A check of a node: a port accepts connections, an HTTP request succeeds, or a command exits with 0.
    #[derive(Clone, Debug, Default)]
    #[non_exhaustive]
    pub struct Probe as "Probe" {
        /// The path that must return status 200.
        pub http: Option<Template> => optional Template,
        /// A command on the node that must exit with 0.
        pub command: Option<CommandOf> => optional Command,
        /// The port to connect to.
        pub port: Option<u16> => optional Port,
        /// Text that the response or output must contain.
        pub contains: String => optional Text,
        /// Timeout of the command. Default: 2 s for `leader`, 10 s elsewhere.
        pub limit: Option<Duration> => optional Timeout,
    }
}

/// A validated probe of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProbeOf {
    /// Whether this port takes connections.
    Port(u16),
    /// Whether this path answers 200 and the body has this text.
    Http {
        /// The port.
        port: u16,
        /// The path.
        path: Template,
        /// What the body must have; empty for anything.
        contains: String,
    },
    /// Whether a command on the node ends with code 0 and its output has this text.
    Command {
        /// The command.
        command: CommandOf,
        /// What its output must have; empty for anything.
        contains: String,
        /// The timeout.
        limit: Duration,
    },
}

section! {
    /// A program in any language that speaks the client protocol.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct ClientOf as "Client" {
        /// Environment variables.
        pub env: BTreeMap<String, Template> => optional Map<Template>,
        /// Whether to start one program per process instead of one per node.
        pub per_process: bool => optional bool,
        /// The client's command, which runs in the folder of this file and in the cluster's network.
        pub command: CommandOf => required Command,
    }
}
