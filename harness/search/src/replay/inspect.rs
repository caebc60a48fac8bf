//! Tracing a replay's nodes, and stopping one of them for a debugger.

use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_campaign::Refused;
use squall_campaign::providers::Inspection;
use squall_campaign::run::simulation::story;
use squall_history::History;
use squall_secrets::Mask;

use super::ReplayOptions;
use crate::run::stored::{Stored, secrets_read};
use crate::run::times::origin;

/// Where a replay waits for a debugger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopAt {
    /// A time by the history's clock.
    Time(Duration),
    /// The invocation of the operation with this index.
    Operation(u32),
}

/// Resolves the options against the stored run's history.
pub(super) fn inspection(options: &ReplayOptions, history: &History) -> Result<Inspection, Refused> {
    let names: Vec<&str> = history.run.iter().flat_map(|run| &run.nodes).map(|node| &*node.name).collect();
    let index = |name: &str| {
        let found = names.iter().position(|known| *known == name).and_then(|index| u8::try_from(index).ok());
        found.ok_or_else(|| {
            Refused(format!("the run has no node `{name}`; its nodes are {}", names.join(", ")))
        })
    };
    let mut inspection = Inspection::default();
    inspection.origin = origin(history);
    inspection.variables.clone_from(&options.variables);
    for name in &options.trace {
        inspection.trace.push((index(name)?, name.clone()));
    }
    let (at, node) = match options.stop_at {
        None => return Ok(inspection),
        Some(StopAt::Time(at)) => (u64::try_from(at.as_nanos()).unwrap_or(u64::MAX), None),
        Some(StopAt::Operation(number)) if (number as usize) < history.len() => {
            let op = history.op(number as usize);
            (op.start, history.node_of(op.process))
        }
        Some(StopAt::Operation(number)) => {
            let count = history.len();
            return Err(Refused(format!(
                "the run has no operation {number}; it has {count}, numbered from 0"
            )));
        }
    };
    let only = names.first().copied().filter(|_| names.len() == 1);
    let which = || Refused(format!("say with --node which node is to stop: {}", names.join(", ")));
    inspection.stop = Some((index(options.node.as_deref().or(node).or(only).ok_or_else(which)?)?, at));
    Ok(inspection)
}

/// Masks the passwords of the files that the run in `dir` has read, in its `trace`. A trace quotes what a program only reads, and never prints.
pub(super) fn mask_trace(trace: &Path, dir: &Path, description: &Path) -> std::io::Result<()> {
    let secrets = secrets_read(dir, description);
    if secrets.is_empty() {
        return Ok(());
    }
    let mut bytes = std::fs::read(trace)?;
    if Mask::new(&secrets, &[]).for_reports().bytes(&mut bytes) {
        std::fs::write(trace, bytes)
    } else {
        Ok(())
    }
}

/// The smallest run of the story at or below `run`, and the node and time of the step with this number.
pub fn step_of(run: &Path, number: usize) -> anyhow::Result<(PathBuf, String, Duration)> {
    let dir = Stored::read(run)?.dir;
    let story = story(&dir).ok_or_else(|| {
        Refused(format!("{} has no story; run `squall explain` on it first", dir.display()))
    })?;
    let Some((_, node, nanos)) = story.stops().find(|(it, ..)| *it == number) else {
        let others = Vec::from_iter(story.stops().map(|(it, ..)| it.to_string())).join(", ");
        return Err(Refused(format!("--stop-at-step: the story has no step {number} with a call of a node; those are [{others}]. Otherwise use --stop-at")).into());
    };
    Ok((dir.join(&story.run), node.to_owned(), Duration::from_nanos(nanos)))
}
