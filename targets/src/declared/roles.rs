//! A described target with roles. Each role is a [`Declared`] of its own on a part of the nodes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value as Json;
use squall_cluster::{NodeName, Program};
use squall_engine::described::{Described, OwnWorkload, Restart, Role, TestCommands};
use squall_engine::protocol::{
    Client, Layout, LogPattern, Maintenance, Members, NodeStatus, Status, Target, Via, merged,
};
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error};

use super::definition::{Definition, StepOf};
use super::image::ImageOf;
use super::role_images;
use super::target::Declared;
use super::template::{Template, outer};

/// One role of a description.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RoleDefinition {
    pub name: String,
    pub count: usize,
    /// What runs on its nodes. It has no client.
    pub definition: Arc<Definition>,
    /// The options of a shipped system. A role without one has those of the whole description.
    pub system_options: Option<BTreeMap<String, Template>>,
    /// How to install that system.
    pub install: Option<Template>,
    pub depends_on: Vec<String>,
    /// Roles that must have been started before this one, but need not be ready.
    pub after: Vec<String>,
    /// Whether its program runs to its end while the cluster starts.
    pub once: bool,
    /// More names of its nodes.
    pub aliases: Vec<String>,
    pub image: Option<Arc<ImageOf>>,
    pub jobs: Vec<StepOf>,
    pub restart: Restart,
}

/// The names of the placeholders of a role with these ports.
pub fn role_placeholders<'a>(role: &str, ports: impl Iterator<Item = &'a String>) -> Vec<String> {
    let of_ports = ports.flat_map(|port| [format!("port.{port}"), format!("endpoints.{port}")]);
    let parts = ["name", "address", "addresses", "count"].map(str::to_owned).into_iter().chain(of_ports);
    parts.map(|part| format!("{role}.{part}")).collect()
}

/// The values of those placeholders. Without nodes in `layout`, names and addresses are empty.
pub(super) fn role_values(role: &Role, layout: &Layout) -> Vec<(String, String)> {
    let nodes = layout.nodes.get(role.nodes.clone()).unwrap_or_default();
    let joined = |each: &dyn Fn(std::net::IpAddr) -> String| {
        nodes.iter().map(|n| each(n.address)).collect::<Vec<_>>().join(",")
    };
    let mut values = vec![
        nodes.first().map(|node| node.name.clone()).unwrap_or_default(),
        nodes.first().map(|node| node.address.to_string()).unwrap_or_default(),
        joined(&|address| address.to_string()),
        role.nodes.len().to_string(),
    ];
    for port in role.ports.values() {
        values.extend([
            port.to_string(),
            joined(&|address| std::net::SocketAddr::new(address, *port).to_string()),
        ]);
    }
    role_placeholders(&role.name, role.ports.keys()).into_iter().zip(values).collect()
}

/// A target with roles.
#[derive(Debug)]
pub struct WithRoles {
    /// The description's own keys. It runs no programs, only the clients.
    front: Declared,
    definitions: Vec<RoleDefinition>,
    roles: Arc<[Role]>,
    parts: Vec<Declared>,
}

impl WithRoles {
    /// The first of `definitions` is the role that clients connect to, and those with `once` are the last. Their
    /// dependencies must have no cycle.
    pub fn new(front: Declared, definitions: Vec<RoleDefinition>) -> Result<Self, Error> {
        let mut next = 0;
        let role = |of: &RoleDefinition| {
            next += of.count;
            Role {
                name: of.name.clone(),
                nodes: next - of.count..next,
                ports: of.definition.ports.clone(),
                has_leader: of.definition.leader.is_some(),
                restart: of.restart,
            }
        };
        let roles: Arc<[Role]> = definitions.iter().map(role).collect();
        let common: BTreeMap<String, String> =
            front.common().into_iter().map(|(name, value)| (outer(&name), value)).collect();
        let part = |(at, of): (usize, &RoleDefinition)| {
            let options = match &of.system_options {
                Some(own) => {
                    own.iter().map(|(name, value)| (name.clone(), value.render(&common).into())).collect()
                }
                None => front.options.clone().into_iter().collect(),
            };
            let mut part = Declared::new(of.definition.clone(), &Json::Object(options))?;
            part.outer.clone_from(&common);
            part.image.clone_from(&of.image);
            Ok(part.installed_by(of.install.clone()).as_role(roles.clone(), at))
        };
        let parts = definitions.iter().enumerate().map(part).collect::<Result<_, Error>>()?;
        Ok(WithRoles { front: front.as_role(roles.clone(), 0), definitions, roles, parts })
    }

