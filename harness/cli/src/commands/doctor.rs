//! `squall doctor`: reports which capabilities and targets are available, and how to get the missing ones.

use std::fmt::Write;

use anyhow::Context;
use serde::Serialize;
use serde_json::Value as Json;
use squall_cluster::{Capability, Probe, Provider};
use squall_history::SCHEMA_VERSION;
use squall_reports::text::inert_lines;

use crate::args::{DoctorArgs, Format};
use crate::output::{print, print_json};
use crate::{Exit, Refused, Registry};

#[derive(Serialize)]
struct Document {
    schema_version: u32,
    provider: String,
    /// Whether runs are possible at all.
    ready: bool,
    probes: Vec<Probe>,
    targets: Vec<Found>,
}

/// The availability of one target.
#[derive(Serialize)]
struct Found {
    name: &'static str,
    available: bool,
    /// The target's version, or what is missing and how to get it.
    finding: String,
    /// Whether the target has a required option, so that it could not be probed.
    #[serde(skip)]
    asks: bool,
}

/// Probes the machine. Exit code 1 if it cannot make nodes, so that no run is possible.
pub fn doctor(registry: &Registry, args: &DoctorArgs) -> anyhow::Result<Exit> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.context("cannot start the async runtime")?;
    let provider = args.provider.clone().unwrap_or_default().make().map_err(Refused::from)?;
    let document = runtime.block_on(examine(registry, &*provider));
    match args.format {
        Format::Json => print_json(&document)?,
        Format::Human => print(&text(&document))?,
    }
    Ok(if document.ready { Exit::Valid } else { Exit::Invalid })
}

async fn examine(registry: &Registry, provider: &dyn Provider) -> Document {
    let probes = provider.probe().await;
    let lacks_nodes = probes.iter().any(|p| p.capability == Capability::Nodes && !p.available);
    let mut targets = Vec::new();
    for kind in registry.targets() {
        let built = (kind.build)(&Json::Null);
        let asks = built.is_err();
        let prepared = match built {
            Ok(target) => target.prepare().await,
            Err(e) => Err(e),
        };
        let (available, finding) = match prepared {
            Ok(version) => (true, version),
            Err(e) => (false, e.to_string()),
        };
        targets.push(Found { name: kind.name, available, finding, asks });
    }
    Document {
        schema_version: SCHEMA_VERSION,
        provider: provider.name().to_owned(),
        ready: !lacks_nodes,
        probes,
        targets,
    }
}

fn text(document: &Document) -> String {
    let mut out = format!("What the provider `{}` can do here:\n", document.provider);
    for probe in &document.probes {
        let mark = if probe.available { "ok     " } else { "MISSING" };
        let _ = writeln!(out, "  {mark}  {:13} {}", probe.capability.to_string(), probe.finding);
        for remedy in &probe.remedies {
            let _ = writeln!(out, "                         fix: {remedy}");
        }
    }
    out.push_str("Targets:\n");
    for target in &document.targets {
        let mark = match (target.available, target.asks) {
            (true, _) => "ok     ",
            (false, true) => "option ",
            (false, false) => "MISSING",
        };
        let _ = writeln!(out, "  {mark}  {:13} {}", target.name, target.finding);
    }
    let verdict = match document.ready {
        true => "Ready: `squall run` works here.\n",
        false => "Not ready: nodes cannot be created; see above.\n",
    };
    out.push_str(verdict);
    // Escape the text, because version strings come from external programs.
    inert_lines(&out) + "\n"
}
