//! One role of a running system: its placeholders, programs and probes. The keys about the whole system are a part too,
//! which runs only clients.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock, Weak};

use serde_json::Value as Json;
use squall_cluster::Output;
use squall_cluster::{Exit, Node, Program, ProgramState};
use squall_engine::described::Signs;
use squall_engine::described::{Lifecycle, Restart, Role};
use squall_engine::protocol::{Layout, LogPattern, Via};
use squall_engine::{Deployment, Error};
use std::time::Duration;

use super::built_in::BuiltIn;
use super::clients::{Clients, Launch};
use super::commands::TestOf;
use super::definition::{Definition, Members, On, ProbeOf, ProgramOf};
use super::image::ImageOf;
use super::leader::Terms;
use super::placed::placed;
use super::ports::Ports;
use super::probe;
use super::roles::role_values;
use super::shared::Shared;
use super::state::Sources;
use super::template::Template;
use crate::external::{self, ExternalClient, Hello, NodeHello, PROTOCOL, Spec, hello_line};

/// For sockets, whose paths are limited to 107 characters. Each node has a folder of its own there.
const RUN_DIR: &str = "/run";

/// A role's definition with its options, and its state in one run.
#[derive(Debug, Default)]
pub(super) struct Part {
    pub definition: Arc<Definition>,
    pub options: BTreeMap<String, Json>,
    pub nodes: OnceLock<Vec<Arc<dyn Node>>>,
    deployment: OnceLock<Weak<Deployment>>,
    clients: OnceLock<Clients>,
    pub shared: Shared,
    pub terms: Terms,
    /// The named roles of the system and the place of this one among them. `None` for a plain description.
    pub role: Option<(Arc<[Role]>, usize)>,
    /// The placeholder values of the description that uses this one as a role.
    pub outer: BTreeMap<String, String>,
    /// The image that its nodes run.
    pub image: Option<Arc<ImageOf>>,
    /// The built-in target that its nodes run.
    pub built_in: Option<BuiltIn>,
    /// What to do if something is missing.
    pub install: Option<Template>,
    /// The client's own workload, once it has declared one.
    pub workload: OnceLock<external::OwnWorkload>,
    pub test: Option<TestOf>,
    pub state: Sources,
    pub ports: Ports,
    /// One for each node of a named role.
    pub lifecycles: Vec<Lifecycle>,
}

/// Expands a leading `{dir}/` in an option. Other braces are left for the target to interpret.
fn in_folder(option: &str, dir: &std::path::Path) -> Option<String> {
    option.strip_prefix("{dir}/").map(|rest| format!("{}/{rest}", dir.display()))
}

