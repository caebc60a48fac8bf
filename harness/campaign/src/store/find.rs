//! Resolves a user-supplied path to run folders.

use std::path::{Path, PathBuf};

use squall_engine::run::LOG_FILE;

use crate::Refused;

/// Finds the run at `path`, which must be a run's folder or a campaign's folder with a single run.
pub fn find_run(path: &Path) -> anyhow::Result<PathBuf> {
    match &*find_runs(path)? {
        [only] => Ok(only.clone()),
        [] => {
            Err(Refused::new(format!("{} holds no {LOG_FILE}: it is not a run folder", path.display()))
                .into())
        }
        several => {
            let names: Vec<_> = several.iter().map(|p| p.display().to_string()).collect();
            let text = format!("{} holds several runs; name one: {}", path.display(), names.join(", "));
            Err(Refused::new(text).into())
        }
    }
}

/// Returns `path` if it is a run's folder, and otherwise the run folders directly inside it.
pub fn find_runs(path: &Path) -> anyhow::Result<Vec<PathBuf>> {
    if path.join(LOG_FILE).is_file() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = std::fs::read_dir(path)
        .map_err(|e| Refused::new(format!("{} is not a run folder: {e}", path.display())))?;
    let mut runs: Vec<PathBuf> =
        entries.filter_map(Result::ok).map(|e| e.path()).filter(|p| p.join(LOG_FILE).is_file()).collect();
    runs.sort();
    Ok(runs)
}
