//! The table of all keys of the Compose specification, with what squall does about each.
//!
//! `docs/compose.md` has the same table, and a test keeps it current. A key with rows below it is a map, or a list of
//! maps, whose keys are checked. The content of any other key is not examined here.

use Class::{Conditional, Honoured, NoEffect, Refused};

use crate::yaml::Node;

/// What squall does about a key. The reason of a refusal gives the cause, then `; ` and what to do.
#[derive(Clone, Copy)]
pub(crate) enum Class {
    Honoured,
    NoEffect(&'static str),
    /// Refused unless it is empty or false.
    Refused(&'static str),
    /// Refused unless the function accepts the value, which then has no effect.
    Conditional {
        accepts: fn(&Node) -> bool,
        /// The accepted values, for the manual.
        #[cfg_attr(not(test), expect(dead_code))]
        accepted: &'static str,
        note: &'static str,
        refusal: &'static str,
    },
    /// Honoured, but the decoder refuses some values, which the text describes for the manual.
    Partly(#[cfg_attr(not(test), expect(dead_code))] &'static str),
}

/// Keys, separated by spaces, and their class. `*` stands for a name that the user chooses.
pub(crate) type Row = (&'static str, Class);

const LIMITS: Class = NoEffect("squall sets no limits or reservations for a node");
const LABELS: Class = NoEffect("only Docker and its tools read it");
const SWARM: Class = NoEffect("it is for the scheduler of a swarm");
const ONE_USER: Class = NoEffect("a node has one user id and one group id");
const ONE_NETWORK: Class = NoEffect(ONE_NETWORK_REASON);
const ONE_NETWORK_REASON: &str = "each node has one interface, on which it reaches all other nodes by IPv4";
const DEVICES: Class =
    Refused("a node has no access to the machine's devices; use a mode of the program that needs none");

pub(crate) const SERVICE: &[Row] = &[
    (
        "image pull_policy entrypoint command user working_dir init stop_signal restart profiles extends",
        Honoured,
    ),
    ("tty stdin_open stop_grace_period", Honoured),
    ("post_start post_start.command post_start.user post_start.working_dir post_start.environment", Honoured),
    ("build build.context build.dockerfile build.dockerfile_inline build.args build.target", Honoured),
    ("environment env_file env_file.path env_file.required env_file.format", Honoured),
    ("scale deploy deploy.replicas deploy.resources deploy.resources.reservations", Honoured),
    ("deploy.restart_policy deploy.restart_policy.condition deploy.restart_policy.max_attempts", Honoured),
    ("depends_on depends_on.* depends_on.*.condition depends_on.*.required links", Honoured),
    ("healthcheck healthcheck.test healthcheck.timeout healthcheck.disable", Honoured),
    ("healthcheck.start_period healthcheck.interval healthcheck.retries", Honoured),
    ("expose ports ports.target ports.published ports.protocol", Honoured),
    (
        "hostname domainname container_name networks networks.* networks.*.aliases networks.*.ipv4_address",
        Honoured,
    ),
    ("tmpfs volumes.type volumes.source volumes.target volumes.read_only", Honoured),
    (
        "volumes.bind volumes.bind.create_host_path volumes.volume volumes.volume.nocopy volumes.tmpfs",
        Honoured,
    ),
    ("secrets.source secrets.target secrets.mode configs.source configs.target configs.mode", Honoured),
    (
        "volumes",
        Class::Partly(
            "a bind mount of a socket, a device, `/`, `/run`, `/dev`, `/proc` or `/sys`; the types `image`, `npipe` \
             and `cluster`",
        ),
    ),
    ("secrets configs", Class::Partly("one whose file or variable is missing")),
    ("extra_hosts", Class::Partly("the address `host-gateway`")),
    ("dns", Class::Partly("the fixed address of a service; other servers have no effect")),
    ("ports.host_ip ports.mode ports.name ports.app_protocol", NoEffect(PORTS_REASON)),
    ("healthcheck.start_interval", NoEffect("squall repeats a health check at its own pace")),
    (
        "deploy.restart_policy.delay deploy.restart_policy.window depends_on.*.restart",
        NoEffect("squall times restarts itself"),
    ),
    (
        "cpus cpuset cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares mem_limit \
         mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj pids_limit blkio_config \
         shm_size storage_opt ulimits cgroup cgroup_parent deploy.resources.limits \
         deploy.resources.reservations.cpus deploy.resources.reservations.memory volumes.tmpfs.size",
        LIMITS,
    ),
    ("labels label_file annotations deploy.labels volumes.volume.labels", LABELS),
    ("logging attach", NoEffect("squall keeps the output of every node with the run")),
    ("develop", NoEffect("it is for `docker compose watch`")),
    ("deploy.mode deploy.endpoint_mode deploy.placement deploy.update_config deploy.rollback_config", SWARM),
    ("group_add userns_mode secrets.uid secrets.gid configs.uid configs.gid volumes.tmpfs.mode", ONE_USER),
    (
        "cap_drop security_opt read_only isolation",
        NoEffect("squall isolates nodes in its own way, so a program may be allowed more than under Docker"),
    ),
    (
        "mac_address networks.*.mac_address networks.*.interface_name networks.*.ipv6_address \
         networks.*.link_local_ips networks.*.driver_opts networks.*.priority networks.*.gw_priority",
        ONE_NETWORK,
    ),
    ("dns_opt dns_search", NoEffect(DNS_REASON)),
    (
        "volumes.consistency volumes.bind.propagation volumes.bind.recursive volumes.bind.selinux",
        NoEffect("a bind mount is a copy"),
    ),
    ("pull_refresh_after", NoEffect(REFRESH_REASON)),
    (
        "build.cache_from build.cache_to build.no_cache build.no_cache_filter build.pull build.labels build.tags \
         build.provenance build.sbom build.isolation build.shm_size build.ulimits build.network build.extra_hosts",
        NoEffect("the image is built with the builder's defaults"),
    ),
    (
        "cap_add",
        Conditional {
            accepts: |value| all(value, |name| !acts_on_machine(name)),
            accepted: "capabilities that concern only the container, such as `NET_ADMIN`",
            note: "no capability is added, so a call that needs one may fail with a permission error",
            refusal: "a node has no capabilities on the machine, which ALL, SYS_ADMIN, SYS_MODULE, SYS_RAWIO, SYS_BOOT, \
                      SYS_TIME, SYSLOG, MAC_ADMIN, MAC_OVERRIDE, BPF and PERFMON are for; use a mode of the program \
                      that needs none",
        },
    ),
    (
        "sysctls",
        Conditional {
            accepts: |value| {
                value.entries().iter().all(|(key, _)| HARMLESS_SYSCTLS.contains(&key.name.as_str()))
            },
            accepted: "`net.core.somaxconn` and, below `net.ipv4`, `tcp_max_syn_backlog`, \
                       `tcp_syncookies` and `ip_unprivileged_port_start`",
            note: "the backlog of connections and the lowest unprivileged port stay as squall sets them",
            refusal: "squall sets no kernel parameters for a node; set the option in the program, if it has one",
        },
    ),
    (
        "network_mode",
        Conditional {
            accepts: |value| all(value, |mode| matches!(mode, "bridge" | "default")),
            accepted: "`bridge` and `default`",
            note: ONE_NETWORK_REASON,
            refusal: "every node has an address of its own on squall's network, so it cannot use the network of the \
                      host or of another container, or none; reach other services by their names",
        },
    ),
    (
        "ipc",
        Conditional {
            accepts: |value| all(value, |mode| matches!(mode, "private" | "shareable" | "none")),
            accepted: "`private`, `shareable` and `none`",
            note: "nodes share no memory",
            refusal: "nodes share no memory with each other or the machine; run programs that do in one service",
        },
    ),
    (
        "platform build.platforms",
        Conditional {
            accepts: |value| value.one_or_more().iter().filter_map(Node::as_str).any(is_this_platform),
            accepted: "this machine's, `linux/amd64` or `linux/arm64`",
            note: "nodes always have this machine's processor",
            refusal: "squall emulates no other processor than this machine's; remove `platform`, and use an image that has a build for it",
        },
    ),
    (
        "runtime",
        Conditional {
            accepts: |value| all(value, |name| matches!(name, "runc" | "crun" | "io.containerd.runc.v2")),
            accepted: "`runc` and `crun`",
            note: "squall starts programs itself, as runc or crun would",
            refusal: "squall starts Linux programs itself and uses no other runtime; use an image that runs under runc",
        },
    ),
    (
        "privileged post_start.privileged",
        Refused("a node has no privileges on the machine; use a mode of the program that needs none"),
    ),
    (
        "devices device_cgroup_rules gpus deploy.resources.reservations.devices \
         deploy.resources.reservations.generic_resources",
        DEVICES,
    ),
    (
        "pid uts",
        Refused(
            "a node shares no namespace with another node or the machine; run programs that do in one service",
        ),
    ),
    (
        "volumes_from",
        Refused("squall shares only named volumes and bound folders; mount one in both services"),
    ),
    (
        "volumes.volume.subpath volumes.image",
        Refused("squall mounts only whole volumes and paths; give the folder a volume of its own"),
    ),
    ("external_links", Refused("nodes reach no container outside the project; add it as a service")),
    (
        "use_api_socket provider",
        Refused("a node cannot use Docker or its plugins; add what they would start as services"),
    ),
    ("models", Refused("squall has no model runner; run the model's server as a service")),
    ("credential_spec", Refused("it is for Windows containers; use an image for Linux")),
    (
        "pre_start pre_stop",
        Refused(
            "squall runs no lifecycle hook but `post_start`; move the command into the entrypoint or a service that runs once",
        ),
    ),
    (
        "build.additional_contexts build.secrets build.ssh build.entitlements build.privileged",
        Refused("squall does not pass it to the builder; build the image yourself and name it under `image`"),
    ),
];

/// The keys outside of services. What is refused here is refused for the services that use it.
pub(crate) const TOP: &[Row] = &[
    ("name include services networks networks.* volumes volumes.* volumes.*.name", Honoured),
    ("networks.*.name networks.*.ipam networks.*.ipam.config networks.*.ipam.config.subnet", Honoured),
    ("secrets secrets.* secrets.*.file secrets.*.environment", Honoured),
    ("configs configs.* configs.*.file configs.*.environment configs.*.content", Honoured),
    ("version", NoEffect("it is obsolete")),
    ("models", NoEffect("it matters only to services with `models`, which is refused")),
    (
        "networks.*.driver networks.*.driver_opts networks.*.external networks.*.internal networks.*.attachable \
         networks.*.enable_ipv4 networks.*.enable_ipv6 networks.*.ipam.driver networks.*.ipam.options \
         networks.*.ipam.config.gateway networks.*.ipam.config.ip_range networks.*.ipam.config.aux_addresses",
        ONE_NETWORK,
    ),
    (
        "networks.*.labels volumes.*.labels secrets.*.labels secrets.*.name configs.*.labels configs.*.name",
        LABELS,
    ),
    (
        "volumes.*.driver",
        Conditional {
            accepts: |value| all(value, |driver| driver == "local"),
            accepted: "`local`",
            note: "a volume is a folder on the node's disk",
            refusal: VOLUME_DRIVER,
        },
    ),
    ("volumes.*.driver_opts", Refused(VOLUME_DRIVER)),
    (
        "volumes.*.external",
        Refused("squall cannot read Docker's volumes; use a bind mount for existing data"),
    ),
    (
        "secrets.*.external secrets.*.driver secrets.*.driver_opts secrets.*.template_driver configs.*.external \
         configs.*.template_driver",
        Refused(
            "squall cannot ask Docker or its drivers for the content; give it with `file` or `environment`",
        ),
    ),
];

const PORTS_REASON: &str = "ports are published on `localhost` of the tests' host, and none on this machine";
pub(crate) const DNS_REASON: &str = "the names of services and their aliases resolve, and no others";
pub(crate) const REFRESH_REASON: &str = "an image that is on the machine is not refreshed by age";
const VOLUME_DRIVER: &str =
    "a volume is a folder on the node's disk, without a driver; use a bind mount for existing data";
const HARMLESS_SYSCTLS: [&str; 4] = [
    "net.core.somaxconn",
    "net.ipv4.tcp_max_syn_backlog",
    "net.ipv4.tcp_syncookies",
    "net.ipv4.ip_unprivileged_port_start",
];

fn all(value: &Node, accepts: fn(&str) -> bool) -> bool {
    value.one_or_more().iter().all(|item| item.as_str().is_some_and(accepts))
}

fn acts_on_machine(capability: &str) -> bool {
    let names =
        "ALL SYS_ADMIN SYS_MODULE SYS_RAWIO SYS_BOOT SYS_TIME SYSLOG MAC_ADMIN MAC_OVERRIDE BPF PERFMON";
    names.split(' ').any(|name| name == capability.to_uppercase().trim_start_matches("CAP_"))
}

fn is_this_platform(platform: &str) -> bool {
    let platform = platform.to_lowercase();
    let architecture = platform.strip_prefix("linux/").unwrap_or(&platform).split('/').next();
    match architecture {
        Some("amd64" | "x86_64" | "x86-64") => std::env::consts::ARCH == "x86_64",
        Some("arm64" | "aarch64") => std::env::consts::ARCH == "aarch64",
        other => other == Some("linux"),
    }
}

fn keys(table: &'static [Row]) -> impl Iterator<Item = (&'static str, Class)> {
    table.iter().flat_map(|(keys, class)| keys.split_whitespace().map(|key| (key, *class)))
}

/// The keys directly below `parent`, which is empty or ends with a dot.
pub(crate) fn below(table: &'static [Row], parent: &str) -> Vec<(&'static str, Class)> {
    let names = keys(table).filter_map(|(key, class)| Some((key.strip_prefix(parent)?, class)));
    names.filter(|(name, _)| !name.contains('.')).collect()
}

/// The paths of all honoured keys from the top of a file, with `*` for names.
pub fn honoured() -> Vec<String> {
    let of = |table, prefix: &'static str| {
        let honoured = keys(table).filter(|(_, class)| matches!(class, Honoured | Class::Partly(_)));
        honoured.map(move |(key, _)| format!("{prefix}{key}"))
    };
    of(TOP, "").chain(of(SERVICE, "services.*.")).collect()
}

/// The keys that `x-squall.ignore` may name.
pub(crate) fn refusable() -> impl Iterator<Item = &'static str> {
    /// Files that were written while these were refused still name them.
    const FORMERLY: [&str; 2] = ["post_start", "volumes.volume.nocopy"];
    let refused = keys(SERVICE).filter(|(_, class)| !matches!(class, Honoured | NoEffect(_)));
    refused.map(|(key, _)| key).chain(FORMERLY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_has_one_row_and_a_parent_that_is_examined() {
        for table in [SERVICE, TOP] {
            for (key, _) in keys(table) {
                assert_eq!(keys(table).filter(|(other, _)| *other == key).count(), 1, "{key}");
                let Some((parent, _)) = key.rsplit_once('.') else { continue };
                let is_examined =
                    |(other, class)| other == parent && matches!(class, Honoured | Class::Partly(_));
                assert!(keys(table).any(is_examined), "{key}");
            }
        }
    }

    fn markdown(table: &[Row]) -> String {
        let row = |(keys, class): &Row| {
            let (treatment, text) = match class {
                Honoured => ("honoured", String::new()),
                Class::Partly(refused) => ("honoured", format!("refused: {refused}")),
                NoEffect(reason) => ("no effect", (*reason).to_owned()),
                Refused(reason) => ("refused", (*reason).to_owned()),
                Conditional { accepted, note, refusal, .. } => {
                    ("by value", format!("no effect for {accepted}: {note}. Otherwise refused: {refusal}"))
                }
            };
            let keys: Vec<String> = keys.split_whitespace().map(|key| format!("`{key}`")).collect();
            format!("| {} | {treatment} | {text} |\n", keys.join(", "))
        };
        format!(
            "| keys | treatment | reason |\n| --- | --- | --- |\n{}",
            String::from_iter(table.iter().map(row))
        )
    }

    #[test]
    fn the_manual_has_the_table() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/compose.md");
        let page = std::fs::read_to_string(path).unwrap();
        let mut expected = page.clone();
        for (name, table) in [("service", SERVICE), ("top", TOP)] {
            let (before, rest) = expected.split_once(&format!("<!-- keys: {name} -->\n")).unwrap();
            let (_, after) = rest.split_once("<!-- end -->").unwrap();
            expected = format!("{before}<!-- keys: {name} -->\n\n{}\n<!-- end -->{after}", markdown(table));
        }
        if std::env::var_os("SQUALL_BLESS").is_some() {
            return std::fs::write(path, expected).unwrap();
        }
        assert!(page == expected, "run `SQUALL_BLESS=1 cargo test -p squall-compose --lib`");
    }
}
