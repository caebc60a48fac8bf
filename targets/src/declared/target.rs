//! The target of every described system. It passes each call about a node to the [`Part`] of that node's role.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value as Json;
use squall_cluster::{NodeName, Program};
use squall_engine::described::{
    Described, FaultCommands, HEALTH, HealthLimits, KeyFiles, Lifecycle, OwnWorkload, Published, Role,
    SystemKeys, TestCommands, UNTESTED,
};
use squall_engine::inside::{Inside, Source, State};
use squall_engine::protocol::{
    Client, Layout, LogPattern, Maintenance, Members, NodeStatus, Status, Target, Via, merged,
};
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error};

use super::built_in::{BUILT_IN, BuiltIn};
use super::definition::{Definition, ProbeOf};
use super::part::Part;
use super::properties::Properties;
use super::state::Sources;
use super::system::{RoleDefinition, System};
use super::template::outer;
use super::{published, role_images, trouble};

/// A target that is described in a file.
#[derive(Debug)]
pub struct Declared {
    pub(super) system: System,
    /// The keys about the whole system. This part runs no programs, only the clients.
    pub(super) front: Part,
    /// One for each role of the system.
    pub(super) parts: Vec<Part>,
    /// Where the named roles are in the cluster. A plain description has none, because its part has every node.
    pub(super) roles: Arc<[Role]>,
}

fn is_built_in(role: &RoleDefinition) -> bool {
    role.system.as_deref().is_some_and(|name| BUILT_IN.contains(&name))
}

fn place_roles(system: &System) -> Arc<[Role]> {
    let mut next = 0;
    let place = |of: &RoleDefinition| {
        next += of.count;
        Role {
            name: of.name.clone(),
            nodes: next - of.count..next,
            ports: of.definition.ports.clone(),
            has_leader: of.definition.leader.is_some() || is_built_in(of),
            keys: of.keys.clone(),
        }
    };
    system.named_roles().iter().map(place).collect()
}

/// The part for the role `of`, which is at `at` among the `roles` if it is a named one.
fn part(of: &RoleDefinition, front: &Part, roles: &Arc<[Role]>, at: usize) -> Result<Part, Error> {
    let common: BTreeMap<String, String> =
        front.common().into_iter().map(|(name, value)| (outer(&name), value)).collect();
    let settings = of.system_options.iter();
    let settings =
        settings.map(|(name, value)| (name.clone(), value.render(&common, is_built_in(of)))).collect();
    let mut part = match &of.system {
        Some(name) if is_built_in(of) => {
            let mut part = Part::new(of.definition.clone(), &Json::Null)?;
            part.built_in = BuiltIn::new(name, settings, &front.definition.dir, roles[at].nodes.clone())
                .map_err(|e| Error::Config(format!("the role `{}`: {e}", of.name)))?;
            part
        }
        Some(_) => Part::new(of.definition.clone(), &settings)?,
        None => Part::new(of.definition.clone(), &front.options.clone().into_iter().collect())?,
    };
    part.role = roles.get(at).map(|_| (roles.clone(), at));
    (part.outer, part.image, part.install) = (common, of.image.clone(), of.install.clone());
    part.lifecycles = (0..of.count)
        .map(|_| Lifecycle::new(of.max_restarts, of.may_finish).with_stop_grace(of.stop_grace))
        .collect();
    part.state = Sources::new(of)?;
    let mut twins =
        roles.get(at).filter(|role| role.keys.twins).into_iter().flat_map(|role| role.nodes.clone());
    if let Some(idle) = twins.find(|node| part.program_names(*node).is_empty()) {
        let name = roles[at].node_name(idle);
        return Err(Error::Config(format!("the twin {name} would run no program; let `on` be all")));
    }
    Ok(part)
}

impl Declared {
    /// A target as described, with these options (an object, or null for the defaults).
    pub fn new(definition: Arc<Definition>, given: &Json) -> Result<Self, Error> {
        System::plain(Arc::unwrap_or_clone(definition), Default::default()).target(given)
    }

