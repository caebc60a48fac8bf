//! The manual's table of what works where. Each cell is the answer to a campaign that asks for that row on that provider.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use squall_cluster::internal::support::{self, Lack, failed_probes};
use squall_cluster::{Cluster, ClusterSpec, Error, Probe, Provider};

use crate::Registry;
use crate::campaign::Campaign;
use crate::run::fit::compare;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/providers.md");
const MARK: &str = "<!-- The rest of this page is generated: see maintaining.md. -->\n";
const PROVIDERS: [&str; 5] = ["local", "simulated", "ssh", "attach", "maelstrom"];
const MAELSTROM: &str = "targets: [{maelstrom: {bin: node}}]\nworkloads: [echo]";

const FILES: [(&str, &str); 6] = [
    ("plain.yaml", "name: a\nprograms: {name: a, command: a}\nready: {port: 1}"),
    ("ipv6.yaml", "name: a\nipv6: true\nprograms: {name: a, command: a}\nready: {port: 1}"),
    ("roles.yaml", "name: a\nroles: {store: {system: etcd, count: 3}, app: {command: a, count: 2}}"),
    ("image.yaml", "name: a\nroles: {app: {image: a, count: 5}}"),
    ("compose.yaml", "services: {app: {image: a, scale: 5}}"),
    (
        "cluster.yaml",
        "reset: a\nprograms: {kill: a, stop: a, start: a, running: a, pause: a, paused: a, resume: a}\nnodes: [\
         {name: a, address: 127.0.0.1}, {name: b, address: 127.0.0.2}, {name: c, address: 127.0.0.3}, \
         {name: d, address: 127.0.0.4}, {name: e, address: 127.0.0.5}]",
    ),
];

/// What `ssh` offers with IPv6 hosts. The real provider needs a feature that the tests are built without.
#[derive(Debug)]
struct Ssh;

#[async_trait]
impl Provider for Ssh {
    fn name(&self) -> &str {
        "ssh"
    }

    async fn probe(&self) -> Vec<Probe> {
        failed_probes(self)
    }

    fn lacks(&self) -> Vec<Lack> {
        support::SSH.to_vec()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        support::lacks_fault(self, fault)
    }

    async fn provision(&self, _: &ClusterSpec) -> Result<Cluster, Error> {
        Err(Error::Unavailable("it has no hosts".into()))
    }
}

fn project() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    FILES.iter().for_each(|(name, text)| std::fs::write(dir.path().join(name), text).unwrap());
    dir
}

/// Why the provider refuses a campaign with these keys. Any other error fails the test.
fn refusal(dir: &Path, provider: &str, keys: &str) -> Option<String> {
    let written = if provider == "attach" { "{attach: cluster.yaml}" } else { provider };
    let mut campaign = Campaign::parse("c", &format!("provider: {written}\n{keys}")).unwrap();
    campaign.resolve_paths(&dir.join("c.yaml"));
    let made: Arc<dyn Provider> =
        if provider == "ssh" { Arc::new(Ssh) } else { campaign.make_provider().unwrap() };
    let probes = failed_probes(&*made);
    let why = compare(&Registry::default(), &mut campaign, made, &probes).err()?.to_string();
    assert!(why.contains("the provider `") && why.starts_with("c"), "{keys} on {provider}: {why}");
    Some(why)
}

fn row(name: &str, cell: impl Fn(&str) -> &'static str) -> String {
    format!("| {name} | {} |\n", PROVIDERS.map(cell).join(" | "))
}

fn header(first: &str) -> String {
    format!("| {first} | `{}` |\n|{}\n", PROVIDERS.join("` | `"), " --- |".repeat(PROVIDERS.len() + 1))
}

fn fault(name: &str) -> String {
    let options = if name == "upgrade" { "{to: {snapshot_count: 1}}" } else { "null" };
    format!("faults: [{{{name}: {options}}}]")
}

