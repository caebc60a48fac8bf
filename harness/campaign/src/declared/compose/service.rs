//! Fills in a role from the keys of its service.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use squall_cluster::container::{Mount, MountSource};
use squall_compose::{
    self as compose, Condition, Content, HealthTest, Healthcheck, Project, PullPolicy, Service,
};
use squall_image::{Build, Pull, Source};
use squall_targets::declared::{CommandOf, ImageOf, ProbeOf, RoleDefinition, Template, signal_number};

use super::role_name;

/// Docker's default.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);

/// Completes the service's role among `roles`, which were decoded from the outline.
pub(super) fn complete(
    service: &Service,
    project: &Project,
    roles: &mut [RoleDefinition],
) -> Result<(), String> {
    let name = role_name(&service.name);
    let role = roles.iter_mut().find(|role| role.name == name).ok_or("its role is missing")?;
    let text = |text: &String| template(text, project);
    let env: BTreeMap<String, Template> =
        service.environment.iter().map(|(name, value)| (name.clone(), text(value))).collect();

    let definition = Arc::make_mut(&mut role.definition);
    for program in &mut definition.programs {
        program.command = CommandOf::Arguments(service.command.iter().flatten().map(text).collect());
        program.env.clone_from(&env);
    }
    for step in definition.setup.iter_mut().chain(&mut role.jobs) {
        step.env = env.clone().into_iter().chain(std::mem::take(&mut step.env)).collect();
    }
    if let (Healthcheck::Test { test, timeout }, []) = (&service.healthcheck, &definition.ready[..]) {
        let command = match test {
            HealthTest::Exec(words) => CommandOf::Arguments(words.iter().map(text).collect()),
            HealthTest::Shell(line) => CommandOf::Shell(text(line)),
        };
        let limit = timeout.unwrap_or(HEALTH_TIMEOUT);
        definition.ready.push(ProbeOf::Command { command, contains: String::new(), limit });
    }

    for dependency in &service.depends_on {
        let list =
            if dependency.condition == Condition::Started { &mut role.after } else { &mut role.depends_on };
        list.push(role_name(&dependency.service));
    }
    let others = project.services.iter().flat_map(|other| &other.extra_hosts);
    let by_address = others.filter(|(_, address)| has_address(service, *address)).map(|(host, _)| host);
    role.aliases = [&service.name].into_iter().chain(&service.aliases).chain(by_address).cloned().collect();
    role.aliases.retain(|alias| *alias != name);

    let mut image = image(service, project)?;
    image.shows_dir = role.image.as_ref().is_some_and(|outlined| outlined.shows_dir);
    image.ready_port = definition.ports.get("client").copied();
    image.env = env;
    role.image = Some(Arc::new(image));
    Ok(())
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

fn image(service: &Service, project: &Project) -> Result<ImageOf, String> {
    let name =
        service.image.clone().unwrap_or_else(|| format!("{}-{}", project.name, service.name).to_lowercase());
    Source::parse(&name, &project.dir).map_err(|e| e.to_string())?;
    let mut image = ImageOf::default();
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
