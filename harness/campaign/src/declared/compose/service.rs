//! Makes a role from the keys of its service.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use squall_cluster::container::{Mount, MountSource};
use squall_compose::{
    self as compose, Condition, Content, HealthTest, Healthcheck, Project, PullPolicy, Service,
};
use squall_engine::described::Restart;
use squall_image::{Build, Pull, Source};
use squall_targets::declared::internal::{ImageOf, RoleDefinition, signal_number};
use squall_targets::declared::{CommandOf, Definition, ProbeOf, Template};

use super::role_name;
use crate::declared::decode::Scope;
use crate::declared::image::blank;
use crate::declared::roles::{self, Written};
use crate::yaml::{Complaint, Node, Tree};

/// Docker's default.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether the service runs to its end while the cluster starts. `own` is its `x-squall`.
fn runs_once(service: &Service, project: &Project, own: &Node) -> bool {
    let mut awaited = project.services.iter().flat_map(|other| &other.depends_on);
    awaited.any(|it| it.service == service.name && it.condition == Condition::Completed)
        || own.child("once").is_some_and(|once| matches!(once.tree, Tree::Bool(true)))
}

/// The named ports of a service: those of its `x-squall`, or else its first one as `client`.
pub(super) fn ports(
    service: &Service,
    project: &Project,
    own: &Node,
    scope: &Scope,
) -> Result<BTreeMap<String, u16>, Complaint> {
    let first = service.ports.first().filter(|_| !runs_once(service, project, own));
    Ok(roles::ports(own, scope)?
        .unwrap_or_else(|| first.map(|port| ("client".to_owned(), *port)).into_iter().collect()))
}

/// The role of a service, and whether its `x-squall`, `own`, says `clients: true`. An error without a position is about
/// the service.
pub(super) fn role(
    service: &Service,
    project: &Project,
    own: &Node,
    ports: BTreeMap<String, u16>,
    whole: &Definition,
    scope: &Scope,
) -> Result<(RoleDefinition, bool), Complaint> {
    let of_service = |text: String| Complaint::new(text, None);
    let (name, mut scope) = (role_name(&service.name), scope.clone());
    scope.set_ports(&ports);
    let Written { mut of, mut nodes, .. } = Written::decode(own, &mut scope)?;
    roles::check_no_options(own)?;
    (of.once, of.count) = (runs_once(service, project, own), Some(service.replicas as usize));
    if of.once {
        roles::check_once(own)?;
        if service.replicas > 1 {
            let text = format!("a service that runs once cannot have {} replicas; use 1", service.replicas);
            return Err(of_service(text));
        }
    }
    of.restart = match service.restart {
        compose::Restart::No => Restart::Never,
        compose::Restart::Always => Restart::Always,
        compose::Restart::OnFailure { .. } => Restart::OnFailure,
    };
    let text = |text: &String| template(text, project);
    of.env = service.environment.iter().map(|(name, value)| (name.clone(), text(value))).collect();
    of.command = Some(CommandOf::Arguments(service.command.iter().flatten().map(text).collect()));
    if let (Healthcheck::Test { test, timeout }, []) = (&service.healthcheck, &nodes.ready[..]) {
        let command = match test {
            HealthTest::Exec(words) => CommandOf::Arguments(words.iter().map(text).collect()),
            HealthTest::Shell(line) => CommandOf::Shell(text(line)),
        };
        let limit = timeout.unwrap_or(HEALTH_TIMEOUT);
        nodes.ready.push(ProbeOf::Command { command, contains: String::new(), limit });
    }
    let blank = blank(own, scope.test_host.as_ref() == Some(&name))?;
    let mut image = image(service, project, blank).map_err(of_service)?;
    (image.ready_port, image.env) = (ports.get("client").copied(), of.env.clone());
    nodes.ports = ports;

    let written = Written { of, nodes, image: Some(image) };
    let (mut role, has_clients) = written.into_role(&name, whole, None).map_err(of_service)?;
    for dependency in &service.depends_on {
        let list =
            if dependency.condition == Condition::Started { &mut role.after } else { &mut role.depends_on };
        list.push(role_name(&dependency.service));
    }
    let others = project.services.iter().flat_map(|other| &other.extra_hosts);
    let by_address = others.filter(|(_, address)| has_address(service, *address)).map(|(host, _)| host);
    role.aliases = [&service.name].into_iter().chain(&service.aliases).chain(by_address).cloned().collect();
    role.aliases.retain(|alias| *alias != name);
    Ok((role, has_clients))
}