fn tables(dir: &Path) -> String {
    let mut out = format!("\n## Systems\n\n{}", header("system"));
    let described = |file: &str| format!("targets: [{file}]\nworkloads: [health]");
    for (name, keys) in [
        ("a built-in target", "targets: [raftkv]".to_owned()),
        ("a description without roles", described("plain.yaml")),
        ("roles", described("roles.yaml")),
        ("roles with images", described("image.yaml")),
        ("a Compose file", described("compose.yaml")),
        ("nodes of Maelstrom", MAELSTROM.to_owned()),
        ("`ipv6: true`", described("ipv6.yaml")),
        ("`pcap: true`", "pcap: true".to_owned()),
    ] {
        let keys = format!("{keys}\nfaults: none");
        out += &row(name, |provider| if refusal(dir, provider, &keys).is_none() { "yes" } else { "no" });
    }
    let _ = write!(out, "\n## Faults\n\n{}", header("fault"));
    let cell = |provider: &str, faults: &str| {
        let target = if provider == "maelstrom" { MAELSTROM } else { "targets: [etcd]" };
        match refusal(dir, provider, &format!("{target}\n{faults}")) {
            None => "yes",
            Some(why) if why.contains("`begin`") => "commands",
            Some(_) => "no",
        }
    };
    let registry = Registry::default();
    let nodes = registry.make_target("maelstrom", &serde_json::json!({"bin": "node"})).unwrap();
    // Equal rows are joined, in the order of the first.
    let mut rows: Vec<(Vec<String>, [&str; 5])> = Vec::new();
    for kind in registry.faults() {
        // Whether `restore` is possible depends on etcd's tools on this machine, not on the provider.
        let asked = if kind.name == "restore" { "membership" } else { kind.name };
        let made = registry.make_fault(asked, &serde_json::Value::Null);
        let suits_nodes =
            nodes.refuses(asked).is_none() && made.is_ok_and(|fault| fault.fits(&*nodes).is_ok());
        let cells = PROVIDERS
            .map(|it| if it == "maelstrom" && !suits_nodes { "no" } else { cell(it, &fault(asked)) });
        match rows.iter_mut().find(|(_, known)| *known == cells) {
            Some((names, _)) => names.push(format!("`{}`", kind.name)),
            None => rows.push((vec![format!("`{}`", kind.name)], cells)),
        }
    }
    for (names, cells) in rows {
        let _ = writeln!(out, "| {} | {} |", names.join(", "), cells.join(" | "));
    }
    out + &row("a network fault with a `port`", |provider| match provider {
        "maelstrom" => "no",
        _ => cell(provider, "faults: [{delay: {port: 2379}}]"),
    })
}

#[test]
fn the_manual_says_what_works_where() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let expected = format!("{}{MARK}{}", page.split_once(MARK).unwrap().0, tables(project().path()));
    if std::env::var_os("SQUALL_BLESS").is_some() {
        return std::fs::write(PAGE, expected).unwrap();
    }
    assert_eq!(page, expected, "run with SQUALL_BLESS=1 to update the page");
}

#[test]
fn every_way_to_describe_a_system_has_the_same_faults() {
    let (dir, registry) = (project(), crate::internal::reading_once(Registry::default()));
    for kind in registry.faults() {
        // These need something of the system itself: its members, its tasks, its options or its snapshots.
        if ["membership", "maintenance", "upgrade", "restore"].contains(&kind.name) {
            continue;
        }
        for provider in ["local", "simulated"] {
            let works = |target: &str| {
                let keys = format!("targets: [{target}]\nworkloads: [health]\nfaults: [{}]", kind.name);
                let mut campaign = Campaign::parse("c", &format!("provider: {provider}\n{keys}")).unwrap();
                campaign.resolve_paths(&dir.path().join("c.yaml"));
                crate::internal::check(&registry, &mut campaign).is_ok()
            };
            // Where the plain description is refused for lack of a leader, the others may have one.
            let others = ["roles.yaml", "image.yaml", "compose.yaml"].map(works);
            assert!(!works("plain.yaml") || others == [true; 3], "{} on {provider}: {others:?}", kind.name);
        }
    }
}

#[test]
fn names_of_nodes_are_refused_beside_roles() {
    let keys = "targets: [roles.yaml]\nworkloads: [health]\nfaults: none";
    let why = refusal(project().path(), "{simulated: {names: [a, b, c, d, e]}}", keys).unwrap();
    assert!(why.contains("remove `names`"), "{why}");
}
