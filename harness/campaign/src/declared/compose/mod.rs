//! A Compose file as a target: each service becomes a role with an image.
//!
//! `outline` writes a description of the roles with the `x-squall` keys in it, which the usual decoder reads. `service`
//! then adds what comes from Compose's own keys, whose texts have no placeholders.

mod outline;
mod service;
mod variables;

use std::path::Path;

use serde_json::Value as Json;
use squall_compose::Project;

use super::decode::{Description, definition};
use crate::Refused;
use crate::campaign::Choice;
use outline::Outline;
pub use squall_compose::find_in as compose_file_in;
pub use variables::read_compose_variables;
pub(crate) use variables::{hidden_variables, use_variables};

/// Whether a target's name is the path of a Compose file.
pub fn is_compose(path: &Path) -> bool {
    path.is_file() && squall_compose::is_compose_file(path)
}

pub(super) fn load(path: &str, options: &Json) -> Result<Description, Refused> {
    let project = read(path, options)?;
    let mut outline = Outline::default();
    let node = outline.of(&project).map_err(|problem| Refused(problem.to_string()))?;
    let mut description = definition(&node, &project.dir).map_err(|complaint| outline.locate(&complaint))?;
    for service in &project.services {
        service::complete(service, &project, &mut description.roles)
            .map_err(|text| Refused(service.at.complain(text).to_string()))?;
    }
    Ok(description)
}

fn read(path: &str, options: &Json) -> Result<Project, Refused> {
    squall_compose::load(Path::new(path), &variables::options(path, options)?)
        .map_err(|e| Refused(e.to_string()))
}

/// What squall makes of a target's Compose file, for people. `None` for any other target.
pub fn compose_summary(target: &Choice) -> Result<Option<String>, Refused> {
    let project = is_compose(Path::new(&target.name)).then(|| read(&target.name, &target.options));
    Ok(project.transpose()?.map(|project| project.to_string()))
}

/// The name of a service's role, which is also a host name and a folder.
fn role_name(service: &str) -> String {
    let name = service.to_ascii_lowercase().replace('.', "-");
    let fits =
        name.starts_with(|c: char| c.is_ascii_lowercase()) && !super::roles::RESERVED.contains(&&*name);
    if fits { name } else { format!("service-{name}") }
}

#[cfg(test)]
mod tests;