    fn part(&self, node: usize) -> &Declared {
        &self.parts[self.roles.iter().position(|role| role.nodes.contains(&node)).unwrap_or(0)]
    }

    fn all(&self) -> impl Iterator<Item = &Declared> {
        std::iter::once(&self.front).chain(&self.parts)
    }

    /// The place of the role that runs the test commands.
    fn role_of_test(&self) -> Option<usize> {
        let on = self.front.test.as_ref()?.on.as_ref()?;
        self.roles.iter().position(|role| role.name == *on)
    }

    /// The role whose leader is the leader of the run: the first that has one.
    fn leading(&self) -> Option<(&Role, &Declared)> {
        self.roles.iter().zip(&self.parts).find(|(role, _)| role.has_leader)
    }

    /// Starts each role when those that it depends on are ready and have run their jobs.
    async fn start_roles(&self, on: &Arc<Deployment>) -> Result<(), Error> {
        let all = 0..self.roles.len();
        let (mut started, mut done): (Vec<usize>, Vec<usize>) = (Vec::new(), Vec::new());
        while done.len() < all.len() {
            let is_done = |name: &String| done.iter().any(|at| self.roles[*at].name == *name);
            let is_started = |name: &String| started.iter().any(|at| self.roles[*at].name == *name);
            let can_start = |at: &usize| {
                let role = &self.definitions[*at];
                !started.contains(at)
                    && role.depends_on.iter().all(is_done)
                    && role.after.iter().all(is_started)
            };
            if let Some(at) = all.clone().find(can_start) {
                started.push(at);
                if self.definitions[at].once {
                    self.parts[at].run_once(self.roles[at].restart, on).await?;
                    done.push(at);
                    continue;
                }
                for node in self.roles[at].nodes.clone() {
                    self.parts[at].start_first_time(node, on).await?;
                }
                self.parts[at].bootstrap(on).await?;
                continue;
            }
            // A role that no other one waits for may itself need a role that has yet to start.
            let is_awaited = |at: &usize| {
                let waiting = all.clone().filter(|other| !started.contains(other));
                waiting
                    .flat_map(|other| &self.definitions[other].depends_on)
                    .any(|name| *name == self.roles[*at].name)
            };
            let next =
                started.iter().copied().filter(|at| !done.contains(at)).min_by_key(|at| !is_awaited(at));
            let at = next.ok_or_else(|| Error::Config("the roles depend on each other in a cycle".into()))?;
            for node in self.roles[at].nodes.clone() {
                self.parts[at].wait_for(None, node, on).await?;
            }
            for job in &self.definitions[at].jobs {
                self.parts[at].step("job", job, self.roles[at].nodes.start, on).await?;
            }
            done.push(at);
        }
        Ok(())
    }
}

#[async_trait]
impl Target for WithRoles {
    fn name(&self) -> &str {
        self.front.name()
    }

    async fn prepare(&self) -> Result<String, Error> {
        // This comes first, because a role may run a shipped system from files that the description installs.
        let own = self.front.prepare().await?;
        let mut versions = Vec::new();
        for (role, part) in self.roles.iter().zip(&self.parts) {
            let version = part.prepare().await?;
            versions.extend(part.definition.version.is_some().then(|| format!("{}: {version}", role.name)));
        }
        if self.front.definition.version.is_some() {
            versions = vec![own.clone()];
        }
        role_images::obtain(&self.definitions, &self.front).await?;
        versions.extend(role_images::versions(&self.definitions));
        Ok(if versions.is_empty() { own } else { versions.join("; ") })
    }

    async fn prepare_clients(&self) -> Result<(), Error> {
        Err(Error::Config(format!("`{}` has roles, which a running cluster cannot have", self.name())))
    }

    fn uses(&self) -> Vec<PathBuf> {
        let all: std::collections::BTreeSet<PathBuf> = self.all().flat_map(Target::uses).collect();
        all.into_iter().collect()
    }

    fn programs(&self, node: usize, layout: &Layout) -> Vec<Program> {
        self.part(node).programs(node, layout)
    }

    /// Dependencies decide the order of the nodes, so the first call starts all of them.
    async fn bring_up(&self, node: usize, deployment: &Arc<Deployment>) -> Result<(), Error> {
        if node > 0 {
            return Ok(());
        }
        self.all().try_for_each(|part| part.hire(deployment))?;
        self.start_roles(deployment).await
    }

