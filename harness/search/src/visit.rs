//! Looks inside a simulated run: repeats it up to a time, and then keeps the nodes' files or runs a command on one of them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_campaign::providers::Inspection;
use squall_campaign::{Refused, Registry};
use squall_engine::Stop;
use squall_simulated::internal::{VISIT_OUTPUT, Visit, Visited};

use crate::SearchObserver;
use crate::experiment::{Reruns, Runner};
use crate::replay::changes_since;
use crate::run::stored::Stored;
use crate::run::times::origin;

/// Where to look.
#[derive(Clone, Debug)]
pub struct Look {
    /// The store for the repetition.
    pub store: PathBuf,
    /// A time by the history's clock.
    pub at: Duration,
    /// A shell command.
    pub command: Option<String>,
    /// The command's node; by default the only one.
    pub node: Option<String>,
}

/// What was there.
#[derive(Debug, serde::Serialize)]
pub struct Sight {
    /// The folder that has a folder for each node, with its logs and its `data`.
    pub nodes: PathBuf,
    /// What the command printed.
    pub output: String,
    /// The command's exit code, or 128 plus the signal that ended it.
    pub code: u32,
}

/// Repeats the stored run in the folder `run` up to a time.
pub async fn visit(
    registry: &Registry,
    run: &Path,
    look: &Look,
    stop: &Stop,
    observer: &dyn SearchObserver,
) -> anyhow::Result<Sight> {
    let stored = Stored::read(run)?;
    if stored.plan.provider.name() != squall_simulated::PROVIDER {
        return Err(Refused(format!(
            "--at needs a simulated run, and this one used `{}`",
            stored.plan.provider.name()
        ))
        .into());
    }
    let history = stored.history()?;
    let names: Vec<&str> = history.run.iter().flat_map(|run| &run.nodes).map(|node| &*node.name).collect();
    let place = match &look.node {
        Some(node) => {
            let unknown = || Refused(format!("the run has no node `{node}`; it has {}", names.join(", ")));
            Some(names.iter().position(|name| name == node).ok_or_else(unknown)?)
        }
        None => (names.len() == 1).then_some(0),
    };
    let which = || Refused(format!("say with --node on which node the command runs: {}", names.join(", ")));
    let command = look
        .command
        .clone()
        .map(|command| Ok::<_, Refused>((place.ok_or_else(which)? as u8, command)))
        .transpose()?;
    let (mut plan, mut inspection) = (stored.plan.clone(), Inspection::default());
    inspection.origin = origin(&history);
    inspection.visit = Some(Visit { at: u64::try_from(look.at.as_nanos()).unwrap_or(u64::MAX), command });
    let mut simulation = plan.simulation();
    simulation.inspect = Some(inspection);
    plan.set_simulation(&simulation);
    let mut runs = Reruns::new(Runner::of(registry, &plan, stop)?, &look.store, "visit", observer)?;
    let (result, dir) = (runs.once(&plan).await?, runs.latest());
    if let Some(changes) = changes_since(&stored.dir, &dir) {
        observer
            .replay_note(&format!("warning: this may be another run than the stored one, because {changes}"));
    }
    let output =
        String::from_utf8_lossy(&std::fs::read(dir.join(VISIT_OUTPUT)).unwrap_or_default()).into_owned();
    let Some(Visited { status }) = Visited::of(&dir) else {
        anyhow::ensure!(result.hash.is_some(), "the run did not get that far: {}", result.reason);
        let (end, what) = (
            squall_checkers::run::span(&history).1,
            if dir.join(VISIT_OUTPUT).exists() { "the command" } else { "that time" },
        );
        return Err(Refused(format!(
            "the run ends at {}, before {what}; use an earlier --at",
            squall_reports::text::at(end)
        ))
        .into());
    };
    let code = if status & 0x7f == 0 { status >> 8 & 0xff } else { 128 + (status & 0x7f) };
    Ok(Sight { nodes: dir.join("nodes"), output, code })
}
