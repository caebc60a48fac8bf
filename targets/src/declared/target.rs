//! The `Target` implementation for described targets.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value as Json;
use squall_cluster::{Node, Program, ProgramState};
use squall_engine::protocol::{Client, Layout, LogPattern, NodeStatus, Status, Target, Via, merged};
use squall_engine::{Deployment, Error};

use super::clients::Clients;
use super::definition::{AS_NOBODY, CommandOf, Definition, Members, ProbeOf, ProgramOf, StepOf};
use super::excerpt::one_line;
use super::probe;
use super::shared::Shared;
use super::template::Template;
use crate::external::{Hello, NodeHello, PROTOCOL, Spec, temporary_paths};
use crate::on_path::find_on_path;

const LEADER_PATIENCE: Duration = Duration::from_millis(500);
const LEADER_PAUSE_MIN: Duration = Duration::from_millis(100);
const LEADER_PAUSE_MAX: Duration = Duration::from_secs(1);
/// For sockets, whose paths are limited to 107 characters. Each node has a folder of its own there.
const RUN_DIR: &str = "/run";

/// A target that is described in a file.
#[derive(Debug)]
pub struct Declared {
    pub(super) definition: Arc<Definition>,
    options: BTreeMap<String, Json>,
    promises: String,
    pub(super) nodes: OnceLock<Vec<Arc<dyn Node>>>,
    clients: OnceLock<Clients>,
    pub(super) shared: Shared,
    terms: Terms,
}

/// Synthetic terms, because few systems report theirs. A new term starts whenever a node becomes leader.
#[derive(Debug, Default)]
struct Terms {
    last: AtomicU64,
    leads: Mutex<BTreeMap<usize, u64>>,
}

impl Terms {
    fn saw(&self, node: usize, leads: bool) -> u64 {
        let mut all = self.leads.lock().unwrap_or_else(PoisonError::into_inner);
        if !leads {
            all.remove(&node);
            return 0;
        }
        *all.entry(node).or_insert_with(|| self.last.fetch_add(1, Ordering::Relaxed) + 1)
    }
}

/// Expands a leading `{dir}/` in an option. Other braces are left for the target to interpret.
fn in_folder(option: &str, dir: &std::path::Path) -> Option<String> {
    option.strip_prefix("{dir}/").map(|rest| format!("{}/{rest}", dir.display()))
}

impl Declared {
    /// A target as described, with these options (an object, or null for the defaults).
    pub fn new(definition: Arc<Definition>, given: &Json) -> Result<Self, Error> {
        let mut options = definition.options.clone();
        for (name, value) in given.as_object().into_iter().flatten() {
            let Some(place) = options.get_mut(name) else {
                let known: Vec<_> = definition.options.keys().map(String::as_str).collect();
                let known = if known.is_empty() { "it has none".into() } else { known.join(", ") };
                let target = &definition.name;
                return Err(Error::Config(format!(
                    "`{target}` has no option `{name}`; its options: {known}"
                )));
            };
            *place = value.clone();
        }
        for value in options.values_mut() {
            if let Some(path) = value.as_str().and_then(|text| in_folder(text, &definition.dir)) {
                *value = path.into();
            }
        }
        let is = |o: &str, value: &str| options.get(o).is_some_and(|v| plain(v) == value);
        let promised = definition.promises.where_option.iter().find(|(o, value, _)| is(o, value));
        let promises = promised.map_or(&definition.promises.default, |(_, _, model)| model).clone();
        Ok(Declared {
            definition,
            options,
            promises,
            nodes: OnceLock::new(),
            clients: OnceLock::new(),
            shared: Shared::default(),
            terms: Terms::default(),
        })
    }

    /// The placeholder values shared by all nodes.
    fn common(&self) -> BTreeMap<String, String> {
        let d = &self.definition;
        let mut values = BTreeMap::from([("dir".to_owned(), d.dir.to_string_lossy().into_owned())]);
        if let Some(root) = &d.root {
            values.insert("root".into(), root.to_string_lossy().into_owned());
        }
        values.extend(d.ports.iter().map(|(name, port)| (format!("port.{name}"), port.to_string())));
        values.extend(self.options.iter().map(|(name, value)| (format!("option.{name}"), plain(value))));
        values.extend(self.shared.values());
        values
    }

    /// The placeholder values for a node.
    pub(super) fn values(&self, node: usize, layout: &Layout) -> BTreeMap<String, String> {
        let all: Vec<usize> = (0..layout.nodes.len()).collect();
        self.values_among(&all, node, layout)
    }