    pub(super) fn of(system: System, options: &Json) -> Result<Self, Error> {
        let (mut front, roles) = (Part::new(system.whole.clone(), options)?, place_roles(&system));
        super::state::check_clusters(&system.roles)?;
        let parts = system.roles.iter().enumerate().map(|(at, of)| part(of, &front, &roles, at));
        let parts: Vec<Part> = parts.collect::<Result<_, _>>()?;
        let first = parts.first().ok_or_else(|| Error::Config("a system needs at least one role".into()))?;
        (front.install, front.test) = (system.keys.install.clone(), system.test.clone());
        front.role.clone_from(&first.role);
        if roles.is_empty() {
            // The client of a plain description can use the placeholders of `shared`.
            front.shared = first.shared.clone();
        }
        Ok(Declared { system, front, parts, roles })
    }

    fn part(&self, node: usize) -> &Part {
        &self.parts[self.place(node)]
    }

    /// The place of a node's role.
    fn place(&self, node: usize) -> usize {
        self.roles.iter().position(|role| role.nodes.contains(&node)).unwrap_or(0)
    }

    fn all(&self) -> impl Iterator<Item = &Part> {
        std::iter::once(&self.front).chain(&self.parts)
    }

    /// The part whose leader is the leader of the run: the first that has one.
    fn leading(&self) -> Option<&Part> {
        self.parts.iter().find(|part| part.has_leader())
    }

    /// The same system after an upgrade.
    fn with_options(&self, options: &Json) -> Result<Declared, Error> {
        let own = Json::Object(self.front.options.clone().into_iter().collect());
        let mut upgraded = Declared::of(self.system.clone(), &merged(&own, options))?;
        if self.system.options_are_applied && upgraded.front.options != self.front.options {
            return Err(Error::Config(format!(
                "an upgrade cannot change the variables of a Compose file to {options}; describe the system with \
                 `roles` and `options` instead"
            )));
        }
        role_images::check_unchanged(&self.system.roles, &self.front, &upgraded.front)?;
        upgraded.parts.iter_mut().zip(&self.parts).for_each(|(new, old)| new.shared = old.shared.clone());
        Ok(upgraded)
    }
}

#[async_trait]
impl Target for Declared {
    fn name(&self) -> &str {
        &self.system.whole.name
    }

    async fn prepare(&self) -> Result<String, Error> {
        // The front comes first, because a role may run a shipped system from files that the description installs.
        self.all().try_for_each(Part::check_installed)?;
        let own = self.front.version().await?;
        let mut versions = Vec::new();
        for (role, part) in self.roles.iter().zip(&self.parts) {
            versions.extend(part.version().await?.map(|version| format!("{}: {version}", role.name)));
        }
        let mut versions = own.map_or(versions, |own| vec![own]);
        versions.extend(role_images::versions(&System::with_images(self).await?.roles));
        Ok(if versions.is_empty() { "unknown".to_owned() } else { versions.join("; ") })
    }

    async fn prepare_clients(&self) -> Result<(), Error> {
        if !self.roles.is_empty() {
            let text = format!("`{}` has roles, which a running cluster cannot have", self.name());
            return Err(Error::Config(text));
        }
        self.front.check_client()
    }

    async fn take_up(&self, deployment: &Arc<Deployment>) -> Result<(), Error> {
        self.all().try_for_each(|part| part.hire(deployment))
    }

