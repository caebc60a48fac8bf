//! squall's reading, in the shape that both readings are compared in.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};
use squall_compose::*;

pub fn reading(project: &Project) -> Json {
    let services: Json =
        project.services.iter().map(|s| (&s.name, crate::without_defaults(service(s)))).collect();
    json!({"name": project.name, "services": services})
}

fn service(s: &Service) -> Json {
    let build = s.build.as_ref().map(|b| json!([b.context, b.dockerfile, b.inline, b.args, b.target]));
    let unset = s.unset_environment.iter().map(|name| (name, Json::Null));
    let condition = |dependency: &Dependency| match dependency.condition {
        Condition::Started => "service_started",
        Condition::Healthy => "service_healthy",
        Condition::Completed => "service_completed_successfully",
    };
    let (test, timeout) = match &s.healthcheck {
        Healthcheck::Disabled => (json!(["NONE"]), None),
        Healthcheck::Inherited { timeout } => (Json::Null, *timeout),
        Healthcheck::Test { test: HealthTest::Shell(line), timeout } => {
            (json!(["CMD-SHELL", line]), *timeout)
        }
        Healthcheck::Test { test: HealthTest::Exec(words), timeout } => {
            (json!([&["CMD".to_owned()], &words[..]].concat()), *timeout)
        }
    };
    let restart = match s.restart {
        Restart::No => None,
        Restart::Always => Some("always".to_owned()),
        Restart::OnFailure { max_attempts } => Some(format!("on-failure:{}", max_attempts.unwrap_or(0))),
    };
    let addresses = |host: &String| -> BTreeSet<String> {
        s.extra_hosts
            .iter()
            .filter(|(name, _)| name == host)
            .map(|(_, address)| address.to_string())
            .collect()
    };
    json!({
        "image": s.image,
        "build": build,
        "pull_policy": s.pull_policy.map(|policy| format!("{policy:?}").to_lowercase()),
        "entrypoint": s.entrypoint,
        "command": s.command,
        "environment": s.environment.iter().map(|(name, value)| (name, json!(value))).chain(unset).collect::<Json>(),
        "user": s.user,
        "working_dir": s.working_dir,
        "stop_signal": s.stop_signal,
        "replicas": (s.replicas != 1).then_some(s.replicas),
        "restart": restart,
        "depends_on": s.depends_on.iter().map(|d| (&d.service, condition(d))).collect::<Json>(),
        "health_test": test,
        "health_timeout_ms": timeout.map(|timeout| timeout.as_millis() as u64),
        "ports": s.ports,
        "hostname": s.hostname,
        "aliases": s.aliases.iter().collect::<BTreeSet<_>>(),
        "extra_hosts": s.extra_hosts.iter().map(|(host, _)| (host, json!(addresses(host)))).collect::<Json>(),
        "networks": s.networks.iter().map(|n| (&n.name, json!(n.ipv4_address))).collect::<Json>(),
        "volumes": s.mounts.iter().map(|m| (&m.target, mount(m))).collect::<Json>(),
        "secrets": s.secrets.iter().map(|f| (&f.target, file(f))).collect::<Json>(),
        "configs": s.configs.iter().map(|f| (&f.target, file(f))).collect::<Json>(),
        "init": s.init,
    })
}

fn mount(mount: &Mount) -> String {
    let source = match &mount.source {
        MountSource::Volume(name) => format!("volume {name}"),
        MountSource::Anonymous => "volume ".to_owned(),
        MountSource::Bind(path) => format!("bind {}", path.display()),
        MountSource::Tmpfs => "tmpfs ".to_owned(),
    };
    format!("{source} {}", if mount.read_only { "ro" } else { "rw" })
}

fn file(file: &File) -> String {
    let content = match &file.content {
        Content::HostFile(path) => format!("file {}", path.display()),
        Content::Text(text) => format!("content {text}"),
        Content::Variable { name, .. } => format!("environment {name}"),
    };
    format!("{} {:04o} {content}", file.name, file.mode.unwrap_or(0o444))
}