    /// Like `values`, but list placeholders include only `members`.
    fn values_among(&self, members: &[usize], node: usize, layout: &Layout) -> BTreeMap<String, String> {
        let mut values = self.of_node(node, layout);
        for (name, list) in &self.definition.lists {
            let each = members.iter().filter(|other| list.of == Members::All || **other != node);
            let each: Vec<String> = each.map(|&n| list.each.render(&self.of_node(n, layout))).collect();
            values.insert(name.clone(), each.join(&list.join));
        }
        values
    }

    /// Renders the programs that run on `node` in a cluster of `members`.
    pub(super) fn rendered_programs(
        &self,
        programs: &[ProgramOf],
        members: &[usize],
        node: usize,
        layout: &Layout,
    ) -> Vec<Program> {
        let values = self.values_among(members, node, layout);
        let here = programs.iter().filter(|p| p.on.has(node, &layout.nodes[node].name));
        here.map(|p| Program {
            env: rendered(&p.env, &values),
            files: files(&p.files, &values),
            ..Program::new(&p.name, self.definition.on_node(&p.command, &values))
        })
        .collect()
    }

    /// What runs on a node when it is started for the first time.
    pub(super) fn first_programs(&self, node: usize, layout: &Layout) -> Vec<Program> {
        let (values, name) = (self.values(node, layout), &layout.nodes[node].name);
        let mut programs = self.programs(node, layout);
        for program in &mut programs {
            let mut own = self.definition.programs.iter().filter(|p| p.name == program.name);
            let differs = own.find(|p| p.on.has(node, name)).and_then(|p| p.first_start.as_ref());
            if let Some((_, command)) = differs.filter(|(on, _)| on.has(node, name)) {
                program.argv =
                    self.definition.on_node(command, &values).into_iter().map(Into::into).collect();
            }
        }
        programs
    }

    fn of_node(&self, node: usize, layout: &Layout) -> BTreeMap<String, String> {
        let (me, first) = (&layout.nodes[node], &layout.nodes[0]);
        let mut values = self.common();
        let mut set = |name: &str, value: String| values.insert(name.to_owned(), value);
        set("name", me.name.clone());
        set("id", (node + 1).to_string());
        set("index", node.to_string());
        set("address", me.address.to_string());
        set("data", me.data_dir.to_string_lossy().into_owned());
        set("run", RUN_DIR.to_owned());
        set("count", layout.nodes.len().to_string());
        set("first.name", first.name.clone());
        set("first.address", first.address.to_string());
        values
    }

    /// Stores the node handles and initializes the pool of client programs.
    fn hire(&self, deployment: &Arc<Deployment>) -> Result<(), Error> {
        let d = &self.definition;
        self.nodes.get_or_init(|| deployment.nodes.clone());
        let host = deployment
            .client_host
            .clone()
            .ok_or_else(|| Error::Config("this provider cannot run client programs".into()))?;
        self.clients.get_or_init(|| {
            let (recorder, stop) = (deployment.recorder.clone(), deployment.stop.clone());
            Clients::new(host, recorder, stop, d.client.per_process, d.supports.clone())
        });
        Ok(())
    }

    fn missing(&self, what: &str) -> Error {
        let how = match &self.definition.package {
            Some(package) => format!("; on Debian and Ubuntu: apt-get install {package}"),
            None => String::new(),
        };
        let place = if what.contains('/') { "does not exist" } else { "is not on the PATH" };
        Error::Missing(format!("`{what}`, which the target `{}` needs, {place}{how}", self.definition.name))
    }

    /// Paths under the host's temporary directories that appear in commands or environment variables. Nodes
    /// have private versions of these directories.
    fn named_files(&self) -> Vec<String> {
        let d = &self.definition;
        let common = self.common();
        let mut texts: Vec<String> = d.commands().flat_map(|c| c.argv(&common)).collect();
        let envs = d.programs.iter().map(|p| &p.env).chain([&d.client.env]);
        texts.extend(envs.flat_map(|env| env.values().map(|value| value.render(&common))));
        texts.iter().flat_map(|text| temporary_paths(text)).map(str::to_owned).collect()
    }

