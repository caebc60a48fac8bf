//! The variables of a Compose file are options of its target.
//!
//! They are copied from the environment into the campaign once, so that a stored run means the same in any shell. A
//! variable that looks like a secret gets the option `null` instead, which stands for its value in the environment.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_compose::{Options, Variable, internal};
use squall_targets::declared::internal::System;

use crate::Refused;
use crate::campaign::Choice;
use crate::declared::load::Descriptions;
use crate::declared::misspelt::conditions;
use crate::declared::secrets::with_secrets;

/// The option with the files that are merged into the first. All other options are variables.
pub(super) const OVERRIDES: &str = "overrides";

/// If the target is a Compose file, copies the variables that it uses from the environment into the target's options.
/// Returns the warnings about the file.
pub fn read_compose_variables(target: &mut Choice) -> Result<Vec<String>, Refused> {
    Descriptions::default().read_compose_variables(target)
}

impl Descriptions {
    /// See [`read_compose_variables`].
    pub fn read_compose_variables(&self, target: &mut Choice) -> Result<Vec<String>, Refused> {
        let path = Path::new(&target.name);
        if !internal::is_compose_file(path, &self.files) {
            return Ok(Vec::new());
        }
        let options =
            Options { process_env: None, ..options(&target.name, &with_secrets(&target.options)?)? };
        let (project, _) = internal::load(path, &options, &self.files).map_err(|e| Refused(e.to_string()))?;
        // A value that a condition names is no secret. Loading the target reports a project that is no system.
        let is_named = |name: &str, value: &str| {
            super::system(&project).is_ok_and(|it| conditions(&it, name).iter().any(|(_, its)| *its == value))
        };
        for variable in project.variables.iter().filter(|variable| variable.file.is_none()) {
            if let (Some(value), None) = (&variable.value, target.options.get(&variable.name)) {
                let is_plain = !variable.is_sensitive() || is_named(&variable.name, value);
                target.options[&variable.name] = is_plain.then(|| value.clone()).into();
            }
        }
        Ok(project.warnings.iter().map(ToString::to_string).collect())
    }
}

/// The value that the services get. A default that may be a secret counts as empty, because options are stored.
pub(super) fn option_value(variable: &Variable) -> &str {
    let is_plain =
        |it: &&str| !variable.is_sensitive() && squall_secrets::find::passwords(it).next().is_none();
    variable.defaults().last().filter(is_plain).or(variable.value.as_deref()).unwrap_or_default()
}

/// Lets what the services get decide the conditions on variables. A value that a condition names is no secret.
pub(super) fn decide_conditions(variables: &[Variable], system: &mut System) -> Result<(), String> {
    // An included file has its own `.env`, so a name can have several entries.
    let mut used: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for variable in variables {
        let value = variable.value.as_deref().filter(|value| !value.is_empty());
        used.entry(&variable.name).or_default().extend(variable.defaults().chain(value));
    }
    for (name, values) in used {
        let met = conditions(system, name).into_iter().find(|(_, value)| values.contains(value));
        let Some((key, value)) = met.map(|(key, value)| (key, value.to_owned())) else { continue };
        if values.len() > 1 {
            return Err(format!(
                "`{key}` has the condition `{name}={value}`, but `{name}` is also used with another value or none, or a \
                 later file replaces its use; set the variable, or give it the same default everywhere"
            ));
        }
        Arc::make_mut(&mut system.whole).options.insert(name.to_owned(), value.into());
    }
    Ok(())
}

/// How to read the Compose file `path` for a target with these options.
pub(super) fn options(path: &str, given: &Json) -> Result<Options, Refused> {
    let mut options = Options { process_env: Some(BTreeMap::new()), ..Options::default() };
    let folder = Path::new(path).parent().unwrap_or(Path::new(""));
    let plain = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    for (name, value) in given.as_object().into_iter().flatten() {
        match value {
            Json::Array(files) if name == OVERRIDES => {
                options.overrides = files.iter().map(|file| folder.join(plain(file))).collect();
            }
            _ if name == OVERRIDES => options.overrides = vec![folder.join(plain(value))],
            Json::Array(_) | Json::Object(_) => {
                return Err(Refused(format!(
                    "the variable `{name}` of {path} must be a single value, not {value}"
                )));
            }
            Json::Null => drop(options.env.insert(name.clone(), secret(path, name)?)),
            _ => drop(options.env.insert(name.clone(), plain(value))),
        }
    }
    Ok(options)
}

fn secret(path: &str, name: &str) -> Result<String, Refused> {
    std::env::var(name).map_err(|_| {
        Refused(format!("{path} needs the variable `{name}`, whose value is not stored with runs; set it in the environment"))
    })
}
