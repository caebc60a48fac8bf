//! Reads each description once, into a [`System`].

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use serde_json::Value as Json;
use squall_cluster::container::MountSource;
use squall_compose::internal::{Snapshot, is_compose_file};
use squall_secrets::{Mask, Secret, find};
use squall_targets::declared::internal::System;
use squall_targets::declared::{Declared, Definition};

use super::secrets::{around, with_secrets};
use super::{compose, decode};
use crate::Refused;
use crate::campaign::Choice;
use crate::yaml::{Node, Source};

/// A larger file is probably not a description.
const MAX_BYTES: usize = 1 << 20;

/// Whether a target's name is the path of a description.
pub(crate) fn is_path(name: &str) -> bool {
    name.ends_with(".yaml") || name.ends_with(".yml")
}

/// The target's label in run names: the file stem, or the folder's name if the stem is `target`.
pub(crate) fn label(path: &str) -> String {
    let path = Path::new(path);
    let text = |part: Option<&std::ffi::OsStr>| part.map(|p| p.to_string_lossy().into_owned());
    let stem = text(path.file_stem()).unwrap_or_default();
    let absolute = std::path::absolute(path).ok();
    let folder = absolute.and_then(|p| text(p.parent().and_then(Path::file_name)));
    if stem == "target" { folder.unwrap_or(stem) } else { stem }
}

/// A description as it was read.
#[derive(Debug)]
pub struct Loaded {
    pub system: System,
    /// Values in the system that must not be stored, beside those that their place or their name gives away.
    pub(super) secrets: Vec<Secret>,
    /// Values that the system may not contain, but that its programs can read and print.
    pub(super) secrets_around: Vec<Secret>,
    /// What squall makes of a Compose file, for people.
    pub summary: Option<String>,
    /// The Compose files and files of variables that it was read from.
    pub(super) files: Vec<PathBuf>,
}

impl Loaded {
    /// A target for one run, with options whose secrets may have been withheld.
    pub(crate) fn target(&self, options: &Json) -> Result<Declared, squall_engine::Error> {
        self.system.target(&with_secrets(options).map_err(|e| squall_engine::Error::Config(e.0))?)
    }

    /// Whether the file with this real path is one of the project's Compose files.
    pub fn is_composed_of(&self, file: &Path) -> bool {
        is_path(&file.to_string_lossy())
            && self.files.iter().any(|it| it.canonicalize().is_ok_and(|it| it == file))
    }

    /// The files and folders that squall needs besides the description: those that it includes, builds and mounts.
    pub fn sources(&self) -> Vec<PathBuf> {
        let mut all = self.files.clone();
        for image in self.system.roles.iter().filter_map(|role| role.image.as_ref()) {
            all.extend(image.build.iter().map(|build| build.context.clone()));
            all.extend(image.mounts.iter().filter_map(|mount| match &mount.source {
                MountSource::Machine(path) => Some(path.clone()),
                _ => None,
            }));
        }
        all
    }

    /// Masks the summary, and the names of test commands, which are their own text by default.
    fn mask_own_texts(&mut self) {
        let mask = self.mask(&Json::Null);
        let lists = self
            .system
            .test
            .iter_mut()
            .flat_map(|it| [&mut it.workload, &mut it.eventually, &mut it.finally]);
        for (name, command) in lists.flatten() {
            if mask.bytes(&mut serde_json::json!(command).to_string().into_bytes()) {
                *name = mask.text(name);
            }
        }
        self.summary = self.summary.as_deref().map(|summary| mask.text(summary));
    }
}

/// A path, and for a Compose file the variables with which it was read.
type Key = (PathBuf, Option<String>);

/// The descriptions that were read. None is read twice, so saving a file changes nothing for the runs that follow.
#[derive(Debug, Default)]
pub struct Descriptions {
    pub(super) files: Arc<Snapshot>,
    loaded: Mutex<HashMap<Key, Arc<Loaded>>>,
    /// Whether the images of a description without tests are searched for test templates.
    finds_templates: AtomicBool,
}

