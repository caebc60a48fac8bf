//! The description of a target, for editors.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde_json::Value as Json;
use squall_campaign::forms::{Duration, OneOrMore};

use super::tidy::without_null;

/// A system under test: how to start it, check that it is ready, and talk to it. Words in braces are placeholders.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct File {
    /// Name of the system.
    name: Text,
    /// Debian package to suggest if something is missing.
    package: Option<Text>,
    /// An unpacked root directory, relative to this file: `{root}`.
    root: Option<Text>,
    /// Programs that must be on the PATH, or paths that must exist.
    requires: Option<OneOrMore<Text>>,
    /// A command whose first line of output is the version.
    version: Option<Command>,
    /// Options and their defaults: `{option.NAME}`. A campaign can change them.
    options: Option<BTreeMap<String, Text>>,
    /// Ports by name: `{port.NAME}`. Clients connect to the port `client`.
    ports: Option<BTreeMap<String, PortNumber>>,
    /// Texts built from one part for each node: `{NAME}`.
    lists: Option<BTreeMap<String, List>>,
    /// The consistency model that it promises, or models under `default` and `option=value`.
    promises: Option<Promises>,
    /// Operations that the client implements, such as `read` or `set.add`.
    supports: OneOrMore<Text>,
    /// Whether `{address}` and the addresses that clients get are those of IPv6.
    ipv6: Option<bool>,
    /// Whether commands on nodes run as the user `nobody` instead of root.
    unprivileged: Option<bool>,
    /// Tokens and files that the first node makes for all.
    shared: Option<BTreeMap<String, Shared>>,
    /// Steps before the first start of a node's programs.
    setup: Option<OneOrMore<Step>>,
    /// Programs that run on the nodes.
    programs: OneOrMore<Program>,
    /// Order in which nodes start.
    start: Option<Start>,
    /// A command that runs once after all nodes were started.
    bootstrap: Option<Bootstrap>,
    /// Probes that succeed when a node is ready.
    ready: OneOrMore<Probe>,
    /// Probes that must succeed, beside `ready`, after all faults were removed.
    healed: Option<OneOrMore<Probe>>,
    /// A probe that succeeds only on the leader.
    leader: Option<Probe>,
    /// Commands that change the members of the cluster.
    members: Option<Membership>,
    /// Maintenance tasks: names, and commands that run on a node.
    maintenance: Option<BTreeMap<String, Command>>,
    /// Log files below the data directory, in addition to what the programs print.
    logs: Option<OneOrMore<Text>>,
    /// Texts in logs that indicate a failure.
    trouble: Option<OneOrMore<Text>>,
    /// Faults that it does not support, with the reason.
    refuses: Option<BTreeMap<String, Text>>,
    /// The client program.
    client: Client,
}

/// A single value; it is used as a text.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
enum Text {
    Words(String),
    Number(f64),
    Truth(bool),
}

#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
struct PortNumber(#[schemars(range(min = 1, max = 65535))] u32);

/// A port by number or by its name in `ports`.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
enum Port {
    Number(PortNumber),
    Name(String),
}

/// Arguments, or a line for the shell.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
enum Command {
    Arguments(Vec<Text>),
    Shell(String),
}

/// A text for each node.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct List {
    /// The text for one node.
    each: Text,
    /// The nodes: all, or all except the one that receives the text.
    of: Option<Of>,
    /// Separator; a comma by default.
    join: Option<Text>,
}

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "it only describes")]
enum Of {
    All,
    Others,
}

#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
enum Promises {
    Always(String),
    Depends(BTreeMap<String, String>),
}

#[derive(JsonSchema)]
#[schemars(rename_all = "kebab-case")]
#[allow(dead_code, reason = "it only describes")]
enum Start {
    /// All at the same time.
    Together,
    /// Each when the previous one is ready.
    OneByOne,
}

/// On which nodes.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
enum On {
    Word(OnWord),
    Names(Vec<String>),
}

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "it only describes")]
enum OnWord {
    All,
    First,
    Rest,
}

/// A program on nodes.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Program {
    /// Names its log.
    name: String,
    /// The nodes where it runs; all by default.
    on: Option<On>,
    /// The command. It must stay in the foreground.
    command: Command,
    /// The command of a node's first start, if it differs.
    first_start: Option<FirstStart>,
    /// Its environment.
    env: Option<BTreeMap<String, Text>>,
    /// Files written below the data directory before each start.
    files: Option<BTreeMap<String, Text>>,
}

/// What runs instead when a node is started for the first time.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct FirstStart {
    /// The nodes; all by default.
    on: Option<On>,
    /// The command.
    command: Command,
}

/// Something done once on a node: files, then a command.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Step {
    /// The nodes; all by default.
    on: Option<On>,
    /// What.
    command: Option<Command>,
    /// Files written below the data directory before.
    files: Option<BTreeMap<String, Text>>,
    /// Its environment.
    env: Option<BTreeMap<String, Text>>,
}

/// Something that the first node makes and the others need.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Shared {
    /// A probe that must succeed on the first node before. Without one, it is made before that node is set up.
    after: Option<Probe>,
    /// A command on the first node. What it prints is `{shared.NAME}`.
    command: Option<Command>,
    /// Files and folders below the data directory that the other nodes get.
    copy: Option<OneOrMore<Text>>,
}

/// Done once when every node was started.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Bootstrap {
    /// Runs on the first of these nodes; by default on the first node.
    on: Option<On>,
    /// A probe that must succeed on every node before.
    after: Option<Probe>,
    /// What.
    command: Command,
}

/// Commands on the node that is asked; `{member.name}`, `{member.address}` and `{member.id}` are those of the node
/// that comes or goes.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Membership {
    /// Prints the names of the current members, separated by spaces or commas.
    list: Command,
    /// Adds a node, or does nothing if it is a member.
    add: Command,
    /// Removes a node, or does nothing if it is not a member.
    remove: Command,
    /// Programs of a node that joins, if they differ from `programs`. Lists then contain only the members.
    joining: Option<OneOrMore<Program>>,
    /// Whether a removed node can return with its data.
    keeps_data: Option<bool>,
}

/// A check of a node: a port accepts connections, an HTTP request succeeds, or a command exits with 0.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Probe {
    /// The port.
    port: Option<Port>,
    /// The path that must answer 200.
    http: Option<Text>,
    /// A command on the node that must exit with 0.
    command: Option<Command>,
    /// Text that the answer or output must contain.
    contains: Option<Text>,
    /// Time limit of the command. Default: 2 s for `leader`, 10 s elsewhere.
    limit: Option<Duration>,
}

/// A client in any language: see the page on its protocol.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
struct Client {
    /// The command. It runs in the folder of this file and in the cluster's network.
    command: Command,
    /// Its environment.
    env: Option<BTreeMap<String, Text>>,
    /// Whether each process has its own program, instead of one for each node.
    per_process: Option<bool>,
}

/// The schema of a target's description.
pub fn target() -> Json {
    without_null::<File>()
}
