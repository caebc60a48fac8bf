//! A simulation sees the folders of a described system at fixed paths, so that a run does not depend on where they are.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use squall_engine::Error;
use squall_simulated::internal::{SYSTEMS_FOLDER, show_folder};
use squall_simulated::{TARGET_FOLDER, show_target_folder};
use squall_targets::declared::internal::System;

use crate::campaign::RunPlan;
use crate::declared::PROJECT_NAME;
use crate::declared::stored::moved;

/// Shows the folders of `system` in the simulation of the run in `dir`. Returns the system as the engine gets it, with
/// those paths, and changes the engine's `plan` likewise.
pub(super) fn show(system: &System, plan: &mut RunPlan, dir: &Path) -> Result<System, Error> {
    let unreadable = |folder: &Path, e| Error::io(format!("reading {}", folder.display()), e);
    let own = &system.whole.dir;
    let mut places: Vec<(&Path, PathBuf)> = Vec::new();
    let of_roles: BTreeSet<&PathBuf> = system.roles.iter().map(|role| &role.definition.dir).collect();
    for folder in of_roles.into_iter().filter(|folder| *folder != own) {
        let at = Path::new(SYSTEMS_FOLDER).join(folder.file_name().unwrap_or_default());
        show_folder(dir, folder, &at).map_err(|e| unreadable(folder, e))?;
        places.push((folder, at));
    }
    if show_target_folder(dir, own).map_err(|e| unreadable(own, e))? {
        let file = Path::new(&plan.target.name).file_name().unwrap_or_default();
        plan.target.name = Path::new(TARGET_FOLDER).join(file).display().to_string();
        places.push((own, TARGET_FOLDER.into()));
    }
    // The system has the name of a Compose project, whether that comes from its folder or from this option.
    if let Some(options) = plan.target.options.as_object_mut().filter(|_| system.options_are_applied) {
        options.remove(PROJECT_NAME);
        if options.is_empty() {
            plan.target.options = serde_json::Value::Null;
        }
    }
    let mut system = system.portable(&|path| moved(path, &places));
    // The simulator has built the nodes' root directories already, from paths that may be anywhere.
    for image in system.roles.iter_mut().filter_map(|role| role.image.as_mut()).map(Arc::make_mut) {
        (image.build, image.mounts) = (None, Vec::new());
    }
    Ok(system)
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
