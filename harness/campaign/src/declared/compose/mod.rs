//! A Compose file as a target: each service becomes a role with an image.
//!
//! `service` makes a role from Compose's own keys, whose texts have no placeholders. The keys under `x-squall`
//! (`extension`) are read by the decoders of descriptions.

mod extension;
mod mounts;
mod networks;
mod service;
mod variables;

use std::path::Path;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_compose::internal::Snapshot;
use squall_compose::{Content, Project, Service};
use squall_secrets::{Secret, find};
use squall_targets::declared::Definition;
use squall_targets::declared::internal::System;

use super::decode::{self, Scope};
use super::load::{Descriptions, Loaded};
use super::validate_roles::{self, Mismatch};

use crate::Refused;
use crate::campaign::Choice;
use extension::{Extension, OF_PROJECT, OF_SERVICE};
pub use squall_compose::find_in as compose_file_in;
pub use variables::read_compose_variables;

/// The variable that names a project.
pub(crate) const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";

/// Whether a target's name is the path of a Compose file.
pub fn is_compose(path: &Path) -> bool {
    path.is_file() && squall_compose::is_compose_file(path)
}

pub(super) fn load(path: &str, options: &Json, files: &Arc<Snapshot>) -> Result<Loaded, Refused> {
    let read = squall_compose::internal::load(Path::new(path), &variables::options(path, options)?, files);
    let (project, from_env_files) = read.map_err(|e| Refused(e.to_string()))?;
    let hidden =
        project.variables.iter().filter(|variable| variable.is_sensitive() || variable.file.is_some());
    let secrets = hidden.filter_map(|it| {
        let secret = if it.secret { Secret::certain } else { Secret::variable };
        Some(secret(&it.name, it.value.as_deref()?))
    });
    let secrets = secrets.chain(from_env_files.iter().map(|(name, value)| Secret::variable(name, value)));
    let mut in_files = Vec::new();
    for secret in project.services.iter().flat_map(|service| &service.secrets) {
        if let Content::HostFile(path) = &secret.content {
            let text = find::small_file(path);
            in_files.extend(find::variables(&text).into_iter().chain([Secret::certain("file", text.trim())]));
        }
    }
    Ok(Loaded {
        system: system(&project)?,
        secrets: secrets.chain(in_files).collect(),
        secrets_around: Vec::new(),
        summary: Some(project.to_string()),
        files: project.files,
    })
}

fn system(project: &Project) -> Result<System, Refused> {
    let refused = |service: &Service, text: String| Refused(service.at.complain(text).to_string());
    let top = Extension::of(project.x_squall.as_ref(), &project.services[0].at, &OF_PROJECT)?;
    let mut scope = Scope::new(&top.node, &project.dir);
    let mut services = Vec::new();
    for service in &project.services {
        let own = Extension::of(service.x_squall.as_ref(), &service.at, &OF_SERVICE)?;
        let ports = service::ports(service, project, &own.node, &scope).map_err(|e| own.locate(&e))?;
        validate_roles::announce(&role_name(&service.name), &ports, &mut scope)
            .map_err(|text| refused(service, text))?;
        services.push((service, own, ports));
    }
    let values = project.variables.iter().map(|it| (&*it.name, variables::option_value(it)));
    let options = values
        .chain([(variables::OVERRIDES, ""), (PROJECT_NAME, &project.name)])
        .map(|(name, value)| (name.to_owned(), value.into()));
    let known =
        Definition { name: project.name.clone(), options: options.collect(), ..Definition::default() };
    scope.placeholders.extend(known.options.keys().map(|name| format!("option.{name}")));
    let (whole, keys) = decode::top(&top.node, known, &mut scope).map_err(|e| top.locate(&e))?;

    let mut roles = Vec::new();
    for (service, own, ports) in services {
        let role = service::role(service, project, &own.node, ports, &whole, &scope);
        roles.push(role.map_err(|e| own.locate(&e))?);
    }
    let named = |name: &str| project.services.iter().rfind(|service| role_name(&service.name) == name);
    let roles = validate_roles::arrange(roles, &whole).map_err(|mismatch| match mismatch {
        Mismatch::Role(name, text) | Mismatch::Dependencies(name, text) => {
            refused(named(&name).unwrap_or(&project.services[0]), text)
        }
        Mismatch::All(text) => refused(&project.services[0], text),
    })?;
    let system = System { options_are_applied: true, ..decode::with_roles(whole, keys, roles) };
    let mut system = decode::completed(&top.node, system, &scope).map_err(|e| top.locate(&e))?;
    variables::decide_conditions(&project.variables, &mut system)
        .map_err(|text| top.locate(&top.node.complain(text)))?;
    Ok(system)
}

/// What squall makes of a target's Compose file, for people. `None` for any other target.
pub fn compose_summary(target: &Choice) -> Result<Option<String>, Refused> {
    let loaded = is_compose(Path::new(&target.name))
        .then(|| Descriptions::default().load(&target.name, &target.options));
    Ok(loaded.transpose()?.and_then(|loaded| loaded.summary.clone()))
}

/// The name of a service's role, which is also a host name and a folder.
fn role_name(service: &str) -> String {
    let name = service.to_ascii_lowercase().replace('.', "-");
    let fits =
        name.starts_with(|c: char| c.is_ascii_lowercase()) && !validate_roles::RESERVED.contains(&&*name);
    if fits { name } else { format!("service-{name}") }
}

#[cfg(test)]
mod tests;