    fn uses(&self) -> Vec<PathBuf> {
        self.all().flat_map(Part::uses).collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn programs(&self, node: usize, layout: &Layout) -> Vec<Program> {
        self.part(node).programs(node, layout)
    }

    /// Dependencies decide the order of named roles, so the first call starts all of them.
    async fn bring_up(&self, node: usize, deployment: &Arc<Deployment>) -> Result<(), Error> {
        if node == 0 {
            self.take_up(deployment).await?;
            self.start_roles(deployment).await?;
        }
        let hosts_test = self.front.test.as_ref().is_some_and(|test| test.on.is_some());
        match self.roles.is_empty() {
            true => self.parts[0].start_first_time(node, hosts_test, deployment).await,
            false => Ok(()),
        }
    }

    async fn bootstrap(&self, deployment: &Arc<Deployment>) -> Result<(), Error> {
        if self.roles.is_empty() { self.parts[0].bootstrap(deployment).await } else { Ok(()) }
    }

    async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.part(node).ready(node, via).await
    }

    async fn healed(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.part(node).healed(node, via).await
    }

    fn uses_ipv6(&self) -> bool {
        self.system.whole.ipv6
    }

    fn upgraded(&self, options: &Json) -> Result<Option<Arc<dyn Target>>, Error> {
        Ok(Some(Arc::new(self.with_options(options)?)))
    }

    async fn connect(&self, node: usize, via: Via<'_>) -> Result<Box<dyn Client>, Error> {
        Ok(Box::new(self.front.open(node, via, || self.part(node).exited(node).next().is_none()).await?))
    }

    fn supports(&self, f: &str) -> bool {
        let only = self.front.workload_without_client();
        only.map_or_else(|| self.system.whole.supports.iter().any(|s| s == f), |only| only == f)
    }

    fn promises(&self) -> &str {
        self.front.promises()
    }

    fn status(&self) -> Option<&dyn Status> {
        self.leading().map(|_| self as &dyn Status)
    }

    fn members(&self) -> Option<&dyn Members> {
        self.members_of(0).filter(|_| self.roles.is_empty())
    }

    fn maintenance(&self) -> Option<&dyn Maintenance> {
        self.maintenance_of(0).filter(|_| self.roles.is_empty())
    }

    fn log_patterns(&self) -> Vec<LogPattern> {
        self.all().flat_map(Part::log_patterns).collect()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        let crashes_itself = (self.keys().tries_crash_states && fault != "none")
            .then(|| "its test has `write` and `verify`, and makes its own crashes; choose them with `crashes` there".to_owned());
        crashes_itself.or_else(|| self.all().find_map(|part| part.definition.refuses.get(fault).cloned()))
    }

    fn trouble(&self) -> Option<String> {
        self.front.trouble()
    }

    fn described(&self) -> Option<&dyn Described> {
        Some(self)
    }

    fn inside(&self) -> Option<&dyn Inside> {
        Some(self)
    }
}

#[async_trait]
impl Inside for Declared {
    fn sources(&self, node: usize) -> Vec<Source> {
        self.part(node).sources()
    }

    async fn look(
        &self,
        node: usize,
        source: usize,
        has_stayed_up: bool,
        via: Via<'_>,
    ) -> Result<Vec<State>, Error> {
        self.part(node).look(node, source, has_stayed_up, via).await
    }
}

#[async_trait]
impl Described for Declared {
    fn roles(&self) -> &[Role] {
        &self.roles[..self.system.named_roles().iter().take_while(|role| !role.once).count()]
    }

    async fn migrate(&self, to: &Json, on: &Deployment) -> Result<usize, Error> {
        // The migration of an earlier upgrade may have outlasted its step.
        let _turn = on.turns.take(on.nodes.len(), "upgrade", &on.stop).await.ok_or(Error::Interrupted)?;
        let before = on.upgrade_options(None, &serde_json::json!({}));
        let (earlier, upgraded) = (self.with_options(&before)?, self.with_options(&merged(&before, to))?);
        let (layout, mut count) = (super::once::with_job_hosts(on), 0);
        for at in super::once::in_order(&self.system.roles) {
            let (role, old, new) = (&self.system.roles[at], &earlier.parts[at], &upgraded.parts[at]);
            let programs = |of: &Part| of.programs(of.group(0).start, &layout);
            if role.once && programs(old) != programs(new) {
                let done = new.run_once(role, on).await;
                on.set_awaited(None);
                count += done.map(|()| 1)?;
            }
        }
        on.upgrade_options(None, to);
        Ok(count)
    }

