//! The cluster file and its validation.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;

use super::command::Commands;
use super::template::{missing, placeholders};
use crate::Error;

/// A file that describes a running cluster.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AttachFile {
    /// Its nodes, in order.
    pub nodes: Vec<NodeOf>,
    /// The system's version, for the report.
    #[serde(default)]
    pub version: Option<String>,
    /// Empties it before each run.
    #[serde(default)]
    pub reset: Option<String>,
    /// The user guarantees that the cluster is empty. This allows a single run.
    #[serde(default)]
    pub starts_empty: bool,
    /// Undoes whatever a fault may have left, before and after each run.
    #[serde(default)]
    pub heal: Option<String>,
    /// How a node's programs are handled.
    #[serde(default)]
    pub programs: ProgramsOf,
    /// How a command is run on a node: `{command}` stands for it.
    #[serde(default)]
    pub run: Option<String>,
    /// Logs of each node, by name.
    #[serde(default)]
    pub logs: BTreeMap<String, LogOf>,
    /// Faults by name. Each replaces the built-in fault of the same name.
    #[serde(default)]
    pub faults: BTreeMap<String, FaultOf>,
    /// How long a command may take.
    #[serde(default = "limit")]
    pub limit_seconds: u64,
    /// The folder of the file, in which commands run.
    #[serde(skip)]
    pub dir: PathBuf,
}

fn limit() -> u64 {
    30
}

/// A node.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeOf {
    /// Its name.
    pub name: String,
    /// An IP address, or a host name that is resolved when a run begins.
    pub address: String,
    /// Forwarded ports: maps a port to `address:port`, or to another port on the same address.
    #[serde(default)]
    pub ports: BTreeMap<u16, String>,
}

/// How a node's programs are handled; each is a command.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ProgramsOf {
    /// Kills them.
    pub kill: Option<String>,
    /// Asks them to end.
    pub stop: Option<String>,
    /// Starts them again.
    pub start: Option<String>,
    /// Exits with 0 while they run: proves a kill and a start.
    pub running: Option<String>,
    /// Pauses them.
    pub pause: Option<String>,
    /// Resumes them.
    pub resume: Option<String>,
    /// Exits with 0 while they are paused: proves a pause.
    pub paused: Option<String>,
}

/// A log of a node, by one of two commands.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogOf {
    /// Streams the log. If the command exits, it is restarted until the run ends.
    pub follow: Option<String>,
    /// Prints it once, at the end of the run, which began `{seconds}` ago.
    pub fetch: Option<String>,
}

/// A fault defined by commands. A command with `{node}`, `{address}` or `{index}` runs once per affected node; any
/// other runs once.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultOf {
    /// Begins it.
    pub begin: String,
    /// Ends it. A fault without one is told how long it lasts, by `{seconds}`, and ends by itself.
    #[serde(default)]
    pub end: Option<String>,
    /// Exits with 0 if the fault is active; its output is the evidence. Without this command the fault is not
    /// proven.
    #[serde(default)]
    pub prove: Option<String>,
    /// Restricts the fault's targets: `one`, `minority`, `majority`, `leader`, `all`.
    #[serde(default)]
    pub targets: Vec<String>,
}

/// Placeholders of the node that a command is about.
const OF_NODE: [&str; 3] = ["node", "address", "index"];
const EVERYWHERE: [&str; 1] = ["dir"];
const OF_FAULT: [&str; 7] = ["nodes", "addresses", "others", "other_addresses", "seconds", "fault", "id"];

impl AttachFile {
    /// Reads a file.
    pub fn load(path: &Path) -> Result<Self, Error> {
        let name = path.display().to_string();
        let text = std::fs::read_to_string(path)
            .map_err(|e| Error::Invalid(format!("the cluster file {name} cannot be read: {e}")))?;
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
        let folder = folder.unwrap_or(Path::new("."));
        let folder = folder.canonicalize().map_err(|e| Error::io(format!("looking for {name}"), e))?;
        AttachFile::parse(&name, &text, folder)
    }

    /// Reads its text.
    pub fn parse(name: &str, text: &str, dir: PathBuf) -> Result<Self, Error> {
        // Templates often put numbers in quotes.
        let options = serde_yaml::options! { coerce_quoted_scalars: true };
        let file: AttachFile = serde_yaml::from_str_with_options(text, options)
            .map_err(|e| Error::Invalid(format!("the cluster file {name}: {e}")))?;
        let file = AttachFile { dir, ..file };
        match file.wrong() {
            Some(why) => Err(Error::Invalid(format!("the cluster file {name}: {why}"))),
            None => Ok(file),
        }
    }

    /// How its commands are run.
    pub fn commands(&self) -> Commands {
        Commands { dir: self.dir.clone(), limit: Duration::from_secs(self.limit_seconds) }
    }

