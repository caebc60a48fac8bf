//! The system as it is stored with a run: without secrets, and without paths that depend on where the project is.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value as Json;
use squall_engine::Error;
use squall_engine::run::LOG_FILE;
use squall_history::runlog::read_log_file;
use squall_targets::declared::internal::{OF_NODES, System};

use super::PROJECT_NAME;
use super::load::{Descriptions, Loaded};
use crate::store;

const SYSTEM: &str = "system.json";
/// The images of the system by role, as in the system itself.
const IMAGES: &str = "images.json";

/// `path` with the first of these folders that contains it replaced by that folder's other name.
pub(crate) fn moved(path: &Path, places: &[(&Path, PathBuf)]) -> PathBuf {
    let within =
        |(from, to): &(&Path, PathBuf)| Some(to.iter().chain(path.strip_prefix(from).ok()?).collect());
    places.iter().find_map(within).unwrap_or_else(|| path.to_owned())
}

impl Loaded {
    /// The system as it is stored. `with_images` is a copy of it that knows its images.
    pub(crate) fn stored_json(&self, with_images: Option<&System>) -> Result<Json, Error> {
        let system = with_images.unwrap_or(&self.system);
        let shipped = system.roles.iter().filter(|role| role.definition.dir != system.whole.dir);
        let shipped = shipped.map(|role| {
            (
                &*role.definition.dir,
                format!("<shipped {}>", role.system.as_deref().unwrap_or_default()).into(),
            )
        });
        let places: Vec<(&Path, PathBuf)> = shipped.chain([(&*system.whole.dir, ".".into())]).collect();
        let json = serde_json::to_value(system.portable(&|path| moved(path, &places)));
        let mut json = json.map_err(|e| Error::Broken(format!("writing {SYSTEM}: {e}")))?;
        json["test"].as_object_mut().map(|test| test.remove("toolchain"));
        self.hide_secrets(&mut json);
        Ok(json)
    }

    /// The stored values by the keys of the description.
    pub fn stored_keys(&self) -> Result<BTreeMap<String, Json>, Error> {
        let system = self.stored_json(None)?;
        // The scripts of checks have an entry of their own, because the keys that write them also say what runs.
        let checks = super::weakening::written_checks(&system).as_object().cloned().unwrap_or_default();
        let checks = checks.into_iter().map(|(path, text)| (format!("files/{path}"), text));
        Ok(by_key(&system).into_iter().map(|(key, value)| (key, value.clone())).chain(checks).collect())
    }

    /// The names of its programs, each after that of its role if it has one, and where they run.
    pub fn placed_programs(&self) -> impl Iterator<Item = (String, Json)> {
        self.system.roles.iter().flat_map(|role| {
            let prefix = if role.name.is_empty() { String::new() } else { format!("{}/", role.name) };
            role.definition
                .programs
                .iter()
                .map(move |it| (format!("{prefix}{}", it.name), serde_json::json!(it.on)))
        })
    }

    /// Whether the run in this folder has stored another system.
    pub(crate) fn differs_from(&self, run: &Path) -> Result<bool, Error> {
        let Some(mut stored) = read(run) else { return Ok(false) };
        forget_obtained_images(&mut stored);
        let now = self.stored_json(None)?;
        // What is left out decides how nodes are stopped and restarted.
        Ok(stored["variations"] != now["variations"] || !changes(&stored, &now).is_empty())
    }

    /// Writes the system into the folder of a run.
    pub(crate) fn store(&self, with_images: Option<&System>, dir: &Path) -> Result<(), Error> {
        let json = self.stored_json(with_images)?;
        let roles = with_images.into_iter().flat_map(|system| &system.roles).zip(0..);
        let images = roles.map(|(role, at)| (&role.name, &json["roles"][at]["image"]["obtained"]));
        let images: BTreeMap<&String, &Json> = images.filter(|(_, image)| !image.is_null()).collect();
        if !images.is_empty() {
            store::write(&dir.join(IMAGES), &store::json(&images)?)?;
        }
        store::write(&dir.join(SYSTEM), &store::json(&json)?)
    }
}

pub(super) fn read(run: &Path) -> Option<Json> {
    serde_json::from_slice(&std::fs::read(run.join(SYSTEM)).ok()?).ok()
}

/// The options with which `file` describes the system that the run in the folder `run` has tested with `options`, or
/// `None` if it describes another. That is decided by the name. A Compose project is often named after its folder, so it
/// may instead be equal in all but its name, and then keeps the old one.
pub(crate) fn same_system(file: &Path, options: &Json, run: &Path) -> Option<Json> {
    let load = |options: &Json| Descriptions::default().load(&file.to_string_lossy(), options);
    // A file that cannot be read is not tested either, and its error helps more than "does not exist".
    let Ok(loaded) = load(options) else { return Some(options.clone()) };
    let Some(mut stored) = read(run) else {
        // Older runs have the name only in their log.
        let tested = read_log_file(&run.join(LOG_FILE)).ok()?.0.run?;
        return (tested.target == loaded.system.whole.name).then(|| options.clone());
    };
    if stored["whole"]["name"] == loaded.stored_json(None).ok()?["whole"]["name"] {
        return Some(options.clone());
    }
    loaded.summary.as_ref()?;
    let mut renamed = options.clone();
    renamed[PROJECT_NAME] = stored["whole"]["name"].clone();
    forget_obtained_images(&mut stored);
    changes(&stored, &load(&renamed).ok()?.stored_json(None).ok()?).is_empty().then_some(renamed)
}

/// A description that was only loaded does not know what its images are.
fn forget_obtained_images(stored: &mut Json) {
    let roles = stored["roles"].as_array_mut().into_iter().flatten();
    roles.filter_map(|role| role.pointer_mut("/image/obtained")).for_each(|it| *it = Json::Null);
}

pub(super) fn changes(before: &Json, after: &Json) -> Vec<String> {
    let (before, after) = (by_key(before), by_key(after));
    let keys: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    keys.into_iter().filter(|key| before.get(*key) != after.get(*key)).cloned().collect()
}

/// The values of a stored system by the keys of its description, as far as they affect a run.
pub(super) fn by_key(system: &Json) -> BTreeMap<String, &Json> {
    let entries = |json| Json::as_object(json).into_iter().flatten();
    let mut all: BTreeMap<String, &Json> =
        entries(&system["whole"]).map(|(key, value)| (key.clone(), value)).collect();
    let is_used =
        |key: &str| !["whole", "roles", "install", "variations", "options_are_applied"].contains(&key);
    all.extend(entries(system).filter(|(key, _)| is_used(key)).map(|(key, value)| (key.clone(), value)));
    for role in system["roles"].as_array().into_iter().flatten() {
        let name = role["name"].as_str().filter(|name| !name.is_empty());
        let prefix = name.map(|name| format!("roles.{name}.")).unwrap_or_default();
        let own = entries(role).filter(|(key, _)| !["name", "definition", "install"].contains(&key.as_str()));
        // The other keys of a role's definition are empty or repeat the whole description, unless it is a shipped system.
        let is_own = |key: &str| {
            OF_NODES.contains(&key) || name.is_some() && ["dir", "root", "options"].contains(&key)
        };
        for (key, value) in own.chain(entries(&role["definition"]).filter(|(key, _)| is_own(key))) {
            if system["whole"].get(key).is_none_or(|whole| whole != value) {
                all.insert(format!("{prefix}{key}"), value);
            }
        }
    }
    all
}
