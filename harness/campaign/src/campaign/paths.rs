//! Paths in campaigns: relative to the campaign file when it is read, and absolute when a run is stored.

use std::path::{Component, Path, PathBuf};

use serde_json::Value as Json;

use super::{Campaign, RunPlan};
use crate::declared::stored::same_system;
use crate::{declared, home, systems};

impl Campaign {
    /// Resolves the campaign's paths, such as target descriptions, relative to its own `file`.
    pub fn resolve_paths(&mut self, file: &Path) {
        let Some(folder) = file.parent().filter(|folder| !folder.as_os_str().is_empty()) else { return };
        for name in self.target_names().filter(|name| declared::is_path(name)) {
            let path = home::expand(Path::new(&*name));
            let plain = path.strip_prefix("./").unwrap_or(&path);
            *name = folder.join(plain).to_string_lossy().into_owned();
        }
        self.resolve_node_programs(folder);
        self.provider.within(folder);
    }

    /// Every place where the campaign names a target.
    pub(super) fn target_names(&mut self) -> impl Iterator<Item = &mut String> {
        let selected = self.exclude.iter_mut().chain(self.overrides.iter_mut().map(|o| &mut o.of));
        let selected = selected.flat_map(|select| &mut select.target);
        self.targets.iter_mut().map(|choice| &mut choice.name).chain(selected)
    }
}

impl RunPlan {
    /// The plan with absolute paths, so that it means the same from any working directory.
    #[must_use]
    pub fn with_absolute_paths(&self) -> RunPlan {
        let mut plan = self.clone();
        for path in plan.paths() {
            if let Ok(absolute) = std::path::absolute(&*path) {
                *path = absolute.to_string_lossy().into_owned();
            }
        }
        plan
    }

    /// Looks for the missing files of a plan that is stored in the folder `run`, because the project may have moved
    /// together with its store. A description counts only if it describes the same system, and a shipped system is
    /// taken from this user's cache. Adds a warning for each file that is taken from another place.
    pub fn find_moved_files(&mut self, run: &Path) {
        let (target, mut warnings) = (self.target.clone(), Vec::new());
        for path in self.paths() {
            let old = PathBuf::from(&*path);
            let is_same =
                |found: &Path| *path != target.name || same_system(found, &target.options, run).is_some();
            // Another user's cache may exist and still be unreadable.
            let exists = old.is_dir() || std::fs::File::open(&old).is_ok();
            // Older runs have relative paths, which may name another system's file in this working directory.
            if exists && (old.is_absolute() || is_same(&old)) {
                continue;
            }
            if let Some(found) = find_shipped(&old).or_else(|| find_moved(&old, run, &is_same)) {
                if !is_same_version(&old, &found) {
                    warnings.push(format!("{path} does not exist; using {}", found.display()));
                }
                *path = found.to_string_lossy().into_owned();
            }
        }
        if self.target.name != target.name && !warnings.is_empty() {
            self.target.options =
                same_system(Path::new(&self.target.name), &target.options, run).unwrap_or(target.options);
        }
        self.warnings.extend(warnings);
    }

    /// The paths that the plan holds: the description or executable of its target, that of upgrades, and the provider's
    /// file.
    fn paths(&mut self) -> Vec<&mut String> {
        let name = self.target.name.clone();
        let faults = self.faults.iter_mut().chain(self.schedule.iter_mut().flat_map(|step| &mut step.faults));
        let upgrades = faults.filter(|fault| fault.name == "upgrade").filter_map(|f| f.options.get_mut("to"));
        let options = upgrades.chain([&mut self.target.options]).filter_map(Json::as_object_mut).flatten();
        let executables = options.filter_map(|(key, value)| match value {
            Json::String(text) if is_executable(&name, key, text) => Some(text),
            _ => None,
        });
        let description = declared::is_path(&name).then_some(&mut self.target.name);
        executables.chain(description).chain(self.provider.file_mut()).collect()
    }
}

