//! The secrets that this process knows. They are global, because any warning or error can quote one.
//!
//! A target's options are copied into every plan, name and command that is stored. So a secret among them is replaced with
//! `<secret NAME>` when the campaign is read, and comes back only where a target is built. Another process, such as a later
//! `replay`, gets it from the variable `SQUALL_SECRET_NAME`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use serde_json::Value as Json;

use crate::find::passwords;
use crate::names::{Hint, names_setting};
use crate::placeholders::{CLOSE, OPEN};
use crate::secret::{BYTES_MIN, GUESSED_BYTES_MIN, is_ordinary};
use crate::{Mask, Secret, suggests_secret};

#[derive(Default)]
struct Known {
    options: BTreeMap<String, String>,
    /// By the folder of the description.
    projects: BTreeMap<PathBuf, Mask>,
    all: Mask,
}

fn known() -> MutexGuard<'static, Known> {
    static KNOWN: LazyLock<Mutex<Known>> = LazyLock::new(Mutex::default);
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds the secrets of a system that is described in the folder `project`.
pub fn remember(project: &Path, mask: &Mask) {
    let mut known = known();
    known.all.extend(mask);
    known.projects.entry(project.to_owned()).or_default().extend(mask);
}

/// The secrets of all systems that were read.
pub fn mask() -> Mask {
    known().all.clone()
}

/// The secrets of the systems in a folder, if one was read.
pub fn mask_of(project: &Path) -> Option<Mask> {
    known().projects.get(project).cloned()
}

/// The text without the secrets of any system that was read.
pub fn masked(text: &str) -> String {
    mask().text(text)
}

/// A message as the signature of a finding uses it: without secrets, and without the values of `.env`. Releases masked those in
/// logs, so files of known findings lack them.
pub fn without_values(text: &str) -> String {
    mask().without_values(text)
}

/// Adds the secrets of an export, and what replaces them there. Its failure then has the signature of the original.
pub fn remember_blanked(mask: &Mask) {
    let mut known = known();
    known.all.extend(mask);
    known.all.extend(&Mask::new(&[Secret::certain("", &"x".repeat(BYTES_MIN))], &[]));
}

/// A line of YAML for an error, which may come before any system is read.
pub fn masked_line(line: &str) -> String {
    Mask::new(&crate::find::settings(line, "yaml"), &[]).text(line)
}

/// Whether a text with options names a secret or has a password.
pub fn may_hold_secret(text: &str) -> bool {
    text.split([' ', ':', '=']).any(|word| Hint::of(word) >= Hint::Ambiguous)
        || passwords(text).next().is_some()
}

/// Takes the secrets out of the options of a target.
pub fn withhold(options: &mut Json) {
    withhold_as("", options);
}

/// Like [`withhold`], with names that begin with `prefix`.
pub fn withhold_as(prefix: &str, options: &mut Json) {
    for (option, value) in options.as_object_mut().into_iter().flatten() {
        // YAML makes a number of a password that has only digits.
        let digits = value.as_number().filter(|_| Hint::of(option) == Hint::Certain).map(ToString::to_string);
        let Some(text) = value.as_str().or(digits.as_deref()).filter(|text| !text.starts_with(OPEN)) else {
            continue;
        };
        // Stores have options about keys and authentication, such as `keyspace: orders`, which a replay must find in its plan.
        let hint = Hint::of(option);
        let is_named = hint == Hint::Certain
            || hint == Hint::Ambiguous && suggests_secret(option) && !names_setting(option)
            || hint > Hint::None && !is_ordinary(text);
        let secrets = Vec::from_iter(passwords(text).chain(is_named.then(|| Secret::variable(option, text))));
        if text.len() >= GUESSED_BYTES_MIN && !secrets.is_empty() {
            let mut name =
                prefix.to_owned() + &option.to_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
            let mut known = known();
            // Targets can give one option different values.
            while known.options.entry(name.clone()).or_insert_with(|| text.to_owned()) != text {
                name.push('_');
            }
            known.all.extend(&Mask::new(&secrets, &[]));
            *value = format!("{OPEN}{name}{CLOSE}").into();
        }
    }
}

/// Undoes [`withhold`]. The error says which variable must be set.
pub fn restore(options: &Json) -> Result<Json, String> {
    let mut options = options.clone();
    for (option, value) in options.as_object_mut().into_iter().flatten() {
        let Some((name, variable)) = withheld(value) else { continue };
        let secret = known().options.get(name).cloned().or_else(|| std::env::var(&variable).ok());
        let missing =
            || format!("the option `{option}` is a secret, which is not stored; set {variable} to its value");
        *value = secret.ok_or_else(missing)?.into();
    }
    Ok(options)
}

/// The variables with which another process can [`restore`] these options.
pub fn variables(options: &Json) -> Result<Vec<(String, String)>, String> {
    let restored = restore(options)?;
    let variable =
        |(option, value): (&String, &Json)| Some((withheld(value)?.1, restored[option].as_str()?.to_owned()));
    Ok(options.as_object().into_iter().flatten().filter_map(variable).collect())
}

/// The name of the secret that a value stands for, and its variable.
fn withheld(value: &Json) -> Option<(&str, String)> {
    let name = value.as_str()?.strip_prefix(OPEN)?.strip_suffix(CLOSE)?;
    Some((name, format!("SQUALL_SECRET_{name}")))
}
