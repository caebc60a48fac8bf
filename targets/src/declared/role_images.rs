//! The images of all roles of a description.

use std::sync::Arc;

use squall_cluster::container::Container;
use squall_engine::Error;

use super::image::ImageOf;
use super::part::Part;
use super::system::RoleDefinition;

fn images(roles: &[RoleDefinition]) -> impl Iterator<Item = (&String, &Arc<ImageOf>)> {
    roles.iter().filter_map(|role| Some((&role.name, role.image.as_ref()?)))
}

/// Obtains those that are not here yet. `whole` is the description.
pub(super) async fn obtain(roles: &[RoleDefinition], whole: &Part) -> Result<(), Error> {
    for (role, image) in images(roles).filter(|(_, image)| image.obtained.get().is_none()) {
        let (role, image, values, dir) =
            (role.clone(), image.clone(), whole.common(), whole.definition.dir.clone());
        let obtained = tokio::task::spawn_blocking(move || image.obtain(&role, &values, &dir)).await;
        obtained.map_err(|e| Error::Broken(format!("obtaining an image: {e}")))??;
    }
    Ok(())
}

/// Each image's name and the start of its digest, as Docker shows it, once.
pub(super) fn versions(roles: &[RoleDefinition]) -> Vec<String> {
    let mut versions = Vec::new();
    for obtained in images(roles).filter_map(|(_, image)| image.obtained.get()) {
        let version = format!("{} ({:.12})", obtained.name, obtained.digest.trim_start_matches("sha256:"));
        if !versions.contains(&version) {
            versions.push(version);
        }
    }
    versions
}

/// The container of a role's node, once its image is here.
pub(super) fn container(role: &RoleDefinition, node: &str) -> Option<Container> {
    let mut container = role.image.as_ref()?.obtained.get()?.container.clone();
    let hostname = container.root.hostname.as_deref().unwrap_or(node).to_owned();
    container.env.entry("HOSTNAME".to_owned()).or_insert(hostname);
    Some(container)
}

/// Refuses an upgrade to options that name another image, because a node keeps its root directory.
pub(super) fn check_unchanged(roles: &[RoleDefinition], old: &Part, new: &Part) -> Result<(), Error> {
    let [old, new] = [old, new].map(Part::common);
    match images(roles).find(|(_, image)| image.name.render(&old) != image.name.render(&new)) {
        Some((role, _)) => Err(Error::Config(format!("an upgrade cannot change the image of `{role}`"))),
        None => Ok(()),
    }
}
