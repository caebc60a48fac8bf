//! `squall init --job`: the file that runs one hunt on a cluster.

use std::path::Path;

use anyhow::Context as _;
use clap::ValueEnum;

use super::{DESCRIPTION, create};
use crate::output::say;
use crate::{Exit, Refused};

/// What starts the workers.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Engine {
    Kubernetes,
    Slurm,
}

/// Writes the file for the project in `dir`. `subject` is its description, if it has one.
pub(super) fn write(dir: &Path, engine: Engine, subject: Option<&str>) -> anyhow::Result<Exit> {
    let subject = subject.ok_or_else(|| {
        Refused(format!(
            "{} has no {DESCRIPTION}; run `squall init` first, or give your description that name",
            dir.display()
        ))
    })?;
    let (name, text) = match engine {
        Engine::Kubernetes => ("squall-job.yaml", include_str!("job.yaml")),
        Engine::Slurm => ("squall-job.sh", include_str!("job.sh")),
    };
    let path = dir.join(name);
    say(&match create(&path, &text.replace(DESCRIPTION, subject))
        .with_context(|| format!("cannot write {}", path.display()))?
    {
        true => format!("wrote {name}; edit the lines marked EDIT, and start it as its first lines say"),
        false => format!("kept {name}, which exists"),
    });
    Ok(Exit::Valid)
}