    /// The required executables, as far as they can be determined without a node.
    fn executables(&self) -> Vec<String> {
        let d = &self.definition;
        let common = self.common();
        let first = |command: &CommandOf| match command {
            CommandOf::Arguments(argv) => argv.first().map(|a| a.render(&common)),
            CommandOf::Shell(_) => None,
        };
        let mut all: Vec<String> = d.requires.iter().map(|r| r.render(&common)).collect();
        all.extend(d.commands().filter_map(first));
        all.extend(d.unprivileged.then(|| AS_NOBODY[0].to_owned()));
        all
    }
}

fn plain(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) fn rendered(
    env: &BTreeMap<String, Template>,
    values: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    env.iter().map(|(name, value)| (name.clone(), value.render(values))).collect()
}

pub(super) fn files(
    files: &[(String, Template)],
    values: &BTreeMap<String, String>,
) -> Vec<(PathBuf, Vec<u8>)> {
    files.iter().map(|(path, text)| (PathBuf::from(path), text.render(values).into_bytes())).collect()
}

fn is_there(what: &str, dir: &std::path::Path) -> bool {
    if what.contains('/') {
        return dir.join(what).exists();
    }
    find_on_path(what).is_some()
}

#[async_trait]
impl Target for Declared {
    fn name(&self) -> &str {
        &self.definition.name
    }

    async fn prepare(&self) -> Result<String, Error> {
        let d = &self.definition;
        if let Some(root) = d.root.as_ref().filter(|r| !r.is_dir()) {
            return Err(Error::Missing(format!("the root directory {} does not exist", root.display())));
        }
        if let Some(what) = self.executables().into_iter().find(|e| !is_there(e, &d.dir)) {
            return Err(self.missing(&what));
        }
        let Some(version) = &d.version else { return Ok("unknown".to_owned()) };
        let argv = version.argv(&self.common());
        let shown = argv.join(" ");
        let output = tokio::process::Command::new(&argv[0])
            .args(&argv[1..])
            .current_dir(&d.dir)
            // This command runs on the host, so it must not leave bytecode next to the user's modules.
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .stdin(std::process::Stdio::null())
            .kill_on_drop(true)
            .output();
        let output = tokio::time::timeout(Duration::from_secs(10), output)
            .await
            .map_err(|_| Error::Missing(format!("`{shown}` did not print a version within 10 s")))?
            .map_err(|e| Error::Missing(format!("cannot run the version command `{shown}`: {e}")))?;
        let text = [output.stdout, output.stderr].concat();
        let text = String::from_utf8_lossy(&text);
        let line = text.lines().find(|l| !l.trim().is_empty()).filter(|_| output.status.success());
        let line = line.ok_or_else(|| {
            let said = one_line(&text);
            Error::Missing(format!("`{shown}` did not print a version ({}): {said}", output.status))
        })?;
        Ok(one_line(line))
    }

    async fn prepare_clients(&self) -> Result<(), Error> {
        let d = &self.definition;
        let client = match &d.client.command {
            CommandOf::Arguments(argv) => argv.first().map(|a| a.render(&self.common())),
            CommandOf::Shell(_) => None,
        };
        client.filter(|c| !is_there(c, &d.dir)).map_or(Ok(()), |what| Err(self.missing(&what)))
    }

    async fn take_up(&self, deployment: &Arc<Deployment>) -> Result<(), Error> {
        self.hire(deployment)
    }

    fn uses(&self) -> Vec<PathBuf> {
        let d = &self.definition;
        let named = self.executables().into_iter().chain(self.named_files());
        let paths = named.filter(|e| e.contains('/')).map(|e| d.dir.join(e));
        [d.dir.clone()].into_iter().chain(d.root.clone()).chain(paths).filter(|p| p.exists()).collect()
    }

    fn programs(&self, node: usize, layout: &Layout) -> Vec<Program> {
        let all: Vec<usize> = (0..layout.nodes.len()).collect();
        self.rendered_programs(&self.definition.programs, &all, node, layout)
    }

    async fn bring_up(&self, node: usize, deployment: &Arc<Deployment>) -> Result<(), Error> {
        if node == 0 {
            self.hire(deployment)?;
        }
        self.start_first_time(node, deployment).await
    }

    async fn bootstrap(&self, deployment: &Arc<Deployment>) -> Result<(), Error> {
        let Some(bootstrap) = &self.definition.bootstrap else { return Ok(()) };
        if let Some(after) = &bootstrap.after {
            for node in 0..deployment.nodes.len() {
                self.wait_for(Some(after), node, deployment).await?;
            }
        }
        let node = (0..deployment.nodes.len()).find(|n| bootstrap.on.has(*n, &deployment.name(*n)));
        let step = StepOf { command: Some(bootstrap.command.clone()), ..StepOf::default() };
        self.step("bootstrap", &step, node.unwrap_or(0), deployment).await.map(drop)
    }