    async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.part(node).ready(node, via).await
    }

    async fn healed(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.part(node).healed(node, via).await
    }

    fn uses_ipv6(&self) -> bool {
        self.front.uses_ipv6()
    }

    fn upgraded(&self, options: &Json) -> Result<Option<Arc<dyn Target>>, Error> {
        let own = Json::Object(self.front.options.clone().into_iter().collect());
        let front = Declared::new(self.front.definition.clone(), &merged(&own, options))?;
        role_images::check_unchanged(&self.definitions, &self.front, &front)?;
        let mut upgraded = WithRoles::new(front, self.definitions.clone())?;
        upgraded.parts.iter_mut().zip(&self.parts).for_each(|(new, old)| new.shared = old.shared.clone());
        Ok(Some(Arc::new(upgraded)))
    }

    async fn connect(&self, node: usize, via: Via<'_>) -> Result<Box<dyn Client>, Error> {
        Ok(Box::new(self.front.open(node, via, || self.part(node).exited(node).is_none()).await?))
    }

    fn supports(&self, f: &str) -> bool {
        self.front.supports(f)
    }

    fn promises(&self) -> &str {
        self.front.promises()
    }

    fn status(&self) -> Option<&dyn Status> {
        self.leading().map(|_| self as &dyn Status)
    }

    fn log_patterns(&self) -> Vec<LogPattern> {
        self.all().flat_map(Target::log_patterns).collect()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        self.all().find_map(|part| part.refuses(fault))
    }

    fn trouble(&self) -> Option<String> {
        self.front.trouble()
    }

    fn described(&self) -> Option<&dyn Described> {
        Some(self)
    }
}

#[async_trait]
impl Described for WithRoles {
    fn roles(&self) -> &[Role] {
        &self.roles[..self.definitions.iter().take_while(|role| !role.once).count()]
    }

    fn hosts(&self) -> Vec<NodeName> {
        let mut hosts = Vec::new();
        for (role, definition) in self.roles.iter().zip(&self.definitions) {
            for node in role.nodes.clone() {
                let mut host = NodeName::new(&role.node_name(node), Some(&role.name));
                host.aliases.clone_from(&definition.aliases);
                host.container = role_images::container(definition, &host.name);
                hosts.push(host);
            }
        }
        hosts
    }

    async fn export_images(&self, dir: &Path) -> Result<(), Error> {
        role_images::obtain(&self.definitions, &self.front).await?;
        role_images::export(&self.definitions, dir)
    }

    fn import_images(&self, dir: &Path) -> Result<(), Error> {
        role_images::import(&self.definitions, dir)
    }

    fn ports(&self, node: usize) -> BTreeMap<String, u16> {
        self.part(node).ports(node)
    }

    fn program_names(&self, node: usize) -> Vec<String> {
        self.part(node).program_names(node)
    }

    async fn leads(&self, node: usize, via: Via<'_>) -> bool {
        self.part(node).leads(node, via).await
    }

    fn status_of(&self, node: usize) -> Option<&dyn Status> {
        Target::status(self.part(node))
    }

    fn members_of(&self, node: usize) -> Option<&dyn Members> {
        Target::members(self.part(node))
    }

    fn maintenance_of(&self, node: usize) -> Option<&dyn Maintenance> {
        self.part(node).maintenance()
    }

    fn own_workload(&self) -> &dyn OwnWorkload {
        &self.front
    }

    async fn test_commands<'a>(
        &'a self,
        on: &Arc<Deployment>,
        seed: Seed,
    ) -> Result<Option<Box<dyn TestCommands + 'a>>, Error> {
        self.front.commands_on(&self.parts[self.role_of_test().unwrap_or(0)], on, seed).await
    }

    fn spared(&self) -> std::ops::Range<usize> {
        let is_spared = |at: &usize| self.roles.len() > 1 && self.front.spares(&self.parts[*at]);
        self.role_of_test().filter(is_spared).map_or(0..0, |at| self.roles[at].nodes.clone())
    }
}

#[async_trait]
impl Status for WithRoles {
    async fn status(&self, node: usize, via: Via<'_>) -> Result<NodeStatus, Error> {
        match self.leading().filter(|(role, _)| role.nodes.contains(&node)) {
            Some((_, part)) => Status::status(part, node, via).await,
            None => Ok(NodeStatus::default()),
        }
    }

    fn patience(&self) -> Duration {
        self.leading().map_or(&self.front, |(_, part)| part).patience()
    }

    fn pause(&self, took: Duration) -> Duration {
        self.leading().map_or(&self.front, |(_, part)| part).pause(took)
    }
}
