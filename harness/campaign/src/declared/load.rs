//! Loads a target description from a file.

use std::path::Path;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_engine::Error;
use squall_engine::protocol::Target;
use squall_targets::declared::{Declared, Definition, WithRoles};

use super::compose;
use super::decode::{Description, definition};
use crate::Refused;
use crate::yaml::{Node, Source};

/// A larger file is probably not a description.
const MAX_BYTES: u64 = 1 << 20;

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

/// Loads a target description. Parse errors include their position in the file.
pub fn load(path: &str) -> Result<Arc<Definition>, Refused> {
    Ok(Arc::new(load_whole(path, &Json::Null)?.definition))
}

/// Loads a description. The function that it returns builds its target, and fails if the options do not fit.
pub(crate) fn make<'a>(
    path: &str,
    options: &'a Json,
) -> Result<impl FnOnce() -> Result<Arc<dyn Target>, Error> + use<'a>, Refused> {
    let Description { definition, roles, install, test, .. } = load_whole(path, options)?;
    Ok(move || {
        let declared = Declared::new(Arc::new(definition), options)?.installed_by(install).tested_by(test);
        Ok(match roles.is_empty() {
            true => Arc::new(declared) as Arc<dyn Target>,
            false => Arc::new(WithRoles::new(declared, roles)?),
        })
    })
}

/// Only the reading of a Compose file depends on the target's `options`.
pub(super) fn load_whole(path: &str, options: &Json) -> Result<Description, Refused> {
    if compose::is_compose(Path::new(path)) {
        return compose::load(path, options);
    }
    let unreadable = |e: std::io::Error| Refused(format!("cannot read the target {path}: {e}"));
    let length = std::fs::metadata(path).map_err(unreadable)?.len();
    if length > MAX_BYTES {
        return Err(Refused(format!("{path} is too large for a target description: the limit is 1 MiB")));
    }
    let bytes = std::fs::read(path).map_err(unreadable)?;
    let text = String::from_utf8(bytes).map_err(|e| {
        Refused(format!(
            "{path} is not a target description: byte {} is not UTF-8",
            e.utf8_error().valid_up_to()
        ))
    })?;
    let dir = std::path::absolute(path).map_err(unreadable)?;
    let dir = dir.parent().unwrap_or(Path::new("/")).to_owned();
    let dir = dir.canonicalize().unwrap_or(dir);
    parse(path, text, &dir)
}

/// Decodes the text of a description whose files are in `dir`. Errors call it `name`.
pub(super) fn parse(name: &str, text: String, dir: &Path) -> Result<Description, Refused> {
    let source = Arc::new(Source { name: name.to_owned(), text });
    let read = Node::parse(&source).and_then(|node| definition(&node, dir));
    read.map_err(|c| c.within(Some(&source)).into())
}
