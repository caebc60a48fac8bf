//! `squall list`: the available targets, workloads, faults and models. `one.rs` shows a single item.

use serde::Serialize;
use squall_campaign::systems;
use squall_checkers::consistency::{self, Family};
use squall_checkers::models;
use squall_engine::protocol::Kind;
use squall_history::SCHEMA_VERSION;

use super::one;
use crate::args::{Format, ListArgs, Listed};
use crate::check::{MODELS, WORKLOADS};
use crate::maelstrom::lin_kv;
use crate::output::{print, print_json};
use crate::{Exit, Registry};

#[derive(Serialize)]
struct Document {
    schema_version: u32,
    items: Vec<Item>,
}

/// A target, workload, fault or model in a listing.
#[derive(Clone, Serialize)]
pub(super) struct Item {
    pub name: &'static str,
    pub summary: &'static str,
    /// The item's requirements, such as capabilities or operations; empty if it has none.
    pub needs: &'static str,
    /// The heading that a model or workload is listed under.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<&'static str>,
    /// Other names that are accepted.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub aliases: &'static [&'static str],
}

impl Item {
    fn new(name: &'static str, summary: &'static str, needs: &'static str) -> Self {
        Item { name, summary, needs, kind: None, aliases: &[] }
    }
}

/// Prints the requested list, or the details of one item.
pub fn list(registry: &Registry, args: &ListArgs) -> anyhow::Result<Exit> {
    let items = match args.what {
        Listed::Targets => targets(registry),
        Listed::Workloads => workloads(registry),
        Listed::Faults => items(registry.faults()),
        Listed::Models => models(),
    };
    if let Some(name) = &args.name {
        return one::show(registry, args.what, &items, name, args.format);
    }
    match args.format {
        Format::Json => print_json(&Document { schema_version: SCHEMA_VERSION, items })?,
        Format::Human if args.what == Listed::Faults => print(&(table(&items) + CAPABILITIES_NOTE))?,
        Format::Human if args.what == Listed::Targets => print(&(table(&items) + SYSTEMS_NOTE))?,
        Format::Human => print(&table(&items))?,
    }
    Ok(Exit::Valid)
}

const SYSTEMS_NOTE: &str =
    "\n`squall run NAME` runs a described system, and `squall new-target COPY --from NAME` copies it.\n";
const CAPABILITIES_NOTE: &str =
    "\nFaults need capabilities of the provider. `squall doctor` shows which ones this machine has.\n";

fn items<T: ?Sized>(kinds: &[Kind<T>]) -> Vec<Item> {
    kinds.iter().map(|k| Item::new(k.name, k.summary, k.needs)).collect()
}

/// Lists the targets of the registry, then the shipped systems.
fn targets(registry: &Registry) -> Vec<Item> {
    let built_in = items(registry.targets()).into_iter().map(|item| Item { kind: Some("built in"), ..item });
    let shipped = systems::all().iter().filter_map(|system| systems::find_beside(registry, system.name));
    built_in
        .chain(shipped.map(|s| Item { kind: Some(SHIPPED), ..Item::new(s.name, s.summary, "") }))
        .collect()
}

pub(super) const SHIPPED: &str = "described in YAML";

/// Lists squall's own workloads, then Maelstrom's.
fn workloads(registry: &Registry) -> Vec<Item> {
    let known: Vec<_> = squall_maelstrom::workloads().into_iter().chain([lin_kv()]).collect();
    let of_maelstrom = |name: &str| known.iter().any(|kind| kind.name == name);
    let kind = |item: Item| match of_maelstrom(item.name) {
        true => Item { kind: Some("workloads of Maelstrom"), ..item },
        false => Item { kind: Some("workloads"), ..item },
    };
    let (theirs, own): (Vec<Item>, Vec<Item>) =
        items(registry.workloads()).into_iter().partition(|item| of_maelstrom(item.name));
    own.into_iter().chain(theirs).map(kind).collect()
}

/// Lists the data models, then the workload checks, then the consistency models.
fn models() -> Vec<Item> {
    let of = |kind, item: Item| Item { kind: Some(kind), ..item };
    let specifications =
        models::list().iter().map(|m| of(SPECIFICATION, Item::new(m.name, m.description, "")));
    let others = MODELS.iter().map(|m| of(SPECIFICATION, Item::new(m.name, m.summary, "")));
    let consistencies = consistency::MODELS.iter().map(|m| {
        let kind = match m.family {
            Family::Transactions => "consistency of transactions",
            Family::Objects => "consistency of objects",
        };
        Item { aliases: m.aliases, ..of(kind, Item::new(m.name, m.about, "")) }
    });
    let checks = WORKLOADS.iter().map(|w| of("check of a workload", Item::new(w.name, w.summary, "")));
    specifications.chain(others).chain(checks).chain(consistencies).collect()
}

const SPECIFICATION: &str = "specification";

/// One line per item, under a heading for each kind.
fn table(items: &[Item]) -> String {
    let width = items.iter().map(|i| i.name.len()).max().unwrap_or(0);
    let mut out = String::new();
    let mut kind = None;
    for item in items {
        if item.kind != kind {
            kind = item.kind;
            let before = if out.is_empty() { "" } else { "\n" };
            out.push_str(&format!("{before}{}:\n", kind.unwrap_or_default()));
        }
        out.push_str(&format!("{:width$}  {}", item.name, item.summary));
        if !item.needs.is_empty() {
            out.push_str(&format!("  [needs {}]", item.needs));
        }
        if !item.aliases.is_empty() {
            out.push_str(&format!("  (also {})", item.aliases.join(", ")));
        }
        out.push('\n');
    }
    out
}
