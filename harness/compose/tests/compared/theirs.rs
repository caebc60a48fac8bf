//! Compose's reading, in the shape that both readings are compared in. This file uses no code of the crate.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use serde_json::{Value as Json, json};

/// Without `file`, Compose finds the files in `dir` itself.
pub fn reading(dir: &Path, file: Option<&Path>) -> Result<Json, String> {
    let scratch = tempfile::tempdir().unwrap();
    let mut command = Command::new(squall_testing::find_program("docker-compose").unwrap());
    command.current_dir(dir).env_clear().envs(crate::options().process_env.unwrap());
    // Keeps Compose away from the machine's Docker and its settings.
    command.env("DOCKER_CONFIG", scratch.path());
    command.env("DOCKER_HOST", format!("unix://{}/none", scratch.path().display()));
    if let Some(file) = file {
        command.arg("--file").arg(file);
    }
    let output = command.args(["config", "--format", "json"]).output().unwrap();
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).lines().last().unwrap_or_default().to_owned());
    }
    // The output is a Compose file again, so its dollar signs are doubled.
    let config: Json =
        serde_json::from_str(&String::from_utf8_lossy(&output.stdout).replace("$$", "$")).unwrap();
    let running = entries(&config["services"]).filter(|(_, service)| replicas(service) > 0);
    let services: Json =
        running.map(|(name, _)| (name, crate::without_defaults(service(name, &config)))).collect();
    match services == json!({}) {
        true => Err("no service runs".to_owned()),
        false => Ok(json!({"name": config["name"], "services": services})),
    }
}

fn entries(map: &Json) -> impl Iterator<Item = (&String, &Json)> {
    map.as_object().into_iter().flatten()
}

fn items(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Json) -> &str {
    value.as_str().unwrap_or_default()
}

fn replicas(service: &Json) -> u64 {
    service["scale"].as_u64().or(service["deploy"]["replicas"].as_u64()).unwrap_or(1)
}

fn service(name: &str, config: &Json) -> Json {
    let (all, s) = (&config["services"], &config["services"][name]);
    let build = s.get("build").map(|b| {
        let args: Json = entries(&b["args"]).map(|(name, value)| (name, value.clone())).collect();
        json!([b["context"], b["dockerfile"], b["dockerfile_inline"], args, b["target"]])
    });
    let runs = |name: &str| all.get(name).is_some_and(|service| replicas(service) > 0);
    let joined = |name: &str| {
        s.to_string().contains(&format!("\"service:{name}\""))
            || items(&s["volumes_from"]).any(|v| text(v).split(':').next() == Some(name))
    };
    let depends_on = entries(&s["depends_on"]).filter(|(name, _)| runs(name) && !joined(name));
    let health = &s["healthcheck"];
    let disabled = health["disable"] == true || health["test"][0] == "NONE";
    let mut networks: BTreeMap<_, _> =
        entries(&s["networks"]).map(|(name, n)| (&**name, &n["ipv4_address"])).collect();
    if networks.is_empty() {
        networks.insert("default", &Json::Null);
    }
    let mut hosts = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (host, address) in items(&s["extra_hosts"]).map(|host| text(host).split_once('=').unwrap()) {
        hosts.entry(host).or_default().insert(address);
    }
    json!({
        "image": s["image"],
        "build": build,
        "pull_policy": s["pull_policy"].as_str().map(|p| if ["always", "never", "build"].contains(&p) { p } else { "missing" }),
        "entrypoint": s["entrypoint"],
        "command": s["command"],
        "environment": s["environment"],
        "user": s["user"],
        "working_dir": s["working_dir"],
        "stop_signal": s["stop_signal"],
        "replicas": Some(replicas(s)).filter(|replicas| *replicas != 1),
        "restart": restart(s),
        "depends_on": depends_on.map(|(name, d)| (name, d["condition"].clone())).collect::<Json>(),
        "health_test": if disabled { json!(["NONE"]) } else { health["test"].clone() },
        "health_timeout_ms": health["timeout"].as_str().filter(|_| !disabled).map(milliseconds),
        "ports": ports(s),
        "hostname": s["hostname"],
        "aliases": aliases(name, all),
        "extra_hosts": hosts,
        "networks": networks,
        "volumes": mounts(s),
        "secrets": files(&s["secrets"], &config["secrets"], "/run/secrets"),
        "configs": files(&s["configs"], &config["configs"], "/"),
        "init": s["init"],
    })
}