impl Descriptions {
    /// The description of a target, or `None` if its name is not a path.
    pub fn of(&self, target: &Choice) -> Result<Option<Arc<Loaded>>, Refused> {
        is_path(&target.name).then(|| self.load(&target.name, &target.options)).transpose()
    }

    /// Sets whether a description whose `test` does not say what runs where gets the test templates of its images.
    /// Reading it then obtains these.
    pub fn find_templates(&self, finds: bool) {
        if self.finds_templates.swap(finds, Ordering::Relaxed) != finds {
            let has_images = |loaded: &Loaded| loaded.system.roles.iter().any(|role| role.image.is_some());
            self.loaded
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .retain(|_, loaded| !has_images(loaded));
        }
    }

    /// Whether a file is a Compose file or has a key that only descriptions have, as opposed to a campaign.
    pub fn describes_a_system(&self, path: &Path) -> bool {
        let text = self.files.text(path).unwrap_or_default();
        let document = Node::parse(&Arc::new(Source { name: String::new(), text: text.clone() }));
        // A file with a syntax error is judged by its lines, so that the right reader reports the error.
        let has = |key: &str| match &document {
            Ok(document) => document.child(key).is_some(),
            Err(_) => text.lines().any(|line| line.split_once(':').is_some_and(|(first, _)| first == key)),
        };
        is_compose_file(path, &self.files)
            || ["programs", "client", "supports", "ports", "roles", "test"].into_iter().any(has)
    }

    /// Only the reading of a Compose file depends on the target's `options`.
    pub(crate) fn load(&self, path: &str, options: &Json) -> Result<Arc<Loaded>, Refused> {
        let unreadable = |why: String| Refused(format!("cannot read the target {path}: {why}"));
        let absolute = std::path::absolute(path).map_err(|e| unreadable(e.to_string()))?;
        let mut all = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        let [plain, with_variables] =
            [None, Some(options.to_string())].map(|options| (absolute.clone(), options));
        if let Some(loaded) = all.get(&plain).or(all.get(&with_variables)) {
            return Ok(loaded.clone());
        }
        let dir = absolute.parent().unwrap_or(Path::new("/"));
        let secrets_around = around(&self.files.text(Path::new(path)).unwrap_or_default(), dir);
        // An error quotes lines and values before there is a system whose secrets are known.
        let masked = |Refused(error)| Refused(Mask::new(&secrets_around, &[]).text(&error));
        let (key, mut loaded) = if is_compose_file(Path::new(path), &self.files) {
            (with_variables, compose::load(path, &with_secrets(options)?, &self.files).map_err(masked)?)
        } else {
            let text = self.files.text(Path::new(path)).map_err(unreadable)?;
            if text.len() > MAX_BYTES {
                return Err(Refused(format!(
                    "{path} is too large for a target description: the limit is 1 MiB"
                )));
            }
            let system =
                parse(path, text, &dir.canonicalize().unwrap_or_else(|_| dir.to_owned())).map_err(masked)?;
            (
                plain,
                Loaded {
                    system,
                    secrets: Vec::new(),
                    secrets_around: Vec::new(),
                    summary: None,
                    files: Vec::new(),
                },
            )
        };
        if self.finds_templates.load(Ordering::Relaxed) {
            // Building the target reports wrong options, with their place.
            loaded.system.find_templates(&with_secrets(options)?).ok();
        }
        // Programs may read this file themselves.
        loaded.secrets.extend(find::variables(&find::small_file(&loaded.system.whole.dir.join(".env"))));
        loaded.secrets_around = secrets_around;
        loaded.mask_own_texts();
        Ok(all.entry(key).or_insert(Arc::new(loaded)).clone())
    }
}

/// Loads a target description. Parse errors include their position in the file.
pub fn load(path: &str) -> Result<Arc<Definition>, Refused> {
    Ok(Descriptions::default().load(path, &Json::Null)?.system.definition())
}

/// Decodes the text of a description whose files are in `dir`. Errors call it `name`.
pub(super) fn parse(name: &str, text: String, dir: &Path) -> Result<System, Refused> {
    let source = Arc::new(Source { name: name.to_owned(), text });
    let read = Node::parse(&source).and_then(|node| decode::system(&node, dir));
    read.map_err(|c| c.within(Some(&source)).into())
}