    async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        for probe in &self.definition.ready {
            probe::ask(self, probe, node, via).await?;
        }
        Ok(())
    }

    async fn healed(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        for probe in self.definition.ready.iter().chain(&self.definition.healed) {
            probe::ask(self, probe, node, via).await?;
        }
        Ok(())
    }

    fn uses_ipv6(&self) -> bool {
        self.definition.ipv6
    }

    fn upgraded(&self, options: &Json) -> Result<Option<Arc<dyn Target>>, Error> {
        let own = Json::Object(self.options.clone().into_iter().collect());
        let upgraded = Declared::new(self.definition.clone(), &merged(&own, options))?;
        Ok(Some(Arc::new(Declared { shared: self.shared.clone(), ..upgraded })))
    }

    async fn connect(&self, node: usize, via: Via<'_>) -> Result<Box<dyn Client>, Error> {
        let d = &self.definition;
        let clients = self.clients.get();
        let clients =
            clients.ok_or_else(|| Error::Broken("cannot open a client before the cluster exists".into()))?;
        let common = self.common();
        let spec = Spec {
            name: String::new(),
            argv: d.client.command.argv(&common).into_iter().map(Into::into).collect(),
            env: rendered(&d.client.env, &common),
            cwd: d.dir.clone(),
        };
        let of = |n: &squall_engine::protocol::NodeLayout| NodeHello {
            name: n.name.clone(),
            address: n.address.to_string(),
            ports: d.ports.clone(),
        };
        let hello = Hello {
            protocol: PROTOCOL,
            target: d.name.clone(),
            options: self.options.clone(),
            nodes: via.layout.nodes.iter().map(of).collect(),
        };
        let port = d.ports.get("client").copied().unwrap_or(0);
        let programs = self.programs(node, via.layout);
        let handle = self.nodes.get().and_then(|nodes| nodes.get(node));
        let is_down = |handle: &Arc<dyn Node>| {
            programs.iter().any(|p| matches!(handle.state(&p.name), ProgramState::Exited(_)))
        };
        clients.connect(node, via, spec, &hello, port, || !handle.is_some_and(is_down)).await
    }

    fn supports(&self, f: &str) -> bool {
        self.definition.supports.iter().any(|s| s == f)
    }

    fn promises(&self) -> &str {
        &self.promises
    }

    fn status(&self) -> Option<&dyn Status> {
        self.definition.leader.as_ref().map(|_| self as &dyn Status)
    }

    fn members(&self) -> Option<&dyn squall_engine::protocol::Members> {
        self.definition.members.as_ref().map(|_| self as &dyn squall_engine::protocol::Members)
    }

    fn maintenance(&self) -> Option<&dyn squall_engine::protocol::Maintenance> {
        Some(self)
    }

    fn log_patterns(&self) -> Vec<LogPattern> {
        self.definition.trouble.iter().map(|t| LogPattern::new(t)).collect()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        self.definition.refuses.get(fault).cloned()
    }

    fn trouble(&self) -> Option<String> {
        self.clients.get().and_then(Clients::trouble)
    }
}

#[async_trait]
impl Status for Declared {
    async fn status(&self, node: usize, via: Via<'_>) -> Result<NodeStatus, Error> {
        let Some(leader) = &self.definition.leader else { return Ok(NodeStatus::default()) };
        let leads = probe::ask(self, leader, node, via).await.is_ok();
        Ok(NodeStatus { leads, term: self.terms.saw(node, leads), ..NodeStatus::default() })
    }

    /// Waits out a command probe's own timeout. An abandoned command keeps running and would compete with the
    /// next one.
    fn patience(&self) -> Duration {
        match &self.definition.leader {
            Some(ProbeOf::Command { limit, .. }) => *limit + LEADER_PATIENCE,
            _ => LEADER_PATIENCE,
        }
    }

    /// Backs off after slow command probes, which take CPU time from the nodes.
    fn pause(&self, took: Duration) -> Duration {
        match &self.definition.leader {
            Some(leader) if probe::is_simulated_command(self, leader) => probe::SIMULATED_PAUSE,
            Some(ProbeOf::Command { .. }) => (took * 4).clamp(LEADER_PAUSE_MIN, LEADER_PAUSE_MAX),
            _ => LEADER_PAUSE_MIN,
        }
    }
}