/// Whether an option of a built-in target is a path that is relative to the working directory.
fn is_executable(target: &str, option: &str, value: &str) -> bool {
    match (target, option) {
        ("etcd", "binary") | (squall_maelstrom::PROVIDER, "bin") => true,
        ("etcd", "version") => value.contains('/'),
        _ => false,
    }
}

/// This user's copy of a file of a shipped system.
fn find_shipped(path: &Path) -> Option<PathBuf> {
    let system = systems::unpacked_in(path.parent()?)?;
    Some(system.folder().ok()?.join(path.file_name()?)).filter(|found| found.is_file())
}

/// Whether two paths lead to a shipped system with the same files. The folder above it is named after their digest.
fn is_same_version(a: &Path, b: &Path) -> bool {
    a.parent().and_then(systems::unpacked_in).is_some() && a.iter().rev().take(3).eq(b.iter().rev().take(3))
}

/// The longest end of `path` that exists below the working directory or a parent of `run`, and that `fits`.
fn find_moved(path: &Path, run: &Path, fits: &dyn Fn(&Path) -> bool) -> Option<PathBuf> {
    let parts: Vec<Component<'_>> = path.components().filter(|part| *part != Component::RootDir).collect();
    let bases: Vec<PathBuf> = run.ancestors().map(Path::to_owned).chain(std::env::current_dir()).collect();
    let mut ends = (0..parts.len()).map(|from| parts[from..].iter().collect::<PathBuf>());
    ends.find_map(|end| bases.iter().map(|base| base.join(&end)).find(|found| found.is_file() && fits(found)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Registry;
    use crate::campaign::Choice;
    use crate::internal::Descriptions;

    fn plan(text: &str) -> RunPlan {
        Campaign::parse("c", text).unwrap().resolve(&Registry::default()).unwrap().remove(0)
    }

    #[test]
    fn executables_become_absolute_and_other_options_stay() {
        let text = "targets: [{etcd: {binary: old/etcd, flags: [a/b]}}]\n\
                    schedule: [{at: 1s, for: 1s, fault: {upgrade: {to: {binary: ./new/etcd}}}}]";
        let (plan, here) = (plan(text).with_absolute_paths(), std::env::current_dir().unwrap());
        assert_eq!(
            plan.target.options,
            serde_json::json!({"binary": here.join("old/etcd"), "flags": ["a/b"]})
        );
        assert_eq!(
            plan.schedule[0].faults[0].options["to"]["binary"],
            here.join("new/etcd").to_str().unwrap()
        );
        let system = self::plan("targets: [{etcd: {version: system}}]");
        assert_eq!(system.with_absolute_paths(), system);
    }

    #[test]
    fn a_description_is_found_after_its_project_moved() {
        let project = tempfile::tempdir().unwrap();
        let (file, run) = (project.path().join("db/t.yaml"), project.path().join("store/c/time/run"));
        std::fs::create_dir(project.path().join("db")).unwrap();
        let description = |name: &str| format!("name: {name}\nroles: {{a: {{command: a}}}}");
        for path in [&file, &project.path().join("t.yaml")] {
            std::fs::write(path, description("db")).unwrap();
        }
        let target = Choice::named(file.to_str().unwrap());
        std::fs::create_dir_all(&run).unwrap();
        Descriptions::default().of(&target).unwrap().unwrap().store(None, &run).unwrap();
        for stored in ["/no/longer/here/db/t.yaml", "db/t.yaml"] {
            let mut plan = plan("nodes: 3");
            plan.target.name = stored.to_owned();
            plan.find_moved_files(&run);
            assert_eq!((Path::new(&plan.target.name), plan.warnings.len()), (&*file, 1));
        }
        let found = || {
            let mut plan = plan("nodes: 3");
            plan.target.name = "/no/longer/here/db/t.yaml".to_owned();
            plan.find_moved_files(&run);
            PathBuf::from(plan.target.name)
        };
        std::fs::write(&file, description("another")).unwrap();
        assert_eq!(found(), project.path().join("t.yaml"), "another system is passed over");
        std::fs::remove_file(project.path().join("t.yaml")).unwrap();
        assert_eq!(found(), Path::new("/no/longer/here/db/t.yaml"));
    }
}