    /// What is wrong with it, if anything.
    fn wrong(&self) -> Option<String> {
        self.wrong_nodes().or_else(|| self.wrong_commands()).or_else(|| self.unknown_placeholder())
    }

    fn wrong_nodes(&self) -> Option<String> {
        if self.nodes.is_empty() {
            return Some("`nodes` is empty".into());
        }
        if self.limit_seconds == 0 {
            return Some("`limit_seconds` must be at least 1, not 0".into());
        }
        let (mut names, mut addresses) = (BTreeSet::new(), BTreeSet::new());
        for NodeOf { name, address, ports } in &self.nodes {
            let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
            if name.is_empty() || !name.chars().all(fits) || name.starts_with(['.', '-']) {
                return Some(format!(
                    "invalid node name `{name}`: use letters, digits, `-`, `_` and `.`, and do not \
                     start with `.` or `-`"
                ));
            }
            if !names.insert(name) {
                return Some(format!("two nodes are named `{name}`"));
            }
            if !addresses.insert(address) {
                return Some(format!(
                    "two nodes have the address {address}, but clients identify nodes by address: \
                     give each node its own, such as 127.0.0.2, and map its ports to the real ones \
                     under `ports`"
                ));
            }
            if let Some((_, to)) = ports.iter().find(|(_, to)| endpoint(to, address).is_none()) {
                return Some(format!("invalid port `{to}` for {name}: expected a port or `address:port`"));
            }
        }
        None
    }

    fn wrong_commands(&self) -> Option<String> {
        let p = &self.programs;
        let pairs = [
            ("kill", &p.kill, "start", &p.start),
            ("kill", &p.kill, "running", &p.running),
            ("stop", &p.stop, "start", &p.start),
            ("stop", &p.stop, "running", &p.running),
            ("pause", &p.pause, "resume", &p.resume),
            ("pause", &p.pause, "paused", &p.paused),
        ];
        for (given, command, needed, by) in pairs {
            if command.is_some() && by.is_none() {
                return Some(format!(
                    "`programs` has `{given}` but not `{needed}`, which is needed to undo or prove \
                     the fault"
                ));
            }
        }
        for (name, log) in &self.logs {
            let plain =
                !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
            if !plain || log.follow.is_some() == log.fetch.is_some() {
                return Some(format!("the log `{name}` needs a plain name, and either `follow` or `fetch`"));
            }
        }
        for (name, fault) in &self.faults {
            let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
            if name.is_empty() || !name.chars().all(fits) || name == "none" {
                return Some(format!(
                    "invalid fault name `{name}`: use lowercase letters, digits and `-`; `none` is reserved"
                ));
            }
            if fault.end.is_none() && !placeholders(&fault.begin).contains(&"seconds") {
                return Some(format!(
                    "the fault `{name}` would never end: add an `end` command, or use `{{seconds}}` \
                     in `begin`"
                ));
            }
            const KINDS: [&str; 5] = ["one", "minority", "majority", "leader", "all"];
            if let Some(other) = fault.targets.iter().find(|t| !KINDS.contains(&t.as_str())) {
                return Some(format!("unknown fault target `{other}`; expected one of {}", KINDS.join(", ")));
            }
        }
        None
    }

    /// Finds a placeholder that is not available in its command.
    fn unknown_placeholder(&self) -> Option<String> {
        let node: Vec<&str> = [&OF_NODE[..], &EVERYWHERE].concat();
        let p = &self.programs;
        let programs = [&p.kill, &p.stop, &p.start, &p.running, &p.pause, &p.resume, &p.paused];
        let programs = programs.into_iter().flatten().map(|text| (text, node.clone()));
        let whole = [&self.reset, &self.heal].into_iter().flatten().map(|text| (text, EVERYWHERE.to_vec()));
        let run = self.run.iter().map(|text| (text, [&node[..], &["command"]].concat()));
        let follow = self.logs.values().filter_map(|l| l.follow.as_ref()).map(|text| (text, node.clone()));
        let fetch = self.logs.values().filter_map(|l| l.fetch.as_ref());
        let fetch = fetch.map(|text| (text, [&node[..], &["seconds"]].concat()));
        let fault = |f: &'_ FaultOf| [Some(f.begin.clone()), f.end.clone(), f.prove.clone()];
        let faults: Vec<String> = self.faults.values().flat_map(fault).flatten().collect();
        let of_fault: Vec<&str> = [&node[..], &OF_FAULT].concat();
        let faults = faults.iter().map(|text| (text, of_fault.clone()));
        for (text, known) in programs.chain(whole).chain(run).chain(follow).chain(fetch).chain(faults) {
            if let Some(word) = missing(text, &known) {
                return Some(format!(
                    "unknown placeholder `{{{word}}}` in `{text}`; available here: {} (for literal \
                     braces, write `{{{{{word}}}}}`)",
                    known.iter().map(|k| format!("{{{k}}}")).collect::<Vec<_>>().join(", ")
                ));
            }
        }
        if self.run.as_ref().is_some_and(|run| !placeholders(run).contains(&"command")) {
            return Some("`run` must contain the placeholder `{command}`".into());
        }
        None
    }
}

