//! The `Target` implementation for described targets.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value as Json;
use squall_cluster::{Node, Program, ProgramState};
use squall_engine::described::{Described, OwnWorkload, Role, TestCommands};
use squall_engine::protocol::{Client, Layout, LogPattern, NodeStatus, Status, Target, Via, merged};
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error};

use super::clients::{Clients, Launch};
use super::definition::{AS_NOBODY, CommandOf, Definition, Members, On, ProbeOf, ProgramOf, StepOf};
use super::excerpt::one_line;
use super::image::ImageOf;
use super::probe;
use super::roles::role_values;
use super::shared::Shared;
use super::template::Template;
use crate::external::{self, ExternalClient, Hello, NodeHello, PROTOCOL, Spec, hello_line, temporary_paths};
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
    pub(super) options: BTreeMap<String, Json>,
    promises: String,
    pub(super) nodes: OnceLock<Vec<Arc<dyn Node>>>,
    clients: OnceLock<Clients>,
    pub(super) shared: Shared,
    terms: Terms,
    /// The roles of the whole target and the place of this one among them, if this is a role.
    role: Option<(Arc<[Role]>, usize)>,
    /// The placeholder values of the description that uses this one as a role.
    pub(super) outer: BTreeMap<String, String>,
    /// The image that its nodes run.
    pub(super) image: Option<Arc<ImageOf>>,
    /// What to do if something is missing.
    install: Option<Template>,
    /// The client's own workload, once it has declared one.
    pub(super) workload: OnceLock<external::OwnWorkload>,
    pub(super) test: Option<super::TestOf>,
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
            role: None,
            outer: BTreeMap::new(),
            image: None,
            install: None,
            workload: OnceLock::new(),
            test: None,
        })
    }

    /// Sets the instructions that are shown if something is missing.
    #[doc(hidden)]
    #[must_use]
    pub fn installed_by(self, install: Option<Template>) -> Self {
        Declared { install, ..self }
    }

    #[allow(clippy::wrong_self_convention, reason = "a role is what it acts as")]
    pub(super) fn as_role(self, roles: Arc<[Role]>, place: usize) -> Self {
        Declared { role: Some((roles, place)), ..self }
    }

    fn all_roles(&self) -> &[Role] {
        self.role.as_ref().map_or(&[], |(roles, _)| roles)
    }

    /// The nodes that this description is about, in a cluster of `nodes` nodes.
    pub(super) fn group(&self, nodes: usize) -> Range<usize> {
        self.role.as_ref().map_or(0..nodes, |(roles, place)| roles[*place].nodes.clone())
    }

    /// Whether `on` selects a node. Within a role, `n1` is the role's first node.
    pub(super) fn selects(&self, on: &On, node: usize, name: &str) -> bool {
        let place = node - self.group(0).start;
        on.has(place, name) || self.role.is_some() && on.has(place, &format!("n{}", place + 1))
    }

    /// The placeholder values shared by all nodes.
    pub(super) fn common(&self) -> BTreeMap<String, String> {
        let d = &self.definition;
        let mut values = BTreeMap::from([("dir".to_owned(), d.dir.to_string_lossy().into_owned())]);
        if let Some(root) = &d.root {
            values.insert("root".into(), root.to_string_lossy().into_owned());
        }
        values.extend(d.ports.iter().map(|(name, port)| (format!("port.{name}"), port.to_string())));
        values.extend(self.options.iter().map(|(name, value)| (format!("option.{name}"), plain(value))));
        values.extend(self.shared.values());
        values.extend(self.outer.clone());
        values
    }

    /// The placeholder values for a node.
    pub(super) fn values(&self, node: usize, layout: &Layout) -> BTreeMap<String, String> {
        let all: Vec<usize> = self.group(layout.nodes.len()).collect();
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
        let here = programs.iter().filter(|p| self.selects(&p.on, node, &layout.nodes[node].name));
        here.map(|p| Program {
            env: rendered(&p.env, &values),
            files: files(&p.files, &values),
            ..Program::new(&p.name, self.argv(p, &values))
        })
        .collect()
    }

    /// A program's whole command, with the entrypoint of the role's image.
    pub(super) fn argv(&self, program: &ProgramOf, values: &BTreeMap<String, String>) -> Vec<String> {
        let own = self.definition.on_node(&program.command, values);
        match &self.image {
            Some(image) => image.command(own, values),
            None => own,
        }
    }

    /// The environment of a role with an image. As in Docker, every command on its nodes gets it.
    pub(super) fn image_env(&self, values: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        self.image.as_ref().map(|image| rendered(&image.env, values)).unwrap_or_default()
    }

    /// What runs on a node when it is started for the first time.
    pub(super) fn first_programs(&self, node: usize, layout: &Layout) -> Vec<Program> {
        let (values, name) = (self.values(node, layout), &layout.nodes[node].name);
        let mut programs = self.programs(node, layout);
        for program in &mut programs {
            let mut own = self.definition.programs.iter().filter(|p| p.name == program.name);
            let differs = own.find(|p| self.selects(&p.on, node, name)).and_then(|p| p.first_start.as_ref());
            if let Some((_, command)) = differs.filter(|(on, _)| self.selects(on, node, name)) {
                program.argv =
                    self.definition.on_node(command, &values).into_iter().map(Into::into).collect();
            }
        }
        programs
    }

    fn of_node(&self, node: usize, layout: &Layout) -> BTreeMap<String, String> {
        let group = self.group(layout.nodes.len());
        let (me, first) = (&layout.nodes[node], &layout.nodes[group.start]);
        let mut values = self.with_roles(layout);
        let mut set = |name: &str, value: String| values.insert(name.to_owned(), value);
        set("name", me.name.clone());
        set("id", (node - group.start + 1).to_string());
        set("index", (node - group.start).to_string());
        set("address", me.address.to_string());
        set("data", me.data_dir.to_string_lossy().into_owned());
        set("run", RUN_DIR.to_owned());
        set("count", group.len().to_string());
        set("first.name", first.name.clone());
        set("first.address", first.address.to_string());
        values
    }

    /// The shared placeholder values and those of all roles.
    fn with_roles(&self, layout: &Layout) -> BTreeMap<String, String> {
        let of_roles = self.all_roles().iter().flat_map(|role| role_values(role, layout));
        of_roles.chain(self.common()).collect()
    }

    pub(super) fn clients(&self) -> Result<&Clients, Error> {
        self.clients
            .get()
            .ok_or_else(|| Error::Broken("cannot open a client before the cluster exists".into()))
    }

    pub(super) fn launch(&self, layout: &Layout) -> Launch {
        let (d, values) = (&self.definition, self.with_roles(layout));
        let spec = Spec {
            name: "client".into(),
            argv: d.client.command.argv(&values).into_iter().map(Into::into).collect(),
            env: rendered(&d.client.env, &values),
            cwd: d.dir.clone(),
        };
        let roles: Vec<&Role> =
            self.all_roles().iter().flat_map(|role| role.nodes.clone().map(move |_| role)).collect();
        let of = |(node, n): (usize, &squall_engine::protocol::NodeLayout)| NodeHello {
            name: n.name.clone(),
            address: n.address.to_string(),
            ports: roles.get(node).map_or(&d.ports, |role| &role.ports).clone(),
        };
        let hello = Hello {
            protocol: PROTOCOL,
            target: d.name.clone(),
            options: self.options.clone(),
            nodes: layout.nodes.iter().enumerate().map(of).collect(),
        };
        Launch {
            spec,
            hello: hello_line(&hello, &roles.iter().map(|role| role.name.clone()).collect::<Vec<_>>()),
        }
    }

    /// Opens a process on a node. A client that cannot start is at fault only if the node `is_up`.
    pub(super) async fn open(
        &self,
        node: usize,
        via: Via<'_>,
        is_up: impl Fn() -> bool,
    ) -> Result<ExternalClient, Error> {
        let ports = self.all_roles().first().map_or(&self.definition.ports, |role| &role.ports);
        let port = ports.get("client").copied().unwrap_or(0);
        let opened = self.clients()?.connect(node, via, || self.launch(via.layout), port, is_up).await;
        opened.map_err(|error| match error {
            // `requires` cannot name the libraries of a client, so a missing one shows only now.
            Error::Target(text) if text.contains("No module named") => {
                Error::Target(text + &self.how_to_install())
            }
            other => other,
        })
    }

    /// The name of a program of the node that has exited.
    pub(super) fn exited(&self, node: usize) -> Option<&str> {
        let handle = self.nodes.get()?.get(node)?;
        let mut names = self.definition.programs.iter().map(|program| &*program.name);
        names.find(|name| matches!(handle.state(name), ProgramState::Exited(_)))
    }

    /// Runs probes. A role may have none, so its programs must also be running.
    async fn passes(&self, probes: &[ProbeOf], node: usize, via: Via<'_>) -> Result<(), Error> {
        if let Some(program) = self.exited(node).filter(|_| self.role.is_some()) {
            return Err(Error::Target(format!("`{program}` has exited")));
        }
        for probe in probes {
            probe::ask(self, probe, node, via).await?;
        }
        Ok(())
    }

    /// Stores the node handles and initializes the pool of client programs.
    pub(super) fn hire(&self, deployment: &Arc<Deployment>) -> Result<(), Error> {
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

    /// The end of an error about something that is not installed.
    fn how_to_install(&self) -> String {
        match (&self.install, &self.definition.package) {
            (Some(install), _) => format!("; to install it:\n{}", install.render(&self.common()).trim_end()),
            (None, Some(package)) => format!("; on Debian and Ubuntu: apt-get install {package}"),
            (None, None) => String::new(),
        }
    }

    fn missing(&self, what: &str) -> Error {
        let how = self.how_to_install();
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
        texts.extend(self.test.iter().flat_map(|test| test.texts(&common)));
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
        all.extend(d.commands().filter(|_| self.image.is_none()).filter_map(first));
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
            return Err(Error::Missing(format!(
                "the root directory {} does not exist{}",
                root.display(),
                self.how_to_install()
            )));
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
            let (said, how) = (one_line(&text), self.how_to_install());
            Error::Missing(format!("`{shown}` did not print a version ({}): {said}{how}", output.status))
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
        let all: Vec<usize> = self.group(layout.nodes.len()).collect();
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
        let group = self.group(deployment.nodes.len());
        if let Some(after) = &bootstrap.after {
            for node in group.clone() {
                self.wait_for(Some(after), node, deployment).await?;
            }
        }
        let node = group.clone().find(|n| self.selects(&bootstrap.on, *n, &deployment.name(*n)));
        let step = StepOf { command: Some(bootstrap.command.clone()), ..StepOf::default() };
        self.step("bootstrap", &step, node.unwrap_or(group.start), deployment).await.map(drop)
    }

    async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        match self.image.as_ref().filter(|_| self.definition.ready.is_empty()) {
            Some(image) => self.passes(image.probe().as_slice(), node, via).await,
            None => self.passes(&self.definition.ready, node, via).await,
        }
    }

    async fn healed(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.ready(node, via).await?;
        self.passes(&self.definition.healed, node, via).await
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
        Ok(Box::new(self.open(node, via, || self.exited(node).is_none()).await?))
    }

    fn supports(&self, f: &str) -> bool {
        self.workload_without_client()
            .map_or_else(|| self.definition.supports.iter().any(|s| s == f), |only| only == f)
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

    fn described(&self) -> Option<&dyn Described> {
        Some(self)
    }
}

#[async_trait]
impl Described for Declared {
    fn roles(&self) -> &[Role] {
        &[]
    }

    fn ports(&self, _node: usize) -> BTreeMap<String, u16> {
        self.definition.ports.clone()
    }

    fn program_names(&self, node: usize) -> Vec<String> {
        let name = self
            .role
            .as_ref()
            .map_or_else(|| format!("n{}", node + 1), |(roles, at)| roles[*at].node_name(node));
        let here = self.definition.programs.iter().filter(|program| self.selects(&program.on, node, &name));
        here.map(|program| program.name.clone()).collect()
    }

    async fn leads(&self, node: usize, via: Via<'_>) -> bool {
        let asked = tokio::time::timeout(self.patience(), Status::status(self, node, via)).await;
        asked.is_ok_and(|status| status.is_ok_and(|status| status.leads))
    }

    fn own_workload(&self) -> &dyn OwnWorkload {
        self
    }

    async fn test_commands<'a>(
        &'a self,
        on: &Arc<Deployment>,
        seed: Seed,
    ) -> Result<Option<Box<dyn TestCommands + 'a>>, Error> {
        self.commands_on(self, on, seed).await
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