fn restart(service: &Json) -> Option<String> {
    let policy = &service["deploy"]["restart_policy"];
    match if policy.is_null() {
        text(&service["restart"])
    } else {
        policy["condition"].as_str().unwrap_or("any")
    } {
        "" | "no" | "none" => None,
        "any" | "unless-stopped" => Some("always".to_owned()),
        "on-failure" => Some(format!("on-failure:{}", policy["max_attempts"].as_u64().unwrap_or(0))),
        other => Some(other.to_owned()),
    }
}

/// Go prints a duration as `500ms` or as `1h2m3.5s`.
fn milliseconds(duration: &str) -> u64 {
    duration.strip_suffix("ms").map(|ms| ms.parse().unwrap()).unwrap_or_else(|| {
        let parts = duration.split_terminator(['h', 'm', 's']).map(|part| part.parse::<f64>().unwrap());
        (parts.fold(0.0, |sum, part| sum * 60.0 + part) * 1000.0).round() as u64
    })
}

fn ports(service: &Json) -> Vec<u64> {
    let tcp = items(&service["ports"]).filter(|port| text(&port["protocol"]).eq_ignore_ascii_case("tcp"));
    let mut ports: Vec<u64> = tcp.map(|port| port["target"].as_u64().unwrap()).collect();
    for exposed in items(&service["expose"]).map(|port| text(port).trim_end_matches("/tcp")) {
        let ends: Vec<u64> = exposed.split('-').filter_map(|port| port.parse().ok()).collect();
        if !exposed.contains('/') {
            ports.extend(ends[0]..=ends[ends.len() - 1]);
        }
    }
    let mut seen = BTreeSet::new();
    ports.retain(|port| seen.insert(*port));
    ports
}

fn aliases<'a>(name: &str, all: &'a Json) -> BTreeSet<&'a str> {
    let service = &all[name];
    let own = entries(&service["networks"]).flat_map(|(_, network)| items(&network["aliases"]));
    let own = own.chain([&service["container_name"], &service["hostname"]]).map(text);
    let links = entries(all).flat_map(|(_, other)| items(&other["links"]));
    let linked = links.filter_map(|link| text(link).strip_prefix(name)?.strip_prefix(':'));
    own.chain(linked).filter(|alias| !alias.is_empty() && *alias != name).collect()
}

fn mounts(service: &Json) -> Json {
    let access = |read_only| if read_only { "ro" } else { "rw" };
    let volumes = items(&service["volumes"]).map(|v| {
        // Compose leaves the final slash of an absolute path.
        let source = text(&v["source"]).trim_end_matches('/');
        (text(&v["target"]), format!("{} {source} {}", text(&v["type"]), access(v["read_only"] == true)))
    });
    let tmpfs = items(&service["tmpfs"]).map(|mount| {
        let (target, options) = text(mount).split_once(':').unwrap_or((text(mount), ""));
        (target, format!("tmpfs  {}", access(options.split(',').any(|option| option == "ro"))))
    });
    volumes.chain(tmpfs).collect()
}

fn files(used: &Json, defined: &Json, folder: &str) -> Json {
    let file = |file: &Json| {
        let name = text(&file["source"]);
        let target = Path::new(folder).join(file["target"].as_str().unwrap_or(name));
        let source =
            ["file", "environment", "content"].into_iter().find(|key| defined[name].get(key).is_some());
        let source = source.unwrap_or("external");
        let mode = file["mode"].as_str().unwrap_or("0444");
        (target.display().to_string(), format!("{name} {mode:0>4} {source} {}", text(&defined[name][source])))
    };
    items(used).map(file).collect()
}
