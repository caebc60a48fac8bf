//! The list of providers.

use std::sync::{PoisonError, RwLock};

use super::ProviderKind;
use super::attach::ATTACH;
use super::local::LOCAL;
use super::maelstrom::MAELSTROM;
use super::simulated::SIMULATED;
use super::ssh::SSH;
use crate::suggest::hint;

/// The built-in providers. The first is the default.
pub static PROVIDERS: &[ProviderKind] = &[LOCAL, SSH, ATTACH, MAELSTROM, SIMULATED];

/// Added providers. They are global because campaigns are parsed without a registry, and parsing needs each
/// provider's file option.
static ADDED: RwLock<Vec<&'static ProviderKind>> = RwLock::new(Vec::new());

/// Registers a provider for the lifetime of the process, replacing any with the same name.
pub(crate) fn add(kind: ProviderKind) {
    let mut added = ADDED.write().unwrap_or_else(PoisonError::into_inner);
    added.retain(|k| k.name != kind.name);
    added.push(Box::leak(Box::new(kind)));
}

/// All providers, the built-in ones first.
pub fn all() -> Vec<&'static ProviderKind> {
    let added = ADDED.read().unwrap_or_else(PoisonError::into_inner);
    let replaced = |name: &str| added.iter().any(|k| k.name == name);
    PROVIDERS.iter().filter(|k| !replaced(k.name)).chain(added.iter().copied()).collect()
}

/// Finds a provider. The error suggests a similar name.
pub(crate) fn find(name: &str) -> Result<&'static ProviderKind, String> {
    let all = all();
    let found = all.iter().find(|p| p.name == name).copied();
    found.ok_or_else(|| {
        let names = all.iter().map(|p| p.name);
        format!("no provider is named `{name}`; {}", hint(name, names))
    })
}