impl FaultOf {
    /// Whether a command of it is about one node.
    pub fn is_of_one_node(command: &str) -> bool {
        placeholders(command).iter().any(|word| OF_NODE.contains(word))
    }
}

/// Parses a forwarded port into host and port.
pub(super) fn endpoint(to: &str, address: &str) -> Option<(String, u16)> {
    if let Ok(port) = to.parse() {
        return Some((address.to_owned(), port));
    }
    let (host, port) = to.rsplit_once(':')?;
    let host = host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host);
    (!host.is_empty()).then_some((host.to_owned(), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<AttachFile, String> {
        AttachFile::parse("c.yaml", text, PathBuf::new()).map_err(|e| e.to_string())
    }

    const NODES: &str = "nodes: [{name: n1, address: 127.0.0.2}, {name: n2, address: 127.0.0.3}]\n";

    #[test]
    fn numbers_and_booleans_may_be_in_quotes() {
        let file = read(&format!("{NODES}limit_seconds: '7'\nstarts_empty: \"true\"\n")).unwrap();
        assert_eq!((file.limit_seconds, file.starts_empty), (7, true));
    }

    #[test]
    fn a_whole_file_is_read() {
        let text = format!(
            "{NODES}version: '3'\nreset: wipe {{dir}}\nheal: h\nrun: 'on {{node}} {{command}}'\n\
             programs: {{kill: 'k {{node}}', start: s, running: r, pause: p, resume: r, paused: p}}\n\
             logs: {{server: {{follow: 'tail {{node}}'}}, old: {{fetch: 'cat {{seconds}}'}}}}\n\
             faults: {{partition: {{begin: 'b {{nodes}}', end: e, prove: p, targets: [leader]}}}}\n"
        );
        let file = read(&text).unwrap();
        assert_eq!(file.nodes.len(), 2);
        assert_eq!(file.limit_seconds, 30);
        assert_eq!(file.faults["partition"].targets, ["leader"]);
        assert!(FaultOf::is_of_one_node("iptables {address}") && !FaultOf::is_of_one_node("x {nodes}"));
    }

    #[test]
    fn what_makes_no_sense_is_refused_by_name() {
        let cases = [
            ("nodes: []\n", "`nodes` is empty"),
            ("nodes: [{name: a b, address: x}]\n", "invalid node name `a b`"),
            ("nodes: [{name: a, address: x}, {name: a, address: y}]\n", "two nodes are named `a`"),
            ("nodes: [{name: a, address: x}, {name: b, address: x}]\n", "two nodes have the address x"),
            ("nodes: [{name: a, address: x, ports: {1: y}}]\n", "invalid port `y` for a"),
            ("programs: {kill: k}\n", "`programs` has `kill` but not `start`"),
            ("programs: {pause: k, resume: r}\n", "`programs` has `pause` but not `paused`"),
            ("logs: {a: {}}\n", "either `follow` or `fetch`"),
            ("logs: {../a: {fetch: x}}\n", "a plain name"),
            ("faults: {f: {begin: b}}\n", "would never end: add an `end`"),
            ("faults: {f: {begin: b, end: e, targets: [some]}}\n", "unknown fault target `some`"),
            ("faults: {f: {begin: 'b {nod}', end: e}}\n", "unknown placeholder `{nod}` in `b {nod}`"),
            ("faults: {none: {begin: b, end: e}}\n", "invalid fault name `none`"),
            ("heal: 'x {node}'\n", "unknown placeholder `{node}` in `x {node}`"),
            ("run: ssh {node}\n", "must contain the placeholder `{command}`"),
            ("limit_seconds: 0\n", "`limit_seconds` must be at least 1"),
            ("fault: {}\n", "fault"),
        ];
        for (text, why) in cases {
            let text = if text.starts_with("nodes") { text.to_owned() } else { format!("{NODES}{text}") };
            let error = read(&text).unwrap_err();
            assert!(error.starts_with("the cluster file c.yaml: ") && error.contains(why), "{text}{error}");
        }
    }

    #[test]
    fn a_port_may_be_found_elsewhere() {
        assert_eq!(endpoint("17000", "h"), Some(("h".into(), 17000)));
        assert_eq!(endpoint("x:17000", "h"), Some(("x".into(), 17000)));
        assert_eq!(endpoint("[::1]:17000", "h"), Some(("::1".into(), 17000)));
        assert_eq!((endpoint(":1", "h"), endpoint("x:70000", "h")), (None, None));
    }
}
