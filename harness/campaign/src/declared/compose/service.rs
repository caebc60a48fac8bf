//! Makes a role from the keys of its service.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_compose::{self as compose, Condition, HealthTest, Healthcheck, Project, PullPolicy, Service};
use squall_engine::described::Restart;
use squall_image::{Build, Pull, Source};
use squall_targets::declared::internal::{HealthTiming, HookOf, ImageOf, RoleDefinition, signal_number};
use squall_targets::declared::{CommandOf, Definition, ProbeOf, Template};

use super::{mounts, networks, role_name};
use crate::declared::decode::Scope;
use crate::declared::image::blank;
use crate::declared::roles::{self, Written};
use crate::yaml::{Complaint, Node};

/// Docker's default.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether the service runs to its end while the cluster starts.
pub(super) fn runs_once(service: &Service, project: &Project) -> bool {
    let once = service.x_squall.as_ref().and_then(|own| own.child("once"));
    let mut awaited = project.services.iter().flat_map(|other| &other.depends_on);
    awaited.any(|it| it.service == service.name && it.condition == Condition::Completed)
        || once.is_some_and(|once| matches!(once.tree, compose::Tree::Bool(true)))
}

/// The named ports of a service: those of its `x-squall`, or else its first one as `client`.
pub(super) fn ports(
    service: &Service,
    project: &Project,
    own: &Node,
    scope: &Scope,
) -> Result<BTreeMap<String, u16>, Complaint> {
    let first = service.ports.first().filter(|_| !runs_once(service, project));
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
    let Written { mut of, mut keys, for_faults, mut nodes, .. } = Written::decode(own, &mut scope)?;
    roles::check_no_options(own)?;
    (of.once, of.count) = (runs_once(service, project), Some(service.replicas as usize));
    if of.once {
        roles::check_once(own)?;
        if service.replicas > 1 {
            let text = format!("a service that runs once cannot have {} replicas; use 1", service.replicas);
            return Err(of_service(text));
        }
    }
    keys.restart = match service.restart {
        compose::Restart::No => Restart::Never,
        compose::Restart::Always => Restart::Always,
        compose::Restart::OnFailure { .. } => Restart::OnFailure,
    };
    of.env = literal_env(&service.environment);
    of.command = Some(CommandOf::Arguments(literal(service.command.as_deref().unwrap_or_default())));
    if let (Healthcheck::Test { test, timeout }, []) = (&service.healthcheck, &nodes.ready[..]) {
        let command = match test {
            HealthTest::Exec(words) => CommandOf::Arguments(literal(words)),
            HealthTest::Shell(line) => CommandOf::Shell(Template::literal(line)),
        };
        let limit = timeout.unwrap_or(HEALTH_TIMEOUT);
        nodes.ready.push(ProbeOf::Command { command, contains: String::new(), limit });
    }
    let runs_tests = scope.test_host.as_ref() == Some(&name);
    let mut image = image(service, project, blank(own, runs_tests)?).map_err(of_service)?;
    // The first port may be unused, unless the user has named it or clients connect to it.
    let is_only_server =
        project.services.iter().all(|other| other.name == service.name || other.ports.is_empty());
    let needs_port = own.child("ports").is_some() || (whole.has_client() && (of.clients || is_only_server));
    (image.ready_port, image.env) = (ports.get("client").copied().filter(|_| needs_port), of.env.clone());
    nodes.ports = ports;

    let written = Written { of, keys, for_faults, nodes, image: Some(image) };
    let (mut role, has_clients) = written.into_role(&name, whole, None).map_err(of_service)?;
    for dependency in &service.depends_on {
        let list =
            if dependency.condition == Condition::Started { &mut role.after } else { &mut role.depends_on };
        list.push(role_name(&dependency.service));
    }
    role.networking = networks::of_nodes(service, project).map_err(of_service)?;
    role.may_finish = !runs_tests && may_finish(service, project, own);
    role.published.extend(&service.published);
    (role.max_restarts, role.stop_grace) = (service.max_restarts, service.stop_grace_period);
    role.aliases = [&service.name].into_iter().chain(&service.aliases).cloned().collect();
    role.aliases.retain(|alias| *alias != name);
    Ok((role, has_clients))
}

/// Whether nothing says that the service must keep running, so that it may turn out to be a set-up.
fn may_finish(service: &Service, project: &Project, own: &Node) -> bool {
    let mut awaited = project.services.iter().flat_map(|other| &other.depends_on);
    let must_be_healthy = awaited.any(|it| it.service == service.name && it.condition == Condition::Healthy);
    let has_check = must_be_healthy || matches!(service.healthcheck, Healthcheck::Test { .. });
    let is_described =
        ["once", "ready", "healed", "ports", "clients"].iter().any(|key| own.child(key).is_some());
    service.replicas == 1 && service.ports.is_empty() && !has_check && !is_described
}

fn literal(words: &[String]) -> Vec<Template> {
    words.iter().map(|word| Template::literal(word)).collect()
}

fn literal_env(env: &BTreeMap<String, String>) -> BTreeMap<String, Template> {
    env.iter().map(|(name, value)| (name.clone(), Template::literal(value))).collect()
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
    image.entrypoint = service.entrypoint.as_deref().map(literal);
    image.drops_command = service.command.as_ref().is_some_and(Vec::is_empty);
    image.user.clone_from(&service.user);
    image.working_dir = service.working_dir.clone().map(PathBuf::from);
    image.stop_signal = service.stop_signal.as_deref().map(signal_number).transpose()?;
    image.hostname.clone_from(&service.hostname);
    image.unset.clone_from(&service.unset_environment);
    (image.init, image.terminal, image.input) = (service.init, service.tty, service.stdin_open);
    (image.mounts, image.shared) = (mounts::all(service), mounts::shared(service, project));
    let hook = |hook: &compose::Hook| HookOf {
        command: literal(&hook.command),
        user: hook.user.clone(),
        working_dir: hook.working_dir.as_ref().map(|folder| Path::new("/").join(folder)),
        env: literal_env(&hook.environment),
    };
    image.hooks = service.post_start.iter().map(hook).collect();
    image.ports.clone_from(&service.ports);
    image.is_needed =
        project.services.iter().flat_map(|other| &other.depends_on).any(|it| it.service == service.name);
    let compose::HealthTiming { start_period, interval, retries, .. } = service.health_timing;
    image.health_timing = HealthTiming { start_period, interval, retries };
    match service.healthcheck {
        Healthcheck::Inherited { timeout } => image.health_timeout = timeout,
        _ => image.no_health_check = true,
    }
    Ok(image)
}