    fn hosts(&self) -> Vec<NodeName> {
        let mut hosts = Vec::new();
        for (role, definition) in self.roles.iter().zip(&self.system.roles) {
            for node in role.nodes.clone() {
                let mut host = NodeName::new(&role.node_name(node), Some(&role.name));
                host.aliases.clone_from(&definition.aliases);
                host.networking =
                    definition.networking.get(node - role.nodes.start).cloned().unwrap_or_default();
                host.container = role_images::container(definition, &host.name);
                hosts.push(host);
            }
        }
        hosts
    }

    fn ports(&self, node: usize) -> BTreeMap<String, u16> {
        self.part(node).definition.ports.clone()
    }

    fn program_names(&self, node: usize) -> Vec<String> {
        self.part(node).program_names(node)
    }

    fn lifecycle(&self, node: usize) -> Option<&Lifecycle> {
        self.part(node).lifecycle(node)
    }

    fn health_limits(&self, node: usize) -> HealthLimits {
        let part = self.part(node);
        let mut limits =
            part.image.as_ref().map(|image| image.health_limits(&part.definition.ready)).unwrap_or_default();
        let probes = part.definition.ready.iter().chain(&part.definition.healed);
        limits.has_command =
            probes.clone().any(|it| matches!(it, super::definition::ProbeOf::Command { .. }));
        limits.timeout = limits.timeout.max(probes.filter_map(super::probe::raised_limit).sum());
        limits
    }

    async fn leads(&self, node: usize, via: Via<'_>) -> bool {
        let part = self.part(node);
        let asked = tokio::time::timeout(part.patience(), part.status(node, via)).await;
        asked.is_ok_and(|status| status.is_ok_and(|status| status.leads))
    }

    fn status_of(&self, node: usize) -> Option<&dyn Status> {
        Some(self.part(node)).filter(|part| part.has_leader()).map(|part| part as &dyn Status)
    }

    fn members_of(&self, node: usize) -> Option<&dyn Members> {
        self.part(node).own_members()
    }

    fn maintenance_of(&self, node: usize) -> Option<&dyn Maintenance> {
        Some(self.part(node).tasks())
    }

    fn own_workload(&self) -> &dyn OwnWorkload {
        &self.front
    }

