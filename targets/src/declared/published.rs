//! Chooses the ports of services that are published on `localhost` of the clients' host.

use squall_engine::described::{Published, Role};

use super::system::RoleDefinition;

/// The most ports of one role that are published. Each takes two descriptors.
const PUBLISHED_MAX: usize = 64;

/// The ports to publish, and a warning for each service with some that are left out.
pub(super) fn choose(definitions: &[RoleDefinition], roles: &[Role]) -> (Vec<Published>, Vec<String>) {
    let (mut all, mut warnings) = (Vec::<(&str, Published)>::new(), Vec::new());
    for (of, role) in definitions.iter().zip(roles) {
        let (name, mut taken) = (&*role.name, Vec::new());
        for &(port, target) in of.published.iter().take(PUBLISHED_MAX) {
            // Docker can publish one port on different addresses of its host.
            match all.iter().find(|(_, earlier)| earlier.port == port) {
                None => all.push((name, Published { port, node: role.nodes.start, target })),
                Some((owner, earlier)) if (*owner, earlier.target) == (name, target) => {}
                Some((owner, earlier)) => taken.push(format!(
                    "`localhost:{port}` leads to `{owner}:{}`, not to `{name}:{target}`",
                    earlier.target
                )),
            }
        }
        if let Some(first) = taken.first() {
            let more =
                if taken.len() > 1 { format!(" (and {} more)", taken.len() - 1) } else { String::new() };
            warnings.push(format!("a port is published twice: {first}{more}; reach `{name}` by its name"));
        }
        if let Some((port, _)) = of.published.get(PUBLISHED_MAX) {
            warnings.push(format!(
                "only {PUBLISHED_MAX} of the {} ports of `{name}` are published, so not those from {port} on; reach \
                 `{name}` by its name",
                of.published.len()
            ));
        }
    }
    (all.into_iter().map(|(_, published)| published).collect(), warnings)
}
