//! The secrets that this process knows and keeps out of its plans and its terminal.
//!
//! A target's options are copied into every plan, name and command that is stored. So a secret among them is replaced with
//! `<secret NAME>` when the campaign is read, and comes back only where a target is built. Another process, such as a later
//! `replay`, gets it from the variable `SQUALL_SECRET_NAME`.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value as Json;
use squall_compose::internal::passwords;

use super::mask::Mask;
use super::secrets::{CLOSE, OPEN};
use crate::Refused;
use crate::campaign::Choice;

/// Words in the name of an option that is a secret. `KEY` must be a whole word, because stores have options about keys.
const NAMES: [&str; 7] = ["PASS", "_PW", "SECRET", "TOKEN", "CREDENTIAL", "_KEY_", "APIKEY"];
/// A shorter value, such as `true`, is a setting.
const BYTES_MIN: usize = 6;

struct Vault {
    options: BTreeMap<String, String>,
    mask: Mask,
}

fn vault() -> MutexGuard<'static, Vault> {
    static VAULT: Mutex<Vault> = Mutex::new(Vault { options: BTreeMap::new(), mask: Mask::new() });
    VAULT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn remember(mask: &Mask) {
    vault().mask.extend(mask);
}

/// The secrets of all systems that were read.
pub(crate) fn mask() -> Mask {
    vault().mask.clone()
}

/// The text without the secrets of any system that was read.
pub fn masked(text: &str) -> String {
    vault().mask.text(text)
}

/// Whether a text with options names a secret or has a password.
pub fn may_hold_secret(text: &str) -> bool {
    let words = format!("_{}_", variable_name(text));
    NAMES.iter().any(|word| words.contains(word)) || passwords(text).next().is_some()
}

fn variable_name(text: &str) -> String {
    text.to_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

/// Takes the secrets out of the options of a described target.
pub fn withhold_secrets(target: &mut Choice) {
    let options = target.options.as_object_mut().filter(|_| super::is_path(&target.name));
    for (name, value) in options.into_iter().flatten() {
        let Some(text) = value.as_str().filter(|text| !text.starts_with(OPEN)) else { continue };
        let mut name = variable_name(name);
        let is_named = may_hold_secret(&name);
        if text.len() >= BYTES_MIN && (is_named || passwords(text).next().is_some()) {
            let mut vault = vault();
            // Targets can give one option different values.
            while vault.options.entry(name.clone()).or_insert_with(|| text.to_owned()) != text {
                name.push('_');
            }
            let parts = passwords(text).chain(is_named.then_some(text));
            parts.filter(|part| part.len() >= BYTES_MIN).for_each(|part| vault.mask.add(part));
            *value = format!("{OPEN}{name}{CLOSE}").into();
        }
    }
}

/// The options with their secrets.
pub(crate) fn with_secrets(options: &Json) -> Result<Json, Refused> {
    let mut options = options.clone();
    for (option, value) in options.as_object_mut().into_iter().flatten() {
        let Some(name) = value.as_str().and_then(|text| text.strip_prefix(OPEN)?.strip_suffix(CLOSE)) else {
            continue;
        };
        let variable = format!("SQUALL_SECRET_{name}");
        let secret = vault().options.get(name).cloned().or_else(|| std::env::var(&variable).ok());
        let missing = || {
            Refused(format!(
                "the option `{option}` is a secret, which is not stored; set {variable} to its value"
            ))
        };
        *value = secret.ok_or_else(missing)?.into();
    }
    Ok(options)
}