    async fn test_commands<'a>(
        &'a self,
        on: &Arc<Deployment>,
        seed: Seed,
    ) -> Result<Option<Box<dyn TestCommands + 'a>>, Error> {
        let test = self.front.test.as_ref();
        let unused = role_images::unused_templates(&self.system.roles, test);
        if let Some(warning) = unused.filter(|_| test.is_none_or(|test| test.found_on.is_empty())) {
            Properties::new(on.recorder.clone()).warn(warning);
        }
        if self.front.workload_without_client() == Some(HEALTH) {
            for role in self.system.named_roles().iter().filter(|role| lacks_probe(role)) {
                let (name, advice) = (&role.name, "give it a probe in `ready`");
                Properties::new(on.recorder.clone())
                    .warn(format!("{UNTESTED}whether `{name}` serves its ports; {advice}"));
            }
        }
        let warnings = trouble::warnings(&self.system.whole.trouble).chain(self.published_ports().1);
        warnings.for_each(|text| Properties::new(on.recorder.clone()).warn(text));
        self.commands(on, seed).await
    }

    fn published(&self) -> Vec<Published> {
        self.published_ports().0
    }

    fn tls(&self, node: usize, layout: &Layout) -> [Option<KeyFiles>; 2] {
        self.system.roles[self.place(node)].for_faults.key_files(
            self.part(node),
            &self.system.whole.dir,
            node,
            layout,
        )
    }

    fn own_faults(&self, node: usize) -> Vec<String> {
        self.system.roles[self.place(node)].for_faults.faults.keys().cloned().collect()
    }

    fn own_fault(&self, name: &str, node: usize, layout: &Layout) -> Option<FaultCommands> {
        self.system.roles[self.place(node)].for_faults.commands(self.part(node), name, node, layout)
    }

    fn keys(&self) -> SystemKeys {
        self.system.keys.resolve(&self.front, &self.system.variations)
    }

    fn test_hosts(&self) -> Option<Vec<usize>> {
        let runs_on_nodes = self.front.test.as_ref().is_some_and(|test| test.on.is_some());
        let are_apart = !self.spared_roles().is_empty() && self.spared_roles() == self.roles_of_test();
        (self.system.whole.has_client() || !runs_on_nodes || are_apart).then(|| self.spared())
    }

    fn uncaught(&self, output: &str, code: i32) -> Option<squall_facts::details::Uncaught> {
        super::commands::uncaught(output, code)
    }

    fn logged_errors(&self, output: &str) -> Vec<squall_facts::details::LoggedError> {
        super::commands::logged_errors(output)
    }

    fn is_process_1(&self, node: usize, program: &str) -> bool {
        let role = self.roles.iter().position(|role| role.nodes.contains(&node));
        let container = role.and_then(|at| role_images::container(&self.system.roles[at], ""));
        container.is_some_and(|it| it.as_main(program).is_some_and(|main| !main.init))
    }

    fn spared(&self) -> Vec<usize> {
        self.spared_roles().into_iter().flat_map(|at| self.roles[at].nodes.clone()).collect()
    }
}

impl Declared {
    /// The published ports and their warnings, if any program runs on the clients' host.
    fn published_ports(&self) -> (Vec<Published>, Vec<String>) {
        let runs_on_host = self.front.test.as_ref().is_some_and(|test| test.on.is_none());
        if !runs_on_host && !self.system.whole.has_client() {
            return Default::default();
        }
        published::choose(&self.system.roles, &self.roles)
    }
}

/// Whether a server counts as ready just because its programs run.
fn lacks_probe(role: &RoleDefinition) -> bool {
    if role.image.as_ref().is_some_and(|image| matches!(image.probe(), Some(ProbeOf::Command { .. }))) {
        return false;
    }
    let role = &role.definition;
    !role.programs.is_empty() && !role.ports.is_empty() && role.ready.is_empty() && role.healed.is_empty()
}

#[async_trait]
impl Status for Declared {
    async fn status(&self, node: usize, via: Via<'_>) -> Result<NodeStatus, Error> {
        match self.leading().filter(|part| part.group(via.layout.nodes.len()).contains(&node)) {
            Some(part) => part.status(node, via).await,
            None => Ok(NodeStatus::default()),
        }
    }

    fn patience(&self) -> Duration {
        self.leading().unwrap_or(&self.front).patience()
    }

    fn pause(&self, took: Duration) -> Duration {
        self.leading().unwrap_or(&self.front).pause(took)
    }
}

/// Named roles have their own members and tasks: see [`Described::members_of`].
#[async_trait]
impl Members for Declared {
    async fn members(&self, ask: usize, via: Via<'_>) -> Result<Vec<String>, Error> {
        self.part(ask).members(ask, via).await
    }

    async fn remove(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.part(ask).remove(ask, node, via).await
    }

    async fn add(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.part(ask).add(ask, node, via).await
    }

    fn joining(&self, node: usize, members: &[usize], layout: &Layout) -> Vec<Program> {
        self.part(node).joining(node, members, layout)
    }

    fn keeps_data(&self) -> bool {
        self.part(0).keeps_data()
    }
}

#[async_trait]
impl Maintenance for Declared {
    fn kinds(&self) -> Vec<String> {
        self.part(0).kinds()
    }

    async fn maintain(&self, kind: &str, node: usize, via: Via<'_>) -> Result<String, Error> {
        self.part(node).maintain(kind, node, via).await
    }
}
