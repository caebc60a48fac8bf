//! Where a described system has its secrets. `squall-secrets` decides what they are, and replaces them.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value as Json, json};
use squall_cluster::container::MountSource;
use squall_secrets::{Mask, Secret, find, known, placeholders};

use super::load::Loaded;
use crate::Refused;
use crate::campaign::{Campaign, Choice, RunPlan};

/// Takes the secrets out of the options of a described target.
pub fn withhold_secrets(target: &mut Choice) {
    if super::is_path(&target.name) {
        known::withhold(&mut target.options);
    }
}

/// The fault whose option `to` has options of the target.
const UPGRADE: &str = "upgrade";

/// Takes the secrets out of the options that upgrades give a described target.
pub fn withhold_secrets_of_upgrades(campaign: &mut Campaign) {
    if !campaign.targets.iter().any(|target| super::is_path(&target.name)) {
        return;
    }
    let scheduled = campaign.schedule.iter_mut().flat_map(|step| &mut step.faults);
    let upgrades = campaign.faults.iter_mut().flatten().chain(scheduled).filter(|it| it.name == UPGRADE);
    upgrades.filter_map(|it| it.options.get_mut("to")).for_each(|to| known::withhold_as("UPGRADED_", to));
}

/// The options that the upgrades of a run give its target.
pub(crate) fn upgrades(plan: &RunPlan) -> impl Iterator<Item = &Json> {
    let faults = plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults));
    faults.filter(|it| it.name == UPGRADE).filter_map(|it| it.options.get("to"))
}

/// The options with their secrets.
pub(crate) fn with_secrets(options: &Json) -> Result<Json, Refused> {
    known::restore(options).map_err(Refused)
}

/// The secrets in the `text` of a description, and in the files of variables in its folder.
pub(super) fn around(text: &str, dir: &Path) -> Vec<Secret> {
    [find::settings(text, "yaml"), find::in_folder(dir)].concat()
}

impl Loaded {
    /// Replaces the secrets in `json`, which is made from this description. Returns their values by name.
    pub(crate) fn hide_secrets(&self, json: &mut Json) -> BTreeMap<String, String> {
        // Of equal values the first gives its name, which must stay that of stored systems.
        let around = self.secrets_around.iter().filter(|it| it.is_sensitive()).cloned().collect();
        let secrets = [self.secrets.clone(), find::in_json(json), around].concat();
        placeholders::hide(json, secrets)
    }

    /// The names that every report shows. A secret that is part of one cannot be kept.
    pub fn public_names(&self) -> Vec<String> {
        let (whole, roles) = (&self.system.whole, &self.system.roles);
        let images = roles.iter().filter_map(|role| Some(json!(role.image.as_ref()?.name).to_string()));
        images
            .chain(roles.iter().map(|role| role.name.clone()))
            .chain([whole.name.clone(), whole.dir.display().to_string()])
            .collect()
    }

    /// The mask for a run of this system with these options.
    pub(crate) fn mask(&self, options: &Json) -> Mask {
        let given =
            find::in_json(&json!({"system": self.system.portable(&Path::to_owned), "options": options}));
        let mut secrets = [&self.secrets[..], &self.secrets_around, &given].concat();
        for mount in self.system.roles.iter().flat_map(|role| &role.image).flat_map(|image| &image.mounts) {
            if let MountSource::Text(text) = &mount.source {
                let text = String::from_utf8_lossy(text);
                secrets.extend(find::passwords(&text).chain(find::settings(&text, "")));
            }
        }
        let mask = Mask::new(&secrets, &self.public_names());
        known::remember(&self.system.whole.dir, &mask);
        mask
    }
}

#[cfg(test)]
mod tests {
    use super::super::load::load;

    #[test]
    fn errors_in_a_description_quote_no_secret() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(".env"), "DSN=http://u:Moose66@web/").unwrap();
        for (file, text, complaint) in [
            ("compose.yaml", "services: {a: {image: a, restart: '${DSN}'}}", "not a valid value"),
            ("a.yaml", "name: a\nroles: {a: {comand: a, env: {DB_PASSWORD: Moose88}}}", "comand"),
            ("b.yaml", "name: a\nroles: {a: {comand: a, env: {DSN: 'x://u:Moose77@a/'}}}", "comand"),
        ] {
            let path = dir.path().join(file);
            std::fs::write(&path, text).unwrap();
            let error = load(path.to_str().unwrap()).unwrap_err().0;
            assert!(
                error.contains(complaint) && error.contains("*****") && !error.contains("Moose"),
                "{error}"
            );
        }
    }
}