fn has_address(service: &Service, address: IpAddr) -> bool {
    service.networks.iter().any(|network| network.ipv4_address.map(IpAddr::V4) == Some(address))
}

/// A text of Compose's. squall chooses the addresses, so a service's fixed address stands for the one that it gets.
fn template(text: &str, project: &Project) -> Template {
    let mut template = Template::literal(text);
    for service in &project.services {
        for address in service.networks.iter().filter_map(|network| network.ipv4_address) {
            template = template
                .with_placeholder(&address.to_string(), &format!("{}.address", role_name(&service.name)));
        }
    }
    template
}

/// Fills in a `blank` image.
fn image(service: &Service, project: &Project, blank: ImageOf) -> Result<ImageOf, String> {
    let name =
        service.image.clone().unwrap_or_else(|| format!("{}-{}", project.name, service.name).to_lowercase());
    Source::parse(&name, &project.dir).map_err(|e| e.to_string())?;
    let mut image = blank;
    image.name = Template::literal(&name);
    image.build = service.build.as_ref().map(|build| Build {
        context: build.context.clone().into(),
        dockerfile: build.dockerfile.clone().map(PathBuf::from),
        dockerfile_inline: build.inline.clone(),
        args: build.args.clone().into_iter().collect(),
        target: build.target.clone(),
        tag: name,
    });
    image.pull = match service.pull_policy {
        Some(PullPolicy::Always) => Pull::Always,
        Some(PullPolicy::Never | PullPolicy::Build) => Pull::Never,
        Some(PullPolicy::Missing) | None => Pull::Missing,
    };
    image.has_entrypoint = true;
    image.entrypoint =
        service.entrypoint.as_ref().map(|all| all.iter().map(|word| template(word, project)).collect());
    image.drops_command = service.command.as_ref().is_some_and(Vec::is_empty);
    image.user.clone_from(&service.user);
    image.working_dir = service.working_dir.clone().map(PathBuf::from);
    image.stop_signal = service.stop_signal.as_deref().map(signal_number).transpose()?;
    image.hostname.clone_from(&service.hostname);
    image.unset.clone_from(&service.unset_environment);
    let is_elsewhere = |address: IpAddr| !project.services.iter().any(|other| has_address(other, address));
    let hosts = service.extra_hosts.iter().filter(|(_, address)| is_elsewhere(*address));
    image.hosts = hosts.map(|(host, address)| format!("{address} {host}\n")).collect();
    let files = service.secrets.iter().chain(&service.configs);
    image.mounts = service.mounts.iter().map(mount).chain(files.map(file)).collect();
    match service.healthcheck {
        Healthcheck::Inherited { timeout } => image.health_timeout = timeout,
        _ => image.no_health_check = true,
    }
    Ok(image)
}

fn mount(mount: &compose::Mount) -> Mount {
    let source = match &mount.source {
        compose::MountSource::Volume(name) => MountSource::Volume(name.clone()),
        compose::MountSource::Anonymous => MountSource::Volume(String::new()),
        compose::MountSource::Bind(path) => MountSource::Machine(path.clone()),
        compose::MountSource::Tmpfs => MountSource::Empty,
    };
    Mount { at: mount.target.clone().into(), source, read_only: mount.read_only }
}

fn file(file: &compose::File) -> Mount {
    let source = match &file.content {
        Content::HostFile(path) => MountSource::Machine(path.clone()),
        Content::Text(text) | Content::Variable { value: text, .. } => {
            MountSource::Text(text.clone().into_bytes())
        }
    };
    Mount { at: file.target.clone().into(), source, read_only: true }
}