impl Part {
    /// `given` are its options: an object, or null for the defaults.
    pub(super) fn new(definition: Arc<Definition>, given: &Json) -> Result<Self, Error> {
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
        Ok(Part { definition: placed(&definition, &options)?, options, ..Part::default() })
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

    /// The programs of the node that have exited, and how.
    pub(super) fn exited(&self, node: usize) -> impl Iterator<Item = (&str, Exit)> {
        let handle = self.nodes.get().and_then(|nodes| nodes.get(node));
        self.definition.programs.iter().filter_map(move |program| match handle?.state(&program.name) {
            ProgramState::Exited(exit) if !self.was_removed(node, &program.name) => {
                Some((&*program.name, exit))
            }
            _ => None,
        })
    }

    /// Whether an upgrade has taken a program from a node.
    fn was_removed(&self, node: usize, program: &str) -> bool {
        let deployment = self.deployment.get().and_then(Weak::upgrade).filter(|_| !self.has_finished(node));
        deployment.is_some_and(|it| it.programs(node).iter().all(|it| it.name != program))
    }

    pub(super) fn lifecycle(&self, node: usize) -> Option<&Lifecycle> {
        self.lifecycles.get(node.checked_sub(self.group(0).start)?)
    }

    /// Whether the node's program was a set-up, and has ended.
    fn has_finished(&self, node: usize) -> bool {
        self.lifecycle(node).is_some_and(Lifecycle::has_finished)
    }

    /// Whether this exit leaves a job between two of its runs, which may be too short for any probe to see.
    fn is_resting(&self, node: usize, exit: Exit) -> bool {
        let role = self.role.as_ref().map(|(roles, place)| &roles[*place]);
        let deployment = self.deployment.get().and_then(Weak::upgrade);
        // The ports may belong to another program, which the probes judge if there are any.
        let has_server = self.definition.programs.len() > 1
            && (!self.definition.ready.is_empty()
                || deployment.as_ref().is_some_and(|it| it.running(node) > 0));
        let has_watchdog = deployment.is_some_and(|it| it.watchdog.is_some());
        let has_attempts = !self.lifecycle(node).is_some_and(Lifecycle::has_given_up);
        role.is_some_and(|role| {
            let returns = has_watchdog || role.keys.restart == Restart::Always && has_attempts;
            returns && (role.ports.is_empty() || has_server) && exit == Exit::Code(0)
        })
    }

    /// Runs probes. A role may have none, so its programs must also be running.
    async fn passes(&self, probes: &[ProbeOf], node: usize, via: Via<'_>) -> Result<(), Error> {
        let ended = self.exited(node).find(|(_, exit)| self.role.is_some() && !self.is_resting(node, *exit));
        if let Some((program, _)) = ended {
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
        self.deployment.get_or_init(|| Arc::downgrade(deployment));
        let host = deployment
            .client_host
            .clone()
            .ok_or_else(|| Error::Config("this provider cannot run client programs".into()))?;
        self.clients.get_or_init(|| Clients::new(host, deployment, d.client.per_process, d.supports.clone()));
        Ok(())
    }

    /// What runs on a node.
    pub(super) fn programs(&self, node: usize, layout: &Layout) -> Vec<Program> {
        let all: Vec<usize> = self.group(layout.nodes.len()).collect();
        match &self.built_in {
            _ if self.has_finished(node) => Vec::new(),
            Some(built_in) => built_in.programs(node, layout),
            None => self.rendered_programs(&self.definition.programs, &all, node, layout),
        }
    }

    /// The names of a node's programs.
    pub(super) fn program_names(&self, node: usize) -> Vec<String> {
        let name = self
            .role
            .as_ref()
            .map_or_else(|| format!("n{}", node + 1), |(roles, at)| roles[*at].node_name(node));
        let here = self.definition.programs.iter().filter(|program| self.selects(&program.on, node, &name));
        here.map(|program| program.name.clone()).collect()
    }

    /// Whether a node serves.
    pub(super) async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        if self.has_finished(node) {
            return Ok(());
        }
        match self.image.as_ref().filter(|_| self.definition.ready.is_empty()) {
            Some(image) => {
                self.passes(image.probe().as_slice(), node, via).await?;
                self.ports.ready(node, via).await?;
            }
            None => self.passes(&self.definition.ready, node, via).await?,
        }
        match &self.built_in {
            Some(built_in) => built_in.ready(node, via).await,
            None => Ok(()),
        }
    }

    /// Whether a node has recovered from the faults.
    pub(super) async fn healed(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        if self.has_finished(node) {
            return Ok(());
        }
        self.ready(node, via).await?;
        self.passes(&Vec::from_iter(self.definition.healed.iter().map(probe::unlimited)), node, via).await
    }

    pub(super) fn has_option(&self, option: &str, value: &str) -> bool {
        self.options.get(option).is_some_and(|its| plain(its) == value)
    }

    /// The model that the system promises with its options.
    pub(super) fn promises(&self) -> &str {
        let promises = &self.definition.promises;
        let promised = promises.where_option.iter().find(|(option, value, _)| self.has_option(option, value));
        promised.map_or(&promises.default, |(_, _, model)| model)
    }

    pub(super) fn log_patterns(&self) -> Vec<LogPattern> {
        let own = self.definition.trouble.iter().map(|text| LogPattern::new(text));
        own.chain(self.built_in.iter().flat_map(|built_in| built_in.target.log_patterns())).collect()
    }

    /// Runs a command on a node, so that the run learns of its `signs` of a bug.
    pub(super) async fn run_on(
        &self,
        node: &dyn Node,
        command: &Program,
        limit: Duration,
        signs: Signs,
    ) -> Result<Output, Error> {
        Ok(match self.deployment.get().and_then(Weak::upgrade) {
            Some(deployment) => deployment.run_command(node, command, limit, signs).await?,
            None => node.run(command, limit).await?,
        })
    }

    /// The error that made the clients give up.
    pub(super) fn trouble(&self) -> Option<String> {
        self.clients.get().and_then(Clients::trouble)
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
