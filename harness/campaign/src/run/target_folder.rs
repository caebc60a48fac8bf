//! A simulation sees the folder of a described target at a fixed path, so that a run does not depend on where it is.

use std::path::Path;

use squall_engine::Error;
use squall_simulated::{TARGET_FOLDER, show_target_folder};

use crate::campaign::RunPlan;

/// Changes the plan for the engine of the run in `dir`, so that it names its target by that path.
pub(super) fn fix(plan: &mut RunPlan, dir: &Path) -> Result<(), Error> {
    let file = Path::new(&plan.target.name);
    let (Some(folder), Some(name)) = (folder_of(plan), file.file_name()) else { return Ok(()) };
    if show_target_folder(dir, folder).map_err(|e| Error::io(format!("reading {}", folder.display()), e))? {
        plan.target.name = Path::new(TARGET_FOLDER).join(name).display().to_string();
    }
    Ok(())
}

/// Puts the real folder back into a text that the engine of the run in `dir` has written.
pub(super) fn restore(text: &str, dir: &Path) -> String {
    let plan = text.contains(TARGET_FOLDER).then(|| super::simulation::read_plan(&dir.join("run.yaml")).ok());
    match plan.flatten().as_ref().and_then(folder_of) {
        Some(folder) => text.replace(TARGET_FOLDER, &folder.to_string_lossy()),
        None => text.to_owned(),
    }
}

fn folder_of(plan: &RunPlan) -> Option<&Path> {
    let file = Path::new(&plan.target.name);
    file.parent().filter(|_| file.is_absolute() && file.extension().is_some() && !file.is_dir())
}
