//! `squall doctor`: reports which capabilities and targets are available, and how to get the missing ones.

use std::fmt::Write;

use anyhow::Context;
use serde::Serialize;
use serde_json::Value as Json;
use squall_cluster::{Capability, Probe, Provider};
use squall_history::SCHEMA_VERSION;
use squall_reports::text::inert_lines;

use super::readiness::try_a_run;
use crate::args::{DoctorArgs, Format};
use crate::campaign::ProviderChoice;
use crate::output::{print, print_json};
use crate::{Exit, Refused, Registry};

const LOCAL: &str = "local";
const SIMULATED: &str = squall_simulated::PROVIDER;

#[derive(Serialize)]
struct Document {
    schema_version: u32,
    provider: String,
    /// Whether runs are possible at all.
    ready: bool,
    /// What became of a short run on this provider, and beside `local` in a simulation, which hunts use.
    trials: Vec<Trial>,
    probes: Vec<Probe>,
    targets: Vec<Found>,
}

#[derive(Serialize)]
struct Trial {
    provider: String,
    /// Why it broke; null if it did not.
    error: Option<String>,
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

/// Probes the machine. Exit code 1 if no run is possible on the provider.
pub fn doctor(registry: &Registry, args: &DoctorArgs) -> anyhow::Result<Exit> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.context("cannot start the async runtime")?;
    let choice = args.provider.clone().unwrap_or_default();
    let provider = choice.make().map_err(Refused::from)?;
    let mut document = runtime.block_on(examine(registry, &*provider));
    // Real hosts and running clusters are not touched.
    let tried = match choice.name() {
        LOCAL => vec![choice, SIMULATED.parse::<ProviderChoice>().map_err(anyhow::Error::msg)?],
        SIMULATED => vec![choice],
        _ => Vec::new(),
    };
    for choice in tried.into_iter().skip(usize::from(!document.ready)) {
        let provider = choice.name().to_owned();
        let error = runtime.block_on(try_a_run(registry, choice)).err();
        document.ready &= error.is_none() || provider != document.provider;
        document.trials.push(Trial { provider, error });
    }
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
        trials: Vec::new(),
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
    for (place, Trial { provider, error }) in document.trials.iter().enumerate() {
        let (head, mark) = (
            if place == 0 { "A short run:\n" } else { "" },
            if error.is_none() { "ok     " } else { "BROKE  " },
        );
        let _ = writeln!(
            out,
            "{head}  {mark}  {}",
            format!("{provider:13} {}", error.as_deref().unwrap_or_default()).trim_end()
        );
    }
    let simulates = document.trials.iter().any(|it| it.provider == SIMULATED && it.error.is_none());
    let verdict = match (document.ready, &*document.provider) {
        (true, SIMULATED) => "Ready: `squall hunt` and `squall run --provider simulated` work here.\n",
        (true, LOCAL) if !simulates => {
            "Ready: `squall run` works here. Simulations do not, so hunts are slower.\n"
        }
        (true, _) => "Ready: `squall run` works here.\n",
        (false, _) if simulates => {
            "Not ready for `local`; see above. `squall hunt` and `squall run --provider simulated` work here.\n"
        }
        (false, _) => "Not ready: nodes cannot be created; see above.\n",
    };
    out.push_str(verdict);
    // Escape the text, because version strings come from external programs.
    inert_lines(&out) + "\n"
}
